#include "storage/log/log_writer.hpp"

#include <algorithm>
#include <cerrno>

#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "runtime/plant.hpp"
#include "storage/segments/direct_load.hpp"
#include "storage/segments/unfence_command.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

log_writer::log_writer(const log_environment& environment, const log_policy& policy,
                       opened_log& opened, segment_list& segments, std::function<void()> changed)
    : environment_(environment), policy_(policy), segments_(segments), changed_(std::move(changed)),
      line_(*environment.cache), deferred_({*this, environment, policy_}, *this, queue_),
      active_({*this, environment, policy_},
              [this] {
                go_on();
                active_.write_zeros(zeros_wanted(true));
              }),
      write_(environment, std::move(opened.last_block),
             [this](const auto& outcome) { answered(outcome); }),
      space_({*this, environment, policy_}, opened.placed),
      closer_({*this, environment, policy_}, segments.kept_open(), opened.start.producers,
              std::move(opened.producers_owed), opened.producers_saved),
      fence_({*this, environment, policy_}), damaged_(opened.damaged) {
  const auto& start = opened.start;
  accepted_.next = start.next_number;
  last_ = {start.last_term, start.last_key, start.last_time_ns, start.previous_crc};
  durable_ = {start.next_number, start.next_offset, start.next_record};
  if (opened.report.fenced)
    fence_.resume(*opened.report.fenced);
  last_flush_ns_ = now();
  if (!opened.has_active)
    return;
  const auto& facts = segments_.back()->facts();
  accepted_.segment = facts.id;
  accepted_.position = facts.file_bytes;
  active_.resume(segments_.back(), opened.indexed);
  space_.enter(segments_.back(), opened.allocated, opened.recycled);
}

// -- taking batches ------------------------------------------------------------------------------

void log_writer::submit(sealed_run& run) {
  if (run.empty()) {
    if (!writable()) { // who waits for a batch of before hears what became of it
      progress_.failed = true;
      progress_.failed_end = accepted_.next;
      note_change();
    }
    return;
  }
  LANCE_CHECK(run.batches.front().header.number == accepted_.next && !closing_,
              run.batches.front().header.number.value, accepted_.next.value);
  accepted_.next = batch_number{run.batches.back().header.number.value + 1};
  if (!writable()) {
    progress_.failed = true;
    progress_.failed_end = accepted_.next;
    run.clear();
    return note_change();
  }
  if (accepted_.segment != run.segment)
    accepted_.previous = accepted_.position;
  accepted_.segment = run.segment;
  accepted_.position = run.end;
  const auto& last = run.batches.back().header;
  last_ = {last.in_term, last.key, last.append_time_ns, last.header_crc};
  const auto now_ns = now();
  space_.accepted(run.end - run.begin, now_ns);
  linger_.batch_came(now_ns);
  enqueue(run, now_ns);
  expose_what_may();
  keep_space();
}

// Batches reach a log only through submit(), so those that the previous appender has kept have left
// no trace here. The grant is the one that the owner took last: take_progress() reports each change
// from that one.
std::optional<append_start> log_writer::continuation() const {
  const bool in_segment = active_.exists() || !queue_.empty();
  if (state() != log_state::open || granted_.state != log_state::open || lost_ || ending_ ||
      (!in_segment && !segments_.empty()))
    return std::nullopt;
  append_start start{.log = policy_.log,
                     .next_number = accepted_.next,
                     .next_offset = durable_.offset,
                     .next_record = durable_.record,
                     .last_term = last_.in_term,
                     .last_key = last_.key,
                     .last_time_ns = last_.time_ns,
                     .in_segment = in_segment,
                     .segment = accepted_.segment,
                     .position = accepted_.position,
                     .previous_crc = last_.crc,
                     .producers = closer_.producers(),
                     .grant = granted_,
                     .segments_begun = ordinal_};
  // The ends and the producers above are those of the batches that count as durable.
  for (auto at = exposed_; at < queue_.size(); ++at) {
    const auto& batch = queue_.batch(at);
    start.next_offset = batch.header.end_offset();
    start.next_record = batch.header.end_record();
    if (!planted(plant::appender_taken_back_early))
      start.producers.appended(batch.header);
    if (batch.header.has(batch_flag::starts_segment) && !active_.is(batch.segment))
      ++start.segments_begun;
  }
  return start;
}

