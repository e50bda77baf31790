#include "actors/auth/trusted_issuers.hpp"

#include <algorithm>
#include <utility>

#include "actors/auth/jwt.hpp"
#include "actors/auth/signing_keys.hpp"
#include "actors/auth/token_claims.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t waiting_tokens_max = 1024;
constexpr std::size_t local_users_named_max = 20;

bearer_verdict bearer_refusal(std::string reason) {
  return {.reason = std::move(reason)};
}

std::string why_not_admitted(const client_login& login, const access_book& book) {
  if (book.age == cluster_age::upgrading)
    return "the cluster's upgrade is not finished: run lnc cluster upgrade --finish";
  if (book.allows_everything())
    return {};
  if (!book.rules)
    return "the cluster has no ACL or rule, and an issuer's user has no right without one: "
           "allow the administrator first, and then this user (lnc acl allow)";
  // A DENY for a group must not be passed over.
  if (!book.kafka_principals && std::ranges::any_of(login.groups, [&](const auto& each) {
        const auto group = wire::group_identity(each);
        return book.acls.names(group) || book.rules->names(group);
      }))
    return "an ACL or rule names a group of the token, but groups do not count in this cluster: "
           "set auth.principals = \"kafka\"";
  if (has_too_many_groups(book.with_login({}, login)))
    return "ACLs and rules name more than 60 of the token's groups";
  return {};
}

} // namespace

bool looks_like_jwt(std::string_view token) noexcept {
  return token.starts_with("ey") && std::ranges::count(token, '.') >= 2;
}

trusted_issuers::trusted_issuers(std::vector<config::issuer_section> settings)
    : settings_(std::move(settings)) {
  for (const auto& each : settings_)
    states_.push_back({.status = {.settings = &each}});
}

bearer_verdict trusted_issuers::judge(std::string_view token, const access_book& book,
                                      const bearer_time& time) {
  const auto parsed = parse_jwt(token);
  if (!parsed)
    return bearer_refusal(parsed.error());
  if (!is_signature_algorithm(parsed->algorithm))
    return bearer_refusal("the token's algorithm is " + quoted_claim(parsed->algorithm) +
                          ": the node takes RS, PS and ES with 256, 384 or 512");
  const auto url = text_member(parsed->claims, "iss");
  const auto issuer = std::ranges::find(settings_, url, &config::issuer_section::url);
  if (issuer == settings_.end())
    return bearer_refusal("the token's issuer is " + quoted_claim(url) +
                          ", which is the url of no [[auth.issuer]] of this node");
  const auto number = static_cast<std::size_t>(issuer - settings_.begin());
  std::unique_lock lock{guard_};
  const auto keys = states_[number].status.keys;
  lock.unlock();
  const auto signature = keys ? keys->verify(*parsed) : signature_verdict::unknown_key;
  if (signature != signature_verdict::valid) {
    // A wrong signature also needs current keys, because an issuer may reuse a key ID.
    auto unverified = without_key(number, keys.get(), token, time);
    if (unverified.outcome == bearer_outcome::refused && signature == signature_verdict::invalid)
      unverified.reason =
          "the token's signature is wrong: the token was altered, or its issuer has not signed it";
    return unverified;
  }
  if (auto why = token_type_refusal(*parsed, *issuer); !why.empty())
    return bearer_refusal(std::move(why));

  auto claims = judge_claims(parsed->claims, *issuer, settings_, time.wall_ms);
  bearer_verdict verdict{.login = std::move(claims.login),
                         .reason = std::move(claims.refusal),
                         .expired = claims.expired};
  if (!verdict.reason.empty())
    return verdict;
  if (!book.complete || book.age == cluster_age::unknown)
    return {.outcome = bearer_outcome::undecided,
            .reason = "the cluster's ACLs are being loaded; try again"};
  verdict.reason = why_not_admitted(verdict.login, book);
  if (!verdict.reason.empty())
    return verdict;
  if (book.tokens.find(verdict.login.user) != nullptr) {
    lock.lock();
    if (auto& met = states_[number].status.local_users; met.size() < local_users_named_max)
      met.insert(verdict.login.user);
  }
  verdict.outcome = bearer_outcome::accepted;
  return verdict;
}

// Clients give up after a refusal, and the issuer may have a new key. So the token is refused only
// when the issuer has answered a request that began after the login.
bearer_verdict trusted_issuers::without_key(std::size_t issuer, const signing_keys* tried,
                                            std::string_view token, const bearer_time& time) {
  const auto hash = runtime::hash_secret(as_bytes(token));
  const std::scoped_lock lock{guard_};
  if (first_seen_ns_.size() >= waiting_tokens_max)
    first_seen_ns_.clear();
  const auto began_ns =
      time.began_ns ? *time.began_ns : first_seen_ns_.try_emplace(hash, time.now_ns).first->second;
  auto& state = states_[issuer];
  const bool current = state.status.keys.get() == tried; // A fetch may have ended meanwhile.
  const bool refused = current && state.answered_ns > began_ns;
  const bool failed = current && !refused && state.asked_ns > began_ns;
  // An HTTP client may repeat its token, whose key the issuer may still publish.
  state.wanted_ns = std::max(state.wanted_ns, time.began_ns.value_or(time.now_ns));
  if (refused)
    return bearer_refusal("the token is signed with a key that its issuer does not publish");
  if (failed)
    return {.outcome = bearer_outcome::undecided,
            .reason =
                "the node lacks the token's key, and cannot get it from the issuer; try again"};
  return {.outcome = bearer_outcome::awaits_keys,
          .reason = "the node is fetching the issuer's keys; try again"};
}

std::vector<issuer_status> trusted_issuers::statuses() const {
  const std::scoped_lock lock{guard_};
  std::vector<issuer_status> all;
  all.reserve(states_.size());
  for (const auto& each : states_)
    all.push_back(each.status);
  return all;
}

void trusted_issuers::take(std::size_t issuer, fetched_keys fetched) {
  const std::scoped_lock lock{guard_};
  auto& state = states_.at(issuer);
  state.asked_ns = fetched.began_ns;
  state.status.endpoints = std::move(fetched.endpoints);
  if (fetched.keys != nullptr) {
    state.status.keys = std::move(fetched.keys);
    state.answered_ns = fetched.began_ns;
  }
  if (state.status.failure.empty())
    state.status.failing_since_ns = fetched.began_ns;
  state.status.failure = std::move(fetched.failure);
}

bool trusted_issuers::wants_keys(std::size_t issuer) const {
  const std::scoped_lock lock{guard_};
  return states_.at(issuer).wanted_ns >= states_.at(issuer).asked_ns;
}

} // namespace lance::actors
