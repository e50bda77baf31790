// The part of log_writer that decides which commit groups go into the shard's write-ahead log, and
// when their batches follow into the segment.
#include "runtime/plant.hpp"
#include "storage/log/log_writer.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

// A replay only appends to a file that exists, so a batch is deferred only if each earlier batch is
// flushed or deferred, and its segment has a durable name and space for it.
bool log_writer::may_defer() const noexcept {
  if (queue_.empty() || !deferred_.has_room(queue_.bytes()) || !writable() || closing_ || ending_ ||
      stalled_ || lost_ || (busy_ && !writes_only_deferred()))
    return false;
  const bool has_name = active_.flushed_batches() > 0 && !active_.waits_for_names();
  return active_.is(queue_.batch(0).segment) && active_.is(accepted_.segment) &&
         (has_name || planted(plant::deferred_before_name)) &&
         (active_.is_flushed() || planted(plant::direct_group_overtaken)) &&
         align_up(accepted_.position, block_bytes) <= space_.allocated();
}

bool log_writer::awaits_wal() const noexcept {
  return (deferred_.is_enlisted() || deferred_.is_being_logged()) && !noted_;
}

// Returns false if the queue's batches are to be written directly.
bool log_writer::offer_to_wal(std::uint64_t now_ns) {
  if (!may_defer())
    return false;
  if (deferred_.is_enlisted())
    return true;
  if (!deferred_.wal_accepts(now_ns) || is_lost(now_ns))
    return false;
  deferred_.enlist();
  return true;
}

bool log_writer::enters_wal(const commit_group& group, std::uint64_t now_ns) {
  skips_zeros_ = true;
  linger_.group_left(now_ns, true);
  linger_.stop(); // A log that was enlisted for earlier batches may have begun to linger since.
  return needs_flush(group);
}

void log_writer::left_wal_write(const commit_group& group, bool done) {
  if (done && writable()) {
    expose(group);
    queue_.pop(group, [](const image_chunk&) {});
    progress_.logged_bytes += group.end - group.begin;
    progress_.flush_ns = environment_.wal->last_times().flush_ns;
    deferred_.list_memory();
  }
  note_change();
  go_on();
}

void log_writer::list_wal_memory(runtime::working_set& into) const noexcept {
  into.add(this);
  into.add(&environment_); // Each log has its own copy.
  list_memory(into);
  active_.get()->growing()->list_memory(into);
  closer_.producers().list_memory(into);
}

bool log_writer::deferred_group_is_due() const noexcept {
  return deferred_.is_due() || (!deferred_.empty() && (closing_ || ending_ || stalled_ || lost_));
}

// A fenced log writes no group any more, so its deferred batches need another place.
void log_writer::save_deferred() {
  if (!fence_.is_raised() || write_.in_flight())
    return;
  if (abandoned_ == disposal::deleted)
    deferred_.discard();
  else
    deferred_.keep_in_file(now());
}

// Batches that wait for the WAL get no ticks, and the WAL will not take them any more. So their
// direct group must begin here.
bool log_writer::leave_wal() {
  if (deferred_.leave() && !deferred_.is_enlisted())
    return true;
  pump(now());
  return deferred_.leave();
}

} // namespace lance::storage
