// Reads the value of Kafka's sasl.jaas.config: `MODULE FLAG NAME=VALUE ...;`. Quotes, escapes and
// comments are those of java.io.StreamTokenizer. The function is pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

namespace lance::runtime {

struct jaas_config {
  std::string login_module;
  std::map<std::string, std::string> options;
};

/// Returns nothing unless the text has exactly one login module, as Kafka's clients demand.
[[nodiscard]] std::optional<jaas_config> parse_jaas_config(std::string_view text);

} // namespace lance::runtime
