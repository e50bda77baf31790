// The part of shard_ingestion that takes transactional batches and markers. The producer table
// judges them, joining_batches keeps those that wait, and transaction_checks finds lost markers.
#include <algorithm>
#include <utility>

#include "actors/messages/replies.hpp"
#include "actors/shard/active_producers.hpp"
#include "actors/shard/shard_ingestion.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

bool shard_ingestion::take_transactional(log_slot& slot, const incoming_batch& batch,
                                         std::span<const byte_view> payload,
                                         const storage::moment& now) {
  // The sender has heard of the finished upgrade before this node, and retries.
  if (runtime::level_of(options_.formats) < runtime::transactions_level) {
    refuse(batch.from, batch.log, errc::transaction_busy);
    return true;
  }
  if (is_marker(batch.transaction))
    return append_marker(slot, batch, payload, now);
  const auto admitted = joining_.holds({batch.log, batch.producer.producer})
                            ? admission::needs_join
                            : append_in_transaction(slot, batch, payload, std::nullopt, now);
  const auto limit =
      options_.storage.producer_bytes_max / 16; // The limit is 1/128 of the node's memory.
  if (admitted == admission::needs_join &&
      !joining_.add(batch, payload, host_.clock().steady_ns(), limit))
    refuse(batch.from, batch.log, errc::transaction_busy);
  return admitted != admission::blocked;
}

shard_ingestion::admission shard_ingestion::append_in_transaction(
    log_slot& slot, incoming_batch batch, std::span<const byte_view> payload,
    std::optional<std::uint32_t> joined, const storage::moment& now) {
  if (slot.held) { // An earlier batch may have been refused, and its gap is not the producer's.
    refuse(batch.from, batch.log, errc::not_leader);
    return admission::done;
  }
  if (slot.refuses_clients) { // A return has begun to hold the log while the batch was joining.
    refuse(batch.from, batch.log, errc::forward_failed);
    return admission::done;
  }
  const auto judged = slot.appender.judge_transactional(
      batch.producer, joined, batch.transaction == transaction_part::joining, now.elapsed_ns);
  const partition_producer key{batch.log, batch.producer.producer};
  if (judged.verdict != storage::producer_verdict::fresh) {
    if (judged.verdict != storage::producer_verdict::duplicate)
      if (const auto row = slot.appender.producers().find(key.producer); row && row->marker)
        checks_.refused(key, {row->epoch, row->marker->number});
    answer_judged(slot, batch, judged);
    return admission::done;
  }
  if (stopped_) {
    refuse_for_full_disk(slot, batch);
    return admission::done;
  }
  if (judged.need == storage::transaction_need::check)
    checks_.check_now(key, host_.clock().steady_ns());
  // In the older protocol the next transaction has the same epoch. If the marker of an inherited
  // transaction is lost, only the coordinator can tell that this batch does not belong to it.
  if (judged.need != storage::transaction_need::nothing || (!joined && !checks_.has_joined(key)))
    return admission::needs_join;
  batch.producer.sequence =
      storage::sequence_in_transaction(judged.number, batch.producer.sequence);
  const auto place = slot.appender.next_number();
  if (!append(slot, batch, payload, now))
    return admission::blocked;
  if (joined && slot.appender.next_number() != place)
    checks_.joined(key, {batch.producer.epoch, judged.number}, host_.clock().steady_ns());
  return admission::done;
}

// A marker is appended also where no transaction is open, and passes the batches that wait: it
// fences a batch whose join is under way. A full disk does not stop it, because readers wait for
// it.
bool shard_ingestion::append_marker(log_slot& slot, incoming_batch batch,
                                    std::span<const byte_view> payload,
                                    const storage::moment& now) {
  const partition_producer key{batch.log, batch.producer.producer};
  const auto number = static_cast<std::uint32_t>(batch.transaction_key);
  const auto judged = slot.appender.judge_marker(key.producer, number);
  if (judged.verdict != storage::producer_verdict::fresh) {
    answer_judged(slot, batch, judged);
    return true;
  }
  // The outcome of a later transaction must not become that of one whose marker is lost.
  if (const auto open = slot.appender.producers().transaction_of(key.producer);
      open && open->number != number) {
    checks_.check_now(key, host_.clock().steady_ns());
    refuse(batch.from, batch.log, errc::transaction_busy);
    return true;
  }
  batch.producer.sequence = storage::sequence_in_transaction(
      number, batch.transaction == transaction_part::commit ? 1 : 0);
  const auto place = slot.appender.next_number();
  const bool is_taken = append(slot, batch, payload, now);
  if (slot.appender.next_number() != place) {
    checks_.ended(key);
    joining_.ended(key, number);
  }
  return is_taken;
}

