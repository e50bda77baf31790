#include "actors/mirror/user_copy.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "actors/mirror/lance_source.hpp"
#include "actors/mirror/source_session.hpp"
#include "cluster/mirror/access_state.hpp"
#include "cluster/security/credentials.hpp"
#include "cluster/security/quota.hpp"
#include "runtime/fnv.hpp"
#include "runtime/formats.hpp"
#include "runtime/shell_word.hpp"

namespace lance::actors::mirror {

namespace {

constexpr std::size_t user_notes_max = 50;

client::outcome<cluster_users> exported_users_of(client::admin& server) {
  cluster_users all;
  const auto invalid = [&] {
    return client::refuse(errc::bad_frame, "the list of users or quotas is invalid", server.node());
  };
  wire::export_query query;
  for (bool more = true; more;) {
    const auto payload = wire::encode(query);
    auto page = server.ask(
        {wire::command::describe_access, as_bytes(payload), wire::command::topic_response},
        wire::decode_exported_users);
    if (!page)
      return tl::unexpected{page.error()};
    if (!page->exported)
      return client::refuse(errc::unsupported,
                            "this version of LANCE does not export its users: upgrade it",
                            server.node());
    more = page->more && !page->users.empty();
    for (auto& each : page->users) {
      if (each.name <= query.after || each.name.size() > cluster::user_name_bytes_max ||
          all.users.size() == cluster::tokens_max)
        return invalid();
      query.after = each.name;
      all.users.push_back(std::move(each));
    }
  }
  auto described = server.describe_access();
  if (!described)
    return tl::unexpected{described.error()};
  // An empty list would remove the quotas that were copied before.
  if (std::ranges::find(described->hidden, "quotas") != described->hidden.end())
    return client::refuse(errc::not_authorized, "the credentials may not see the quotas",
                          server.node());
  if (described->quotas.size() > cluster::quotas_max ||
      std::ranges::any_of(described->quotas, [](const wire::quota_facts& each) {
        return each.identity.size() > cluster::quota_subject_bytes_max;
      }))
    return invalid();
  all.quotas = std::move(described->quotas);
  return all;
}

wire::mirror_mark user_mark_of(const wire::exported_user& user) {
  return {user.sha256.empty() ? wire::mirror_mark_kind::user : wire::mirror_mark_kind::token,
          user.name};
}

std::string user_subject_of(const wire::mirror_mark& mark) {
  using enum wire::mirror_mark_kind;
  const auto* kind = mark.kind == quota ? "quota " : mark.kind == token ? "token " : "user ";
  return wire::mirror_text(kind + mark.key);
}

/// `had` is of the same kind as `wanted`, or null.
std::vector<wire::access_change> user_changes(const wire::exported_user& wanted,
                                              const wire::exported_user* had) {
  std::vector<wire::access_change> changes;
  if (!wanted.sha256.empty()) {
    if (had != nullptr)
      changes.emplace_back(wire::revoked_token{wanted.name});
    changes.emplace_back(
        wire::new_token{wanted.name, wanted.sha256, wanted.expires_s, wanted.scram});
    return changes;
  }
  // Removing the last password deletes the user, so new passwords are set first.
  for (const bool removes : {false, true})
    for (const bool sha512 : {false, true}) {
      const auto keys =
          sha512 ? &wire::exported_user::password_512 : &wire::exported_user::password_256;
      const bool differs = had != nullptr ? had->*keys != wanted.*keys : !(wanted.*keys).empty();
      if (differs && (wanted.*keys).empty() == removes)
        changes.emplace_back(wire::changed_password{wanted.name, sha512, wanted.*keys});
    }
  return changes;
}

wire::mirror_note revocation_note(const wire::mirror_mark& user, const std::string& sentence) {
  return {user_subject_of(user),
          {.detail = wire::mirror_text(
               sentence + ": " + runtime::lnc_command("token revoke", user.key, "--cluster"))}};
}

// Returns a note for each user that the plan removes, for removals that are only reported.
std::vector<wire::mirror_note> removals_in(const user_plan& plan) {
  std::vector<wire::mirror_note> notes;
  for (const auto& step : plan.steps)
    if (step.removes && !step.changes.empty() && step.mark.kind != wire::mirror_mark_kind::quota &&
        notes.size() < user_notes_max)
      notes.push_back(revocation_note(step.mark, "the source has removed it. To repeat that"));
  return notes;
}

class user_planner {
 public:
  user_planner(const cluster_users& here, std::span<const wire::mirror_mark> marks) {
    for (const auto& each : here.users)
      users_.emplace(each.name, &each);
    for (const auto& each : here.quotas)
      quotas_.emplace(each.identity, &each);
    for (const auto& each : marks)
      if (each.kind >= wire::mirror_mark_kind::user && each.kind <= wire::mirror_mark_kind::quota)
        marked_.emplace(each.kind, each.key);
  }

