// The part of session that serves produce requests. Each partition's batch is validated and sent to
// its log as soon as it has arrived, so that the session never buffers a whole request.
#include <algorithm>
#include <utility>

#include "actors/kafka/cluster_state.hpp"
#include "actors/kafka/epochs.hpp"
#include "actors/kafka/session.hpp"
#include "actors/kafka/stale_tables.hpp"
#include "actors/kafka/transactional_ids.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "actors/net/batch_timestamps.hpp"
#include "runtime/released_formats.hpp"
#include "wire/frame.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::actors::kafka {

namespace {

constexpr std::string_view batch_too_large =
    "the batch is larger than the topic's max.message.bytes or the node's network.max_frame_bytes";

/// Clients know TRANSACTION_ABORTABLE from this version of Produce on.
constexpr std::int16_t produce_abortable_version = 11;
/// From this version on, a batch adds its partition to its transaction (KIP-890).
constexpr std::int16_t produce_joining_version = 12;

constexpr wire::kafka::refusal transactional_id_too_long{
    error_code::invalid_producer_id_mapping, "a transactional id has at most 32,767 bytes"};

// Clients send a batch again after these errors, with the same sequence number.
bool is_retried(error_code error) noexcept {
  return error == error_code::not_leader_or_follower || error == error_code::request_timed_out ||
         error == error_code::kafka_storage_error || error == error_code::not_enough_replicas ||
         error == error_code::unknown_topic_or_partition;
}

batch_order::batch order_of(const produce_calls::call& call,
                            const produce_calls::partition& batch) noexcept {
  return {call.topics[batch.topic], batch.index,    batch.producer,
          batch.producer_epoch,     batch.is_first, call.ticket};
}

} // namespace

