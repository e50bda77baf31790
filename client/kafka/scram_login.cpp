#include "client/kafka/scram_login.hpp"

#include <utility>

#include "runtime/scram.hpp"
#include "runtime/secret.hpp"
#include "wire/control.hpp"
#include "wire/identity.hpp"

namespace lance::client::kafka {

namespace {

outcome<> log_in_by_scram(const std::string& user, const std::string& password,
                          const login_exchange& exchange) {
  auto nonce = runtime::make_secret();
  if (!nonce)
    return refuse(errc::io_failed, "the system's random number generator failed");
  runtime::scram_client login{user, *std::move(nonce)};
  const std::string mark{wire::scram_login_mark};
  const auto first = exchange(mark + login.first_message());
  if (!first && to_text(first.error()).find(wire::authenticate_text::not_utf8) != std::string::npos)
    return refuse(
        errc::not_authenticated,
        "the server is older than 0.5.0 and takes no password from lnc: use --token-file");
  if (!first)
    return tl::unexpected{first.error()};
  const auto blank = first->find(' ');
  const auto hash = first->starts_with(runtime::mechanism_name(runtime::scram_hash::sha_256))
                        ? runtime::scram_hash::sha_256
                        : runtime::scram_hash::sha_512;
  const auto proof = login.answer(hash, first->substr(blank + 1), as_bytes(password));
  if (!proof)
    return refuse(errc::not_authenticated, "the server's answer is no valid challenge of SCRAM");
  const auto last = exchange(mark + *proof);
  if (!last)
    return tl::unexpected{last.error()};
  if (!login.trusts(*last))
    return refuse(errc::not_authenticated, "the server has not proved that it knows the user");
  return {};
}

} // namespace

login_procedure scram_login(std::string user, std::string password) {
  return [name = std::move(user), secret = std::move(password)](const login_exchange& exchange) {
    return log_in_by_scram(name, secret, exchange);
  };
}

} // namespace lance::client::kafka
