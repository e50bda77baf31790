// The functions take the addresses in [remote] apart, and judge the section. They are pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "config/config.hpp"

namespace lance::config {

inline constexpr std::string_view folder_scheme = "file://";

/// A place has either a folder or a bucket.
struct bucket_place {
  std::string folder{}; ///< The path is absolute, and is taken as it is written.
  std::string bucket{};
  std::string prefix{}; ///< The prefix is empty, or ends with a slash.
};

/// Returns nothing unless `url` is a valid value of remote.url.
[[nodiscard]] std::optional<bucket_place> parse_bucket_url(std::string_view url);

/// Returns the host of an address for which runtime::is_base_url() holds, without its port.
[[nodiscard]] std::string_view host_of_url(std::string_view url) noexcept;
/// Returns the path of such an address, which is empty or begins with a slash.
[[nodiscard]] std::string_view path_of_url(std::string_view url) noexcept;

struct remote_flaw {
  std::string_view key; ///< The name has no section.
  /// The sentence follows the key. It quotes no value, because an address may hold a password.
  std::string sentence;
};
[[nodiscard]] std::vector<remote_flaw> flaws_of(const remote_section& remote);

} // namespace lance::config
