// What a replica does of each output of its core, in the order of its members: what waits for
// something goes on when that is there.
#include <array>

#include "cluster/replica/control_entry.hpp"
#include "cluster/replica/replica.hpp"
#include "cluster/replica/replica_compaction.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

// False: the step waits for something, and goes on when that is there.
bool replica::perform() {
  // Most outputs of a leader have nothing for the steps before `tell`.
  if (at_step_ == step::persist && out_.begins_with_telling() && !job_log_)
    at_step_ = step::tell;
  switch (at_step_) {
  case step::none:
    break;
  case step::persist:
    send_resignations(out_.resignations);
    // Clients must find the successor even if this disk takes minutes to save the new term.
    if (out_.changed)
      stop_leading();
    if (!do_persist() || declines_election() || skips_to_start())
      return false;
    take_appender_back();
    at_step_ = step::reopen;
    [[fallthrough]];
  case step::reopen:
    if (!do_reopen())
      return false;
    at_step_ = step::write;
    [[fallthrough]];
  case step::write:
    if (!do_write())
      return false;
    at_step_ = step::tell;
    [[fallthrough]];
  case step::tell:
    told_committed_ = std::max(told_committed_, out_.committed_end);
    owner_.told(*this, out_);
    at_step_ = step::send;
    [[fallthrough]];
  case step::send:
    if (!out_.send.empty() || !out_.fetch.empty() || !out_.events.empty())
      do_send();
    at_step_ = step::append;
    [[fallthrough]];
  case step::append:
    if (!do_append())
      return false;
    at_step_ = step::lead;
    [[fallthrough]];
  case step::lead:
    if (out_.changed && out_.changed->now == role::leader)
      do_lead();
    at_step_ = step::none;
  }
  return true;
}

bool replica::do_persist() {
  if (!out_.persist)
    return true;
  if (!std::exchange(asked_, true))
    owner_.persist(*this, *out_.persist);
  if (planted(plant::vote_not_awaited))
    return true;
  if (!answer_)
    return false;
  if (!*answer_) {
    // Nobody heard of it, and what was promised before stands.
    start_over("votes.log cannot be written");
    retry_at_ns_ += retry_ns;
    return false;
  }
  who_.promised = out_.persist;
  core_->vote_saved(at_);
  return true;
}

// A former leader becomes a follower whose newest batches may not be durable yet, as those of any
// follower. submit() has dropped each run since the core lost its role, so the log and the core end
// at the same batch. The choice is made once for an output: do_reopen() cannot be interrupted.
void replica::take_appender_back() {
  if (copies_ || !log_ || !out_.changed || out_.changed->now == role::leader || out_.begin_at ||
      out_.truncate_to || core_->alone() || !appended_.empty() ||
      (compaction_ && compaction_->copy.has_sender()))
    return;
  const auto start = log_->continuation();
  if (!start || start->next_number != (out_.write ? out_.write->from : core_->log().terms.end()))
    return;
  feed_.forget();
  if (compaction_)
    stop_leading_compaction();
  begin_appending(*start);
}

// A former leader that could not take its appender back gets one from the recovery of its log.
bool replica::do_reopen() {
  if (job_ == deed::reopen) // The helper thread owns `job_log_` until finish_job() ends the job.
    return false;
  const bool lost = out_.changed && !copies_;
  if (!out_.begin_at && !out_.truncate_to && !lost && !job_log_)
    return true;
  if (!job_log_) {
    if (!let_log_go())
      return false;
    job_state_ = state_of(policy_.log, core_->log(), core_->log().terms.start());
    job_end_ = out_.begin_at      ? out_.begin_at->start
               : out_.truncate_to ? *out_.truncate_to
               : out_.write       ? out_.write->from
                                  : core_->log().terms.end();
    job_state_->truncate(job_end_);
    ++counts_.reopened;
    submit_job(deed::reopen);
    finish_job();
    if (job_ == deed::reopen || !job_log_)
      return false;
  }
  first_producers_ = std::move(*std::exchange(job_producers_, std::nullopt));
  use_log(std::move(job_log_));
  if (log_->durable_next() == job_end_)
    return true;
  start_over(log_->state() == storage::log_state::open
                 ? "the end of the log differs from the Raft state"
                 : "disk error");
  return false;
}

bool replica::do_write() {
  if (!out_.write)
    return true;
  const auto& sent = std::get<append>(incoming_.what.body);
  const auto skipped = out_.write->from.value - sent.from.value;
  const auto count = out_.write->end.value - out_.write->from.value;
  // The backlog of a new replica must not displace the newest batches of other logs. The append
  // that gives the replica its vote ends the bypass.
  log_->bypass_cache(sent.end < sent.committed_end && !core_->members().votes(shared_.self));
  for (bool retried = false; written_ < count;) {
    const auto& batch = batches_[skipped + written_];
    const auto sealed = copies_->append_copy(batch.header, {&batch.payload, 1}, urgent_);
    if (sealed) {
      ++written_;
      retried = false;
      continue;
    }
    if (sealed.error().code != errc::exhausted) {
      ++counts_.messages_refused;
      start_over(log_->state() == storage::log_state::open
                     ? "a batch of the leader does not continue the log"
                     : "the log cannot be written: out of disk space, or a disk error");
      return false;
    }
    if (std::exchange(retried, true))
      return false;
    // How long segments are is the leader's to say, whatever this node's own options are.
    const auto header = storage::decode(batch.header);
    if (header && header->has(storage::batch_flag::starts_segment))
      log_->want_segment(header->image_bytes());
    else if (header)
      log_->want_space(header->image_bytes());
    make_way();
  }
  submit_copies();
  return true;
}

