#include "actors/shard/shard_storage.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "actors/messages/impairment_messages.hpp"
#include "actors/messages/start_messages.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/shard/damage_watch.hpp"
#include "actors/shard/leader_confirmation.hpp"
#include "actors/shard/leader_reports.hpp"
#include "actors/shard/log_compaction.hpp"
#include "actors/shard/log_lifecycle.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_sizes.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/log_upkeep.hpp"
#include "runtime/spare_vectors.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::gauge;

namespace {

const runtime::working_set* working_set_of(const shard_log* log) noexcept {
  return log != nullptr ? &log->memory : nullptr;
}

} // namespace

shard_storage::shard_storage(storage_host& host, const shard_storage_options& options,
                             storage_memory& memory, storage::data_dir& home,
                             runtime::metric_set& metrics)
    : images_(&host.helper()), cache_(options.storage.tail_cache_bytes, &images_),
      shard_(host, *this, *this, options, memory, home, metrics),
      answers_(memory.outcome_messages) {}

// Buffers and messages may return after the actor has ended.
shard_storage::~shard_storage() {
  shard_.disk.join();
  shard_.compaction.reset(); // The compaction thread wakes this actor no more.
  shard_.tiering.reset();    // Neither does the thread of the bucket.
  auto& memory = shard_.memory;
  memory.replies->on_return(nullptr, nullptr);
  memory.outcome_messages.on_return(nullptr, nullptr);
  if (shard_.host.cancels_operations())
    return;
  // Operations that the end of their lane has cut off never end. Replicas read for others only.
  const bool replicas_work =
      !shard_.options.groups.alone && std::ranges::any_of(shard_.logs, [](const auto& entry) {
        return !entry.second.replica.at_rest();
      });
  shard_.readers->abandon_reads(replicas_work);
  if (replicas_work)
    for (auto& [id, log] : shard_.logs)
      log.replica.abandon();
}

