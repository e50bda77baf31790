// A file of credentials with any content gives complete credentials, or the error bad_config.
#include "client/kafka/credentials.hpp"
#include "tests/fuzz/target.hpp"

namespace lance::fuzz {

const std::uint64_t allocated_bytes_max = 64 * MiB;

void one_input(byte_view input) {
  const auto read = client::kafka::parse_credentials(as_text(input), "/d");
  if (!read) {
    LANCE_CHECK(read.error().code == errc::bad_config, static_cast<int>(read.error().code));
    return;
  }
  const bool logs_in = read->mechanism != client::kafka::sasl_mechanism::none;
  LANCE_CHECK(logs_in != read->user.empty() && logs_in != read->password.empty(), input.size());
  LANCE_CHECK(!read->tls || read->tls->cert.empty() == read->tls->key.empty(), input.size());
}

} // namespace lance::fuzz
