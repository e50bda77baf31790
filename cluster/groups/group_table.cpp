#include "cluster/groups/group_table.hpp"

#include <algorithm>
#include <utility>

#include "cluster/groups/group_sizes.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

namespace {

// Whether the member may say how far it is: it owns all of it, and has since that generation.
result<> admits(const group_row& row, member_number member, std::uint64_t generation,
                std::span<const partition_offset> offsets) {
  if (planted(plant::commit_unfenced))
    return {};
  if (row.find(member) == nullptr)
    return fail(errc::unknown_member);
  if (generation > row.generation)
    return fail(errc::fenced);
  for (const auto& one : offsets) {
    const auto* place = row.find(one.at);
    if (place == nullptr || place->owner != member ||
        (place->since > generation && !planted(plant::commit_of_old_generation)))
      return fail(errc::fenced);
  }
  return {};
}

// The place of an earlier record is a lower bound. Java's consumer repeats its commit while it is
// idle, and such an offset keeps a verified place. Any other place is searched again.
void inherit_place(partition_offset& one, const partition_offset& former) noexcept {
  if (!one.unplaced || !former.record || former.record > one.record)
    return;
  one.offset = former.offset;
  one.verified = former.verified && former.record == one.record &&
                 (!one.leader_epoch || one.leader_epoch == former.leader_epoch);
  one.unplaced = !one.verified;
}

// Without two record numbers the byte offsets decide. That of an unplaced offset is only a lower
// bound, so a higher one proves nothing.
bool may_move_back(const partition_offset& from, const partition_offset& to) noexcept {
  if (from.is_negative() || to.is_negative())
    return from.is_negative() != to.is_negative();
  if (from.record && to.record)
    return *to.record < *from.record;
  return (from.unplaced && from.record) || to.offset < from.offset;
}

reset_marks_kept reset_marks_of(const group_offsets_kept& entry) {
  reset_marks_kept kept{entry.group, {}};
  kept.marks.reserve(entry.offsets.size());
  for (const auto& each : entry.offsets)
    kept.marks.push_back({each.at, each.reset_mark});
  return kept;
}

std::size_t memory_of_rows(const group_table::group_state& group) noexcept {
  return memory_of(group.row) + (group.classic ? memory_of(*group.classic) : 0);
}

} // namespace

std::size_t group_table::memory_bytes() const noexcept {
  return row_bytes_ + offset_count_ * offset_memory_bytes + metadata_bytes_ + pending_bytes_ +
         gap_bytes_ + configs_.size() * config_memory_bytes;
}

double group_table::fill() const noexcept {
  const auto part = [](std::size_t used, std::size_t most) {
    return static_cast<double>(used) / static_cast<double>(most);
  };
  return std::max({part(groups_.size(), groups_max), part(offset_count_, offsets_max_),
                   part(metadata_bytes_, group_metadata_bytes_max)});
}

std::size_t group_table::growth_by(std::string_view group,
                                   const partition_offset& offset) const noexcept {
  if (const auto* of = find(group); of != nullptr)
    if (const auto known = of->offsets.find(offset.at); known != of->offsets.end())
      return growth(known->second.metadata.size(), offset.metadata.size());
  return offset_memory_bytes + offset.metadata.size();
}

bool group_table::awaits(const offset_place& place) const noexcept {
  const auto* of = find(place.group);
  if (of == nullptr)
    return false;
  const auto known = of->offsets.find(place.at);
  return known != of->offsets.end() && known->second.unplaced &&
         known->second.record == place.record && known->second.leader_epoch == place.leader_epoch;
}

bool group_table::group_state::unused() const noexcept {
  return !has_members() && pending.empty() &&
         std::ranges::all_of(offsets, [](const auto& one) { return one.second.noted; });
}

std::optional<std::uint64_t>
group_table::group_state::record_at(topic_partition at) const noexcept {
  const auto known = offsets.find(at);
  if (known == offsets.end() || known->second.is_negative())
    return std::nullopt;
  const auto& record = known->second.record;
  return record ? std::optional{record->value} : std::nullopt;
}

const group_table::group_state* group_table::find(std::string_view group) const noexcept {
  const auto at = groups_.find(group);
  return at == groups_.end() ? nullptr : &at->second;
}

