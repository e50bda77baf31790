#include "cluster/mirror/return_losses.hpp"

#include <algorithm>
#include <set>

#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/kept_groups.hpp"
#include "wire/known_settings.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::size_t loss_notes_max = 20;

wire::mirror_note loss_note(const std::string& text, bool blocks = true) {
  return {"loss", {.detail = wire::mirror_text(text)}, blocks};
}

// Equal retention deletes segments of other sizes on each side, so a small difference is only
// named.
void add_lost_records(std::vector<wire::mirror_note>& to, const source_partition& at,
                      const target_extent& here, std::int64_t source_start,
                      const std::vector<wire::mirror_offset>& offsets) {
  if (source_start <= here.start)
    return;
  const auto reader = std::ranges::find_if(offsets, [&](const auto& each) {
    return each.partition == at.partition && each.offset >= here.start &&
           each.offset < source_start;
  });
  to.push_back(loss_note(
      "the return deletes the offsets " + std::to_string(here.start) + " to " +
          std::to_string(source_start - 1) + " of " + partition_text(at) +
          ", which the source no longer has" +
          (reader == offsets.end() ? "" : ", and the group " + reader->group + " has not read all"),
      reader != offsets.end() || source_start - here.start > (here.end - here.start) / 10));
}

// The source's settings rule both clusters after the return. A renumbering also creates the topic
// again here, without its own `--keep-for`.
void add_shorter_retention(std::vector<wire::mirror_note>& to, const std::string& name,
                           const mirrored_topic& here, const wire::topic_settings& source,
                           bool renumber) {
  const auto add = [&](std::string_view setting) {
    to.push_back(loss_note("the source has " + std::string{setting} + '=' +
                           std::string{wire::value_of(source, setting)} + " for " + name +
                           ", and would delete records that this cluster keeps. Change it there"));
  };
  if (wire::is_compacted(source) && !wire::is_compacted(here.settings))
    add("cleanup.policy");
  if (!wire::has_retention(source))
    return;
  bool deletes = false;
  for (const auto& [setting, own] :
       {std::pair{wire::retention_ms_setting, here.limits.max_age_secs},
        std::pair{wire::retention_bytes_setting, here.limits.max_bytes}}) {
    const auto limit =
        wire::retention_limit_of(setting, wire::value_of(source, setting)).value_or(0);
    deletes = deletes || limit != 0;
    if (limit != 0 && (own == 0 || limit < own))
      add(setting);
  }
  const auto kept_there = wire::kept_groups(source);
  for (const auto& group : here.kept_groups)
    if (renumber && deletes && !std::ranges::contains(kept_there, group))
      to.push_back(loss_note("the new copy of " + name + " lacks --keep-for " + group +
                             ", so retention would delete what that group has not read"));
}

// Returns a time before the fork. A failed return has replaced that of the last order.
std::int64_t fork_time_ms(const wire::mirror_topic& row) noexcept {
  return row.error.is_set() ? fork_of_partition(row, 0).complete_ms : row.ordered_ms;
}

bool may_lack_tombstones(const wire::mirror_topic& row, const wire::topic_settings& settings,
                         std::int64_t now_ms) {
  constexpr std::int64_t default_ms = wire::compaction_settings{}.delete_retention_ns / ms_in_ns;
  const auto kept_ms = wire::number_in(wire::value_of(settings, "delete.retention.ms"));
  return wire::is_compacted(settings) && now_ms - fork_time_ms(row) >= kept_ms.value_or(default_ms);
}

std::set<wire::acl> acls_on(const std::string& topic, const std::set<grant>& grants, bool denials) {
  std::set<wire::acl> found;
  for (const auto& each : grants)
    if (is_denial(each) == denials && !topics_under(each, {&topic, 1}).empty())
      for (auto& entry : narrowed_to(each, topic))
        found.insert(std::move(entry));
  return found;
}

void add_wider_rights(std::vector<wire::mirror_note>& to, const std::string& topic,
                      const grant_state& rights) {
  std::vector<wire::acl> wider;
  std::ranges::set_difference(acls_on(topic, rights.at_source, false),
                              acls_on(topic, rights.present, false), std::back_inserter(wider));
  std::ranges::set_difference(acls_on(topic, rights.present, true),
                              acls_on(topic, rights.at_source, true), std::back_inserter(wider));
  std::set<std::string> principals;
  for (const auto& each : wider)
    if (principals.insert(each.principal).second)
      to.push_back(
          loss_note("the source gives " + each.principal + " more rights on " + topic +
                    " than this cluster, also on the returned records. Make the ACLs equal"));
}

} // namespace

call_result<std::vector<wire::mirror_note>>
find_return_losses(const wire::mirror_link& link, const wire::mirror_topic& row,
                   const mirrored_topic& topic, const return_destination& destination,
                   bool renumber, source_cluster& source, target_cluster& target) {
  std::vector<wire::mirror_note> notes;
  if (link.acls) {
    const auto compared = compare_grants(link.name, {link.source_cluster}, source, target);
    if (compared)
      add_wider_rights(notes, row.name, compared->state);
    else if (compared.error().cause != wire::mirror_cause::no_fence)
      return tl::unexpected{compared.error()};
  }
  if (renumber && may_lack_tombstones(row, topic.settings, target.wall_ms()))
    notes.push_back(
        loss_note("compaction may have removed tombstones of " + row.name +
                  " since its fork. Their keys would get the source's old values again"));
  add_shorter_retention(notes, row.name, topic, destination.settings, renumber);
  const auto offsets = target.group_offsets(row.name);
  if (!offsets)
    return tl::unexpected{offsets.error()};
  const auto extents = target.extents(topic.logs);
  for (std::uint32_t at = 0; at < extents.size(); ++at) {
    if (!extents[at])
      return failed_with(wire::mirror_cause::local_failure,
                         partition_text({row.name, at}) + " cannot be read here now");
    add_lost_records(notes, {row.name, at}, *extents[at],
                     std::min(destination.starts[at], fork_of_partition(row, at).fork), *offsets);
  }
  std::ranges::stable_partition(notes, &wire::mirror_note::blocks);
  notes.resize(std::min(notes.size(), loss_notes_max));
  return notes;
}

} // namespace lance::cluster::mirror