caf::behavior shard_storage::start() {
  auto& memory = shard_.memory;
  const auto& options = shard_.options;
  memory.replies->on_return(&shard_storage::wake, this);
  memory.outcome_messages.on_return(&shard_storage::wake, this);
  disk_ = shard_.host.log_disk(shard_.disk);
  shard_.environment = {.door = disk_.get(),
                        .cache = &cache_,
                        .clock = &shard_.clock,
                        .helper = &shard_.host.helper(),
                        .owner = this,
                        .recycled = options.recycled,
                        .pulse = options.pulse,
                        .blocks = memory.blocks.get(),
                        .copied = shard_.home.copied(),
                        .extents = options.extents,
                        .quarantine = shard_.home.quarantine(),
                        .chosen = options.storage,
                        .formats = &shard_.home.formats(),
                        .load = &load_,
                        .loads = &shard_.disk.loads,
                        .checks = &shard_.disk.checks,
                        .upkeep = &shard_.disk.upkeep()};
  if (shard_.tiering != nullptr)
    shard_.tiering->start([this] { wake(this); });
  // Other threads open logs with this environment. A log uses the WAL only after its start(), which
  // its replica calls on this thread.
  shard_.wal.start();
  shard_.replica_places = {.environment = &shard_.environment,
                           .copies = memory.copies.get(),
                           .reader = &shard_.readers->disk(),
                           .chosen = options.groups.raft,
                           .self = options.groups.self,
                           .actor = static_cast<std::uint8_t>(options.shard),
                           .arena = &shard_.copies_arena};
  shard_.lifecycle->start(&shard_storage::wake, this);
  shard_.compaction->start([this] { wake(this); });
  images_.share(*options.cache_memory, shard_.now_ns());
  // CAF tries the handlers in turn, so the handlers of frequent messages come first.
  return {
      // -- batches, fetches and Raft
      [this](runtime::message_ref<sealed>& message) { submit(*message); },
      [this](runtime::message_ref<read_request>& request) { shard_.readers->add(*request); },
      [this](peer_messages& heard) { receive(heard); },
      [this](const peer_wrote& what) { shard_.peers.wrote(what); },
      // -- readers
      [this](const read_request& request) { shard_.readers->add(request); },
      [this](run_request& request) { shard_.readers->read(std::move(request)); },
      [this](const end_read& what) { shard_.readers->end(what); },
      [this](const watch_logs& what) { shard_.readers->watch(what); },
      [this](read_logs& wanted) { shard_.readers->read(wanted); },
      [this](const watch_on& what) { shard_.readers->watch(what); },
      [this](const end_watch& what) { shard_.readers->end(what); },
      // -- elections and leadership
      [this](const vote_saved& what) { vote_is_saved(what); },
      [this](const producers_held& what) {
        if (auto* log = shard_.find(what.log))
          log->replica.producers_held(what.in_term);
      },
      [this](const control_refused& what) {
        if (auto* log = shard_.find(what.log))
          log->replica.control_was_refused(what);
      },
      [this](const confirm_leadership& asked) {
        if (auto* log = shard_.find(asked.log))
          log->replica.confirm_leadership(asked.cookie);
        else
          shard_.send(shard_.confirmer_of(asked.log),
                      leadership_confirmed{asked.log, asked.cookie, false});
      },
      [this](const reports_wanted&) {
        shard_.reports->report_all();
        if (shard_.tiering != nullptr)
          shard_.tiering->report_all();
      },
      // -- logs
      [this](const open_log& wanted) { shard_.lifecycle->open(wanted); },
      [this](const log_wanted& what) { shard_.lifecycle->urge(what.log); },
      [this](const unfence_log& wanted) { shard_.lifecycle->unfence(wanted); },
      [this](const delete_log& wanted) { shard_.lifecycle->remove(wanted); },
      [this](const describe_log& wanted) { describe(wanted); },
      [this](const measure_logs& wanted) { wanted.then(sizes_of(shard_, wanted.logs)); },
      // -- upkeep
      [this](const enforce_retention&) { shard_.upkeep->enforce_retention(); },
      [this](const drop_before& wanted) { shard_.upkeep->drop_before(wanted); },
      [this](const mirror_trimmed& what) {
        if (auto* log = shard_.find(what.log);
            log != nullptr && log->replica.leads_in(what.in_term))
          log->start.begin_deletion(what.before, start_reason::mirror_source,
                                    log->replica.visible().records);
      },
      [this](const segment_ended& what) { shard_.upkeep->segment_ended(what); },
      [this](const disk_changed& what) {
        shard_.groups_have_room = what.groups_have_room;
        shard_.upkeep->disk_changed(what.level);
        shard_.compaction->disk_changed();
      },
      // -- its neighbours
      [this](shard_routes& routes) {
        shard_.routes = std::move(routes);
        arm_timer(shard_.now_ns());
      },
      [this](replica_routes& routes) { shard_.cluster_routes = std::move(routes); },
      [this](const peer_link& link) { peer_linked(link); },
      [this](const tables_lease& lease) {
        shard_.tables_current_until_ns =
            lease.granted == tables_status::current ? lease.until_ns : 0;
      },
      [this](const peer_condition& heard) {
        if (!shard_.peers.accepts_from(heard.peer))
          return;
        shard_.pace.heard(heard.peer, heard.what.unready, heard.what.impaired.has_value());
        shard_.pace.heard_of_corruption(heard.peer, heard.what.internal_log_corrupted);
        shard_.impairment.judge().heard(heard.peer, heard.what);
        if (shard_.tiering != nullptr)
          shard_.tiering->failover().set_peer(heard.peer, heard.what.reads_bucket);
      },
      [this](const node_verdict& what) {
        shard_.impairment.judge().set_node_impaired(what.impaired);
      },
      // -- the node stops: in this order
      [this](const hand_over_logs& wanted) {
        shard_.handing_over_for = wanted.requester;
        hand_over_all();
      },
      [this](const stop_waiting&) { shard_.readers->stop_waiting(); },
      [this](const close_logs& wanted) {
        shard_.readers->stop_waiting();
        shard_.lifecycle->close(wanted.requester);
      },
  };
}

