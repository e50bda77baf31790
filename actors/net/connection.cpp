#include "actors/net/connection.hpp"

#include <algorithm>

#include "actors/net/protocol.hpp"
#include "runtime/check.hpp"
#include "wire/error_reply.hpp"

namespace lance::actors {

namespace {

/// A connection gives back spare memory, and receives at full speed again, after so much quiet.
constexpr std::uint64_t connection_quiet_ns = 10 * s_in_ns;

} // namespace

connection::connection(connection_host& host, std::uint16_t network, std::uint32_t number)
    : host_(host), network_(network), number_(number) {}

connection::~connection() = default;

void connection::begin(runtime::reactor& io, int socket) {
  reset();
  open_with(io.add(socket, *this));
}

result<> connection::begin(runtime::reactor& io, int socket, secure_stream& through,
                           std::shared_ptr<const runtime::tls_context> context) {
  reset();
  const auto begun = through.begin(io, socket, std::move(context), *this);
  if (!begun)
    return tl::unexpected{begun.error()};
  open_with(**begun);
  return {};
}

void connection::reset() {
  LANCE_CHECK(free(), number_);
  ++generation_;
  client = {};
  client.begun_ns = last_receive_ns_ = progress_ns_ = expected_until_ns_ = host_.now_ns();
  closing_ = draining_ = parting_ = peer_done_ = unreadable_ = holds_request_ = false;
  sending_ = sending_body_ = false;
  out_size_ = 0;
  parked_ = false;
  singly_until_ns_ = 0;
}

void connection::open_with(runtime::socket_handle& handle) {
  handle_ = &handle;
  receiving_ = true;
  handle_->resume_receive();
}

// -- in --------------------------------------------------------------------------------------

void connection::received(runtime::buffer_ref buffer, std::uint32_t size) {
  if (closing_ || parting_ || unreadable_) // a drain takes no further requests
    return;
  last_receive_ns_ = host_.now_ns();
  inputs_.add(std::move(buffer), size);
  if ((inputs_.buffers() > inputs_waiting_max || singly_until_ns_ != 0) && receiving_) {
    receiving_ = false;
    handle_->pause_receive(); // TCP pushes back until the waiting inputs are read
  }
  host_.activate(*this);
}

void connection::receive_ended(std::int32_t error) {
  if (closing_)
    return;
  peer_done_ = true;
  receiving_ = false;
  if (error < 0 || parting_)
    close();
  else
    host_.activate(*this);
}

void connection::work() {
  if (!open() || parting_)
    return;
  if (protocol_ == nullptr && !inputs_.empty()) {
    protocol_ = host_.begin_protocol(*this, inputs_.front().front());
    if (protocol_ == nullptr)
      return close();
  }
  parked_ = false;
  memory_scarce_ = host_.memory_is_scarce();
  holds_request_ = protocol_ != nullptr && !protocol_->read(inputs_);
  if (closing_)
    return;
  if (replies_.awaits_body()) {
    if (peer_done_ || inputs_.bytes() > 0)
      host_.waits_no_longer(*this);
    inputs_.keep_apart(); // the answer may take its time
  }
  if (!receiving_ && !peer_done_ && !draining_ && !parked_ && inputs_.buffers() <= 1) {
    receiving_ = true;
    last_receive_ns_ = host_.now_ns(); // the pause was not the client's silence
    handle_->resume_receive();
  }
  flush();
  if (memory_scarce_)
    replies_.shrink();
}

bool connection::yields() {
  spent_bytes_ = 0;
  if (!host_.turn_is_over())
    return false;
  host_.activate(*this);
  return true;
}

// A client that has to wait may have megabytes in its socket. They stay there only if the
// connection takes one buffer at a time from now on.
void connection::park() {
  inputs_.copy_out();
  parked_ = true;
  if (std::exchange(singly_until_ns_, host_.now_ns() + connection_quiet_ns) == 0)
    handle_->receive_singly(true);
  if (std::exchange(receiving_, false))
    handle_->pause_receive();
}

// Answers of other nodes have a share of their own (keep_answer).
std::size_t connection::held_bytes() const noexcept {
  if (!open() || protocol_ == nullptr)
    return 0;
  return replies_.memory_bytes() + (body_kept_ > 0 ? 0 : body_.frame_bytes()) +
         protocol_->held_bytes();
}

void connection::stop_reading() {
  unreadable_ = true;
  inputs_.clear();
  drain();
}

// -- out -------------------------------------------------------------------------------------

void connection::refuse(errc code, std::string_view sentence) {
  refuse(wire::error_text(code, sentence));
}

void connection::refuse(std::string_view text) {
  answer(wire::command::error_response, as_bytes(text));
}

void connection::answer(wire::command code, byte_view payload) {
  control_reply reply;
  reply.to = body_address();
  reply.code = code;
  reply.payload.assign(payload.begin(), payload.end());
  if (open())
    protocol_->answer(reply);
}

std::byte* connection::room(std::size_t bytes) {
  return has_send_buffer() && out_.size() - out_size_ >= bytes ? some_room(bytes).data() : nullptr;
}

byte_span connection::some_room(std::size_t bytes) {
  if (!has_send_buffer())
    return {};
  const byte_span some{out_.data() + out_size_, std::min(bytes, out_.size() - out_size_)};
  out_size_ += some.size();
  return some;
}

bool connection::has_send_buffer() {
  if (out_)
    return true;
  out_ = host_.send_buffer();
  out_size_ = 0;
  if (!out_)
    host_.wants_send_buffer(*this);
  return static_cast<bool>(out_);
}

void connection::replied(std::size_t count) {
  const auto& slot = *replies_.front_ready();
  // The delay of a quota says nothing about the speed of the node.
  host_.replied(slot.kind, std::max(slot.began_ns, client.released_ns), count);
  for (; count > 0; --count)
    replies_.pop();
}

bool connection::keep_answer(std::size_t bytes) {
  if (!host_.keep_answer(bytes))
    return false;
  body_kept_ += bytes;
  return true;
}

void connection::send_body() {
  LANCE_CHECK(replies_.awaits_body(), number_);
  replies_.complete(replies_.front_ticket(), false, errc{});
  host_.activate(*this);
}

void connection::flush() {
  if (sending_ || !open() || parting_)
    return;
  if (sending_body_)
    return send_piece();
  const auto replies_before = replies_.size();
  if (replies_.front_ready() != nullptr)
    protocol_->encode_replies();
  if (out_size_ > 0)
    return send({out_.data(), out_size_});
  out_.reset();
  // Replies without bytes (acks=0) end no send that would wake the request behind them.
  if (holds_request_ && replies_.size() < replies_before)
    host_.activate(*this);
  if (replies_.awaits_body() && replies_.front_ready() != nullptr) {
    sending_body_ = true;
    send_piece();
  } else {
    finish_if_done();
  }
}

void connection::send(byte_view bytes) {
  sending_ = true;
  send_began_ns_ = host_.now_ns();
  handle_->send(bytes);
}

void connection::request_runs() {
  while (auto request = body_.window() != nullptr ? body_.window()->next_request() : std::nullopt) {
    request->from = body_address();
    host_.request_run(*std::move(request));
  }
}

void connection::take(run_response response) {
  if (!open())
    return;
  LANCE_CHECK(body_.window() != nullptr, number_);
  if (body_.window()->take(std::move(response)))
    host_.activate(*this);
  else
    close();
}

void connection::send_piece() {
  const bool zero_copy = client.zero_copy_send && !client.encrypted;
  if (body_.window() != nullptr && body_.unsent().empty()) {
    body_.refill(zero_copy);
    request_runs();
  }
  if (const auto pieces = body_.unsent(); !pieces.empty()) {
    sending_ = true;
    send_began_ns_ = host_.now_ns();
    if (zero_copy)
      if (const auto owner = body_.lasting_owner())
        return body_.advance(handle_->send_zero_copy(pieces, long_reply::send_bytes_max, owner));
    return body_.advance(handle_->send_some(pieces, long_reply::send_bytes_max));
  }
  if (body_.window() != nullptr)
    return;
  replied();
  drop_body();
  sending_body_ = false;
  host_.activate(*this);
}

void connection::drop_body() {
  if (body_kept_ > 0)
    host_.answer_gone(std::exchange(body_kept_, 0));
  body_.clear();
}

void connection::sent(std::int32_t error) {
  sending_ = false;
  if (closing_)
    return;
  if (error < 0) {
    close();
    return;
  }
  if (!sending_body_)
    out_size_ = 0;
  flush();
  if (!closing_)
    host_.activate(*this);
}

// -- ends ------------------------------------------------------------------------------------

void connection::finish_if_done() {
  const bool no_more_requests = (draining_ || peer_done_) && !holds_request_ && inputs_.empty();
  const auto unfinished = protocol_ == nullptr ? 0 : protocol_->unfinished_replies();
  if (!no_more_requests || replies_.size() > unfinished)
    return;
  if (peer_done_) {
    close();
    return;
  }
  parting_ = true;
  parting_ns_ = host_.now_ns();
  handle_->end_sending();
  handle_->resume_receive(); // to throw away, until the peer has understood
}

void connection::drain() {
  if (draining_)
    return;
  draining_ = true;
  parting_ns_ = host_.now_ns();
  if (receiving_ && handle_ != nullptr) {
    receiving_ = false;
    handle_->pause_receive();
  }
  host_.activate(*this);
}

void connection::close() {
  if (!open())
    return;
  closing_ = true;
  handle_->close();
}

void connection::stream_closed() {
  inputs_.clear();
  protocol_.reset();
  out_.reset();
  drop_body();
  replies_ = reply_queue{};
  part_mark_ = 0;
  handle_ = nullptr;
  ++generation_; // answers that are still under way are dropped
  host_.ended(*this);
}

// While a send is under way, or the client is over its quota, the delay is the client's.
std::uint64_t connection::overdue_ns(std::uint64_t now_ns) {
  const auto unfinished = protocol_ == nullptr ? 0 : protocol_->unfinished_replies();
  const bool owes_reply = replies_.size() > unfinished;
  const bool owes = open() && (owes_reply || holds_request_ || client.waits_for_memory);
  const bool moved =
      std::exchange(swept_ticket_, replies_.front_ticket()) != replies_.front_ticket();
  if (!owes || moved || sending_ || client.held_until_ns != 0)
    progress_ns_ = now_ns;
  const auto since_ns = std::max({progress_ns_, send_began_ns_, owes_reply ? 0 : last_receive_ns_,
                                  replies_.awaits_body() ? expected_until_ns_ : 0});
  return now_ns - std::min(now_ns, since_ns);
}

// True if the connection keeps memory that others wait for, until its client takes a reply.
// A request that waits behind a long reply holds no assembly buffers.
bool connection::holds_up_others(scarcity wanted) const noexcept {
  return (wanted.answers && body_kept_ > 0) || (wanted.replies && body_.lends()) ||
         (wanted.send && out_) || (wanted.receive && receive_buffers() > 0) ||
         (wanted.assembly && holds_request_ && !replies_.awaits_body());
}

bool connection::sweep(std::uint64_t now_ns, std::uint64_t idle_limit_ns, scarcity wanted) {
  if (!open())
    return false;
  if (parting_) {
    if (now_ns - parting_ns_ > farewell_ns)
      close();
    return false;
  }
  if (wanted.memory || now_ns - last_receive_ns_ > connection_quiet_ns)
    replies_.shrink();
  if (singly_until_ns_ != 0 && now_ns > singly_until_ns_ && !parked_) {
    singly_until_ns_ = 0;
    handle_->receive_singly(false);
  }
  if (body_.window() != nullptr && sending_ && now_ns - send_began_ns_ > s_in_ns)
    body_.window()->shrink();
  auto torn = client_protocol::torn::none;
  if (protocol_ != nullptr) {
    protocol_->tick();
    torn = protocol_->torn_request();
  }
  // A node that stops waits for its connections, so a client that does not read holds it up.
  const bool others_wait = draining_ || holds_up_others(wanted);
  const bool stuck_out =
      sending_ && now_ns - send_began_ns_ > (others_wait ? contended_reader_ns : stalled_peer_ns);
  const auto patience = wanted.assembly && torn == client_protocol::torn::holds_buffers
                            ? contended_peer_ns
                            : stalled_peer_ns;
  const bool stuck_in = torn != client_protocol::torn::none && receiving_ && inputs_.empty() &&
                        now_ns - last_receive_ns_ > patience;
  const bool idle = idle_limit_ns > 0 && replies_.empty() && !sending_ &&
                    now_ns - last_receive_ns_ > idle_limit_ns;
  const bool hoards = wanted.memory && sending_ && now_ns - send_began_ns_ > contended_reader_ns &&
                      held_bytes() > pending_bytes_min;
  // A client may have sent hundreds of fetches in advance, which a node that stops cannot all
  // serve. Neither can it wait for a long response to a slow consumer.
  constexpr std::uint64_t queued_reads_ns = 3 * s_in_ns;
  const bool delays_stop =
      draining_ && ((replies_.awaits_body() && !inputs_.empty()) || body_.window() != nullptr) &&
      now_ns > parting_ns_ + queued_reads_ns;
  if (!stuck_out && !stuck_in && !idle && !hoards && !delays_stop)
    return false;
  close();
  return true;
}

} // namespace lance::actors
