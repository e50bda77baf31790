#include "tests/sim/remote/ledger.hpp"

#include <algorithm>

namespace lance::sim::remote {

// -- writes --------------------------------------------------------------------------------------

void ledger::placed(batch_number number, term in_term, keyed_batch batch) {
  placed_[{number, in_term}] = std::move(batch);
}

// A batch that no leader has placed is that of a restore.
void ledger::committed(const cluster::log_terms& terms, batch_number end) {
  for (; end_ < end; ++end_.value) {
    first_records_[end_] = end_record_;
    const auto found = placed_.find({end_, terms.before(batch_number{end_.value + 1})});
    if (found != placed_.end())
      add(found->second);
  }
}

void ledger::add(const keyed_batch& batch) {
  world_->told.note("committed: log, batch, record, records, producer, commits, deletes",
                    {log_.value, end_.value, end_record_, batch.records.size(), batch.producer,
                     batch.commits, batch.deletes_before.value});
  if (batch.deletes_before > deleted_) {
    world_->count(counted::deletion);
    deleted_ = batch.deletes_before;
    ever_deleted_ = std::max(ever_deleted_, deleted_);
    for (auto& [number, each] : entries_)
      if (number < deleted_.value)
        each = {each.value, each.key, each.producer, {}, each.decided_at};
  }
  for (const auto& record : batch.records) {
    const auto number = end_record_++;
    if (record.is_marker()) {
      world_->count(counted::aborted_transaction, batch.commits ? 0 : 1);
      for (const auto& [earlier, each] : entries_)
        if (each.producer == batch.producer && !each.decided_at)
          decide(earlier, batch.commits);
      continue;
    }
    const auto value = std::stoull(*record.value) - first_value;
    world_->written[value].number = number;
    entries_[number] = {value, *record.key, batch.producer, end_};
    if (batch.producer == 0)
      decide(number, true);
  }
}

// An object keeps the outcomes of its first upload, so a transaction that has ended in both ways
// may be read or not. A row without a batch is deleted.
void ledger::decide(std::uint64_t number, bool commits) {
  auto& decided = entries_.at(number);
  auto& record = world_->written[decided.value];
  (commits ? record.was_committed : record.was_aborted) = true;
  decided.decided_at = end_;
  decided.is_owed = !record.was_aborted && decided.batch != batch_number{};
  if (!may_compact_ || !commits)
    return;
  for (auto& [other, each] : entries_)
    if (each.key == decided.key && other < number)
      each.is_owed = false;
    else if (each.key == decided.key && other > number && world_->written[each.value].was_committed)
      decided.is_owed = false;
}

void ledger::allow_compaction() {
  if (std::exchange(may_compact_, true))
    return;
  std::set<char> later_keys;
  for (auto at = entries_.rbegin(); at != entries_.rend(); ++at)
    if (auto& each = at->second; each.is_owed)
      each.is_owed = later_keys.insert(each.key).second;
}

void ledger::retain_from(batch_number start) {
  if (start <= retained_from_)
    return;
  retained_from_ = start;
  world_->count(counted::retention);
  for (auto& [number, each] : entries_)
    if (each.batch < start)
      each = {each.value, each.key, each.producer, {}, each.decided_at};
}

void ledger::stored(const storage::remote::segment_key& key) {
  if (!objects_.insert(key).second)
    return;
  world_->require(key.end <= end_, "an object has uncommitted batches below", key.end.value);
  if (!decided_.insert(key).second) // A lost majority may have taken a marker since.
    return;
  for (const auto& [number, each] : entries_)
    world_->require(each.decided_at || each.batch < key.first || each.batch >= key.end,
                    "an object has an open transaction at record", number);
}

// -- losses and restores -------------------------------------------------------------------------

void ledger::cut(batch_number end, std::uint64_t end_record) {
  end_ = end;
  end_record_ = end_record;
  deleted_ = {};
  retained_from_ = batch_number{1};
  entries_.erase(entries_.lower_bound(end_record), entries_.end());
  for (auto& [number, each] : entries_)
    if (each.decided_at >= end)
      each = {each.value, each.key, each.producer, each.batch};
}

void ledger::rewind(const cluster::log_terms& terms, batch_number fork) {
  std::erase_if(placed_, [&](const auto& each) { return each.first.first >= terms.end(); });
  std::erase_if(objects_, [&](const auto& each) { return each.end >= fork; });
  cut(fork, fork < end_ ? first_records_.at(fork) : end_record_);
}

void ledger::skip_to(batch_number start, record_number record) {
  placed_.clear();
  begin_ = end_ = start;
  end_record_ = record.value;
}

// A compacted log has no gap, so its rows are kept until the opening shows its ends.
void ledger::restored(const std::function<bool(const storage::remote::segment_key&)>& was_readable,
                      record_number hidden) {
  std::erase_if(objects_, std::not_fn(was_readable));
  if (!world_->compacts)
    std::erase_if(entries_, [this](const auto& each) {
      return !each.second.is_owed || std::ranges::none_of(objects_, [&](const auto& key) {
        return key.first <= each.second.batch && each.second.batch < key.end;
      });
    });
  for (auto& [number, each] : entries_)
    if (!world_->compacts) // The trailer has the outcome, although the marker may be lost.
      each.decided_at = each.batch;
  placed_.clear();
  hidden_ = hidden;
  awaits_opening_ = true;
}

bool ledger::opened(const storage::log& log) {
  if (!std::exchange(awaits_opening_, false))
    return false;
  inherited_end_ = log.durable_records().value;
  world_->told.note(
      "restored: log, first record, end record, end batch",
      {log_.value, log.first_record().value, inherited_end_, log.durable_next().value});
  if (world_->compacts) {
    entries_.erase(entries_.begin(), entries_.lower_bound(log.first_record().value));
  } else {
    check_skipped(0, log.first_record().value);
    check_skipped(inherited_end_, end_record_);
  }
  // A compacted log ends with a control batch of the restore.
  const batch_number end{log.durable_next().value - (log.has_active() ? 1 : 0)};
  std::erase_if(objects_, [&](const auto& each) { return each.end > end; });
  begin_ = end;
  cut(end, inherited_end_);
  return true;
}

// -- reads ---------------------------------------------------------------------------------------

void ledger::check_read(std::uint64_t number, const keyed_record& found) {
  const auto value = std::stoull(found.value.value()) - first_value;
  const auto& record = world_->written.at(value);
  const auto known = entries_.find(number);
  world_->require(
      record.log == log_ && record.number == number &&
          (known != entries_.end() ? known->second.value == value : number < inherited_end_),
      "a reader gets another record under the number", number);
  world_->require(record.was_committed, "a reader gets an aborted or open record", number);
  world_->require(number >= hidden_.value, "a restore revives the deleted record", number);
}

void ledger::check_skipped(std::uint64_t first, std::uint64_t end) {
  for (auto at = entries_.lower_bound(first); at != entries_.end() && at->first < end; ++at)
    world_->require(!at->second.is_owed, "the log lacks the acknowledged record", at->first);
}

std::uint64_t ledger::first_owed() const {
  const auto found =
      std::ranges::find_if(entries_, [](const auto& each) { return each.second.is_owed; });
  return found != entries_.end() ? found->first : end_record_;
}

} // namespace lance::sim::remote
