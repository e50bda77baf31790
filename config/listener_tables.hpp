// Reads and prints the keys of [listener.NAME]. The operator chooses the names, so the table in
// keys.cpp does not have these keys.
#pragma once

#include <string>
#include <string_view>

#include "config/load.hpp"
#include "config/saved_value.hpp"
#include "config/values.hpp"

namespace lance::config {

/// Puts values into the listeners of a configuration, and each fault into its errors.
class listener_reader {
 public:
  /// Both arguments outlive the reader.
  listener_reader(loaded& to, const surroundings& around) : to_(to), around_(around) {}

  /// Returns the listener of this name, which it adds if necessary, or null after an error. The
  /// pointer is valid until the next call.
  listener_section* open(std::string_view name, const origin& from);
  void set(listener_section& listener, std::string_view name, raw_value value, const origin& from);
  /// Applies LANCE_LISTENER_<NAME>_<KEY>. Returns false for any other variable.
  bool read_variable(const std::string& variable, const std::string& text);
  /// Reads the JAAS files, and switches the default of network.bind off if there are tables.
  void finish();

 private:
  loaded& to_;
  const surroundings& around_;
};

/// Drops the inline PEM that belongs to the key "cert", "key" or "ca", which now names a file.
void drop_inline_pem(store_secrets& secrets, std::string_view key);

/// Returns comments that say which of these values a printed configuration lacks.
[[nodiscard]] std::string unprinted_secrets(const store_secrets& secrets);
/// Returns the tables with the keys that are in use, and their origins.
[[nodiscard]] std::string listeners_toml(const loaded& from);
/// Returns a table in comments, which explains each key.
[[nodiscard]] std::string example_listener_toml();

} // namespace lance::config