result<std::vector<partition_offset>>
group_table::in_order(const group_state& of, std::span<const partition_offset> offsets) const {
  if (offsets.empty() || offsets.size() > commit_offsets_max)
    return fail(errc::invalid_request);
  std::vector<partition_offset> sorted{offsets.begin(), offsets.end()};
  std::ranges::sort(sorted, {}, &partition_offset::at);
  if (std::ranges::adjacent_find(sorted, {}, &partition_offset::at) != sorted.end())
    return fail(errc::invalid_request);
  std::size_t fresh = 0;
  std::size_t metadata_bytes = 0;
  std::size_t replaced_bytes = 0;
  for (auto& one : sorted) {
    if (one.metadata.size() > offset_metadata_bytes_max)
      return fail(errc::invalid_request);
    metadata_bytes += one.metadata.size();
    const auto known = of.offsets.find(one.at);
    if (known == of.offsets.end()) {
      ++fresh;
      continue;
    }
    replaced_bytes += known->second.metadata.size();
    inherit_place(one, known->second);
  }
  if ((fresh > 0 && offset_count_ + fresh > offsets_max_) ||
      (metadata_bytes > replaced_bytes &&
       metadata_bytes_ - replaced_bytes + metadata_bytes > group_metadata_bytes_max))
    return fail(errc::throttled);
  return sorted;
}

result<group_entry> group_table::plan_commit(std::string_view group, member_number member,
                                             std::uint64_t generation,
                                             std::span<const partition_offset> offsets) const {
  const auto* of = find(group);
  if (of == nullptr)
    return fail(errc::unknown_member);
  auto sorted = in_order(*of, offsets);
  if (!sorted)
    return tl::unexpected{sorted.error()};
  if (const auto admitted = admits(of->row, member, generation, *sorted); !admitted)
    return tl::unexpected{admitted.error()};
  return group_offsets_committed{std::string{group}, member, generation, *std::move(sorted)};
}

result<group_entry> group_table::plan_set_offsets(std::string_view group,
                                                  std::span<const partition_offset> offsets) const {
  const auto* of = find(group);
  if (of == nullptr)
    return fail(errc::invalid_request);
  auto sorted = in_order(*of, offsets);
  if (!sorted)
    return tl::unexpected{sorted.error()};
  if (of->classic && of->has_members())
    return fail(errc::invalid_request);
  for (const auto& one : *sorted)
    if (const auto* place = of->row.find(one.at); place != nullptr && place->owner != nobody)
      return fail(errc::invalid_request);
  return group_offsets_kept{std::string{group}, *std::move(sorted)};
}

result<group_entry>
group_table::plan_judged_commit(std::string_view group,
                                std::span<const partition_offset> offsets) const {
  const auto* of = find(group);
  if (of == nullptr)
    return fail(errc::invalid_request);
  auto sorted = in_order(*of, offsets);
  if (!sorted)
    return tl::unexpected{sorted.error()};
  return group_offsets_kept{std::string{group}, *std::move(sorted)};
}

result<group_entry> group_table::plan_pending(offsets_pending entry) const {
  const auto* of = find(entry.group);
  auto sorted = of == nullptr ? in_order({}, entry.offsets) : in_order(*of, entry.offsets);
  if (!sorted)
    return tl::unexpected{sorted.error()};
  auto bytes = pending_bytes_;
  for (const auto& one : *sorted)
    bytes += pending_memory_of(one);
  if (bytes > pending_offsets_bytes_max || (of == nullptr && groups_.size() >= groups_max))
    return fail(errc::throttled);
  entry.offsets = *std::move(sorted);
  return entry;
}

result<group_entry> group_table::plan_classic(std::string_view group, classic_row row) const {
  const auto* of = find(group);
  if (of == nullptr && groups_.size() >= groups_max)
    return fail(errc::throttled);
  if (of != nullptr && !of->row.members.empty())
    return fail(errc::invalid_request);
  return classic_changed{std::string{group}, (of == nullptr ? 0 : of->row.revision) + 1,
                         std::move(row)};
}

result<group_entry> group_table::plan_remove(std::string_view group) const {
  const auto* of = find(group);
  if (of == nullptr || of->has_members())
    return fail(errc::invalid_request);
  return group_removed{std::string{group}};
}

