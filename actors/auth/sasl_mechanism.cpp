#include "actors/auth/sasl_mechanism.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/bearer_mechanism.hpp"
#include "actors/auth/plain_mechanism.hpp"
#include "actors/auth/scram_mechanism.hpp"
#include "runtime/secret.hpp"

namespace lance::actors {

const cluster::token_row* sasl_context::listener_user(std::string_view name) const noexcept {
  const auto found = std::ranges::find(listener_users, name, &cluster::token_row::name);
  return found != listener_users.end() ? &*found : nullptr;
}

std::optional<runtime::scram_hash>
sasl_context::only_hash_of(const cluster::token_row& user) const noexcept {
  return listener_user(user.name) == &user ? std::nullopt : only_hash;
}

client_login sasl_context::login_of(const cluster::token_row& user) const {
  return listener_user(user.name) == &user ? configured_user_login(user.name)
                                           : client_login{.user = user.name};
}

std::vector<std::string_view> sasl_mechanism_names(bool encrypted) {
  std::vector names{runtime::mechanism_name(runtime::scram_hash::sha_256),
                    runtime::mechanism_name(runtime::scram_hash::sha_512)};
  if (encrypted)
    names.insert(names.end(), {plain_mechanism_name, bearer_mechanism_name});
  return names;
}

std::optional<runtime::scram_hash> only_scram_hash(std::span<const std::string_view> offered) {
  const auto has = [&](runtime::scram_hash hash) {
    return std::ranges::contains(offered, runtime::mechanism_name(hash));
  };
  using enum runtime::scram_hash;
  if (has(sha_256) == has(sha_512))
    return std::nullopt;
  return has(sha_256) ? sha_256 : sha_512;
}

result<std::unique_ptr<sasl_mechanism>>
make_sasl_mechanism(std::string_view name, std::span<const std::string_view> offered) {
  if (!std::ranges::contains(offered, name))
    return fail(errc::unsupported);
  if (name == plain_mechanism_name)
    return std::make_unique<plain_mechanism>();
  if (name == bearer_mechanism_name)
    return std::make_unique<bearer_mechanism>(bearer_mechanism::framing::sasl);
  auto nonce = runtime::make_secret();
  if (!nonce)
    return tl::unexpected{nonce.error()};
  const bool is_256 = name == runtime::mechanism_name(runtime::scram_hash::sha_256);
  return std::make_unique<scram_mechanism>(
      is_256 ? runtime::scram_hash::sha_256 : runtime::scram_hash::sha_512, *std::move(nonce));
}

} // namespace lance::actors
