// The target tries what a stranger or an issuer sends: SASL's message, tokens and key sets.
//
// The input is one text, which is tried as each of the three, and as the claims of a token with a
// valid signature.
#include "actors/auth/bearer_mechanism.hpp"
#include "actors/auth/jwt.hpp"
#include "actors/auth/signing_keys.hpp"
#include "actors/auth/token_claims.hpp"
#include "tests/fuzz/target.hpp"

#include <algorithm>

namespace lance::fuzz {

namespace {

constexpr std::uint64_t fuzzed_now_ms = 1'700'000'000'000;

void check_reason(std::string_view reason) {
  LANCE_CHECK(!reason.empty() && reason.size() < 1024, reason.size());
  LANCE_CHECK(std::ranges::all_of(reason, [](char each) { return each >= ' ' && each <= '~'; }),
              reason.size());
}

void check_claims(const nlohmann::json& claims) {
  static const std::vector<config::issuer_section> issuers{
      {.audience = {"lance"}, .prefix = "sso:", .groups_claim = "realm.roles"},
      {.audience = {"lance"}, .require = {{"sub", {"s*o*p", "*:*"}}}, .groups_claim = "groups"}};
  for (const auto& issuer : issuers) {
    const auto verdict = actors::judge_claims(claims, issuer, issuers, fuzzed_now_ms);
    const auto& login = verdict.login;
    if (!verdict.refusal.empty()) {
      check_reason(verdict.refusal);
      continue;
    }
    LANCE_CHECK(login.end_ms > fuzzed_now_ms &&
                    login.end_ms <= fuzzed_now_ms + actors::issuer_login_max_ms,
                login.end_ms);
    const auto belongs_to_issuer = [&](const std::string& name) {
      return name.starts_with("sso:") == !issuer.prefix.empty();
    };
    LANCE_CHECK(belongs_to_issuer(login.user) &&
                    std::ranges::all_of(login.groups, belongs_to_issuer),
                login.groups.size());
  }
}

// The point is the generator of P-256. It is parsed before the first input, whose time limit would
// otherwise include the initialisation of OpenSSL.
const auto trusted_keys = actors::signing_keys::parse(
    R"({"keys":[{"kty":"EC","crv":"P-256","x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",)"
    R"("y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"}]})");

void check_token(std::string_view text) {
  LANCE_CHECK(trusted_keys.has_value());
  const auto token = actors::parse_jwt(text);
  if (!token)
    return check_reason(token.error());
  LANCE_CHECK(trusted_keys->verify(*token) != actors::signature_verdict::valid, text.size());
  check_claims(token->claims);
}

} // namespace

// A JSON value of one byte takes about 100 bytes.
const std::uint64_t allocated_bytes_max = 16 * MiB;

void one_input(byte_view input) {
  const auto text = as_text(input);
  if (const auto message = actors::parse_bearer_message(text))
    check_token(message->token);
  check_token(text);
  if (const auto keys = actors::signing_keys::parse(text); !keys)
    check_reason(keys.error());
  if (const auto claims = nlohmann::json::parse(text, nullptr, false); claims.is_object())
    check_claims(claims);
}

} // namespace lance::fuzz
