#include "cluster/replica/open_replica.hpp"

#include <algorithm>
#include <array>

#include "cluster/replica/control_entry.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "storage/format/log_files.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/node/log_extents.hpp"
#include "storage/recovery/compacted_recovery.hpp"
#include "storage/recovery/cut_log.hpp"
#include "storage/recovery/open_log.hpp"
#include "storage/recovery/producer_recovery.hpp"
#include "storage/recovery/restored_log.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::cluster {

namespace {

namespace layout = storage::layout;
using runtime::log_level;

constexpr unsigned reads_max = 3; // a bit may turn over on the way
// So many batches behind the file are read again by each start; then it is written anew.
constexpr std::uint64_t unwritten_max = 4096;

std::string path_in(const std::string& directory, std::string_view name) {
  return layout::join(directory, name);
}

// None: there is no such file, or it is damaged, which is told.
result<std::optional<replica_state>> read_state(storage::disk& door, const std::string& path,
                                                log_id log) {
  if (!door.exists(path))
    return std::nullopt;
  for (unsigned tries = 0; tries < reads_max; ++tries) {
    const auto text = storage::read_small_file(door, path, replica_state_bytes_max);
    if (!text && text.error().code != errc::too_large)
      return tl::unexpected(text.error());
    if (auto state = text ? decode_replica_state(as_bytes(*text)) : fail(errc::bad_format);
        state && state->log == log)
      return std::move(*state);
  }
  runtime::log(log_level::error, "replica_state_damaged", {{"log", log.value}, {"file", path}});
  return std::nullopt;
}

class opening {
 public:
  opening(const storage::log_environment& environment, const storage::log_policy& policy,
          const replica_identity& who)
      : door_(*environment.door), environment_(environment), policy_(policy), who_(who) {}

  result<opened_replica> run();

 private:
  result<> find_state();
  void correct_first_members();
  result<> derive_state();
  result<> add_run();
  result<> keep_for_others();
  result<> keep_state();
  result<> finish_new_start();
  result<> begin_after_loss();
  result<> drop_everything(const storage::log_start& start);
  result<> finish_retention();
  result<> read_batches();
  result<std::optional<control_batch>> control_of(const storage::located_batch& found);
  [[nodiscard]] vote_record own_term() const;
  void give_up(std::string_view why);