task<> session::produce() {
  const bool flexible = head_.version >= api_->flexible;
  while (!connection_.has_credit(calls_.bytes()) || connection_.replies().awaits_body())
    co_await input_.again();
  connection_.begin_request(connection_.now_ns());

  const auto id_bytes = co_await input_.length(flexible, sizeof(std::int16_t));
  std::string transactional_id; // An id that is too long is left empty.
  const auto id_size = id_bytes < 0 ? std::size_t{0} : static_cast<std::size_t>(id_bytes);
  if (id_size > long_transactional_id_bytes_max) {
    co_await input_.skip(id_size);
  } else {
    while (transactional_id.size() < id_size) {
      const std::size_t piece_size =
          std::min(id_size - transactional_id.size(), wire::transactional_id_bytes_max);
      const auto piece = co_await input_.bytes(piece_size);
      transactional_id += as_text(piece);
    }
  }
  const auto acks = wire::kafka::load_be<std::int16_t>((co_await input_.bytes(2)).data());
  const bool known_acks = acks >= -1 && acks <= 1; // all of them wait for what the topic promises
  co_await input_.skip(4); // how long it would wait: a batch is durable, or its outcome is unknown

  const auto ticket =
      connection_.replies().open({.kind = reply_kind::ack, .began_ns = connection_.request_ns()});
  auto& call = calls_.begin(ticket);
  call.began_ns = connection_.request_ns();
  call.version = head_.version;
  call.correlation = head_.correlation;
  call.wants_answer = acks != 0;
  if (!transactional_id.empty())
    admit_transaction(call, transactional_id);
  else if (id_bytes > 0)
    call.transaction_refusal = transactional_id_too_long;

  const auto topics = co_await input_.length(flexible, sizeof(std::int32_t));
  for (std::int64_t i = 0; i < topics; ++i) {
    const auto name_bytes = co_await input_.length(flexible, sizeof(std::int16_t));
    if (name_bytes > static_cast<std::int64_t>(wire::topic_name_bytes_max) ||
        call.topics.size() == produce_calls::partitions_max ||
        call.bytes > produce_calls::call_bytes_max)
      co_await end("a topic name is too long, or there are too many topics");
    const auto name =
        co_await input_.bytes(name_bytes < 0 ? 0 : static_cast<std::size_t>(name_bytes));
    calls_.add_topic(call, as_text(name));
    const auto forbidden = topic_refusal(as_text(name));
    if (connection_.spend(name.size()))
      co_await input_.again();
    const auto partitions = co_await input_.length(flexible, sizeof(std::int32_t));
    std::optional<topic_id> topic_number;
    for (std::int64_t j = 0; j < partitions; ++j) {
      const auto index = wire::kafka::load_be<std::int32_t>((co_await input_.bytes(4)).data());
      const auto records = co_await input_.length(flexible, sizeof(std::int32_t));
      const auto bytes = records < 0 ? std::size_t{0} : static_cast<std::size_t>(records);
      if (call.partitions.size() == produce_calls::partitions_max)
        co_await end("the request has too many partitions");
      const auto number = calls_.add_partition(call, index);
      std::size_t work = 0;

      // The topic may be made, deleted or replaced whenever this coroutine waits.
      const auto known = host_.view();
      const auto* topic = topic_number ? known.topics.find(*topic_number) : nullptr;
      if (topic == nullptr) {
        topic_number = known.topics.find(std::string_view{call.topics.back()});
        topic = topic_number ? known.topics.find(*topic_number) : nullptr;
      }
      const auto log = topic != nullptr && index >= 0 && index < std::ssize(topic->logs)
                           ? std::optional{topic->logs[static_cast<std::size_t>(index)]}
                           : std::nullopt;
      const auto rules = topic != nullptr ? topic->rules : batch_rules{};
      out_ = {};
      out_.number = number;
      auto fault = !known_acks                     ? error_code::invalid_required_acks
                   : forbidden != error_code::none ? forbidden
                   : !log                          ? code_of_missing(host_.view().tables)
                                                   : error_code::none;
      while (fault == error_code::none && !admit_batch(call, *log, bytes, rules, fault))
        co_await input_.again();
      if (fault != error_code::none) {
        auto unread = bytes;
        if (is_retried(fault) && unread >= wire::kafka::batch_head_bytes) {
          const auto head = co_await input_.bytes(wire::kafka::batch_head_bytes);
          call.partitions.back().note_producer(wire::kafka::read_batch_head(head.data()));
          unread -= wire::kafka::batch_head_bytes;
        }
        co_await input_.skip(unread);
        complete_partition(number, fault, -1,
                           fault == error_code::message_too_large ? batch_too_large
                           : out_.awaits_mirror                   ? mirror_takes_no_batch
                                                                  : "");
      } else {
        co_await input_.payload(bytes);
        call.partitions.back().log = *log;
        if (const auto why = validate_batch(call.partitions.back(), bytes, rules)) {
          complete_partition(number, why->code, -1, why->why);
          work = clock_check_bytes; // how far it was decompressed is not known
        } else {
          while (!keep_order(call))
            co_await input_.again();
          while (call.partitions.back().is_admitted && !route_batch())
            co_await input_.again();
          work = bytes + out_.growth;
        }
        input_.release();
      }
      if (connection_.spend(work))
        co_await input_.again();
      if (flexible)
        co_await read_tags();
    }
    if (flexible)
      co_await read_tags();
  }
  if (flexible)
    co_await read_tags();
  co_await input_.skip(input_.left());
  call.whole = true;
  answer_if_done(call);
}

void session::admit_transaction(produce_calls::call& call, std::string_view id) {
  const auto& right = cluster::rights::write_transaction;
  const auto verdict = rights().check(right, id);
  if (verdict == permission::not_yet) {
    call.transaction_refusal = {error_code::not_leader_or_follower};
  } else if (verdict != permission::allowed) {
    audit_refusal("Produce", right, id, verdict);
    call.transaction_refusal = {error_code::transactional_id_authorization_failed};
  } else if (!has_transactions()) {
    call.transaction_refusal = {
        code_of_missing(host_.view().tables, error_code::not_leader_or_follower,
                        error_code::unsupported_for_message_format),
        "transactions need a finished upgrade: lnc cluster upgrade --finish"};
  } else { // The coordinator refuses the hash of an id that it has not taken.
    call.transaction_refusal = {};
    transactional_id_ = client_text(id);
    call.transactional_id_hash = id.size() <= wire::transactional_id_bytes_max
                                     ? wire::transactional_id_hash(id)
                                     : wire::transactional_id_hash(stored_transactional_id(id));
  }
}

