// Where a direct write may be its own flush (RWF_DSYNC): one request to the kernel instead of two,
// and no worker thread between them.
#pragma once

#include <cstdint>
#include <string_view>

namespace lance::storage {

/// The worker thread costs the same for any write, so longer ones would gain little.
inline constexpr std::uint64_t durable_write_bytes_max = 1024 * 1024;

/// `file_system`: f_type of statfs; `kernel`: the release of uname.
[[nodiscard]] bool writes_durably(std::int64_t file_system, std::string_view kernel) noexcept;
/// The same for a file that is open with O_DIRECT, on this machine.
[[nodiscard]] bool writes_durably(int descriptor) noexcept;

} // namespace lance::storage