void shard_storage::drop_addresses() {
  shard_.routes = {};
  shard_.cluster_routes = {};
  shard_.handing_over_for = nullptr;
  waiting_descriptions_.clear();
  shard_.peers.clear();
  shard_.lifecycle->forget_requester();
}

// -- turns of the lane -----------------------------------------------------------------------

// Any thread: buffers or messages have returned, or the helper has done something.
void shard_storage::wake(void* self) {
  auto* half = static_cast<shard_storage*>(self);
  half->shard_.has_turn.exchange(true, std::memory_order_release);
  half->shard_.host.notify();
}

bool shard_storage::ready() const {
  return has_work() || shard_.readers->has_news() ||
         shard_.has_turn.load(std::memory_order_acquire);
}

bool shard_storage::has_work() const noexcept {
  return !shard_.changed_logs.empty() || shard_.readers->has_replies() || shard_.wal.has_work() ||
         shard_.disk.has_work();
}

bool shard_storage::poll(bool had_messages) {
  const bool woken =
      shard_.has_turn.load(std::memory_order_relaxed) && shard_.has_turn.exchange(false);
  if (!had_messages && !woken && !has_work())
    return send_news();
  if (woken) {
    shard_.lifecycle->deliver();
    shard_.compaction->advance();
    if (shard_.tiering != nullptr)
      shard_.tiering->advance();
  }
  if (shard_.disk.deliver())
    loads_ended();
  settle_changed();
  if (shard_.elections.has_waiting())
    shard_.elections.grant(shard_.now_ns(), [this](log_id id) {
      auto* log = shard_.find(id);
      return log != nullptr && log->replica.campaign();
    });
  if (shard_.handbacks.has_waiting())
    resume_handbacks();
  if (shard_.wal.has_work())
    shard_.wal.pump(shard_.now_ns());
  if (shard_.disk.checks.is_due())
    shard_.disk.checks.start_round();
  if (shard_.lifecycle->closes())
    shard_.lifecycle->report_closed();
  shard_.catch_up.resume_waiting(shard_.now_ns());
  shard_.readers->serve_waiting();
  if (answers_.has_waiting() && shard_.readers->has_news() && !news_held_in_)
    news_held_in_ = shard_.host.turns();
  answers_.send(shard_.routes.networks, shard_.now_ns(), shard_.host.unit());
  shard_.readers->send_replies();
  (void)send_news();
  if (!shard_.term_queries.empty())
    send_term_queries(shard_);
  shard_.peers.flush([this](const caf::actor& broker, peer_write frames) {
    frames.from = shard_.self();
    shard_.send(broker, std::move(frames));
  });
  return true;
}

// Repeats all that has waited for a load.
void shard_storage::loads_ended() {
  for (const auto id : std::exchange(shard_.loading_logs, {}))
    if (auto* log = shard_.find(id))
      shard_.changed(*log);
  shard_.readers->loads_ended();
  for (const auto& wanted : std::exchange(waiting_descriptions_, {}))
    describe(wanted);
}

void shard_storage::describe(const describe_log& wanted) {
  const auto misses = shard_.disk.loads.misses();
  auto described = shard_.lifecycle->describe(wanted);
  if (shard_.disk.loads.misses() == misses)
    shard_.send(wanted.requester, std::move(described));
  else
    waiting_descriptions_.push_back(wanted);
}

// A lane enters the kernel once in a turn. So that acknowledgements do not wait for the reads that
// their batches cause, the news of these batches leave in the next turn.
bool shard_storage::send_news() {
  if (news_held_in_ && *news_held_in_ == shard_.host.turns())
    return false;
  news_held_in_.reset();
  if (!shard_.readers->has_news())
    return false;
  shard_.readers->send_news();
  return true;
}

// -- batches ---------------------------------------------------------------------------------

void shard_storage::submit(sealed& message) {
  shard_.read_clock();
  const auto parts = message.parts();
  for (std::size_t i = 0; i < parts.size(); ++i) {
    runtime::prefetch_ahead(i, parts.size(), [&](std::size_t at) {
      return working_set_of(shard_.find(parts[at].run.log));
    });
    submit(parts[i].run, parts[i].in_term, message.acks_of(parts[i]), message.sealed_ns);
  }
}

