#include "cluster/mirror/mirror_rules.hpp"

#include <algorithm>
#include <limits>
#include <span>
#include <utility>

#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

result<> append_permit::open(term asked, term present, std::uint64_t revision) noexcept {
  if (asked != present || (sealed_revision_ != 0 && revision <= sealed_revision_))
    return fail(errc::fenced);
  open_in_ = present;
  return {};
}

// A revision that is too old for one term is too old for all later ones.
void append_permit::seal(term /*present*/, std::uint64_t revision) noexcept {
  open_in_.reset();
  sealed_revision_ = std::max(sealed_revision_, revision);
}

bool append_permit::is_open(term present) const noexcept {
  return open_in_ == present;
}

write_route route_write(const wire::mirror_topic* row, bool can_forward) noexcept {
  if (row == nullptr || row->stores_writes())
    return write_route::store;
  return can_forward && row->forwards() ? write_route::forward : write_route::wait;
}

bool pauses_writes(const wire::mirror_topic* row) noexcept {
  return row != nullptr && (row->step == wire::mirror_step::holding ||
                            (row->state == wire::mirror_state::sealing &&
                             row->earlier == wire::mirror_state::forwarding));
}

bool checks_transactions(const wire::mirror_topic* row) noexcept {
  return row == nullptr || row->is_forked() ||
         runtime::planted(runtime::plant::mirror_checks_transactions);
}

bool may_jump(const wire::mirror_topic* row, std::uint32_t partition,
              std::int64_t last_offset) noexcept {
  return row != nullptr && row->is_forked() && row->order.failover &&
         partition < row->partitions.size() && last_offset < row->partitions[partition].fork;
}

std::optional<std::uint64_t> sequence_jump(const wire::mirror_topic* row, std::uint32_t partition,
                                           const storage::producer_table& producers,
                                           const storage::producer_stamp& stamp) {
  const auto known = stamp.records > 0 ? producers.find(stamp.producer) : std::nullopt;
  if (!known || known->count == 0 || stamp.epoch < known->epoch || !known->newest().first_record ||
      !may_jump(row, partition, static_cast<std::int64_t>(known->newest().first_record->value)))
    return std::nullopt;
  const std::uint64_t next = stamp.epoch == known->epoch ? known->newest().last_sequence + 1 : 0;
  const auto skipped = (stamp.sequence - next) % storage::record_sequences;
  // Sequences wrap around, so the upper half of the distances are those of older batches.
  if (skipped == 0 || skipped >= storage::record_sequences / 2)
    return std::nullopt;
  return skipped;
}

std::optional<storage::producer_judgement> repeated_copy(const wire::mirror_topic* row,
                                                         std::uint32_t partition,
                                                         const storage::producer_table& producers,
                                                         const storage::producer_stamp& stamp) {
  if (row == nullptr || partition >= row->partitions.size() || stamp.records == 0)
    return std::nullopt;
  const auto known = producers.find(stamp.producer);
  if (!known || known->epoch != stamp.epoch)
    return std::nullopt;
  for (const auto& each : std::span{known->batches}.first(known->count)) {
    const auto offsets = each.last_sequence - each.first_sequence + 1;
    if (each.first_record && offsets > stamp.records &&
        std::cmp_less(each.first_record->value, row->partitions[partition].fork) &&
        (each.last_sequence + 1 - stamp.records) % storage::record_sequences == stamp.sequence)
      return storage::producer_judgement{
          storage::producer_verdict::duplicate, known->newest().number,
          record_number{each.first_record->value + offsets - stamp.records}};
  }
  return std::nullopt;
}

bool end_is_the_sources(const wire::mirror_topic* row) noexcept {
  return row != nullptr && !row->is_forked();
}

std::int32_t shown_epoch(const wire::mirror_topic* row, term in_term) noexcept {
  constexpr std::uint64_t last = std::numeric_limits<std::int32_t>::max();
  const auto base = static_cast<std::uint64_t>(row == nullptr ? 0 : std::max(row->epoch_base, 0));
  return static_cast<std::int32_t>(std::min(std::min(in_term.value, last) + base, last));
}

epoch_end_rule end_of_epoch(const wire::mirror_topic* row, std::uint32_t partition,
                            std::int32_t epoch) noexcept {
  using kind = epoch_end_rule::kind;
  const auto base = row == nullptr ? 0 : std::max(row->epoch_base, 0);
  if (row == nullptr || epoch >= base)
    return {.in_term = term{static_cast<std::uint64_t>(epoch - base)}};
  const auto place =
      partition < row->partitions.size() ? row->partitions[partition] : wire::mirror_fork{};
  if (epoch >= row->first_epoch_base && place.parted >= 0)
    return {.what = kind::fixed, .end = place.parted};
  if (!row->is_forked())
    return {.what = kind::wait};
  // A partition that was added after the fork has no epoch of the source. No term is as high as
  // this one, so the epoch ends with the log.
  if (place.fork < 0 || runtime::planted(runtime::plant::mirror_epochs_end_with_log))
    return {.in_term = term{std::numeric_limits<std::uint32_t>::max()}};
  return {.what = kind::fixed, .end = place.fork};
}

} // namespace lance::cluster::mirror
