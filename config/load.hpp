// From file, environment and flags to config: everything that is wrong is said at once, with its
// place and what to do about it. Only load.cpp and issuer_tables know toml++.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "config/config.hpp"

namespace lance::config {

enum class source : std::uint8_t { preset, host, file, kafka, environment, flag };

/// Where a value came from.
struct origin {
  source from = source::preset;
  unsigned line = 0; ///< of the file
  std::string name;  ///< the file's path, the variable's or the flag's name

  /// "default", "host lance-2", "lance.toml:12", "LANCE_NODE_ID" or "--node-id".
  [[nodiscard]] std::string place() const;
};

struct load_request {
  std::string file; ///< path of a TOML file; empty: none
  /// All variables of the process, "NAME", "value".
  std::vector<std::pair<std::string, std::string>> environment;
  /// Path of the key ("node.id") and text of each flag that was given; key::flag names them.
  std::vector<std::pair<std::string, std::string>> flags;
  /// The machine's name, by which a node of a cluster knows its number when nothing else says it;
  /// see number_by_host(). Empty: not looked at.
  std::string host = {};
  /// Kafka's server.properties, and whether its images' variables count. Their translation
  /// overrides `file`, and LANCE_* and the flags override it.
  std::string kafka_file = {};
  bool kafka_environment = false;
};

/// The answer: the values, and everything there is to say about them.
struct loaded {
  config values;                    ///< complete in any case; to be used only when errors is empty
  std::vector<std::string> errors;  ///< sentences; each begins with its place
  std::vector<std::string> notices; ///< sentences: accepted, but worth knowing
  std::vector<origin> origins;      ///< one for each key, in the order of keys()
  /// Origins of "listener.NAME" and "listener.NAME.key", where a table or a LANCE_ variable set
  /// them.
  std::map<std::string, origin> listener_origins{};

  /// Returns the beginning of a sentence about a key, such as "lance.toml:12: node.id".
  [[nodiscard]] std::string placed(const std::string& path) const;
  [[nodiscard]] bool ok() const noexcept { return errors.empty(); }
};

/// Reads and judges. A file that cannot be read is an error like any other. Main thread.
[[nodiscard]] loaded load(const load_request& request);

/// The same for the text of a file; `name` stands in messages.
[[nodiscard]] loaded load_text(std::string_view toml, const std::string& name,
                               const load_request& rest = {});

/// The environment of this process in the form load_request wants.
[[nodiscard]] std::vector<std::pair<std::string, std::string>> process_environment();
/// The name of this machine, or of this pod.
[[nodiscard]] std::string process_host();

} // namespace lance::config
