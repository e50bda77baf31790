#include "actors/net/lwp_protocol.hpp"

#include <algorithm>
#include <cstring>
#include <numeric>
#include <string>
#include <utility>

#include "actors/messages/mirrored_logs.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "actors/net/batch_timestamps.hpp"
#include "actors/net/partitions_body.hpp"
#include "runtime/check.hpp"
#include "runtime/released_formats.hpp"
#include "storage/disk/options.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors {

using wire::frame_header_bytes;
using wire::frame_kind;

namespace {

/// Returns the text of a frame that is an error reply.
std::optional<std::string_view> error_in(byte_view frame, wire::checksum_kind kind) noexcept {
  const auto judged = wire::judge_header(frame, kind, wire::error_text_bytes_max);
  if (judged.outcome != wire::verdict::ok || wire::classify(judged.header) != frame_kind::control ||
      wire::command_of(judged.header) != wire::command::error_response)
    return std::nullopt;
  return as_text(frame.subspan(frame_header_bytes));
}

// The payload of a mirror was larger than the lane's pool, and lies in the connection's memory.
void add_mirrored_copy(frames& to, const incoming_batch& batch, byte_view payload) {
  std::vector<std::byte> memory(payload.begin(), payload.end());
  const byte_view copy{memory};
  to.add(batch, copy, std::move(memory));
}

/// A client whose login has ended may keep its connection, and log in again.
bool renews_login(const wire::frame_header& header) noexcept {
  const auto kind = wire::classify(header);
  return kind == frame_kind::keepalive ||
         (kind == frame_kind::control && wire::command_of(header) == wire::command::authenticate);
}

bool introduces_client(const wire::frame_header& header) noexcept {
  const auto code = wire::command_of(header);
  return wire::classify(header) == frame_kind::control &&
         (code == wire::command::authenticate || code == wire::command::hello);
}

} // namespace

std::unique_ptr<client_protocol> begin_lwp(std::byte first, connection& on, protocol_host& host,
                                           assembly_budget& budget) {
  return begin_lwp_with_formats(first, on, host, budget, nullptr);
}

std::unique_ptr<client_protocol> begin_lwp_with_formats(std::byte first, connection& on,
                                                        protocol_host& host,
                                                        assembly_budget& budget,
                                                        const runtime::formats_in_use* formats) {
  if (wire::judge_header({&first, 1}, {}, wire::payload_bytes_max).outcome ==
      wire::verdict::bad_magic)
    return nullptr;
  return std::make_unique<lwp_protocol>(on, host, budget, formats);
}

// -- in --------------------------------------------------------------------------------------

bool lwp_protocol::read(received_bytes& from) {
  const auto now_ns = line_.now_ns();
  run_.reset();
  while (line_.open()) {
    if (held_) {
      if (!dispatch(from))
        return false;
      held_ = false;
      const auto& header = assembler_.header();
      const bool expands = (header.flags & wire::flag::compressed) != 0 ||
                           header.format != wire::payload_format::plain;
      const auto work = expands ? clock_check_bytes : header.payload_length;
      assembler_.handed_on();
      if (line_.spend(work))
        break;
      continue;
    }
    const auto& replies = line_.replies();
    if (replies.awaits_body() || !line_.has_credit() || from.empty())
      break;
    assembler_.set_payload_limit(line_.client.payload_limit);
    if (is_own_node()) { // A mirror copies each batch that a log takes, whatever clients may send.
      assembler_.set_payload_limit(std::uint32_t{storage::max_payload_bytes});
      assembler_.allow_beyond_pool();
    }
    auto rest = from.front();
    const auto step = assembler_.next(rest, from.lent());
    from.read_up_to(rest.size());
    switch (step) {
    case assembly::frame:
      line_.begin_request(now_ns);
      paid_ = false;
      judged_.reset();
      held_ = true;
      break;
    case assembly::need_more:
      from.pop();
      break;
    case assembly::no_memory:
      host_.wants_assembly(line_);
      return true;
    case assembly::fault:
      end_unreadable();
      break;
    }
  }
  return true;
}

