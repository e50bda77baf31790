// Any client.properties gives complete credentials, or the error bad_config.
#include "client/kafka/client_properties.hpp"
#include "runtime/jaas_config.hpp"
#include "tests/fuzz/target.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 64 * MiB;

void one_input(byte_view input) {
  const auto jaas = runtime::parse_jaas_config(as_text(input));
  LANCE_CHECK(!jaas || !jaas->login_module.empty(), input.size());
  const auto sections = runtime::parse_jaas_file(as_text(input));
  LANCE_CHECK(sections || sections.error() <= input.size() + 1, input.size());
  const auto read = client::kafka::parse_client_properties(
      as_text(input), [](const std::string& path) -> result<std::string> { return path; });
  if (!read) {
    LANCE_CHECK(read.error().code == errc::bad_config, static_cast<int>(read.error().code));
    return;
  }
  const bool logs_in = read->mechanism != client::kafka::sasl_mechanism::none;
  LANCE_CHECK(logs_in != read->user.empty() && logs_in != read->password.empty(), input.size());
  LANCE_CHECK(!read->tls || (read->tls->cert_pem.empty() == read->tls->key_pem.empty() &&
                             read->tls->ca.empty() == read->tls->ca_pem.empty()),
              input.size());
}

} // namespace lance::fuzz
