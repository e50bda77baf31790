#include "tests/sim/real_member.hpp"

#include <algorithm>
#include <cstring>
#include <tuple>

#include "cluster/replica/control_entry.hpp"
#include "runtime/check.hpp"
#include "storage/format/layout.hpp"
#include "tests/sim/checkers/wal_files.hpp"

namespace lance::sim {

using namespace cluster;

namespace {

constexpr std::uint64_t producers = 5;

std::vector<std::byte> payload_of(std::uint64_t id, std::uint64_t bytes) {
  std::vector<std::byte> payload(std::max<std::uint64_t>(bytes, sizeof id));
  random_stream filler{id, 7};
  for (std::size_t at = 0; at < payload.size(); at += sizeof id) {
    const auto word = at == 0 ? id : filler.next();
    std::memcpy(payload.data() + at, &word, std::min(sizeof word, payload.size() - at));
  }
  return payload;
}

} // namespace

// -- the registry --------------------------------------------------------------------------------

void batch_registry::placed(batch_number number, const model_batch& what, bool replaces) {
  const auto [at, fresh] = rows_.try_emplace({number, what.in_term}, row{what, 0});
  if (!fresh && replaces)
    at->second = {what, 0};
}

const model_batch* batch_registry::find(batch_number number, term in_term) const {
  const auto at = rows_.find({number, in_term});
  return at == rows_.end() ? nullptr : &at->second.what;
}

const model_batch* batch_registry::holds(batch_number number, term in_term, std::uint32_t crc) {
  const auto at = rows_.find({number, in_term});
  const auto name = "log " + std::to_string(log_.value) + ": batch " +
                    std::to_string(number.value) + " of term " + std::to_string(in_term.value);
  if (at == rows_.end()) {
    broken_.report("nothing from nowhere", name + " was given no place");
    return nullptr;
  }
  if (at->second.crc == 0)
    at->second.crc = crc;
  if (at->second.crc != crc)
    broken_.report("byte-identical", name + " is not the same on two nodes");
  return &at->second.what;
}

// -- machine and process -------------------------------------------------------------------------

real_machine::real_machine(std::uint64_t seed, random_stream& shape, event_loop& loop, trace& told,
                           fault_counts& counted)
    : disk(seed) {
  disk.told = &told;
  disk.counted = &counted;
  disk.later = [&loop](std::uint64_t delay_ns, std::function<void()> deed) {
    loop.after(delay_ns, std::move(deed));
  };
  chosen.payload_bytes_max = payload_bytes_max;
  chosen.segment_bytes = 32 * KiB + shape.below(4) * 16 * KiB; // each node has its own options
  chosen.allocate_bytes = 40 * KiB + shape.below(3) * 8 * KiB;
  chosen.first_allocate_bytes = 4 * KiB << shape.below(4);
  chosen.quiesce_after_ns = shape.between(20, 2000) * ms_in_ns;
  chosen.preallocate_bytes = shape.below(3) * 8 * KiB;
  chosen.group_bytes = shape.coin() ? 16 * KiB : 128 * KiB;
  chosen.tail_cache_bytes = shape.coin() ? 0 : 64 * KiB; // what is not in memory is read
  chosen.read_depth = static_cast<std::uint32_t>(shape.between(1, 4));
  chosen.open_segments = 2;
  chosen.index_group_entries = static_cast<std::uint32_t>(shape.between(1, 8));
  helps = shape.below(8) != 0;
  chosen.tick_ns = shape.between(2, 30) * ms_in_ns;
  append_pool = *runtime::buffer_pool::make(
      {.count = 96, .buffer_bytes = shape.coin() ? 8 * KiB : 16 * KiB, .huge_pages = false});
  read_pool = *runtime::buffer_pool::make(
      {.count = chosen.read_depth, .buffer_bytes = 32 * KiB, .huge_pages = false});
  if (shape.below(5) != 0) {
    choose_wal_options(chosen, shape);
    wal_pool = make_wal_pool(shape);
  }
  LANCE_CHECK(storage::validate(chosen).empty());
  LANCE_CHECK(disk.make_directories(storage::layout::join(data_directory, "segments")).has_value());
}

real_process::real_process(real_machine& on, event_loop& loop, const runtime::clock& clock,
                           random_stream& chance, node_id self, const raft_options& chosen)
    : machine(on), timers(loop), random(chance), replayed(replay(on.disk)), arena(*on.append_pool),
      helper_(loop, chance), cache_(on.chosen.tail_cache_bytes), recycled_(160 * KiB),
      reader_(*on.read_pool, on.chosen) {
  environment.door = &on.disk;
  environment.cache = &cache_;
  environment.clock = &clock;
  environment.helper = on.helps ? &helper_ : nullptr;
  environment.owner = this;
  environment.recycled = &recycled_;
  environment.quarantine = "data/quarantine";
  environment.chosen = on.chosen;
  if (on.wal_pool) {
    wal = std::make_unique<sim_wal>(environment, 0U, *on.wal_pool, loop, chance, *on.disk.counted);
    environment = wal->environment();
  }
  places = {&environment, on.append_pool.get(), &reader_, chosen, self, 0, &arena};
  if (auto book = storage::vote_book::open(on.disk, data_directory))
    votes = std::move(*book);
}

real_process::~real_process() {
  machine.disk.cancel_reads();
}

void real_process::log_changed(storage::log& which) {
  for (const auto* each : members_)
    if (each->uses(which))
      each->woken();
}

// -- the process of one member -------------------------------------------------------------------

real_member::real_member(node_id self, log_id log, const raft_options& chosen, membership created,
                         hooks how, batch_registry& registry,
                         std::function<real_process&()> process)
    : sim_member(self, log, chosen, std::move(how)), created_(std::move(created)),
      registry_(registry), find_process_(std::move(process)) {
  policy_.log = log;
  policy_.directory =
      storage::layout::log_directory(data_directory, "t" + std::to_string(log.value), 0);
  policy_.retention.max_bytes = 8 * 32 * KiB;
}

bool real_member::start(moment at) {
  process_ = &find_process_();
  dying_ = false;
  armed_ns_ = 0;
  auto& process = *process_;
  cut_at_bytes_.reset();
  if (!process.replayed && process.replayed.error().code != errc::io_failed)
    registry_.report("acknowledged stays", "a write-ahead log is corrupted by a crash");
  if (!process.replayed || !process.votes)
    return false;
  replica_identity who{self_, created_, std::nullopt, true, unshared_past, unshared};
  if (const auto* row = process.votes->find(log_); row != nullptr)
    who.promised = vote_record{row->log, row->current, row->vote};
  policy_.replicated = !unshared;
  if (may_lose)
    policy_.level = process.random.coin() ? durability::written : durability::memory;
  auto policy = policy_;
  policy.lift_fence = std::exchange(lift_fence, false);
  auto found = open_replica(process.environment, policy, who);
  if (!found || process.machine.disk.dead())
    return false;
  if (process.machine.disk.exists(
          storage::layout::join(policy_.directory, storage::layout::deferred_name)))
    registry_.report("acknowledged stays", "replayed batches do not fit their segment");
  disk.current = found->start.current;
  disk.vote = found->start.vote;
  found->start.eager = campaigns_at_once(found->start);
  judge_state_file();
  replica_owner& owner = *this;
  replica_ = std::make_unique<replica>(process.places, policy_, who, std::move(*found), owner, at);
  replica_->set_may_idle(chosen_.idle_heartbeat_ns != 0);
  replica_->set_has_readers(has_readers());
  process.join(*this);
  after(at);
  return true;
}

void real_member::crash(std::uint64_t) {
  replica_.reset();
  appender_.reset();
  controls_.clear();
  taken_.clear();
  late_.clear();
}

void real_member::tick(moment at) {
  replica_->tick(at);
  after(at);
}

void real_member::settle(moment at) {
  hand_in(at);
  for (const auto node : std::exchange(deferred_, {}))
    if (!replica_->resume_fetch(at, node))
      defer(node);
  replica_->settle(at);
  after(at);
}

void real_member::receive(moment at, const letter& what) {
  replica_->receive(at, what.what, what.beside);
  after(at);
}

result<> real_member::change(moment at, membership_step step, node_id node) {
  const auto done = replica_->change_members(at, step, node);
  after(at);
  return done;
}

result<> real_member::transfer(moment at, node_id to) {
  const auto done = replica_->transfer(at, to);
  after(at);
  return done;
}

result<> real_member::read(moment at, std::uint64_t token) {
  const auto done = replica_->read(at, token);
  after(at);
  return done;
}

void real_member::set_fit(moment at, bool fit) {
  if (!fit)
    replica_->step_down(at);
  after(at);
}

bool real_member::end(moment at) {
  replica_->end(at);
  replica_->settle(at);
  replica_->tick(at);
  return replica_->ended();
}

// What was written down beside the log is read as it was written, or not at all.
void real_member::judge_state_file() {
  auto& machine = *process_;
  const auto path = storage::layout::join(policy_.directory, storage::layout::replica_name);
  if (!machine.machine.disk.exists(path))
    return;
  auto bytes = machine.machine.disk.content(path);
  const auto at = machine.random.below(bytes.size());
  if (machine.random.coin())
    bytes[at] ^= std::byte{1} << machine.random.below(8);
  else
    bytes.resize(at);
  if (decode_replica_state(bytes))
    registry_.report("damage is noticed", "the file `replica` is read with a wrong byte");
}

bool real_member::trim(moment at, batch_number to) {
  if (process_->random.below(4) == 0) { // whoever changes one changes the other
    policy_.linger_ns = process_->random.below(3) * 100 * us_in_ns;
    replica_->set_policy(policy_);
  }
  const auto before = disk.start;
  replica_->trim(at, to);
  delete_records(at);
  after(at);
  return disk.start > before;
}

// As a leader does: when its last deletion is committed.
void real_member::delete_records(moment at) {
  if (!accepting() || !controls_.empty() || replica_->log() == nullptr)
    return;
  const auto open_from = std::max(core().log().committed_end, disk.start).value - disk.start.value;
  for (auto i = open_from; i < disk.batches.size(); ++i)
    if (disk.batches[i].deletes_before)
      return;
  if (const auto records = replica_->log()->durable_records().value; records > 0)
    (void)replica_->append_marker(at, record_number{1 + process_->random.below(records)});
}

// However the log was opened, cut off or begun: what its last deletion says is known.
void real_member::judge_deleted(const storage::log& log) {
  for (auto number = log.durable_next(); number > disk.start;) {
    --number.value;
    const auto& batch = disk.batches[number.value - disk.start.value];
    if (!batch.deletes_before)
      continue;
    const auto known = log.producers().deleted().newest_below(log.durable_next());
    if (known != storage::deletion{number, *batch.deletes_before})
      registry_.report("deleted records stay deleted",
                       "batch " + std::to_string(number.value) + " deletes those before " +
                           std::to_string(batch.deletes_before->value) + ", which is not known");
    return;
  }
}

// What waited for the replica to be through.
void real_member::after(moment at) {
  while (!controls_.empty() && appender_ && !dying_) {
    auto control = std::move(controls_.front());
    controls_.pop_front(); // it may lead no more when append() returns, and want none of them
    const model_batch what{leads_in_, 0, control.members, 0, 0, 0, control.deletes_before};
    if (!append(at, encode(control), true, what)) {
      controls_.push_front(std::move(control)); // there was no room
      break;
    }
  }
  if (replica_->settled())
    look_at_log(*replica_);
  come_back_when_due(at);
}

// A group lingers: before the next tick.
void real_member::come_back_when_due(moment at) {
  const auto* log = replica_->log();
  const auto due_ns = log == nullptr ? ~std::uint64_t{0} : log->due_ns();
  if (due_ns == ~std::uint64_t{0} || std::exchange(armed_ns_, due_ns) == due_ns)
    return;
  process_->timers.after(due_ns - std::min(due_ns, at.now_ns), [this] {
    armed_ns_ = 0; // by a slow clock it may be too early still
    how_.wake();
  });
}

// -- ingestion -----------------------------------------------------------------------------------

std::optional<batch_number> real_member::propose(moment at, std::uint64_t id, std::uint64_t bytes) {
  if (!accepting() || !controls_.empty())
    return std::nullopt;
  model_batch what{leads_in_, id, std::nullopt, bytes, 0, 0};
  if (id % 3 == 0) {
    what.producer = 1 + id % producers;
    what.sequence = next_sequence(what.producer);
  }
  const auto number = append(at, payload_of(id, bytes), false, what);
  if (number)
    after(at);
  return number;
}

// What the log asks of the producer next: behind all that are duplicates to it.
std::uint64_t real_member::next_sequence(std::uint64_t producer) {
  const auto elapsed_ns = storage::elapsed_ns(*process_->environment.clock);
  const auto judged = [&](std::uint64_t sequence) {
    return appender_->judge({producer, 1, sequence}, elapsed_ns).verdict;
  };
  std::uint64_t known = 0;
  std::uint64_t end = 1;
  for (; judged(end) == storage::producer_verdict::duplicate; end *= 2)
    known = end;
  while (known + 1 < end) {
    const auto middle = known + (end - known) / 2;
    (judged(middle) == storage::producer_verdict::duplicate ? known : end) = middle;
  }
  LANCE_CHECK(judged(end) == storage::producer_verdict::fresh, producer, end);
  return end;
}

std::optional<batch_number> real_member::append(moment at, byte_view payload, bool control,
                                                const model_batch& what) {
  storage::append_request request;
  request.payload = {&payload, 1};
  request.payload_crc = wire::checksum(request.payload_sum, payload);
  request.flags = control ? storage::batch_flag::control : std::uint16_t{0};
  request.record_count = control ? 0 : 1;
  request.wall_ns = process_->environment.clock->wall_ns();
  request.elapsed_ns = storage::elapsed_ns(*process_->environment.clock);
  if (what.producer != 0) {
    request.producer_id = what.producer;
    request.producer_epoch = 1;
    request.producer_sequence = what.sequence;
  }
  if (what.deletes_before)
    request.producer_sequence = what.deletes_before->value;
  auto sealed = appender_->append(request);
  if (!sealed) {
    (void)appender_->release_idle();
    if (!process_->machine.append_pool->can_take(1))
      process_->environment.cache->shrink_to(0);
    sealed = appender_->append(request);
  }
  if (!sealed)
    return std::nullopt;
  const auto number = sealed->header.number;
  registry_.placed(number, what, unshared);
  (void)registry_.holds(number, what.in_term, sealed->header.header_crc);
  if (process_->random.below(3) == 0) // its turn goes on, and may take many
    process_->timers.after(process_->random.below(3 * ms_in_ns), [this] { how_.wake(); });
  else
    hand_in(at);
  return number;
}

// What another thread appended comes over, perhaps when somebody else leads.
void real_member::hand_in(moment at) {
  while (appender_ && appender_->collect(run_)) {
    taken_.push_back({leads_in_, {}});
    std::swap(taken_.back().run, run_);
  }
  while (!taken_.empty()) {
    auto one = std::move(taken_.front());
    taken_.pop_front();
    replica_->submit(at, one.in_term, one.run);
  }
}

void real_member::lead(replica&, const storage::append_start& start, term in_term) {
  appender_ = std::make_unique<storage::appender>(
      start, process_->machine.chosen, *process_->machine.append_pool,
      storage::stamp_identity{self_, 1}, &process_->arena);
  appender_->set_term(in_term);
  leads_in_ = in_term;
  taken_.clear(); // Ingestion's messages keep their order, so no older run comes from now on.
  late_.clear();
}

void real_member::append_control(replica&, const control_batch& what) {
  controls_.push_back(what);
}

void real_member::granted(replica&, const storage::append_grant& grant) {
  if (appender_)
    appender_->set_grant(grant);
}

// Ingestion may have sent runs that arrive only when the replica follows, or has reopened its log.
void real_member::follow(replica& who) {
  while (appender_ && appender_->collect(run_)) {
    late_.push_back({leads_in_, {}});
    std::swap(late_.back().run, run_);
    process_->timers.after(process_->random.below(30 * ms_in_ns), [this] {
      for (; !late_.empty(); late_.pop_front())
        taken_.push_back(std::move(late_.front()));
      how_.wake();
    });
  }
  if (appender_ && who.log() != nullptr)
    judge_continuation(*who.log());
  appender_.reset();
  controls_.clear();
}

// A log that has got every batch of ingestion must continue as ingestion's appender would.
void real_member::judge_continuation(const storage::log& log) {
  const auto found = log.continuation();
  const auto wanted = appender_->hand_over();
  if (!found || found->next_number != wanted.next_number)
    return;
  const auto place_of = [](const storage::append_start& start) {
    return std::make_tuple(start.next_offset, start.next_record, start.last_term, start.last_key,
                           start.last_time_ns, start.previous_crc, start.segments_begun,
                           start.in_segment,
                           start.in_segment ? start.segment : storage::segment_id{},
                           start.in_segment ? start.position : 0);
  };
  const bool same_place = place_of(*found) == place_of(wanted);
  if (!same_place || found->producers != wanted.producers)
    registry_.report("a former leader continues its log",
                     "log " + std::to_string(log_.value) + " has " +
                         (same_place ? "other producers" : "another place") + " for batch " +
                         std::to_string(wanted.next_number.value) + " than its appender");
}

// Readers may need a moment.
bool real_member::let_go(replica&, storage::log&) {
  if (process_->random.below(4) != 0)
    return true;
  how_.wake();
  return false;
}

// -- the rest of a storage actor
// --------------------------------------------------------------------

// One file for all logs of the node, written beside the thread.
void real_member::persist(replica&, const vote_record& row) {
  auto& process = *process_;
  process.timers.after(process.random.between(50 * us_in_ns, 3 * ms_in_ns), [this, row, &process] {
    const storage::vote_row written{row.log, row.current, row.vote};
    const auto saved = process.votes->save({&written, 1});
    if (process.machine.disk.dead())
      return;
    if (saved) {
      disk.current = row.current;
      disk.vote = row.vote;
    }
    if (!pass(deed::persisted))
      process.machine.disk.die();
    replica_->persisted(row, saved);
    how_.wake();
  });
}

std::optional<read_permit> real_member::permit_fetch(replica&, const fetch_request& what) {
  if (process_->random.below(8) != 0)
    return read_permit{};
  defer(what.to);
  return std::nullopt;
}

void real_member::defer(node_id follower) {
  deferred_.insert(follower);
  process_->timers.after(process_->random.between(1, 10) * ms_in_ns, [this] { how_.wake(); });
}

void real_member::send(replica& who, const message& what, std::span<const byte_view> beside) {
  look_at_log(who);
  if (dying_ || process_->machine.disk.dead())
    return;
  letter made{what, {}, {}};
  for (const auto& piece : beside)
    made.beside.insert(made.beside.end(), piece.begin(), piece.end());
  how_.send(std::move(made));
  if (!pass(deed::sent))
    process_->machine.disk.die();
}

void real_member::told(replica& who, const raft_output& out) {
  if (process_->machine.disk.dead())
    return;
  look_at_log(who);
  how_.saw(out);
  if (!pass(deed::told))
    process_->machine.disk.die();
}

void real_member::opened(replica& who) {
  if (std::exchange(known_core_, &who.core()) != &who.core())
    how_.started_over();
  auto* log = who.log();
  auto& door = process_->machine.disk;
  if (log == nullptr && !door.dead() && logs_to_replay(door).contains(log_))
    registry_.report("closed logs are not replayed", "a replay would revive batches of log " +
                                                         std::to_string(log_.value) +
                                                         " after its files are cut");
  if (log == nullptr || door.dead())
    return;
  // The world looks without the disk's moods.
  const auto moods = std::exchange(door.rates, {});
  disk.start = log->start_number();
  disk.batches.clear();
  for (auto number = disk.start; number < log->durable_next(); ++number.value) {
    const auto found = log->find_number(number);
    const auto* known =
        found ? registry_.holds(number, found->entry.in_term, found->entry.header_crc) : nullptr;
    if (known == nullptr)
      break;
    disk.batches.push_back(*known);
  }
  disk.durable_end = disk.end();
  if (disk.end() == log->durable_next() && log->state() == storage::log_state::open)
    judge_deleted(*log);
  door.rates = moods;
}

// What became of the log since the last look.
void real_member::look_at_log(replica& who) {
  auto* log = who.log();
  if (log == nullptr || process_->machine.disk.dead())
    return;
  const auto& terms = who.core().log().terms;
  while (disk.end() < terms.end()) {
    const auto number = disk.end();
    const auto in_term = terms.before(batch_number{number.value + 1});
    if (registry_.find(number, in_term) == nullptr) // the batch that begins its own term
      registry_.placed(number, {in_term, 0, std::nullopt, 0, 0, 0});
    disk.batches.push_back(*registry_.find(number, in_term));
  }
  disk.durable_end = std::min(std::max(disk.durable_end, log->durable_next()), disk.end());
  if (const auto start = log->start_number(); start > disk.start && start <= disk.end()) {
    disk.batches.erase(disk.batches.begin(),
                       disk.batches.begin() +
                           static_cast<std::ptrdiff_t>(start.value - disk.start.value));
    disk.start = start;
  }
}

bool real_member::note_cut() {
  const auto& wal = process_->wal;
  if (!wal)
    return false;
  const auto written = wal->written_bytes();
  const auto before = std::exchange(cut_at_bytes_, written);
  return before && *before < written && written - *before < wal->wal().ring_bytes();
}

std::map<std::uint64_t, std::vector<std::byte>> real_member::segments() {
  std::map<std::uint64_t, std::vector<std::byte>> found;
  auto* log = replica_->log();
  for (std::size_t at = 0; log != nullptr && at < log->segment_count(); ++at) {
    const auto& facts = log->segment_at(at);
    for (const auto& name : process_->machine.disk.files()) {
      const auto prefix = policy_.directory + '/';
      if (!name.starts_with(prefix))
        continue;
      const auto parsed = storage::layout::parse(name.substr(prefix.size()));
      if ((parsed.kind != storage::layout::file_kind::active_segment &&
           parsed.kind != storage::layout::file_kind::closed_segment) ||
          parsed.segment != facts.id)
        continue;
      auto bytes = process_->machine.disk.content(name);
      bytes.resize(facts.file_bytes);
      found[facts.id.first.value] = std::move(bytes);
    }
  }
  return found;
}

} // namespace lance::sim
