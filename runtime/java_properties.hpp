// Reads the format of java.util.Properties.load(), in which Kafka's clients keep their settings.
// The function is pure, and its errors never quote the text.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "runtime/result.hpp"

namespace lance::runtime {

struct java_property {
  std::string value;          ///< UTF-8, with its trailing blanks.
  std::size_t line = 0;       ///< Line of the key, from 1.
  bool has_backslash = false; ///< True if written with an escape or a continuation line.
};
using java_properties = std::map<std::string, java_property, std::less<>>;

/// The last entry of a key wins. The text is UTF-8 if it is valid as such, and else ISO-8859-1, as
/// for Java's resource bundles. Unlike Java, the function honours a byte-order mark, and rejects
/// zero bytes and unpaired surrogates.
[[nodiscard]] tl::expected<java_properties, std::string>
parse_java_properties(std::string_view bytes);

} // namespace lance::runtime
