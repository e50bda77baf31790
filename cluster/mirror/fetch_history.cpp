#include "cluster/mirror/fetch_history.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror {

namespace {

/// A blank batch takes up to 2^31 offsets, so a real gap needs far fewer batches than this bound.
constexpr int history_blanks_max = 256;

// A lower epoch in the response means that the source has no batch of the tail's epoch.
bool lacks_epoch(const copied_tail& tail, const source_epoch_end& response) noexcept {
  return !tail.is_returned && response.epoch >= 0 && response.epoch < tail.epoch;
}

// Returns the last batch of each log that is not blank. Batches below the row's `returned` count as
// not from the source. Each round reads one batch of every log whose tail is still unknown.
call_results<copied_tail> tails_of(target_cluster& target, std::span<const tail_search> logs) {
  call_results<copied_tail> tails(logs.size());
  std::vector<std::int64_t> ends;
  ends.reserve(logs.size());
  for (const auto& each : logs)
    ends.push_back(each.extent.end);
  std::vector<std::size_t> unknown(logs.size());
  std::iota(unknown.begin(), unknown.end(), std::size_t{0});
  for (int blanks = 0; !unknown.empty(); ++blanks) {
    std::vector<std::size_t> asking;
    std::vector<target_place> places;
    for (const auto at : unknown) {
      const auto& each = logs[at];
      const auto floor = std::max(each.extent.start, returned_end(*each.row, each.partition));
      if (ends[at] > floor && blanks < history_blanks_max) {
        asking.push_back(at);
        places.push_back({each.log, ends[at] - 1});
      } else {
        tails[at] = copied_tail{.is_new = ends[at] == 0};
      }
    }
    unknown.clear();
    const auto heads = target.read_heads(places);
    for (std::size_t i = 0; i < asking.size(); ++i) {
      const auto at = asking[i];
      if (!heads[i]) {
        tails[at] = tl::unexpected{heads[i].error()};
        continue;
      }
      if (heads[i]->empty() || heads[i]->front().from >= ends[at])
        continue; // Compaction has removed the batch.
      const auto& batch = heads[i]->front();
      if (batch.record_batch && batch.bytes.size() >= wire::kafka::batch_head_bytes) {
        const auto head = wire::kafka::read_batch_head(batch.bytes.data());
        if (!head.is_blank()) {
          tails[at] = copied_tail{.epoch = head.leader_epoch, .end = batch.end, .head = head};
          continue;
        }
      }
      ends[at] = batch.from;
      unknown.push_back(at);
    }
  }
  return tails;
}

// Returns the end of the last batch whose epoch is at most `epoch`. Epochs ascend within a log.
call_result<std::int64_t> epoch_end_in_copy(target_cluster& target, tail_search log,
                                            std::int32_t epoch) {
  auto low = log.extent.start;
  auto high = log.extent.end;
  while (low < high) {
    const auto middle = high - (high - low) / 2;
    log.extent.end = middle;
    const auto tails = tails_of(target, {&log, 1});
    if (!tails.front())
      return tl::unexpected{tails.front().error()};
    if (tails.front()->epoch <= epoch)
      low = middle;
    else
      high = middle - 1;
  }
  return low;
}

} // namespace

call_results<copied_tail> find_checked_tails(target_cluster& target,
                                             std::span<const tail_search> logs) {
  auto tails = tails_of(target, logs);
  for (std::size_t at = 0; at < logs.size(); ++at) {
    const auto& each = logs[at];
    auto& tail = tails[at];
    const auto returned = returned_end(*each.row, each.partition);
    if (tail && tail->epoch < 0 && returned > 0) {
      tail->epoch = each.row->partitions[each.partition].returned_epoch;
      tail->end = returned;
      tail->is_returned = true;
    }
  }
  return tails;
}

