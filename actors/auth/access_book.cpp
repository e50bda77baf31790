#include "actors/auth/access_book.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

bool may_hide_denied_group(const unclear_groups& token, const access_book& book) {
  if (!token.is_configured && !book.missing_groups.denies_for(token.issuer_prefix))
    return false;
  return token.parts.empty() || std::ranges::any_of(token.parts, [&](const auto& part) {
           return book.acls.denied_groups().contains(wire::group_identity(part));
         });
}

} // namespace

bool has_too_many_groups(const caller& who) noexcept {
  return std::cmp_greater(std::ranges::count_if(who.identities, wire::is_group_identity),
                          caller_groups_max);
}

caller access_book::with_login(caller who, std::optional<client_login> login) const {
  std::erase_if(who.identities, [](const auto& each) {
    return wire::is_user_identity(each) || wire::is_group_identity(each);
  });
  if (login) {
    std::set<std::string> groups;
    for (const auto& each : login->groups)
      if (auto group = wire::group_identity(each);
          kafka_principals && (acls.names(group) || (rules && rules->names(group))))
        groups.insert(std::move(group));
    if (login->unclear && may_hide_denied_group(*login->unclear, *this))
      groups.insert(wire::unknown_groups_identity(login->unclear->issuer_prefix));
    who.identities.insert(who.identities.end(), groups.begin(), groups.end());
    who.identities.push_back(wire::user_identity(login->user));
  }
  who.login = std::move(login);
  return who;
}

bool access_book::ignores_subject(std::string_view subject, bool has_alternative_names) const {
  return subject.empty() && has_alternative_names && subject_rules.matches("");
}

tl::expected<client_login, std::string>
access_book::login_of_subject(std::string_view subject) const {
  const auto refuse = [&](const std::string& why) {
    const auto shown =
        wire::is_readable_name(subject) ? std::string{subject} : wire::escaped_name(subject);
    return tl::unexpected{"the certificate of '" + shown + "' names no user: " + why};
  };
  if (!kafka_principals)
    return refuse(wants_kafka_principals.value_or(false)
                      ? "the upgrade is not finished (lnc cluster upgrade --finish)"
                      : "subjects are users only with auth.principals = \"kafka\"");
  auto user = subject_rules.user_of(subject);
  if (!user)
    return refuse(user.error());
  return client_login{.user = *std::move(user), .origin = login_origin::certificate};
}

bool access_book::has_revoked(const caller& who, std::uint64_t now_s,
                              std::uint64_t shown_in) const {
  return (!who.login || who.login->origin == login_origin::stored) &&
         !std::ranges::all_of(who.identities,
                              [&](const auto& each) { return counts(each, now_s, shown_in); });
}

access_book joined(access_book files, const cluster::security& kept) {
  if (files.tokens.rows().empty())
    files.tokens = kept.tokens();
  else
    for (const auto& row : kept.tokens().rows())
      (void)files.tokens.add(row);
  if (!files.allows_everything() && (kept.closed() || files.follows_kafka())) {
    if (!files.rules)
      files.rules.emplace();
    std::string why;
    for (const auto& rule : kept.rules().rules())
      (void)files.rules->add(rule, why); // beyond the bound: nothing is allowed by it
  }
  if (!files.allows_everything())
    files.acls = kept.acls();
  if (files.allow_if_no_acl)
    files.covered = files.acls.covered_resources();
  files.missing_groups = kept.missing_groups().value_or(files.missing_groups);
  files.anonymous =
      files.follows_kafka() || (files.enabled && files.rules &&
                                (files.rules->know_anonymous() || files.acls.allows_anonymous()));
  files.kafka_principals =
      files.age >= cluster_age::upgraded &&
      files.wants_kafka_principals.value_or(files.age == cluster_age::new_cluster);
  files.token_terms.clear();
  for (const auto& row : files.tokens.rows())
    files.token_terms.emplace(wire::user_identity(row.name),
                              access_book::token_term{row.expires_s, row.hash, row.created_s});
  return files;
}

void access_source::replace(access_book files) {
  const std::scoped_lock lock{guard_};
  files.age = files_.age;
  files.missing_groups = files_.missing_groups;
  files_ = std::move(files);
  publish();
}

void access_source::set_age(cluster_age age, bool missing_groups_deny) {
  const std::scoped_lock lock{guard_};
  if (files_.age == age && files_.missing_groups.denies == missing_groups_deny)
    return;
  files_.age = age;
  files_.missing_groups.denies = missing_groups_deny;
  publish();
}

void access_source::note_unused_subject(const std::string& subject) const {
  constexpr std::size_t subjects_max = 10;
  const std::scoped_lock lock{guard_};
  if (unused_subjects_.size() < subjects_max)
    unused_subjects_.insert(subject);
}

std::set<std::string> access_source::unused_subjects() const {
  const std::scoped_lock lock{guard_};
  return unused_subjects_;
}

void access_source::keep(std::optional<cluster::security> kept) {
  const std::scoped_lock lock{guard_};
  kept_ = std::move(kept);
  publish();
}

access_book access_source::with(const cluster::security& kept) const {
  const std::scoped_lock lock{guard_};
  return joined(files_, kept);
}

void access_source::publish() {
  auto next = joined(files_, kept_.value_or(cluster::security{}));
  next.complete = kept_.has_value();
  next.edition = edition_.load(std::memory_order_relaxed) + 1;
  for (auto& [identity, token] : next.token_terms) {
    const auto previous = current_->token_terms.find(identity);
    const bool same = previous != current_->token_terms.end() &&
                      previous->second.hash == token.hash &&
                      previous->second.created_s == token.created_s;
    token.first_edition = same ? previous->second.first_edition : next.edition;
  }
  current_ = std::make_shared<const access_book>(std::move(next));
  edition_.store(current_->edition, std::memory_order_release);
}

} // namespace lance::actors
