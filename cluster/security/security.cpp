#include "cluster/security/security.hpp"

#include <algorithm>
#include <set>

#include "cluster/entries/entry_layout.hpp"
#include "runtime/formats.hpp"

namespace lance::cluster {

namespace {

/// An access_kept with its rules in their text form (access.hpp).
struct access_text {
  std::string identity;
  std::string rules;
  static constexpr auto kind = entry_kind::access_kept;
  static void layout(auto& self, auto& io) {
    io(self.identity, {.bytes_max = entry_bytes_max});
    io.rest(self.rules);
  }
};
using stored_entry = std::variant<token_kept, token_removed, access_text, access_closed, quota_kept,
                                  acls_added, acls_removed, missing_groups_kept>;

stored_entry stored(const access_kept& entry) {
  access_rules rules;
  std::string why;
  for (const auto& each : entry.rules)
    (void)rules.add(each, why);
  return access_text{entry.identity, rules.text()};
}
template <class Entry>
stored_entry stored(const Entry& entry) {
  return entry;
}

bool can_have_rules(const std::string& identity) {
  access_rules alone;
  std::string why;
  return alone.add({identity, all_rights, {"*"}}, why).has_value();
}

bool consistent(const token_kept& entry) {
  const auto& passwords = entry.row.passwords;
  return credentials{}.add(entry.row).has_value() &&
         ascending(passwords, &runtime::scram_password::hash) &&
         std::ranges::all_of(passwords, &runtime::scram_password::valid);
}
bool consistent(const token_removed& entry) {
  return valid_user_name(entry.name);
}
bool consistent(const access_text& entry) {
  return can_have_rules(entry.identity);
}
bool consistent(const access_closed& entry) {
  return entry.identity.empty() || can_have_rules(entry.identity);
}
bool consistent(const missing_groups_kept&) {
  return true;
}
bool consistent(const quota_kept& entry) {
  return quota_subject::parse(entry.identity).has_value();
}

std::string_view why_no_batch(const std::vector<wire::acl>& acls) {
  for (const auto& each : acls)
    if (const auto why = why_invalid(each); !why.empty())
      return why;
  return wire::in_batches(acls).size() == 1 ? "" : "one change has 1 to 4,000 bytes of ACLs";
}
bool consistent(const acls_added& entry) {
  return why_no_batch(entry.acls).empty();
}
bool consistent(const acls_removed& entry) {
  return why_no_batch(entry.acls).empty();
}

result<security_entry> entry_of(access_text entry) {
  std::size_t line = 0;
  std::string why;
  const auto rules = access_rules::parse(entry.rules, line, why);
  if (!rules || rules->text() != entry.rules ||
      !std::ranges::all_of(rules->rules(),
                           [&](const auto& each) { return each.identity == entry.identity; }))
    return fail(errc::bad_format);
  return access_kept{std::move(entry.identity), rules->rules()};
}
template <class Entry>
result<security_entry> entry_of(Entry entry) {
  return entry;
}

} // namespace

std::vector<std::byte> encode(const security_entry& entry) {
  const auto as_stored = std::visit([](const auto& each) { return stored(each); }, entry);
  return std::visit([](const auto& each) { return entry_bytes(each); }, as_stored);
}

result<security_entry> decode_security(byte_view bytes) {
  auto entry = entry_from<stored_entry>(bytes, [](const auto& each) { return consistent(each); });
  if (!entry)
    return tl::unexpected{entry.error()};
  return std::visit([](auto& each) { return entry_of(std::move(each)); }, *entry);
}

std::uint32_t level_of(const security_entry& entry) noexcept {
  if (std::holds_alternative<acls_added>(entry) || std::holds_alternative<acls_removed>(entry))
    return runtime::acl_level;
  if (std::holds_alternative<missing_groups_kept>(entry))
    return runtime::missing_groups_level;
  if (std::holds_alternative<quota_kept>(entry))
    return 3;
  if (const auto* token = std::get_if<token_kept>(&entry)) {
    if (!valid_token_name(token->row.name))
      return runtime::principals_level;
    return token->form() == token_form::hash ? 1 : 3;
  }
  if (const auto* removed = std::get_if<token_removed>(&entry))
    return valid_token_name(removed->name) ? 1 : runtime::principals_level;
  if (std::holds_alternative<access_closed>(entry))
    return 2;
  std::uint32_t level = 1;
  if (const auto* access = std::get_if<access_kept>(&entry))
    for (const auto& each : access->rules)
      level = std::max(level, level_of(each));
  return level;
}

// --- planning ----------------------------------------------------------------------------------

result<security_entry> security::plan_token(const token_row& row) const {
  auto after = tokens_;
  if (const auto fits = after.add(row); !fits)
    return tl::unexpected{fits.error()};
  return token_kept{row};
}

result<security_entry> security::plan_password(const std::string& user,
                                               const runtime::scram_password& password,
                                               std::uint64_t now_s) const {
  const auto* known = tokens_.find(user);
  if (known == nullptr || known->passwords.empty())
    return plan_token({.name = user, .created_s = now_s, .passwords = {password}});
  auto row = *known;
  std::erase_if(row.passwords, [&](const auto& each) { return each.hash == password.hash; });
  row.passwords.push_back(password);
  std::ranges::sort(row.passwords, {}, &runtime::scram_password::hash);
  return token_kept{std::move(row)};
}

result<security_entry> security::plan_remove_password(std::string_view user,
                                                      runtime::scram_hash hash) const {
  const auto* known = tokens_.find(user);
  if (known != nullptr && known->passwords.empty())
    return fail(errc::topic_exists);
  if (known == nullptr || !known->password(hash))
    return fail(errc::unknown_member);
  auto row = *known;
  std::erase_if(row.passwords, [&](const auto& each) { return each.hash == hash; });
  if (row.passwords.empty())
    return token_removed{row.name};
  return token_kept{std::move(row)};
}

result<security_entry> security::plan_remove_token(std::string_view name) const {
  if (std::ranges::find(tokens_.rows(), name, &token_row::name) == tokens_.rows().end())
    return fail(errc::unknown_member);
  return token_removed{std::string{name}};
}

std::vector<access_rule> security::rules_of(std::string_view identity) const {
  std::vector<access_rule> found;
  std::ranges::copy_if(rules_.rules(), std::back_inserter(found),
                       [&](const auto& each) { return each.identity == identity; });
  return found;
}

result<security_entry> security::plan_allow(const access_rule& rule, std::string& why) const {
  auto after = rules_;
  if (const auto fits = after.add(rule, why); !fits)
    return tl::unexpected{fits.error()};
  access_kept entry{rule.identity, rules_of(rule.identity)};
  entry.rules.push_back(rule);
  if (encode(entry).size() > entry_bytes_max) {
    why = "too many rules of one identity";
    return fail(errc::throttled);
  }
  return entry;
}

result<security_entry> security::plan_deny(std::string_view identity) const {
  const auto theirs = rules_of(identity).size();
  if (theirs == 0)
    return fail(errc::unknown_member);
  if (theirs == rules_.rules().size())
    return access_closed{std::string{identity}};
  return access_kept{std::string{identity}, {}};
}

result<security_entry> security::plan_withdraw(const access_rule& rule) const {
  const auto named = [&](const std::string& pattern) {
    return std::ranges::find(rule.topics, pattern) != rule.topics.end();
  };
  access_kept left{rule.identity, {}};
  bool changed = false;
  const auto keep = [&](const access_rule& part) {
    const auto same = std::ranges::find_if(left.rules, [&](const access_rule& each) {
      return each.rights == part.rights &&
             each.topics.size() + part.topics.size() <= topics_of_rule_max;
    });
    if (part.topics.empty() || part.rights == 0)
      return;
    if (same == left.rules.end())
      left.rules.push_back(part);
    else
      same->topics.insert(same->topics.end(), part.topics.begin(), part.topics.end());
  };
  for (const auto& each : rules_of(rule.identity)) {
    access_rule others = each; // what it says about other names
    std::erase_if(others.topics, named);
    access_rule rest = each;
    std::erase_if(rest.topics, [&](const auto& pattern) { return !named(pattern); });
    rest.rights = static_cast<std::uint8_t>(rest.rights & ~rule.rights);
    if (rest.topics.empty() || rest.rights == each.rights) {
      keep(each);
      continue;
    }
    changed = true;
    keep(others);
    keep(rest);
  }
  if (!changed)
    return fail(errc::unknown_member);
  if (left.rules.empty() && rules_of(rule.identity).size() == rules_.rules().size())
    return access_closed{rule.identity};
  if (encode(left).size() > entry_bytes_max)
    return fail(errc::throttled);
  return left;
}

result<security_entry> security::plan_quota(const std::string& identity,
                                            const identity_quota& quota) const {
  if (!quota_subject::parse(identity))
    return fail(errc::invalid_name);
  const bool known = quotas_.contains(identity);
  if (quota.empty() && !known)
    return fail(errc::unknown_member);
  if (!known && quotas_.size() >= quotas_max)
    return fail(errc::throttled);
  return quota_kept{identity, quota};
}

result<security_entry> security::plan_add_acls(const std::vector<wire::acl>& acls,
                                               std::string& why) const {
  if (why = why_no_batch(acls); !why.empty())
    return fail(errc::bad_format);
  if (!acls_.has_room_for(acls)) {
    why = "the maximum is 100,000 ACLs, and 8 MiB of them";
    return fail(errc::throttled);
  }
  return acls_added{acls};
}

result<security_entry> security::plan_remove_acls(const std::vector<wire::acl>& acls,
                                                  std::string& why) {
  if (why = why_no_batch(acls); !why.empty())
    return fail(errc::bad_format);
  return acls_removed{acls};
}

std::optional<security_entry>
security::plan_missing_groups(const wire::missing_groups_policy& of_source) const {
  if (missing_groups_ == of_source)
    return std::nullopt;
  if (!acls_.denied_groups().empty()) {
    if (!missing_groups_)
      return std::nullopt;
    const auto& kept = *missing_groups_;
    const auto weakens = [&](const std::string& prefix) {
      return kept.denies_for(prefix) && !of_source.denies_for(prefix);
    };
    if ((kept.denies && !of_source.denies) || std::ranges::any_of(kept.exceptions, weakens) ||
        std::ranges::any_of(of_source.exceptions, weakens))
      return std::nullopt;
  }
  return missing_groups_kept{of_source};
}

// --- applying ----------------------------------------------------------------------------------

result<> security::apply(const security_entry& entry) {
  return std::visit([this](const auto& kind) { return change(kind); }, entry);
}

result<> security::change(const token_kept& entry) {
  // A name that was there fits again: only one that was not can be refused.
  (void)tokens_.remove(entry.row.name);
  return tokens_.add(entry.row);
}

result<> security::change(const token_removed& entry) {
  return tokens_.remove(entry.name) ? result<>{} : fail(errc::unknown_member);
}

result<> security::change(const access_kept& entry) {
  std::string why;
  access_rules theirs;
  for (const auto& each : entry.rules)
    if (const auto fits = theirs.add(each, why); !fits)
      return fits;
  const auto before = static_cast<std::size_t>(
      std::ranges::count(rules_.rules(), entry.identity, &access_rule::identity));
  if (before == 0 && entry.rules.empty())
    return fail(errc::unknown_member);
  if (rules_.rules().size() - before + theirs.rules().size() > access_rules_max)
    return fail(errc::throttled);
  (void)rules_.remove(entry.identity);
  for (const auto& each : entry.rules)
    (void)rules_.add(each, why);
  return {};
}

result<> security::change(const access_closed& entry) {
  (void)rules_.remove(entry.identity);
  closed_ = true;
  return {};
}

result<> security::change(const quota_kept& entry) {
  if (entry.quota.empty())
    return quotas_.erase(entry.identity) > 0 ? result<>{} : fail(errc::unknown_member);
  quotas_[entry.identity] = entry.quota;
  return {};
}

result<> security::change(const acls_added& entry) {
  const auto added = acls_.add(entry.acls);
  closed_ = closed_ || added.has_value();
  return added;
}

result<> security::change(const acls_removed& entry) {
  acls_.remove(entry.acls);
  return {};
}

result<> security::change(const missing_groups_kept& entry) {
  missing_groups_ = entry.policy;
  return {};
}

std::vector<std::vector<std::byte>> security::snapshot() const {
  std::vector<std::vector<std::byte>> entries;
  if (closed_)
    entries.push_back(encode(access_closed{}));
  for (const auto& row : tokens_.rows())
    entries.push_back(encode(token_kept{row}));
  std::set<std::string> identities;
  for (const auto& each : rules_.rules())
    identities.insert(each.identity);
  for (const auto& each : identities)
    entries.push_back(encode(access_kept{each, rules_of(each)}));
  for (const auto& [identity, quota] : quotas_)
    entries.push_back(encode(quota_kept{identity, quota}));
  if (missing_groups_)
    entries.push_back(encode(missing_groups_kept{*missing_groups_}));
  const auto acls = acls_.find({});
  for (const auto batch : wire::in_batches(acls))
    entries.push_back(encode(acls_added{{batch.begin(), batch.end()}}));
  return entries;
}

// As sets: neither table's order says anything.
bool operator==(const security& a, const security& b) {
  const auto same = [](auto one, auto other, auto before) {
    std::ranges::sort(one, before);
    std::ranges::sort(other, before);
    return one == other;
  };
  return a.closed_ == b.closed_ && a.quotas_ == b.quotas_ && a.acls_ == b.acls_ &&
         a.missing_groups_ == b.missing_groups_ &&
         same(a.tokens_.rows(), b.tokens_.rows(),
              [](const auto& x, const auto& y) { return x.name < y.name; }) &&
         same(a.rules_.rules(), b.rules_.rules(), [](const auto& x, const auto& y) {
           return std::tie(x.identity, x.rights, x.topics) <
                  std::tie(y.identity, y.rights, y.topics);
         });
}

} // namespace lance::cluster
