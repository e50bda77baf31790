#include "actors/auth/token_claims.hpp"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "actors/auth/jwt.hpp"
#include "runtime/saved_text.hpp"

namespace lance::actors {

namespace {

/// The issuer's clock may be ahead. The expiry gets no leeway: a client would log in, be closed at
/// its first request, and log in again.
constexpr double not_before_leeway_ms = 60'000;
/// Escaping may triple a name, and an identity that is forwarded has at most 1024 bytes.
constexpr std::size_t outside_name_bytes_max = 320;

/// A name is that of a claim, or a path with dots. The names on a path may hold dots themselves,
/// as in `kubernetes.io.namespace`.
const nlohmann::json* find_claim(const nlohmann::json& claims, const std::string& name) {
  const nlohmann::json* within = &claims;
  std::size_t begin = 0;
  for (auto dot = name.find('.');; dot = name.find('.', dot + 1)) {
    if (const auto whole = within->find(name.substr(begin)); whole != within->end())
      return &*whole;
    if (dot == std::string::npos)
      return nullptr;
    const auto part = within->find(name.substr(begin, dot - begin));
    if (part != within->end() && part->is_object()) {
      within = &*part;
      begin = dot + 1;
    }
  }
}

/// Returns the values of a claim as texts. A missing claim gives an empty list. The result is
/// nullopt if a value is no text, number or boolean.
std::optional<std::vector<std::string>> values_of_claim(const nlohmann::json& claims,
                                                        const std::string& name) {
  std::vector<std::string> values;
  const auto* claim = find_claim(claims, name);
  if (claim == nullptr)
    return values;
  if (claim->is_object())
    return std::nullopt;
  for (const auto& each : *claim) { // A single value is a range of one, and null is an empty one.
    if (each.is_structured() || each.is_null())
      return std::nullopt;
    values.push_back(each.is_string() ? each.get<std::string>() : each.dump());
  }
  return values;
}

std::vector<std::string> values_or_none(const nlohmann::json& claims, const std::string& name) {
  return values_of_claim(claims, name).value_or(std::vector<std::string>{});
}

/// Also reads roles that are the keys of an object: {"a": true}, or Zitadel's {"a": {"id": "org"}}.
/// Other objects, such as Keycloak's {"roles": ["a"]}, mean that the claim's path is incomplete.
std::optional<std::vector<std::string>> names_in_claim(const nlohmann::json& claims,
                                                       const std::string& name) {
  const auto* claim = find_claim(claims, name);
  if (claim == nullptr || !claim->is_object())
    return values_of_claim(claims, name);
  std::vector<std::string> names;
  for (const auto& [role, value] : claim->items()) {
    const bool names_grantors =
        value.is_object() && !value.empty() &&
        std::all_of(value.begin(), value.end(), [](const auto& each) { return each.is_string(); });
    if (!names_grantors && !value.is_boolean())
      return std::nullopt;
    if (names_grantors || value.get<bool>())
      names.push_back(role);
  }
  return names;
}

/// Media types ignore case, and may omit "application/" (RFC 7515, section 4.1.9).
std::string normalized_token_type(std::string type) {
  constexpr std::string_view implied = "application/";
  for (char& each : type)
    if (each >= 'A' && each <= 'Z')
      each = static_cast<char>(each - 'A' + 'a');
  return type.starts_with(implied) ? type.substr(implied.size()) : type;
}

std::string shown_values(const std::vector<std::string>& values) {
  constexpr std::size_t shown_max = 3;
  std::string text;
  for (std::size_t i = 0; i < std::min(values.size(), shown_max); ++i)
    text += (i == 0 ? "" : ", ") + quoted_claim(values[i]);
  return values.empty() ? "missing" : values.size() > shown_max ? text + " and more" : text;
}

std::vector<std::string> parts_of_claim(std::string_view text, std::string_view separators) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const auto part = text.substr(0, text.find_first_of(separators));
    parts.emplace_back(runtime::trimmed(part));
    text.remove_prefix(std::min(text.size(), part.size() + 1));
  }
  return parts;
}

std::string whole_seconds(double ms) {
  return std::to_string(static_cast<std::uint64_t>(std::min(ms / 1000, 1e15))) + " s";
}

class claims_check {
 public:
  claims_check(const nlohmann::json& claims, const config::issuer_section& issuer,
               std::span<const config::issuer_section> all, std::uint64_t wall_ms)
      : claims_(claims), issuer_(issuer), all_(all), wall_ms_(wall_ms) {}

  claims_verdict run() {
    verdict_.login.origin = login_origin::issuer;
    // The user comes first, so that the audit log names it whatever else is wrong.
    for (const auto step :
         {&claims_check::read_user, &claims_check::check_audience, &claims_check::check_times,
          &claims_check::check_required, &claims_check::read_groups}) {
      verdict_.refusal = (this->*step)();
      if (!verdict_.refusal.empty())
        break;
    }
    return std::move(verdict_);
  }

 private:
  // Each step returns the reason of a refusal, or the empty text.