// Clients learn of a new leader from NOT_LEADER_OR_FOLLOWER. A batch is forwarded only where that
// cannot work: the client gets no response, or Metadata gives it no other address for the leader.
bool session::sends_to_leader(produce_calls::call& call, log_id log) {
  if (!call.wants_answer || stands_alone())
    return false;
  const auto seen = host_.view();
  const auto leader = find_leader(seen, log);
  const auto node =
      std::ranges::find(seen.nodes.list, leader.node.value_or(seen.self), &nodes_seen::node::id);
  if (node == seen.nodes.list.end() || !node->reports_leaders)
    return false;
  const auto here = address_of(seen.self);
  const auto there = address_of(node->id);
  if (there.host.empty() || (there.host == here.host && there.port == here.port))
    return false;
  calls_.name_leader(call, {node->id, std::string{there.host}, there.port, node->rack},
                     epoch_of(seen.topics, log, leader.in_term));
  return true;
}

bool session::find_route(log_id log, error_code& fault) {
  if (run_ && run_->log == log)
    return true;
  run_.reset();
  const auto route = host_.route(connection_, log);
  if (route.refusal) {
    fault = wire::kafka::code_of_batch(*route.refusal);
    return true;
  }
  if (forwarded_.would_be_overtaken(log.value, route.way))
    return false; // the answer that is awaited looks at it again
  run_ = {log, route};
  return true;
}

// Permission, size and quota are judged by the batch's length alone, before its bytes are gathered
// or decompressed.
bool session::admit_batch(produce_calls::call& call, log_id log, std::size_t bytes,
                          const batch_rules& rules, error_code& fault) {
  if (!find_route(log, fault))
    return false;
  if (fault == error_code::none && run_->route.way.at == place::node && sends_to_leader(call, log))
    fault = error_code::not_leader_or_follower;
  if (fault == error_code::none && !choose_mirror_way(log, fault))
    return false;
  if (fault == error_code::none &&
      (bytes > rules.bytes_max || bytes > connection_.client.payload_limit))
    fault = error_code::message_too_large;
  if (fault != error_code::none || !run_->route.has_quota)
    return true;
  call.has_quota = out_.has_quota = true;
  auto header = wire::ingest_header(log, 0, 0, 1);
  header.payload_length = static_cast<std::uint32_t>(bytes);
  const auto wait_ns = host_.quota_wait(connection_, {header, sums, {}});
  if (wait_ns == 0)
    return true;
  if (host_.hold_unread_batch(connection_, wait_ns, call.wants_answer))
    return false;
  if (call.wants_answer)
    fault = wire::kafka::code_of_batch(errc::throttled);
  else // with acks=0 a refusal would lose the records unnoticed
    host_.count_produced(connection_, log, bytes);
  return true;
}

