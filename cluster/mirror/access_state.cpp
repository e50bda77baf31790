#include "cluster/mirror/access_state.hpp"
#include "cluster/mirror/mirrors_chunks.hpp"
#include "runtime/fnv.hpp"

#include <algorithm>
#include <set>

namespace lance::cluster::mirror {

namespace {

wire::mirror_mark access_ended() {
  return {wire::mirror_mark_kind::access_state, "ended"};
}

// The operator expects another topic. The mark lasts until the next fork.
wire::mirror_mark access_resumed() {
  return {wire::mirror_mark_kind::access_state, "resumed"};
}

bool widens(const wire::mirror_link& before, const wire::mirror_link& after) {
  const auto has_other = [](const auto& patterns, const auto& known, bool excludes) {
    return std::ranges::any_of(patterns, [&](const std::string& each) {
      return each.starts_with('!') == excludes && std::ranges::find(known, each) == known.end();
    });
  };
  return has_other(after.topics, before.topics, false) ||
         has_other(before.topics, after.topics, true);
}

// A deleted own topic counts too, because a deletion stores no end, and must not undo it.
bool has_forked_all(const mirrors& table, std::string_view link) {
  return !table.stage_of(link).has_following &&
         std::ranges::any_of(table.topics(), [&](const auto& each) {
           return each.second->link == link && each.second->is_forked();
         });
}

} // namespace

bool access_follows(const mirrors& table, std::string_view link) {
  return !has_forked_all(table, link) && !table.has_mark(link, access_ended());
}

bool access_would_follow(const mirrors& table, std::string_view link) {
  return access_follows(table, link) || table.has_mark(link, access_resumed());
}

std::string former_link_of(std::string_view source_cluster) {
  return "~" + std::to_string(runtime::fnv1a(source_cluster));
}

bool is_former_link(std::string_view name) noexcept {
  return name.starts_with('~');
}

void plan_moved_marks(const mirrors& table, const std::string& from, const std::string& to,
                      std::vector<mirror_entry>& entries) {
  auto marks = table.marks_of(from);
  std::erase_if(marks, [](const wire::mirror_mark& each) {
    return each.kind > wire::mirror_mark_kind::access_state || each == access_ended() ||
           each == access_resumed();
  });
  for (const auto& some : in_entry_chunks(marks))
    entries.insert(entries.begin(),
                   {mirror_marks_changed{to, some, {}}, mirror_marks_changed{from, {}, some}});
}

void plan_access_state(const mirrors& table, const wire::mirror_link& link,
                       std::vector<mirror_entry>& entries) {
  if (entries.empty())
    return;
  const auto stage = table.stage_of(link.name);
  bool resumes = false;
  std::set<std::string> returned;
  std::ptrdiff_t forks = 0;
  for (const auto& entry : entries) {
    if (const auto* changed = std::get_if<mirror_link_kept>(&entry))
      resumes = resumes || (changed->row.acls && !link.acls) ||
                (changed->row.users && !link.users) ||
                (widens(link, changed->row) && !stage.has_failed_over);
    const auto* kept = std::get_if<mirror_topic_kept>(&entry);
    const auto known = kept != nullptr ? table.topics().find(kept->row.name) : table.topics().end();
    if (known == table.topics().end())
      continue;
    const auto& before = *known->second;
    forks += !before.is_forked() && kept->row.is_forked() ? 1 : 0;
    if (before.is_forked() && !kept->row.is_forked())
      returned.insert(before.name);
  }
  const auto stays_failed_over = [&](const auto& each) {
    const auto& row = *each.second;
    return row.link == link.name && !row.deleted && row.is_forked() && row.order.failover &&
           !returned.contains(row.name);
  };
  resumes =
      resumes || (!returned.empty() && std::ranges::none_of(table.topics(), stays_failed_over));
  const bool was_resumed = table.has_mark(link.name, access_resumed());
  const auto is_following = [&](const auto& each) {
    return each.second->link == link.name && !each.second->deleted && !each.second->is_forked();
  };
  mirror_marks_changed change{link.name};
  if (resumes && !access_follows(table, link.name))
    change = {link.name, {access_resumed()}, {access_ended()}};
  else if (forks > 0 && forks == std::ranges::count_if(table.topics(), is_following))
    change = {link.name, {access_ended()}, {access_resumed()}};
  else if (forks > 0 && was_resumed)
    change.unmarked.push_back(access_resumed());
  else if (has_forked_all(table, link.name) && !was_resumed &&
           !table.has_mark(link.name, access_ended()))
    change.marked.push_back(access_ended());
  else
    return;
  entries.insert(entries.begin(), std::move(change));
}

} // namespace lance::cluster::mirror
