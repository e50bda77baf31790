// The files of the console's pages are compiled into the program (assets.cmake).
#pragma once

#include <span>
#include <string_view>

namespace lance::actors::console {

struct asset {
  std::string_view path; ///< The path is that of the URL.
  std::string_view content_type;
  std::string_view etag;
  std::string_view bytes;
};

[[nodiscard]] std::span<const asset> assets() noexcept;

} // namespace lance::actors::console
