// Translates the configuration of a Kafka broker into keys and listeners, which the loader then
// validates like those of any other source. docs/kafka-configuration.md has the rules.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "config/kafka/broker_settings.hpp"

namespace lance::config::kafka {

struct translated_key {
  std::string path;
  std::string text;
  origin from;
};

struct translation {
  broker_settings settings{}; ///< The input, with the errors and notices.
  std::vector<translated_key> keys{};
  std::vector<listener_section> listeners{};
  std::map<std::string, origin> listener_origins{};
  store_secrets peer_secrets{}; ///< The secrets of [tls], if `keys` has tls.cert.
  bool uses_tls = false;

  /// Sets the key `path` because of Kafka's setting `name`.
  void set(const std::string& path, const std::string& text, const std::string& name);
  /// Gives the key the value of Kafka's setting, if that is present.
  void copy(const std::string& name, const std::string& path);
};

/// `own` has the values of lance.toml, LANCE_* and the flags, which can supply what Kafka's
/// configuration lacks. Blocks on files.
[[nodiscard]] translation translate(const load_request& request, const loaded& own);

/// Returns whether any source has set this key.
[[nodiscard]] bool is_set(const loaded& own, std::string_view path);

} // namespace lance::config::kafka