// Validates the record batch, and builds the LWP header with which it goes to a shard or to another
// node.
std::optional<wire::kafka::refusal> session::validate_batch(produce_calls::partition& partition,
                                                            std::size_t bytes,
                                                            const batch_rules& rules) {
  const auto log = partition.log;
  const bool needs_keys = rules.needs_keys;
  auto judged = host_.judge_records(input_.pieces(),
                                    tools_->chosen.count_records || needs_keys || out_.has_quota);
  if (!judged)
    return judged.error();
  if (judged->head.control || judged->head.is_blank())
    return wire::kafka::refusal{error_code::invalid_record,
                                judged->head.control ? "clients may not write control records"
                                                     : "the record batch has no records"};
  if (judged->head.has_gaps())
    return wire::kafka::refusal{error_code::invalid_record,
                                "the record batch counts other records than it has offsets for"};
  if (judged->concatenated &&
      runtime::level_of(tools_->chosen.formats) < runtime::concatenated_streams_level)
    return wire::kafka::refusal{error_code::invalid_record,
                                "records in several compressed streams need a finished upgrade: "
                                "lnc cluster upgrade --finish"};
  out_.growth = judged->growth(bytes);
  if (out_.has_quota && out_.growth > 0)
    host_.count_produced(connection_, log, out_.growth);
  if (needs_keys && judged->keyless) {
    auto& call = calls_.of(out_.number);
    std::vector<std::byte> joined;
    wire::kafka::record_reader reader{judged->head, judged->join_records(joined)};
    for (std::int32_t at = 0; const auto record = reader.next(); ++at)
      if (!record->key && !calls_.add_faulty(call, at))
        break;
    return wire::kafka::refusal{error_code::invalid_record,
                                "records of a compacted topic need keys"};
  }
  // The source applies its own rules for times, and refuses a batch that has a broker's time.
  wire::kafka::judged<std::int64_t> append_time{-1};
  if (!out_.to_source)
    append_time =
        apply_timestamp_rules(rules.timestamps, tools_->chosen.formats, input_.pieces(), *judged);
  if (!append_time) {
    for (const auto at : records_out_of_time(rules.timestamps, *judged, produce_calls::faulty_max))
      if (!calls_.add_faulty(calls_.of(out_.number), at))
        break;
    return append_time.error();
  }
  partition.note_producer(judged->head);
  if (*append_time >= 0)
    partition.append_time_ms = *append_time;
  auto& header = out_.header;
  header = wire::ingest_header(log, 0, 0, static_cast<std::uint32_t>(judged->head.records));
  header.flags |= wire::flag::place;
  header.format = wire::payload_format::produced_batch;
  header.payload_length = static_cast<std::uint32_t>(bytes);
  header.payload_crc = judged->payload_crc;
  out_.transactional = judged->head.transactional;
  if (judged->head.transactional) {
    const auto& call = calls_.of(out_.number);
    if (call.transaction_refusal.code != error_code::none)
      return call.transaction_refusal;
    header.batch_id = call.transactional_id_hash;
    if (call.version >= produce_joining_version) {
      header.format = wire::payload_format::joining_batch;
      // Each such transaction begins with sequence 0, and the log takes no other batch first. So
      // the next batches need not wait for the outcome of this one.
      partition.is_first = false;
    }
  }
  out_.batch = batch_of(header, sums, {}, connection_.address(out_.number));
  take_record_batch(out_.batch, header.format, judged->head);
  return std::nullopt;
}

bool session::keep_order(produce_calls::call& call) {
  auto& batch = call.partitions.back();
  const auto verdict = batch.is_first || (batch.producer >= 0 && !order_.empty())
                           ? order_.admit(order_of(call, batch))
                           : batch_order::verdict::send;
  batch.is_admitted = verdict == batch_order::verdict::send;
  if (verdict == batch_order::verdict::reject)
    complete_partition(out_.number, error_code::not_leader_or_follower, -1);
  return verdict != batch_order::verdict::wait; // The first batch's outcome resumes the session.
}

bool session::route_batch() {
  if (out_.to_source)
    return forward_to_source();
  const auto log = out_.batch.log;
  auto fault = error_code::none;
  if (!find_route(out_.batch.log, fault))
    return false;
  if (fault != error_code::none) {
    complete_partition(out_.number, fault, -1);
    return true;
  }
  const client_frame frame{out_.header, sums, input_.pieces()};
  bool taken = false;
  if (run_->route.way.at == place::node) {
    taken = host_.forward(connection_, out_.number, frame);
    if (taken)
      forwarded_.sent(log.value, run_->route.way.node);
  } else {
    taken = ingest();
  }
  if (taken)
    connection_.client.activity.writes.add(out_.header.record_count, out_.header.payload_length);
  else
    host_.wants_memory(connection_);
  return taken;
}

bool session::ingest() {
  const auto pieces = input_.pieces();
  const auto* const received = input_.lent();
  const bool copied = received == nullptr && input_.gathered().empty();
  auto*& to = run_->to;
  if (to == nullptr || !to->takes(pieces.size(), copied))
    to = host_.room_for(out_.batch.log, pieces.size(), copied);
  if (to == nullptr)
    return false;
  if (received != nullptr)
    to->add(out_.batch, pieces.front(), *received);
  else if (copied)
    to->add_copy(out_.batch, pieces.front());
  else
    to->add(out_.batch, pieces, input_.gathered(), input_.permits());
  return true;
}

