#include "actors/shard/joining_batches.hpp"

#include <algorithm>

namespace lance::actors {

namespace {

wire::join_transaction_request join_request_of(const incoming_batch& batch) {
  return {.producer = storage::kafka_id_of(batch.producer.producer),
          .epoch = static_cast<std::int16_t>(batch.producer.epoch),
          .kind = batch.transaction == transaction_part::joining ? wire::join_kind::add
                                                                 : wire::join_kind::verify,
          .id_hash = batch.transaction_key,
          .partition = batch.log};
}

// Returns the number of the transaction. The error transaction_busy calls for another attempt.
result<std::uint32_t> joined_number_of(const node_answer& answer) {
  using wire::kafka::error_code;
  if (!answer.payload)
    return fail(errc::transaction_busy);
  const auto reply = wire::from_bytes<wire::join_transaction_reply>(*answer.payload);
  if (!reply)
    return fail(errc::transaction_busy);
  switch (reply->error) {
  case error_code::none:
    return reply->number;
  case error_code::concurrent_transactions:
  case error_code::coordinator_load_in_progress:
  case error_code::coordinator_not_available:
  case error_code::not_coordinator:
    return fail(errc::transaction_busy);
  case error_code::producer_fenced:
  case error_code::invalid_producer_epoch:
    return fail(errc::fenced);
  case error_code::invalid_producer_id_mapping:
    return fail(errc::wrong_transaction);
  default:
    return fail(errc::not_in_transaction);
  }
}

} // namespace

bool joining_batches::add(const incoming_batch& batch, std::span<const byte_view> payload,
                          std::uint64_t now_ns, std::size_t limit) {
  if (bytes_ > 0 && bytes_ + batch.payload_bytes + overhead_bytes > std::min(limit, bytes_max))
    return false;
  held_batch held{.batch = batch, .deadline_ns = now_ns + wait_ns_max};
  held.payload.reserve(batch.payload_bytes);
  for (const auto piece : payload)
    held.payload.insert(held.payload.end(), piece.begin(), piece.end());
  bytes_ += held.payload.size() + overhead_bytes;
  const auto [which, is_new] = queues_.try_emplace({batch.log, batch.producer.producer});
  which->second.batches.push_back(std::move(held));
  if (is_new)
    schedule_call(which, now_ns);
  return true;
}

void joining_batches::pop() {
  auto& front = ready_.front()->second;
  bytes_ -= front.batches.front().payload.size() + overhead_bytes;
  front.batches.pop_front();
  front.pause_ns = 0;
  if (!front.batches.empty())
    return;
  queues_.erase(ready_.front());
  ready_.pop_front();
}

void joining_batches::ask_again(std::uint64_t now_ns) {
  schedule_call(ready_.front(), now_ns);
  ready_.pop_front();
}

void joining_batches::tick(std::uint64_t now_ns, std::vector<node_call>& calls) {
  while (due_ns() <= now_ns) {
    const auto which = queues_.find(due_.begin()->second);
    const auto& first = which->second.batches.front();
    if (now_ns >= first.deadline_ns || calls_.size() >= calls_max) {
      if (calls_.contains(which->second.cookie))
        late_calls_[which->first] = which->second.cookie;
      fail_queue(which, errc::transaction_busy);
      continue;
    }
    if (late_calls_.contains(which->first)) {
      schedule(which, first.deadline_ns);
      continue;
    }
    last_cookie_ += 2;
    which->second.cookie = last_cookie_;
    calls_.emplace(last_cookie_, which->first);
    calls.push_back(command_call(last_cookie_, wire::command::join_transaction,
                                 wire::to_bytes(join_request_of(first.batch))));
    schedule(which, first.deadline_ns);
  }
}

void joining_batches::answered(const node_answer& answer, std::uint64_t now_ns) {
  const auto call = calls_.extract(answer.cookie);
  if (call.empty())
    return;
  const auto which = queues_.find(call.mapped());
  if (const auto late = late_calls_.find(call.mapped());
      late != late_calls_.end() && late->second == answer.cookie) {
    late_calls_.erase(late);
    if (which != queues_.end() && which->second.due_ns)
      schedule(which, now_ns);
    return;
  }
  if (which == queues_.end() || which->second.cookie != answer.cookie)
    return;
  const auto number = joined_number_of(answer);
  if (!number && number.error().code == errc::transaction_busy)
    return schedule_call(which, now_ns);
  // The answer says nothing about batches of another epoch or another transactional id.
  const auto asked = join_request_of(which->second.batches.front().batch);
  for (auto& each : which->second.batches) {
    if (join_request_of(each.batch) != asked)
      break;
    if (number)
      each.number = *number;
    else
      each.refusal = number.error().code;
  }
  fence_ended(which->second);
  release(which);
}

void joining_batches::ended(const partition_producer& key, std::uint32_t number) {
  if (const auto which = queues_.find(key); which != queues_.end()) {
    which->second.ended = number;
    fence_ended(which->second);
  }
}

void joining_batches::fence_ended(queue& waiting) {
  if (!waiting.ended)
    return;
  for (auto& each : waiting.batches)
    if (each.number && !wire::is_later_transaction(*each.number, *waiting.ended))
      each.refusal = errc::fenced;
}

void joining_batches::fail_log(log_id log, errc why) {
  for (auto at = queues_.lower_bound({log, 0}); at != queues_.end() && at->first.log == log; ++at)
    fail_queue(at, why);
}

void joining_batches::schedule(queue_map::iterator which, std::uint64_t at_ns) {
  if (const auto before = std::exchange(which->second.due_ns, at_ns))
    due_.erase({*before, which->first});
  due_.emplace(at_ns, which->first);
}

void joining_batches::schedule_call(queue_map::iterator which, std::uint64_t now_ns) {
  auto& waiting = which->second;
  schedule(which, std::min(now_ns + waiting.pause_ns, waiting.batches.front().deadline_ns));
  waiting.pause_ns = std::clamp(2 * waiting.pause_ns, pause_ns_min, pause_ns_max);
}

void joining_batches::release(queue_map::iterator which) {
  which->second.cookie = 0;
  if (const auto before = std::exchange(which->second.due_ns, std::nullopt)) {
    due_.erase({*before, which->first});
    ready_.push_back(which);
  }
}

// The later batches fail with the first one, because they would leave a gap in the sequences.
void joining_batches::fail_queue(queue_map::iterator which, errc why) {
  for (auto& each : which->second.batches)
    each.refusal = why;
  release(which);
}

} // namespace lance::actors