// The queue and the runs keep their memory, so that a busy log allocates nothing. But a replica
// that catches up gets thousands of batches at once, and may then get too few to need that memory
// and too many to become quiescent. So only a log that had a burst in the last second keeps it.
void log_writer::enqueue(sealed_run& run, std::uint64_t now_ns) {
  constexpr std::size_t burst_batches = 32;
  if (burst_ns_ && now_ns - *burst_ns_ >= s_in_ns && queue_.empty()) {
    queue_ = {};
    burst_ns_.reset();
  }
  queue_.push(run);
  if (!burst_ns_ && run.batches.capacity() > burst_batches)
    run.batches = std::vector<sealed_batch>{};
  if (queue_.size() > burst_batches)
    burst_ns_ = now_ns;
}

// With durability::memory a batch counts as soon as its segment is the active one. A control batch
// waits for its flush, and the batches behind it wait with it.
void log_writer::expose_what_may() {
  const bool at_once = policy_.level == durability::memory || planted(plant::ack_before_write);
  if (!at_once || !active_.exists())
    return;
  while (exposed_ < queue_.size() && active_.is(queue_.batch(exposed_).segment) &&
         !queue_.batch(exposed_).header.has(batch_flag::control) &&
         queue_.batch(exposed_).file_end() <= space_.allocated()) // else a stop could not write it
    expose_next();
}

// The next batch of the queue counts as durable: readers see it, acknowledgements may leave.
void log_writer::expose_next() {
  const auto& batch = queue_.batch(exposed_++);
  active_.get()->add(batch);
  durable_ = {batch_number{batch.header.number.value + 1}, batch.header.end_offset(),
              batch.header.end_record()};
  closer_.appended(batch.header);
  ++progress_.batches;
  note_change();
}

// -- groups --------------------------------------------------------------------------------------

void log_writer::pump(std::uint64_t now_ns) {
  if (!stalled_)
    start_next(now_ns);
  if (now_ns >= last_flush_ns_ + environment_.chosen.quiesce_after_ns && may_quiesce())
    quiesce();
}

void log_writer::go_on() {
  close_next();
  keep_space();
  expose_what_may();
  if (!stalled_)
    start_next(now());
  save_deferred();
  try_finish_close();
}

void log_writer::start_next(std::uint64_t now_ns) {
  starting_.run([this, now_ns] { start_one(now_ns); });
}

void log_writer::start_one(std::uint64_t now_ns) {
  if (!writable() || deferred_.is_being_logged() || (busy_ && !writes_only_deferred()))
    return;
  if (!busy_ && flush_is_due(now_ns)) // also where one group follows the other
    return start_flush();
  if (!queue_.empty() && !lingers(now_ns) && !offer_to_wal(now_ns) && !busy_)
    start_direct(now_ns);
  if (busy_ || !writable())
    return;
  if (deferred_group_is_due())
    return start_group({active_.get()->facts().id, false, 0, deferred_.end(), deferred_.end()},
                       now_ns);
  if (lost_)
    return lose_file();
  if (queue_.empty()) {
    try_end_segment();
    try_finish_close();
  }
}

bool log_writer::lingers(std::uint64_t now_ns) noexcept {
  return linger_.holds(policy_.linger_ns,
                       closing_ || queue_.bytes() >= environment_.chosen.group_bytes, now_ns);
}

void log_writer::start_direct(std::uint64_t now_ns) {
  const auto group = queue_.next(environment_.chosen.group_bytes);
  if (!active_.is(group.segment)) {
    if (!deferred_.empty() && planted(plant::closed_with_deferred))
      deferred_.discard();
    if (!deferred_.empty())
      return deferred_.urge();
    if (lost_ || !enter_segment(group.segment) || !writable())
      return;
    if (planted(plant::deferred_before_name) && offer_to_wal(now_ns))
      return;
  }
  if (group.write_end() > space_.allocated())
    return keep_space(); // goes on when there is some
  if (!is_lost(now_ns))
    start_group(group, now_ns);
}