void shard_storage::submit(storage::sealed_run& run, term in_term, std::span<pending_ack> acks,
                           std::uint64_t sealed_ns) {
  const auto id = run.log;
  const auto refuse = [&](errc why) {
    for (const auto& each : acks)
      answer(each, id, false, why);
  };
  auto* log = shard_.find(id);
  if (log == nullptr)
    return refuse(errc::topic_not_found);
  // From a client that did not wait for the drain, or from this node.
  if (shard_.closing || log->ends())
    return refuse(!log->replica.core().alone() ? errc::not_leader // others may lead by now
                  : shard_.closing             ? errc::read_only
                                               : errc::log_opening);
  if (!log->replica.leads_in(in_term))
    return refuse(errc::not_leader);
  for (auto& each : acks) {
    each.since_ns = sealed_ns;
    log->acks.wait(each);
  }
  if (!std::exchange(log->holds_acks, true))
    shard_.ack_holders.push_back(id.value);
  shard_.metrics.add(counter::batches_written, run.batches.size());
  // A stalled log writes nothing, so readers need not leave the disk to it.
  if (log->unwritten_ns == 0 && !run.empty() && log->reported_state != storage::log_state::stalled)
    shard_.readers->batches_wait(*log, sealed_ns);
  const bool was_changed = std::exchange(log->changed, true);
  const auto durable_next = log->files != nullptr ? log->files->durable_next() : batch_number{};
  if (!shard_.peers.loans.has_pool() && !run.chunks.empty()) [[unlikely]]
    shard_.peers.loans.use(*run.chunks.front().buffer.home(), shard_.options.storage);
  log->replica.submit(run);
  // A log without other replicas needs no timer for batches that wait for the write-ahead log, and
  // the end of that write settles it. Any other log is settled at once, because its state has left
  // the CPU's caches by the turn's end.
  if (!was_changed && log->files != nullptr && log->files->awaits_wal() &&
      log->files->durable_next() == durable_next && log->replica.core().alone())
    log->changed = false;
  else
    settle(*log);
}

void shard_storage::answer(const pending_ack& ack, log_id log, bool durable, errc refusal) {
  const auto& to = ack.to;
  if (refusal == errc::outcome_unknown)
    shard_.metrics.add(counter::quorum_failures);
  if (to.network == reply_address::internal || to.network == reply_address::shard) {
    shard_.send(to.network == reply_address::shard ? shard_.routes.ingestion : shard_.user_of(log),
                appended{log, to.ticket, ack.batch, durable, refusal});
    return;
  }
  answers_.add(to, {.done = durable,
                    .refusal = refusal,
                    .log = log,
                    .first_record = durable ? ack.first_record : std::nullopt,
                    .batches = ack.batches,
                    .records_each = ack.records_each});
}

// -- other nodes -----------------------------------------------------------------------------

void shard_storage::receive(peer_messages& heard) {
  // A late heartbeat of a lost leader would cancel the election that the loss has brought forward.
  if (!shard_.peers.accepts_from(heard.from))
    return shard_.metrics.add(counter::group_messages_dropped, heard.list.size());
  shard_.read_clock();
  auto& list = heard.list;
  for (std::size_t i = 0; i < list.size(); ++i) {
    runtime::prefetch_ahead(i, list.size(), [&](std::size_t at) {
      return working_set_of(shard_.find(list[at].what.log));
    });
    if (std::holds_alternative<cluster::term_query>(list[i].what.body)) [[unlikely]]
      receive_term_query(shard_, std::move(list[i].what));
    else if (auto* log = shard_.find(list[i].what.log))
      log->replica.receive(list[i]);
    else if (const auto refusal = cluster::refusal_without_replica(list[i].what))
      shard_.metrics.add(shard_.peers.say(*refusal, {}) ? counter::raft_sent_vote_reply
                                                        : counter::group_messages_dropped);
    else
      shard_.metrics.add(counter::group_messages_dropped);
  }
}