// -- outcomes --------------------------------------------------------------------------------

void session::settled(std::span<const ingest_outcome> outcomes) {
  for (const auto& each : outcomes)
    if (!each.done)
      reject_partition(each.ticket, each.refusal);
    else if (each.first_record)
      complete_partition(each.ticket, error_code::none,
                         static_cast<std::int64_t>(each.first_record->value));
    else // The batch lies before the last five, so the log cannot tell whether it is stored.
      complete_partition(each.ticket, error_code::out_of_order_sequence_number, -1);
  connection_.activate();
}

// A log answers `throttled` only to a producer for which it has no room. That lasts for longer than
// a client retries, so the client gets an error that it passes on with its message.
void session::reject_partition(std::uint64_t number, errc why) {
  if (why == errc::throttled)
    complete_partition(number, error_code::policy_violation, -1, too_many_producers);
  else if (why == errc::not_in_transaction)
    complete_partition(number,
                       calls_.of(number).version < produce_abortable_version
                           ? error_code::invalid_txn_state
                           : error_code::transaction_abortable,
                       -1, describe(why));
  else if (why == errc::transaction_busy) // The name of Kafka's code alone would mislead.
    complete_partition(number, wire::kafka::code_of_batch(why), -1, describe(why));
  else if (why == errc::forward_failed &&
           has_link(produce_calls::at(calls_.of(number), number).log))
    complete_partition(number, error_code::not_enough_replicas, -1, mirror_takes_no_batch);
  else
    complete_partition(number, wire::kafka::code_of_batch(why), -1);
}

// A gap is the producer's only if no earlier batch of this connection has failed, or may still
// fail: the previous leader can answer later than the new one.
error_code session::judge_outcome(const produce_calls::call& call,
                                  const produce_calls::partition& batch, error_code outcome) {
  const auto which = order_of(call, batch);
  if (batch.is_first && batch.is_admitted)
    order_.first_ended(which);
  if (outcome == error_code::none)
    order_.stored(which);
  else if (is_retried(outcome))
    order_.failed(which);
  else if (outcome == error_code::out_of_order_sequence_number &&
           (order_.explains_gap(which) || calls_.awaits_earlier(call, batch.log)))
    return error_code::not_leader_or_follower;
  return outcome;
}

void session::complete_partition(std::uint64_t number, error_code error, std::int64_t first_record,
                                 std::string_view why) {
  auto& call = calls_.of(number);
  auto& partition = produce_calls::at(call, number);
  if (partition.producer >= 0 && (error != error_code::none || !order_.empty()))
    error = judge_outcome(call, partition, error);
  if (error != error_code::none) {
    tools_->metrics->failed(wire::kafka::produce_request::api.key, number_of(error));
    note_error_of(wire::kafka::produce_request::api.key, error,
                  {.name = call.topics[partition.topic], .message = why}, transactional_id_);
  }
  partition.error = error;
  partition.first_record = first_record;
  partition.why = why;
  --call.open;
  answer_if_done(call);
}

// A client that wants no answers learns of a failure by the end of its connection.
void session::answer_if_done(produce_calls::call& call) {
  if (!call.done())
    return;
  if (call.has_quota)
    call.throttle_ms = throttle_ms(true);
  const bool silent = !call.wants_answer;
  if (!silent && call.answer.frame.empty())
    call.answer.frame = connection_.replies().take_spare();
  constexpr std::size_t entries_at_once = 256;
  while (!silent && !calls_.encode_answer(call, entries_at_once))
    if (connection_.spend(clock_check_bytes))
      return half_answered_.push_back(call.ticket);
  count_answered(wire::kafka::produce_request::api.key, call.began_ns);
  const bool failed = silent && call.failed();
  connection_.replies().complete(call.ticket, std::move(call.answer.frame));
  calls_.remove(call);
  if (failed)
    connection_.close();
}

} // namespace lance::actors::kafka