client_protocol::torn lwp_protocol::torn_request() const noexcept {
  if (!assembler_.torn())
    return torn::none;
  return assembler_.holds_buffers() ? torn::holds_buffers : torn::begun;
}

// No reply precedes the end of a connection that broke the framing: LWP v1 promises that. Clients
// that know the extension get an error for a length that no frame has.
void lwp_protocol::end_unreadable() {
  const auto why = assembler_.fault();
  const bool too_large = why == wire::verdict::too_large;
  if (too_large && !published_ && refuse_too_large())
    return line_.stop_reading();
  if (too_large)
    (void)host_.too_large(line_, assembler_.header().payload_length); // for its log
  else
    host_.protocol_fault(why);
  line_.close();
}

// The payload was not kept. False: there is no room for the answer yet.
bool lwp_protocol::refuse_too_large() {
  auto& replies = line_.replies();
  if (!settle_keepalives() || !replies.has_room())
    return false;
  const auto text = host_.too_large(line_, assembler_.header().payload_length);
  const auto ticket = replies.open({.kind = reply_kind::ack, .began_ns = line_.request_ns()});
  replies.complete(ticket, text_frame(assembler_.kind(), text));
  return true;
}

bool lwp_protocol::dispatch(received_bytes& from) {
  if (line_.client.on_probation && !introduces_client(assembler_.header())) {
    line_.close();
    return true;
  }
  // A client retries after a closed connection, and gives up after a refusal.
  if (line_.request_ns() >= line_.client.login_ends_ns && !renews_login(assembler_.header())) {
    if (!line_.replies().empty())
      return false;
    line_.close();
    return true;
  }
  if (assembler_.passed_over() ||
      (is_own_node() && assembler_.header().payload_length > line_.client.payload_limit &&
       !is_mirrored(assembler_.header())))
    return refuse_too_large();
  switch (const auto kind = wire::classify(assembler_.header())) {
  case frame_kind::ingest:
    return settle_keepalives() && dispatch_ingest(from);
  case frame_kind::keepalive:
    if (!line_.replies().has_room())
      return false;
    if (keepalives_left_ > 0)
      answer_keepalive();
    else
      keepalives_owed_ = std::min(keepalives_owed_ + 1, keepalives_owed_max);
    return true;
  case frame_kind::control:
    return settle_keepalives() && dispatch_request();
  default:
    host_.strange_frame(kind);
    return true;
  }
}

// Requests other than ingest see all that this connection asked for before: they wait until every
// earlier reply has left, and nothing after them is read until they are answered.
bool lwp_protocol::dispatch_request() {
  auto& replies = line_.replies();
  if (!replies.empty())
    return false;
  const auto standing = ask_quota();
  if (standing == quota::held)
    return false;
  replies.open({.kind = reply_kind::body, .began_ns = line_.request_ns()});
  if (standing == quota::refused) {
    line_.refuse(errc::throttled, quota_sentence(quota_wait_ms_));
    return true;
  }
  const auto code = wire::command_of(assembler_.header());
  if (code == wire::command::hello || code == wire::command::register_producer)
    published_ = false; // only newer clients know these: they understand all answers
  if (host_.request(line_, frame()))
    return true;
  replies.retract();
  host_.wants_memory(line_);
  return false;
}

void lwp_protocol::answer_keepalive() {
  --keepalives_left_;
  line_.replies().open(
      {.kind = reply_kind::keepalive, .ready = true, .began_ns = line_.request_ns()});
}

// A client that asks for something else does not go round in a loop: replies come in order, so
// those that are owed leave first, and the next ones are answered at once again. False: no room for
// them.
bool lwp_protocol::settle_keepalives() {
  auto& replies = line_.replies();
  for (; keepalives_owed_ > 0; --keepalives_owed_) {
    if (!replies.has_room())
      return false;
    replies.open({.kind = reply_kind::keepalive, .ready = true, .began_ns = line_.request_ns()});
  }
  keepalives_left_ = keepalives_at_once;
  return true;
}

