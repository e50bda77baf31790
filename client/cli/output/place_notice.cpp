#include "client/cli/output/place_notice.hpp"

#include <string>

namespace lance::client::cli {

bool is_bare_number(std::string_view place) noexcept {
  return place.find_first_not_of("0123456789") == place.npos &&
         place.find_first_not_of('0') != place.npos;
}

void tell_of_bytes(const context& shared, std::string_view option, std::string_view place) {
  if (!is_bare_number(place))
    return;
  const std::string text{place};
  shared.notice(std::string{option} + " " + text + " is a byte offset; for record number " + text +
                " use " + std::string{option} + " record:" + text);
}

} // namespace lance::client::cli
