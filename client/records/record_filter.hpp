// A filter selects records by their key or by bytes that they contain. Any thread may use it.
#pragma once

#include <optional>
#include <string>

#include "client/records/record.hpp"

namespace lance::client {

struct record_filter {
  std::optional<std::string> key{}; ///< An empty key does not match a record without a key.
  std::string contains{};           ///< The key, the value or a header has to contain the bytes.

  [[nodiscard]] bool takes_all() const noexcept { return !key && contains.empty(); }
  [[nodiscard]] bool matches(const record& one) const;
};

} // namespace lance::client
