// Leader epochs show a truncation of the source. But a source that was restored from a snapshot of
// its disk uses its epochs a second time, so this file also compares records. Two rules decide:
//
// - If both sides have the same record at an offset, the logs are the same up to that offset.
// - A value that the source lacks is not lost if the source has a later record of its key.
#include "cluster/mirror/common_ends.hpp"

#include <algorithm>
#include <limits>
#include <map>
#include <optional>
#include <unordered_set>
#include <utility>

#include "cluster/mirror/return_batches.hpp"

namespace lance::cluster::mirror {

namespace {

/// Bounds the memory of one comparison. Further keys are not looked for at the source.
constexpr std::size_t absent_keys_max = 1'000'000;

struct record_digest {
  std::int64_t offset = 0;
  std::size_t content = 0;
  std::optional<std::size_t> key{};
  bool is_live = false; ///< The record has a key and a value, and is not aborted.
};

/// The records of one side from an offset to below `end`.
struct digest_window {
  std::vector<record_digest> records{};
  std::int64_t end = std::numeric_limits<std::int64_t>::max();
};

class log_comparison {
 public:
  /// The comparison covers the offsets from `floor` to below `top`.
  log_comparison(target_cluster& target, wire::kafka::expander& expander, source_partition at,
                 log_id log, std::int64_t floor, std::int64_t top)
      : target_(&target), expander_(&expander), at_(std::move(at)), log_(log), same_end_(floor),
        top_(top), search_end_(top), probe_(top - 1) {}

  /// The first step is a binary search for the last record that both sides have. This function
  /// returns the offset at which the source is read next, or nothing when the search has ended.
  call_result<std::optional<std::int64_t>> next_probe() {
    while (same_end_ < search_end_) {
      const auto copy = read_copy(probe_, 1, false);
      if (!copy)
        return tl::unexpected{copy.error()};
      if (!copy->records.empty() && copy->records.front().offset < search_end_)
        return copy->records.front().offset;
      narrow();
    }
    return std::nullopt;
  }

  call_result<> take_probe(const std::vector<fetched_batch>& batches) {
    const auto copy = read_copy(probe_, 1, false);
    if (!copy)
      return tl::unexpected{copy.error()};
    compare(*copy, window_of(batches, probe_));
    absent_keys_ = {};
    narrow();
    return {};
  }

  /// The second step reads both logs from that record on, and enters the result in `end`.
  call_result<> finish(source_cluster& source, const source_topic& there, std::int64_t watermark,
                       common_end& end) {
    for (auto next = same_end_; next < (differs_ || absent_keys_.empty() ? top_ : watermark);) {
      const auto copy = next < top_ ? read_copy(next, return_read_bytes, true) : digest_window{};
      if (!copy)
        return tl::unexpected{copy.error()};
      if (copy->records.empty() && absent_keys_.empty()) {
        next = copy->end;
        continue;
      }
      const auto batches = read_source_batches(source, there, at_.partition, next,
                                               {0, return_read_bytes, return_read_bytes});
      if (!batches)
        return tl::unexpected{batches.error()};
      next = compare(*copy, window_of(*batches, next));
    }
    const bool lacks_values = !std::exchange(absent_keys_, {}).empty();
    if (differs_)
      end.offset = same_end_;
    else if (lacks_values)
      end.doubtful_from = same_end_;
    return {};
  }

 private:
  void narrow() {
    search_end_ = std::min(same_end_ > probe_ ? search_end_ : probe_, top_);
    probe_ = same_end_ + (search_end_ - same_end_) / 2;
  }

  // Returns the offset up to which both windows reach.
  std::int64_t compare(const digest_window& copy, const digest_window& original) {
    const auto end = std::min(copy.end, original.end);
    auto other = original.records.begin();
    const auto pass_originals_below = [&](std::int64_t offset) {
      for (; other != original.records.end() && other->offset < offset; ++other)
        if (other->key)
          absent_keys_.erase(*other->key);
    };
    for (const auto& each : copy.records) {
      if (each.offset >= std::min(end, top_))
        break;
      pass_originals_below(each.offset);
      if (other == original.records.end() || other->offset > each.offset) {
        if (each.is_live && absent_keys_.size() < absent_keys_max)
          absent_keys_.insert(each.key.value_or(0));
        continue;
      }
      if (!absent_keys_.empty())
        absent_keys_ = {};
      if (other->content == each.content) {
        same_end_ = each.offset + 1;
      } else {
        differs_ = true;
        top_ = each.offset;
      }
    }
    pass_originals_below(end);
    return end;
  }

  // A marker, and a batch whose records cannot be read, count as one record at the last offset.
  void add_batch(digest_window& window, byte_view batch, std::int64_t from, bool aborted) {
    using namespace wire::kafka;
    const auto head = read_batch_head(batch.data());
    if (head.is_blank() || (head.control && head.producer < 0))
      return;
    const auto before = window.records.size();
    const auto add = [&](const record& each) {
      if (each.offset < from)
        return;
      const auto key = each.key ? std::optional{std::hash<std::string_view>{}(as_text(*each.key))}
                                : std::nullopt;
      window.records.push_back({each.offset,
                                record_hash(each) + static_cast<std::size_t>(each.timestamp), key,
                                each.key && each.value && !aborted});
    };
    if (!head.control && visit_records(head, batch, *expander_, add))
      return;
    window.records.resize(before);
    window.records.push_back({head.last_offset(), static_cast<std::size_t>(head.producer)});
  }

