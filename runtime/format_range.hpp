// The oldest and the newest format level of this build. formats.hpp says what each level adds, and
// changes with every feature. Headers include only this file, so that such a change rebuilds
// little.
#pragma once

#include <cstdint>

namespace lance::runtime {

inline constexpr std::uint32_t oldest_formats = 1;
inline constexpr std::uint32_t newest_formats = 6;

} // namespace lance::runtime
