#include "actors/shard/shard_ingestion.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/control_messages.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/shard/acks.hpp"
#include "actors/shard/record_count.hpp"
#include "cluster/mirror/mirror_frames.hpp"
#include "cluster/replica/control_entry.hpp"
#include "cluster/transactions/ending_entries.hpp"
#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::histogram;

namespace {

// Nothing: the batch cannot have so many. Those of a record batch were counted by the node that
// received it.
std::optional<std::uint32_t> records_of(const incoming_batch& batch,
                                        std::span<const byte_view> payload) {
  if (batch.control)
    return 0;
  if (batch.record_batch || batch.mirrored)
    return batch.record_count > 0 ? std::optional{batch.record_count} : std::nullopt;
  return count_to_store(payload, batch.record_count, batch.count_promised);
}

// The payload is a record batch, whose head ends with the number of its records.
std::uint32_t records_in_batch(std::span<const byte_view> payload) noexcept {
  std::uint32_t last_four = 0;
  auto left = wire::kafka::batch_head_bytes;
  for (const auto piece : payload) {
    const auto some = piece.first(std::min(left, piece.size()));
    for (const auto each : some.last(std::min(some.size(), sizeof last_four)))
      last_four = last_four << 8U | std::to_integer<std::uint32_t>(each);
    left -= some.size();
  }
  return last_four;
}

std::uint16_t flags_of(const incoming_batch& batch) noexcept {
  using namespace storage::batch_flag;
  if (batch.transaction != transaction_part::none)
    return static_cast<std::uint16_t>(record_batch | transactional |
                                      (is_marker(batch.transaction) ? marker : counts_records));
  return static_cast<std::uint16_t>(
      (batch.control ? control : 0) | (batch.source_compressed ? source_compressed : 0) |
      (batch.record_batch ? record_batch : 0) | (batch.sparse ? sparse : 0) |
      (batch.producer.records > 0 ? counts_records : 0));
}

} // namespace

shard_ingestion::shard_ingestion(shard_host& host, const ingestion_options& options,
                                 ingestion_memory& memory, runtime::metric_set& metrics)
    : host_(host), options_(options), memory_(memory), metrics_(metrics), arena_(*memory.chunks),
      refusals_(memory.outcome_messages) {}

// Buffers and messages may come back after their user has gone.
shard_ingestion::~shard_ingestion() {
  memory_.chunks->on_return(nullptr, nullptr);
  memory_.sealed_messages.on_return(nullptr, nullptr);
  memory_.outcome_messages.on_return(nullptr, nullptr);
}

