#include "cluster/groups/offset_merge.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

namespace {

bool is_local_commit(const partition_offset& offset) noexcept {
  return !offset.copied && !offset.noted;
}

class offset_merger {
 public:
  offset_merger(const group_table& groups, const mirror::mirror_tables& tables,
                std::string_view link, const wire::mirror_group_change& change)
      : groups_(groups), tables_(tables), link_(link), change_(change),
        group_(groups.find(change.group)), origin_(groups.origin_of(change.group)) {}

  result<planned_merge> run() {
    planned_merge planned{
        .response = {.group = change_.group, .is_idle = group_ == nullptr || group_->is_idle()}};
    if (change_.verb == wire::mirror_group_verb::inspect) {
      planned.response.copied = list([](const auto& each, const auto&) { return each.copied; });
      return planned;
    }
    if (origin_.own && !change_.knows_own)
      return planned;
    if (const auto found = find_partitions(); !found)
      return tl::unexpected{found.error()};

    const bool releases = change_.verb == wire::mirror_group_verb::release;
    const bool stays_own = releases || (origin_.own && !rolls_back() && is_pinned());
    const bool has_left = origin_.own && (rolls_back() || has_moved_at_source(stays_own) ||
                                          (!stays_own && reads_at_source()));
    offsets_merged entry{change_.group, origin_, has_left && planned.response.is_idle, {}, {}};
    planned.response.is_deferred = has_left && !entry.takes_back;
    if (!origin_.own || entry.takes_back)
      entry.origin = {stays_own, change_.lowered && !stays_own, change_.empty_at_source, true};
    for (const auto& [at, partition] : partitions_)
      merge(partition, entry);
    LANCE_CHECK(entry.origin.own || !origin_.own || planned.response.is_idle);
    if (!entry.origin.own)
      planned.response.copied = list([this](const auto& each, const auto& row) {
        return follows(row) && each.has_source && !partitions_.contains(each.at);
      });
    if (entry.offsets.empty() && entry.removed.empty() && entry.origin == origin_)
      return planned;
    auto checked = groups_.checked_copies(change_.group, std::move(entry.offsets));
    if (!checked)
      return tl::unexpected{checked.error()};
    entry.offsets = *std::move(checked);
    planned.entry = std::move(entry);
    return planned;
  }

 private:
  struct merged_partition {
    const wire::mirror_topic* row = nullptr;
    const partition_offset* local = nullptr;
    partition_offset copy{};

    [[nodiscard]] bool is_removed() const noexcept { return copy.source_record < 0; }
    [[nodiscard]] bool source_is_ahead() const noexcept {
      return local->record &&
             (copy.lowered ? std::cmp_less(local->record->value, copy.source_record)
                           : local->record < copy.record);
    }
    // Version 0.5.0 stored no offsets of the source, so only an advance shows. After a recopy the
    // source's offset may count records that it has lost.
    [[nodiscard]] bool has_moved() const noexcept {
      // A return or a rollback moves the source's offset to the one here.
      if (local == nullptr || local->noted || (!copy.lowered && local->record == copy.record))
        return false;
      if (local->has_source)
        return local->source_record != copy.source_record;
      return source_is_ahead() && row->epoch_base == row->first_epoch_base;
    }
  };

  result<> find_partitions() {
    if (change_.sources.size() != change_.offsets.size() ||
        change_.offsets.size() > copied_offsets_max)
      return fail(errc::invalid_request);
    for (std::size_t at = 0; at < change_.offsets.size(); ++at) {
      const auto& each = change_.offsets[at];
      const auto topic = tables_.topics.find(each.topic);
      merged_partition partition{tables_.table.find_topic(each.topic)};
      if (topic == tables_.topics.end() || partition.row == nullptr ||
          partition.row->link != link_ || partition.row->step == wire::mirror_step::replacing)
        return fail(errc::forward_failed);
      auto& copy = partition.copy;
      copy.at = {topic->second.id, each.partition};
      copy.record =
          record_number{static_cast<std::uint64_t>(std::max<std::int64_t>(each.offset, 0))};
      copy.metadata = each.metadata;
      copy.unplaced = copy.copied = copy.has_source = true;
      copy.lowered = change_.sources[at].lowered;
      copy.source_record = change_.sources[at].offset;
      if (group_ != nullptr)
        if (const auto known = group_->offsets.find(copy.at); known != group_->offsets.end())
          partition.local = &known->second;
      if (!partitions_.emplace(copy.at, partition).second)
        return fail(errc::invalid_request);
    }
    return {};
  }

  [[nodiscard]] bool follows(const wire::mirror_topic& row) const noexcept {
    return row.link == link_ && !row.is_forked();
  }

