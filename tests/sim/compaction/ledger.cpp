#include "tests/sim/compaction/ledger.hpp"

#include <algorithm>

namespace lance::sim::compaction {

// A node without a cluster keeps its term, and gives the numbers of lost batches out again.
void ledger::placed(batch_number number, term in_term, keyed_batch batch) {
  placed_[{number, in_term}] = std::move(batch);
}

void ledger::committed(const cluster::log_terms& terms, batch_number end) {
  for (; end_ < end; ++end_.value)
    if (const auto found = placed_.extract({end_, terms.before(batch_number{end_.value + 1})}))
      add(found.mapped());
}

void ledger::add(const keyed_batch& batch) {
  if (batch.deletes_before.value > deleted_end_)
    world_.count(counted::deletion);
  deleted_end_ = std::max(deleted_end_, batch.deletes_before.value);
  promised_from_ = std::max(promised_from_, deleted_end_);
  for (const auto& each : batch.records) {
    const bool open = batch.producer != 0 && !each.is_marker();
    world_.told.note("committed: record, key, has value, producer, commits",
                     {rows_.size(), static_cast<std::uint64_t>(each.key.value_or(0)),
                      each.value.has_value(), batch.producer, batch.commits});
    rows_.push_back(
        {each, batch.producer, open ? outcome::open : outcome::committed, batch.append_ns});
  }
  if (batch.producer == 0 || !batch.records.front().is_marker())
    return;
  if (!batch.commits)
    world_.count(counted::aborted_transaction);
  for (auto& each : rows_)
    if (each.producer == batch.producer && each.state == outcome::open)
      each.state = batch.commits ? outcome::committed : outcome::aborted;
}

void ledger::retain_from(std::uint64_t first) {
  if (first <= promised_from_)
    return;
  world_.count(counted::retention);
  promised_from_ = first;
}

void ledger::apply(key_table& table, std::uint64_t number) const {
  const auto& [key, value] = record(number);
  if (key && value)
    table[*key] = number;
  else if (key)
    table.erase(*key);
}

bool ledger::check_record(std::uint64_t number, const keyed_record& found) {
  const bool same = number < rows_.size() && rows_[number].what == found;
  world_.require(same, "a record has changed, or has another number", number);
  world_.require(!same || rows_[number].state == outcome::committed,
                 "a reader gets an aborted or open record", number);
  return same;
}

bool ledger::is_superseded(std::uint64_t number, std::uint64_t end) const {
  const auto key = rows_[number].what.key;
  for (auto later = number + 1; key && later < std::min(end, end_record()); ++later)
    if (rows_[later].what.key == key && rows_[later].state == outcome::committed)
      return true;
  return false;
}

void ledger::check_part(const storage::compacted_list& list, std::span<const std::uint64_t> kept) {
  const auto border = list.border.record.value;
  world_.require(border <= end_record(), "uncommitted records are compacted", border);
  key_table table;
  for (const auto number : kept) {
    world_.require(number < deleted_end_ || !is_superseded(number, list.clean_end.value),
                   "a superseded record is left below the clean end", number);
    apply(table, number);
  }
  for (auto number = promised_from_; number < end_record(); ++number)
    if (number >= border && rows_[number].state == outcome::committed)
      apply(table, number);
    else if (number < border && !std::ranges::binary_search(kept, number))
      check_removal(list, number);
  check_table(table, end_record(), "a replica");
}

void ledger::check_removal(const storage::compacted_list& list, std::uint64_t number) {
  const auto& removed = rows_[number];
  const auto age_ns = world_.loop.clock.wall_ns() - removed.append_ns;
  world_.require(age_ns >= world_.min_lag_ns, "a young record is removed", number);
  if (removed.state == outcome::aborted)
    return;
  world_.require(removed.state == outcome::committed, "an open record is removed", number);
  world_.require(number + 1 < end_record(),
                 "a reader cannot reach the end, because the last record is removed", number);
  if (removed.what.is_marker() || is_superseded(number, list.mapped_end.value))
    return;
  world_.require(!removed.what.value, "the newest value of a key is removed", number);
  world_.require(age_ns >= world_.delete_retention_ns, "a young tombstone is removed", number);
  world_.require(number < list.removed_tombstones_end.value,
                 "the list conceals a removed tombstone", number);
}

void ledger::check_table(const key_table& table, std::uint64_t end, const std::string& reader) {
  std::map<char, std::uint64_t> newest;
  for (auto number = promised_from_; number < end; ++number)
    if (const auto& each = rows_.at(number); each.what.key && each.state == outcome::committed)
      newest[*each.what.key] = number;
  for (const auto& [key, number] : newest) {
    const auto found = table.find(key);
    if (!record(number).value && found != table.end())
      world_.require(false, reader + " keeps a deleted key", number);
    if (record(number).value && (found == table.end() || found->second != number))
      world_.require(false, reader + " lacks the newest value of a key", number);
  }
}

// A marker that was once the last record stays until its file is rewritten for another reason.
bool ledger::is_minimal(std::span<const std::uint64_t> kept) const {
  return std::ranges::all_of(kept, [this](std::uint64_t number) {
    const auto& each = record(number);
    return number >= deleted_end_ && !is_superseded(number, end_record()) &&
           (each.value || each.is_marker() || number + 1 == end_record());
  });
}

} // namespace lance::sim::compaction