void shard_storage::peer_linked(const peer_link& link) {
  if (link.broker && link.lane == wire::peer_lane::bulk)
    shard_.impairment.judge().bulk_connected(link.peer);
  const auto change = shard_.peers.linked(link, shard_.now_ns());
  if (change == peer_lines::change::none)
    return;
  shard_.pace.withhold(link.peer, link.stale_until_ns);
  // The pace forgets the last condition of a lost node, which may return with an older build that
  // sends no conditions.
  if (change == peer_lines::change::lost) {
    shard_.pace.heard(link.peer, std::nullopt);
    shard_.pace.heard_of_corruption(link.peer, false);
    shard_.impairment.judge().unlinked(link.peer);
  } else {
    shard_.impairment.judge().linked(link.peer);
  }
  shard_.reports->peer_changed(link.peer, change == peer_lines::change::gained);
  for (auto& [id, log] : shard_.logs)
    log.replica.peer_changed(link.peer, change == peer_lines::change::gained);
}

void shard_storage::vote_is_saved(const vote_saved& what) {
  if (what.done) // also while the log is being recovered, for which it counts
    shard_.votes[what.log] = what.row;
  if (auto* log = shard_.find(what.log))
    log->replica.vote_is_saved(what);
}

// A waiting log checks its placement once a second anyway, but the next handback must not wait so
// long.
void shard_storage::resume_handbacks() {
  const auto now_ns = shard_.now_ns();
  while (const auto id = shard_.handbacks.next(now_ns))
    if (auto* log = shard_.find(*id); log != nullptr && log->replica.leads()) {
      shard_.upkeep->check(*log, now_ns);
      shard_.changed(*log);
    }
}

// The node stops. Repeated until no log is led here that another node could lead.
void shard_storage::hand_over_all() {
  bool under_way = false;
  for (auto& [id, log] : shard_.logs)
    under_way = log.replica.leave() || under_way;
  if (!under_way)
    shard_.send(std::exchange(shard_.handing_over_for, nullptr),
                logs_handed_over{shard_.options.shard});
}

// -- when a log has something to do ----------------------------------------------------------
//
// A log that changed is settled before the turn ends. When next_due_ns() comes, tick() follows:
// most often for a heartbeat, after which an idle log has nothing more to do.

void shard_storage::log_changed(storage::log& which) {
  if (auto* log = shard_.find(which.id()))
    shard_.changed(*log);
}

void shard_storage::settle_changed() {
  auto& changed = shard_.changed_logs;
  constexpr std::size_t logs_per_reading = 32; // Settling so many takes well below a millisecond.
  for (std::size_t i = 0; i < changed.size(); ++i) { // settling may add logs
    if (i % logs_per_reading == 0)
      shard_.read_clock();
    runtime::prefetch_ahead(i, changed.size(),
                            [&](std::size_t at) { return working_set_of(changed[at]); });
    if (changed[i] != nullptr && changed[i]->changed)
      settle(*changed[i]);
    if (changed[i] != nullptr && changed.size() >= runtime::prefetch_from_objects &&
        changed[i]->memory.needs_renewal())
      changed[i]->list_memory();
  }
  changed.clear();
}

void shard_storage::settle(shard_log& log) {
  log.changed = false;
  const auto misses = shard_.disk.loads.misses();
  log.replica.settle();
  shard_.awaits_load(log, misses);
  shard_.reports->settled(log);
  if (log.compaction)
    shard_.compaction->settled(log);
  if (log.config.policy.uploads())
    shard_.copied_segments.settled(log);
  if (shard_.tiering != nullptr)
    shard_.tiering->settled(log);
  // No load ends within a turn, so retention that waits for one must not be repeated in it.
  if (log.retention.is_due && log.files != nullptr && !shard_.loading_logs.contains(log.id)) {
    log.retention.is_due = false;
    shard_.upkeep->enforce_retention(log);
  }
  shard_.due(log, next_due_ns(log, shard_.recent_ns()));
  if (log.ends() || shard_.lifecycle->closes())
    shard_.lifecycle->settled(log);
}