// The deferred batches go in front of the group, which may have no batches of its own.
void log_writer::start_group(const commit_group& group, std::uint64_t now_ns) {
  if (active_.zeros_block(group.write_end()))
    return;
  active_.prepare();
  if (!writable() || !deferred_.take_turn())
    return;
  const auto begin = deferred_.empty() ? group.begin : deferred_.begin();
  LANCE_CHECK(begin == active_.written_end(), begin, active_.written_end());
  const bool flushed =
      deferred_.empty() ? needs_flush(group) : !planted(plant::deferred_group_not_flushed);
  busy_ = true;
  if (group.batches > 0) {
    linger_.group_left(now_ns, group.batches == queue_.size());
    space_.note_group(group.end - group.begin);
    auto* const load = environment_.load;
    if (load != nullptr)
      load->add(policy_.log, group.end - group.begin, now_ns);
    skips_zeros_ = !deferred_.empty() || (load != nullptr && load->is_high());
  }
  deferred_.group_began();
  // record 6/9: written and synced
  write_.start(active_.get()->data(), deferred_, queue_, group, flushed);
}

// Control batches are flushed at every level, because replicas that forget who their members are
// may never elect a leader again. The flush covers all earlier writes to the file.
bool log_writer::needs_flush(const commit_group& group) const noexcept {
  return policy_.level == durability::fsync ? !planted(plant::group_without_flush)
                                            : queue_.holds_control_batch(group);
}

// A moved file still gets the deferred batches through its descriptor, before the log is fenced. So
// it has all acknowledged batches when the operator moves it back.
bool log_writer::is_lost(std::uint64_t now_ns) {
  active_.check_path(now_ns);
  return has_lost_file();
}

bool log_writer::has_lost_file() noexcept {
  lost_ = lost_ || active_.is_lost();
  return lost_;
}

bool log_writer::flush_is_due(std::uint64_t now_ns) const noexcept {
  return active_.exists() && !active_.is_flushed() &&
         now_ns >= last_flush_ns_ + environment_.chosen.lazy_flush_ns;
}

// Makes all that is written durable: before the next segment is begun, and now and then for levels
// that do not flush with each group. What the index says is thereby always below a flush.
void log_writer::start_flush() {
  busy_ = true;
  write_.start_flush(active_.get()->data());
}

void log_writer::answered(const result<>& outcome) {
  if (fence_.is_raised()) { // meanwhile, by something else
    drop_pending();
    return try_finish_close();
  }
  if (write_.only_flushes())
    return flush_ended(outcome);
  if (!outcome) {
    busy_ = false;
    deferred_.group_failed();
    const auto& why = outcome.error();
    // No room, or no memory: nothing was promised and nothing is lost, so it is tried again.
    // Anything else, and any failed flush, leaves open what the device has.
    if (write_.is_written() || !waits_out(why))
      return fence(why, write_.is_written() ? "flush_failed" : "write_failed");
    stalled_ = true;
    return note_change();
  }
  if (write_.group().batches > 0 && has_lost_file()) { // The check ran beside the write.
    (void)deferred_.group_flushed(line_.images());
    lose_file();
    return try_finish_close();
  }
  if (!active_.waits_for_names() || planted(plant::name_not_awaited))
    conclude_group();
}

void log_writer::flush_ended(const result<>& outcome) {
  busy_ = false;
  if (!outcome)
    return fence(outcome.error(), "flush_failed");
  active_.flushed();
  last_flush_ns_ = now();
  active_.write_index();
  note_change(); // nothing is being written any more
  go_on();
}

// The group that was answered counts when the names of its file are durable, too.
void log_writer::named() {
  close_next();
  if (busy_ && !write_.in_flight() && !write_.only_flushes())
    conclude_group();
}

// The group's batches count as durable, and are about to leave the queue.
void log_writer::expose(const commit_group& group) {
  while (exposed_ < group.batches)
    expose_next();
  exposed_ -= group.batches;
}