result<group_entry> group_table::plan_forget(std::string_view group,
                                             std::vector<topic_partition> partitions) const {
  std::ranges::sort(partitions);
  partitions.erase(std::ranges::unique(partitions).begin(), partitions.end());
  if (find(group) == nullptr || partitions.empty() || partitions.size() > commit_offsets_max)
    return fail(errc::invalid_request);
  return positions_removed{std::string{group}, std::move(partitions)};
}

result<> group_table::apply(const group_entry& entry) {
  return std::visit([this](const auto& kind) { return change(kind); }, entry);
}

// Returns the group without its rows, which no longer count. Fresh rows also free the memory that
// assigning to the old vectors and strings would keep.
group_table::group_state& group_table::replace_row_of(const std::string& group) {
  const auto [at, fresh] = groups_.try_emplace(group);
  row_bytes_ -= fresh ? 0 : memory_of_rows(at->second);
  at->second.row = {};
  at->second.classic.reset();
  return at->second;
}

void group_table::put(const group_row& row) {
  auto& of = replace_row_of(row.name);
  of.row = row;
  row_bytes_ += memory_of_rows(of);
  next_member_ = std::max(next_member_, row.next_member);
}

// Member numbers of its time with LWP's clients are used up, as the table knows.
void group_table::put(const std::string& group, std::uint64_t revision, const classic_row& row) {
  auto& of = replace_row_of(group);
  of.row.name = group;
  of.row.revision = revision;
  of.classic = row;
  row_bytes_ += memory_of_rows(of);
}

void group_table::change_gaps(group_state& of, const auto& edit) {
  gap_bytes_ -= of.gaps.memory_bytes();
  edit(of.gaps);
  gap_bytes_ += of.gaps.memory_bytes();
}

void group_table::put(group_state& of, std::span<const partition_offset> offsets) {
  for (const auto& one : offsets) {
    const auto [at, fresh] = of.offsets.try_emplace(one.at, partition_offset{});
    offset_count_ += fresh ? 1 : 0;
    if (fresh && !of.gaps.starts().empty())
      change_gaps(of, [&](gap_book& gaps) {
        const bool is_commit = tracks_gaps_ && one.record && !one.is_negative() && !one.copied;
        gaps.leave_start(one.at, is_commit ? one.record->value : 0, of.row.revision);
      });
    if (const auto& former = at->second; tracks_gaps_ && former.record && !former.is_negative() &&
                                         former.record != one.record &&
                                         (former.noted || of.gaps.find(one.at) == nullptr))
      change_gaps(of,
                  [&](gap_book& gaps) { gaps.begin(one.at, former.record->value, former.noted); });
    metadata_bytes_ += one.metadata.size() - at->second.metadata.size();
    auto mark = at->second.reset_mark;
    if (last_reset_mark_ && (fresh || may_move_back(at->second, one)))
      mark = ++*last_reset_mark_;
    const bool has_source = one.has_source || at->second.has_source;
    const auto source_record = (one.has_source ? one : at->second).source_record;
    at->second = one;
    at->second.reset_mark = mark;
    at->second.has_source = has_source;
    at->second.source_record = source_record;
    at->second.metadata.shrink_to_fit();
  }
}

void group_table::change_pending(group_state& of, const auto& edit) {
  pending_bytes_ -= of.pending.memory_bytes();
  edit(of.pending);
  pending_bytes_ += of.pending.memory_bytes();
}

// A plain commit wins over the pending offsets that were written before it.
void group_table::commit(group_state& of, std::span<const partition_offset> offsets) {
  put(of, offsets);
  of.idle_since.reset();
  of.note_use();
  change_pending(of, [&](pending_offsets& pending) {
    for (const auto& one : offsets)
      if (!one.noted)
        pending.drop(one.at);
  });
}

result<> group_table::change(const group_changed& entry) {
  const auto* known = find(entry.row.name);
  if (entry.row.revision != (known == nullptr ? 0 : known->row.revision) + 1)
    return fail(errc::fenced);
  put(entry.row);
  auto& of = groups_.at(entry.row.name);
  of.idle_since.reset();
  if (of.has_members())
    of.note_use();
  return {};
}

result<> group_table::change(const group_kept& entry) {
  put(entry.row);
  return {};
}