caf::behavior shard_ingestion::start() {
  memory_.chunks->on_return(&shard_ingestion::feed, this);
  memory_.sealed_messages.on_return(&shard_ingestion::feed, this);
  memory_.outcome_messages.on_return(&shard_ingestion::feed, this);
  return {
      // CAF tries the handlers in turn, so the handler of batches comes first.
      [this](runtime::message_ref<frames>& message) { waiting_.push(std::move(message)); },
      [this](shard_routes& routes) { routes_ = std::move(routes); },
      [this](append_entry& entry) { entries_.push_back(std::move(entry)); },
      [this](const node_answers& answers) { take_answers(answers); },
      [this](const log_absent& what) { absent_[what.log.value] = {what.why}; },
      [this](const begin_leading& led) {
        blocked_ = false;
        const auto log = led.start->log;
        absent_.erase(log.value);
        forget(log.value, led.alone ? errc::log_opening : errc::not_leader);
        auto& slot = logs_
                         .try_emplace(log.value, *led.start, options_.storage, *memory_.chunks,
                                      storage::stamp_identity{
                                          options_.node, static_cast<std::uint8_t>(options_.shard)},
                                      arena_)
                         .first->second;
        slot.appender.set_term(led.in_term);
        slot.led_in = led.in_term;
        slot.alone = led.alone;
        follow_mirror_row(slot);
      },
      [this](const mirrors_seen& what) { see_mirrors(what); },
      [this](const appended& what) { take_commit(what); },
      [this](const leadership_confirmed& what) {
        mirrors_.requests.confirmed(what.log, what.cookie, what.leads);
      },
      [this](const leads_alone& what) {
        if (const auto found = logs_.find(what.log.value);
            found != logs_.end() && found->second.led_in == what.in_term)
          found->second.alone = what.alone;
      },
      [this](append_control& what) { controls_.push_back(std::move(what)); },
      [this](const hold_producers& what) {
        const auto found = logs_.find(what.log.value);
        if (found == logs_.end() || found->second.led_in != what.in_term)
          return;
        found->second.held = found->second.held_owed = what.held;
        touch(found->second);
        blocked_ = false;
      },
      [this](const end_leading& what) {
        blocked_ = false;
        const auto found = logs_.find(what.log.value);
        if (found == logs_.end() || found->second.led_in != what.in_term)
          return; // it was deleted: then there is none
        forget(what.log.value, what.why);
        absent_[what.log.value] = {what.why};
      },
      [this](const log_grant& granted) {
        if (auto found = logs_.find(granted.log.value); found != logs_.end())
          found->second.appender.set_grant(granted.grant);
        blocked_ = false;
      },
      [this](const disk_changed& what) {
        stopped_ = what.level == storage::disk_level::stop_writes;
        blocked_ = false;
      },
      [this](const control_request& request) {
        if (request.code == wire::command::mirror_log)
          take_mirror_request(request);
        else
          describe_producers(request);
      },
      [this](const shard_idle&) { make_room(); },
      [this](const enforce_retention&) {
        auto rows_left =
            storage::producer_table::rows_to_search(options_.storage.producer_bytes_max);
        const auto now_ns = host_.clock().steady_ns();
        for (auto& [id, slot] : logs_)
          slot.appender.forget_silent_producers(now_ns, rows_left,
                                                storage::producer_table::keep_ns);
      },
      [this](const expire_producers& what) {
        auto rows_left = storage::producer_table::rows_per_round;
        const auto now_ns = host_.clock().steady_ns();
        for (const auto& [log, expiration_ns] : what.logs)
          if (const auto found = logs_.find(log.value); found != logs_.end())
            found->second.appender.forget_silent_producers(now_ns, rows_left, expiration_ns);
      },
      [this](const end_segment& wanted) {
        auto found = logs_.find(wanted.log.value);
        if (found == logs_.end())
          return;
        auto& slot = found->second;
        const auto ended = slot.appender.end_segment();
        if (!ended)
          return;
        slot.ended = ended;
        touch(slot);
      },
      [this](delete_log& gone) {
        blocked_ = false; // what waits at the front may have waited for this log
        seal();           // what was appended is answered by the storage actor
        forget(gone.log.value, errc::topic_not_found);
        absent_.erase(gone.log.value);
        mirrors_.logs.erase(gone.log);
        host_.send(routes_.storage, std::move(gone));
      },
      // The lease takes the way of the deletions, so that it overtakes none of them.
      [this](const tables_lease& lease) { host_.send(routes_.storage, lease); },
  };
}

// Batches that could not be handed on are refused.
void shard_ingestion::forget(std::uint32_t log, errc why) {
  auto found = logs_.find(log);
  if (found == logs_.end())
    return;
  auto& slot = found->second;
  while (!slot.acks.empty())
    for (auto run = slot.acks.pop(); run.batches > 0; --run.batches, ++run.to.ticket)
      refuse(run.to, log_id{log}, why);
  joining_.fail_log(log_id{log}, why);
  checks_.forget_log(log_id{log});
  forget_mirrored(slot, why);
  std::erase(touched_, &slot);
  if (slot.holds_buffer)
    std::erase(buffer_holders_, &slot);
  finder_.erase(log_id{log});
}

void shard_ingestion::drop_addresses() {
  routes_ = {};
}

void shard_ingestion::feed(void* self) {
  auto* half = static_cast<shard_ingestion*>(self);
  half->fed_.exchange(true, std::memory_order_release);
  half->host_.notify();
}

void shard_ingestion::run_turn(bool fed) {
  if (fed)
    blocked_ = false;
  append_controls();
  append_entries();
  if (joining_.next() != nullptr)
    append_joined();
  append_waiting();
  if (calls_due_ns() != never_ns)
    call_coordinators();
  if (!mirrors_.requests.empty())
    answer_mirror_requests();
  seal();
  refusals_.send(routes_.networks, 0, host_.unit());
}

bool shard_ingestion::append_entries() {
  while (!blocked_ && !entries_.empty()) {
    auto& entry = entries_.front();
    incoming_batch batch;
    batch.from = {.network = reply_address::internal, .ticket = entry.cookie};
    batch.log = entry.log;
    batch.record_count = 1;
    batch.count_promised = true;
    batch.piece_count = 1;
    batch.payload_bytes = static_cast<std::uint32_t>(entry.payload.size());
    batch.payload_crc = wire::checksum(batch.kind, entry.payload);
    const byte_view piece{entry.payload};
    if (append({&batch, 1}, {&piece, 1}, 0, storage::now_of(host_.clock())) == 0)
      return false;
    entries_.pop_front();
  }
  return true;
}

