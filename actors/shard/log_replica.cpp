#include "actors/shard/log_replica.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/move_throttle.hpp"
#include "actors/messages/position_messages.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/shard/damage_watch.hpp"
#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_state_reports.hpp"
#include "actors/shard/log_tiering.hpp"
#include "actors/shard/log_upkeep.hpp"
#include "actors/shard/raft_counters.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "storage/log/remote_part.hpp"

namespace lance::actors {

using cluster::role;
using runtime::counter;
using runtime::log_level;

namespace {

/// A healthy majority commits within milliseconds.
constexpr std::uint64_t commit_wait_ns = 300 * ms_in_ns;
/// Clients probably wait for a log that has grown within this time, so it gets a leader first.
constexpr std::uint64_t busy_log_ns = 15 * s_in_ns;

// In L1 the previous leader may have acknowledged batches that its full followers have dropped, and
// a full leader would take no records anyway. So a full replica campaigns only when all voters have
// had the time to do so first. Transactions and compaction cannot wait for a node that is down.
bool leaves_election_to_others(const shard_context& shard, const shard_log& log) {
  constexpr std::uint64_t head_start_elections = 5;
  if (log.config.group.mode != ack_mode::l1 || log.files == nullptr ||
      log.files->state() != storage::log_state::no_space || log.config.policy.compaction ||
      log.files->producers().holds_readers())
    return false;
  const auto& groups = shard.options.groups;
  return std::ranges::any_of(log.replica.core().members().voters, [&](node_id node) {
    const auto* link = shard.peers.links_of(log.id).find(node);
    return node != groups.self &&
           (link == nullptr || !link->connected ||
            shard.now_ns() < link->since_ns + head_start_elections * groups.raft.election_ns);
  });
}

cluster::message as_urgent(cluster::message what) {
  std::get<cluster::append>(what.body).urgent = true;
  return what;
}

} // namespace

log_replica::~log_replica() = default;

void log_replica::begin(const cluster::replica_identity& who, cluster::opened_replica found) {
  const auto& placed = log_.config.group.wanted;
  found.start.eager = !who.promised && found.start.end == batch_number{1} && !placed.empty() &&
                      placed.front() == who.self;
  if (!who.promised && who.from_bucket && found.log->first_record() > record_number{})
    log_.start.begin_lost();
  // Files that have outlived their row of votes.log never take part in the Raft group either.
  damaged_ = !found.past_known || !found.start.past_known;
  if (found.past_known && damaged_)
    runtime::log(log_level::error, "replica_unusable",
                 {{"log", log_.id.value},
                  {"directory", log_.directory},
                  {"reason", "votes.log lacks the term of the log's last batch"}});
  // The internal logs keep all heartbeats, because clients wait until each node knows a commit.
  auto places = shard_.replica_places;
  places.chosen.sparse_heartbeats = !is_internal_log(log_.id);
  // The internal logs are few, and everything else waits for their leaders.
  places.chosen.elections_take_turns = !is_internal_log(log_.id);
  if (!shard_.options.groups.alone)
    places.chosen.links = &shard_.peers.links_of(log_.id);
  replica_ = std::make_unique<cluster::replica>(places, log_.config.policy, who, std::move(found),
                                                shard_.host.observe(log_.id, *this), shard_.now());
  apply_losses();
  replica_->set_may_idle(shard_.peers.know_idle_groups());
  for (const auto node : placed)
    if (node != who.self && !shard_.peers.contains(node))
      replica_->unlinked(shard_.now(), node);
  shard_.changed(log_);
}

// -- what comes in ---------------------------------------------------------------------------

void log_replica::tick(std::uint64_t now_ns) {
  if (now_ns >= replica_->due_ns())
    replica_->tick(shard_.now());
  hold_if_cut_off();
}

void log_replica::settle() {
  settling_ = true;
  replica_->settle(shard_.recent());
  settling_ = false;
  report_counts();
  if (!shard_.options.groups.alone) {
    report_campaign();
    watch_disk();
  }
  if (holds_buffer())
    shard_.buffer_holders.insert(log_.id.value);
  // A reader that came during a round of heartbeats needs another round, which begins now. A
  // request for the ends of many logs would otherwise wait for one round after the other.
  if (leads_ && !leads_->asking && core().confirmed_ns() < leads_->wanted_ns)
    confirm_by_heartbeats(leads_->wanted_ns);
  if (confirmation_)
    report_confirmation();
  if (!log_.config.group.losses.lost.empty())
    apply_losses();
  if (log_.files == nullptr)
    return;
  auto& files = *log_.files;
  const auto next =
      std::max(std::min(core().readable_end(), files.durable_next()), files.start_number());
  const bool grew = next > visible_.next;
  if (grew)
    grew_ns_ = shard_.recent_ns();
  const auto seen = visible_;
  const auto misses = shard_.disk.loads.misses();
  if (next == files.durable_next()) {
    visible_ = durable_part_of(files);
  } else if (next != seen.next) {
    if (const auto at = files.find_number(next); at)
      visible_ = {next, at->entry.offset, at->entry.first_record};
  }
  visible_.begin = seen.begin;
  visible_.first = seen.first;
  find_begin(files);
  const bool is_loading = shard_.disk.loads.misses() != misses;
  if (std::exchange(visible_is_loading_, is_loading) && !is_loading)
    shard_.readers->resume_reads(log_.id);
  if (auto* remote = files.remote())
    remote->hide_before(visible_.first);
  find_stable_end(files);
  // The replica finds damage in its front part when it copies or changes that.
  if (files.front() != nullptr && files.damage().has_news())
    shard_.damage->damage_changed(files);
  if (is_internal_log(log_.id)) {
    report_settled();
    report_corruption();
  }
  if (!current_ && has_caught_up()) {
    current_ = true;
    shard_.send(shard_.routes.metadata, replica_current{log_.id});
  }
  const auto first = visible_.first_of(files);
  const bool shrank = !log_.start.is_at(first, visible_.first);
  if (shrank) [[unlikely]]
    report_start(first);
  if (std::exchange(answered_, false) || grew || shrank)
    shard_.readers->wake(log_, false);
  if (follower_readers_.is_used()) [[unlikely]]
    tend_follower_readers();
}

// A learner does not help when the next node stops, so a replica that is to vote needs its vote. A
// damaged replica of an internal log is not rebuilt, and would keep its node from being ready.
bool log_replica::has_caught_up() const {
  const auto self = shard_.options.groups.self;
  const bool internal = is_internal_log(log_.id);
  if (internal && (log_.is_damaged() || core().stands_apart()))
    return true;
  const auto& log = core().log();
  const bool leaves = !internal && !std::ranges::contains(log_.config.group.wanted, self);
  return core().current() && (leaves || log.members.before(log.committed_end).members.votes(self));
}

// The logs of consumer groups have no placement that says when they have recovered from a loss.
// They are told all nodes that the cluster has removed, and those count while one of them votes.
void log_replica::apply_losses() {
  const auto& losses = log_.config.group.losses;
  const bool count =
      !is_group_log(log_.id) || std::ranges::any_of(losses.lost, [this](node_id node) {
        return core().members().votes(node);
      });
  has_losses_ = count && !losses.lost.empty();
  replica_->set_losses(count ? losses : cluster::group_losses{}, log_.config.group.start,
                       log_.config.group.required_end);
}

// Where the index cannot be read, readers of records still see none that are deleted. In a remote
// part the beginning may be only that of the segment, and the part passes over the deleted batches.
void log_replica::find_begin(storage::log& files) {
  const auto deleted = files.producers().deleted().newest_below(visible_.next);
  if (!deleted || deleted->before <= visible_.first)
    return;
  const auto there = files.readable_from(deleted->before);
  const auto at = there < visible_.records ? files.find_record(there) : storage::located_batch{};
  if (storage::is_loading(at))
    return;
  visible_.first = deleted->before;
  rough_begin_ns_.reset();
  if (at)
    visible_.begin = there < visible_.records ? at->entry.offset : visible_.end;
  else if (auto* remote = files.remote(); remote != nullptr)
    if (const auto row = remote->row_with(there)) {
      visible_.begin = std::max(visible_.begin, row->facts.first_offset);
      if (there > row->facts.first_record)
        rough_begin_ns_ = never_ns;
    }
}

std::optional<storage::remote::chunk_request> log_replica::refine_begin() {
  if (!rough_begin_ns_)
    return std::nullopt;
  auto& files = *log_.files;
  const auto found = files.find_record(files.readable_from(visible_.first));
  if (!found && found.error().code == errc::not_here &&
      visible_.first > files.remote()->start().record)
    return files.remote()->missing();
  if (found)
    visible_.begin = std::max(visible_.begin, found->entry.offset);
  if (!storage::is_loading(found))
    rough_begin_ns_.reset();
  return std::nullopt;
}

// The stable end moves only with the log's first record or its end, and both wake the readers.
void log_replica::find_stable_end(storage::log& files) {
  visible_.unstable.reset();
  const auto stable = files.stable_end({visible_.next, visible_.end, visible_.records});
  if (stable.record >= visible_.records)
    return;
  // DeleteRecords does not wait for a transaction, and no end may lie before the first record.
  visible_.unstable = {stable.number, std::max(stable.offset, visible_.begin),
                       std::max(stable.record, visible_.first)};
}

void log_replica::receive(peer_message& heard) {
  // A lost node may be connected again with an empty disk: it has forgotten its votes.
  if (has_losses_ && std::ranges::contains(log_.config.group.losses.lost, heard.what.from))
    return;
  if (const auto* report = std::get_if<cluster::read_report>(&heard.what.body)) [[unlikely]]
    return take_report(heard.what.from, *report);
  if (log_.id.value < cluster::internal_logs && !admits(heard.what)) [[unlikely]]
    return shard_.metrics.add(counter::group_messages_dropped);
  if (follower_readers_.is_used()) [[unlikely]]
    replica_->set_has_readers(has_follower_readers());
  const auto before = idle();
  if (log_.id.value < cluster::internal_logs) // The internal logs use another connection.
    shard_.impairment.judge().received(heard.what, core());
  replica_->receive(shard_.recent(), std::move(heard.what), std::move(heard.beside));
  if (!before || before != idle() || log_.changed)
    shard_.changed(log_);
}

bool log_replica::admits(const cluster::message& what) {
  const bool waited = removal_.waits();
  if (removal_.admits(what, core().log(),
                      {.now_ns = shard_.recent_ns(),
                       .current_until_ns = shard_.tables_current_until_ns,
                       .election_ns = shard_.options.groups.raft.election_ns}))
    return true;
  if (!waited)
    runtime::log(log_level::info, "replica_return_delayed",
                 {{"log", log_.id.value},
                  {"meaning", "the Raft group once removed a replica on this node: copying resumes "
                              "when __meta shows that this one is not to be deleted"}});
  return false;
}

void log_replica::vote_is_saved(const vote_saved& what) {
  replica_->persisted(what.row, what.done ? result<>{} : fail(what.refusal));
  shard_.changed(log_);
}

void log_replica::peer_changed(node_id peer, bool connected) {
  replica_->set_may_idle(shard_.peers.know_idle_groups());
  if (connected)
    replica_->linked(shard_.now(), peer);
  else
    replica_->unlinked(shard_.now(), peer);
  doubt_reports(peer);
  shard_.changed(log_); // something may be due earlier now
}

bool log_replica::campaign() {
  if (core().stage() != cluster::campaign_stage::waiting)
    return false;
  if (shard_.impairment.judge().may_campaign(log_.id, core()) &&
      !leaves_election_to_others(shard_, log_))
    replica_->permit_campaign(shard_.now());
  else
    replica_->postpone_campaign(shard_.now());
  report_campaign();
  shard_.changed(log_);
  return stage_ == cluster::campaign_stage::running;
}

void log_replica::report_campaign() {
  const auto stage = core().stage();
  if (std::exchange(stage_, stage) != stage)
    shard_.elections.update(log_.id, stage,
                            grew_ns_ != 0 && shard_.recent_ns() < grew_ns_ + busy_log_ns);
}

void log_replica::configure(const open_log& wanted) {
  const auto& placed = log_.config.group.wanted;
  const auto& now_placed = wanted.group.wanted;
  if (leads_) {
    leads_->reported = false; // the node that changed it hears when the change holds
    if (!placed.empty() && !now_placed.empty() && placed.front() != now_placed.front()) {
      leads_->since_ns = 0; // an operator's wish is not kept waiting
      // An operator's transfer only reorders the replicas, and is not paced. Other changes, such as
      // the removal of a wiped node, can affect thousands of logs at once.
      leads_->wished = std::ranges::is_permutation(placed, now_placed);
    }
  }
  log_.config = wanted;
  shard_.upkeep->configured(log_);
  replica_->set_policy(wanted.policy);
  if (log_.tiering != nullptr)
    shard_.tiering->look_at(log_);
  apply_losses();
}

void log_replica::end(std::optional<storage::disposal> deleted) {
  deleted ? replica_->abandon(shard_.now(), *deleted) : replica_->end(shard_.now());
}

// -- writes ----------------------------------------------------------------------------------

void log_replica::submit(storage::sealed_run& run) {
  if (!run.empty()) {
    replica_->submit(shard_.recent(), leads_->in_term, run);
    if (!shard_.options.groups.alone)
      shard_.impairment.judge().appended(log_.id, core(), shard_.recent_ns());
    return;
  }
  // Repeated batches: they are stored already, or about to be.
  if (const auto known = core().acks())
    log_.acks.durable(log_.id, known->end(log_.config.group.mode), known->l2_end, shard_.answers);
  if (log_.files != nullptr)
    log_.files->submit(run); // which reports an earlier failure
}

void log_replica::trim() {
  replica_->trim(shard_.now(), log_.start.committed());
}

void log_replica::append_marker() {
  (void)replica_->append_marker(shard_.now());
}

void log_replica::delete_records(record_number before, start_reason reason) {
  const auto high_watermark = visible_.records;
  if (!log_.start.is_deleting() && replica_->append_marker(shard_.now(), before))
    log_.start.begin_deletion(before, reason, high_watermark);
}

void log_replica::control_was_refused(const control_refused& what) {
  if (!leads_ || leads_->in_term != what.in_term)
    return;
  replica_->append_refused(what.in_term);
  if (what.deletes)
    log_.start.abandon_deletion();
  shard_.changed(log_);
}

// -- compaction ------------------------------------------------------------------------------

void log_replica::set_compaction_wish(batch_number old_end, bool ignore_replicas) {
  const auto due_ns = replica_->due_ns();
  replica_->set_compaction_wish(shard_.now(), old_end, ignore_replicas);
  if (replica_->due_ns() < due_ns)
    shard_.changed(log_);
}

result<> log_replica::switch_compacted(const storage::compaction_switch& change) {
  return replica_->switch_compacted(shard_.now(), change);
}

void log_replica::discard_switch(const storage::compaction_switch& change) {
  replica_->discard_switch(change);
  shard_.changed(log_);
}

// -- tiered storage --------------------------------------------------------------------------

cluster::remote::tiering_state log_replica::tiering_state(storage::disk_level disk) const {
  return cluster::remote::tiering_state_of(*replica_, disk);
}

bool log_replica::offload(std::vector<storage::remote::segment_metadata> rows) {
  shard_.changed(log_);
  return replica_->offload(shard_.now(), std::move(rows)).has_value();
}

// -- followers that catch up -----------------------------------------------------------------

// A voter is never throttled, because acknowledgements may wait for it.
move_throttle* log_replica::throttle_of(node_id node) const {
  const auto& group = log_.config.group;
  const bool throttled =
      group.listed_as_throttled ? leads_ && core().members().learns(node) : moves_to(node);
  return throttled ? group.throttle.get() : nullptr;
}

std::uint64_t log_replica::fetch_bytes(const cluster::fetch_request& what) const {
  std::uint64_t bytes = what.bytes_max;
  if (const auto* throttle = throttle_of(what.to))
    bytes = throttle->read_bytes(what.to, bytes);
  if (is_internal_log(log_.id) || !moves_to(what.to))
    return bytes;
  return std::min(bytes, shard_.moves->read_bytes({log_.id, what.to}));
}

// The internal logs are small, and the node needs them first: they do not wait for the partitions.
std::optional<cluster::read_permit> log_replica::permit_fetch(cluster::replica& who,
                                                              const cluster::fetch_request& what) {
  if (is_internal_log(log_.id))
    return cluster::read_permit{};
  const bool paced =
      moves_to(what.to) && !shard_.moves->may_read({log_.id, what.to}, visible_.end,
                                                   shard_.now_ns(), shard_.clock.wall_ns());
  const auto* throttle = throttle_of(what.to);
  if (paced || (throttle != nullptr && !throttle->may_read(what.to, shard_.now_ns()))) {
    leads_->paced = true;
    log_.next_check_ns = 0;
    return std::nullopt;
  }
  const auto& log = who.core().log();
  const bool urgent = log.committed_end < log.terms.end() && what.from >= log.committed_end;
  return shard_.catch_up.take(log_.id, what.to, urgent);
}

void log_replica::fetched(cluster::replica&, const cluster::fetched_range& what) {
  shard_.peers.backlog_follows(what.to, what.bytes);
  if (moves_to(what.to))
    shard_.moves->sent({log_.id, what.to}, what.bytes, shard_.now_ns());
  if (auto* throttle = throttle_of(what.to))
    throttle->sent(what.to, what.bytes, shard_.now_ns());
  shard_.catch_up.sent(log_.id, what.to, what.end, what.bytes, shard_.now_ns());
}

bool log_replica::in_flight(node_id to, batch_number end) const {
  if (end == batch_number{}) // A piece of a compacted file has no batches.
    return replica_->piece_in_flight(to);
  return leads_ && std::ranges::any_of(core().followers(), [&](const auto& each) {
           return each.node == to && !each.away && each.durable_end < end &&
                  (each.asked || each.next >= end);
         });
}

bool log_replica::resume_fetch(node_id to) {
  return !leads_ || replica_->resume_fetch(shard_.now(), to).has_value();
}

// -- reads -----------------------------------------------------------------------------------

result<bool> log_replica::may_read(read_request& asked, bool may_wait, std::uint64_t now_ns) {
  if (!leads_) {
    if (asked.from_follower)
      follower_readers_.note_fetch(now_ns);
    if (asked.from_follower && serves_as_follower(now_ns))
      return true;
    return fail(errc::not_leader);
  }
  if (!core().settled())
    return fail(errc::log_opening);
  if (core().alone())
    return true; // what is durable is committed, and readers see it
  const auto committed = core().log().committed_end;
  if (!asked.acknowledged) {
    const bool ahead =
        log_.config.group.mode == ack_mode::l1 && visible_.end < log_.files->durable_end();
    asked.acknowledged = ahead ? std::max(committed, log_.files->durable_next()) : committed;
  }
  if (visible_.next >= *asked.acknowledged || !visible_.is_reached_by(asked))
    return true;
  if (may_wait && now_ns - asked.received_ns < commit_wait_ns)
    return false;
  // A consumer must not see the end of the log while this replica lacks committed batches.
  if (visible_.next < committed && tells_the_end(asked))
    return fail(errc::log_opening);
  return true;
}

bool log_replica::tells_the_end(const read_request& asked) const noexcept {
  return visible_.has_nothing_for(asked);
}

cluster::term_position log_replica::end_of(term wanted) const noexcept {
  if (wanted >= core().current_term())
    return {cluster::no_end, core().current_term()};
  const auto& terms = core().log().terms;
  const auto found = terms.last_place(terms.end(), wanted);
  if (found.end > terms.start())
    return found;
  // No leader is elected in term 0, which is the first epoch of every partition of Kafka: a client
  // that brings it from there has lost no records here.
  return {wanted == term{} ? cluster::no_end : found.end, wanted};
}

std::optional<log_replica::idle_state> log_replica::idle() const noexcept {
  if (!replica_->rests())
    return std::nullopt;
  return idle_state{core().current_term(), core().log().terms.end(), core().log().committed_end};
}

// -- what the replica asks for ---------------------------------------------------------------

void log_replica::persist(cluster::replica&, const cluster::vote_record& row) {
  shard_.send(shard_.cluster_routes.votes, save_vote{row, shard_.self()});
}

void log_replica::send(cluster::replica&, const cluster::message& what,
                       std::span<const byte_view> beside) {
  if (log_.id.value < cluster::internal_logs)
    shard_.impairment.judge().sent(what, beside);
  const bool urgent = leads_ && (log_.start.is_deleting() || !core().settled()) &&
                      std::holds_alternative<cluster::append>(what.body) &&
                      shard_.home.formats().level() >= runtime::urgent_appends_level;
  const bool sent =
      urgent ? shard_.peers.say(as_urgent(what), beside) : shard_.peers.say(what, beside);
  shard_.metrics.add(sent ? sent_counter(what) : counter::group_messages_dropped);
}

void log_replica::lead(cluster::replica&, const storage::append_start& start, term in_term) {
  const bool alone = core().alone();
  leads_ = leadership{.in_term = in_term, .since_ns = shard_.now_ns(), .alone = alone};
  blocked_.begin_term();
  log_.sent = {}; // The log may have lost its last records since a former term.
  log_.sent.lead(start.next_record.value);
  if (start.next_number == batch_number{1})
    log_.retention.policy.begin_empty();
  shard_.metrics.add(counter::raft_elections_won);
  runtime::log(event_level(), "leadership_gained",
               {{"log", log_.id.value}, {"term", in_term.value}});
  if (has_losses_)
    shard_.send(shard_.routes.metadata,
                log_continued{log_.id, start.next_offset, start.next_record});
  shard_.send(shard_.routes.ingestion,
              begin_leading{std::make_shared<const storage::append_start>(start), in_term, alone});
  report_leader({log_.id, in_term, shard_.options.groups.self, true, core().settled()});
}

void log_replica::append_control(cluster::replica&, const cluster::control_batch& what) {
  shard_.send(shard_.routes.ingestion, actors::append_control{log_.id, leads_->in_term, what});
}

void log_replica::granted(cluster::replica&, const storage::append_grant& grant) {
  shard_.send(shard_.routes.ingestion, log_grant{log_.id, grant});
}

void log_replica::progressed(cluster::replica& who, const storage::log_progress& what) {
  if (log_.files == nullptr)
    return;
  shard_.readers->writes_changed(log_, what.groups > 0);
  report_progress(shard_, log_, what);
  // Producers of a replicated log hear it when another node leads: the outcome is unknown.
  if (what.failed && leads_ && leads_->alone) {
    if (who.core().leads_alone()) // the commit before it may have ended in the same turn
      log_.acks.durable(log_.id, what.durable_next, what.durable_next, shard_.answers);
    log_.acks.failed(log_.id, what.failed_end, errc::io_failed, shard_.answers);
  }
  log_.retention.is_due = log_.retention.is_due || what.closed_segments > 0;
}

// Batches that are not acknowledged yet have an unknown outcome.
void log_replica::follow(cluster::replica& who) {
  if (!leads_)
    return;
  const auto ended = *std::exchange(leads_, std::nullopt);
  log_.start.abandon_deletion();
  shard_.metrics.add(counter::raft_leader_stepdowns);
  const auto lost =
      lost_counter(who.core().now() == role::leader ? std::nullopt
                                                    : std::optional{who.core().stepped_down_by()});
  shard_.metrics.add(lost);
  runtime::log(event_level(), "leadership_lost",
               {{"log", log_.id.value}, {"term", ended.in_term.value}, {"cause", label_of(lost)}});
  shard_.send(
      shard_.routes.ingestion,
      end_leading{log_.id, ended.in_term, ended.alone ? errc::log_opening : errc::not_leader});
  report_leader(
      {.log = log_.id,
       .in_term = ended.in_term, // told() reports a newer term when it is saved.
       .deposed = lost == counter::raft_lost_newer_term || lost == counter::raft_lost_lost_majority,
       .resigned = lost == counter::raft_lost_resigned});
  log_.acks.fail_all(log_.id, errc::outcome_unknown, shard_.answers);
  shard_.readers->batches_wait(log_, 0); // what comes now is dropped
  shard_.readers->wake(log_, true);      // other nodes have what they wait for
}

void log_replica::told(cluster::replica& who, const cluster::raft_output& out) {
  if (out.changed && out.changed->now != role::leader)
    report_leader({log_.id, out.changed->in_term, out.changed->leader, false});
  if (out.changed && out.changed->leader)
    shard_.handbacks.ended(log_.id, *out.changed->leader, shard_.recent_ns());
  if (out.acks && leads_) {
    const auto mode = log_.config.group.mode;
    const auto end = out.acks->end(mode);
    if (mode == ack_mode::l2 && !log_.acks.empty() && log_.acks.first().batch < end)
      shard_.metrics.observe(runtime::histogram::replication_latency,
                             shard_.recent_ns() -
                                 std::min(shard_.recent_ns(), log_.acks.first().since_ns));
    log_.acks.durable(log_.id, end, out.acks->l2_end, shard_.answers);
    if (const bool alone = who.core().alone(); std::exchange(leads_->alone, alone) != alone)
      shard_.send(shard_.routes.ingestion, leads_alone{log_.id, leads_->in_term, alone});
  }
  if (!out.reads.empty()) {
    answered_ = true;
    if (leads_)
      leads_->asking = false;
  }
  for (const auto& each : out.events)
    report_follower(each);
  if (!settling_) // Otherwise the rest of settle() follows, and sees this output.
    shard_.changed(log_);
}

bool log_replica::let_go(cluster::replica&, storage::log&) {
  if (!log_.ends())
    log_.state = shard_log::reloading{};
  damaged_ = log_.is_damaged();
  shard_.readers->wake(log_, true);
  return log_.reads == 0;
}

void log_replica::opened(cluster::replica& who) {
  log_.files = who.log();
  visible_ = {};
  rough_begin_ns_.reset();
  if (log_.tiering != nullptr)
    shard_.tiering->reopened(log_);
  shard_.readers->writes_changed(log_, false);
  shard_.readers->batches_wait(log_, 0);
  if (log_.files != nullptr) {
    if (log_.is<shard_log::reloading>())
      log_.state = shard_log::serving{};
    log_.reported_state = log_.files->state();
    log_.files->hold_space(shard_.lacks_space(log_.id));
  }
  shard_.changed(log_);
}

void log_replica::wake(cluster::replica&) {
  shard_.changed(log_);
}

// -- what others hear ------------------------------------------------------------------------

// A node that runs alone leads every log as soon as it is open.
log_level log_replica::event_level() const noexcept {
  return shard_.options.groups.alone ? log_level::debug : log_level::info;
}

void log_replica::report_leader(const log_led& what) {
  const auto& routes = shard_.routes;
  shard_.send(routes.metadata, what);
  if (is_group_log(what.log))
    shard_.send(routes.groups, what);
  if (shard_.options.groups.alone) { // clients' requests have nowhere else to go
    if (what.here && what.in_term != term{})
      for (const auto& network : routes.networks)
        shard_.send(network, log_led{.log = what.log, .in_term = what.in_term, .alone = true});
    return;
  }
  for (const auto& network : routes.networks)
    shard_.send(network, what);
  if (shard_.cluster_routes.forwarder)
    shard_.send(shard_.cluster_routes.forwarder, what);
}

// A batch of the current term is committed: all that earlier terms committed lies before it. A
// follower that restarts within a term must also have what the leader has committed meanwhile.
void log_replica::report_settled() {
  const auto now_in = core().current_term();
  if (settled_in_ == now_in || visible_.next != core().log().committed_end ||
      !core().knows_earlier_terms() ||
      (core().now() != role::leader && visible_.next < core().announced_end()))
    return;
  settled_in_ = now_in;
  shard_.send(shard_.user_of(log_.id), journal_settled{now_in, visible_.end, log_.id});
}

void log_replica::report_start(record_number first) {
  const auto reason = log_.start.observe(first, visible_.first);
  if (log_.tiering != nullptr)
    shard_.tiering->look_at(log_);
  if (!reason)
    return;
  const bool is_rare = reason == start_reason::end_of_tiering || reason == start_reason::lost_log;
  runtime::log(is_rare ? log_level::info : log_level::debug, "log_start_advanced",
               {{"log", log_.id.value},
                {"directory", log_.directory},
                {"offset", first.value},
                {"reason", name_of(*reason)}});
}

void log_replica::report_counts() {
  const auto& now = replica_->counts();
  if (now == counted_)
    return;
  const auto before = std::exchange(counted_, now);
  if (now.elections_declined > before.elections_declined)
    shard_.send(shard_.routes.metadata, election_declined{log_.id});
  auto& metrics = shard_.metrics;
  metrics.add(counter::group_messages_dropped, now.messages_dropped + now.messages_starved -
                                                   before.messages_dropped -
                                                   before.messages_starved);
  metrics.add(counter::group_messages_refused, now.messages_refused - before.messages_refused);
  metrics.add(counter::retention_segments, now.segments_dropped - before.segments_dropped);
  metrics.add(counter::retention_bytes, now.bytes_dropped - before.bytes_dropped);
  if (shard_.tiering != nullptr && now.segments_offloaded > before.segments_offloaded)
    shard_.tiering->service().status().add(remote_counter::offloaded_segments,
                                           now.segments_offloaded - before.segments_offloaded);
  if (log_.tiering != nullptr && now.segments_dropped > before.segments_dropped)
    shard_.tiering->look_at(log_);
}

void log_replica::report_follower(const cluster::follower_event& what) {
  using cluster::follower_news;
  if (what.what == follower_news::evicted)
    shard_.metrics.add(counter::follower_evictions);
  else if (what.what == follower_news::returned)
    shard_.metrics.add(counter::follower_recoveries);
  // A follower that is just fast enough is evicted and returns again and again.
  const auto permit = follower_events_.take(shard_.now_ns());
  if (!permit)
    return;
  runtime::log(log_level::info, "follower_changed",
               {{"log", log_.id.value},
                {"suppressed", permit->held_back},
                {"node", what.node.value},
                {"to", what.what == follower_news::evicted    ? "evicted"
                       : what.what == follower_news::returned ? "returned"
                                                              : "rebased"}});
}

} // namespace lance::actors
