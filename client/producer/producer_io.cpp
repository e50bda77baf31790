#include "client/producer/producer_io.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "client/producer/registration.hpp"
#include "runtime/check.hpp"
#include "wire/compress.hpp"

namespace lance::client {

namespace {

constexpr std::uint64_t no_event = ~std::uint64_t{0};

// Frames handed to the kernel in one call.
constexpr std::size_t gather_max = 16;

// In the header: the field that changes when a batch is sent again, and when it goes to another
// log.
constexpr std::size_t batch_id_at = 12;
constexpr std::size_t log_at = 40;

// A machine that is busy is late by less.
constexpr std::uint64_t standstill_ns = 2 * s_in_ns;

// A server that was asked before is asked again.
constexpr std::uint64_t greeting_age_max_ns = 1 * s_in_ns;

// Between looks for another way to the leader of a partition that takes nothing.
constexpr std::uint64_t other_way_rest_ns = 60 * s_in_ns;

} // namespace

producer_io::producer_io(producer_shared& shared)
    : shared_(shared), connector_(shared.options.connection),
      backoff_(shared.options.connection.retry), retry_(shared.options.connection.retry),
      window_(shared.options.in_flight_max, shared.options.on_unknown, shared.options.idempotent) {}

void producer_io::run() {
  while (collect()) {
    look_at_the_time();
    if (!channel_)
      connect();
    if (channel_)
      send();
    if (channel_)
      receive();
    if (leaving_ && window_.in_flight() == 0)
      leave();
    if (window_.wants_epoch())
      begin_epoch();
    finish_completed();
    sleep();
  }
  window_.abandon(last_problem_);
  finish_completed();
}

// Moves what is complete from the senders' side to the window. False: the end.
bool producer_io::collect() {
  const std::lock_guard guard{shared_.lock};
  tell_outages();
  move_batches();
  auto& gathered = shared_.gathered;
  const bool hurry = shared_.hurry != 0 || shared_.ending;
  if (hurry || window_.has_room())
    gathered.seal_expired(deadline::now_ns(), hurry);
  push_sealed();
  // A batch that was begun before its partition's outage must move before later ones are sent.
  if (window_.moves_due()) {
    tell_outages();
    move_batches();
    push_sealed();
  }
  // With a full window nothing is sealed for its age: the next answer brings us back here.
  look_at_ns_ = window_.has_room() ? gathered.next_expiry_ns() : 0;
  shared_.look_at_ns = look_at_ns_;
  return !shared_.ending;
}

// The caller holds the lock.
void producer_io::push_sealed() {
  for (auto& batch : shared_.gathered.sealed())
    window_.push(std::move(batch));
  shared_.gathered.sealed().clear();
}

// Under the lock: the senders avoid partitions that take nothing.
void producer_io::tell_outages() {
  if (!window_.outages().changed())
    return;
  std::vector<producer_shared::told_outage> now;
  for (const auto& each : window_.outages().all())
    if (!each.throttled())
      now.push_back({each.of, each.since_ns, !each.invites(), each.why});
  shared_.tell_outages(std::move(now));
  shared_.changed.notify_all();
}

// Under the lock.
void producer_io::move_batches() {
  for (auto& batch : window_.take_movable(deadline::now_ns())) {
    auto* other = shared_.elsewhere(*batch);
    if (other == nullptr) {
      window_.keep(std::move(batch));
      continue;
    }
    // The other partition's open batch may be older than the moved one, and must leave first.
    shared_.gathered.seal(*other);
    shared_.uncharge(*batch->topic, batch->charge);
    batch->topic = other;
    shared_.charge(*other, batch->charge);
    if (batch->finished)
      store_le(batch->frame.data() + log_at, other->log.load().value);
    window_.push(std::move(batch));
  }
}

// --- connecting ----------------------------------------------------------------------------------

void producer_io::connect() {
  if (!window_.has_ready() || deadline::now_ns() < paused_until_ns_)
    return;
  const auto until =
      deadline::after(shared_.options.connection.connect_timeout).or_when(shared_.ending);
  const auto wanted = std::exchange(connect_for_, std::nullopt);
  const auto log = wanted ? wanted : window_.next_log();
  auto fresh = connector_.connect(until, log);
  if (!fresh) {
    last_problem_ = fresh.error();
    tell_trouble(last_problem_);
    if (last_problem_.code == errc::topic_not_found)
      window_.give_up_topic(*log, last_problem_);
    else if (last_problem_.code == other_cluster && !last_problem_.retriable)
      window_.abandon(last_problem_);
    pause();
    return;
  }
  if (const auto known = register_producer(**fresh, until); !known) {
    last_problem_ = known.error();
    if (!last_problem_.retriable)
      window_.abandon(last_problem_);
    tell_trouble(last_problem_);
    pause();
    return;
  }
  channel_ = std::move(*fresh);
  connected_for_ = *log;
  connected_ns_ = last_reply_ns_ = deadline::now_ns();
  silence_ns_ = ns_of(shared_.options.connection.leader_silence);
  ++connects_;
  const std::lock_guard guard{shared_.lock};
  shared_.gathered.join_record_batches(connector_.offers(record_batches_feature));
}

// Says whose batches come on this connection. Nothing is in flight on it.
outcome<> producer_io::register_producer(channel& line, deadline until) {
  if (!shared_.options.idempotent)
    return {};
  const auto named = client::register_producer(line, {producer_, window_.epoch()}, until);
  if (!named)
    return tl::unexpected{named.error()};
  producer_ = *named;
  return {};
}

void producer_io::begin_epoch() {
  window_.begin_epoch();
  if (!channel_)
    return; // the next connection is registered with it
  const auto until =
      deadline::after(shared_.options.connection.connect_timeout).or_when(shared_.ending);
  if (const auto known = register_producer(*channel_, until); !known)
    drop(known.error());
}

void producer_io::drop(const failure& why) {
  const bool busy = window_.in_flight() != 0;
  last_problem_ = why;
  channel_.reset();
  leaving_ = false;
  frames_.clear();
  window_.on_lost(why);
  if (busy) { // an idle connection that was closed is no trouble
    connector_.skip();
    tell_trouble(why);
    pause();
  }
}

// To another server, with everything answered here: nothing becomes unknown by it.
void producer_io::leave() {
  channel_.reset();
  leaving_ = false;
}

void producer_io::tell_trouble(const failure& why) {
  const std::lock_guard guard{shared_.lock};
  shared_.trouble = why;
}

void producer_io::pause() {
  paused_until_ns_ = deadline::now_ns() + ns_of(backoff_.next());
}

void producer_io::pause_as_asked() {
  pause();
  paused_until_ns_ =
      std::max(paused_until_ns_, deadline::now_ns() + ns_of(window_.asked_to_wait()));
}

// What is refused to one partition is no reason to wait with the others.
void producer_io::rest_or_pause() {
  const auto* refused = window_.refused();
  if (refused == nullptr)
    return pause_as_asked();
  const auto now = deadline::now_ns();
  const auto tries = refused->outage != nullptr ? refused->outage->tries : 0;
  window_.rest(now, now + std::max(ns_of(retry_.after(tries)), ns_of(window_.asked_to_wait())));
}

// --- sending -------------------------------------------------------------------------------------

void producer_io::send() {
  while (true) {
    take_frames();
    if (frames_.empty())
      return;
    std::array<byte_view, gather_max> parts;
    std::size_t count = 0;
    for (const auto& frame : frames_) {
      if (count == parts.size())
        break;
      parts[count++] = byte_view{frame.batch->frame}.subspan(frame.sent);
    }
    const auto sent = channel_->line().send(std::span{parts}.first(count));
    if (!sent)
      return drop(network_failure(sent.error(), "sending", channel_->node()));
    if (*sent == 0)
      return;
    advance(*sent);
  }
}

void producer_io::take_frames() {
  const auto now = deadline::now_ns();
  if (now < paused_until_ns_ || leaving_)
    return;
  judge_record_batches(now);
  std::uint64_t batch_id = 0;
  while (auto* batch = leaving_ ? nullptr : window_.take(batch_id)) {
    prepare(*batch, batch_id);
    batch->sent_ns = now;
    frames_.push_back({batch, 0});
  }
}

// What a server offers it says when it is connected to, and by now it may be upgraded.
void producer_io::judge_record_batches(std::uint64_t now_ns) {
  if (!window_.has_record_batches() || connector_.offers(record_batches_feature))
    return;
  if (now_ns - connected_ns_ > greeting_age_max_ns)
    leaving_ = true;
  else
    window_.give_up_record_batches(lacks_record_batches(channel_->node()));
}

// Once per batch: compression, checksums, header. Every time: the id.
void producer_io::prepare(outgoing_batch& batch, std::uint64_t batch_id) {
  auto& frame = batch.frame;
  if (!batch.finished) {
    constexpr auto head = wire::frame_header_bytes;
    auto header = wire::ingest_header(batch.topic->log, batch_id, runtime::real_clock{}.wall_ns(),
                                      batch.records);
    if (connector_.finds_leaders()) // LWP v1 knows no such flag
      header.flags |= wire::flag::place;
    batch.payload_bytes_plain = batch.payload_bytes();
    if (batch.builder) {
      // Where the library refuses to compress, the records go as they are.
      if (!shared_.options.lz4 || !batch.builder->finish(wire::kafka::codec::lz4))
        static_cast<void>(batch.builder->finish());
      header.format = wire::payload_format::record_batch;
    } else if (shared_.options.lz4 && batch.payload_bytes() >= wire::compress_from_bytes) {
      const auto envelope = wire::encode_lz4(byte_view{frame}.subspan(head));
      if (envelope && envelope->size() < batch.payload_bytes()) {
        frame.resize(head);
        frame.insert(frame.end(), envelope->begin(), envelope->end());
        header.flags |= wire::flag::compressed;
      }
    }
    const auto kind = channel_->kind();
    wire::encode_header(wire::seal(header, kind, byte_view{frame}.subspan(head)), kind,
                        frame.data());
    batch.finished = true;
  }
  store_le(frame.data() + batch_id_at, batch_id);
}

void producer_io::advance(std::size_t sent) {
  while (sent != 0) {
    auto& first = frames_.front();
    const auto of_first = std::min(sent, first.batch->frame.size() - first.sent);
    first.sent += of_first;
    sent -= of_first;
    if (first.sent == first.batch->frame.size()) {
      first.batch->sent = true;
      frames_.pop_front();
    }
  }
}

// --- answers -------------------------------------------------------------------------------------

void producer_io::receive() {
  while (channel_) {
    const auto reply = channel_->try_receive();
    if (!reply)
      return drop(reply.error());
    if (!*reply)
      return;
    last_reply_ns_ = deadline::now_ns();
    silence_ns_ = ns_of(shared_.options.connection.leader_silence);
    // A reply to a frame that is not wholly sent would land a batch we still write from.
    const bool early = !frames_.empty() && window_.in_flight() == frames_.size();
    act_on(early ? send_window::verdict::broken : window_.on_reply(**reply, channel_->node()));
  }
}

void producer_io::act_on(send_window::verdict asked) {
  switch (asked) {
  case send_window::verdict::go_on:
    connector_.answered({});
    backoff_.reset();
    redirected_ = false;
    break;
  case send_window::verdict::pause:
    tell_trouble(window_.last_refusal());
    rest_or_pause();
    break;
  case send_window::verdict::look:
    tell_trouble(window_.last_refusal());
    rest_or_pause();
    look();
    break;
  case send_window::verdict::redirect:
    if (!leaving_ && std::exchange(redirected_, true))
      pause(); // they do not agree yet
    connector_.prefer(window_.leader());
    leaving_ = true;
    break;
  case send_window::verdict::broken:
    drop(network_failure({errc::bad_frame, 0}, "receiving", channel_->node()));
    break;
  }
}

// The leader of a log is gone. Another connection finds the next one, where this one was made for
// that log; for others this server finds it, unless it is cut off from the leader. A server of LWP
// v1 finds it itself, if it can.
void producer_io::look() {
  const auto log = window_.refused()->log.load();
  auto& outage = *window_.refused()->outage;
  if (connector_.answered(errc::forward_failed) ||
      (connector_.finds_leaders() && log == connected_for_)) {
    leaving_ = true;
    return;
  }
  const auto now = deadline::now_ns();
  if (now < outage.look_at_ns || !connector_.finds_leaders())
    return;
  outage.look_at_ns = now + std::min(now - outage.since_ns, other_way_rest_ns);
  if (connector_.others_know(log, *channel_)) {
    connect_for_ = log;
    leaving_ = true;
  }
}

// --- time ----------------------------------------------------------------------------------------

void producer_io::look_at_the_time() {
  const auto now = deadline::now_ns();
  window_.wake(now);
  const auto& options = shared_.options;
  if (channel_ && window_.in_flight() != 0) {
    const auto silent_since = std::max(window_.oldest_sent_ns(), last_reply_ns_);
    if (now >= silent_since + ns_of(options.connection.request_timeout))
      drop(network_failure({errc::timed_out, 0}, "waiting for an acknowledgement",
                           channel_->node()));
    else if (now >= silent_since + silence_ns_)
      look_for_successor(now - silent_since);
  }
  if (channel_ && connector_.wants_look())
    leaving_ = true;
  const auto longest = ns_of(options.delivery_timeout);
  if (now > longest)
    window_.expire(now - longest, last_problem_);
}

// The answers may be late for other reasons, so the connection stays unless another node leads, or
// this one answers nobody: then partitions that others lead would wait for it as well.
void producer_io::look_for_successor(std::uint64_t silent_ns) {
  silence_ns_ *= 2;
  const auto leave = [this](std::string why) {
    drop({errc::timed_out, true, channel_->node(), {}, std::move(why)});
  };
  if (const auto leader = connector_.successor(*channel_)) {
    leave("no answer, and another node is now the leader");
    connector_.prefer(*leader);
  } else if (silent_ns >= standstill_ns && connector_.stands_still(*channel_)) {
    leave("no answer, while other servers answer");
  }
}

std::uint64_t producer_io::next_event_ns() const {
  const auto& options = shared_.options;
  auto soonest = look_at_ns_ != 0 ? look_at_ns_ : no_event;
  if (const auto oldest = window_.oldest_ready_ns(); oldest != no_event)
    soonest = std::min(soonest, oldest + ns_of(options.delivery_timeout) + 1);
  if (channel_ ? window_.can_take() && !leaving_ : window_.has_ready())
    soonest = std::min(soonest, paused_until_ns_);
  soonest = std::min(soonest, window_.next_try_ns());
  if (window_.in_flight() != 0)
    soonest =
        std::min(soonest, std::max(window_.oldest_sent_ns(), last_reply_ns_) +
                              std::min(silence_ns_, ns_of(options.connection.request_timeout)));
  return soonest;
}

void producer_io::sleep() {
  if (window_.moves_due())
    return; // A rejected batch does not wait for the end of its partition's rest.
  if (look_at_ns_ == 0 && window_.has_room())
    return; // answers made room: look at what the senders have, which they did not wake us for
  const auto until = deadline::at_ns(next_event_ns());
  if (!channel_) {
    shared_.wake.wait(until);
  } else if (const auto ready =
                 channel_->line().wait(frames_.empty() ? interest::receive : interest::both, until,
                                       shared_.wake.descriptor());
             !ready) {
    drop(network_failure(ready.error(), "waiting", channel_->node()));
  }
  shared_.wake.clear();
}

// --- ends ----------------------------------------------------------------------------------------

void producer_io::finish_completed() {
  auto& completed = window_.completed();
  if (completed.empty() && shared_.stats.connects == connects_)
    return;
  {
    const std::lock_guard guard{shared_.lock};
    shared_.stats.resent = window_.resent();
    shared_.stats.connects = connects_;
    for (auto& done : completed)
      finish(done);
  }
  completed.clear();
  shared_.changed.notify_all();
}

void producer_io::finish(completed_batch& done) {
  auto& stats = shared_.stats;
  auto& batch = *done.batch;
  const auto latency = deadline::now_ns() - batch.begun_ns;
  switch (done.fate) {
  case fate::acknowledged:
    shared_.trouble.reset();
    stats.acknowledged += batch.records;
    stats.batches += 1;
    stats.payload_bytes += batch.payload_bytes_plain;
    stats.ack_latency.record(latency, batch.records);
    break;
  case fate::refused:
    stats.refused += batch.records;
    break;
  case fate::unknown:
    stats.unknown += batch.records;
    break;
  }
  if (done.problem && !shared_.first_failure)
    shared_.first_failure = done.problem;
  if (batch.callbacks.empty())
    shared_.release_locked(std::move(done.batch));
  else
    shared_.callbacks.push(std::move(done), latency);
}

} // namespace lance::client
