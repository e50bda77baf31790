// Shows the tees of a topic in one line, and reads their ids. The functions are pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/admin/tee_copy.hpp"

namespace lance::client::cli {

/// A line, and one for each problem and gap.
[[nodiscard]] std::string to_text(const tee_copy& copy);

/// Reads what show_ids() writes, and drops repeated ids.
[[nodiscard]] std::optional<std::vector<std::uint32_t>> parse_ids(std::string_view text);

} // namespace lance::client::cli