  std::string read_user() {
    const auto& claim = claim_with_user();
    const auto names = values_or_none(claims_, claim);
    if (names.size() != 1 || names.front().empty())
      return "the token names no user: its claim " + quoted_claim(claim) +
             " (auth.issuer.user_claim) is missing, or is not one text";
    // Each fallback claim has its own namespace. Otherwise a user could choose a name that equals
    // the ID of a service.
    const auto& first = issuer_.user_claim.front();
    const auto name = claim == first ? names.front() : claim + ':' + names.front();
    for (const auto& other : issuer_.user_claim)
      if (other != first && other != claim && name.starts_with(other + ':'))
        return "the token's user " + quoted_claim(name) +
               " has a name that is reserved for the claim " + quoted_claim(other);
    if (name.size() > outside_name_bytes_max)
      return "the name of the token's user is longer than 320 bytes";
    if (issuer_.prefix.empty() && (name == "*" || name == "ANONYMOUS" ||
                                   name.find('=') != std::string::npos || has_foreign_prefix(name)))
      return "the token's user " + quoted_claim(name) +
             " has a reserved name: give the issuer a prefix (auth.issuer.prefix)";
    verdict_.login.user = issuer_.prefix + name;
    // Users may type any address into their profile, so no right may depend on an unverified one.
    if ((claim == "email" || issuer_.require.contains("email")) &&
        std::ranges::contains(values_or_none(claims_, "email_verified"), "false"))
      return "the token's e-mail address is not verified";
    return {};
  }

  std::string check_audience() {
    const auto audiences = values_or_none(claims_, issuer_.audience_claim);
    if (std::ranges::find_first_of(audiences, issuer_.audience) != audiences.end())
      return {};
    return "the token's audience is " + shown_values(audiences) + ", not " +
           shown_values(issuer_.audience);
  }

  std::string check_times() {
    const auto now_ms = static_cast<double>(wall_ms_);
    const auto expiry = claims_.find("exp");
    if (expiry == claims_.end() || !expiry->is_number())
      return "the token has no expiry (exp)";
    const auto left_ms = expiry->get<double>() * 1000 - now_ms;
    verdict_.expired = left_ms < 1;
    if (verdict_.expired)
      return "the token expired " + whole_seconds(std::max(-left_ms, 0.0)) + " ago";
    if (const auto begin = claims_.find("nbf"); begin != claims_.end()) {
      if (!begin->is_number())
        return "the token's claim nbf is no time";
      if (const auto early_ms = begin->get<double>() * 1000 - now_ms;
          early_ms > not_before_leeway_ms)
        return "the token becomes valid in " + whole_seconds(early_ms) +
               ": compare the clocks of the issuer and the node";
    }
    const auto lifetime_ms = std::min(left_ms, static_cast<double>(issuer_login_max_ms));
    verdict_.login.end_ms = wall_ms_ + static_cast<std::uint64_t>(lifetime_ms);
    return {};
  }

  // The reason leaves the patterns out, because they say who else is admitted.
  std::string check_required() {
    for (const auto& [claim, patterns] : issuer_.require) {
      const auto values = names_in_claim(claims_, claim).value_or(std::vector<std::string>{});
      auto candidates = values;
      if ((claim == "scope" || claim == "scp") && values.size() == 1)
        for (auto& each : parts_of_claim(values.front(), " "))
          candidates.push_back(std::move(each));
      bool matched = false;
      for (const auto& pattern : patterns)
        for (const auto& value : candidates)
          matched = matched || matches_pattern(pattern, value);
      if (!matched)
        return "the token's claim " + quoted_claim(claim) + " is " + shown_values(values) +
               ", which auth.issuer.require does not admit";
    }
    return {};
  }

  // A group that is left out might have a DENY, so every doubt refuses the token.
  std::string read_groups() {
    const auto& claim = issuer_.groups_claim;
    if (claim.empty())
      return {};
    const auto* elsewhere = find_claim(claims_, "_claim_names");
    if ((elsewhere != nullptr && elsewhere->contains(claim)) ||
        (claims_.contains("hasgroups") && find_claim(claims_, claim) == nullptr))
      return "the token only refers to its groups, because the user has too many: let the issuer "
             "send only the groups of this application";
    const auto names = names_in_claim(claims_, claim);
    if (!names)
      return "the token's claim " + quoted_claim(claim) +
             " (auth.issuer.groups_claim) is no list of names";
    const auto* given = find_claim(claims_, claim);
    if (given == nullptr || given->is_null())
      note_missing_groups();
    const bool is_one_text = given != nullptr && given->is_string() && names->size() == 1;
    auto& groups = verdict_.login.groups;
    for (const auto& name : is_one_text ? groups_in_text(names->front()) : *names) {
      if (name.size() > outside_name_bytes_max)
        return "the name of the token's group " + quoted_claim(name) + " is longer than 320 bytes";
      if (issuer_.prefix.empty() && has_foreign_prefix(name))
        return "the token's group " + quoted_claim(name) +
               " has a reserved name: give the issuer a prefix (auth.issuer.prefix)";
      if (!name.empty())
        groups.push_back(issuer_.prefix + name);
    }
    std::ranges::sort(groups);
    groups.erase(std::unique(groups.begin(), groups.end()), groups.end());
    return {};
  }