void shard_ingestion::append_joined() {
  const auto now = storage::now_of(host_.clock());
  while (const auto* held = joining_.next()) {
    const auto& batch = held->batch;
    const byte_view payload{held->payload};
    auto admitted = admission::done;
    if (held->refusal) // forget() fails the batches of a log, so all others have their slot.
      refuse(batch.from, batch.log, *held->refusal);
    else if (blocked_)
      return;
    else
      admitted =
          append_in_transaction(logs_.at(batch.log.value), batch, {&payload, 1}, held->number, now);
    if (admitted == admission::done)
      joining_.pop();
    else if (admitted == admission::needs_join)
      joining_.ask_again(host_.clock().steady_ns());
  }
}

void shard_ingestion::watch_inherited(const log_slot& slot) {
  for (const auto& open : slot.appender.producers().transactions())
    checks_.inherited({slot.appender.log(), open.producer}, {open.epoch, open.number},
                      host_.clock().steady_ns());
}

void shard_ingestion::call_coordinators() {
  const auto& clock = host_.clock();
  if (const auto now_ns = clock.steady_ns(); calls_due_ns() <= now_ns) {
    node_calls calls{host_.address(), {}};
    joining_.tick(now_ns, calls.list);
    checks_.tick(now_ns, static_cast<std::int64_t>(clock.wall_ns() / ms_in_ns), calls.list);
    if (!calls.list.empty())
      host_.send(routes_.networks.back(), std::move(calls));
    append_joined(); // Batches may have waited for too long.
  }
  // A timer that expires too early is set again then, which keeps the lane's heap small.
  if (const auto due_ns = calls_due_ns(); due_ns < (deadline_ns == 0 ? never_ns : deadline_ns))
    host_.arm(*this, due_ns);
}

void shard_ingestion::take_answers(const node_answers& answers) {
  const auto now_ns = host_.clock().steady_ns();
  for (const auto& each : answers.list) {
    joining_.answered(each, now_ns);
    const auto missing = checks_.answered(each, now_ns);
    if (!missing)
      continue;
    if (const auto permit = missing_markers_.take(now_ns))
      runtime::log(runtime::log_level::info, "transaction_marker_recovered",
                   {{"log", missing->log.value},
                    {"producer", missing->marker.producer},
                    {"outcome", missing->marker.commit ? "commit" : "abort"},
                    {"suppressed", permit->held_back}});
  }
}

void shard_ingestion::describe_producers(const control_request& request) {
  const auto wanted = wire::from_bytes<wire::describe_producers_request>(request.payload);
  const auto log = wanted ? wanted->log : log_id{};
  control_reply reply;
  reply.to = request.from;
  if (const auto* slot = wanted ? finder_.find(log) : nullptr) {
    reply.code = wire::command::transaction_reply;
    reply.payload = wire::to_bytes(
        active_producers(slot->appender.producers(), storage::now_of(host_.clock())));
  } else {
    const auto absent = absent_.find(log.value);
    const auto why = absent == absent_.end() ? errc::topic_not_found : absent->second.why;
    const auto text = refusal_text(wanted ? why : errc::invalid_request, log.value);
    const auto bytes = as_bytes(text);
    reply.code = wire::command::error_response;
    reply.payload.assign(bytes.begin(), bytes.end());
  }
  host_.send(routes_.networks[request.from.network], std::move(reply));
}

} // namespace lance::actors