// The next append may find room: what fills the pool is on its way, or only kept for readers.
void replica::make_way() {
  submit_copies();
  (void)copies_->release_idle();
  if (shared_.arena != nullptr)
    (void)shared_.arena->release();
  (void)look_at_progress();
  if (!shared_.copies->can_take(1))
    shared_.environment->cache->shrink_to(0);
}

void replica::submit_copies() {
  while (copies_->collect(run_))
    log_->submit(run_);
  log_->pump(at_.now_ns);
}

void replica::do_send() {
  for (const auto& each : out_.send) {
    if (std::holds_alternative<append>(each.body))
      send_append(each);
    else if (std::holds_alternative<rebase>(each.body))
      send_rebase(each);
    else
      owner_.send(*this, each, {});
  }
  if (compaction_) [[unlikely]]
    for (const auto& each : out_.events)
      if (each.what == follower_news::rebased)
        forget_clean_end(each.node);
  for (auto each : out_.fetch) {
    each.bytes_max = owner_.fetch_bytes(each);
    if (auto permit = owner_.permit_fetch(*this, each))
      feed_.fetch(*log_, each, std::move(*permit));
    else
      core_->fetch_deferred(each.to);
  }
}

void replica::send_append(const message& what) {
  const auto& body = std::get<append>(what.body);
  if (!feed_.gather(*log_, what.to, body.from, body.end, pieces_)) {
    if (!feed_.read_late(*log_, what))
      ++counts_.messages_dropped;
    return;
  }
  // After `lance new-cluster` the core does not know the memberships in the previous cluster's
  // batches, and a follower refuses an append that omits one. Those batches come from segments.
  if (feed_.has_fetched() && pieces_.size() == 1) {
    auto held = memberships_in(pieces_.front());
    if (held.size() > body.memberships.size() && held.size() <= append_limits{}.memberships) {
      auto complete = what;
      std::get<append>(complete.body).memberships = std::move(held);
      return owner_.send(*this, complete, pieces_);
    }
  }
  owner_.send(*this, what, pieces_);
}

// One message has room for them: 290,000 that sent a batch each.
constexpr std::size_t known_producers_bytes_max = 16 * MiB;

// What the follower's log begins with, and those producers whose last batch lies before: of the
// others the batches will tell.
void replica::send_rebase(const message& what) {
  const auto& body = std::get<rebase>(what.body);
  // Retention has gone on, or has not yet written down what is known of the producers at the new
  // start: it is asked for again.
  if (log_->start_number() != body.start || job_ == deed::trim)
    return;
  // A front part may be about to change, or the log does not start at its border yet.
  if (log_->front() != nullptr && (job_ != deed::none || log_->border() != body.start))
    return;
  const auto list = snapshot_copy::list_for_rebase(*log_);
  if (!list)
    return;
  const auto start = storage::encode(storage::log_start{policy_.log,
                                                        body.start,
                                                        log_->start_offset(),
                                                        log_->start_record(),
                                                        body.base_term,
                                                        {},
                                                        0,
                                                        log_->compacted() != nullptr,
                                                        log_->remote() != nullptr});
  // Without the file `producers.start`, the present table still knows each silent producer.
  const auto& producers = first_producers_.empty() ? log_->producers() : first_producers_;
  const auto known = storage::encode_producers(
      policy_.log, body.start, producers.before(body.start),
      runtime::level_of(shared_.environment->formats), known_producers_bytes_max - list->size());
  const std::array<byte_view, 3> pieces{start, *list, known};
  owner_.send(*this, what, pieces);
}

bool replica::do_append() {
  if (!out_.append)
    return true;
  if (!copies_) {
    owner_.append_control(*this, *out_.append);
    return true;
  }
  return append_here(*out_.append);
}

// The batch a term begins with, before anybody else appends.
bool replica::append_here(const control_batch& what) {
  const auto payload = encode(what);
  const byte_view piece{payload};
  storage::append_request request;
  request.payload = {&piece, 1};
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.flags = storage::batch_flag::control;
  request.urgent = leads_without_space();
  request.wall_ns = shared_.environment->clock->wall_ns();
  request.elapsed_ns = storage::elapsed_ns(*shared_.environment->clock);
  request.formats = runtime::level_of(shared_.environment->formats);
  copies_->set_term(core_->current_term());
  auto sealed = copies_->append(request);
  if (!sealed && sealed.error().code == errc::exhausted) {
    make_way();
    sealed = copies_->append(request);
  }
  if (!sealed) {
    if (sealed.error().code != errc::exhausted)
      start_over("the first batch of the term cannot be written");
    return false;
  }
  while (copies_->collect(run_)) {
    tell_appended(run_);
    feed_.appended(run_);
    log_->submit(run_);
  }
  log_->pump(at_.now_ns);
  return true;
}

void replica::do_lead() {
  const auto start = copies_->hand_over();
  copies_.reset();
  owner_.lead(*this, start, out_.changed->in_term);
}

} // namespace lance::cluster