void shard_storage::tick(shard_log& log, std::uint64_t now_ns) {
  // A message may have moved the replica's deadline since the timer was set; the timer is then only
  // set again. The replica is asked too, because next_due_ns() postpones an overdue idle log.
  if (log.waiting.empty() && !log.replica.core().alone() && log.replica.due_ns() > now_ns)
    if (const auto later_ns = next_due_ns(log, now_ns); later_ns > now_ns + step_ns())
      return shard_.due(log, later_ns);
  const auto before = log.replica.idle();
  log.replica.tick(now_ns);
  const auto due_ns = next_due_ns(log, now_ns);
  if (before && before == log.replica.idle() && !log.changed && due_ns > now_ns + step_ns())
    return shard_.due(log, due_ns);
  log.replica.continue_handover(now_ns);
  shard_.changed(log);
  if (!log.waiting.empty())
    shard_.readers->wake(log, false);
  const auto patience_ns = shard_.options.groups.quorum_timeout_ns;
  if (!log.acks.empty() && !log.replica.core().alone() && now_ns > patience_ns)
    log.acks.expire(log.id, now_ns - patience_ns, errc::outcome_unknown, *this);
  if (now_ns >= log.next_check_ns)
    shard_.upkeep->check(log, now_ns);
}

// An idle log is due when its Raft group is, and without other replicas never.
std::uint64_t shard_storage::next_due_ns(const shard_log& log, std::uint64_t now_ns) const {
  const auto soon_ns = now_ns + step_ns();
  auto due_ns = std::max(log.replica.due_ns(), soon_ns);
  if (const auto every_ns = shard_.options.groups.raft.heartbeat_ns;
      due_ns != never_ns && log.replica.idle()) // at a time that idle logs have in common
    due_ns = (due_ns + every_ns - 1) / every_ns * every_ns;
  if (log.files != nullptr)
    due_ns = std::min(due_ns, log.files->due_ns());
  for (const auto& each : log.waiting)
    if (each.turn_ns > now_ns)
      due_ns = std::min(due_ns, each.turn_ns);
    else if (each.max_wait_ms == 0 || each.turn_ns != 0) // it waits for other replicas
      due_ns = std::min(due_ns, soon_ns);
    else
      due_ns = std::min(due_ns, each.received_ns + each.max_wait_ms * ms_in_ns);
  if (log.ends() || shard_.lifecycle->closes() || log.replica.hands_over())
    due_ns = std::min(due_ns, soon_ns);
  if (!log.acks.empty() && !log.replica.core().alone()) {
    const auto expires_ns = log.acks.first().since_ns + shard_.options.groups.quorum_timeout_ns;
    due_ns = std::min(due_ns, std::max(expires_ns, soon_ns));
  }
  if (shard_.upkeep->check_interval(log))
    due_ns = std::min(due_ns, std::max(log.next_check_ns, soon_ns));
  return due_ns;
}

// A log that waits for something is ticked at this interval. All logs wait while the node stops,
// and frequent ticks would take the CPU from the thread that closes their files.
std::uint64_t shard_storage::step_ns() const noexcept {
  constexpr std::uint64_t closing_ns_per_log = ms_in_ns / 10;
  const auto usual_ns = shard_.options.groups.raft.heartbeat_ns / 10;
  if (shard_.closing) [[unlikely]]
    return std::max(usual_ns, shard_.logs.size() * closing_ns_per_log);
  return usual_ns;
}

void shard_storage::expired(std::uint64_t now_ns) {
  if (next_tick_ns_ != 0)
    shard_.handbacks.timer_ran(next_tick_ns_, now_ns);
  while (const auto next = shard_.due_times.take(now_ns)) {
    auto* log = shard_.find(log_id{next->log});
    if (log == nullptr || log->due_ns != next->due_ns)
      continue; // it was due earlier, and has been ticked
    log->due_ns = never_ns;
    tick(*log, now_ns);
  }
  if (now_ns >= next_tick_ns_)
    tick_shard(now_ns);
  shard_.reports->tick(now_ns);
  shard_.damage->scrub().drive(now_ns);
  shard_.damage->scrub().report_age(now_ns);
  const auto& replies = *shard_.memory.replies;
  shard_.metrics.set(gauge::buffer_pool_saturation,
                     static_cast<double>(replies.lent()) / replies.count());
  shard_.readers->ask_for_buffers(now_ns);
  arm_timer(now_ns);
}

