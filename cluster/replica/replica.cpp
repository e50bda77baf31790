#include "cluster/replica/replica.hpp"

#include <algorithm>
#include <cstring>

#include "cluster/replica/control_entry.hpp"
#include "cluster/replica/replica_compaction.hpp"
#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/recovery/producer_recovery.hpp"

namespace lance::cluster {

using runtime::log_level;
using runtime::plant;
using runtime::planted;
using storage::log_state;

namespace {

bool writable(log_state state) noexcept {
  return state == log_state::open || state == log_state::no_space || state == log_state::stalled;
}

// The payload of a batch in a run, which may lie in several chunks.
std::vector<std::byte> payload_in(const storage::sealed_run& run,
                                  const storage::sealed_batch& batch) {
  std::vector<std::byte> payload(batch.header.payload_length);
  const auto begin = batch.position + storage::batch_header_bytes;
  for (const auto& chunk : run.chunks) {
    const auto from = std::max(begin, chunk.file_begin);
    const auto to = std::min(batch.file_end(), chunk.file_end());
    if (from < to)
      std::memcpy(payload.data() + (from - begin), chunk.bytes().data() + (from - chunk.file_begin),
                  to - from);
  }
  return payload;
}

} // namespace

replica::replica(const replica_places& shared, const storage::log_policy& policy,
                 replica_identity who, opened_replica found, replica_owner& owner, moment at)
    : shared_(shared), policy_(policy), who_(std::move(who)), owner_(owner),
      core_(std::make_unique<raft>(shared.chosen, found.start, at)),
      feed_(
          *shared.reader,
          [](void* self) {
            auto& here = *static_cast<replica*>(self);
            here.owner_.wake(here);
          },
          this),
      at_(at), told_durable_(found.start.end), may_be_fit_(found.start.fit),
      told_fit_(found.start.fit), first_producers_(std::move(found.first_producers)) {
  policy_.lift_fence = false; // That held for one opening, and must not lift a later fence.
  core_->set_may_lose(policy_.level != durability::fsync);
  use_log(std::move(found.log));
}

replica::~replica() = default;

bool replica::idle() const noexcept {
  return at_step_ == step::none && job_ == deed::none && feed_.idle() &&
         (log_ == nullptr || log_->idle()) && (!compaction_ || !compaction_->copy.busy());
}

void replica::list_memory(runtime::working_set& into) const noexcept {
  into.add_between(this, &job_opened_); // A batch uses no member between these two places.
  into.add_between(&broken_, this + 1);
  appended_.list_front(into);
  into.add(core_.get());
  core_->log().terms.list_memory(into);
  into.add(&core_->log().members.latest());
  into.add(core_->members().voters);
  into.add(core_->followers());
  if (log_ != nullptr)
    log_->list_memory(into);
  if (copies_ != nullptr) {
    into.add(copies_.get());
    copies_->list_memory(into);
  }
}

// -- inputs --------------------------------------------------------------------------------------

void replica::tick(moment at) {
  at_ = at;
  if (log_ && at.now_ns - ticked_ns_ >= shared_.environment->chosen.tick_ns) {
    ticked_ns_ = at.now_ns;
    log_->tick(at.now_ns);
    ticked_end_ = log_->durable_next();
  }
  go_on();
  if (!may_tick())
    return;
  core_->tick(at_, out_);
  begin_output();
  go_on();
}

// A replica that cannot write the batch that begins a term does not campaign. The only replica
// needs none, and leads so that it can be read.
bool replica::may_tick() const noexcept {
  return settled() && (core_->now() == role::leader || core_->alone() ||
                       log_->state() == log_state::open || leads_without_space());
}

void replica::permit_campaign(moment at) {
  at_ = at;
  go_on();
  if (!may_tick())
    return core_->postpone_campaign(at);
  core_->permit_campaign(at_, out_);
  begin_output();
  go_on();
}

std::uint64_t replica::due_ns() const noexcept {
  // A saved vote and a reopened log wake the owner. After a node's failure a thousand replicas wait
  // for them, and polling would take the CPU from the threads that do this work.
  const bool is_woken =
      (at_step_ == step::persist && asked_ && !answer_) || (job_ == deed::reopen && !job_done_);
  if (is_woken && !ending_)
    return at_.now_ns + shared_.environment->chosen.tick_ns;
  if (!settled() || ending_ || log_ == nullptr || !waiting_.empty() || !appended_.empty())
    return at_.now_ns;
  auto due = core_->due_ns();
  if (compaction_) [[unlikely]]
    due = std::min(due, std::max(compaction_due_ns(), at_.now_ns));
  return log_needs_tick() ? std::min(due, ticked_ns_ + shared_.environment->chosen.tick_ns) : due;
}

bool replica::rests() const noexcept {
  return settled() && !ending_ && log_ != nullptr && waiting_.empty() && appended_.empty() &&
         log_rests() && (core_->idle() || core_->follows_idle());
}

void replica::receive(moment at, message what, runtime::received_bytes beside) {
  at_ = at;
  if (is_resignation(what)) // It neither waits nor is dropped, because it ends a long wait.
    return core_->resigned(at, what.from, what.in_term);
  // A batch as large as a frame may be is more than the bound with its header, and comes alone.
  const bool too_much = waiting_bytes_ > 0 && waiting_bytes_ + beside.size() > waiting_bytes_max;
  if (waiting_.size() >= waiting_max || too_much || broken_) {
    ++counts_.messages_dropped;
    return;
  }
  if (!waiting_.empty()) // A long queue must not keep a shared buffer for each message.
    beside.detach();
  waiting_bytes_ += beside.size();
  waiting_.push_back({std::move(what), std::move(beside)});
  go_on();
}

bool replica::log_rests() const noexcept {
  return ticked_end_ == log_->durable_next() && !log_->needs_ticks();
}

// One tick follows the last write of a log. For batches in the write-ahead log that write is their
// deferred group, whose end wakes the owner.
bool replica::log_needs_tick() const noexcept {
  return (ticked_end_ != log_->durable_next() && !log_->has_deferred()) || log_->needs_ticks();
}

bool copies_are_scarce(const runtime::buffer_pool& copies,
                       std::uint64_t payload_bytes_max) noexcept {
  const auto lent = copies.lent();
  // A batch begins anywhere in a block, and its first buffer takes that block from the start.
  const auto largest = storage::block_bytes + storage::batch_header_bytes + payload_bytes_max;
  return lent > copies.count() / 2 ||
         (lent > 0 && (copies.count() - lent) * copies.buffer_bytes() < largest);
}

void replica::make_room() {
  if (copies_ && !log_needs_tick())
    (void)copies_->release_idle();
}

void replica::unlinked(moment at, node_id node) {
  // A waiting heartbeat of an idle group would make the core wait long for a leader that is gone.
  std::erase_if(waiting_, [node](const waiting_message& each) {
    return each.what.from == node && std::holds_alternative<beat>(each.what.body) &&
           each.beside.empty();
  });
  if (core_)
    core_->unlinked(at, node);
  if (compaction_)
    compaction_->due_ns = 0;
}

void replica::linked(moment at, node_id node) {
  if (core_)
    core_->linked(at, node);
  if (compaction_)
    forget_clean_end(node);
}

void replica::set_may_idle(bool may_idle) {
  may_idle_ = may_idle;
  if (core_)
    core_->set_may_idle(may_idle_);
}

void replica::set_losses(const group_losses& what, batch_number start,
                         std::optional<record_number> required_end) {
  required_end_ = what.lost.empty() ? std::nullopt : required_end;
  start_at_loss_ = what.lost.empty() ? batch_number{} : start;
  losses_ = what;
  if (core_)
    core_->set_losses(losses_);
}

void replica::set_policy(const storage::log_policy& policy) {
  policy_.level = policy.level;
  policy_.linger_ns = policy.linger_ns;
  policy_.retention = policy.retention;
  policy_.replicated = policy.replicated;
  policy_.dispensable = policy.dispensable;
  policy_.remote = policy.remote;
  if (policy_.compaction != policy.compaction)
    set_compaction(policy.compaction);
  if (core_)
    core_->set_may_lose(policy_.level != durability::fsync);
  if (log_)
    apply_policy();
}

void replica::apply_policy() {
  log_->set_level(policy_.level, policy_.linger_ns);
  log_->set_retention(policy_.retention);
  log_->set_compaction(policy_.compaction);
  log_->set_remote(policy_.remote);
  log_->set_replicated(policy_.replicated);
}

// As a death is to the core: it may come between any two deeds.
void replica::end(moment at) {
  at_ = at;
  if (std::exchange(ending_, true))
    return;
  announce_end();
  broken_ = true;
  at_step_ = step::none;
  stop_leading();
  waiting_.clear();
  waiting_bytes_ = 0;
  appended_.clear();
  if (job_ == deed::none && job_log_) // opened anew, and not taken yet: to be closed like any other
    use_log(std::move(job_log_));
  go_on();
}

void replica::abandon(moment at, storage::disposal how) {
  abandoned_ = how;
  end(at);
}

bool replica::ended() const noexcept {
  return ending_ && idle() && (log_ == nullptr || log_->closed());
}

void replica::submit(moment at, term in_term, storage::sealed_run& run) {
  at_ = at;
  if (broken_ || copies_ || !log_ || core_->now() != role::leader ||
      core_->current_term() != in_term) {
    if (planted(plant::dropped_run_logged) && !broken_ && log_ && log_->idle() && !run.empty() &&
        run.batches.front().header.number == log_->durable_next())
      log_->submit(run);
    run.clear();
    return;
  }
  tell_appended(run);
  if (core_->followers().empty())
    feed_.begin(); // the first follower is fed from segments
  else
    feed_.appended(run);
  log_->submit(run);
  log_->pump(at_.now_ns);
  go_on();
}

// Control batches by themselves, what lies between them together: as much as one append takes, for
// followers get whole runs.
void replica::tell_appended(const storage::sealed_run& run) {
  struct {
    batch_number from;
    batch_number end;
    term in_term;
    std::uint64_t bytes = 0;
  } some{};
  const auto flush = [&] {
    if (some.bytes > 0)
      appended_.push({some.from, some.end, some.in_term, some.bytes, std::nullopt});
    some.bytes = 0;
  };
  for (const auto& each : run.batches) {
    const auto& header = each.header;
    const auto end = batch_number{header.number.value + 1};
    // Raft has not asked for a mirror's deletion, and must not take it for the batch that it
    // awaits.
    if (header.has(storage::batch_flag::control) && !header.has(storage::batch_flag::copied)) {
      flush();
      const auto control = decode_control(payload_in(run, each));
      LANCE_CHECK(control.has_value(), header.number.value);
      appended_.push({header.number, end, header.in_term, header.image_bytes(), *control});
      continue;
    }
    if (some.bytes + header.image_bytes() > shared_.chosen.append_bytes &&
        !planted(plant::turn_in_one_frame))
      flush();
    if (some.bytes == 0)
      some = {header.number, end, header.in_term, 0};
    some.end = end;
    some.bytes += header.image_bytes();
  }
  flush();
}

void replica::persisted(const vote_record& row, result<> outcome) {
  if (out_.persist == row)
    answer_ = outcome;
}

void replica::settle(moment at) {
  at_ = at;
  if (log_)
    log_->pump(at.now_ns);
  go_on();
}

template <class Ask>
result<> replica::ask(moment at, Ask what) {
  at_ = at;
  go_on();
  if (!settled())
    return fail(errc::throttled);
  const auto done = what();
  begin_output();
  go_on();
  return done;
}

result<> replica::change_members(moment at, membership_step how, node_id node) {
  return ask(at, [&] { return core_->change_members(at_, how, node, out_); });
}

result<> replica::append_marker(moment at, std::optional<record_number> deletes_before) {
  return ask(at, [&] { return core_->append_marker(at_, out_, deletes_before); });
}

void replica::append_refused(term in_term) noexcept {
  core_->append_refused(in_term);
}

void replica::step_down(moment at) {
  at_ = at;
  go_on();
  if (!settled() || core_->now() != role::leader)
    return;
  told_fit_ = false; // until the next look at the log
  core_->set_fit(at_, false, out_);
  begin_output();
  go_on();
}

result<> replica::resign(moment at) {
  return ask(at, [&] { return core_->resign(at_, out_); });
}

result<> replica::transfer(moment at, node_id to, successor_needs what) {
  return ask(at, [&] { return core_->transfer(at_, to, out_, what); });
}

result<> replica::read(moment at, std::uint64_t token) {
  return ask(at, [&] { return core_->read(at_, token, out_); });
}

result<> replica::resume_fetch(moment at, node_id to) {
  return ask(at, [&] {
    core_->fetch_resumed(at_, to, out_);
    if (compaction_)
      compaction_->copy.resume(to);
    return result<>{};
  });
}

// -- one thing after the other -------------------------------------------------------------------

void replica::go_on() {
  do {
    if (job_ != deed::none || ending_ || broken_) [[unlikely]]
      finish_job();
    if (at_step_ != step::none && !perform())
      return;
  } while (next_input());
}

void replica::begin_output() noexcept {
  at_step_ = step::persist;
  written_ = 0;
  asked_ = false;
  answer_.reset();
}

// True: there is an output to perform now.
bool replica::next_input() {
  if (broken_ || !log_)
    return false;
  if (!appended_.empty()) {
    const auto run = appended_.pop();
    core_->appended(at_, run, out_);
    begin_output();
    return true;
  }
  return take_progress() || (feed_.has_reads() && take_read()) ||
         ((!waiting_.empty() || !incoming_.beside.empty()) && take_message()) ||
         (compaction_ && tend_compaction());
}

storage::log_progress replica::look_at_progress() {
  auto progress = log_->take_progress();
  told_writing_ = log_->writing();
  if (progress.flush_ns != 0)
    flush_ns_ = progress.flush_ns;
  if (progress.grant_changed) {
    if (copies_)
      copies_->set_grant(progress.grant);
    else
      owner_.granted(*this, progress.grant);
  }
  owner_.progressed(*this, progress);
  return progress;
}

bool replica::take_progress() {
  // The start of a write is no progress of the log, but the owner paces its readers by it.
  if (log_->has_progress() || log_->writing() != told_writing_)
    (void)look_at_progress();
  const bool fit = may_be_fit_ && writable(log_->state());
  if (fit != told_fit_) {
    told_fit_ = fit;
    core_->set_fit(at_, fit, out_);
    begin_output();
    return true;
  }
  const auto durable = log_->durable_next();
  if (durable == told_durable_)
    return false;
  told_durable_ = durable;
  feed_.durable(durable);
  core_->durable(at_, {durable, core_->generation(), std::exchange(flush_ns_, 0)}, out_);
  begin_output();
  return true;
}

bool replica::take_read() {
  replica_feed::outcome read;
  if (!feed_.take(read))
    return false;
  if (read.late) {
    const auto& what = *read.late;
    if (!read.failed && what.in_term == core_->current_term() && core_->now() == role::leader)
      owner_.send(*this, what, {&read.bytes, 1});
    return take_read();
  }
  if (core_->now() != role::leader) // The read has outlasted the leadership.
    return take_read();
  if (read.failed) {
    core_->fetch_failed(at_, read.fetched.to, out_);
  } else {
    owner_.fetched(*this, read.fetched);
    core_->fetched(at_, read.fetched, out_);
  }
  begin_output();
  return true;
}

bool replica::take_message() {
  // The log has copied the batches of the previous append. Their memory is freed while the CPU's
  // caches have it, and no follower keeps its last append.
  if (!incoming_.beside.empty()) {
    incoming_.beside.release();
    incoming_ = {};
    batches_ = std::vector<batch_copy>{};
  }
  while (!waiting_.empty()) {
    incoming_ = std::move(waiting_.front());
    waiting_.erase(waiting_.begin());
    waiting_bytes_ -= incoming_.beside.size();
    if (incoming_.what.body.index() >= message::raft_kinds) [[unlikely]] {
      take_compaction_message();
      continue;
    }
    if ((compaction_ && compaction_->copy.ignores(incoming_.what, at_.now_ns)) || !usable())
      continue;
    if (misplaced()) {
      ++counts_.messages_refused;
      core_->misplaced(at_, incoming_.what, out_);
    } else {
      core_->receive(at_, incoming_.what, out_);
    }
    look_at_committed();
    begin_output();
    return true;
  }
  return false;
}

// A leader may lack what was committed before: a majority lost it.
void replica::look_at_committed() {
  const auto end =
      out_.begin_at ? out_.begin_at->start : out_.truncate_to.value_or(told_committed_);
  if (end < told_committed_ && policy_.level != durability::fsync) {
    runtime::log(
        log_level::warning, "committed_batches_lost",
        {{"log", policy_.log.value},
         {"from", end.value},
         {"end", told_committed_.value},
         {"meaning", "a majority of the replicas lost them, as the durability of this topic "
                     "allows; this replica drops them, too"}});
    told_committed_ = end;
  }
  if (!core_->stands_apart() || !may_be_fit_)
    return;
  may_be_fit_ = told_fit_ = false;
  runtime::log(
      log_level::error, "committed_batches_missing",
      {{"log", policy_.log.value},
       {"directory", policy_.directory},
       {"leader", incoming_.what.from.value},
       {"meaning", "most nodes run on older copies of their data: they lack batches that this "
                   "replica knows to be committed, so it keeps its log and does not follow"},
       {"remedy", "start those nodes on their newest data, or restart this one to follow "
                  "them: it then drops what they lack"}});
}

} // namespace lance::cluster
