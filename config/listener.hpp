// A listener is a port for clients of both protocols, with its own advertised address and security.
// The tables [listener.NAME] define listeners. Without such a table, network.bind and kafka.bind
// are shorthand for one each.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace lance::config {

struct config;

inline constexpr std::size_t listeners_max = 16;
inline constexpr std::size_t listener_name_bytes_max = 64;
/// The name of the listener of network.bind.
inline constexpr std::string_view default_listener_name = "CLIENTS";

enum class security_protocol : std::uint8_t { plaintext, ssl, sasl_plaintext, sasl_ssl };
/// Kafka's ssl.client.auth. With `inherited`, tls.ca and tls.require_client_cert decide.
enum class client_auth : std::uint8_t { inherited, none, requested, required };

/// The secrets of a key store and a trust store. The two paths are keys of lance.toml. The other
/// members come only from Kafka's configuration, and are never printed.
struct store_secrets {
  std::string key_password_file{};
  std::string ca_password_file{};
  std::string key_password{};
  std::string ca_password{};
  /// Contents in place of the files. The path of such a file is only its name in errors.
  std::string cert_pem{};
  std::string key_pem{};
  std::string ca_pem{};

  friend bool operator==(const store_secrets&, const store_secrets&) = default;
};

/// A user of SASL/PLAIN from a JAAS configuration. The password is never printed.
struct plain_user {
  std::string name;
  std::string password;
};

struct listener_section {
  std::string name{}; ///< In upper case.
  std::string bind{};
  std::string advertised{};
  security_protocol protocol = security_protocol::plaintext;
  bool alone = false;                    ///< Kafka's clients get only the advertised address.
  std::vector<std::string> mechanisms{}; ///< Empty: SCRAM, and with TLS all others too.
  std::string jaas_file{};               ///< The loader reads its users into `users`.
  std::vector<plain_user> users{};
  client_auth certificates = client_auth::inherited; ///< The key client_auth.
  std::string cert{};                                ///< Empty: tls.cert and tls.key.
  std::string key{};
  std::string ca{}; ///< Empty: tls.ca.
  store_secrets secrets{};
  /// "network.bind" or "kafka.bind" for the listener of that key, else empty. The sections [tls]
  /// and [auth] decide what such a listener asks of its clients.
  std::string_view shorthand{};

  [[nodiscard]] bool has_tls() const noexcept {
    return protocol == security_protocol::ssl || protocol == security_protocol::sasl_ssl;
  }
  [[nodiscard]] bool has_sasl() const noexcept {
    return protocol == security_protocol::sasl_plaintext || protocol == security_protocol::sasl_ssl;
  }
  /// Returns the key of the address, such as "listener.EXTERNAL.bind".
  [[nodiscard]] std::string bind_key() const;
};

/// Returns Kafka's name, such as "SASL_SSL".
[[nodiscard]] std::string_view name_of(security_protocol protocol) noexcept;

/// Returns the listeners that the node opens: that of network.bind unless it is empty, the tables
/// in their order, and that of kafka.bind, which has the name of the first one. A valid
/// configuration has at least one. In a listener with TLS, the stores and `certificates` are
/// completed from [tls], and `ca` is empty if it asks for no certificate.
[[nodiscard]] std::vector<listener_section> listeners_of(const config& values);

} // namespace lance::config
