// A file `NAME.toml` or `NAME.properties` says how a node authenticates at a Kafka cluster. No
// error and no log line has a value of the file. Any thread may call the functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/net/connector.hpp"
#include "client/net/failure.hpp"
#include "runtime/tls.hpp"

namespace lance::client::kafka {

enum class sasl_mechanism : std::uint8_t { none, plain, scram_sha_256, scram_sha_512 };
/// Returns the name that SASL and the file have for a mechanism.
[[nodiscard]] std::string_view name_of(sasl_mechanism mechanism) noexcept;
[[nodiscard]] std::optional<sasl_mechanism> mechanism_named(std::string_view name);
/// Parses the value of the key `brokers`. Returns an empty list if an element is invalid.
[[nodiscard]] std::vector<endpoint> broker_patterns_in(std::string_view list);

struct credentials {
  sasl_mechanism mechanism = sasl_mechanism::none;
  std::string user{};
  std::string password{};
  std::optional<runtime::tls_client_settings> tls{};
  /// The credentials are for these addresses, or for any if the list is empty. In a host `*` stands
  /// for any text without a dot, and the port 0 stands for any port.
  std::vector<endpoint> brokers{};
};

/// The keys are `mechanism`, `user`, `password`, `tls`, `ca`, `cert`, `key`, `server_name` and
/// `brokers`. Relative paths begin at `directory`. Errors: bad_config, with the key and the line.
[[nodiscard]] outcome<credentials> parse_credentials(std::string_view text,
                                                     const std::string& directory);
/// Reads the one of both files that exists, of at most 64 KiB. `NAME.toml` may hold properties too.
/// Blocks. Errors: bad_config.
[[nodiscard]] outcome<credentials> read_credentials(const std::string& directory,
                                                    const std::string& name);
/// Returns a dialer that adds the credentials' TLS. The dialer refuses an address that the
/// credentials are not for with bad_config, before it connects.
[[nodiscard]] dialer dialer_for(const credentials& login, const dialer& plain);

} // namespace lance::client::kafka