// What a group writes for itself goes before what waits: leadership may depend on it.
bool shard_ingestion::append_controls() {
  while (!blocked_ && !controls_.empty()) {
    const auto& what = controls_.front();
    const auto found = logs_.find(what.log.value);
    if (found != logs_.end() && found->second.led_in == what.in_term) {
      const auto payload = cluster::encode(what.what);
      incoming_batch batch;
      batch.from = {.network = reply_address::nobody};
      batch.log = what.log;
      batch.control = true;
      batch.producer.sequence = what.what.deletes_before.value_or(record_number{}).value;
      batch.piece_count = 1;
      batch.payload_bytes = static_cast<std::uint32_t>(payload.size());
      batch.payload_crc = wire::checksum(batch.kind, payload);
      const byte_view piece{payload};
      if (append({&batch, 1}, {&piece, 1}, 0, storage::now_of(host_.clock())) == 0)
        return false;
    }
    controls_.pop_front();
  }
  return true;
}

bool shard_ingestion::append_waiting() {
  while (!blocked_ && !waiting_.empty()) {
    auto& message = *waiting_.front();
    const auto now = storage::now_of(host_.clock());
    while (message.taken < message.batches.size()) {
      const auto left = std::span<const incoming_batch>{message.batches}.subspan(message.taken);
      const auto end = std::ranges::find_if(
          left, [&](const incoming_batch& each) { return each.log != left.front().log; });
      const auto run = left.first(static_cast<std::size_t>(end - left.begin()));
      runtime::prefetch_ahead(run.size() - 1, left.size(), [&](std::size_t at) {
        const auto* slot = finder_.find(left[at].log);
        return slot != nullptr ? &slot->memory : nullptr;
      });
      const auto finished = append(run, message.pieces, message.received_ns, now);
      message.taken += finished;
      if (finished < run.size())
        return false;
    }
    waiting_.pop();
  }
  return true;
}

std::size_t shard_ingestion::append(std::span<const incoming_batch> run,
                                    std::span<const byte_view> pieces, std::uint64_t received_ns,
                                    const storage::moment& now) {
  auto* const found = finder_.find(run.front().log);
  if (found == nullptr) {
    refuse_absent(run);
    return run.size();
  }
  auto& slot = *found;
  slot.received_ns = received_ns;
  for (std::size_t i = 0; i < run.size(); ++i) {
    const auto& batch = run[i];
    const auto payload = pieces.subspan(batch.first_piece, batch.piece_count);
    // Raft's own control batches pass, but the deletions of clients do not.
    if (slot.refuses_clients && !batch.mirrored && (!batch.control || batch.producer.sequence != 0))
      refuse(batch.from, batch.log, errc::forward_failed);
    else if (batch.mirrored && !is_open_for_mirror(slot))
      refuse(batch.from, batch.log, errc::fenced);
    else if (batch.transaction == transaction_part::none
                 ? !append(slot, batch, payload, now)
                 : !take_transactional(slot, batch, payload, now))
      return i;
  }
  return run.size();
}

void shard_ingestion::refuse_absent(std::span<const incoming_batch> run) {
  const auto why = why_absent(run.front().log);
  for (const auto& batch : run)
    refuse(batch.from, batch.log, why);
}

// A log that is still to be opened gets its turn earlier.
errc shard_ingestion::why_absent(log_id log) {
  const auto absent = absent_.find(log.value);
  if (absent == absent_.end())
    return errc::topic_not_found;
  if (absent->second.why == errc::log_opening && !std::exchange(absent->second.asked_for, true))
    host_.send(routes_.storage, log_wanted{log});
  return absent->second.why;
}