result<> group_table::change(const group_removed& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end() || at->second.has_members())
    return fail(errc::invalid_request);
  offset_count_ -= at->second.offsets.size();
  row_bytes_ -= memory_of_rows(at->second);
  for (const auto& [partition, offset] : at->second.offsets)
    metadata_bytes_ -= offset.metadata.size();
  pending_bytes_ -= at->second.pending.memory_bytes();
  gap_bytes_ -= at->second.gaps.memory_bytes() + at->second.habits.memory_bytes();
  groups_.erase(at);
  return {};
}

result<> group_table::change(const group_offsets_committed& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::unknown_member);
  const auto admitted = admits(at->second.row, entry.member, entry.generation, entry.offsets);
  if (admitted)
    commit(at->second, entry.offsets);
  return admitted;
}

result<> group_table::change(const group_offsets_kept& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  commit(at->second, entry.offsets);
  return {};
}

result<> group_table::change(const topic_forgotten& entry) {
  for (auto& [name, of] : groups_) {
    change_pending(of, [&](pending_offsets& pending) { pending.drop(entry.topic); });
    change_gaps(of, [&](gap_book& gaps) { gaps.forget(entry.topic); });
    offset_count_ -= std::erase_if(of.offsets, [&](const auto& one) {
      const bool gone = one.first.topic == entry.topic;
      metadata_bytes_ -= gone ? one.second.metadata.size() : 0;
      return gone;
    });
  }
  return {};
}

result<> group_table::change(const positions_removed& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  for (const auto& partition : entry.partitions) {
    change_pending(at->second, [&](pending_offsets& pending) { pending.drop(partition); });
    if (tracks_gaps_)
      change_gaps(at->second, [&](gap_book& gaps) { gaps.forget(partition); });
    if (const auto gone = at->second.offsets.extract(partition)) {
      --offset_count_;
      metadata_bytes_ -= gone.mapped().metadata.size();
    }
  }
  return {};
}

result<> group_table::change(const next_group_member& entry) {
  next_member_ = std::max(next_member_, entry.value);
  return {};
}

result<> group_table::change(const classic_changed& entry) {
  const auto* known = find(entry.group);
  if (entry.revision != (known == nullptr ? 0 : known->row.revision) + 1)
    return fail(errc::fenced);
  put(entry.group, entry.revision, entry.row);
  auto& of = groups_.at(entry.group);
  of.idle_since.reset();
  if (of.has_members())
    of.note_use();
  return {};
}

result<> group_table::change(const classic_kept& entry) {
  put(entry.group, entry.revision, entry.row);
  return {};
}

result<> group_table::change(const committer_changed& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  at->second.committer = entry.committer;
  return {};
}

result<> group_table::change(const offsets_pending& entry) {
  if (find(entry.group) == nullptr) {
    group_row row;
    row.name = entry.group;
    row.revision = 1;
    row.next_member = next_member_;
    put(row);
  }
  auto& of = groups_.at(entry.group);
  of.idle_since.reset();
  of.note_use();
  change_pending(of, [&](pending_offsets& pending) { pending.add(entry); });
  return {};
}

result<> group_table::change(const offsets_settled& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return {};
  change_pending(at->second, [&](pending_offsets& pending) {
    const auto committed = pending.settle(entry.transaction, entry.commit);
    put(at->second, committed);
    if (!committed.empty())
      at->second.committer = committer_kind::kafka;
  });
  return {};
}

result<> group_table::change(const positions_restored& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  put(at->second, entry.offsets);
  return {};
}

result<> group_table::change(const offsets_placed& entry) {
  for (const auto& place : entry.places) {
    if (!awaits(place))
      continue;
    auto& offset = groups_.at(place.group).offsets.at(place.at);
    offset.offset = place.offset;
    offset.unplaced = false;
    offset.verified = place.verified;
    if (place.drops_epoch)
      offset.leader_epoch.reset();
  }
  return {};
}

result<> group_table::change(const groups_idle& entry) {
  age_s_ = std::max(age_s_, entry.since.age_s);
  new_cluster_ = new_cluster_ || entry.new_cluster;
  for (const auto& name : entry.groups)
    if (const auto at = groups_.find(name); at != groups_.end() && at->second.is_idle())
      at->second.idle_since = entry.since;
  return {};
}

result<> group_table::change(const groups_expired& entry) {
  for (const auto& name : entry.groups)
    if (const auto* of = find(name); of != nullptr && of->idle_since)
      (void)change(group_removed{name}); // A group with a mark has no members.
  return {};
}

