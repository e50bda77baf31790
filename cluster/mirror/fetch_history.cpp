#include "cluster/mirror/fetch_history.hpp"

#include <algorithm>

#include "wire/kafka/record_batch.hpp"

namespace lance::cluster {

namespace {

/// A blank batch takes up to 2^31 offsets, so a real gap needs far fewer batches than this.
constexpr int history_blanks_max = 256;

// Returns the end of the last batch whose epoch is at most `epoch`. Epochs ascend within a log.
mirror_result<std::int64_t> history_end_of(mirror_site& site, log_id log, site_extent extent,
                                           std::int64_t returned, std::int32_t epoch) {
  auto low = extent.start;
  auto high = extent.end;
  while (low < high) {
    const auto middle = high - (high - low) / 2;
    const auto tail = find_copied_tail(site, log, {.start = extent.start, .end = middle}, returned);
    if (!tail)
      return tl::unexpected{tail.error()};
    if (tail->epoch <= epoch)
      low = middle;
    else
      high = middle - 1;
  }
  return low;
}

} // namespace

mirror_result<copied_tail> find_copied_tail(mirror_site& site, log_id log, site_extent extent,
                                            std::int64_t returned) {
  auto end = extent.end;
  const auto floor = std::max(extent.start, returned);
  for (int blanks = 0; end > floor && blanks < history_blanks_max; ++blanks) {
    const auto batches = site.read(log, end - 1, 1, false);
    if (!batches)
      return tl::unexpected{batches.error()};
    if (batches->empty() || batches->front().from >= end)
      return copied_tail{}; // Compaction has removed the batch.
    const auto& batch = batches->front();
    if (batch.record_batch && batch.bytes.size() >= wire::kafka::batch_head_bytes) {
      const auto head = wire::kafka::read_batch_head(batch.bytes.data());
      if (!head.is_blank())
        return copied_tail{head.leader_epoch, batch.end, batch.appended_ms};
    }
    end = batch.from;
  }
  return copied_tail{.is_new = end == 0};
}

bool is_truncated(const copied_tail& tail, const source_epoch_end& answer) noexcept {
  // A lower epoch in the answer means that the source has no batch of the tail's epoch.
  return answer.end >= 0 &&
         (answer.end < tail.end || (answer.epoch >= 0 && answer.epoch < tail.epoch));
}

mirror_results<std::int64_t> find_partings(mirror_source& source, mirror_site& site,
                                           const wire::mirror_topic& row,
                                           const std::vector<log_id>& logs) {
  mirror_results<std::int64_t> partings(logs.size(), std::int64_t{-1});
  const auto extents = site.extents(logs);
  std::vector<source_epoch> asked;
  std::vector<copied_tail> tails;
  for (std::uint32_t at = 0; at < logs.size(); ++at) {
    if (!extents[at]) {
      partings[at] = tl::unexpected{wire::mirror_trouble{
          wire::mirror_cause::local_failure,
          "partition " + std::to_string(at) + " of this cluster does not tell its end"}};
      continue;
    }
    const auto tail = find_copied_tail(site, logs[at], *extents[at], returned_end(row, at));
    if (!tail) {
      partings[at] = tl::unexpected{tail.error()};
    } else if (tail->epoch >= 0) {
      asked.push_back({{row.name, at}, tail->epoch});
      tails.push_back(*tail);
    }
  }
  if (asked.empty())
    return partings;
  const auto answers = source.epoch_ends(asked);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto at = asked[i].at.partition;
    const auto& answer = answers[i];
    if (!answer) {
      partings[at] = tl::unexpected{answer.error()};
    } else if (answer->epoch >= 0 && answer->epoch < tails[i].epoch) {
      partings[at] =
          history_end_of(site, logs[at], *extents[at], returned_end(row, at), answer->epoch)
              .map([&](std::int64_t end) { return std::min(end, answer->end); });
    } else if (is_truncated(tails[i], *answer)) {
      partings[at] = answer->end;
    }
  }
  return partings;
}

std::int64_t returned_end(const wire::mirror_topic& row, std::uint32_t partition) noexcept {
  return partition < row.partitions.size() ? row.partitions[partition].returned : -1;
}

} // namespace lance::cluster