  void note_missing_groups() {
    const auto user = std::string_view{verdict_.login.user}.substr(issuer_.prefix.size());
    if (issuer_.missing_groups != "empty" &&
        std::ranges::none_of(issuer_.users_without_groups,
                             [&](const auto& each) { return matches_pattern(each, user); }))
      verdict_.login.unclear = {issuer_.prefix, !issuer_.missing_groups.empty()};
  }

  // Without a separator, `a,b` may be one name or two. Its parts then grant nothing, but a DENY for
  // one of them is not passed over. The same holds for a list written as text, such as `["a"]`.
  std::vector<std::string> groups_in_text(const std::string& text) {
    const auto& separator = issuer_.groups_separator;
    auto groups = separator.empty() ? std::vector{text} : parts_of_claim(text, separator);
    if (text.find_first_of(separator.empty() ? ",; [\"" : "[\"") == std::string::npos)
      return groups;
    unclear_groups unclear{issuer_.prefix, !issuer_.missing_groups.empty()};
    for (const auto* separators : {",;[]\"", ",;[]\" ", ",;[]'"})
      for (const auto& part : parts_of_claim(text, separators))
        unclear.parts.push_back(issuer_.prefix + part);
    for (const auto& each : nlohmann::json::parse(text, nullptr, false)) // Names may have escapes.
      if (each.is_string())
        unclear.parts.push_back(issuer_.prefix + each.get<std::string>());
    const std::set<std::string_view> certain{groups.begin(), groups.end()};
    std::erase_if(unclear.parts, [&](std::string_view part) {
      return certain.contains(part.substr(issuer_.prefix.size()));
    });
    if (!unclear.parts.empty())
      verdict_.login.unclear = std::move(unclear);
    return groups;
  }

  // Single sign-on has no fallback: a person could omit a scope, and so escape a DENY by name.
  [[nodiscard]] const std::string& claim_with_user() const {
    const auto& listed = issuer_.user_claim;
    const auto present = std::ranges::find_if(listed, [&](const auto& each) {
      const auto* value = find_claim(claims_, each);
      return value != nullptr && !value->is_null();
    });
    return present == listed.end() || is_from_sign_on() ? listed.front() : *present;
  }

  // Issuers name the client in different claims. An ID token may name it only as its audience.
  [[nodiscard]] bool is_from_sign_on() const {
    for (const auto* claim : {"azp", "client_id", "cid", "appid", "aud"})
      if (const auto clients = values_or_none(claims_, claim); !clients.empty())
        return std::ranges::any_of(clients, [&](const auto& each) {
          return !each.empty() && (each == issuer_.client_id || each == issuer_.device_client_id);
        });
    return false;
  }

  [[nodiscard]] bool has_foreign_prefix(std::string_view name) const {
    return name.starts_with(wire::user_identity_prefix) ||
           name.starts_with(wire::certificate_identity_prefix) ||
           name.starts_with(wire::group_identity_prefix) ||
           std::ranges::any_of(all_, [&](const auto& each) {
             return !each.prefix.empty() && name.starts_with(each.prefix);
           });
  }

  const nlohmann::json& claims_;
  const config::issuer_section& issuer_;
  std::span<const config::issuer_section> all_;
  std::uint64_t wall_ms_;
  claims_verdict verdict_;
};

} // namespace

claims_verdict judge_claims(const nlohmann::json& claims, const config::issuer_section& issuer,
                            std::span<const config::issuer_section> all, std::uint64_t wall_ms) {
  return claims_check{claims, issuer, all, wall_ms}.run();
}

std::string token_type_refusal(const jwt& token, const config::issuer_section& issuer) {
  const auto type = normalized_token_type(token.type);
  const auto* events = find_claim(token.claims, "events");
  if (type == "logout+jwt" || type == "secevent+jwt" ||
      (events != nullptr && events->contains("http://schemas.openid.net/event/backchannel-logout")))
    return "the token reports a logout or another event: send an access token";
  if (!issuer.token_types.empty() &&
      !std::ranges::contains(issuer.token_types, type, normalized_token_type))
    return "the token's type (typ) is " + quoted_claim(token.type) +
           ", which auth.issuer.token_types does not list";
  if (issuer.bound_tokens == "refuse" && token.claims.contains("cnf"))
    return "the token is bound to a key (cnf), which the node does not verify: send a bearer token "
           "(auth.issuer.bound_tokens)";
  return {};
}

bool matches_pattern(std::string_view pattern, std::string_view text) noexcept {
  auto star = pattern.find('*');
  if (star == std::string_view::npos)
    return pattern == text;
  if (!text.starts_with(pattern.substr(0, star)))
    return false;
  text.remove_prefix(star);
  for (;;) {
    pattern.remove_prefix(star + 1);
    star = pattern.find('*');
    if (star == std::string_view::npos)
      return text.ends_with(pattern);
    const auto at = text.find(pattern.substr(0, star));
    if (at == std::string_view::npos)
      return false;
    text.remove_prefix(at + star);
  }
}

} // namespace lance::actors
