// A file `NAME.toml` says how a node authenticates at a Kafka cluster. No error and no log line has
// a value of the file. Any thread may call the functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "client/net/failure.hpp"
#include "client/net/secure_transport.hpp"

namespace lance::client::kafka {

enum class sasl_mechanism : std::uint8_t { none, plain, scram_sha_256, scram_sha_512 };
/// Returns the name that SASL and the file have for a mechanism.
[[nodiscard]] std::string_view name_of(sasl_mechanism mechanism) noexcept;

struct credentials {
  sasl_mechanism mechanism = sasl_mechanism::none;
  std::string user{};
  std::string password{};
  std::optional<tls_options> tls{};
};

/// The keys are `mechanism`, `user`, `password`, `tls`, `ca`, `cert`, `key` and `server_name`.
/// Relative paths begin at `directory`. Errors: bad_config, with the key and the line.
[[nodiscard]] outcome<credentials> parse_credentials(std::string_view text,
                                                     const std::string& directory);
/// Reads at most 64 KiB. Blocks. Errors: bad_config.
[[nodiscard]] outcome<credentials> read_credentials(const std::string& directory,
                                                    const std::string& name);

} // namespace lance::client::kafka