// Some clients answer a keepalive by another one, for ever: that goes round at a pace that costs
// next to nothing.
void lwp_protocol::tick() {
  keepalives_left_ = std::min(keepalives_left_ + keepalives_per_sweep, keepalives_at_once);
  const auto due = std::min(keepalives_owed_, keepalives_per_sweep);
  for (unsigned i = 0; i < due && line_.replies().has_room(); ++i) {
    --keepalives_owed_;
    answer_keepalive();
  }
  if (due > 0)
    line_.activate();
}

// The current frame continues, waits, or is refused. Asked again when its time has come; a frame
// that was within quota is not counted twice when it has to wait for something else.
lwp_protocol::quota lwp_protocol::ask_quota() {
  if (paid_)
    return quota::within;
  const auto wait_ns = host_.quota_wait(line_, frame());
  paid_ = wait_ns == 0;
  if (paid_)
    return quota::within;
  quota_wait_ms_ = std::max<std::uint64_t>(wait_ns / ms_in_ns, 1);
  return host_.hold_for_quota(line_, wait_ns) ? quota::held : quota::refused;
}

bool lwp_protocol::dispatch_ingest(received_bytes& from) {
  auto& replies = line_.replies();
  // record 3/9: credit is left
  if (!replies.has_room())
    return false;
  auto header = assembler_.header();
  reply_slot slot{.kind = reply_kind::ack,
                  .topic = header.topic_id,
                  .batch_id = header.batch_id,
                  .asks_place = (header.flags & wire::flag::place) != 0,
                  .began_ns = line_.request_ns()};
  const auto refuse = [&](errc why) {
    slot.ready = slot.refused = true;
    slot.refusal = why;
    replies.open(slot);
    return true;
  };
  if (header.payload_length == 0) {
    slot.ready = true; // nothing to store: acknowledged, because silence would hang the client
    replies.open(slot);
    return true;
  }
  const log_id log{header.topic_id};
  if (!run_ || run_->log != log) {
    run_.reset();
    const auto route = host_.route(line_, log);
    if (route.refusal)
      return refuse(*route.refusal);
    if (forwarded_.would_be_overtaken(log.value, route.way))
      return false; // the answer that is awaited looks at it again
    run_ = {log, route, nullptr, refusing_mirror(log) != nullptr};
  }
  const auto standing = run_->route.has_quota ? ask_quota() : quota::within;
  if (standing == quota::held)
    return false;
  if (standing == quota::refused) {
    slot.retry_after_ms = static_cast<std::uint32_t>(quota_wait_ms_);
    return refuse(errc::throttled);
  }
  const bool mirrored = is_mirrored(header);
  if (mirrored && run_->route.way.at == place::node) // Only the leader's own fetcher may append.
    return refuse(errc::not_leader);
  if (!mirrored && run_->refuses_clients)
    return refuse(errc::forward_failed);
  // A published client may send any value as the format, and the shard judges a mirror's batch.
  if (published_ || mirrored)
    header.format = wire::payload_format::plain;
  const auto records = judge_records(header, slot);
  if (!records)
    return refuse(records.error().code);
  const auto ticket = replies.open(slot);
  // Clients that know the extension promise their record count. The flag says so to the log's
  // leader, too; the slot decides what the client is answered.
  if (!published_)
    header.flags |= wire::flag::place;
  const auto kind = assembler_.kind();
  const auto pieces = assembler_.pieces();
  auto batch = batch_of(header, kind, line_.client.producer, line_.address(ticket));
  batch.in_runs = true;
  if (mirrored) {
    batch.mirrored = true;
    batch.transaction_key = header.timestamp_ns;
    batch.producer = {};
  }
  if (*records)
    take_record_batch(batch, header.format, **records);
  bool taken = false;
  if (run_->route.way.at == place::node) {
    taken = host_.forward(line_, ticket, {header, kind, pieces, line_.client.producer});
    if (taken)
      forwarded_.sent(log.value, run_->route.way.node);
  } else if ((header.flags & wire::flag::compressed) != 0) {
    result<> opened;
    run_->to = nullptr;
    taken = host_.ingest_compressed(batch, pieces, opened);
    if (taken && !opened)
      replies.complete(ticket, true, opened.error().code);
  } else {
    taken = ingest(batch, from);
  }
  if (taken) {
    line_.client.activity.writes.add(batch.record_count, header.payload_length);
  } else {
    replies.retract();
    host_.wants_memory(line_);
  }
  return taken;
}

