#include "actors/shard/running_pass.hpp"

#include <cerrno>
#include <utility>

#include "actors/compaction/compaction_pace.hpp"
#include "actors/shard/damage_watch.hpp"
#include "actors/shard/shard_context.hpp"
#include "storage/node/watermark.hpp"

namespace lance::actors {

running_pass::running_pass(shard_context& shard, shard_log& log, compaction_client& thread,
                           storage::pass_input input)
    : shard_(shard), log_(log), thread_(thread), began_ns_(shard.now_ns()),
      start_(log.files->first_number()), directory_(log.directory),
      disk_(shard.host.blocking_disk()), replaced_(input),
      pass_(std::in_place, *disk_, std::move(input)) {
  ++log_.reads;
  start_step();
}

bool running_pass::advance() {
  if (log_closes() || log_.replica.copies_compacted())
    cancel();
  if (thread_.busy())
    return false;
  if (stage_ == stage::cleaning_up) {
    --log_.reads;
    shard_.changed(log_);
    return true;
  }
  if (stage_ == stage::stepping)
    finish_step();
  if (stage_ == stage::offering_switch)
    offer_switch();
  if (stage_ == stage::switching)
    finish_switch();
  return false;
}

bool running_pass::log_closes() const noexcept {
  return shard_.closing || !log_.is<shard_log::serving>();
}

bool running_pass::needs_log() const noexcept {
  return stage_ == stage::offering_switch || stage_ == stage::switching || log_closes();
}

void running_pass::cancel() {
  if (std::exchange(cancelled_, true))
    return;
  thread_.skip_pause();
  shard_.turn_again();
}

void running_pass::step_or_end() {
  if (cancelled_ || (finished_ && replaced_.empty()))
    clean_up();
  else
    start_step();
}

void running_pass::start_step() {
  stage_ = stage::stepping;
  const bool urgent = shard_.disk_low;
  thread_.start([this, urgent](std::size_t bytes) { return run_step(bytes, urgent); }, urgent);
}

// The function runs on the compaction thread. An output is mostly far smaller than its inputs, so
// the pass asks for no space in advance. It gives up when only the metadata log's reserve is left.
std::uint64_t running_pass::run_step(std::size_t bytes, bool urgent) {
  const bool paced = !urgent && bytes == compaction_pace::short_step_bytes;
  if (!replaced_.empty()) {
    if (paced)
      replaced_.shrink();
    else
      replaced_.close();
    stepped_ = std::nullopt;
    return bytes;
  }
  if (check_space_) {
    const auto space = disk_->space(directory_);
    if (!space || space->free_bytes < storage::watermark::least_free_bytes) {
      stepped_ = fail(errc::io_failed, space ? ENOSPC : space.error().system);
      return 0;
    }
  }
  stepped_ = pass_->step(bytes);
  if (paced && stepped_ && stepped_->has_value())
    replaced_.hold(**stepped_);
  const auto written = pass_->counts().written_bytes - counts_.written_bytes;
  check_space_ = written > 0;
  return written + pass_->counts().read_bytes - counts_.read_bytes;
}

void running_pass::finish_step() {
  using runtime::counter;
  const auto before = std::exchange(counts_, pass_->counts());
  shard_.metrics.add(counter::compaction_read_bytes, counts_.read_bytes - before.read_bytes);
  shard_.metrics.add(counter::compaction_written_bytes,
                     counts_.written_bytes - before.written_bytes);
  if (!stepped_)
    fail_with(stepped_.error());
  else if (stepped_->has_value())
    stage_ = stage::offering_switch;
  else
    step_or_end();
}

void running_pass::offer_switch() {
  if (cancelled_) {
    log_.replica.discard_switch(**stepped_);
    return clean_up();
  }
  const auto accepted = log_.replica.switch_compacted(**stepped_);
  if (accepted)
    stage_ = stage::switching;
  else if (accepted.error().code != errc::throttled)
    fail_with(accepted.error());
}

void running_pass::finish_switch() {
  const auto outcome = log_.replica.take_switch_outcome();
  // A cancelled pass waits too, because the next pass must not begin with the previous list.
  if (!outcome && !log_closes())
    return;
  if (outcome && !*outcome)
    return fail_with(outcome->error());
  finished_ = outcome && pass_->done();
  if (outcome)
    step_or_end();
  else
    clean_up();
}

// A deletion by retention may have been under way when the pass began. The error is no failure
// then, because the next pass takes the files that are left.
void running_pass::fail_with(const error& why) {
  if (!cancelled_ && log_.files->first_number() == start_)
    failure_ = why;
  if (failure_ && !stepped_ && why.code == errc::corrupt) {
    log_.files->damage().doubt(pass_->corrupted_input());
    shard_.damage->damage_changed(*log_.files);
  }
  clean_up();
}

// The thread destroys the pass, which frees the key map and may delete a file.
void running_pass::clean_up() {
  stage_ = stage::cleaning_up;
  thread_.start(
      [this](std::size_t) {
        pass_.reset();
        replaced_.close();
        return std::uint64_t{0};
      },
      true);
  if (cancelled_)
    thread_.skip_pause();
}

} // namespace lance::actors