  storage::disk& door_;
  const storage::log_environment& environment_;
  const storage::log_policy& policy_;
  const replica_identity& who_;
  std::unique_ptr<storage::log> log_;
  replica_state state_;
  bool sound_ = true;
};

result<opened_replica> opening::run() {
  for (const auto step : {&opening::finish_new_start, &opening::begin_after_loss})
    if (const auto done = (this->*step)(); !done)
      return tl::unexpected(done.error());
  auto opened = open_replicated_log(environment_, policy_);
  if (!opened)
    return tl::unexpected(opened.error());
  log_ = std::move(*opened);
  if (who_.unshared_past) {
    if (const auto done = derive_state(); !done)
      return tl::unexpected(done.error());
  } else {
    for (const auto step :
         {&opening::find_state, &opening::finish_retention, &opening::read_batches})
      if (const auto done = (this->*step)(); !done)
        return tl::unexpected(done.error());
  }
  // A log from the bucket has terms that this node never entered, and no other node to vote for.
  const bool has_foreign_terms =
      who_.from_bucket && sound_ && who_.votes_sound && state_.memberships.empty() &&
      state_.first_members.members == membership{{who_.self}, {}} &&
      (who_.promised ? who_.promised->current : term{}) < state_.last_term();
  auto begun = who_.unshared_past || has_foreign_terms
                   ? state_.begin(who_.self, own_term(), true)
                   : state_.begin(who_.self, who_.promised, sound_ && who_.votes_sound);
  // A log that only lacks disk space is intact, so its replica votes.
  begun.fit = begun.fit && (log_->state() == storage::log_state::open ||
                            log_->state() == storage::log_state::no_space);
  begun.unshared = who_.unshared;
  // A front part has only committed batches, so the replica trims to the border without a leader.
  if (log_->front() != nullptr)
    begun.committed_end = log_->border();
  storage::producer_table first;
  if (!who_.unshared) { // else there is nobody who would begin with them
    auto known = storage::first_producers(door_, policy_.directory, policy_.log);
    if (!known)
      return tl::unexpected(known.error());
    first = std::move(*known);
  }
  return opened_replica{std::move(log_), std::move(begun), std::move(first), sound_};
}

// Of a log that no other node has had: the newest term that it was led in, as far as is known. No
// vote was given to another node.
vote_record opening::own_term() const {
  const auto known = who_.promised ? who_.promised->current : term{};
  return {policy_.log, std::max({known, state_.last_term(), log_->recovered_term()}), std::nullopt};
}

// No control batch has changed the membership, and deletions are found with the producers: terms
// are all there is to know. They never decrease, so that each run is found in a few steps, however
// long the log is.
result<> opening::derive_state() {
  const auto start = log_->start_number();
  state_ = replica_state::at(policy_.log, start, term{}, {{}, who_.created});
  const auto end = log_->durable_next();
  if (start == end) // it is new, or retention has emptied it
    state_.base_term = log_->recovered_term();
  while (state_.end < end)
    if (!add_run()) // what cannot be looked up is no reason not to read the rest
      (void)state_.add_run(end, std::max(state_.last_term(), log_->recovered_term()));
  if (who_.unshared)
    return {};
  if (start != storage::first_batch_number)
    return keep_for_others();
  return who_.left_others && start < end ? keep_state() : result<>{};
}

// The run of one term that begins at the end of the state.
result<> opening::add_run() {
  const auto term_at = [this](batch_number number) -> result<term> {
    const auto found = log_->find_number(number);
    return found ? result<term>{found->entry.in_term} : tl::unexpected(found.error());
  };
  const auto now = term_at(state_.end);
  if (!now)
    return tl::unexpected(now.error());
  auto last = state_.end; // the last one known to be of this term
  auto behind = log_->durable_next();
  for (auto probe = batch_number{behind.value - 1}; last.value + 1 < behind.value;
       probe = batch_number{last.value + (behind.value - last.value) / 2}) {
    const auto there = term_at(probe);
    if (!there)
      return tl::unexpected(there.error());
    (*there == *now ? last : behind) = probe;
  }
  return state_.add_run(batch_number{last.value + 1}, *now);
}

// Before another node can have a replica: what stood before the first batch, and which producers
// were known there, cannot be derived once memberships stand in the log.
result<> opening::keep_for_others() {
  const auto known =
      read_state(door_, path_in(policy_.directory, layout::replica_name), policy_.log);
  if (!known)
    return tl::unexpected(known.error());
  // The file about terms tells whether the other one fits, so it is written last. It may be of an
  // earlier time with others, of which the log has lost the end since.
  const bool same_start = *known && (*known)->start == state_.start;
  const auto kept = path_in(policy_.directory, layout::first_producers_name);
  const auto newest = path_in(policy_.directory, layout::producers_name);
  if (!(same_start && door_.exists(kept)) && door_.exists(newest)) {
    const auto text = storage::read_small_file(door_, newest, storage::producer_snapshot_bytes_max);
    if (!text)
      return tl::unexpected(text.error());
    if (const auto written = storage::write_file_atomically(door_, kept, as_bytes(*text)); !written)
      return written;
  } else if (!door_.exists(kept)) {
    // The file only spares the first trim a wait, so a full disk does not keep the log closed.
    (void)storage::write_file_atomically(
        door_, kept, storage::encode_producers(policy_.log, state_.start, {}, 1));
  }
  return keep_state();
}

// The batches behind the end that the file knows are read by each start.
result<> opening::keep_state() {
  const auto known =
      read_state(door_, path_in(policy_.directory, layout::replica_name), policy_.log);
  if (!known)
    return tl::unexpected(known.error());
  if (*known && (*known)->start == state_.start && (*known)->end <= state_.end) {
    auto then = state_;
    then.truncate((*known)->end);
    if (**known == then)
      return {};
  }
  return write_replica_state(door_, policy_.directory, state_);
}

// A new start was under way. Once `log.start` says so, too, it is decided: some of the segments may
// be gone already, and the rest follows. Before that the log is what it was.
result<> opening::finish_new_start() {
  const auto next = path_in(policy_.directory, layout::next_replica_name);
  if (!door_.exists(next))
    return {};
  const auto state = read_state(door_, next, policy_.log);
  if (!state)
    return tl::unexpected(state.error());
  const auto start = storage::read_log_start(door_, policy_.directory, policy_.log);
  if (!start && start.error().code == errc::io_failed)
    return tl::unexpected(start.error());
  // The old `log.start` may have the same number, and must not decide against a copied snapshot.
  const bool has_snapshot = door_.exists(
      path_in(storage::compacted_directory(policy_.directory), storage::next_compacted_list_name));
  const bool has_rows = door_.exists(
      storage::remote::manifest_path(policy_.directory, storage::remote::next_manifest_name));
  const bool decided = *state && start && *start && (*start)->next_number == (*state)->start &&
                       ((*start)->compacted || !has_snapshot) && ((*start)->remote || !has_rows);
  result<> done;
  if (decided && environment_.extents != nullptr)
    environment_.extents->forget(policy_.log);
  if (decided)
    done = drop_everything(**start);
  if (!done && done.error().code == errc::log_fenced)
    return {}; // when the fence is lifted
  if (done)
    done = decided ? door_.rename(next, path_in(policy_.directory, layout::replica_name))
                   : door_.remove(next);
  return done ? door_.sync_directory(policy_.directory) : done;
}

// The only replica was lost with its disk, and the log begins again on this node. Its batches have
// to be numbered from the start that retention had decided for the lost ones: below it, they would
// be deleted as if they were old.
result<> opening::begin_after_loss() {
  const bool is_prepared = who_.first_term != term{};
  // Only a log that begins after its first batch has a file that says where it begins.
  auto first = is_prepared ? std::max(who_.start, batch_number{2}) : who_.start;
  if (first == storage::first_batch_number || who_.created.voters != std::vector{who_.self})
    return {};
  if (door_.exists(policy_.directory)) {
    if (!is_prepared || !lacks_replica(door_, policy_.directory, policy_.log))
      return {};
    const auto noted = storage::read_log_start(door_, policy_.directory, policy_.log);
    first =
        std::max(first, noted.value_or(std::nullopt).value_or(storage::log_start{}).next_number);
    if (auto* const extents = environment_.extents) {
      extents->forget_if_longer(policy_.log, first);
      extents->forget(policy_.log);
    }
  } else if (environment_.extents != nullptr && environment_.extents->find(policy_.log)) {
    return {};
  }
  const auto state = replica_state::at(policy_.log, first, who_.first_term, {{}, who_.created});
  storage::log_start start;
  start.log = policy_.log;
  start.next_number = first;
  start.next_offset = who_.reached_offset;
  start.next_record = who_.reached_record;
  start.last_term = who_.first_term;
  return begin_replica_at(door_, policy_.directory, state, start, {}, storage::first_batch_number,
                          storage::first_batch_number);
}

result<> opening::drop_everything(const storage::log_start& start) {
  const auto path = path_in(policy_.directory, layout::first_producers_name);
  std::string producers;
  if (door_.exists(path)) {
    auto text = storage::read_small_file(door_, path, storage::producer_snapshot_bytes_max);
    if (!text && text.error().code == errc::io_failed)
      return tl::unexpected(text.error());
    const auto known = text ? storage::decode_producers(as_bytes(*text)) : fail(errc::bad_format);
    if (known && known->end == start.next_number)
      producers = std::move(*text);
  }
  return storage::begin_log_at(door_, policy_.directory, start, as_bytes(producers));
}

result<> opening::find_state() {
  auto state = read_state(door_, path_in(policy_.directory, layout::replica_name), policy_.log);
  if (!state)
    return tl::unexpected(state.error());
  const auto end = log_->durable_next();
  if (*state && (*state)->start <= end) {
    state_ = std::move(**state);
    correct_first_members();
    if (state_.end <= end)
      return {};
    // Written before others come in the place of what is gone.
    state_.truncate(end);
    if (runtime::planted(runtime::plant::stale_terms_kept))
      return {};
    return write_replica_state(door_, policy_.directory, state_);
  }
  state_ = replica_state::at(policy_.log, log_->start_number(), term{}, {{}, who_.created});
  if (!*state && state_.start == storage::first_batch_number)
    return {};
  // Batches of term 0 are of a node that ran alone: no membership stood in front of them.
  const auto first = log_->find_number(state_.start);
  if (first && first->entry.in_term == term{})
    return {};
  if (policy_.replicated)
    give_up("the state before the log's first batch is missing");
  else // the only replica: there are no others whose votes it could have missed
    state_.first_members = {batch_number{}, membership{{who_.self}, {}}};
  return {};
}

// The founders are the first voters of an internal log. The file has only some of them if this node
// took itself for a newcomer when it wrote the file.
void opening::correct_first_members() {
  constexpr std::uint32_t first_internal_log = 0xffff'0000; // The stored ids fix this value.
  auto& first = state_.first_members;
  if (policy_.log.value >= first_internal_log && first.at == batch_number{} &&
      !first.members.has(who_.self) && who_.created.votes(who_.self) &&
      std::ranges::includes(who_.created.voters, first.members.voters))
    first.members = who_.created;
}

// The file goes first, so what it says is decided; the segments may still be there.
result<> opening::finish_retention() {
  if (log_->start_number() < state_.start)
    if (const auto gone = log_->drop_segments_before(state_.start); !gone)
      return tl::unexpected(gone.error());
  if (log_->start_number() == state_.start)
    return {};
  if (!policy_.replicated && log_->start_number() > state_.start) {
    // Another program deleted the rest, which no other replica has.
    state_.begin_later(log_->start_number());
    return write_replica_state(door_, policy_.directory, state_);
  }
  state_ = replica_state::at(policy_.log, log_->start_number(), term{}, {{}, who_.created});
  give_up("the log does not begin where the replica's state file says");
  return {};
}

result<> opening::read_batches() {
  const auto from = state_.end;
  const auto end = log_->durable_next();
  if (state_.end < end && state_.last_term() == term{}) // of a node that ran alone
    if (const auto last = log_->find_number(batch_number{end.value - 1});
        last && last->entry.in_term == term{})
      (void)state_.add_run(end, term{});
  while (state_.end < end) {
    const auto found = log_->find_number(state_.end);
    if (!found)
      return tl::unexpected(found.error());
    auto control = found->entry.control ? control_of(*found)
                                        : result<std::optional<control_batch>>{std::nullopt};
    if (!control && control.error().code == errc::io_failed)
      return tl::unexpected(control.error());
    if (!control)
      give_up("a control batch cannot be read");
    if (!state_.add(found->number, found->entry.in_term, control ? *control : std::nullopt)) {
      give_up("terms decrease");
      state_.runs.clear(); // nothing is told of it: any terms will do
      state_.memberships.clear();
      state_.runs.push_back({state_.start, found->entry.in_term});
      state_.base_term = term{};
      state_.end = end;
    }
  }
  // It is derived: where it cannot be written, the next start reads more.
  if (sound_ && end.value - from.value >= unwritten_max)
    (void)write_replica_state(door_, policy_.directory, state_);
  return {};
}

result<std::optional<control_batch>> opening::control_of(const storage::located_batch& found) {
  const auto in = log_->segment_of(found.number);
  if (!in)
    return tl::unexpected(in.error());
  const auto& facts = (*in)->facts();
  const auto name = (*in)->growing() != nullptr ? layout::active_name(facts.id)
                                                : layout::closed_name(facts.id, facts.last_ns);
  auto data = door_.open(path_in(policy_.directory, name), {.read_only = true});
  if (!data)
    return tl::unexpected(data.error());
  (*data)->set_read_ahead(false); // Read-ahead would cache allocated space: see quarantine.cpp.
  std::array<std::byte, storage::batch_header_bytes + control_entry_bytes_max> room{};
  const auto bytes = storage::batch_header_bytes + found.entry.payload_length;
  if (bytes > room.size())
    return fail(errc::corrupt);
  for (unsigned tries = 0; tries < reads_max; ++tries) {
    const auto got = (*data)->read_now(found.entry.position, byte_span{room}.first(bytes));
    if (!got)
      return tl::unexpected(got.error());
    const auto header = storage::decode(byte_view{room}.first(*got));
    if (*got != bytes || !header || header->header_crc != found.entry.header_crc ||
        header->number != found.number)
      continue;
    const auto payload =
        byte_view{room}.subspan(storage::batch_header_bytes, found.entry.payload_length);
    if (wire::checksum(header->payload_sum(), payload) != header->payload_crc)
      continue;
    auto control = decode_control(payload);
    if (!control)
      return tl::unexpected(control.error());
    return std::move(*control);
  }
  return fail(errc::corrupt);
}

void opening::give_up(std::string_view why) {
  if (std::exchange(sound_, false))
    runtime::log(log_level::error, "replica_unusable",
                 {{"log", policy_.log.value}, {"directory", policy_.directory}, {"reason", why}});
}

} // namespace

