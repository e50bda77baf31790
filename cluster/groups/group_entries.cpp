// The bytes of the group log's entries; layouts in cluster/entries.md.
#include <algorithm>
#include <set>

#include "cluster/entries/entry_layout.hpp"
#include "cluster/groups/group.hpp"
#include "runtime/check.hpp"

namespace lance::cluster {

namespace {

// What the members of an entry say about each other.
bool consistent(const group_row& row) {
  std::set<std::string_view> names;
  for (const auto& member : row.members)
    if (member.name.empty() || member.number == nobody || member.number >= row.next_member ||
        !names.insert(member.name).second || !ascending(member.topics))
      return false;
  const auto known = [&](member_number one) { return one == nobody || row.find(one) != nullptr; };
  return !row.name.empty() && row.revision > 0 && ascending(row.members, &group_member::number) &&
         ascending(row.places, &group_place::at) &&
         std::ranges::all_of(row.places, [&](const group_place& place) {
           return known(place.owner) && known(place.target) && place.since <= row.generation &&
                  (place.owner != nobody || place.since == 0);
         });
}
bool consistent(const std::string& group, std::uint64_t revision, const classic_row& row) {
  std::set<std::string_view> ids;
  std::set<std::string_view> instances;
  for (const auto& member : row.members)
    if (member.id.empty() || !ids.insert(member.id).second ||
        (member.instance && !instances.insert(*member.instance).second))
      return false;
  return !group.empty() && revision > 0 && row.generation >= 0 &&
         (row.leader.empty() || ids.contains(row.leader));
}
bool consistent(const classic_changed& entry) {
  return consistent(entry.group, entry.revision, entry.row);
}
bool consistent(const classic_kept& entry) {
  return consistent(entry.group, entry.revision, entry.row);
}
bool consistent(const group_changed& entry) {
  return consistent(entry.row);
}
bool consistent(const group_kept& entry) {
  return consistent(entry.row);
}
bool consistent(const group_removed& entry) {
  return !entry.group.empty();
}
bool consistent(const group_offsets_committed& entry) {
  return !entry.group.empty() && ascending(entry.offsets, &partition_offset::at);
}
bool consistent(const group_offsets_kept& entry) {
  return !entry.group.empty() && ascending(entry.offsets, &partition_offset::at);
}
bool consistent(const positions_removed& entry) {
  return !entry.group.empty() && ascending(entry.partitions);
}
bool consistent(const committer_changed& entry) {
  return !entry.group.empty();
}
bool consistent(const offsets_pending& entry) {
  return !entry.group.empty() && ascending(entry.offsets, &partition_offset::at);
}
bool consistent(const offsets_settled& entry) {
  return !entry.group.empty();
}
bool consistent(const positions_restored& entry) {
  return !entry.group.empty() && ascending(entry.offsets, &partition_offset::at);
}
bool consistent(const offsets_placed& entry) {
  return std::ranges::none_of(entry.places, [](const auto& one) { return one.group.empty(); });
}
bool consistent(const groups_idle& entry) {
  return std::ranges::none_of(entry.groups, [](const auto& name) { return name.empty(); });
}
bool consistent(const groups_expired& entry) {
  return std::ranges::none_of(entry.groups, [](const auto& name) { return name.empty(); });
}
bool consistent(const gaps_checked& entry) {
  return std::ranges::none_of(entry.checks, [](const auto& one) { return one.group.empty(); });
}
bool consistent(const offsets_reset& entry) {
  return !entry.group.empty() && ascending(entry.offsets, &partition_offset::at);
}
bool consistent(const gaps_kept& entry) {
  const auto is_sound = [](const gap_list& list) {
    return std::ranges::all_of(list.gaps(),
                               [](const gap& one) { return one.range.first < one.range.end; });
  };
  return !entry.group.empty() && ascending(entry.page.marks, &gap_mark::at) &&
         is_sound(entry.page.closed) &&
         std::ranges::all_of(entry.page.marks, is_sound, &gap_mark::open);
}
bool consistent(const offsets_copied& entry) {
  return !entry.group.empty() && ascending(entry.offsets, &partition_offset::at);
}
bool consistent(const offsets_merged& entry) {
  return !entry.group.empty() && ascending(entry.offsets, &partition_offset::at) &&
         std::ranges::all_of(entry.offsets, &partition_offset::has_source);
}
bool consistent(const group_configured& entry) {
  return !entry.group.empty();
}
bool consistent(const origin_kept& entry) {
  return !entry.group.empty();
}
bool consistent(const reset_marks_kept& entry) {
  return !entry.group.empty() && ascending(entry.marks, &partition_reset_mark::at);
}
bool consistent(const groups_discarded& entry) {
  return std::ranges::none_of(entry.groups, [](const auto& name) { return name.empty(); });
}
bool consistent(const topic_discarded& entry) {
  return !entry.name.empty();
}
bool consistent(const event_noted& entry) {
  return !entry.event.group.empty();
}
bool consistent(const events_kept& entry) {
  return std::ranges::none_of(entry.events, [](const auto& one) { return one.group.empty(); });
}
bool consistent(const starts_noted& entry) {
  return !entry.group.empty();
}
bool consistent(const habits_noted& entry) {
  return !entry.group.empty();
}
bool consistent(const resets_tracked&) {
  return true;
}
bool consistent(const topic_forgotten&) {
  return true;
}
bool consistent(const next_group_member&) {
  return true;
}

void leave_bytes_alone(std::vector<partition_offset>& offsets) {
  for (auto& one : offsets)
    one = {one.at, one.offset};
}

} // namespace

group_entry in_first_format(group_entry entry) {
  if (auto* committed = std::get_if<group_offsets_committed>(&entry))
    leave_bytes_alone(committed->offsets);
  if (auto* kept = std::get_if<group_offsets_kept>(&entry))
    leave_bytes_alone(kept->offsets);
  return entry;
}

offset_form form_of(const std::vector<partition_offset>& offsets) noexcept {
  return std::ranges::all_of(offsets, &partition_offset::in_bytes_alone) ? offset_form::bytes
                                                                         : offset_form::positions;
}

std::vector<std::byte> encode(const group_entry& entry) {
  auto bytes = std::visit([](const auto& each) { return entry_bytes(each); }, entry);
  LANCE_CHECK(bytes.size() <= group_entry_bytes_max, bytes.size());
  return bytes;
}

result<group_entry> decode_group(byte_view bytes) {
  if (bytes.size() < entry_head_bytes || bytes.size() > group_entry_bytes_max)
    return fail(errc::bad_format);
  if (std::to_integer<std::uint8_t>(bytes[0]) != entry_format_version)
    return fail(errc::unsupported);
  return entry_from<group_entry>(bytes, static_cast<group_entry_kind>(bytes[1]),
                                 [](const auto& entry) { return consistent(entry); });
}

} // namespace lance::cluster