  /// Removals come first, because a token may have become a user with the same name.
  void remove_vanished(const cluster_users& at_source) {
    auto vanished = marked_;
    for (const auto& each : at_source.users)
      vanished.erase({user_mark_of(each).kind, each.name});
    for (const auto& each : at_source.quotas)
      vanished.erase({wire::mirror_mark_kind::quota, each.identity});
    for (const auto& [kind, name] : vanished) {
      user_step step{.mark = {kind, name}, .removes = true};
      if (kind == wire::mirror_mark_kind::quota) {
        if (quotas_.contains(name))
          step.changes.emplace_back(wire::quota_facts{name});
      } else if (const auto had = users_.find(name);
                 had != users_.end() && user_mark_of(*had->second).kind == kind) {
        step.changes.emplace_back(wire::revoked_token{name});
        users_.erase(had);
      }
      plan.steps.push_back(std::move(step));
    }
  }

  void follow(const wire::exported_user& wanted) {
    const auto found = users_.find(wanted.name);
    const auto* had = found != users_.end() ? found->second : nullptr;
    const auto mark = user_mark_of(wanted);
    if (had != nullptr && *had == wanted)
      return adopt(mark);
    if (had != nullptr && (user_mark_of(*had) != mark || !marked_.contains({mark.kind, mark.key})))
      return note_own(mark);
    plan.steps.push_back({mark, had == nullptr, false, user_changes(wanted, had)});
  }

  void follow(const wire::quota_facts& wanted) {
    const auto found = quotas_.find(wanted.identity);
    const wire::mirror_mark mark{wire::mirror_mark_kind::quota, wanted.identity};
    if (found != quotas_.end() && *found->second == wanted)
      return adopt(mark);
    if (found != quotas_.end() && !marked_.contains({mark.kind, mark.key}))
      return note_own(mark);
    plan.steps.push_back({mark, found == quotas_.end(), false, {wanted}});
  }

  /// The source may have removed such a user while no link followed it.
  void note_local_users(const cluster_users& at_source) {
    auto local = users_;
    for (const auto& each : at_source.users)
      local.erase(each.name);
    for (const auto& [name, user] : local)
      if (plan.notes.size() < user_notes_max)
        plan.notes.push_back(revocation_note(user_mark_of(*user),
                                             "it exists only here. If the source has removed it"));
  }

  user_plan plan;

 private:
  // Equal keys mean that a link has copied them, in either direction.
  void adopt(const wire::mirror_mark& mark) {
    if (!marked_.contains({mark.kind, mark.key}))
      plan.steps.push_back({.mark = mark, .creates = true});
  }

  void note_own(const wire::mirror_mark& mark) {
    if (plan.notes.size() < user_notes_max)
      plan.notes.push_back(
          {user_subject_of(mark),
           {wire::mirror_cause::none, "this cluster has its own one with that name and other keys "
                                      "or limits, which stays as it is. "
                                      "If it is removed here, the link copies the source's"}});
  }

