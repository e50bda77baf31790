// Reads the value of Kafka's sasl.jaas.config: `MODULE FLAG NAME=VALUE ...;`. Quotes, escapes and
// comments are those of java.io.StreamTokenizer. The functions are pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/result.hpp"

namespace lance::runtime {

struct jaas_config {
  std::string login_module;
  std::map<std::string, std::string> options;
};

/// Returns nothing unless the text has exactly one login module, as Kafka's clients demand.
[[nodiscard]] std::optional<jaas_config> parse_jaas_config(std::string_view text);

using jaas_sections = std::map<std::string, std::vector<jaas_config>>;

/// Reads a JAAS file, which has sections `NAME { MODULE ...; };`. The error is the number of a
/// line.
[[nodiscard]] tl::expected<jaas_sections, std::size_t> parse_jaas_file(std::string_view text);

} // namespace lance::runtime
