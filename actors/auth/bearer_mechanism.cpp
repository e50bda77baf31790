#include "actors/auth/bearer_mechanism.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/trusted_issuers.hpp"

namespace lance::actors {

namespace {

constexpr std::uint64_t bearer_poll_ns = 50 * ms_in_ns;
/// The client hears an answer before the time for its login is over.
constexpr std::uint64_t bearer_patience_ns = 8 * s_in_ns;

bool starts_with_bearer(std::string_view value) noexcept {
  constexpr std::string_view scheme = "bearer ";
  return std::ranges::equal(value.substr(0, scheme.size()), scheme, [](char given, char wanted) {
    return given == wanted || (wanted != ' ' && given == wanted - 'a' + 'A');
  });
}

} // namespace

std::optional<bearer_message> parse_bearer_message(std::string_view text) noexcept {
  constexpr char separator = '\x01';
  const auto header = text.substr(0, text.find(separator));
  if (header.size() < 3 || !(header.starts_with("n,") || header.starts_with("y,")) ||
      !header.ends_with(',') || !text.ends_with("\x01\x01"))
    return std::nullopt;
  bearer_message parsed;
  if (const auto name = header.substr(2, header.size() - 3); name.starts_with("a="))
    parsed.acts_as = name.substr(2);
  else if (!name.empty())
    return std::nullopt;
  for (auto rest = text.substr(header.size() + 1); !rest.empty();) {
    auto pair = rest.substr(0, rest.find(separator));
    rest.remove_prefix(pair.size() + 1);
    if (!pair.starts_with("auth=") || !starts_with_bearer(pair.substr(5)))
      continue;
    pair.remove_prefix(pair.find(' '));
    parsed.token = pair.substr(std::min(pair.find_first_not_of(' '), pair.size()));
    // A client that reads its token from a file may send the end of the line too.
    parsed.token = parsed.token.substr(0, parsed.token.find_last_not_of(" \r\n") + 1);
    return parsed;
  }
  return std::nullopt;
}

sasl_step bearer_mechanism::step(byte_view message, const sasl_context& with) {
  if (with.book.issuers == nullptr)
    return sasl_step::refusal({}, "this node trusts no issuer of tokens: add [[auth.issuer]] to "
                                  "its configuration, or use SCRAM");
  const auto shown = framing_ == framing::bare
                         ? std::optional{bearer_message{.token = as_text(message)}}
                         : parse_bearer_message(as_text(message));
  if (!shown)
    return sasl_step::refusal({}, "the message is not that of OAUTHBEARER (RFC 7628)");
  began_ns_ = began_ns_.value_or(with.now_ns);
  auto verdict =
      with.book.issuers->judge(shown->token, with.book, {with.wall_ms, with.now_ns, began_ns_});
  if (verdict.outcome == bearer_outcome::awaits_keys &&
      with.now_ns < *began_ns_ + bearer_patience_ns)
    return {.outcome = sasl_outcome::wait, .until_ns = with.now_ns + bearer_poll_ns};
  if (verdict.outcome == bearer_outcome::awaits_keys ||
      verdict.outcome == bearer_outcome::undecided)
    return {.outcome = sasl_outcome::retry, .text = std::move(verdict.reason)};
  const std::string_view user = verdict.login.user;
  const auto acts_as = shown->acts_as;
  if (verdict.outcome == bearer_outcome::accepted) {
    if (acts_as.empty() || acts_as == user || acts_as == user.substr(user.find(':') + 1))
      return {.outcome = sasl_outcome::accepted, .login = std::move(verdict.login)};
    verdict.reason = "the authorization id is not the token's user";
  }
  return {.text = verdict.reason,
          .login = {.user = std::string{user}, .origin = login_origin::issuer},
          .reason = verdict.expired ? std::string{login_failure::expired} : verdict.reason};
}

} // namespace lance::actors