void shard_storage::tick_shard(std::uint64_t now_ns) {
  next_tick_ns_ = now_ns + shard_.options.storage.tick_ns;
  shard_.wal.tick(now_ns);
  shard_.disk.loads.tick();
  shard_.disk.checks.start_round();
  if (shard_.lifecycle->closes()) // The tick may have done the last step of closing the WAL.
    shard_.lifecycle->report_closed();
  shard_.readers->tick(now_ns);
  if (shard_.elections.has_waiting()) // A permit may have expired.
    shard_.turn_again();
  report_stalls(now_ns);
  shard_.impairment.tick(now_ns);
  if (shard_.tiering != nullptr)
    shard_.tiering->tick(now_ns);
  const bool became_idle = becomes_idle(now_ns);
  images_.share(*shard_.options.cache_memory, now_ns);
  shard_.lifecycle->tick(now_ns);
  shard_.upkeep->tick(now_ns);
  shard_.compaction->tick(now_ns);
  shard_.copied_segments.tick(now_ns);
  if (became_idle ||
      cluster::copies_are_scarce(*shard_.memory.copies, shard_.options.storage.payload_bytes_max))
    make_room();
  if (became_idle) {
    (void)shard_.copies_arena.release();
    runtime::release_spare_vectors();
    shard_.send(shard_.routes.ingestion, shard_idle{});
    shard_.send(shard_.routes.upkeep, shard_idle{});
  }
  if (shard_.handing_over_for)
    hand_over_all();
}

// Batches that go through the write-ahead log never enter the tail cache, so the cache alone cannot
// tell when the load has ended.
bool shard_storage::becomes_idle(std::uint64_t now_ns) {
  const bool cache_emptied = cache_.release_unused(now_ns);
  if (std::exchange(shard_.committed, false))
    committed_ns_ = now_ns;
  if (!committed_ns_)
    return cache_emptied;
  if (now_ns < *committed_ns_ + storage::unused_cache_ns)
    return false;
  committed_ns_.reset();
  return true;
}

void shard_storage::make_room() {
  auto& holders = shard_.buffer_holders;
  for (auto at = holders.begin(); at != holders.end();) {
    auto& replica = shard_.logs.at(*at).replica;
    replica.make_room();
    at = replica.holds_buffer() ? std::next(at) : holders.erase(at);
  }
}

void shard_storage::report_stalls(std::uint64_t now_ns) {
  if (shard_.options.stalls == nullptr || now_ns < next_stall_report_ns_)
    return;
  next_stall_report_ns_ = now_ns + s_in_ns;
  stall_list found;
  shard_.readers->find_stalls(now_ns, found);
  std::erase_if(shard_.ack_holders, [this](std::uint32_t id) {
    auto& log = shard_.logs.at(id);
    log.holds_acks = !log.acks.empty();
    return !log.holds_acks;
  });
  for (const auto id : shard_.ack_holders) {
    auto& log = shard_.logs.at(id);
    if (log.files == nullptr)
      continue;
    const auto& oldest = log.acks.first();
    found.note(oldest.batch < log.files->durable_next() ? wire::stall_cause::replicas
                                                        : wire::stall_cause::disk_writes,
               now_ns - std::min(now_ns, oldest.since_ns),
               [&] { return "log " + std::to_string(log.id.value); });
  }
  shard_.options.stalls->publish(now_ns, std::move(found));
}

void shard_storage::arm_timer(std::uint64_t now_ns) {
  const auto soonest = std::min({next_tick_ns_, shard_.damage->scrub().due_ns(),
                                 shard_.due_times.next_ns(), shard_.reports->due_ns()});
  shard_.host.arm(*this, std::max(soonest, now_ns + 1));
}

} // namespace lance::actors