bool lwp_protocol::is_own_node() const noexcept {
  return line_.client.inner && line_.client.who != nullptr && line_.client.who->node;
}

bool lwp_protocol::is_mirrored(const wire::frame_header& header) const noexcept {
  return header.format == wire::payload_format::mirrored_batch && is_own_node() &&
         (header.flags & wire::flag::compressed) == 0;
}

const wire::mirror_topic* lwp_protocol::refusing_mirror(log_id log) const {
  const auto* row = find_mirrored(host_.view().topics, log).row;
  return row == nullptr || row->stores_writes() ? nullptr : row;
}

// The head of a Kafka record batch, nothing of other payloads. The header of a copied batch gets
// the format in which older nodes know it, and the slot learns why timestamps were refused.
result<std::optional<wire::kafka::batch_head>>
lwp_protocol::judge_records(wire::frame_header& header, reply_slot& slot) {
  using wire::payload_format;
  if (header.format == payload_format::plain)
    return std::nullopt;
  const bool sparse = header.format == payload_format::sparse_batch;
  const bool is_copy = sparse || header.format == payload_format::copied_batch;
  if (header.format == payload_format::copied_batch)
    header.format = payload_format::record_batch;
  if ((header.format > payload_format::produced_batch && !sparse) ||
      (header.flags & wire::flag::compressed) != 0)
    return fail(errc::invalid_request); // such a batch has a codec of its own
  if (judged_)
    return judged_;
  const auto judged = host_.judge_records(assembler_.pieces(), true);
  if (!judged)
    return fail(errc::invalid_request);
  // Below this level, lookups by time would miss records that lie further ahead.
  const bool any_time = is_copy && runtime::level_of(formats_) >= runtime::topic_settings_level;
  if (!any_time && !accepts_copied_timestamps(host_.view().topics, run_->log, *judged)) {
    slot.dated_ahead = true;
    return fail(errc::invalid_request);
  }
  if (sparse ? std::cmp_less_equal(header.record_count, judged->head.last_offset_delta) ||
                   !std::in_range<std::int32_t>(header.record_count)
             : judged->head.has_gaps() && !judged->head.is_blank())
    return fail(errc::invalid_request);
  if (judged->concatenated && runtime::level_of(formats_) < runtime::concatenated_streams_level)
    return fail(errc::unsupported);
  if (sparse && runtime::level_of(formats_) < runtime::compaction_level)
    return fail(errc::unsupported);
  // A copy of a log stores what transactions have left as plain batches. An LWP client takes no
  // part in a transaction, because its frame names no transactional id whose ACL could be checked.
  if (judged->head.transactional || judged->head.is_blank()) {
    if (header.format == payload_format::produced_batch)
      return fail(errc::invalid_request);
    if (runtime::level_of(formats_) < runtime::transactions_level)
      return fail(errc::unsupported);
  }
  if (const auto growth = judged->growth(header.payload_length);
      growth > 0 && run_->route.has_quota)
    host_.count_produced(line_, run_->log, growth);
  judged_ = judged->head;
  return judged_;
}

bool lwp_protocol::ingest(const incoming_batch& batch, received_bytes& from) {
  const auto pieces = assembler_.pieces();
  const auto& received = from.lent();
  const bool stays = assembler_.in_place() && received; // or it lies in the connection's memory
  const bool copied = !stays && assembler_.buffers().empty();
  auto*& to = run_->to;
  if (to == nullptr || !to->takes(pieces.size(), copied))
    to = host_.room_for(batch.log, pieces.size(), copied);
  if (to == nullptr)
    return false;
  if (stays)
    to->add(batch, pieces.front(), received);
  else if (!copied)
    to->add(batch, pieces, assembler_.buffers(), assembler_.permits());
  else if (pieces.front().size() <= small_frame_bytes)
    to->add_copy(batch, pieces.front());
  else
    add_mirrored_copy(*to, batch, pieces.front());
  return true;
}

