// The part of log_writer that moves from segment to segment, keeps space ahead, and ends the log.
#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"
#include "storage/log/log_writer.hpp"

namespace lance::storage {

// -- segments ------------------------------------------------------------------------------------

// The spare becomes the active segment; the one before is flushed first, so that a segment that has
// a successor is always whole. False: not yet, a completion will come.
bool log_writer::enter_segment(segment_id id) {
  if (active_.exists() && !active_.is_flushed() &&
      !runtime::planted(runtime::plant::last_flush_dropped)) {
    start_flush();
    return false;
  }
  if (!active_.may_end())
    return false;
  if (!space_.has_spare()) {
    // A failed allocation wakes the owner, which pumps the log. The next tick retries it, because
    // a retry from here would spin for as long as the disk is full.
    if (!space_.is_short())
      keep_space();
    return false;
  }
  if (active_.exists())
    leave_segment();
  segment_facts facts;
  facts.id = id;
  facts.last_ns = id.first_ns;
  facts.first_offset = facts.end_offset = durable_.offset;
  facts.first_record = facts.end_record = durable_.record;
  auto spare = space_.take_spare();
  auto fresh = std::make_shared<segment>(facts, std::move(spare.data), closer_.take_index());
  segments_.push_back(fresh);
  ++ordinal_;
  space_.enter(fresh, spare.allocated, spare.recycled);
  active_.begin(std::move(fresh), spare.written);
  if (!fence_.is_raised()) {
    expose_what_may();
    close_next();
    keep_space();
    note_change();
  }
  return true;
}

// Every batch of it is flushed, and none behind it counts yet.
void log_writer::leave_segment() {
  auto left = active_.end();
  closer_.push(std::move(left.which), left.indexed);
  space_.leave();
}

// The appender has left the segment, and perhaps begun another already: then that one's first group
// ends this one, as always.
void log_writer::end_segment(segment_id which) {
  if (!writable() || closing_ || accepted_.segment != which)
    return;
  ending_ = which;
  pump(now());
}

// Nothing is pending: an ended segment is closed once all of it is durable.
void log_writer::try_end_segment() {
  if (!ending_ || busy_ || !active_.may_end() || active_.has_failed())
    return;
  if (active_.is(*ending_)) {
    if (!active_.is_flushed())
      return start_flush();
    leave_segment();
  }
  ending_.reset();
  close_next();
  keep_space();
  note_change();
}

// Zeros may still be on their way into its file, and the segment behind it gets its name first.
void log_writer::close_next(bool again) {
  if (!closer_.empty() && !active_.writes_zeros() && !active_.is_being_named() &&
      !fence_.is_raised())
    closer_.go_on(again);
}

// A log that ends starts no further job, because its owner may already count it as closed.
result<batch_outcome> log_writer::find_outcome(const std::shared_ptr<segment>& in,
                                               batch_number batch, damage_list& damage) {
  if (outcomes_ == nullptr)
    outcomes_ = std::make_unique<outcome_finder>(writer_context{*this, environment_, policy_},
                                                 segments_, damage);
  return outcomes_->find(in, batch, !closing_);
}

// -- the end -------------------------------------------------------------------------------------

void log_writer::close() {
  closing_ = true;
  closer_.end();
  pump(now());
  try_finish_close();
}

// As fenced, but no file says it: what there is of the log is deleted.
void log_writer::abandon(disposal how) {
  closing_ = true;
  abandoned_ = how;
  fence_.raise_silently();
  linger_.stop();
  if (!write_.in_flight()) // else the device still reads the buffers
    drop_pending();
  try_finish_close();
}

// After close(): once nothing is pending, the active segment is closed too, or left.
void log_writer::try_finish_close() {
  if (!closing_ || closed_ || !idle())
    return;
  if (!deferred_.leave())
    return;
  if (!fence_.is_raised() && !damaged_) {
    if (active_.exists()) {
      if (!active_.is_flushed())
        return start_flush();
      if (!policy_.replicated)
        leave_segment();
      else if (!save_active())
        return;
    }
    if (!closer_.empty() && !closer_.gave_up())
      return close_next();
    if (space_.has_surplus(active_.written_end()))
      return space_.give_back(active_.written_end(), [this] { try_finish_close(); });
  }
  closed_ = true;
  note_change();
}

// The leader says where segments begin, so a replica's last one stays active. The next start need
// not read it: its index is complete, and so is the file `producers`. False: not yet.
bool log_writer::save_active() {
  if (!active_.index_lags())
    return closer_.save_producers(durable_.next, *active_.get());
  active_.write_index();
  return false;
}

// -- space ---------------------------------------------------------------------------------------

space_needs log_writer::needs() const noexcept {
  const bool appending = active_.is(accepted_.segment);
  space_needs wanted;
  if (active_.exists())
    wanted.end = appending ? accepted_.position : accepted_.previous;
  if (!appending && !queue_.empty())
    wanted.next_end = accepted_.position;
  wanted.waiting = !queue_.empty();
  wanted.appending = appending;
  wanted.spare_is_free = !active_.is_unnamed();
  wanted.closing = closing_;
  return wanted;
}

void log_writer::keep_space() {
  if (writable())
    space_.keep(needs());
}

void log_writer::want_segment(std::uint64_t bytes) {
  if (writable())
    space_.want(needs(), bytes, false);
}

void log_writer::want_space(std::uint64_t bytes) {
  if (writable())
    space_.want(needs(), bytes, true);
}

void log_writer::hold_space(bool held) {
  if (std::exchange(policy_.space_held, held) == held)
    return;
  keep_space();
  // A quiescent log tells its appender with its next progress: there may be a hundred thousand.
  if (space_.awake() || (!held && grant() != granted_))
    note_change();
}

// Zeros are written only while nothing is pending. A log that defers needs none, because no
// producer waits for the flush of its segment. Among busy logs the disk is not idle when this log
// is, and zeros would delay the commits of the others.
std::uint64_t log_writer::zeros_wanted(bool going_on) const noexcept {
  if (skips_zeros_ || busy_ || !queue_.empty() || !closer_.empty() || closing_ || !writable() ||
      space_.busy())
    return 0;
  return active_.zeros_wanted(space_.zeros_ahead(), space_.allocated(), going_on);
}

// -- quiescence ----------------------------------------------------------------------------------

// All is done, and something is held that only a log needs that gets batches.
bool log_writer::may_quiesce() const noexcept {
  const bool settled = deferred_.empty() && idle() && writable() && !closing_ && !ending() &&
                       !stalled_ && !active_.has_failed() && !descriptors_short_ &&
                       !space_.is_short() && !closer_.owes_producers() && active_.is_flushed() &&
                       !active_.index_lags();
  return settled && (space_.awake() || space_.has_surplus(active_.written_end()));
}

// One descriptor stays, for readers. The next batch is taken as ever; its group waits for space.
void log_writer::quiesce() {
  queue_ = {};
  deferred_.release_memory();
  write_.release_memory();
  closer_.release_memory();
  active_.rest();
  space_.give_back(active_.written_end(), [this] {
    note_change();
    go_on(); // a batch may have come meanwhile
  });
}

} // namespace lance::storage
