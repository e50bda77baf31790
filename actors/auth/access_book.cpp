#include "actors/auth/access_book.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

caller access_book::with_login(caller who, std::optional<client_login> login) const {
  std::erase_if(who.identities, [](const auto& each) {
    return wire::is_user_identity(each) || wire::is_group_identity(each);
  });
  if (login) {
    for (const auto& each : login->groups)
      who.identities.push_back(wire::group_identity(each));
    who.identities.push_back(wire::user_identity(login->user));
  }
  who.login = std::move(login);
  return who;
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
  if (kept.closed()) {
    if (!files.rules)
      files.rules.emplace();
    std::string why;
    for (const auto& rule : kept.rules().rules())
      (void)files.rules->add(rule, why); // beyond the bound: nothing is allowed by it
  }
  files.acls = kept.acls();
  files.anonymous = files.enabled && files.rules &&
                    (files.rules->know_anonymous() || files.acls.allows_anonymous());
  files.token_terms.clear();
  for (const auto& row : files.tokens.rows())
    files.token_terms.emplace(wire::user_identity(row.name),
                              access_book::token_term{row.expires_s, row.hash, row.created_s});
  return files;
}

void access_source::replace(access_book files) {
  const std::scoped_lock lock{guard_};
  files_ = std::move(files);
  publish();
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
