#include "client/producer/send_window.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "runtime/plant.hpp"
#include "wire/error_reply.hpp"

namespace lance::client {

using runtime::plant;
using runtime::planted;

namespace {

// With the pauses between, 1.5 s and more: longer than an election.
constexpr std::uint32_t leaders_asked_max = 5;

// So long a batch that may be stored waits for its partition before another one gets it, too: a new
// leader is there sooner.
constexpr std::uint64_t election_ns = 2 * s_in_ns;

failure about(const outgoing_batch& batch, failure what) {
  what.topic = batch.topic->name;
  return what;
}

// Why a batch ends that waited for its partition: the others of its topic may be well.
failure about(const partition_outage& one) {
  auto why = one.why;
  why.sentence = "partition " + std::to_string(one.of->partition) + ": " + why.sentence;
  return why;
}

} // namespace

void send_window::push(batch_ptr batch) {
  if (fenced_)
    return give_up(std::move(batch), *fenced_);
  // Servers acknowledge what has no bytes, and store and count nothing: the next number would be
  // one too high.
  if (idempotent_ && batch->payload_bytes() == 0)
    return complete(std::move(batch), fate::acknowledged, std::nullopt);
  if (auto* out = batch->topic->outage) {
    if (out->invites()) {
      out->tried = batch.get();
      outages_.change();
      return partition_outages::add(ready_, std::move(batch));
    }
    moves_due_ = moves_due_ || !batch->bound;
  }
  keep(std::move(batch));
}

void send_window::keep(batch_ptr batch) {
  auto* out = batch->topic->outage;
  if (out != nullptr && (out->waiting.empty() || batch->sequence < out->waiting.front()->sequence))
    hold_back(*out, batch->sequence);
  partition_outages::add(out != nullptr ? out->waiting : ready_, std::move(batch));
}

// The batch with this sequence is about to wait for its partition: it was refused, or it has moved
// here from another one. A later batch may be ready to try the partition, and would be stored
// first. That batch waits again, unless its number has fixed its place already.
void send_window::hold_back(partition_outage& out, std::uint64_t sequence) {
  const auto overtakes = [&](const batch_ptr& each) {
    return each->topic == out.of && each->number == 0 && each->sequence > sequence;
  };
  for (auto at = std::ranges::find_if(ready_, overtakes); at != ready_.end();
       at = std::ranges::find_if(ready_, overtakes)) {
    if (out.tried == at->get()) {
      out.tried = nullptr;
      out.try_at_ns = 0; // The next wake() tries the earliest batch.
    }
    partition_outages::add(out.waiting, std::move(*at));
    ready_.erase(at);
  }
}

outgoing_batch* send_window::take(std::uint64_t& batch_id) {
  if (!can_take())
    return nullptr;
  const auto at = ready_.begin() + static_cast<std::ptrdiff_t>(next());
  auto& batch = **at;
  if (idempotent_)
    give_number(batch);
  batch.topic->newest_taken = std::max(batch.topic->newest_taken, batch.sequence);
  batch_id = idempotent_ ? batch.number : next_id_++;
  in_flight_.push_back({std::move(*at), batch_id});
  ready_.erase(at);
  return &batch;
}

bool send_window::can_take() const noexcept {
  const auto at = next();
  return at < ready_.size() && in_flight_.size() < in_flight_max_ &&
         epoch_of(*ready_[at]) == epoch_ && !awaits_trial(*ready_[at]);
}

// A trial costs a round trip. A topic with many partitions needs none before the first outage,
// because the batches of one window leave half of its partitions open for a move.
bool send_window::is_trial(const outgoing_batch& batch) const noexcept {
  const auto& topic = *batch.topic;
  if (batch.bound || batch.perhaps_stored || (topic.acknowledged && topic.outage == nullptr))
    return false;
  const std::size_t partitions = topic.partitions;
  return partitions > 1 && (partitions / 2 <= in_flight_max_ || !outages_.empty());
}

bool send_window::awaits_trial(const outgoing_batch& batch) const noexcept {
  return idempotent_ && std::ranges::any_of(in_flight_, [&](const flying& each) {
           const auto& sent = *each.batch;
           return is_trial(sent) && sent.sequence < batch.sequence &&
                  sent.topic->name == batch.topic->name;
         });
}

// Behind a number that was given up nothing new is sent until the numbers before have their answer.
std::size_t send_window::next() const noexcept {
  if (!idempotent_)
    return 0;
  const auto found = std::ranges::find_if(ready_, [](const auto& each) {
    return each->number != 0 || !each->topic->broken || each->topic->unanswered == 0;
  });
  return static_cast<std::size_t>(found - ready_.begin());
}

std::uint32_t send_window::epoch_of(const outgoing_batch& batch) const noexcept {
  const auto& topic = *batch.topic;
  if (!idempotent_)
    return epoch_;
  if (topic.unanswered != 0)
    return topic.epoch;
  return std::max(epoch_, topic.epoch + (topic.broken ? 1U : 0U));
}

std::optional<log_id> send_window::next_log() const noexcept {
  if (ready_.empty())
    return std::nullopt;
  const auto well =
      std::ranges::find_if(ready_, [](const auto& each) { return each->topic->outage == nullptr; });
  return (well != ready_.end() ? *well : ready_.front())->topic->log.load();
}

send_window::verdict send_window::on_reply(const reply_frame& reply, const std::string& node) {
  if (in_flight_.empty())
    return verdict::broken;
  if (reply.kind() == wire::frame_kind::ack) {
    if (reply.header.batch_id != in_flight_.front().id)
      return verdict::broken;
    auto& topic = *in_flight_.front().batch->topic;
    complete(land(), fate::acknowledged, std::nullopt);
    completed_.back().first_record = wire::place_told(reply.header);
    topic.gaps = 0;
    topic.acknowledged = true;
    recover(topic);
    return verdict::go_on;
  }
  if (reply.kind() == wire::frame_kind::backpressure) {
    last_refusal_ = about(*in_flight_.front().batch,
                          {errc::throttled, true, node, {}, "the server asks to send more slowly"});
    refused_ = nullptr;
    ready_again(land());
    asked_to_wait_ = {};
    return verdict::pause;
  }
  if (reply.is(wire::command::error_response))
    return on_refusal(reply, node);
  return verdict::broken;
}

send_window::verdict send_window::on_refusal(const reply_frame& reply, const std::string& node) {
  auto batch = land();
  auto why = about(*batch, failure_of_reply(reply.payload, node));
  last_refusal_ = why;
  refused_ = batch->topic;
  if (idempotent_ && (why.code == errc::out_of_sequence || why.code == errc::unknown_producer))
    return on_refused_number(std::move(batch), why);
  if (idempotent_ && why.code == errc::fenced)
    fenced_ = why;
  if (!why.retriable && why.code != errc::outcome_unknown) {
    if (why.code == errc::topic_not_found)
      batch->topic->stale = true;
    if (why.code == errc::internal) // its disk failed under the batch: what it kept, nobody knows
      batch->perhaps_stored = true;
    auto& topic = *batch->topic;
    give_up(std::move(batch), why);
    recover(topic);
    if (fenced_)
      give_up_all(why);
    return verdict::go_on;
  }
  const auto code = why.code;
  asked_to_wait_ = client::asked_to_wait(why);
  const bool gone = code == errc::forward_failed || code == errc::outcome_unknown;
  if (gone && !wire::surely_not_stored(why.sentence))
    unanswered(std::move(batch), why); // the leader may have it, without its quorum
  else
    ready_again(std::move(batch));
  if (code != errc::not_leader)
    return gone ? verdict::look : verdict::pause;
  leader_ = wire::parse_error(as_text(reply.payload)).leader;
  return verdict::redirect;
}

// The server did not take a number, because one before it is missing there. A leader stores numbers
// without gaps. But a leader that was replaced, and does not know it yet, says the same of batches
// that its successor has. So what an earlier sending may have stored keeps its number however often
// this is said: with another one it would be stored twice. Others are asked, and if none has it,
// its outcome is unknown.
send_window::verdict send_window::on_refused_number(batch_ptr batch, const failure& why) {
  const bool gap = why.code == errc::out_of_sequence;
  const bool surely_not =
      !batch->perhaps_stored || (gap && planted(plant::perhaps_stored_renumbered));
  if (batch->topic->broken && surely_not) {
    batch->perhaps_stored = false;
    take_number(*batch);
    ready_again(std::move(batch));
  } else if (follows_another(*batch)) {
    ready_again(std::move(batch)); // what was in front comes again, and then this one
  } else if (!gap && surely_not) {
    break_off(*batch->topic); // forgotten for its long silence: it begins anew
    take_number(*batch);
    ready_again(std::move(batch));
  } else if (batch->topic->gaps++ < leaders_asked_max) {
    ready_again(std::move(batch));
    return verdict::look;
  } else {
    give_up(std::move(batch), why); // what was acknowledged before it is gone
  }
  return verdict::go_on;
}

bool send_window::follows_another(const outgoing_batch& batch) const noexcept {
  const auto before = [&](const outgoing_batch& other) {
    return other.topic == batch.topic && other.number != 0 && other.number < batch.number;
  };
  return std::ranges::any_of(in_flight_, [&](const auto& each) { return before(*each.batch); }) ||
         std::ranges::any_of(ready_, [&](const auto& each) { return before(*each); }) ||
         (batch.topic->outage != nullptr &&
          std::ranges::any_of(batch.topic->outage->waiting,
                              [&](const auto& each) { return before(*each); }));
}

void send_window::give_number(outgoing_batch& batch) const noexcept {
  auto& topic = *batch.topic;
  if (batch.number != 0)
    return;
  if (topic.epoch != epoch_) {
    topic.epoch = epoch_;
    topic.numbered = 0;
    topic.broken = false;
  }
  batch.number = ++topic.numbered;
  ++topic.unanswered;
}

void send_window::take_number(outgoing_batch& batch) noexcept {
  if (std::exchange(batch.number, 0) != 0)
    --batch.topic->unanswered;
}

// What is surely not stored goes into the next epoch; what may be is asked for in this one.
void send_window::break_off(outgoing_topic& topic) {
  topic.broken = true;
  for (auto* queue : {&ready_, topic.outage != nullptr ? &topic.outage->waiting : nullptr})
    if (queue != nullptr)
      for (const auto& each : *queue)
        if (each->topic == &topic && !each->perhaps_stored)
          take_number(*each);
}

bool send_window::wants_epoch() const noexcept {
  const auto at = next();
  return in_flight_.empty() && !fenced_ && at < ready_.size() && epoch_of(*ready_[at]) != epoch_;
}

void send_window::begin_epoch() noexcept {
  epoch_ = epoch_of(*ready_[next()]);
}

// --- partitions that take nothing for now --------------------------------------------------------

void send_window::rest(std::uint64_t now_ns, std::uint64_t until_ns) {
  auto* out = refused_->outage;
  if (out == nullptr)
    out = &outages_.begin(*refused_, ready_, now_ns);
  else if (out->try_at_ns != 0)
    return; // it rests already: this one was sent before
  out->why = last_refusal_;
  out->try_at_ns = until_ns;
  ++out->tries;
  outages_.change();
  moves_due_ = true;
}

void send_window::recover(outgoing_topic& topic) {
  if (topic.outage == nullptr)
    return;
  outages_.end(topic, ready_);
  moves_due_ = true; // what waits for others may go here
}

std::vector<batch_ptr> send_window::take_movable(std::uint64_t now_ns) {
  std::vector<batch_ptr> found;
  if (!std::exchange(moves_due_, false))
    return found;
  for (auto& out : outages_.all()) {
    if (out.throttled())
      continue;
    if (!out.of->broken)
      take_last_numbers(out);
    auto& waiting = out.waiting;
    const auto its = std::stable_partition(waiting.begin(), waiting.end(), [&](const auto& each) {
      return !may_move(*each, now_ns - out.since_ns);
    });
    std::move(its, waiting.end(), std::back_inserter(found));
    waiting.erase(its, waiting.end());
  }
  return found;
}

bool send_window::may_move(const outgoing_batch& batch, std::uint64_t out_ns) const noexcept {
  return !batch.bound && batch.number == 0 &&
         (!batch.perhaps_stored || (!idempotent_ && out_ns >= election_ns));
}

// Numbers that nothing with a higher one follows can be given again, as long as they are surely not
// stored: no gap is left.
void send_window::take_last_numbers(partition_outage& from) noexcept {
  for (auto each = from.waiting.rbegin(); each != from.waiting.rend(); ++each) {
    auto& batch = **each;
    if (batch.number == 0)
      continue;
    if (batch.number != from.of->numbered || batch.perhaps_stored)
      return;
    take_number(batch);
    --from.of->numbered;
  }
}

// --- ends ----------------------------------------------------------------------------------------

void send_window::on_lost(const failure& why) {
  while (!in_flight_.empty()) {
    auto batch = std::move(in_flight_.front().batch);
    in_flight_.pop_front();
    if (batch->sent)
      unanswered(std::move(batch), why);
    else
      ready_again(std::move(batch));
  }
  next_id_ = 1;
}

void send_window::expire(std::uint64_t limit_ns, const failure& why) {
  const auto expire_in = [&](std::deque<batch_ptr>& queue) {
    while (!queue.empty() && queue.front()->begun_ns < limit_ns) {
      auto batch = std::move(queue.front());
      queue.pop_front();
      give_up_late(std::move(batch), why);
    }
  };
  expire_in(ready_);
  for (auto& one : outages_.all())
    expire_in(one.waiting);
}

void send_window::abandon(const failure& why) {
  while (!in_flight_.empty()) {
    auto batch = land();
    batch->perhaps_stored |= batch->sent;
    give_up_late(std::move(batch), why);
  }
  expire(~std::uint64_t{0}, why);
}

// What waited for its partition ends with the reason of that.
void send_window::give_up_late(batch_ptr batch, const failure& why) {
  const auto* out = batch->topic->outage;
  give_up(std::move(batch), out != nullptr ? about(*out) : why);
}

void send_window::give_up_all(const failure& why) {
  while (!outages_.empty())
    recover(*outages_.all().front().of);
  while (!ready_.empty()) {
    auto batch = std::move(ready_.front());
    ready_.pop_front();
    give_up(std::move(batch), why);
  }
}

void send_window::give_up_topic(log_id log, const failure& why) {
  const auto give_up_in = [&](std::deque<batch_ptr>& queue) {
    const auto of_it = [log](const batch_ptr& each) { return each->topic->log.load() == log; };
    for (auto at = std::ranges::find_if(queue, of_it); at != queue.end();
         at = std::ranges::find_if(queue, of_it)) {
      auto batch = std::move(*at);
      queue.erase(at);
      batch->topic->stale = true;
      give_up(std::move(batch), why);
    }
  };
  give_up_in(ready_);
  for (auto& one : outages_.all())
    give_up_in(one.waiting);
}

bool send_window::has_record_batches() const noexcept {
  return std::ranges::any_of(ready_, [](const auto& each) { return each->builder != nullptr; });
}

void send_window::give_up_record_batches(const failure& why) {
  auto all = std::exchange(ready_, {});
  for (auto& each : all)
    if (each->builder == nullptr)
      ready_.push_back(std::move(each));
  for (auto& each : all)
    if (each != nullptr)
      give_up(std::move(each), why);
}

std::uint64_t send_window::oldest_sent_ns() const noexcept {
  return in_flight_.empty() ? ~std::uint64_t{0} : in_flight_.front().batch->sent_ns;
}

batch_ptr send_window::land() {
  auto batch = std::move(in_flight_.front().batch);
  in_flight_.pop_front();
  return batch;
}

void send_window::complete(batch_ptr batch, fate end, std::optional<failure> problem) {
  if (batch->number != 0)
    --batch->topic->unanswered;
  if (auto* out = batch->topic->outage; out != nullptr && out->tried == batch.get()) {
    out->tried = nullptr;
    out->try_at_ns = 0; // with the next one
  }
  completed_.push_back({std::move(batch), end, std::move(problem)});
}

void send_window::give_up(batch_ptr batch, const failure& why) {
  const bool perhaps = batch->perhaps_stored && !planted(plant::unknown_told_as_refused);
  const auto end = perhaps ? fate::unknown : fate::refused;
  auto problem = about(*batch, why);
  if (batch->number != 0)
    break_off(*batch->topic);
  complete(std::move(batch), end, std::move(problem));
}

void send_window::unanswered(batch_ptr batch, const failure& why) {
  batch->perhaps_stored = true;
  if (idempotent_ || unknown_ == on_unknown::resend || planted(plant::sent_again_unasked)) {
    ++resent_;
    ready_again(std::move(batch));
    return;
  }
  auto problem = why;
  problem.retriable = false;
  give_up(std::move(batch), problem);
}

void send_window::ready_again(batch_ptr batch) {
  batch->sent = false;
  auto* out = batch->topic->outage;
  const bool first = out != nullptr && out->tried != nullptr
                         ? batch->sequence <= out->tried->sequence
                         : out != nullptr && out->invites();
  if (first) { // the next one to be tried, at a time that rest() says
    out->tried = nullptr;
    out->try_at_ns = 0;
    outages_.change(); // The outage may have invited a batch until now.
  }
  moves_due_ = moves_due_ || (out != nullptr && !batch->bound);
  keep(std::move(batch));
}

} // namespace lance::client