  digest_window window_of(const std::vector<fetched_batch>& batches, std::int64_t from) {
    digest_window window;
    for (const auto& each : batches) {
      add_batch(window, each.bytes, from, false);
      window.end = each.head.last_offset() + 1;
    }
    return window;
  }

  call_result<digest_window> read_copy(std::int64_t from, std::uint32_t bytes, bool stable) {
    const auto batches = target_->read(log_, from, bytes, stable);
    if (!batches || (!batches->empty() && batches->back().end <= from))
      return failed_with(wire::mirror_cause::local_failure,
                         partition_text(at_) + " cannot be read here now");
    digest_window window;
    for (const auto& each : *batches) {
      if (each.from < top_ && each.bytes.size() >= wire::kafka::batch_head_bytes)
        add_batch(window, each.bytes, from, each.aborted);
      window.end = each.end;
    }
    std::erase_if(window.records, [this](const auto& each) { return each.offset >= top_; });
    return window;
  }

  target_cluster* target_;
  wire::kafka::expander* expander_;
  source_partition at_;
  log_id log_;
  std::int64_t same_end_;   ///< The logs are the same below this offset.
  std::int64_t top_;        ///< With `differs_`, the sides have different records at this offset.
  std::int64_t search_end_; ///< No probe from here on has found a common record.
  std::int64_t probe_;
  bool differs_ = false;
  /// The source lacks a copied value of each of these keys, and has shown no later record of it.
  std::unordered_set<std::size_t> absent_keys_;
};

using log_comparisons = std::map<std::uint32_t, log_comparison>;

call_result<> search_together(source_cluster& source, const source_topic& there,
                              log_comparisons& logs) {
  for (;;) {
    std::map<std::uint32_t, std::int64_t> probes;
    for (auto& [partition, log] : logs) {
      const auto probe = log.next_probe();
      if (!probe)
        return tl::unexpected{probe.error()};
      if (*probe)
        probes.emplace(partition, **probe);
    }
    if (probes.empty())
      return {};
    auto taken = visit_source_batches(source, there, std::move(probes),
                                      [&](std::uint32_t partition, const auto& batches) {
                                        return logs.at(partition).take_probe(batches);
                                      });
    if (!taken)
      return taken;
  }
}

call_result<std::vector<common_end>> ends_by_epochs(source_cluster& source, target_cluster& target,
                                                    const copied_topic& topic) {
  const auto& row = *topic.row;
  const auto partings = std::move(find_partings(source, target, std::span{&topic, 1}).front());
  std::vector<common_end> ends;
  for (std::uint32_t at = 0; at < partings.size(); ++at) {
    if (!partings[at])
      return tl::unexpected{partings[at].error()};
    const auto place = fork_of_partition(row, topic.first + at);
    auto end = place.fork;
    // After a recopy `parted` is about the former topic. Otherwise a truncation has set it.
    if (place.parted >= 0 && row.epoch_base == row.first_epoch_base)
      end = std::min(end, place.parted);
    ends.push_back({*partings[at] < 0 ? end : std::min(end, *partings[at])});
  }
  return ends;
}

} // namespace

call_result<std::vector<common_end>> find_common_ends(source_cluster& source,
                                                      target_cluster& target,
                                                      const source_topic& there,
                                                      const copied_topic& topic) {
  auto ends = ends_by_epochs(source, target, topic);
  if (!ends)
    return ends;
  std::vector<source_partition> partitions;
  std::vector<log_id> copies;
  for (std::uint32_t at = 0; at < ends->size(); ++at)
    if ((*ends)[at].offset > 0) {
      partitions.push_back({there.name, topic.first + at});
      copies.push_back(topic.logs[at]);
    }
  if (partitions.empty())
    return ends;
  const auto starts = source.offsets(partitions, source_position::start, 0);
  const auto watermarks = source.offsets(partitions, source_position::watermark, 0);
  const auto extents = target.extents(copies);
  wire::kafka::expander expander;
  log_comparisons logs;
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto partition = partitions[i].partition;
    if (!starts[i] || !watermarks[i])
      return tl::unexpected{starts[i] ? watermarks[i].error() : starts[i].error()};
    if (!extents[i])
      return failed_with(wire::mirror_cause::local_failure,
                         partition_text(partitions[i]) + " cannot be read here now");
    logs.try_emplace(partition, target, expander, partitions[i], copies[i],
                     std::max({*starts[i], extents[i]->start, returned_end(*topic.row, partition)}),
                     std::min((*ends)[partition - topic.first].offset, *watermarks[i]));
  }
  if (const auto searched = search_together(source, there, logs); !searched)
    return tl::unexpected{searched.error()};
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const auto partition = partitions[i].partition;
    auto& end = (*ends)[partition - topic.first];
    if (const auto done = logs.at(partition).finish(source, there, *watermarks[i], end); !done)
      return tl::unexpected{done.error()};
  }
  return ends;
}

} // namespace lance::cluster::mirror