bool shard_ingestion::append(log_slot& slot, const incoming_batch& batch,
                             std::span<const byte_view> payload, const storage::moment& now) {
  if (slot.held && !batch.control) {
    refuse(batch.from, batch.log, errc::not_leader);
    return true;
  }
  const auto records = records_of(batch, payload);
  if (!records) {
    refuse(batch.from, batch.log, errc::invalid_request);
    return true;
  }
  const bool in_transaction =
      batch.transaction != transaction_part::none; // The caller has judged it.
  std::uint64_t jump = 0;
  if (batch.producer.producer != 0 && !in_transaction && judge(slot, batch, now, jump))
    return true;
  if (stopped_ && batch.from.network < reply_address::nobody && !in_transaction) {
    refuse_for_full_disk(slot, batch);
    return true;
  }
  // record 4/9: stamped, and copied once into the image of the segment
  storage::append_request request;
  request.payload = payload;
  request.payload_crc = batch.payload_crc;
  request.payload_sum = batch.kind;
  request.record_count = *records;
  request.flags = flags_of(batch);
  request.record_time_ms = batch.record_time_ms;
  request.producer_id = batch.producer.producer;
  request.producer_epoch = batch.producer.epoch;
  request.producer_sequence = batch.producer.sequence;
  request.wall_ns = now.wall_ns;
  request.elapsed_ns = now.elapsed_ns;
  request.formats = runtime::level_of(options_.formats);
  if (slot.appender.state() == storage::log_state::no_space)
    request.urgent =
        batch.control || (is_group_log(batch.log) && cluster::ends_transaction(payload.front()));
  const auto append_now = [&] {
    return batch.mirrored
               ? cluster::mirror::append_mirrored(slot.appender, request,
                                                  static_cast<std::int64_t>(batch.transaction_key))
               : slot.appender.append(request);
  };
  auto sealed_at = append_now();
  if (!sealed_at && sealed_at.error().code == errc::exhausted) {
    // Either the last runs are not collected, or the pool is dry, or a grant is under way.
    seal();
    make_room();
    sealed_at = append_now();
  }
  if (!sealed_at) {
    if (sealed_at.error().code == errc::exhausted) {
      blocked_ = true;
      metrics_.add(counter::pool_exhausted);
      return false;
    }
    auto why = sealed_at.error().code;
    if (why == errc::read_only && !slot.alone)
      why = errc::not_leader;
    else if (why == errc::read_only && slot.appender.state() == storage::log_state::fenced)
      why = errc::log_fenced;
    refuse(batch.from, batch.log, why);
    return true;
  }
  if (batch.from.network != reply_address::nobody) {
    const auto& header = sealed_at->header;
    const pending_ack ack{batch.from,
                          header.number,
                          0,
                          header.first_record,
                          1,
                          *records,
                          in_transaction || batch.mirrored};
    if (!batch.in_runs || slot.acks.empty() || !extend(slot.acks.back(), ack))
      slot.acks.push(ack);
  }
  note_appended(slot);
  if (jump != 0)
    report_jump(batch, jump);
  if (batch.from.network != reply_address::internal && !batch.control) {
    // The record numbers of a mirror's gap are no records, and may be billions.
    metrics_.add(counter::records_ingested, batch.mirrored ? records_in_batch(payload) : *records);
    metrics_.add(counter::bytes_ingested, batch.payload_bytes);
  }
  return true;
}

bool shard_ingestion::judge(log_slot& slot, const incoming_batch& batch, const storage::moment& now,
                            std::uint64_t& jump) {
  auto judged =
      slot.appender.judge(batch.producer, now.elapsed_ns, runtime::level_of(options_.formats));
  if (judged.verdict == storage::producer_verdict::gap)
    jump = judge_mirrored_gap(slot, batch, judged);
  if (judged.verdict != storage::producer_verdict::fresh && jump == 0) {
    answer_judged(slot, batch, judged);
    return true;
  }
  const auto& known = slot.appender.producers();
  if (!known.has_open_transactions() || !known.transaction_of(batch.producer.producer))
    return false;
  refuse(batch.from, batch.log, errc::transaction_open);
  return true;
}

void shard_ingestion::answer_judged(log_slot& slot, const incoming_batch& batch,
                                    const storage::producer_judgement& judged) {
  using storage::producer_verdict;
  LANCE_CHECK(judged.verdict != producer_verdict::fresh, batch.log.value);
  errc why{};
  switch (judged.verdict) {
  case producer_verdict::fresh:
  case producer_verdict::duplicate:
    metrics_.add(counter::producer_duplicates);
    slot.acks.push({.to = batch.from,
                    .batch = judged.newest,
                    .first_record = judged.first_record,
                    .needs_commit = batch.transaction != transaction_part::none});
    touch(slot);
    return;
  case producer_verdict::gap:
    why = errc::out_of_sequence;
    break;
  case producer_verdict::stale:
    why = errc::fenced;
    break;
  case producer_verdict::unknown:
    why = errc::unknown_producer;
    break;
  case producer_verdict::no_room:
    why = errc::throttled;
    if (const auto told = full_lines_.take(host_.clock().steady_ns()))
      runtime::log(runtime::log_level::warning, "producer_refused",
                   {{"log", batch.log.value},
                    {"bytes", storage::producer_table::bytes_of_all()},
                    {"limit", options_.storage.producer_bytes_max},
                    {"remedy", "reuse producers, or give the node more memory (node.memory_bytes); "
                               "a producer is forgotten after an hour of silence, and lnc cluster "
                               "health says how to shorten that"},
                    {"suppressed", told->held_back}});
    break;
  }
  metrics_.add(counter::producer_refusals);
  refuse(batch.from, batch.log, why);
}

