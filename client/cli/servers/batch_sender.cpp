#include "client/cli/servers/batch_sender.hpp"

#include <algorithm>
#include <thread>

#include "client/cli/input/interrupt.hpp"
#include "client/cli/servers/payload_limit.hpp"
#include "client/producer/registration.hpp"
#include "runtime/clock.hpp"

namespace lance::client::cli {

namespace {

// Enough for a disk that flushes in milliseconds, and little memory for several partitions at once.
constexpr std::size_t window_batches = 64;
constexpr std::size_t window_bytes = 8 * MiB;

} // namespace

outcome<> batch_sender::send(const wire::fetched_batch& batch, std::uint64_t gap) {
  copier_.begin(batch, gap, connector_.payload_limit());
  while (const auto copy = copier_.next()) {
    waiting_.push_back(
        {++last_, copy->records, copy->format, {copy->payload.begin(), copy->payload.end()}});
    waiting_bytes_ += copy->payload.size();
    if (auto room = wait_below(window_batches, window_bytes); !room)
      return room;
  }
  return {};
}

outcome<> batch_sender::finish() {
  return wait_below(1, ~std::size_t{0});
}

// What is refused or lost on the way goes out again, from the first batch on that is not stored.
outcome<> batch_sender::wait_below(std::size_t batches, std::size_t bytes) {
  auto until = deadline::after(options_.request_timeout);
  while (true) {
    const auto before = waiting_.size();
    if (line_ && posted_ == before && (before < batches && waiting_bytes_ < bytes))
      return {};
    if (before == 0)
      return {};
    auto gone = go_on(until);
    if (waiting_.size() < before) {
      retry_.reset();
      until = deadline::after(options_.request_timeout);
    }
    if (gone)
      continue;
    posted_ = 0;
    const auto wait =
        std::max(retry_.next(), std::chrono::nanoseconds{asked_to_wait(gone.error())});
    if (!gone.error().retriable || until.left() <= wait || interrupted())
      return gone;
    std::this_thread::sleep_for(wait);
  }
}

outcome<> batch_sender::go_on(deadline until) {
  if (line_ && line_->next_login().passed()) {
    if (posted_ > 0)
      return take_reply(until);
    line_.reset();
  }
  if (!line_)
    if (auto ready = connect(until); !ready)
      return ready;
  if (posted_ == waiting_.size())
    return take_reply(until);
  const auto& next = waiting_[posted_];
  if (auto taken = judge_payload(next.payload.size(), connector_.payload_limit(), line_->node());
      !taken)
    return taken;
  if (next.format != wire::payload_format::plain && !connector_.offers(record_batches_feature))
    return tl::unexpected{lacks_record_batches(line_->node())};
  auto header =
      wire::ingest_header(log_, next.number, runtime::real_clock{}.wall_ns(), next.records);
  header.format =
      wire::format_of_copy(next.format, connector_.offers(wire::copied_batches_feature));
  auto posted = line_->post(header, next.payload, until);
  if (posted)
    ++posted_;
  else
    line_.reset();
  return posted;
}

outcome<> batch_sender::connect(deadline until) {
  auto fresh = connector_.connect(until, log_);
  if (!fresh)
    return tl::unexpected{fresh.error()};
  const auto known = register_producer(**fresh, {producer_, 0}, until);
  if (!known)
    return tl::unexpected{known.error()};
  producer_ = *known;
  line_ = std::move(*fresh);
  posted_ = 0;
  return {};
}

// A refusal is followed by those of the batches behind it.
outcome<> batch_sender::take_reply(deadline until) {
  outcome<> done;
  do {
    const auto reply = line_->receive(until);
    if (!reply) {
      line_.reset();
      return tl::unexpected{reply.error()};
    }
    --posted_;
    if (reply->kind() == wire::frame_kind::ack) {
      connector_.answered({});
      stored_up_to(reply->header.batch_id);
      continue;
    }
    failure why{errc::throttled, true, line_->node(), {}, "the server asks to send more slowly"};
    if (reply->is(wire::command::error_response))
      why = failure_of_reply(reply->payload, line_->node());
    else if (reply->kind() != wire::frame_kind::backpressure)
      why = network_failure({errc::bad_frame, 0}, "sending", line_->node());
    if (done)
      done = tl::unexpected{std::move(why)};
  } while (!done && posted_ > 0);
  if (done)
    return done;
  auto& why = done.error();
  connector_.answered(why.code);
  const bool moved = why.code == errc::forward_failed || why.code == errc::outcome_unknown ||
                     why.code == errc::not_leader;
  why.retriable = why.retriable || moved || why.code == errc::out_of_sequence;
  if (moved)
    line_.reset(); // another node leads by now
  return done;
}

// Batches are stored in their order.
void batch_sender::stored_up_to(std::uint64_t number) {
  while (!waiting_.empty() && waiting_.front().number <= number) {
    stored_ += waiting_.front().payload.size();
    waiting_bytes_ -= waiting_.front().payload.size();
    waiting_.pop_front();
  }
}

} // namespace lance::client::cli
