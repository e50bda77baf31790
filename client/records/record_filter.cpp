#include "client/records/record_filter.hpp"

#include <algorithm>
#include <cstring>

namespace lance::client {

bool record_filter::matches(const record& one) const {
  if (key && (!one.key || as_text(*one.key) != *key))
    return false;
  // The function memmem takes linear time for any pattern, which string_view::find does not.
  const auto has = [this](std::optional<byte_view> bytes) {
    return bytes && !bytes->empty() &&
           ::memmem(bytes->data(), bytes->size(), contains.data(), contains.size()) != nullptr;
  };
  return contains.empty() || has(one.value) || has(one.key) ||
         std::ranges::any_of(one.headers.all(), [&](const record_header& header) {
           return has(as_bytes(header.name)) || has(header.value);
         });
}

} // namespace lance::client
