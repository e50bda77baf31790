#include "actors/mirror/source_produces.hpp"

#include <algorithm>
#include <set>

#include "wire/kafka/error_code.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

/// A broker remembers the last five batches of a producer, so it can deduplicate each retry.
constexpr std::size_t produces_under_way_max = 5;
/// A request takes no further batch beyond this size, and looks at a bounded number of waiting
/// batches.
constexpr std::size_t produce_request_bytes = 4 * MiB;
constexpr std::size_t produce_candidates_max = 4096;
constexpr std::int32_t produce_throttle_ms_max = 300'000;

cluster::mirror::source_produced produce_failure(std::uint64_t cookie,
                                                 protocol::error_code code) noexcept {
  return {cookie, static_cast<std::int16_t>(code)};
}

} // namespace

void produces::start(std::uint64_t cookie, const cluster::mirror::source_partition& to,
                     std::vector<std::byte> batch) {
  using enum protocol::error_code;
  const auto* leader = source_.leader_of(to);
  if (leader == nullptr || leader->broker < 0)
    return ended_.push_back(produce_failure(cookie, leader == nullptr ? unknown_topic_or_partition
                                                                      : leader_not_available));
  partition_key key{to.topic, static_cast<std::int32_t>(to.partition)};
  auto& use = in_use_.try_emplace(key, partition_use{leader->broker}).first->second;
  if (use.broker != leader->broker) // The batch would overtake those for the former leader.
    return ended_.push_back(produce_failure(cookie, not_leader_or_follower));
  ++use.batches;
  queues_[leader->broker].waiting.push_back({cookie, std::move(key), std::move(batch)});
}

bool produces::advance() {
  for (auto& [broker, queue] : queues_) {
    collect(queue);
    while (!queue.waiting.empty() && queue.sent.size() < produces_under_way_max) {
      send_next(broker, queue);
      collect(queue);
    }
  }
  return !ended_.empty();
}

void produces::send_next(std::int32_t broker, broker_queue& queue) {
  sent_request next;
  std::set<partition_key> seen;
  std::vector<started_batch> passed;
  std::size_t bytes = 0;
  while (!queue.waiting.empty() && bytes < produce_request_bytes &&
         passed.size() < produce_candidates_max) {
    auto& first = queue.waiting.front();
    const bool fits = seen.insert(first.to).second;
    bytes += fits ? first.bytes.size() : 0;
    (fits ? next.batches : passed).push_back(std::move(first));
    queue.waiting.pop_front();
  }
  for (; !passed.empty(); passed.pop_back())
    queue.waiting.push_front(std::move(passed.back()));
  std::ranges::sort(next.batches, {}, &started_batch::to);

  const auto wait_ms = std::min<std::int64_t>(source_.timeout().count(), produce_throttle_ms_max);
  protocol::produce_request request{.acks = -1, .timeout_ms = static_cast<std::int32_t>(wait_ms)};
  for (const auto& each : next.batches) {
    if (request.topic_data.empty() || request.topic_data.back().name != each.to.first)
      request.topic_data.push_back({.name = each.to.first});
    request.topic_data.back().partition_data.push_back({each.to.second, byte_view{each.bytes}});
  }
  next.asked = exchange_of(std::move(request));
  next.asked->held = std::chrono::milliseconds{wait_ms + queue.throttle_ms};
  source_.submit(purpose::produce, broker, next.asked);
  queue.sent.push_back(std::move(next));
}

void produces::collect(broker_queue& queue) {
  constexpr auto unknown_outcome = protocol::error_code::request_timed_out;
  for (; !queue.sent.empty() && queue.sent.front().asked->done; queue.sent.pop_front()) {
    const auto& first = queue.sent.front();
    const auto response = decoded<protocol::produce_response>(*first.asked);
    std::map<std::pair<std::string_view, std::int32_t>, cluster::mirror::source_produced> reported;
    if (response) {
      queue.throttle_ms = std::clamp(response->throttle_time_ms, 0, produce_throttle_ms_max);
      for (const auto& topic : response->responses)
        for (const auto& each : topic.partition_responses)
          if (each.error_code != 0 || each.base_offset >= 0)
            reported[{topic.name, each.index}] = {0, each.error_code, each.base_offset,
                                                  each.log_append_time_ms};
    }
    for (const auto& each : first.batches) {
      const auto found = reported.find({each.to.first, each.to.second});
      end(each, found != reported.end() ? found->second : produce_failure(0, unknown_outcome));
    }
    if (!response) // The pool has failed the later requests of a lost connection.
      for (const auto& each : std::exchange(queue.waiting, {}))
        end(each, produce_failure(0, unknown_outcome));
  }
}

void produces::end(const started_batch& batch, cluster::mirror::source_produced result) {
  result.cookie = batch.cookie;
  ended_.push_back(result);
  if (const auto use = in_use_.find(batch.to); --use->second.batches == 0)
    in_use_.erase(use);
}

} // namespace lance::actors::mirror::from_kafka
