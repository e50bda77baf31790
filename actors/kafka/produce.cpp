// The part of session that serves produce requests. Each partition's batch is validated and sent to
// its log as soon as it has arrived, so that the session never buffers a whole request.
#include <algorithm>
#include <utility>

#include "actors/kafka/session.hpp"
#include "actors/messages/requests.hpp"
#include "wire/frame.hpp"
#include "wire/kafka/expander.hpp"

namespace lance::actors::kafka {

namespace {

// The client sends the others again.
std::vector<std::int32_t> records_without_key(std::span<const byte_view> pieces) {
  std::vector<std::byte> payload;
  for (const auto piece : pieces)
    payload.insert(payload.end(), piece.begin(), piece.end());
  const auto head = wire::kafka::read_batch_head(payload.data());
  wire::kafka::expander expander;
  const auto records =
      expander.expand(head.compression, byte_view{payload}.subspan(wire::kafka::batch_head_bytes),
                      wire::kafka::expanded_bytes_max);
  std::vector<std::int32_t> found;
  if (!records)
    return found;
  wire::kafka::record_reader reader{head, *records};
  for (std::int32_t at = 0; const auto record = reader.next(); ++at)
    if (!record->key)
      found.push_back(at);
  return found;
}

} // namespace

task<> session::produce() {
  const bool flexible = head_.version >= api_->flexible;
  while (!connection_.replies().has_room() || connection_.replies().awaits_body())
    co_await input_.again();
  connection_.begin_request(connection_.now_ns());

  const auto transaction = co_await input_.length(flexible, sizeof(std::int16_t));
  co_await input_.skip(transaction < 0 ? 0 : static_cast<std::size_t>(transaction));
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

  const auto topics = co_await input_.length(flexible, sizeof(std::int32_t));
  for (std::int64_t i = 0; i < topics; ++i) {
    const auto name_bytes = co_await input_.length(flexible, sizeof(std::int16_t));
    if (name_bytes > static_cast<std::int64_t>(wire::topic_name_bytes_max) ||
        call.topics.size() == produce_calls::partitions_max)
      co_await end("a topic name is too long, or there are too many topics");
    const auto name =
        co_await input_.bytes(name_bytes < 0 ? 0 : static_cast<std::size_t>(name_bytes));
    call.topics.emplace_back(as_text(name));
    const auto partitions = co_await input_.length(flexible, sizeof(std::int32_t));
    for (std::int64_t j = 0; j < partitions; ++j) {
      const auto index = wire::kafka::load_be<std::int32_t>((co_await input_.bytes(4)).data());
      const auto records = co_await input_.length(flexible, sizeof(std::int32_t));
      const auto bytes = records < 0 ? std::size_t{0} : static_cast<std::size_t>(records);
      if (call.partitions.size() == produce_calls::partitions_max)
        co_await end("the request has too many partitions");
      const auto number = produce_calls::number_of(ticket, call.partitions.size());
      call.partitions.push_back(
          {.topic = static_cast<std::uint32_t>(call.topics.size() - 1), .index = index});
      ++call.open;

      const auto known = host_.view();
      const auto topic = known.topics.find(std::string_view{call.topics.back()});
      const auto log = topic && index >= 0
                           ? known.topics.log_of({*topic, static_cast<std::uint32_t>(index)})
                           : std::nullopt;
      const auto rules = topic ? known.topics.find(*topic)->rules : batch_rules{};
      const auto fault = !known_acks               ? error_code::invalid_required_acks
                         : !log                    ? error_code::unknown_topic_or_partition
                         : bytes > rules.bytes_max ? error_code::message_too_large
                                                   : error_code::none;
      if (fault != error_code::none) {
        co_await input_.skip(bytes);
        complete_partition(number, fault, -1);
      } else {
        co_await input_.payload(bytes);
        out_ = {};
        out_.number = number;
        call.partitions.back().log = *log;
        if (const auto why = validate_batch(bytes, *log, rules.needs_keys)) {
          complete_partition(number, why->code, -1, why->why);
        } else {
          while (!route_batch())
            co_await input_.again();
        }
        input_.release();
      }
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

// The batch is what it says, and ready to go as LWP's: to a shard or another node.
std::optional<wire::kafka::refusal> session::validate_batch(std::size_t bytes, log_id log,
                                                            bool needs_keys) {
  const auto judged =
      host_.judge_records(input_.pieces(), tools_->chosen.count_records || needs_keys);
  if (!judged)
    return judged.error();
  if (needs_keys && judged->keyless) {
    auto& call = calls_.of(out_.number);
    produce_calls::at(call, out_.number).faulty = records_without_key(input_.pieces());
    return wire::kafka::refusal{error_code::invalid_record,
                                "records of a compacted topic need keys"};
  }
  auto& header = out_.header;
  header = wire::ingest_header(log, 0, 0, static_cast<std::uint32_t>(judged->head.records));
  header.flags |= wire::flag::place;
  header.format = wire::payload_format::produced_batch;
  header.payload_length = static_cast<std::uint32_t>(bytes);
  header.payload_crc = judged->payload_crc;
  out_.batch = batch_of(header, sums, {}, connection_.address(out_.number));
  take_record_batch(out_.batch, header.format, judged->head);
  return std::nullopt;
}

bool session::route_batch() {
  const auto log = out_.batch.log;
  if (!run_ || run_->log != log) {
    run_.reset();
    const auto route = host_.route(connection_, log);
    if (route.refusal) {
      complete_partition(out_.number, wire::kafka::code_of_batch(*route.refusal), -1);
      return true;
    }
    if (forwarded_.would_be_overtaken(log.value, route.way))
      return false; // the answer that is awaited looks at it again
    run_ = {log, route};
  }
  const client_frame frame{out_.header, sums, input_.pieces()};
  if (run_->route.has_quota && !out_.paid) {
    calls_.of(out_.number).has_quota = true;
    const auto wait_ns = host_.quota_wait(connection_, frame);
    if (wait_ns > 0 && host_.hold_for_quota(connection_, wait_ns))
      return false;
    if (wait_ns > 0) {
      complete_partition(out_.number, wire::kafka::code_of_batch(errc::throttled), -1);
      return true;
    }
    out_.paid = true;
  }
  bool taken = false;
  if (run_->route.way.at == place::node) {
    taken = host_.forward(connection_, out_.number, frame);
    if (taken)
      forwarded_.sent(log.value, run_->route.way.node);
  } else {
    taken = ingest();
  }
  if (!taken)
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
    to->add(out_.batch, pieces, input_.gathered());
  return true;
}

// -- outcomes --------------------------------------------------------------------------------

void session::settled(std::span<const ingest_outcome> outcomes) {
  for (const auto& each : outcomes)
    if (!each.done)
      complete_partition(each.ticket, wire::kafka::code_of_batch(each.refusal), -1);
    else if (each.first_record)
      complete_partition(each.ticket, error_code::none,
                         static_cast<std::int64_t>(each.first_record->value));
    else // a repeated batch, whose place is not known any more: clients take this for success
      complete_partition(each.ticket, error_code::duplicate_sequence_number, -1);
  connection_.activate();
}

void session::complete_partition(std::uint64_t number, error_code error, std::int64_t first_record,
                                 std::string_view why) {
  auto& call = calls_.of(number);
  auto& partition = produce_calls::at(call, number);
  if (error != error_code::none)
    tools_->metrics->failed(wire::kafka::produce_request::api.key, number_of(error));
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
  count_answered(wire::kafka::produce_request::api.key, call.began_ns);
  const bool silent = !call.wants_answer;
  const bool failed = silent && call.failed();
  connection_.replies().complete(call.ticket,
                                 silent ? std::vector<std::byte>{} : produce_calls::answer(call));
  calls_.remove(call.ticket);
  if (failed)
    connection_.close();
}

} // namespace lance::actors::kafka