// Where there are other replicas, one of them leads soon whose disk takes it.
void shard_ingestion::refuse_for_full_disk(const log_slot& slot, const incoming_batch& batch) {
  refuse(batch.from, batch.log, slot.alone ? errc::read_only : errc::not_leader);
}

void shard_ingestion::touch(log_slot& slot) {
  if (!std::exchange(slot.touched, true))
    touched_.push_back(&slot);
}

void shard_ingestion::note_appended(log_slot& slot) {
  touch(slot);
  if (slot.appender.holds_buffer() && !std::exchange(slot.holds_buffer, true))
    buffer_holders_.push_back(&slot);
}

void shard_ingestion::make_room() {
  arena_.release();
  for (auto* slot : buffer_holders_) {
    slot->appender.release_idle();
    slot->holds_buffer = false;
  }
  buffer_holders_.clear();
}

void shard_ingestion::seal() {
  runtime::message_ref<sealed> message;
  std::size_t kept = 0;
  for (auto* slot : touched_) {
    if (!seal(*slot, message))
      touched_[kept++] = slot; // no message was to be had: tried again when one is back
    if (touched_.size() >= runtime::prefetch_from_objects && slot->memory.needs_renewal())
      slot->list_memory();
  }
  touched_.resize(kept);
  hand_on(message);
}

bool shard_ingestion::seal(log_slot& slot, runtime::message_ref<sealed>& message) {
  const auto log = slot.appender.log();
  for (;;) {
    if (!have_room(message))
      return false;
    auto& run = message->next_run();
    if (!slot.appender.collect(run))
      break;
    take_below(slot.acks, batch_number{run.batches.back().header.number.value + 1},
               [&](const pending_ack& ack) { message->add_ack(ack); });
    message->add_run(slot.led_in);
    if (slot.received_ns != 0)
      metrics_.observe(histogram::stage_queue,
                       message->sealed_ns - std::min(message->sealed_ns, slot.received_ns));
  }
  if (!slot.acks.empty()) { // These producers have repeated batches of earlier runs.
    message->next_run().log = log;
    while (!slot.acks.empty())
      message->add_ack(slot.acks.pop());
    message->add_run(slot.led_in);
  }
  slot.touched = false;
  // The storage actor must get the log's last run before it hears that no run follows.
  if (slot.ended || slot.held_owed)
    hand_on(message);
  if (slot.ended)
    host_.send(routes_.storage, segment_ended{log, *std::exchange(slot.ended, {}), slot.led_in});
  if (std::exchange(slot.held_owed, false))
    host_.send(routes_.storage, producers_held{log, slot.led_in});
  return true;
}

bool shard_ingestion::have_room(runtime::message_ref<sealed>& message) {
  if (message && !message->full())
    return true;
  hand_on(message);
  message = memory_.sealed_messages.take();
  if (message)
    message->sealed_ns = host_.clock().steady_ns();
  return static_cast<bool>(message);
}

void shard_ingestion::hand_on(runtime::message_ref<sealed>& message) {
  // record 5/9: sealed batches go on as owned buffers
  if (message && !message->parts().empty())
    memory_.sealed_messages.send(routes_.storage, std::exchange(message, {}), host_.unit());
}

void shard_ingestion::refuse(const reply_address& to, log_id log, errc why) {
  if (to.network == reply_address::nobody) { // the control batch that append_controls() has in hand
    if (!controls_.empty() && controls_.front().log == log)
      host_.send(routes_.storage,
                 control_refused{log, controls_.front().in_term,
                                 controls_.front().what.deletes_before.has_value()});
    return;
  }
  if (to.network == reply_address::shard) // forget_mirrored() fails the request that waits.
    return;
  if (to.network == reply_address::internal) {
    host_.send(is_group_log(log) ? routes_.groups : routes_.metadata,
               appended{log, to.ticket, batch_number{}, false, why});
    return;
  }
  metrics_.add(why == errc::read_only || why == errc::log_fenced ? counter::errors_io
                                                                 : counter::errors_protocol);
  refusals_.add(to, {.done = false, .refusal = why, .log = log});
}

} // namespace lance::actors
