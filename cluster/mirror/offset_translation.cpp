#include "cluster/mirror/offset_translation.hpp"

#include <algorithm>
#include <limits>

#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror {

namespace {

struct unconverted_batch {
  std::vector<std::uint32_t> ends; ///< End of each record in a payload of TLV records.
  bool may_be_raw = false;
};

// Reverses wire::kafka::append_record_batch(). Returns no records if it cannot have made the batch.
unconverted_batch unconvert_batch(byte_view batch) {
  const auto head = wire::kafka::read_batch_head(batch.data());
  if (!head.append_time || head.control || head.producer >= 0 ||
      head.compression != wire::kafka::codec::none)
    return {};
  unconverted_batch original;
  std::size_t bytes = 0;
  wire::kafka::record_reader reader{head, batch.subspan(wire::kafka::batch_head_bytes)};
  while (const auto each = reader.next()) {
    if (!each->value || each->header_count != 0)
      return {};
    bytes += wire::tlv_record_bytes(each->value->size()) +
             (each->key ? sizeof(std::uint16_t) + each->key->size() : 0);
    original.ends.push_back(static_cast<std::uint32_t>(bytes));
    original.may_be_raw = head.records == 1 && !each->key;
  }
  return original;
}

// Consumers give each record of a record batch an equal share of its bytes. Of several records with
// the same offset, this function returns the first.
resumed_record record_by_share(std::int64_t first, std::uint64_t records, std::uint64_t bytes,
                               std::uint64_t within) {
  const auto index = (std::min(within, bytes) * records + bytes - 1) / bytes;
  const auto begins = index * bytes / records;
  return {first + static_cast<std::int64_t>(begins > within ? index - 1 : index), begins == within};
}

// Bounds of the bytes that consecutive batches take at the source.
struct source_distance {
  std::array<std::uint64_t, 3> bytes{};
  std::size_t gaps = 0;

  void add(const source_sizes& batch) {
    for (std::size_t format = 0; format < bytes.size(); ++format)
      bytes.at(format) += batch.bytes.at(format);
    gaps += batch.has_gaps ? 1U : 0U;
  }
  [[nodiscard]] std::optional<source_sizes::format> format_with(std::uint64_t distance) const {
    for (const auto format : {source_sizes::tlv, source_sizes::raw, source_sizes::record_batch})
      if (gaps == 0 && bytes.at(format) == distance)
        return format;
    return std::nullopt;
  }
};

// Removes the inner anchor that leaves the smallest interval, relative to its distance from the
// end.
void remove_densest_anchor(std::vector<offset_anchor>& anchors) {
  const auto interval = [&](std::size_t at) {
    return static_cast<double>(anchors[at + 1].record - anchors[at - 1].record) /
           static_cast<double>(anchors.back().record - anchors[at - 1].record + 1);
  };
  std::size_t densest = 1;
  for (std::size_t at = 2; at + 1 < anchors.size(); ++at)
    if (interval(at) < interval(densest))
      densest = at;
  anchors.erase(anchors.begin() + static_cast<std::ptrdiff_t>(densest));
}

} // namespace

std::vector<offset_anchor> advance_anchors(std::vector<offset_anchor> anchors, offset_anchor start,
                                           offset_anchor end, std::int64_t local_start,
                                           std::size_t limit) {
  if (!anchors.empty() &&
      (end.record < anchors.back().record || end.offset < anchors.back().offset))
    return anchors;
  if (anchors.empty() || end.record > anchors.back().record)
    anchors.push_back(end);
  std::erase_if(anchors, [&](const auto& each) { return each.record < local_start; });
  start.is_log_start = start.record > 0;
  if (!anchors.empty() && start.record < anchors.front().record)
    anchors.insert(anchors.begin(), start);
  while (anchors.size() > limit)
    remove_densest_anchor(anchors);
  return anchors;
}

source_sizes source_sizes_of(const target_batch& batch) {
  source_sizes sizes{.from = batch.from, .end = batch.end, .has_gaps = true};
  if (batch.bytes.size() < wire::kafka::batch_head_bytes)
    return sizes;
  const auto head = wire::kafka::read_batch_head(batch.bytes.data());
  // The source synthesizes a marker without a producer for the last offset of a gap.
  if (head.records != batch.end - batch.from || (head.control && head.producer < 0))
    return sizes;
  sizes.has_gaps = false;
  sizes.bytes.fill(static_cast<std::uint32_t>(batch.bytes.size()));
  if (const auto original = unconvert_batch(batch.bytes); !original.ends.empty()) {
    sizes.bytes[source_sizes::raw] = sizes.bytes[source_sizes::tlv] = original.ends.back();
    if (original.may_be_raw)
      sizes.bytes[source_sizes::raw] -= std::uint32_t{wire::tlv_header_bytes};
  }
  return sizes;
}

