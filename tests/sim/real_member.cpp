#include "tests/sim/real_member.hpp"

#include <algorithm>
#include <cstring>
#include <tuple>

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

void advance(storage::append_start& place, const storage::sealed_batch& batch) {
  const auto& header = batch.header;
  place.next_number = batch_number{header.number.value + 1};
  place.next_offset = header.end_offset();
  place.next_record = header.end_record();
  place.last_term = header.in_term;
  place.last_key = header.key;
  place.last_time_ns = header.append_time_ns;
  place.previous_crc = header.header_crc;
  place.in_segment = true;
  place.segment = batch.segment;
  place.position = batch.file_end();
  if (header.has(storage::batch_flag::starts_segment))
    ++place.segments_begun;
  place.producers.appended(header);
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

// -- inputs --------------------------------------------------------------------------------------

real_member::real_member(real_node& node, log_id log, const raft_options& chosen, hooks how,
                         batch_registry& registry)
    : sim_member(node.id, log, chosen, std::move(how)), node_(node), registry_(registry) {
  node.add(log, *this);
}

bool real_member::start(moment) {
  dying_ = false;
  cut_at_bytes_.reset();
  return true;
}

void real_member::crash(std::uint64_t) {
  replica_ = nullptr;
  appends_.reset();
  unplaced_.clear();
  unanswered_.clear();
  acknowledged_ends_.clear();
}

bool real_member::alive() const noexcept {
  return replica_ != nullptr && node_.process->shard().find(log_) != nullptr;
}

moment real_member::direct_call() {
  auto& shard = node_.process->shard();
  shard.changed(hosted());
  return shard.now();
}

result<> real_member::change(moment, membership_step step, node_id node) {
  return replica_->change_members(direct_call(), step, node);
}

result<> real_member::transfer(moment, node_id to) {
  return replica_->transfer(direct_call(), to);
}

result<> real_member::read(moment, std::uint64_t token) {
  return replica_->read(direct_call(), token);
}

void real_member::set_fit(moment, bool fit) {
  if (!fit)
    replica_->step_down(direct_call());
}

bool real_member::trim(moment, batch_number to) {
  node_.process->to_storage().post(actors::drop_before{log_, to});
  return std::exchange(was_trimmed_, false);
}

void real_member::delete_records() {
  const record_number before{
      node_.world.random.between(0, hosted().replica.visible().records.value)};
  node_.process->to_storage().post(actors::read_request{.from = {},
                                                        .log = log_,
                                                        .what = actors::record_deletion{before},
                                                        .received_ns = node_.clock->steady_ns()});
}

// -- checks of the files -------------------------------------------------------------------------

// What was written down beside the log is read as it was written, or not at all.
void real_member::judge_state_file() {
  const auto path = storage::layout::join(hosted().directory, storage::layout::replica_name);
  if (!node_.disk.exists(path))
    return;
  auto bytes = node_.disk.content(path);
  const auto at = node_.world.random.below(bytes.size());
  if (node_.world.random.coin())
    bytes[at] ^= std::byte{1} << node_.world.random.below(8);
  else
    bytes.resize(at);
  if (decode_replica_state(bytes))
    registry_.report("damage is noticed", "the file `replica` is read with a wrong byte");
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

// -- producers -----------------------------------------------------------------------------------

// A producer continues after its last placed batch. If it has another one under way, the shard
// takes the new one for a duplicate. A series has a producer of its own, whose sequence numbers
// make the shard reject all batches after a gap.
void real_member::produce(std::uint64_t first_id, std::uint64_t count, std::uint64_t bytes) {
  const auto producer = count > 1           ? producers + 1
                        : first_id % 3 == 0 ? 1 + first_id % producers
                                            : 0;
  const auto known = appends_->producers.find(producer);
  auto sequence = known && known->count > 0 ? known->newest().last_sequence : 0;
  std::vector<shard_process::produced_batch> batches;
  for (auto id = first_id; id < first_id + count; ++id) {
    actors::incoming_batch request;
    request.from.ticket = id;
    request.log = log_;
    request.record_count = 1;
    if (producer != 0)
      request.producer = {producer, 1, ++sequence};
    batches.push_back({request, payload_of(id, bytes)});
    unplaced_[id] = {term{}, id, std::nullopt, bytes, producer, request.producer.sequence};
  }
  if (!node_.process->produce(std::move(batches)))
    unplaced_.erase(unplaced_.find(first_id), unplaced_.end());
}

void real_member::sealed(actors::sealed::part& part, std::span<const actors::pending_ack> acks) {
  if (node_.disk.dead() || !alive())
    return;
  // The shard drops a run of a lost term before the replica sees it. The replica promises to drop
  // it too, so it gets half of them first.
  if (!appends_ || part.in_term != leads_in_) {
    if (node_.world.random.coin())
      replica_->submit(direct_call(), part.in_term, part.run);
    return;
  }
  for (const auto& each : part.run.batches) {
    const auto ack = std::ranges::find(acks, each.header.number, &actors::pending_ack::batch);
    place(each, each.header.has(storage::batch_flag::control) ? 0 : ack->to.ticket);
  }
  note_acknowledged(core());
  for (const auto& each : acks)
    unanswered_[each.to.ticket] = {leads_in_, each.batch};
}

void real_member::place(const storage::sealed_batch& batch, std::uint64_t id) {
  const auto& header = batch.header;
  auto what = id != 0 ? unplaced_.at(id)
                      : model_batch{term{}, 0, control_.members, 0, 0, 0, control_.deletes_before};
  what.in_term = leads_in_;
  registry_.placed(header.number, what, unshared);
  (void)registry_.holds(header.number, leads_in_, header.header_crc);
  if (unplaced_.erase(id) > 0)
    how_.placed(header.number, id);
  advance(*appends_, batch);
}

void real_member::segment_ended(const actors::segment_ended& what) {
  if (appends_ && what.in_term == leads_in_ && what.segment == appends_->segment)
    appends_->in_segment = false;
}

// The checker of replication tests the ends that Raft lets the shard acknowledge.
void real_member::answered(const actors::ingest_outcome& what) {
  unplaced_.erase(what.ticket);
  const auto awaited = unanswered_.extract(what.ticket);
  if (what.done &&
      (!awaited || awaited.mapped().second >= acknowledged_ends_[awaited.mapped().first]))
    registry_.report("the shard acknowledges only what Raft allows",
                     "node " + std::to_string(self_.value) + " acknowledges the batch with id " +
                         std::to_string(what.ticket));
}

// A log that has got every batch of ingestion must continue as ingestion's appender would.
void real_member::judge_continuation(const storage::log& log) {
  const auto found = log.continuation();
  const auto& wanted = *appends_;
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

// -- between the replica and the shard -----------------------------------------------------------

replica_owner& real_member::observe(replica_owner& owner) {
  owner_ = &owner;
  replica_ = nullptr;
  known_core_ = nullptr;
  if (node_.disk.dead())
    return *this;
  if (node_.disk.exists(storage::layout::join(hosted().directory, storage::layout::deferred_name)))
    registry_.report("acknowledged stays", "replayed batches do not fit their segment");
  judge_state_file();
  return *this;
}

void real_member::may_die(deed done) {
  if (!pass(done))
    node_.disk.die();
}

void real_member::vote_saved(const actors::vote_saved& what) {
  if (what.done) {
    disk.current = what.row.current;
    disk.vote = what.row.vote;
  }
  may_die(deed::persisted);
}

void real_member::turn_ended() {
  if (settled())
    look_at_log(*replica_);
}

void real_member::lead(replica& who, const storage::append_start& start, term in_term) {
  appends_ = start;
  leads_in_ = in_term;
  acknowledged_ends_[in_term] = std::min(acknowledged_ends_[in_term], start.next_number);
  owner_->lead(who, start, in_term);
}

void real_member::append_control(replica& who, const control_batch& what) {
  control_ = what;
  owner_->append_control(who, what);
}

// An only replica whose disk fails acknowledges its durable batches without another output.
void real_member::progressed(replica& who, const storage::log_progress& what) {
  if (what.failed && who.core().leads_alone())
    acknowledged_ends_[leads_in_] = std::max(acknowledged_ends_[leads_in_], what.durable_next);
  owner_->progressed(who, what);
}

void real_member::follow(replica& who) {
  if (appends_ && who.log() != nullptr && !node_.disk.dead())
    judge_continuation(*who.log());
  appends_.reset();
  owner_->follow(who);
}

void real_member::send(replica& who, const message& what, std::span<const byte_view> beside) {
  if (!node_.disk.dead()) {
    look_at_log(who);
    how_.says(what);
    may_die(deed::sent);
  }
  owner_->send(who, what, beside);
}

void real_member::told(replica& who, const raft_output& out) {
  if (!node_.disk.dead()) {
    look_at_log(who);
    how_.saw(out);
    may_die(deed::told);
  }
  note_acknowledged(who.core());
  owner_->told(who, out);
}

// The mode of the topic may change between two outputs.
void real_member::note_acknowledged(const raft& group) {
  if (const auto acks = group.acks()) {
    auto& end = acknowledged_ends_[group.current_term()];
    end = std::max(end, acks->end(hosted().config.group.mode));
  }
}

namespace {

// Returns the entries from the log's start on, up to the first one that cannot be read. A lookup
// in a closed segment waits for a load, so such entries come from the index file.
std::vector<storage::index_entry> entries_of(storage::log& log, sim_disk& door,
                                             const std::string& directory) {
  std::vector<storage::index_entry> entries;
  for (std::size_t at = 0; at < log.segment_count(); ++at) {
    const auto facts = log.segment_at(at);
    if (facts.id.first.value != log.start_number().value + entries.size())
      break;
    const auto path = storage::layout::join(directory, storage::layout::index_name(facts.id));
    const auto closed =
        storage::layout::join(directory, storage::layout::closed_name(facts.id, facts.last_ns));
    const auto file =
        door.exists(closed) && door.exists(path) ? door.content(path) : std::vector<std::byte>{};
    const storage::encoded_index index{
        byte_view{file}.subspan(std::min(file.size(), storage::index_header_bytes))};
    for (std::uint64_t i = 0; i < facts.batches; ++i) {
      if (i < index.size())
        entries.push_back(index.entry(i));
      else if (const auto found = log.find_number(batch_number{facts.id.first.value + i}))
        entries.push_back(found->entry);
      else
        return entries;
    }
  }
  return entries;
}

} // namespace

void real_member::opened(replica& who) {
  owner_->opened(who);
  if (std::exchange(replica_, &who) == nullptr)
    disk.current = who.core().current_term();
  if (std::exchange(known_core_, &who.core()) != &who.core()) {
    who.set_has_readers(has_readers());
    how_.started_over();
  }
  auto* log = who.log();
  auto& door = node_.disk;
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
  for (const auto& entry : entries_of(*log, door, hosted().directory)) {
    const auto* known = registry_.holds(disk.end(), entry.in_term, entry.header_crc);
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
  if (log == nullptr || node_.disk.dead())
    return;
  if (log->state() != storage::log_state::open ||
      (node_.process && node_.process->shard().lacks_space(log_)))
    blocked_in = who.core().current_term();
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
    was_trimmed_ = true;
  }
}

bool real_member::note_cut() {
  const auto* wal = node_.process->shard().environment.wal;
  if (wal == nullptr)
    return false;
  const auto written = node_.wal_bytes();
  const auto before = std::exchange(cut_at_bytes_, written);
  return before && *before < written && written - *before < wal->ring_bytes();
}

std::map<std::uint64_t, std::vector<std::byte>> real_member::segments() {
  std::map<std::uint64_t, std::vector<std::byte>> found;
  auto* log = replica_->log();
  for (std::size_t at = 0; log != nullptr && at < log->segment_count(); ++at) {
    const auto& facts = log->segment_at(at);
    for (const auto& name : node_.disk.files()) {
      const auto prefix = hosted().directory + '/';
      if (!name.starts_with(prefix))
        continue;
      const auto parsed = storage::layout::parse(name.substr(prefix.size()));
      if ((parsed.kind != storage::layout::file_kind::active_segment &&
           parsed.kind != storage::layout::file_kind::closed_segment) ||
          parsed.segment != facts.id)
        continue;
      auto bytes = node_.disk.content(name);
      bytes.resize(facts.file_bytes);
      // The newest batches may be only in the write-ahead log so far.
      for (auto position = log->written_end(storage::segment{facts}); position < bytes.size();) {
        const auto some = log->in_memory(facts.id, position);
        if (some.empty())
          break;
        std::copy_n(some.data(), std::min(some.size(), bytes.size() - position), &bytes[position]);
        position += some.size();
      }
      found[facts.id.first.value] = std::move(bytes);
    }
  }
  return found;
}

} // namespace lance::sim