  // Such a group cannot have moved back as a whole, so its clients here must not be held.
  [[nodiscard]] bool is_pinned() const {
    return std::ranges::any_of(group_->offsets, [this](const auto& each) {
      const auto* row = tables_.row_of(each.first.topic);
      if (row != nullptr && follows(*row))
        return false;
      return is_local_commit(each.second) || (row != nullptr && row->link == link_ &&
                                              (row->order.failover || row->order.with_groups));
    });
  }

  [[nodiscard]] bool reads_at_source() const {
    return !change_.empty_at_source && std::ranges::any_of(partitions_, [](const auto& each) {
      return each.second.row->is_fetched() && !each.second.is_removed();
    });
  }

  [[nodiscard]] bool has_moved_at_source(bool only_local_commits) const {
    return std::ranges::any_of(partitions_, [&](const auto& each) {
      const merged_partition& partition = each.second;
      return partition.row->is_fetched() && !partition.is_removed() && partition.has_moved() &&
             (!only_local_commits || is_local_commit(*partition.local));
    });
  }

  [[nodiscard]] bool is_replaced(const merged_partition& partition,
                                 const offsets_merged& entry) const {
    const auto* local = partition.local;
    if (local == nullptr || !is_local_commit(*local))
      return true;
    // The copies that version 0.5.0 has stored look like commits.
    if (!follows(*partition.row))
      return !origin_.own && !local->has_source && local->record <= partition.copy.record;
    if (origin_.own && !entry.takes_back)
      return runtime::planted(runtime::plant::mirror_copy_after_own);
    // Without an earlier offset of the source, no later change would show an advance.
    if (!local->has_source && (!origin_.own || (!entry.origin.own && partition.source_is_ahead())))
      return true;
    // Another job with this group's name may still work on other partitions at the source.
    return rolls_back() || partition.has_moved();
  }

  [[nodiscard]] bool rolls_back() const noexcept {
    return change_.verb == wire::mirror_group_verb::restore;
  }

  void merge(const merged_partition& partition, offsets_merged& entry) const {
    const auto* local = partition.local;
    const auto& copy = partition.copy;
    if (partition.is_removed()) {
      if (local != nullptr && local->has_source && !origin_.own && follows(*partition.row))
        entry.removed.push_back(copy.at);
      return;
    }
    const bool knows_source =
        local != nullptr && local->has_source && local->source_record == copy.source_record;
    // An offset beyond the source's end follows the end only until the group has moved.
    if (origin_.own && knows_source && local->copied && !local->lowered &&
        local->record < copy.record)
      return;
    if (is_replaced(partition, entry)) {
      if (!knows_source || !local->copied || local->record != copy.record ||
          local->lowered != copy.lowered || local->metadata != copy.metadata)
        entry.offsets.push_back(copy);
      return;
    }
    // An advance at the source stays visible until the group is idle here, or has passed it.
    const bool is_deferred =
        follows(*partition.row) && partition.has_moved() && partition.source_is_ahead();
    if (!knows_source && !is_deferred)
      entry.offsets.emplace_back(copy).copied = false;
  }

  // The response must stay small, so a long list ends early. The next change gets the rest.
  template <class Test>
  [[nodiscard]] std::vector<wire::mirror_offset> list(Test test) const {
    const auto count_max =
        change_.verb == wire::mirror_group_verb::inspect ? copied_offsets_max : commit_offsets_max;
    std::vector<wire::mirror_offset> found;
    if (group_ != nullptr)
      for (const auto& [at, offset] : group_->offsets)
        if (const auto* row = tables_.row_of(at.topic);
            row != nullptr && found.size() < count_max && test(offset, *row))
          found.push_back({.topic = row->name, .partition = at.partition});
    return found;
  }

  const group_table& groups_;
  const mirror::mirror_tables& tables_;
  std::string_view link_;
  const wire::mirror_group_change& change_;
  const group_table::group_state* group_;
  group_origin origin_;
  std::map<topic_partition, merged_partition> partitions_;
};

} // namespace

result<planned_merge> merge_offsets(const group_table& groups, const mirror::mirror_tables& tables,
                                    std::string_view link,
                                    const wire::mirror_group_change& change) {
  LANCE_CHECK(change.merges);
  return offset_merger{groups, tables, link, change}.run();
}

bool awaits_copied_offset(const group_table& groups, const mirror::mirrors& table,
                          const wire::mirror_topic& row, std::string_view group,
                          topic_partition at) {
  const auto* link = row.is_fetched() ? table.link_of_group(group) : nullptr;
  if (link == nullptr || link->name != row.link)
    return false;
  if (const auto* state = groups.find(group))
    if (const auto known = state->offsets.find(at);
        known != state->offsets.end() && !known->second.noted)
      return known->second.lowered;
  return table.has_mark(row.link, {wire::mirror_mark_kind::offsets_pending, row.name});
}

} // namespace lance::cluster