// -- out -------------------------------------------------------------------------------------

void lwp_protocol::settled(std::span<const ingest_outcome> outcomes) {
  auto& replies = line_.replies();
  for (const auto& each : outcomes)
    for (std::uint64_t i = 0; i < each.batches; ++i)
      if (each.first_record)
        replies.complete(each.ticket + i, !each.done, each.refusal,
                         record_number{each.first_record->value + i * each.records_each});
      else
        replies.complete(each.ticket + i, !each.done, each.refusal);
  line_.activate();
}

void lwp_protocol::send(std::vector<std::byte> frame) {
  const auto node = host_.view();
  if (const auto payload = line_.client.listener->readdressed(
          line_.client.asked, byte_view{frame}.subspan(frame_header_bytes), node.self,
          node.nodes)) {
    control_reply reply{};
    reply.code = wire::command::topic_response;
    const auto bytes = as_bytes(*payload);
    reply.payload.assign(bytes.begin(), bytes.end());
    frame = frame_of(reply, assembler_.kind());
  }
  line_.body().add(published_ ? published_frame(assembler_.kind(), std::move(frame))
                              : std::move(frame));
  line_.send_body();
}

void lwp_protocol::note_error(std::string_view text, std::optional<log_id> log) {
  line_.client.activity.note_error_reply(wire::name_of(line_.client.asked), text, log);
}

void lwp_protocol::answer(const control_reply& reply) {
  if (reply.code == wire::command::error_response)
    note_error(as_text(reply.payload));
  send(frame_of(reply, assembler_.kind()));
}

// Fetch, FetchBatches and OffsetLookup: the reply is one read.
void lwp_protocol::answer_older(runtime::message_ref<read_reply> reply) {
  const auto kind = assembler_.kind();
  host_.count_fetched(line_, reply->log,
                      std::accumulate(reply->sizes.begin(), reply->sizes.end(), std::uint64_t{0}));
  if (!reply->done)
    note_error(refusal_text(*reply), reply->log);
  if (!reply->done || reply->buffers.empty())
    return send(frame_of(*reply, kind));
  // The first buffer has room in front: header, head and data leave in one send.
  const auto front = front_of(*reply, kind);
  const auto head = front.payload_head();
  const auto front_bytes = frame_header_bytes + head.size();
  auto* at = reply->buffers[0].data() + reply_headroom - front_bytes;
  wire::encode_header(front.header, kind, at);
  std::memcpy(at + frame_header_bytes, head.data(), head.size());
  auto& body = line_.body();
  body.add({at, front_bytes + reply->sizes[0]});
  for (std::size_t i = 1; i < reply->buffers.size(); ++i)
    body.add({reply->buffers[i].data(), reply->sizes[i]});
  body.hold(std::move(reply));
  line_.send_body();
}

void lwp_protocol::answer(fetched_partitions what) {
  if (what.older)
    return answer_older(std::move(what.older));
  const auto asked = what.asked;
  const auto reply = std::make_shared<const partitions_body>(std::move(what), assembler_.kind());
  const wire::partition_entry* refused = nullptr;
  for (const auto& entry : reply->entries())
    if (entry.outcome == wire::partition_outcome::batches &&
        entry.length > wire::partition_front_bytes(true))
      host_.count_fetched(line_, asked[entry.partition].log, entry.length);
    else if (entry.outcome == wire::partition_outcome::refused)
      refused = &entry;
  if (refused != nullptr)
    note_error(reply->refusal(*refused), asked[refused->partition].log);
  if (const auto bytes = reply->relayed_bytes();
      bytes > send_buffer_bytes && !line_.keep_answer(bytes))
    return line_.refuse(errc::throttled, "too many replies wait for slow clients on this node: "
                                         "connect to the leaders, or try again");
  auto& body = line_.body();
  for (const auto piece : reply->pieces())
    body.add(piece);
  body.hold(reply, reply->lends());
  line_.send_body();
}

