#include "storage/log/active_segment.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"
#include "storage/format/layout.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::storage {

active_segment::active_segment(const writer_context& shared, std::function<void()> zeroed)
    : shared_(shared), index_([this] {
        drop_index(true);
        shared_.host.go_on();
      }),
      zero_(std::move(zeroed)) {}

// -- beginning and ending ------------------------------------------------------------------------

void active_segment::resume(std::shared_ptr<segment> which, std::size_t indexed) {
  segment_ = std::move(which);
  const auto& facts = segment_->facts();
  written_end_ = facts.file_bytes;
  written_batches_ = flushed_batches_ = facts.batches;
  names_pending_ = true;
  prepared_ = false;
  index_.begin(shared_.policy.log, facts.id, indexed);
  drop_index(false);
  zero_.begin(segment_->data(), written_end_);
}

void active_segment::begin(std::shared_ptr<segment> which, std::uint64_t zeroed) {
  segment_ = std::move(which);
  written_end_ = written_batches_ = flushed_batches_ = 0;
  unnamed_ = true;
  index_.begin(shared_.policy.log, segment_->facts().id, 0);
  if (!zero_.busy())
    zero_.begin(segment_->data(), zeroed);
  start_job();
}

active_segment::ended active_segment::end() {
  LANCE_CHECK(may_end());
  const auto indexed = index_.written_entries();
  index_.close();
  zero_.end();
  failed_ = false;
  checked_.reset();
  return {std::exchange(segment_, nullptr), indexed};
}

void active_segment::rest() {
  index_.close();
  index_.release_memory();
  drop_index(false);
  zero_.release_memory();
  checked_.reset();
  prepared_ = false;
  if (segment_ != nullptr)
    zero_.begin(segment_->data(), written_end_);
}

// -- writing -------------------------------------------------------------------------------------

void active_segment::prepare() {
  if (!prepared_)
    start_job();
}

void active_segment::written(std::uint64_t end, std::uint64_t batches) noexcept {
  written_end_ = end;
  written_batches_ += batches;
  zero_.reached(end);
}

// -- its name ------------------------------------------------------------------------------------

// The file is written meanwhile; the first group counts when both are done.
void active_segment::start_job() {
  prepared_ = true;
  job_.start(
      shared_.environment.helper,
      [this, id = segment_->facts().id, unnamed = unnamed_, sync = names_pending_,
       entries = index_.written_entries()] {
        auto& door = *shared_.environment.door;
        const auto& directory = shared_.policy.directory;
        outcome_ = unnamed ? activate_spare(door, directory, id)
                           : resume_segment(door, directory, id, entries, sync);
      },
      [this] { job_ended(); });
}

void active_segment::job_ended() {
  auto outcome = std::exchange(outcome_, {});
  if (!outcome) {
    failed_ = shared_.host.waits_out(outcome.error());
    return failed_ ? shared_.host.note_change()
                   : shared_.host.fence(outcome.error(), "rename_failed");
  }
  failed_ = unnamed_ = names_pending_ = false;
  shared_.host.note_descriptor_had();
  index_.open(std::move(*outcome));
  shared_.host.named();
}

void active_segment::retry() {
  if (failed_ && !job_.busy())
    start_job();
}

// The first group after a pause counts only after the check. Under load no group waits for one.
void active_segment::check_path(std::uint64_t now_ns) {
  constexpr std::uint64_t interval_ns = 500 * ms_in_ns;
  const bool paused = now_ns >= std::exchange(used_ns_, now_ns) + interval_ns || checked_ns_ == 0;
  if (unnamed_ || (!paused && now_ns < checked_ns_ + interval_ns))
    return;
  checked_ns_ = now_ns;
  if (checked_ == nullptr)
    checked_ = std::make_shared<checked_file>(
        segment_->shared_data(),
        layout::join(shared_.policy.directory, layout::active_name(segment_->facts().id)));
  path_checks::add(shared_.environment.checks, checked_, paused);
}

// -- index and zeros -----------------------------------------------------------------------------

std::uint64_t active_segment::unindexed_batches() const noexcept {
  return flushed_batches_ - std::min<std::uint64_t>(flushed_batches_, index_.written_entries());
}

void active_segment::write_index() {
  using runtime::plant;
  if (segment_ == nullptr || segment_->growing() == nullptr)
    return;
  auto batches =
      runtime::planted(plant::index_ahead_of_flush) ? written_batches_ : flushed_batches_;
  if (runtime::planted(plant::index_follows_wal) && shared_.policy.level == durability::fsync)
    batches = segment_->facts().batches;
  index_.write(*segment_->growing(), batches);
}

void active_segment::drop_index(bool keep_recent) {
  if (segment_ != nullptr)
    segment_->drop_index(*shared_.environment.door, shared_.policy.directory,
                         index_.written_entries(), keep_recent, shared_.environment.loads);
}

std::uint64_t active_segment::zeros_wanted(std::uint64_t ahead, std::uint64_t allocated,
                                           bool going_on) const noexcept {
  if (ahead == 0 || segment_ == nullptr || !zero_.has_file())
    return 0;
  const auto end = align_up(written_end_, block_bytes);
  const auto target = std::min(end + ahead, align_down(allocated, block_bytes));
  const bool begins = going_on || zero_.written_to() < end + ahead / 2;
  return begins && zero_.written_to() < target ? target : 0;
}

} // namespace lance::storage
