#include "storage/compaction/batch_filter.hpp"

#include <algorithm>

#include "runtime/plant.hpp"

namespace lance::storage {

namespace {

enum class record_verdict : std::uint8_t { kept, removed, expired_tombstone };

record_verdict verdict_on(const hashed_record& record, const key_map& keys,
                          const filter_rules& rules) noexcept {
  using enum record_verdict;
  if (record.number < rules.deleted_before)
    return removed;
  // Streams and Connect wait until their position is the end offset, and only a record moves it.
  if (record.number.value + 1 == rules.border.value &&
      !runtime::planted(runtime::plant::last_record_removed))
    return kept;
  if (record.kind == record_kind::placeholder ||
      (record.has_key() && keys.supersedes(record.key, record.number)))
    return removed;
  return record.kind == record_kind::tombstone && record.number < rules.horizon ? expired_tombstone
                                                                                : kept;
}

} // namespace

result<> filter_batch(batch_records& records, const key_map& keys, const filter_rules& rules,
                      filtered_batch& into) {
  into.kept.clear();
  into = {.kept = std::move(into.kept)};
  for (auto some = records.next(keys); !some.empty(); some = records.next(keys))
    for (const auto& each : some) {
      const auto verdict = verdict_on(each, keys, rules);
      into.kept.push_back(verdict == record_verdict::kept);
      if (verdict == record_verdict::expired_tombstone)
        into.removed_tombstones_end = record_number{each.number.value + 1};
      if (verdict != record_verdict::kept)
        continue;
      if (into.kept_records++ == 0)
        into.first_kept = each.number;
      if (each.kind == record_kind::keyless)
        ++into.keyless_records;
      if (each.kind == record_kind::tombstone)
        into.first_tombstone = std::min(into.first_tombstone, each.number);
    }
  return records.intact() ? result<>{} : fail(errc::bad_format);
}

} // namespace lance::storage
