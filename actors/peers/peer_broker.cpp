#include "actors/peers/peer_broker.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

#include <caf/io/network/scribe_impl.hpp>
#include <caf/send.hpp>

#include "actors/messages/state_messages.hpp"
#include "cluster/raft/term_queries.hpp"
#include "cluster/replica/message_bytes.hpp"
#include "runtime/check.hpp"
#include "wire/forward.hpp"

namespace lance::actors {

using caf::io::receive_policy;
using runtime::counter;
using runtime::tls_state;
using wire::peer_kind;
using wire::peer_lane;
using wire::refusal_reason;

namespace {

/// What one call to the kernel brings a stranger's connection at most: a greeting fits.
constexpr std::size_t greeting_read_bytes = 4 * KiB;
/// And later: votes and beats are small, bulk may be large.
constexpr std::size_t read_bytes_min = 16 * KiB;
constexpr std::size_t bulk_read_bytes_max = 256 * KiB;
/// One read of frames that are too short for reads of their own takes this much.
constexpr std::size_t short_frames_bytes = 64 * KiB;
/// A connection reads this much before other connections have their turn.
constexpr std::size_t bulk_turn_bytes = 1 * MiB;

/// A frame for the metadata actor counts as so much longer, so that short frames are bounded too.
constexpr std::uint64_t message_overhead_bytes = 256;

/// Between two looks whether what was handed on has been taken.
constexpr std::uint64_t untaken_look_ns = 2 * ms_in_ns;
constexpr std::uint64_t untaken_round = 1;

using caf::io::network::default_multiplexer;
using caf::io::network::operation;

// CAF's own, but for two things: reading that was halted and is triggered again within one turn of
// the multiplexer stays halted there for ever; and a stream that leaves within the turn in which it
// came is never told that it has left, so that it and its socket stay.
class peer_scribe final : public caf::io::network::scribe_impl {
 public:
  using scribe_impl::scribe_impl;
  void add_to_loop() override {
    stream_.backend().add(operation::read, stream_.fd(), &stream_);
    stream_.activate(this);
  }
  void remove_from_loop() override {
    scribe_impl::remove_from_loop();
    if ((stream_.eventbf() & caf::io::network::input_mask) == 0)
      stream_.removed_from_loop(operation::read);
  }
};

} // namespace

peer_broker::peer_broker(caf::actor_config& config, peer_call call, runtime::metric_set& metrics)
    : caf::io::broker(config), loop_(dynamic_cast<default_multiplexer&>(*config.host)),
      on_shard_(call.handover != nullptr), call_(std::move(call)), metrics_(metrics) {
  last_word_.number = call_.number;
}

// These skip abstract_broker, which would schedule on the middleman's multiplexer.
// NOLINTBEGIN(bugprone-parent-virtual-call)
void peer_broker::enqueue(caf::mailbox_element_ptr message, caf::execution_unit*) {
  caf::scheduled_actor::enqueue(std::move(message), &loop_);
}

void peer_broker::launch(caf::execution_unit*, bool lazy, bool hide) {
  caf::scheduled_actor::launch(&loop_, lazy, hide);
}

caf::resumable::resume_result peer_broker::resume(caf::execution_unit*, std::size_t messages_max) {
  return caf::scheduled_actor::resume(&loop_, messages_max);
}
// NOLINTEND(bugprone-parent-virtual-call)

caf::behavior peer_broker::make_behavior() {
  set_default_handler(caf::drop);
  begin();
  if (stage_ == stage::ended)
    return {}; // with a behaviour it would live on
  return {
      [this](const caf::io::new_data_msg& data) {
        metrics_.add(counter::peer_bytes_in, data.buf.size());
        take(std::as_bytes(std::span{data.buf}));
        if (stage_ == stage::open)
          fit_reads(data.buf.size());
      },
      [this](const caf::io::data_transferred_msg& what) {
        metrics_.add(counter::peer_bytes_out, what.written);
        acknowledge(stream_.sent(what.written));
        flush();
      },
      [this](const caf::io::connection_closed_msg&) {
        descriptor_ = -1;
        end("the connection was closed");
      },
      [this](peer_write& what) {
        if (stage_ != stage::open || what.frames.empty())
          return;
        auto bytes = what.frames.size();
        for (const auto& each : what.shared)
          bytes += each.bytes.size();
        writers_.push_back({std::move(what.from), bytes});
        stream_.write(std::move(what.frames), std::move(what.shared));
        flush();
      },
      [this](const peer_verdict& verdict) { take(verdict); },
      [this](const peer_look& what) {
        if (what.round != untaken_round)
          return look();
        looks_again_ = false;
        steer();
      },
  };
}

void peer_broker::begin() {
  began_ns_ = clock_.steady_ns();
  if (on_shard_)
    return take_over();
  if (call_.tls != nullptr) {
    auto made = call_.dialled ? runtime::tls_session::connect(call_.tls, call_.host)
                              : runtime::tls_session::accept(call_.tls);
    if (!made)
      return end("TLS cannot be set up for " + call_.host);
    if (call_.dialled)
      made->begin();
    stream_ = peer_stream{std::move(*made)};
  }
  add_socket(*call_.socket);
  if (call_.dialled)
    write(peer_kind::hello, wire::encode(call_.own));
  flush();
  look();
}

void peer_broker::add_socket(peer_socket& socket) {
  descriptor_ = socket.release();
  auto scribe = caf::make_counted<peer_scribe>(loop_, descriptor_);
  socket_ = scribe->hdl();
  add_scribe(std::move(scribe));
  last_word_.from = remote_addr(socket_);
  ack_writes(socket_, true);
  read_bytes_ = greeting_read_bytes;
  configure_read(socket_, receive_policy::at_most(read_bytes_));
}

// -- in --------------------------------------------------------------------------------------

void peer_broker::take(byte_view bytes) {
  if (watch_)
    watch_->heard(clock_.steady_ns());
  if (!bytes.empty() && std::exchange(call_.allows_plaintext, false) &&
      bytes.front() != runtime::tls_handshake_record)
    stream_ = peer_stream{};
  if (stage_ == stage::judged) // read before reading was halted
    early_.insert(early_.end(), bytes.begin(), bytes.end());
  take_frames(bytes);
  if (bytes.size() >= read_bytes_ && lane_ == peer_lane::bulk && stream_.tls() == nullptr)
    read_bulk();
  hand_on();
  flush();
  steer();
}

void peer_broker::take_frames(byte_view bytes) {
  while (stage_ == stage::greeting || stage_ == stage::open) {
    auto frame = stream_.read(bytes, lent_buffer_ != nullptr);
    if (!frame && frame.error().code == errc::closed)
      insecure();
    else if (!frame)
      refuse(refusal_reason::malformed, "invalid frame");
    else if (*frame)
      take(**frame);
    else
      break;
    if (stage_ == stage::judged)
      early_.assign(bytes.begin(), bytes.end());
  }
}

// The socket has more than CAF's buffer took. The rest of a long frame goes from the socket to its
// place, and short frames come many in one read. CAF notices an error or the end with its next
// read.
void peer_broker::read_bulk() {
  using frame_buffer = std::array<std::byte, short_frames_bytes>;
  std::shared_ptr<frame_buffer> short_frames;
  bool was_long = false;
  for (std::size_t came = 0; stage_ == stage::open && descriptor_ >= 0 && came < bulk_turn_bytes;) {
    const auto place = stream_.room();
    const bool in_place = !place.empty();
    if (!in_place && short_frames == nullptr)
      short_frames = std::make_shared_for_overwrite<frame_buffer>();
    // A long frame is likely to follow a long one, and only its header should be copied.
    const auto room = in_place ? place
                               : byte_span{*short_frames}.first(was_long ? greeting_read_bytes
                                                                         : short_frames_bytes);
    was_long = in_place;
    const auto bytes = receive_now(descriptor_, room);
    if (bytes == 0)
      return;
    came += bytes;
    metrics_.add(counter::peer_bytes_in, bytes);
    if (!in_place) {
      if (bytes >= short_frames_bytes / 2) // Fewer bytes must not keep the whole buffer.
        lent_buffer_ = std::exchange(short_frames, nullptr);
      take_frames(room.first(bytes));
      lent_buffer_.reset();
    } else if (auto frame = stream_.filled(bytes); !frame) {
      return refuse(refusal_reason::malformed, "invalid frame");
    } else if (*frame) {
      take(**frame);
    }
    if (bytes < room.size())
      return;
  }
}

// CAF zeroes what it offers the kernel before each read: a small batch is not to cost a large
// one's. Without encryption its buffer takes only the beginning of a long frame.
void peer_broker::fit_reads(std::size_t came) {
  auto fit = read_bytes_;
  if (came >= read_bytes_ && lane_ == peer_lane::bulk && stream_.tls() != nullptr)
    fit = std::min(2 * read_bytes_, bulk_read_bytes_max);
  else if (came < read_bytes_ / 4)
    fit = std::max(read_bytes_ / 2, read_bytes_min);
  if (fit != std::exchange(read_bytes_, fit))
    configure_read(socket_, receive_policy::at_most(fit));
}

void peer_broker::take(peer_frame& frame) {
  if (stage_ == stage::greeting || frame.kind == peer_kind::refusal)
    return take_greeting(frame);
  if (on_shard_ && frame.kind != peer_kind::messages && frame.kind != peer_kind::append)
    return refuse(refusal_reason::malformed, "unexpected frame on a connection of a shard");
  switch (frame.kind) {
  case peer_kind::messages:
  case peer_kind::append:
    return take_messages(frame);
  case peer_kind::condition: {
    auto condition = wire::decode_node_condition(frame.body);
    if (!condition)
      return refuse(refusal_reason::malformed, "invalid condition");
    const peer_condition heard{peer_, call_.number, std::move(*condition),
                               hold(frame.body.size() + message_overhead_bytes)};
    for (const auto& storage : call_.routes->storage)
      send(storage, heard);
    return send(call_.routes->metadata, heard);
  }
  case peer_kind::leaders: {
    auto states = wire::decode_leader_states(frame.body);
    if (!states)
      return refuse(refusal_reason::malformed, "invalid states of leaders");
    return send(call_.routes->metadata,
                peer_leaders{peer_, call_.number, std::move(*states),
                             hold(frame.body.size() + message_overhead_bytes)});
  }
  case peer_kind::relay: {
    auto states = wire::decode_relay_states(frame.body);
    if (!states)
      return refuse(refusal_reason::malformed, "invalid relayed leaders");
    return send(call_.routes->metadata,
                peer_relay{peer_, call_.number, std::move(*states),
                           hold(frame.body.size() + message_overhead_bytes)});
  }
  case peer_kind::forward:
  case peer_kind::forwarded: {
    if (lane_ != peer_lane::bulk)
      return refuse(refusal_reason::malformed, "client request on the control connection");
    if (!wire::take_bulk_sum(frame.body, frame.bulk))
      return refuse(refusal_reason::malformed, "corrupted client request");
    auto held = hold(frame.body.size() + frame.bulk.size());
    return send(call_.routes->forwarder,
                peer_forward{peer_, call_.number, frame.kind, std::move(frame.body),
                             std::move(frame.bulk), std::move(held)});
  }
  default:
    return refuse(refusal_reason::malformed, "unexpected handshake");
  }
}

void peer_broker::take_messages(peer_frame& frame) {
  cluster::message_reader reader{frame.body, peer_, call_.own.node};
  const bool alone = frame.kind == peer_kind::append;
  const auto shards = call_.routes->storage.size();
  heard_.resize(shards);
  heard_bytes_.resize(shards);
  auto bulk = frame.lent_bulk.empty() ? runtime::received_bytes{std::move(frame.bulk)}
                                      : runtime::received_bytes{frame.lent_bulk, lent_buffer_};
  auto before = frame.body.size() + bulk.size();
  const auto deliver = [&](cluster::message& what) {
    const auto shard = what.log.value % shards;
    heard_[shard].list.push_back({std::move(what), std::move(bulk)});
    heard_bytes_[shard] += std::exchange(before, sizeof(peer_message));
  };
  while (!reader.done()) {
    auto message = reader.next();
    if (!message || (alone && !reader.done()))
      return refuse(refusal_reason::malformed, "invalid message");
    if (std::holds_alternative<cluster::term_query>(message->body)) [[unlikely]]
      std::ranges::for_each(cluster::split_term_query(*message, shards), deliver);
    else
      deliver(*message);
  }
  stream_.reuse(std::move(frame.body));
}

// What one turn brought a shard travels together.
void peer_broker::hand_on() {
  for (std::size_t shard = 0; shard < heard_.size(); ++shard) {
    if (heard_[shard].list.empty())
      continue;
    auto message = std::exchange(heard_[shard], {});
    message.from = peer_;
    message.held = hold(std::exchange(heard_bytes_[shard], 0));
    send(call_.routes->storage[shard], std::move(message));
  }
}

peer_hold peer_broker::hold(std::uint64_t bytes) {
  untaken_->fetch_add(bytes, std::memory_order_relaxed);
  return {untaken_.get(), [count = untaken_, bytes](const void*) {
            count->fetch_sub(bytes, std::memory_order_relaxed);
          }};
}

void peer_broker::steer() {
  if (descriptor_ < 0 || stage_ == stage::ended)
    return;
  const auto untaken = untaken_ != nullptr ? untaken_->load(std::memory_order_relaxed) : 0;
  const bool full = untaken > (reading_ ? peer_untaken_max : peer_untaken_max / 2);
  const bool more = stage_ != stage::judged && !full;
  if (full && !std::exchange(looks_again_, true))
    look_after(untaken_look_ns, {untaken_round});
  if (more == reading_)
    return;
  reading_ = more;
  if (more) {
    if (watch_)
      watch_->restart(clock_.steady_ns());
    trigger(socket_);
  } else {
    halt(socket_);
  }
}

// -- time ------------------------------------------------------------------------------------

void peer_broker::look() {
  const auto now = clock_.steady_ns();
  const auto here = now - began_ns_;
  if ((stage_ == stage::greeting || stage_ == stage::judged) && here > peer_greeting_ns) {
    if (stream_.tls() != nullptr && stream_.tls()->state() == tls_state::handshake)
      metrics_.add(counter::tls_failures_timed_out);
    return end("no handshake in time");
  }
  if (stage_ == stage::parting && here > peer_parting_ns)
    return end("rejected, but the other node did not close the connection");
  if (stage_ == stage::open && watch_)
    return look_for_silence(now);
  flush();
  look_after(link_watch::period_ns(call_.election_ns), {});
}

void peer_broker::look_for_silence(std::uint64_t now_ns) {
  if (!reading_)
    watch_->restart(now_ns);
  // After a stall this timer may come before the bytes that have arrived meanwhile.
  const auto verdict = watch_->look(now_ns, said_ns_, descriptor_ >= 0 && has_unread(descriptor_));
  if (verdict.silent) {
    last_word_.silent = true;
    return end("no message for " + std::to_string(watch_->timeout_ns(now_ns) / ms_in_ns) + " ms");
  }
  if (verdict.sends_sign)
    write(peer_kind::messages, {});
  flush();
  look_after(watch_->due_ns() - now_ns, {});
}

// A broker that has ended keeps its mailbox: what names itself as its sender there would keep the
// broker too.
void peer_broker::look_after(std::uint64_t ns, peer_look what) {
  caf::delayed_anon_send(caf::actor_cast<caf::actor>(this), std::chrono::nanoseconds{ns}, what);
}

// -- out -------------------------------------------------------------------------------------

void peer_broker::write(peer_kind kind, byte_view body) {
  const auto head = wire::encode_peer_header(kind, body, 0);
  std::vector<std::byte> frame{head.begin(), head.end()};
  frame.insert(frame.end(), body.begin(), body.end());
  writers_.push_back({nullptr, frame.size()});
  stream_.write(std::move(frame));
}

void peer_broker::flush() {
  if (descriptor_ < 0)
    return;
  if (stream_.all_sent())
    return send_directly();
  if (stream_.tls() == nullptr)
    return;
  auto& out = wr_buf(socket_);
  const auto before = out.size();
  stream_.produce(out);
  if (out.size() == before)
    return;
  said_ns_ = clock_.steady_ns();
  caf::io::broker::flush(socket_);
}

// CAF has nothing of ours. It would copy the bytes, ask the kernel whether the socket takes them,
// and send them in its next turn: so it gets only what the socket does not take now. Without TLS it
// gets just a few of these bytes, whose departure shows that the socket has room again.
void peer_broker::send_directly() {
  std::array<byte_view, send_pieces_max> pieces;
  for (auto next = stream_.plain(pieces); !next.empty(); next = stream_.plain(pieces)) {
    std::size_t offered = 0;
    for (const auto& each : next)
      offered += each.size();
    const auto taken = send_some(next);
    stream_.produced(taken);
    acknowledge(stream_.sent(taken));
    if (taken < offered)
      break;
  }
  auto& out = wr_buf(socket_);
  if (stream_.tls() == nullptr) {
    stream_.produce(out, 1 * KiB);
    if (!out.empty())
      caf::io::broker::flush(socket_);
    return;
  }
  for (stream_.produce(out); !out.empty(); stream_.produce(out)) {
    const byte_view bytes = std::as_bytes(std::span{out});
    const auto taken = send_some({&bytes, 1});
    out.erase(out.begin(), out.begin() + static_cast<std::ptrdiff_t>(taken));
    acknowledge(stream_.sent(taken));
    if (!out.empty())
      return caf::io::broker::flush(socket_);
  }
}

// 0 also after an error, which CAF meets when it tries the same.
std::size_t peer_broker::send_some(std::span<const byte_view> pieces) {
  said_ns_ = clock_.steady_ns();
  const auto count = send_now(descriptor_, pieces);
  metrics_.add(counter::peer_bytes_out, count);
  return count;
}

// So many further writes have left the process. Those of one writer that follow each other are one
// word to it.
void peer_broker::acknowledge(std::size_t gone) {
  for (; gone > 0; --gone)
    untold_bytes_ += writers_[untold_++].bytes;
  if (untold_bytes_ < peer_untold_max)
    return;
  untold_bytes_ = 0;
  while (untold_ > 0) {
    writer told{writers_.front().who, 0};
    for (; untold_ > 0 && writers_.front().who == told.who; --untold_) {
      told.bytes += writers_.front().bytes;
      writers_.pop_front();
    }
    if (told.who)
      send(told.who, peer_wrote{peer_, call_.number, told.bytes});
  }
}

void peer_broker::end(std::string words) {
  if (stage_ == stage::ended)
    return;
  stage_ = stage::ended;
  last_word_.words = std::move(words);
  quit();
}

void peer_broker::on_exit() {
  if (descriptor_ >= 0 && !graceful_)
    cut(descriptor_);
  if (last_word_.words.empty())
    last_word_.words = "closed by this node";
  caf::anon_send(call_.directory, std::move(last_word_));
  call_ = {};
  stream_ = {};
  writers_.clear();
  heard_.clear();
}

} // namespace lance::actors