  std::map<std::string_view, const wire::exported_user*> users_;
  std::map<std::string_view, const wire::quota_facts*> quotas_;
  std::set<std::pair<wire::mirror_mark_kind, std::string>> marked_;
};

// Makes the note about a user blocking if it has permissions on a following topic, and is not an
// administrator. Withholds the removal of a user with permissions only on forked topics, because
// its application has moved here.
void weigh_by_rights(user_plan& plan, const std::vector<cluster::mirror::grant>& grants,
                     const cluster::mirror::mirrors& table, const std::string& link) {
  std::vector<std::string> following;
  std::vector<std::string> forked;
  for (const auto& [name, row] : table.topics())
    if (!row->deleted && (row->is_forked() || row->link == link))
      (row->is_forked() ? forked : following).push_back(name);
  std::set<std::string> moving;
  std::set<std::string> moved;
  std::set<std::string> administrators;
  for (const auto& each : grants) {
    if (makes_administrator(each))
      administrators.insert(grantee_of(each));
    if (!is_denial(each) && !topics_under(each, following).empty())
      moving.insert(grantee_of(each));
    if (!is_denial(each) && !topics_under(each, forked).empty())
      moved.insert(grantee_of(each));
  }
  const auto has = [](const std::set<std::string>& principals, const std::string& user) {
    return principals.contains("User:" + user) || principals.contains("User:*");
  };
  for (auto& note : plan.notes) {
    const auto user = note.subject.substr(note.subject.find(' ') + 1);
    note.blocks =
        !note.subject.starts_with("quota ") && has(moving, user) && !has(administrators, user);
  }
  user_plan withheld;
  std::erase_if(plan.steps, [&](const user_step& step) {
    const bool stays = step.removes && !step.changes.empty() &&
                       step.mark.kind != wire::mirror_mark_kind::quota &&
                       has(moved, step.mark.key) && !has(moving, step.mark.key);
    if (stays)
      withheld.steps.push_back(step);
    return stays;
  });
  std::ranges::move(removals_in(withheld), std::back_inserter(plan.notes));
}

// Prefix of the marks with a hash of the credentials that a user last had on both sides.
constexpr std::string_view keys_mark_prefix = "keys ";
wire::mirror_mark keys_mark_of(const wire::exported_user& user) {
  const auto sum = runtime::fnv1a(user.sha256 + user.password_256 + user.password_512);
  return {wire::mirror_mark_kind::access_state,
          std::string{keys_mark_prefix} + std::to_string(sum) + " " + user.name};
}

std::map<std::string, wire::mirror_mark> keys_marks_by_user(const cluster::mirror::mirrors& table,
                                                            const std::string& link) {
  std::map<std::string, wire::mirror_mark> found;
  for (const auto& each : table.marks_of(link, wire::mirror_mark_kind::access_state))
    if (each.key.starts_with(keys_mark_prefix))
      found.emplace(each.key.substr(each.key.find(' ', keys_mark_prefix.size()) + 1), each);
  return found;
}

// Keeps local changes, because credentials also give access to own topics. A user that was removed
// here stays removed, and a password that was changed here stays until the source's changes.
void spare_local_changes(user_plan& plan, const cluster_users& at_source,
                         const std::map<std::string, wire::mirror_mark>& copied) {
  std::erase_if(plan.steps, [&](const user_step& step) {
    const auto known = copied.find(step.mark.key);
    if (step.removes || step.changes.empty() || step.mark.kind == wire::mirror_mark_kind::quota ||
        known == copied.end())
      return false;
    const auto user =
        std::ranges::lower_bound(at_source.users, step.mark.key, {}, &wire::exported_user::name);
    if (!step.creates && keys_mark_of(*user) != known->second)
      return false;
    if (plan.notes.size() < 2 * user_notes_max)
      plan.notes.push_back(
          {user_subject_of(step.mark),
           {.detail = "it was changed or removed only here, and is not copied again"}});
    return true;
  });
}

cluster::mirror::call_result<> mark_equal_keys(const std::string& link,
                                               const cluster_users& at_source,
                                               const cluster_users& here,
                                               cluster::mirror::target_cluster& target) {
  const auto tables = target.tables();
  if (tables->formats < runtime::migration_level)
    return {};
  auto outdated = keys_marks_by_user(tables->table, link);
  wire::mirror_update changes{.link = link};
  for (const auto& user : at_source.users) {
    const auto same =
        std::ranges::lower_bound(here.users, user.name, {}, &wire::exported_user::name);
    if (same != here.users.end() && *same == user &&
        !tables->table.has_mark(link, keys_mark_of(user)))
      changes.marked.push_back(keys_mark_of(user));
    else
      outdated.erase(user.name);
  }
  for (const auto& [name, mark] : outdated)
    changes.unmarked.push_back(mark);
  if (changes.marked.empty() && changes.unmarked.empty())
    return {};
  return target.update(changes).map([](const auto&) {});
}

tl::unexpected<wire::mirror_error> own_users_failed(const client::failure& why) {
  return from_kafka::failed_with(wire::mirror_cause::local_failure,
                                 "the users of this cluster: " + why.sentence);
}

// Returns true for a definite rejection. After any other failure the change may have taken effect.
bool is_final_for_user(errc code) noexcept {
  return code == errc::invalid_request || code == errc::invalid_name ||
         code == errc::topic_exists || code == errc::throttled;
}

} // namespace

cluster::mirror::call_result<cluster_users> read_source_users(const wire::mirror_link& link,
                                                              const source_means& means) {
  using wire::mirror_cause;
  const auto server = connect_to_lance(link, means);
  if (!server)
    return tl::unexpected{server.error()};
  auto found = exported_users_of(**server);
  if (!found && found.error().code == errc::not_authorized)
    return from_kafka::failed_with(mirror_cause::not_authorized,
                                   "the source refuses its users: " + found.error().sentence);
  if (!found)
    return from_kafka::failed_with(found.error());
  return std::move(*found);
}

cluster::mirror::call_result<cluster_users> read_own_users(client::admin& own) {
  auto found = exported_users_of(own);
  if (!found)
    return own_users_failed(found.error());
  return std::move(*found);
}

user_plan plan_users(const cluster_users& at_source, const cluster_users& here,
                     std::span<const wire::mirror_mark> marks) {
  user_planner planner{here, marks};
  planner.remove_vanished(at_source);
  for (const auto& each : at_source.users)
    planner.follow(each);
  for (const auto& each : at_source.quotas)
    planner.follow(each);
  planner.note_local_users(at_source);
  return std::move(planner.plan);
}

cluster::mirror::call_result<std::vector<wire::mirror_note>>
copy_users(const wire::mirror_link& link, const source_means& means,
           cluster::mirror::target_cluster& target, client::admin& own) {
  const auto tables = target.tables();
  if (!link.users)
    return std::vector<wire::mirror_note>{};
  const auto at_source = read_source_users(link, means);
  if (!at_source)
    return tl::unexpected{at_source.error()};
  const auto here = read_own_users(own);
  if (!here)
    return tl::unexpected{here.error()};
  auto plan = plan_users(*at_source, *here, tables->table.marks_of(link.name));
  if (const auto marked = mark_equal_keys(link.name, *at_source, *here, target); !marked)
    return tl::unexpected{marked.error()};
  // A fail-over may have happened while the source was slow to respond.
  if (!cluster::mirror::access_follows(target.tables()->table, link.name))
    return removals_in(plan);
  if (!plan.notes.empty() || std::ranges::any_of(plan.steps, &user_step::removes)) {
    const auto grants = read_grants(own, true);
    if (!grants)
      return own_users_failed(grants.error());
    weigh_by_rights(plan, *grants, target.tables()->table, link.name);
  }
  const auto keys_marks = keys_marks_by_user(tables->table, link.name);
  if (std::ranges::any_of(target.tables()->table.topics(), [](const auto& each) {
        return each.second->is_forked() && !each.second->deleted;
      }))
    spare_local_changes(plan, *at_source, keys_marks);
  if (plan.steps.empty())
    return std::move(plan.notes);

  wire::mirror_update before{.link = link.name};
  wire::mirror_update after{.link = link.name};
  for (const auto& step : plan.steps)
    if (step.creates)
      before.marked.push_back(step.mark);
    // A token is revoked before it is replaced. A failure in between is not a local removal.
    else if (step.mark.kind == wire::mirror_mark_kind::token && !step.removes &&
             keys_marks.contains(step.mark.key))
      before.unmarked.push_back(keys_marks.at(step.mark.key));
  if (const auto updated = target.update(before); !updated)
    return tl::unexpected{updated.error()};
  for (const auto& step : plan.steps) {
    client::outcome<> done;
    std::size_t made = 0;
    while (made < step.changes.size() && (done = own.change_access(step.changes[made])))
      ++made;
    if (!done && !is_final_for_user(done.error().code))
      return own_users_failed(done.error());
    if (done ? step.removes : step.creates && made == 0)
      after.unmarked.push_back(step.mark);
    if (!done && plan.notes.size() < 2 * user_notes_max)
      plan.notes.push_back(
          {user_subject_of(step.mark),
           {wire::mirror_cause::local_failure, wire::mirror_text(done.error().sentence)}});
  }
  if (!after.unmarked.empty())
    if (const auto updated = target.update(after); !updated)
      return tl::unexpected{updated.error()};
  return read_own_users(own)
      .and_then([&](const cluster_users& now) {
        return mark_equal_keys(link.name, *at_source, now, target);
      })
      .map([&] { return std::move(plan.notes); });
}

} // namespace lance::actors::mirror
