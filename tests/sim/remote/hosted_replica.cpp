#include "tests/sim/remote/hosted_replica.hpp"

#include <algorithm>

#include "cluster/replica/control_entry.hpp"
#include "storage/compaction/plan.hpp"
#include "storage/log/segment_end.hpp"
#include "storage/node/data_dir.hpp"
#include "tests/sim/compaction/replica_reads.hpp"
#include "tests/sim/remote/site.hpp"

namespace lance::sim::remote {

using cluster::replica;

namespace {

struct machine_pools {
  using pool = std::unique_ptr<runtime::buffer_pool>;
  static pool make(std::uint32_t count, std::size_t bytes) {
    return *runtime::buffer_pool::make(
        {.count = count, .buffer_bytes = bytes, .huge_pages = false});
  }
  pool append = make(64, 8 * KiB);
  pool read = make(8, 16 * KiB);
};

// All histories use the same pools, because new memory would take much of their time.
machine_pools& pools_of(const machine& node) {
  static std::map<std::size_t, machine_pools> pools;
  return pools[node.index];
}

} // namespace

hosted_replica::hosted_replica(node_process& in, const cluster::log_placement& row,
                               std::string directory, bool from_bucket)
    : node_(in), world_(in.world_), ledger_(in.site_.books.at(row.log)), disk_(in.machine_.disk),
      timers_(world_.loop), helper_(world_.loop, world_.random),
      cache_(in.machine_.chosen.tail_cache_bytes),
      reader_(*pools_of(in.machine_).read, in.machine_.chosen),
      passes_(world_, disk_, [this] { woken_ = true; }) {
  const auto& host = in.machine_;
  shared_.door = &disk_;
  shared_.cache = &cache_;
  shared_.clock = &world_.loop.clock;
  shared_.helper = &helper_;
  shared_.owner = this;
  shared_.quarantine = "data/quarantine";
  shared_.chosen = host.chosen;
  shared_.pieces = &in.cache_;
  policy_.log = row.log;
  policy_.directory = std::move(directory);
  policy_.replicated = row.replicas.size() + row.leaving.size() > 1;
  policy_.unshared = in.site_.unshared;
  policy_.remote = world_.remote;
  if (world_.compacts)
    policy_.compaction = world_.settings;
  cluster::replica_identity who{host.id, {row.created, {}}, std::nullopt,
                                true,    policy_.unshared,  policy_.unshared};
  if (host.votes.contains(row.log))
    who.promised = host.votes.at(row.log);
  who.start = row.start;
  who.from_bucket = from_bucket;
  auto found = cluster::open_replica(shared_, policy_, who);
  if (disk_.dead())
    return;
  world_.require(found && found->past_known && found->start.fit,
                 "a replica does not open intact on node", host.id.value);
  if (!found)
    return;
  ledger_.opened(*found->log);
  const cluster::replica_places places{&shared_, pools_of(host).append.get(), &reader_, world_.raft,
                                       host.id};
  replica_owner& owner = *this;
  replica_ = std::make_unique<replica>(places, policy_, who, std::move(*found), owner, now());
  replica_->set_may_idle(true);
  reset_plan();
  set_placement(row);
  timers_.after(0, [this] { keep_up(); });
}

void hosted_replica::set_placement(const cluster::log_placement& row) {
  if (!is_open() || std::exchange(placed_, row) == row)
    return;
  decided_start_ = std::max(decided_start_, row.start);
  policy_.replicated = row.replicas.size() + row.leaving.size() > 1;
  call([&](replica& of, auto) {
    of.set_policy(policy_);
    of.set_losses(row.losses(), row.start);
  });
}

void hosted_replica::abandon() {
  if (!is_open())
    return;
  passes_.drop();
  call([](replica& of, auto at) { of.abandon(at); });
  is_abandoned_ = true;
  node_.segments_.cancel(policy_.log);
  offer_compacted(false);
}

bool hosted_replica::end_turn() {
  if (!replica_ || disk_.dead() || !std::exchange(woken_, false))
    return false;
  replica_->settle(now());
  if (is_abandoned_ && replica_->ended()) {
    replica_.reset();
    (void)storage::remove_tree(disk_, policy_.directory);
    return true;
  }
  if (!is_abandoned_) {
    append_waiting_control();
    passes_.go_on(*replica_);
    run_plan();
  }
  set_timer();
  return true;
}

void hosted_replica::call(const std::function<void(replica&, cluster::moment)>& what) {
  if (replica_ && !disk_.dead())
    what(*replica_, now());
  woken_ = true;
}

void hosted_replica::set_timer() {
  const auto now_ns = world_.loop.now_ns();
  const auto log_due_ns =
      replica_->log() != nullptr ? replica_->log()->due_ns() : ~std::uint64_t{0};
  const auto due_ns =
      std::max(std::min({replica_->due_ns(), log_due_ns, plan_due_ns_}), now_ns + 10 * ms_in_ns);
  if (due_ns >= timer_ns_)
    return;
  timer_ns_ = due_ns;
  timers_.after(due_ns - now_ns, [this, due_ns] {
    if (timer_ns_ != due_ns)
      return;
    timer_ns_ = ~std::uint64_t{0};
    call(&replica::tick);
  });
}

bool hosted_replica::leads() const {
  return readable() != nullptr && appender_ && replica_->core().accepting() &&
         replica_->core().settled() &&
         replica_->core().log().durable_end >= replica_->core().log().committed_end;
}

replica* hosted_replica::readable() const {
  return is_open() && !disk_.dead() && replica_->settled() && replica_->log() != nullptr
             ? replica_.get()
             : nullptr;
}

bool hosted_replica::is_at_rest(const ledger& book) const {
  if (readable() == nullptr || passes_.running())
    return false;
  // The leader of an empty log appends nothing, so a follower may keep an uncommitted batch.
  if (book.end_number() == batch_number{1})
    return true;
  const auto& log = *replica_->log();
  return log.durable_records().value == book.end_record() &&
         replica_->core().log().committed_end == replica_->core().log().terms.end() &&
         log.producers().transactions().empty() && !awaits_trim() &&
         (world_.compacts || log.start_record() == log.durable_records());
}

// -- ingestion -----------------------------------------------------------------------------------

bool hosted_replica::append(storage::append_request request, byte_view payload, keyed_batch batch) {
  request.payload = {&payload, 1};
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.record_count = static_cast<std::uint32_t>(batch.records.size());
  request.wall_ns = shared_.clock->wall_ns();
  request.elapsed_ns = storage::elapsed_ns(*shared_.clock);
  const auto sealed = appender_->append(request);
  if (!sealed) {
    const auto why = sealed.error().code;
    LANCE_CHECK(why == errc::exhausted || why == errc::read_only, static_cast<unsigned>(why));
    return false;
  }
  ledger_.placed(sealed->header.number, sealed->header.in_term, std::move(batch));
  for (storage::sealed_run run; appender_ && appender_->collect(run);)
    replica_->submit(now(), sealed->header.in_term, run);
  if (request.record_count > 0 && sealed->header.number.value % world_.segment_batches == 0)
    end_segment();
  woken_ = true;
  return true;
}

void hosted_replica::append_waiting_control() {
  const auto control = std::exchange(control_, std::nullopt);
  if (!control)
    return;
  const auto before = control->deletes_before.value_or(record_number{});
  storage::append_request request;
  request.flags = storage::batch_flag::control;
  request.producer_sequence = before.value;
  request.urgent = true;
  if (!append(request, encode(*control), {.deletes_before = before}))
    replica_->append_refused(replica_->core().current_term());
}

void hosted_replica::end_segment() {
  if (const auto ended = appender_ ? appender_->end_segment() : std::nullopt)
    replica_->log()->end_segment(*ended);
  woken_ = true;
}

// -- upkeep --------------------------------------------------------------------------------------

bool hosted_replica::awaits_trim() const {
  const auto& log = *replica_->log();
  return decided_start_ > log.start_number() || log.has_remote_job(decided_start_) ||
         (log.compacted() != nullptr && log.has_compacted_job(decided_start_));
}

void hosted_replica::keep_up() {
  if (is_abandoned_)
    return;
  timers_.after(world_.some_ns(60, 200), [this] { keep_up(); });
  if (readable() == nullptr)
    return;
  if (const auto history = node_.permit(); history && std::exchange(history_, *history) != *history)
    reset_plan();
  if (world_.one_in(16)) // The shard looks at each plan when it enforces the retention.
    plan_due_ns_ = 0;
  woken_ = woken_ || plan_due_ns_ == 0;
  if (awaits_trim() && !passes_.running())
    call([this](replica& of, auto at) { of.trim(at, decided_start_); });
  else if (world_.compacts)
    passes_.plan(*replica_);
  if (leads())
    report_start();
  if (leads())
    end_quiet_segment();
  if (leads())
    change_members();
}

void hosted_replica::end_quiet_segment() {
  using enum storage::segment_end_step::kind;
  auto& log = *replica_->log();
  const auto step = storage::plan_segment_end(log, world_.remote,
                                              replica_->core().log().terms.end(), policy_.unshared);
  if (step.what == end_segment)
    this->end_segment();
  if (step.what == append_marker)
    call([](replica& of, auto at) { (void)of.append_marker(at); });
  if (!world_.compacts)
    return;
  const auto ages = storage::compaction_ages_of(log.dirty_segments(log.now()), log.has_active(),
                                                world_.settings, log.now());
  call([&](replica& of, auto at) { of.set_compaction_wish(at, ages.old_end, ages.overdue); });
}

void hosted_replica::change_members() {
  const auto& core = replica_->core();
  const auto self = node_.machine_.id;
  const auto& wanted = placed_.replicas;
  if (core.log().members.latest().at >= core.log().committed_end)
    return;
  const auto step = next_member_step(core.members(), wanted, self, [](node_id) { return true; });
  if (step)
    call([&](replica& of, auto at) { (void)of.change_members(at, step->step, step->node); });
  else if (std::ranges::count(wanted, self) == 0)
    call([&](replica& of, auto at) { (void)of.transfer(at, wanted.front()); });
  else if (!placed_.leaving.empty() && node_.tables_.position == node_.site_.tables.position)
    node_.site_.report(core.members());
}

// -- deletions -----------------------------------------------------------------------------------

void hosted_replica::delete_records() {
  const auto& log = *replica_->log();
  const auto& known = replica_->core().log();
  const auto first = std::max(compaction::deleted_before(known, log), log.first_record()).value;
  const auto end = log.durable_records().value;
  if (known.committed_end < known.terms.end() || first >= end)
    return;
  const record_number before{std::min(end, first + world_.random.between(1, 20))};
  call([&](replica& of, auto at) { (void)of.append_marker(at, before); });
}

void hosted_replica::enforce_retention() {
  auto& log = *replica_->log();
  const auto plan = log.plan_retention(log.now(), {.max_bytes = world_.random.between(200, 4000)});
  const auto drop = log.retained_prefix(plan.drop, [&](const storage::segment_facts& facts) {
    return facts.end_number() <= replica_->upload_limit();
  });
  if (drop == 0)
    return;
  world_.count(counted::retention);
  move_start(log.retained_at(drop - 1).end_number());
}

void hosted_replica::move_start(batch_number start) {
  world_.told.note("wanted start: log, batch", {policy_.log.value, start.value});
  ledger_.retain_from(start);
  const auto way = cluster::way_of_start(replica_->core().leads_alone(), true, false);
  if (way.reports)
    wanted_start_ = std::max(wanted_start_, start);
  if (way.drops_now)
    decided_start_ = std::max(decided_start_, start);
}

void hosted_replica::report_start() {
  const auto& log = *replica_->log();
  auto first = compaction::deleted_before(replica_->core().log(), log);
  const auto closed = log.retained_count() - (log.has_active() ? 1 : 0);
  const auto deleted = log.retained_prefix(closed, [&](const storage::segment_facts& facts) {
    return first > log.first_record() && facts.end_record <= first &&
           facts.end_number() <= replica_->upload_limit();
  });
  if (deleted > 0)
    move_start(log.retained_at(deleted - 1).end_number());
  if (closed == 0 && log.first_number() <= decided_start_)
    first = std::max(first, log.first_record());
  if (wanted_start_ > placed_.start || first > node_.tables_.table.first_record(policy_.log))
    node_.site_.report(node_.machine_.id, {policy_.log, wanted_start_, first});
}

// -- tiering -------------------------------------------------------------------------------------

void hosted_replica::reset_plan() {
  plan_ = cluster::tiering_plan{{.overdue_ns = 3 * world_.state_ns, .piece_bytes = piece_bytes}};
  plan_due_ns_ = 0;
  node_.segments_.cancel(policy_.log);
}

void hosted_replica::take(const cluster::segment_outcome& outcome) {
  plan_.take(outcome, world_.loop.now_ns());
  plan_due_ns_ = 0;
  woken_ = true;
}

void hosted_replica::run_plan() {
  auto* const log = replica_->log();
  if (log == nullptr || disk_.dead())
    return;
  const auto facts = tiering_facts_of(*replica_, node_.machine_.disk_level);
  const auto now_ns = world_.loop.now_ns();
  offer_compacted(facts.leads);
  if (now_ns < plan_due_ns_ && !(plan_.awaits_news(facts.leads) && plan_.has_news(*log, facts)))
    return;
  auto steps = plan_.next(*log, world_.remote, facts, now_ns);
  plan_due_ns_ = steps.due_ns;
  if (steps.cancels)
    node_.segments_.cancel(policy_.log);
  for (auto& each : steps.jobs)
    node_.segments_.add(std::move(each));
  if (steps.rows.empty() || !replica_->offload(now(), steps.rows))
    return;
  plan_.note_offload();
  woken_ = true;
  for (const auto& each : steps.rows)
    check_offload(each);
  if (world_.fault(25)) // The node dies at one of the steps of the list or of the trim.
    disk_.die_in(world_.random.below(40));
}

void hosted_replica::check_offload(const storage::remote_row& row) {
  auto& of = node_.site_;
  const auto key = storage::key_of(policy_.log, row);
  const auto text = text_of(key);
  world_.told.note("offload: node, first, end",
                   {node_.machine_.id.value, key.first.value, key.end.value});
  world_.count(counted::offload);
  ledger_.stored(key);
  const auto* placed = of.tables.places.find(policy_.log);
  if (placed == nullptr || key.end <= placed->start || of.store.is_excused(text, of.id))
    return;
  const auto found = of.store.objects().find(text);
  const auto trailer =
      found != of.store.objects().end() && found->second.size() == storage::object_bytes(row)
          ? storage::decode_trailer(
                as_bytes(found->second).subspan(storage::trailer_range(row).position), key)
          : fail(errc::corrupt);
  world_.require(trailer && trailer->row == row,
                 "a replica offloads a segment that the bucket lacks, at batch", key.first.value);
}

void hosted_replica::offer_compacted(bool is_leader) {
  const auto* list = is_leader ? replica_->log()->compacted() : nullptr;
  const auto in_term = replica_->core().current_term();
  decltype(offered_) present;
  if (list != nullptr)
    present = {in_term, list->start.number, list->border.number, list->passes};
  if (std::exchange(offered_, present) == present)
    return;
  if (present)
    node_.compacted_.offer({policy_.log, policy_.directory, in_term, true});
  else
    node_.compacted_.withdraw(policy_.log);
}

// -- the replica's calls -------------------------------------------------------------------------

void hosted_replica::persist(replica&, const cluster::vote_record& row) {
  timers_.after(world_.some_ns(0, 2), [this, row] {
    node_.machine_.votes.insert_or_assign(policy_.log, row);
    call([&row](replica& of, auto) { of.persisted(row, {}); });
  });
}

void hosted_replica::send(replica&, const cluster::message& what,
                          std::span<const byte_view> beside) {
  std::vector<std::byte> bytes;
  for (const auto piece : beside)
    bytes.insert(bytes.end(), piece.begin(), piece.end());
  if (!disk_.dead())
    node_.site_.send(what, std::move(bytes));
}

void hosted_replica::lead(replica&, const storage::append_start& start, term in_term) {
  const auto& host = node_.machine_;
  world_.told.note("leads: node, term", {host.id.value, in_term.value});
  appender_ = std::make_unique<storage::appender>(start, host.chosen, *pools_of(host).append,
                                                  storage::stamp_identity{host.id, 1});
  appender_->set_term(in_term);
}

void hosted_replica::append_control(replica&, const cluster::control_batch& what) {
  control_ = what;
  woken_ = true;
}

void hosted_replica::granted(replica&, const storage::append_grant& grant) {
  if (appender_)
    appender_->set_grant(grant);
}

void hosted_replica::progressed(replica&, const storage::log_progress& what) {
  if (what.closed_segments > 0)
    plan_due_ns_ = 0;
}

void hosted_replica::follow(replica&) {
  appender_.reset();
  control_.reset();
}

void hosted_replica::told(replica& who, const cluster::raft_output& out) {
  ledger_.committed(who.core().log().terms, out.committed_end);
  if (out.begin_at && who.log()->remote() != nullptr)
    world_.count(counted::copied_rows);
}

bool hosted_replica::let_go(replica&, storage::log&) {
  passes_.drop();
  return true;
}

void hosted_replica::opened(replica& who) {
  reset_plan();
  if (who.log() != nullptr && !disk_.dead())
    world_.require(who.log()->state() != storage::log_state::damaged,
                   "a crash has damaged the log of node", node_.machine_.id.value);
}

} // namespace lance::sim::remote