void log_writer::conclude_group() {
  const auto group = write_.group();
  busy_ = false;
  stalled_ = false;
  note_descriptor_had();
  expose(group);
  queue_.pop(group, [&](image_chunk chunk) { line_.add(group.segment, std::move(chunk)); });
  const auto now_ns = now();
  const auto were_deferred = deferred_.group_flushed(line_.images());
  active_.written(group.end, were_deferred + group.batches);
  if (write_.is_flushed()) {
    active_.flushed();
    last_flush_ns_ = now_ns;
  }
  if (group.batches > 0) {
    ++progress_.groups;
    progress_.group_bytes += group.end - group.begin;
    progress_.write_ns = write_.write_ns();
    progress_.flush_ns = write_.flush_ns(now_ns);
    progress_.took_ns = write_.took_ns(now_ns);
  }
  if (were_deferred > 0 || active_.unindexed_batches() >= environment_.chosen.index_group_entries)
    active_.write_index();
  note_change();
  go_on();
}

// -- what fails ----------------------------------------------------------------------------------

void log_writer::fence(const error& why, std::string_view reason) {
  if (fence_.is_raised())
    return;
  progress_.failed = true;
  progress_.failed_end = accepted_.next;
  linger_.stop();
  // Where the directory is gone there is no place for a note.
  fence_.raise(why, reason, durable_.next, durable_.offset, reason != "directory_lost");
  if (!write_.in_flight()) // else the device still reads the buffers
    drop_pending();
  note_change();
  fence_.write_note();
}

// Nothing is wrong with the disk. A replica is rebuilt from the others.
void log_writer::lose_file() {
  runtime::log(
      runtime::log_level::error, "log_directory_lost",
      {{"log", policy_.log.value},
       {"directory", policy_.directory},
       {"remedy", policy_.replicated
                      ? "the directory was deleted, moved or replaced while the node was running; "
                        "this replica is rebuilt automatically"
                      : "the directory was deleted, moved or replaced while the node was running: "
                        "delete the topic, or restore the directory and run: " +
                            unfence_command(policy_.directory)}});
  damaged_ = policy_.replicated;
  fence({errc::io_failed, ENOENT}, "directory_lost");
}

void log_writer::drop_pending() {
  queue_.clear();
  exposed_ = 0;
  busy_ = false;
  save_deferred();
}

// True: what failed is tried again. For want of descriptors the log stays open: what was granted is
// taken, waits, and is written when there are some. Others may hold them; those of segments that
// are only kept for readers go at once.
bool log_writer::waits_out(const error& why) {
  if (!no_descriptor(why)) {
    if (no_space(why)) // a full disk is the stronger reason, and the one to report
      end_descriptor_wait();
    return no_space(why);
  }
  segments_.kept_open().let_go_all();
  if (!descriptors_short_)
    note_change(); // The grant tells the appender that its batches wait.
  if (!std::exchange(descriptors_short_, true))
    runtime::log(runtime::log_level::error, "log_waits_for_descriptor",
                 {{"log", policy_.log.value},
                  {"directory", policy_.directory},
                  {"errno", why.system},
                  {"remedy", why.system == ENOMEM
                                 ? "raise vm.max_map_count, or give the node more memory"
                                 : "raise the limit of open files: LimitNOFILE=, ulimit -n"}});
  return true;
}

// A step that needs no new descriptor proves nothing for a step that still waits for one.
void log_writer::note_descriptor_had() {
  if (!active_.has_failed() && !stalled_)
    end_descriptor_wait();
}

void log_writer::end_descriptor_wait() {
  if (std::exchange(descriptors_short_, false))
    runtime::log(runtime::log_level::info, "log_has_descriptor", {{"log", policy_.log.value}});
}

// -- time ----------------------------------------------------------------------------------------

void log_writer::tick(std::uint64_t now_ns) {
  if (writable()) {
    active_.retry();
    if (stalled_)
      start_next(now_ns);
    if (!busy_ && flush_is_due(now_ns))
      start_flush();
    active_.write_index();
    keep_space();
    closer_.write_owed();
    close_next(true);
    pump(now_ns);
    active_.write_zeros(zeros_wanted(false));
  }
  fence_.tick(now_ns);
  save_deferred();
  try_finish_close();
}

