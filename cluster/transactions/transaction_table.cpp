#include "cluster/transactions/transaction_table.hpp"

#include <algorithm>

#include "cluster/entries/entry.hpp"
#include "runtime/check.hpp"

namespace lance::cluster {

namespace {

// An imported row counts as one without a producer id, because two sources may have issued the
// same id.
std::pair<std::int64_t, std::int64_t> producer_ids_of(const transaction_row& row) noexcept {
  if (row.is_imported())
    return {-1, -1};
  return {row.producer, row.decision ? row.decision->producer : row.producer};
}

} // namespace

std::size_t memory_of(const transaction_row& row) noexcept {
  return transactional_id_memory_bytes + 2 * row.id.size() +
         (row.is_open() ? open_transaction_memory_bytes : 0) +
         row.partitions.size() * joined_partition_memory_bytes +
         row.groups.size() * joined_group_memory_bytes;
}

result<> transaction_table::apply(transaction_entry entry, transaction_time now) {
  if (auto* changed = std::get_if<transaction_changed>(&entry)) {
    const auto* before = find(changed->row.id);
    if (changed->row.revision != (before == nullptr ? 0 : before->revision) + 1)
      return fail(errc::fenced);
    put(std::move(changed->row), now);
  } else if (auto* kept = std::get_if<transactions_kept>(&entry)) {
    for (auto& row : kept->rows)
      put(std::move(row), now);
  } else {
    for (const auto& each : std::get<transactions_removed>(entry).ids)
      remove(each);
  }
  return {};
}

void transaction_table::put(transaction_row row, transaction_time now) {
  const auto [place, is_new] = rows_.try_emplace(row.id);
  const std::string_view id = place->first;
  auto& stored = place->second;
  const bool continues = stored.is_open() && row.is_open() && stored.number == row.number;
  const bool same_producers = producer_ids_of(stored) == producer_ids_of(row);
  if (!is_new)
    memory_bytes_ -= memory_of(stored);
  if (!stored.is_open()) {
    idle_.erase({stored.changed_ms, id});
    families_.remove(stored.changed_ms, id);
  }
  if (!same_producers)
    unindex_producers(stored);

  stored = std::move(row);
  memory_bytes_ += memory_of(stored);
  if (!same_producers)
    index_producers(stored);
  if (!stored.is_open()) {
    open_.erase(id);
    idle_.emplace(stored.changed_ms, id);
    families_.add(stored.changed_ms, id);
  } else if (!continues) {
    const auto age = std::max<std::int64_t>(0, now.wall_ms() - stored.begin_ms);
    open_[id] = {&stored, now.steady_ns, static_cast<std::uint64_t>(age)};
  }
}

void transaction_table::remove(const transaction_revision& which) {
  const auto place = rows_.find(which.id);
  if (place == rows_.end() || place->second.revision != which.revision || place->second.is_open())
    return;
  memory_bytes_ -= memory_of(place->second);
  idle_.erase({place->second.changed_ms, place->first});
  families_.remove(place->second.changed_ms, place->first);
  unindex_producers(place->second);
  rows_.erase(place);
}

void transaction_table::index_producers(const transaction_row& row) {
  const auto [present, previous] = producer_ids_of(row);
  producers_[present] = &row;
  producers_[previous] = &row;
}

void transaction_table::unindex_producers(const transaction_row& row) {
  const auto [present, previous] = producer_ids_of(row);
  producers_.erase(present);
  producers_.erase(previous);
}

std::vector<std::vector<std::byte>> transaction_table::snapshot() const {
  const auto room =
      transaction_entry_bytes_max - entry_head_bytes - wire::size_in_bytes(transactions_kept{});
  std::vector<std::vector<std::byte>> entries;
  for (auto next = rows_.begin(); next != rows_.end();) {
    transactions_kept kept;
    std::size_t bytes = 0;
    for (; next != rows_.end() && kept.rows.size() < transaction_rows_per_entry; ++next) {
      bytes += wire::size_in_bytes(next->second);
      if (bytes > room)
        break;
      kept.rows.push_back(next->second);
    }
    LANCE_CHECK(!kept.rows.empty(), bytes);
    entries.push_back(encode_transaction(std::move(kept)));
  }
  return entries;
}

const transaction_row* transaction_table::find(std::string_view id) const noexcept {
  const auto place = rows_.find(id);
  return place == rows_.end() ? nullptr : &place->second;
}

const transaction_row* transaction_table::find_producer(std::int64_t producer) const noexcept {
  const auto place = producers_.find(producer);
  return place == producers_.end() ? nullptr : place->second;
}

std::uint64_t transaction_table::age_ms(std::string_view id,
                                        std::uint64_t steady_ns) const noexcept {
  const auto place = open_.find(id);
  if (place == open_.end())
    return 0;
  const auto& since = place->second;
  return since.age_ms + (steady_ns - std::min(steady_ns, since.applied_ns)) / ms_in_ns;
}

std::uint64_t transaction_table::deadline_ns(const transaction_row& row) const {
  const auto place = open_.find(row.id);
  LANCE_CHECK(place != open_.end(), row.revision);
  const auto timeout_ms = static_cast<std::uint64_t>(row.timeout_ms);
  const auto& since = place->second;
  return since.applied_ns + (timeout_ms - std::min(timeout_ms, since.age_ms)) * ms_in_ns;
}

} // namespace lance::cluster
