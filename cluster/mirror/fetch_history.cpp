#include "cluster/mirror/fetch_history.hpp"

#include <algorithm>

#include "wire/kafka/record_batch.hpp"

namespace lance::cluster {

namespace {

/// A blank batch takes up to 2^31 offsets, so a real gap needs far fewer batches than this bound.
constexpr int history_blanks_max = 256;

// A lower epoch in the answer means that the source has no batch of the tail's epoch.
bool history_lacks_epoch(const copied_tail& tail, const source_epoch_end& answer) noexcept {
  return !tail.is_returned && answer.epoch >= 0 && answer.epoch < tail.epoch;
}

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
        return copied_tail{head.leader_epoch, batch.end};
    }
    end = batch.from;
  }
  return copied_tail{.is_new = end == 0};
}

mirror_result<copied_tail> find_checked_tail(mirror_site& site, log_id log, site_extent extent,
                                             const wire::mirror_topic& row,
                                             std::uint32_t partition) {
  const auto returned = returned_end(row, partition);
  auto tail = find_copied_tail(site, log, extent, returned);
  if (tail && tail->epoch < 0 && returned > 0) {
    tail->epoch = row.partitions[partition].returned_epoch;
    tail->end = returned;
    tail->is_returned = true;
  }
  return tail;
}

bool is_truncated(const copied_tail& tail, const source_epoch_end& answer) noexcept {
  return answer.end >= 0 && (answer.end < tail.end || history_lacks_epoch(tail, answer));
}

mirror_results<std::int64_t> find_partings(mirror_source& source, mirror_site& site,
                                           const wire::mirror_topic& row,
                                           const std::vector<log_id>& logs) {
  const copied_topic topic{&row, logs};
  return std::move(find_partings(source, site, std::span{&topic, 1}).front());
}

std::vector<mirror_results<std::int64_t>> find_partings(mirror_source& source, mirror_site& site,
                                                        std::span<const copied_topic> topics) {
  struct checked_log {
    std::size_t topic = 0;
    site_extent extent{};
    copied_tail tail{};
  };
  std::vector<mirror_results<std::int64_t>> partings;
  partings.reserve(topics.size());
  std::vector<source_epoch> asked;
  std::vector<checked_log> checked;
  for (const auto& [row, logs] : topics) {
    auto& found = partings.emplace_back(logs.size(), std::int64_t{-1});
    const auto extents = site.extents(logs);
    for (std::uint32_t at = 0; at < logs.size(); ++at) {
      if (!extents[at]) {
        found[at] = tl::unexpected{wire::mirror_trouble{
            wire::mirror_cause::local_failure,
            "partition " + std::to_string(at) + " of this cluster does not tell its end"}};
        continue;
      }
      auto extent = *extents[at];
      if (row->is_forked())
        extent.end =
            at < row->partitions.size() ? std::min(extent.end, row->partitions[at].fork) : 0;
      const auto tail = find_checked_tail(site, logs[at], extent, *row, at);
      if (!tail) {
        found[at] = tl::unexpected{tail.error()};
      } else if (tail->epoch >= 0 && (!row->is_forked() || tail->end <= extent.end)) {
        // After a compaction here, the batch that has the last offset may lie behind the fork.
        asked.push_back({{row->name, at}, tail->epoch});
        checked.push_back({partings.size() - 1, extent, *tail});
      }
    }
  }
  if (asked.empty())
    return partings;
  const auto answers = source.epoch_ends(asked);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto at = asked[i].at.partition;
    const auto& answer = answers[i];
    const auto& topic = topics[checked[i].topic];
    auto& parting = partings[checked[i].topic][at];
    if (!answer)
      parting = tl::unexpected{answer.error()};
    else if (history_lacks_epoch(checked[i].tail, *answer))
      parting = history_end_of(site, topic.logs[at], checked[i].extent,
                               returned_end(*topic.row, at), answer->epoch)
                    .map([&](std::int64_t end) { return std::min(end, answer->end); });
    else if (is_truncated(checked[i].tail, *answer))
      parting = answer->end;
  }
  return partings;
}

std::int64_t returned_end(const wire::mirror_topic& row, std::uint32_t partition) noexcept {
  return partition < row.partitions.size() ? row.partitions[partition].returned : -1;
}

} // namespace lance::cluster
