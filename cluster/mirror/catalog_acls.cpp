#include "cluster/mirror/catalog_acls.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "cluster/mirror/access_state.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "runtime/formats.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::size_t left_out_notes_max = 20;

void note_left_out(compared_grants& to, const std::string& detail, bool blocks,
                   const std::string& subject = "acls") {
  if (blocks || to.notes.size() < left_out_notes_max)
    to.notes.push_back({subject, {.detail = wire::mirror_text(detail)}, blocks});
}

void select_acl(compared_grants& to, const wire::acl& entry, const mirrors& table) {
  if (!is_copied_resource(entry.resource)) {
    to.on_cluster.emplace_back(entry);
  } else if (const auto why = wire::why_invalid(entry); !why.empty()) {
    note_left_out(to,
                  "an ACL of " + wire::mirror_text(entry.principal, 255) + " on " +
                      wire::mirror_text(entry.name, 255) + " is left out: " + std::string{why},
                  true);
  } else if (entry == fence_of(entry.name) &&
             !runtime::planted(runtime::plant::mirror_fence_copied)) {
    const auto* row = table.find_topic(entry.name);
    if (to.state.present.contains(entry))
      to.state.at_source.insert(entry);
    else if (row == nullptr || !row->fenced)
      note_left_out(to,
                    "the DENY of Write for User:* on " + entry.name +
                        " is left out, because the fence of a cut-over has this form. Remove it at "
                        "the source if it is a fence. If the topic is to stay read-only: " +
                        grant_command(entry, true),
                    row != nullptr && !row->is_forked(),
                    row != nullptr ? "topic " + row->name : "acls");
  } else {
    to.state.at_source.insert(entry);
  }
}

// The source's administrator keeps the rights on all topics and groups, but not on this cluster.
void select_rule(compared_grants& to, const grant& rule) {
  auto& selected = to.state.at_source;
  if (!makes_administrator(rule)) {
    selected.insert(rule);
    return;
  }
  to.on_cluster.push_back(rule);
  for (auto entry : narrowed_to(rule, wire::acl_wildcard)) {
    selected.insert(entry);
    entry.resource = wire::acl_resource::group;
    if (entry.operation == wire::acl_operation::remove ||
        entry.operation == wire::acl_operation::alter_configs)
      selected.insert(entry);
  }
}

// A link that has once copied rules never falls back, because that would replace them all.
call_result<std::vector<grant>> read_source_grants(compared_grants& to, const mirror_tables& tables,
                                                   const std::string& link, bool is_lance,
                                                   source_cluster& source) {
  const auto shown = source.acls({}, -1);
  if (!shown)
    return tl::unexpected{shown.error()};
  if (is_lance && tables.formats >= runtime::migration_level) {
    auto stored = source.grants();
    to.state.shown_as_acls = {shown->begin(), shown->end()};
    to.state.compares_rules = stored.has_value();
    if (stored || stored.error().cause != wire::mirror_cause::refused_by_source ||
        !tables.table.marks_of(link, wire::mirror_mark_kind::rule).empty())
      return stored;
    note_left_out(to,
                  "the source's rules are copied only as far as ACLs can say them, because " +
                      stored.error().detail,
                  true);
  }
  return std::vector<grant>{shown->begin(), shown->end()};
}

void sort_topics(grant_state& to, const mirrors& table, const std::string& link,
                 const upcoming_topics& upcoming, const std::vector<std::string>& local) {
  const std::set<std::string> existing{local.begin(), local.end()};
  std::set<std::string> following;
  for (const auto& name : upcoming.names)
    if (!existing.contains(name))
      following.insert(name);
  for (const auto& [name, row] : table.topics())
    if (!row->deleted && row->is_forked())
      to.forked.push_back(name);
    else if (!row->deleted && row->link == link)
      following.insert(name);
  // The end is stored with the next row, unless the operator has asked for that topic.
  to.has_ended =
      following.empty() ? !access_follows(table, link) : !access_would_follow(table, link);
  for (const auto& [name, row] : table.topics()) {
    const auto* other = row->link == link ? nullptr : table.find_link(row->link);
    if (other == nullptr || !other->acls || row->deleted || row->is_forked())
      continue;
    if (other->source_cluster == upcoming.cluster)
      following.insert(name);
    else
      to.foreign.push_back(name);
  }
  to.following.assign(following.begin(), following.end());
  for (const auto& name : existing)
    if (!following.contains(name) && !std::ranges::binary_search(to.forked, name) &&
        !std::ranges::binary_search(to.foreign, name) && !wire::is_broker_topic(name))
      to.others.push_back(name);
}

