#include "cluster/mirror/return_reading.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "wire/kafka/error_names.hpp"

namespace lance::cluster::mirror {

namespace {

/// A Fetch ends at the request timeout. This limit only guards against one that never completes.
constexpr int return_fetch_waits_max = 600;

// Flags the batches of aborted transactions. Any marker of the producer ends such a transaction.
void mark_aborted(std::vector<fetched_batch>& batches, std::vector<source_aborted> aborted) {
  std::ranges::sort(aborted, {}, &source_aborted::first_offset);
  auto next = aborted.begin();
  std::set<std::int64_t> producers;
  for (auto& each : batches) {
    for (; next != aborted.end() && next->first_offset <= each.head.last_offset(); ++next)
      producers.insert(next->producer);
    if (each.head.control)
      producers.erase(each.head.producer);
    else
      each.aborted = each.head.transactional && producers.contains(each.head.producer);
  }
}

call_result<std::vector<fetched_batch>> split_batches(const source_records& response) {
  using namespace wire::kafka;
  using wire::mirror_cause;
  constexpr std::size_t length_end_byte = 12;
  constexpr std::size_t version_byte = 16;
  const auto where = partition_text(response.asked.at) + " at the source";
  if (response.error != 0)
    return failed_with(response.error == static_cast<int>(error_code::topic_authorization_failed)
                           ? mirror_cause::not_authorized
                           : mirror_cause::unreachable,
                       where + " cannot be read: " + error_name(response.error));
  std::vector<fetched_batch> batches;
  auto next = response.asked.offset;
  auto left = response.batches;
  while (left.size() > version_byte) { // A legacy message can be shorter than a batch header.
    if (left[version_byte] != std::byte{batch_version})
      return failed_with(mirror_cause::old_format, where + " has records of before Kafka 0.11");
    if (left.size() < batch_head_bytes)
      break;
    const auto head = read_batch_head(left.data());
    const auto size = static_cast<std::size_t>(std::max(head.length, 0)) + length_end_byte;
    if (size < batch_head_bytes || head.base_offset < 0 || head.last_offset_delta < 0 ||
        head.records < 0 || head.base_offset > std::numeric_limits<std::int64_t>::max() / 2 ||
        (!batches.empty() && head.base_offset < next))
      return failed_with(mirror_cause::bad_answer, where + " has a malformed batch");
    if (size > left.size())
      break;
    const auto bytes = left.first(size);
    left = left.subspan(size);
    if (batch_checksum(bytes) != head.checksum)
      return failed_with(mirror_cause::corrupt_batch,
                         where + " has a wrong CRC at offset " + std::to_string(head.base_offset));
    if (head.last_offset() < next)
      continue;
    next = head.last_offset() + 1;
    batches.push_back({head, false, {bytes.begin(), bytes.end()}});
  }
  if (batches.empty() && !left.empty())
    return failed_with(mirror_cause::batch_too_large,
                       where + " has sent only a part of the batch at offset " +
                           std::to_string(next));
  mark_aborted(batches, response.aborted);
  return batches;
}

// Sends one Fetch to each broker, and removes the partitions for which it has returned a batch.
call_result<> visit_one_round(source_cluster& source, const source_topic& topic,
                              std::map<std::uint32_t, std::int64_t>& offsets, std::uint32_t bytes,
                              const batch_visitor& visit) {
  std::map<std::int32_t, std::vector<source_offset>> by_broker;
  for (const auto& [partition, offset] : offsets)
    if (partition < topic.partitions.size() && topic.partitions[partition].broker >= 0)
      by_broker[topic.partitions[partition].broker].push_back({{topic.name, partition}, offset});
  for (const auto& [broker, from] : by_broker)
    source.start_fetch(broker, from, {.wait_ms = 0, .partition_bytes = bytes});
  call_result<> done; // Each Fetch is awaited after an error too, so that none stays in flight.
  for (std::size_t open = by_broker.size(), waits = 0; open > 0; ++waits) {
    if (waits == return_fetch_waits_max)
      return failed_with(wire::mirror_cause::unreachable,
                         "the source does not answer a Fetch for " + topic.name);
    for (const auto& response : source.finish_fetches(1 * s_in_ns)) {
      open -= std::min<std::size_t>(open, 1);
      if (done && response.error.is_set())
        done = tl::unexpected{response.error};
      for (const auto& each : response.partitions)
        if (const auto batches = split_batches(each);
            done && batches && !batches->empty() && offsets.erase(each.asked.at.partition) > 0)
          done = visit(each.asked.at.partition, *batches);
    }
  }
  return done;
}

} // namespace

std::string partition_text(const source_partition& at) {
  return "partition " + std::to_string(at.partition) + " of " + at.topic;
}

wire::mirror_fork fork_of_partition(const wire::mirror_topic& row, std::uint32_t partition) {
  auto place = partition < row.partitions.size() ? row.partitions[partition] : wire::mirror_fork{};
  place.fork = std::max<std::int64_t>(place.fork, 0);
  return place;
}

call_result<source_topic> describe_source_topic(source_cluster& source, const std::string& name) {
  auto catalog = source.catalog({&name, 1});
  if (!catalog)
    return tl::unexpected{catalog.error()};
  const auto found = std::ranges::find(catalog->topics, name, &source_topic::name);
  if (found == catalog->topics.end())
    return failed_with(wire::mirror_cause::not_listed, "the source has no topic " + name);
  if (found->error.is_set())
    return tl::unexpected{found->error};
  return std::move(*found);
}

call_result<std::vector<fetched_batch>>
read_source_batches(source_cluster& source, const source_topic& topic, std::uint32_t partition,
                    std::int64_t from, const source_fetch_limits& limits) {
  const source_offset asked{{topic.name, partition}, from};
  if (partition >= topic.partitions.size() || topic.partitions[partition].broker < 0)
    return failed_with(wire::mirror_cause::unreachable,
                       partition_text(asked.at) + " has no leader at the source");
  source.start_fetch(topic.partitions[partition].broker, {&asked, 1}, limits);
  for (int waits = 0; waits < return_fetch_waits_max; ++waits) {
    const auto ended = source.finish_fetches(1 * s_in_ns);
    if (ended.empty())
      continue;
    const auto& response = ended.front();
    if (response.error.is_set())
      return tl::unexpected{response.error};
    if (response.partitions.empty())
      return failed_with(wire::mirror_cause::throttled,
                         "the source throttles reads of " + partition_text(asked.at));
    return split_batches(response.partitions.front());
  }
  return failed_with(wire::mirror_cause::unreachable,
                     "the source does not answer a Fetch for " + partition_text(asked.at));
}

// A broker sends only one batch of a response above the limit, so the limit grows with each round.
// The partitions that no round serves are read alone, which gives their errors.
call_result<> visit_source_batches(source_cluster& source, const source_topic& topic,
                                   std::map<std::uint32_t, std::int64_t> offsets,
                                   const batch_visitor& visit) {
  for (std::uint32_t bytes = 16 * KiB; offsets.size() > 1;
       bytes = std::min(4 * bytes, 4 * return_read_bytes)) {
    const auto before = offsets.size();
    if (auto done = visit_one_round(source, topic, offsets, bytes, visit); !done)
      return done;
    if (offsets.size() == before)
      break;
  }
  for (const auto& [partition, offset] : offsets) {
    const auto batches = read_source_batches(source, topic, partition, offset, {0, 1, 1});
    if (!batches)
      return tl::unexpected{batches.error()};
    if (auto done = visit(partition, *batches); !done)
      return done;
  }
  return {};
}

wire::kafka::batch_head head_of_target_batch(const target_batch& batch) noexcept {
  return batch.bytes.size() < wire::kafka::batch_head_bytes
             ? wire::kafka::batch_head{.base_offset = batch.from}
             : wire::kafka::read_batch_head(batch.bytes.data());
}

} // namespace lance::cluster::mirror