located_offset locate_offset(std::span<const source_sizes> batches,
                             const std::optional<offset_anchor>& lower,
                             const std::optional<offset_anchor>& upper, std::uint64_t offset) {
  source_distance all;
  for (const auto& each : batches)
    all.add(each);
  const auto first = lower.value_or(offset_anchor{.record = -1});
  const auto last = upper.value_or(offset_anchor{.record = -1});
  const bool from_first = !first.is_log_start && first.record == batches.front().from;
  const bool from_last = !last.is_log_start && last.record == batches.back().end &&
                         last.offset >= all.bytes[source_sizes::raw];
  located_offset found{.record = batches.front().from};
  if (from_last && first.record >= batches.front().from && first.record < batches.front().end)
    found.format = all.format_with(last.offset - first.offset);
  const auto least = found.format.value_or(source_sizes::raw);
  const auto most = found.format.value_or(source_sizes::record_batch);

  source_distance before;
  const auto consider = [&](std::int64_t record) {
    auto latest = std::numeric_limits<std::uint64_t>::max();
    bool exact = false;
    if (from_first && before.gaps == 0) {
      latest = first.offset + before.bytes.at(most);
      exact = before.bytes.at(least) == before.bytes.at(most);
    }
    if (from_last) {
      const auto after = all.bytes.at(least) - before.bytes.at(least);
      latest = std::min(latest, last.offset - after);
      exact =
          exact || (before.gaps == all.gaps && after == all.bytes.at(most) - before.bytes.at(most));
    }
    if (latest <= offset)
      found = {record, offset - latest, exact, found.format};
  };
  consider(batches.front().from);
  for (const auto& each : batches) {
    before.add(each);
    consider(each.end);
  }
  return found;
}

resumed_record record_in_copy(const target_batch& batch, const located_offset& place) {
  if (place.within == 0 || batch.from != place.record || source_sizes_of(batch).has_gaps)
    return {place.record, place.exact && place.within == 0};
  auto found = record_by_share(batch.from, static_cast<std::uint64_t>(batch.end - batch.from),
                               batch.bytes.size(), place.within);
  const auto ends = unconvert_batch(batch.bytes).ends;
  if (!ends.empty() && place.format != source_sizes::record_batch) {
    const auto record = batch.from + (std::ranges::upper_bound(ends, place.within) - ends.begin());
    found = place.format ? resumed_record{record, std::ranges::binary_search(ends, place.within)}
                         : resumed_record{std::min(record, found.record), false};
  }
  return {found.record, found.exact && place.exact};
}

resumed_record record_in_stored(const wire::fetched_batch& batch, std::uint64_t within) {
  const auto& entry = batch.entry;
  const auto first = static_cast<std::int64_t>(entry.first_record.value);
  if (within == 0 || entry.sparse || entry.record_count == 0)
    return {first, within == 0};
  if (within >= batch.payload.size())
    return {first + entry.record_count, within == batch.payload.size()};
  if (entry.record_batch)
    return record_by_share(first, entry.record_count, batch.payload.size(), within);
  const auto record = first + static_cast<std::int64_t>(wire::kafka::records_before(
                                  batch.payload, within, entry.record_count));
  return {record, offset_in_stored(batch, record) == entry.offset.value + within};
}

std::uint64_t offset_in_stored(const wire::fetched_batch& batch, std::int64_t record) {
  const auto& entry = batch.entry;
  const auto index = static_cast<std::uint64_t>(std::clamp<std::int64_t>(
      record - static_cast<std::int64_t>(entry.first_record.value), 0, entry.record_count));
  if (index == 0 || entry.sparse)
    return entry.offset.value;
  if (entry.record_batch)
    return entry.offset.value + index * batch.payload.size() / entry.record_count;
  wire::tlv_reader reader{batch.payload};
  if (wire::kafka::made_of_records(batch.payload, entry.record_count))
    while (reader.records() < index && reader.next()) {
    }
  return entry.offset.value + reader.valid_bytes();
}

} // namespace lance::cluster::mirror