std::vector<wire::mirror_mark> grant_marks(const std::vector<grant>& grants) {
  std::vector<wire::mirror_mark> marks(grants.size());
  std::ranges::transform(grants, marks.begin(), grant_mark);
  return marks;
}

// A former controller may finish its round with tables that lack a fork.
call_result<> confirm_following(const std::string& link, const compared_grants& compared,
                                target_cluster& target) {
  const auto current = target.update({.link = link, .asked = compared.state.following});
  if (!current)
    return tl::unexpected{current.error()};
  for (const auto& each : current->standings) {
    const auto* row = compared.tables->table.find_topic(each.name);
    if (!each.is_fetched && row != nullptr && row->revision < each.revision)
      return failed_with(wire::mirror_cause::local_failure,
                         "the state of " + each.name + " changed while its rights were compared");
  }
  return {};
}

} // namespace

// A cut-over copies grants beside the catalog's round. The marks and the grants here are older than
// the source's response, so neither task undoes what the other has copied or revoked meanwhile.
// The rows are newer, so no change after a fork reaches its topic.
call_result<compared_grants> compare_grants(const std::string& link,
                                            const upcoming_topics& upcoming, source_cluster& source,
                                            target_cluster& target) {
  compared_grants found;
  const auto before = target.tables();
  const auto present = target.grants();
  const auto at_source = present.and_then([&](const auto&) {
    return read_source_grants(found, *before, link, is_lance_cluster(upcoming.cluster), source);
  });
  const auto local = at_source.and_then([&](const auto&) { return target.topic_names(); });
  if (!local)
    return tl::unexpected{local.error()};
  const auto& after = found.tables = target.tables();
  found.state.present = {present->begin(), present->end()};
  for (const auto& each : *at_source)
    if (const auto* entry = std::get_if<wire::acl>(&each))
      select_acl(found, *entry, after->table);
    else
      select_rule(found, each);
  auto& state = found.state;
  for (const auto& owner : {link, former_link_of(upcoming.cluster)})
    for (const auto& mark : before->table.marks_of(owner))
      if (auto one = marked_grant(mark))
        state.marked.insert(*std::move(one));
  sort_topics(state, after->table, link, upcoming, *local);
  if (const auto* row = after->table.find_link(link))
    state.patterns = row->topics;
  return found;
}

call_result<std::vector<wire::mirror_note>> copy_acls(const std::string& link,
                                                      const upcoming_topics& upcoming,
                                                      source_cluster& source,
                                                      target_cluster& target) {
  const auto compared = compare_grants(link, upcoming, source, target);
  if (!compared && compared.error().cause == wire::mirror_cause::no_fence)
    return std::vector<wire::mirror_note>{
        {"acls", {wire::mirror_cause::none, "the source has no authorizer, so it has no ACLs"}}};
  if (!compared)
    return tl::unexpected{compared.error()};
  // The choice goes first, because a DENY for a group fixes it.
  if (const auto policy = source.missing_groups(); policy && !compared->state.has_ended)
    if (const auto adopted = target.adopt_missing_groups(*policy); !adopted)
      return tl::unexpected{adopted.error()};
  auto plan = plan_grants(compared->state);
  // These tables may be stale, and a grant without a mark would never be revoked.
  for (const auto& each : plan.added)
    if (compared->state.marked.contains(each))
      plan.marked.push_back(each);
  if (!plan.marked.empty() || !plan.added.empty() || !plan.removed.empty()) {
    if (const auto confirmed = confirm_following(link, *compared, target); !confirmed)
      return tl::unexpected{confirmed.error()};
    if (const auto updated = target.update({.link = link, .marked = grant_marks(plan.marked)});
        !updated)
      return tl::unexpected{updated.error()};
    if (const auto changed = target.change_grants(plan.added, plan.removed); !changed) {
      // A marked grant on groups that is absent counts as removed by the operator.
      if (const auto present = target.grants()) {
        const std::set<grant> stored{present->begin(), present->end()};
        std::erase_if(plan.added, [&](const grant& each) {
          return is_on_topics(each) || stored.contains(each);
        });
        (void)target.update({.link = link, .unmarked = grant_marks(plan.added)});
      }
      return tl::unexpected{changed.error()};
    }
  }
  if (!plan.unmarked.empty())
    if (const auto updated = target.update({.link = link, .unmarked = grant_marks(plan.unmarked)});
        !updated)
      return tl::unexpected{updated.error()};
  plan.notes.insert(plan.notes.begin(), compared->notes.begin(), compared->notes.end());
  return std::move(plan.notes);
}

} // namespace lance::cluster::mirror