// A replica without segments has a term or a key in its `log.start`.
bool lacks_replica(storage::disk& files, const std::string& directory, log_id log) {
  const auto found = storage::list_log_files(files, directory);
  if (!found || !found->segments.empty())
    return false;
  const auto start = storage::read_log_start(files, directory, log);
  return start &&
         (!*start || ((*start)->last_key == wire::sort_key{} && (*start)->last_term == term{}));
}

result<opened_replica> open_replica(const storage::log_environment& environment,
                                    const storage::log_policy& policy,
                                    const replica_identity& who) {
  return opening{environment, policy, who}.run();
}

result<std::unique_ptr<storage::log>>
open_replicated_log(const storage::log_environment& environment,
                    const storage::log_policy& policy) {
  auto opened = storage::log::open(environment, policy);
  if (!opened || !policy.replicated || (*opened)->has_active() || (*opened)->segment_count() == 0)
    return opened;
  // The next leader may continue the segment, and this replica follows it when it has space again.
  const bool is_full = (*opened)->state() == storage::log_state::no_space;
  if (!is_full && (*opened)->state() != storage::log_state::open)
    return opened;
  const auto end = (*opened)->durable_next();
  if ((*opened)->border() == end) // The front part has the segment, which waits for its trim.
    return opened;
  const auto state =
      read_state(*environment.door, path_in(policy.directory, layout::replica_name), policy.log);
  if (!state)
    return tl::unexpected(state.error());
  if (*state && (*state)->start == end) // A trim was interrupted, and drops only closed segments.
    return opened;
  opened->reset();
  const auto reopened =
      storage::cut_log(*environment.door, policy.directory, {policy.log, end, end, term{}});
  if (!reopened && !(is_full && storage::no_space(reopened.error())))
    return tl::unexpected(reopened.error());
  return storage::log::open(environment, policy);
}