void log_writer::set_level(durability level, std::uint64_t linger_ns) {
  policy_.level = level;
  policy_.linger_ns = linger_ns;
  expose_what_may();
}

void log_writer::set_compaction(const std::optional<wire::compaction_settings>& settings) {
  if (std::exchange(policy_.compaction, settings) == settings)
    return;
  note_change(); // The grant has the position at which the log rolls.
  keep_space();
}

void log_writer::set_remote(const std::optional<wire::remote_settings>& settings) {
  if (std::exchange(policy_.remote, settings) == settings)
    return;
  note_change(); // The grant has the position at which the log rolls.
  keep_space();
}

void log_writer::set_retention(const retention_policy& policy) {
  if (policy_.retention == policy)
    return;
  policy_.retention = policy;
  note_change(); // the grant says where to roll
  keep_space();
}

// -- what is said to others ----------------------------------------------------------------------

bool log_writer::idle() const noexcept {
  return queue_.empty() && at_rest();
}

bool log_writer::needs_ticks() const noexcept {
  if (closed_)
    return false;
  // The write-ahead log goes on with the batches that wait for it.
  const bool waits = !queue_.empty() && !deferred_.is_enlisted() && !deferred_.is_being_logged();
  if (waits || has_own_operation() || closing_ || fence_.owes_note() ||
      (fence_.is_raised() && !deferred_.empty()))
    return true;
  const bool retries = stalled_ || active_.has_failed() || descriptors_short_ ||
                       space_.is_short() || closer_.owes_producers() || !closer_.empty();
  return writable() &&
         (retries || !active_.is_flushed() || active_.index_lags() || zeros_wanted(false) > 0);
}

std::uint64_t log_writer::due_ns() const noexcept {
  const auto due_ns = linger_.due_ns();
  return may_quiesce() ? std::min(due_ns, last_flush_ns_ + environment_.chosen.quiesce_after_ns)
                       : due_ns;
}

bool log_writer::at_rest() const noexcept {
  return !has_own_operation() && !deferred_.busy();
}

bool log_writer::has_own_operation() const noexcept {
  return busy_ || active_.busy() || space_.busy() || closer_.busy() || fence_.busy() ||
         (outcomes_ != nullptr && outcomes_->busy());
}

log_state log_writer::state() const noexcept {
  if (damaged_)
    return log_state::damaged;
  if (fence_.is_raised() && !abandoned_)
    return log_state::fenced;
  if (closing_)
    return log_state::closed;
  const bool broken = stalled_ || active_.has_failed();
  // Asked many times for each record: what is needed matters only where space may be lacking.
  if (!space_.is_short() && !policy_.space_held)
    return broken && !descriptors_short_ ? log_state::stalled : log_state::open;
  const auto wanted = needs();
  if ((broken || space_.stalls(wanted)) && !descriptors_short_)
    return log_state::stalled;
  return space_.lacks_space(wanted) ? log_state::no_space : log_state::open;
}

append_grant log_writer::grant() const noexcept {
  return {state(),
          ordinal_,
          space_.limit(),
          space_.next_limit(),
          roll_position(policy_, environment_.chosen),
          descriptors_short_ || policy_.linger_ns > environment_.chosen.tick_ns};
}

append_grant log_writer::take_grant() {
  return granted_ = grant();
}

log_progress log_writer::take_progress() {
  noted_ = false;
  auto taken = std::exchange(progress_, {});
  taken.durable_next = durable_.next;
  taken.durable_end = durable_.offset;
  taken.durable_records = durable_.record;
  taken.failure = fence_.failure();
  taken.grant = grant();
  taken.state = taken.grant.state;
  taken.grant_changed = taken.grant != granted_;
  taken.closed_segments = closer_.take_closed();
  granted_ = taken.grant;
  return taken;
}

void log_writer::note_change() {
  if (std::exchange(noted_, true))
    return;
  changed_();
}

byte_view log_writer::in_memory(segment_id segment, std::uint64_t position) noexcept {
  auto found = queue_.find(segment, position);
  if (found.empty())
    found = deferred_.find(segment, position);
  return found.empty() ? line_.find(segment, position) : found;
}

} // namespace lance::storage