bool lwp_protocol::relay(std::uint64_t ticket, std::vector<std::byte> frame) {
  auto& replies = line_.replies();
  const auto& slot = replies[ticket];
  if (slot.kind == reply_kind::body) {
    // Small ones may say that a change was made, and take no more than the connection itself.
    if (frame.size() > send_buffer_bytes && !line_.keep_answer(frame.size())) {
      line_.refuse(errc::throttled, "too many replies wait for slow clients on this node: connect "
                                    "to the leader, or try again");
      return false;
    }
    if (const auto text = error_in(frame, assembler_.kind()))
      note_error(*text);
    send(std::move(frame));
    return true;
  }
  forwarded_.answered(slot.topic);
  const auto kind = assembler_.kind();
  const auto judged = wire::judge_header(frame, kind, batch_reply_bytes_max);
  LANCE_CHECK(judged.outcome == wire::verdict::ok && frame.size() <= batch_reply_bytes_max, ticket,
              frame.size());
  if (wire::classify(judged.header) == frame_kind::ack) { // the slot makes the same bytes
    replies.complete(ticket, false, errc{}, wire::place_told(judged.header));
  } else {
    if (const auto text = error_in(frame, kind))
      line_.client.activity.note_error_reply("ingest", *text, log_id{slot.topic});
    replies.complete(ticket,
                     published_ ? published_frame(kind, std::move(frame)) : std::move(frame));
  }
  line_.activate();
  return true;
}

// Replies to the frames of one receive are counted together.
void lwp_protocol::encode_replies() {
  auto& replies = line_.replies();
  while (const auto* first = replies.front_ready()) {
    if (first->kind == reply_kind::body || !encode(*first))
      return;
    std::size_t count = 1;
    for (; count < replies.size(); ++count) {
      const auto& next = replies[replies.front_ticket() + count];
      if (!next.ready || next.whole || next.kind != first->kind ||
          next.began_ns != first->began_ns || !encode(next))
        break;
    }
    line_.replied(count);
  }
}

bool lwp_protocol::encode(const reply_slot& slot) {
  const auto kind = assembler_.kind();
  if (slot.whole) {
    const auto bytes = line_.replies().front_bytes();
    auto* at = line_.room(bytes.size());
    if (at == nullptr)
      return false;
    std::memcpy(at, bytes.data(), bytes.size());
    return true;
  }
  if (slot.refused) {
    auto text = slot.retry_after_ms > 0
                    ? wire::error_text(slot.refusal, quota_sentence(slot.retry_after_ms))
                    : batch_refusal_text(slot.refusal, slot.topic);
    if (slot.refusal == errc::forward_failed)
      if (const auto* row = refusing_mirror(log_id{slot.topic}))
        text = wire::error_text(slot.refusal,
                                mirror_sentence(*row) + "; " + std::string{wire::not_stored});
    if (slot.dated_ahead)
      text = wire::error_text(slot.refusal, dated_ahead_sentence);
    if (published_)
      text = published_text(std::move(text));
    auto* at = line_.room(frame_header_bytes + text.size());
    if (at == nullptr)
      return false;
    line_.client.activity.note_error_reply("ingest", text, log_id{slot.topic});
    wire::encode_frame(wire::control_header(wire::command::error_response), kind, as_bytes(text),
                       {at, frame_header_bytes + text.size()});
    return true;
  }
  auto* at = line_.room(frame_header_bytes);
  if (at == nullptr)
    return false;
  // record 9/9: acknowledged; the buffers of the batch have returned to their pools
  wire::encode_header(slot.kind != reply_kind::ack ? wire::keepalive_header()
                      : slot.asks_place && slot.first_record
                          ? wire::ack_header(slot.batch_id, log_id{slot.topic}, *slot.first_record)
                          : wire::ack_header(slot.batch_id),
                      kind, at);
  return true;
}

} // namespace lance::actors