result<> write_replica_state(storage::disk& door, const std::string& directory,
                             const replica_state& state) {
  const auto bytes = encode(state);
  if (!bytes)
    return tl::unexpected(bytes.error());
  return storage::write_file_atomically(door, path_in(directory, layout::replica_name), *bytes);
}

result<> begin_replica_at(storage::disk& door, const std::string& directory,
                          const replica_state& state, const storage::log_start& start,
                          byte_view producers, batch_number first, batch_number end) {
  const auto bytes = encode(state);
  if (!bytes)
    return tl::unexpected(bytes.error());
  // A tail that the leader has not may reach behind the start, or all of the log lie there.
  const auto kept = std::max(first, start.next_number);
  if (end > kept)
    if (const auto cut =
            storage::cut_log(door, directory, {start.log, kept, batch_number{}, start.last_term});
        !cut)
      return tl::unexpected(cut.error());
  const auto next = path_in(directory, layout::next_replica_name);
  auto done = storage::make_log_directory(door, directory); // a log without batches has none
  if (done)
    done = storage::write_file_atomically(door, next, *bytes);
  if (done)
    done = storage::begin_log_at(door, directory, start, producers);
  if (done)
    done = door.rename(next, path_in(directory, layout::replica_name));
  return done ? door.sync_directory(directory) : done;
}

result<> write_restored_replica(storage::disk& door, const std::string& directory,
                                const storage::restored_log& what, const membership& members) {
  const auto written = storage::write_restored_log(door, directory, what);
  const auto state =
      replica_state::at(what.log, what.border().number, what.last_term(), {{}, members});
  return written ? write_replica_state(door, directory, state) : written;
}

} // namespace lance::cluster