// Compaction may remove records of a batch, or all of it, but changes neither its offsets nor its
// producer, and no timestamp of a record.
bool is_same_batch(const wire::kafka::batch_head& copy, const wire::kafka::batch_head& original,
                   bool is_compacted) noexcept {
  if (original.base_offset > copy.last_offset())
    return is_compacted;
  if (original.last_offset() != copy.last_offset() || original.producer != copy.producer)
    return false;
  if (!is_compacted)
    return original.checksum == copy.checksum;
  return original.records < copy.records || original.max_timestamp == copy.max_timestamp;
}

bool is_truncated(const copied_tail& tail, const source_epoch_end& response) noexcept {
  return response.end >= 0 && (response.end < tail.end || lacks_epoch(tail, response));
}

call_results<std::int64_t> find_partings(source_cluster& source, target_cluster& target,
                                         const wire::mirror_topic& row,
                                         const std::vector<log_id>& logs) {
  const copied_topic topic{&row, logs};
  return std::move(find_partings(source, target, std::span{&topic, 1}).front());
}

std::vector<call_results<std::int64_t>> find_partings(source_cluster& source,
                                                      target_cluster& target,
                                                      std::span<const copied_topic> topics) {
  std::vector<log_id> all;
  for (const auto& topic : topics)
    all.insert(all.end(), topic.logs.begin(), topic.logs.end());
  const auto extents = all.empty() ? std::vector<result<target_extent>>{} : target.extents(all);

  std::vector<call_results<std::int64_t>> partings;
  partings.reserve(topics.size());
  std::vector<tail_search> logs;
  std::vector<call_result<std::int64_t>*> parting_of_log;
  std::size_t next = 0;
  for (const auto& topic : topics) {
    const auto& row = *topic.row;
    auto& found = partings.emplace_back(topic.logs.size(), std::int64_t{-1});
    for (std::uint32_t at = 0; at < topic.logs.size(); ++at, ++next) {
      const auto partition = topic.first + at;
      if (!extents[next]) {
        found[at] = tl::unexpected{wire::mirror_error{
            wire::mirror_cause::local_failure,
            "partition " + std::to_string(partition) + " of this cluster does not tell its end"}};
        continue;
      }
      auto extent = *extents[next];
      if (row.is_forked())
        extent.end = partition < row.partitions.size()
                         ? std::min(extent.end, row.partitions[partition].fork)
                         : 0;
      logs.push_back({&row, partition, topic.logs[at], extent});
      parting_of_log.push_back(&found[at]);
    }
  }

  const auto tails = find_checked_tails(target, logs);
  std::vector<source_epoch> asked;
  std::vector<std::size_t> checked;
  for (std::size_t at = 0; at < logs.size(); ++at) {
    const auto& each = logs[at];
    const auto& tail = tails[at];
    if (!tail) {
      *parting_of_log[at] = tl::unexpected{tail.error()};
    } else if (tail->epoch >= 0 && (!each.row->is_forked() || tail->end <= each.extent.end)) {
      // After a local compaction, the batch that has the last offset may lie beyond the fork.
      asked.push_back({{each.row->name, each.partition}, tail->epoch});
      checked.push_back(at);
    }
  }
  if (asked.empty())
    return partings;
  const auto responses = source.epoch_ends(asked);
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto at = checked[i];
    const auto& response = responses[i];
    auto& parting = *parting_of_log[at];
    if (!response)
      parting = tl::unexpected{response.error()};
    else if (lacks_epoch(*tails[at], *response))
      parting = epoch_end_in_copy(target, logs[at], response->epoch).map([&](std::int64_t end) {
        return std::min(end, response->end);
      });
    else if (is_truncated(*tails[at], *response))
      parting = response->end;
  }
  return partings;
}

std::int64_t returned_end(const wire::mirror_topic& row, std::uint32_t partition) noexcept {
  return partition < row.partitions.size() ? row.partitions[partition].returned : -1;
}

} // namespace lance::cluster::mirror