result<> group_table::change(const gaps_checked& entry) {
  tracks_gaps_ = true;
  for (const auto& each : entry.checks)
    if (const auto at = groups_.find(each.group); at != groups_.end()) {
      auto& of = at->second;
      const gap_book::moment now{of.record_at(each.check.sample.at), of.row.revision,
                                 entry.time_ms};
      change_gaps(of, [&](gap_book& gaps) { gaps.check(each.check, now); });
    }
  return {};
}

result<> group_table::change(const offsets_reset& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  auto& of = at->second;
  if (tracks_events())
    note_reset(of, entry);
  change_gaps(of, [&](gap_book& gaps) {
    for (const auto& one : entry.offsets)
      if (one.record && !one.is_negative())
        gaps.reset(one.at, one.record->value, entry.by,
                   {of.record_at(one.at), of.row.revision, entry.time_ms});
      else
        gaps.forget(one.at);
  });
  // put() must not mark the former position of a partition that the book has just forgotten.
  const bool tracks = std::exchange(tracks_gaps_, false);
  commit(of, entry.offsets);
  tracks_gaps_ = tracks;
  return {};
}

result<> group_table::change(const gaps_kept& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  change_gaps(at->second, [&](gap_book& gaps) { gaps.restore(entry.page); });
  return {};
}

result<> group_table::change(const resets_tracked& entry) {
  if (!last_reset_mark_ || entry.last_mark != 0)
    last_reset_mark_ = entry.last_mark;
  return {};
}

result<> group_table::change(const reset_marks_kept& entry) {
  const auto at = groups_.find(entry.group);
  if (at == groups_.end())
    return fail(errc::invalid_request);
  auto& offsets = at->second.offsets;
  for (const auto& each : entry.marks)
    if (const auto known = offsets.find(each.at); known != offsets.end())
      known->second.reset_mark = each.mark;
  return {};
}

std::vector<std::vector<std::byte>> group_table::snapshot(bool first_format) const {
  std::vector<std::vector<std::byte>> entries;
  const auto add = [&](const group_offsets_kept& some) {
    // A commit would drop the pending offsets and the mark of a complete table, and make a
    // copied group own.
    if (const auto& owner = groups_.at(some.group);
        owner.pending.empty() && !owner.idle_since && !owner.origin.is_copy())
      entries.push_back(encode(first_format ? in_first_format(some) : group_entry{some}));
    else
      entries.push_back(encode(positions_restored{some.group, some.offsets}));
    if (tracks_resets())
      entries.push_back(encode(reset_marks_of(some)));
  };
  entries.push_back(encode(next_group_member{next_member_}));
  if (tracks_gaps_)
    entries.push_back(encode(gaps_checked{}));
  if (age_s_ > 0 || new_cluster_)
    entries.push_back(encode(groups_idle{{age_s_, 0}, new_cluster_, {}}));
  for (const auto& [name, of] : groups_) {
    entries.push_back(encode(of.classic
                                 ? group_entry{classic_kept{name, of.row.revision, *of.classic}}
                                 : group_entry{group_kept{of.row}}));
    if (of.origin != group_origin{})
      entries.push_back(encode(origin_kept{name, of.origin}));
    if (of.committer != committer_kind::unknown)
      entries.push_back(encode(committer_changed{name, of.committer}));
    group_offsets_kept some{name, {}};
    for (const auto& [at, offset] : of.offsets) {
      some.offsets.push_back(offset);
      if (some.offsets.size() == commit_offsets_max) {
        add(some);
        some.offsets.clear();
      }
    }
    if (!some.offsets.empty())
      add(some);
    for (auto& each : of.pending.snapshot(name))
      entries.push_back(encode(std::move(each)));
    for (auto& each : of.gaps.pages())
      entries.push_back(encode(gaps_kept{name, std::move(each)}));
    add_starts_and_habits(entries, name, of);
    if (of.idle_since)
      entries.push_back(encode(groups_idle{*of.idle_since, false, {name}}));
  }
  for (const auto& [name, config] : configs_)
    entries.push_back(encode(group_configured{name, config}));
  if (events_ != event_table{})
    entries.push_back(encode(events_.snapshot()));
  // This entry comes last, so that loading the offsets uses up no marks.
  if (last_reset_mark_)
    entries.push_back(encode(resets_tracked{*last_reset_mark_}));
  return entries;
}

} // namespace lance::cluster
