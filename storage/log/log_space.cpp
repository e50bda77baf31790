#include "storage/log/log_space.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/log.hpp"
#include "storage/format/layout.hpp"
#include "storage/segments/segment_files.hpp"

namespace lance::storage {

namespace {

/// A partition that got a single short record allocates so much ahead of it.
constexpr std::uint64_t least_step_bytes = 32 * KiB;
/// Up to options::first_allocate_bytes, a step is this multiple of what the partition got lately.
/// A log that becomes busy thus needs only two or three short steps. A slow log needs a step less
/// than once a minute.
constexpr std::uint64_t short_step_factor = 16;

} // namespace

log_space::log_space(const writer_context& shared, bool placed)
    : shared_(shared), placed_(placed),
      shelf_(shared.environment.recycled, shared.environment.chosen.recycled_files),
      promise_bytes_(shared.environment.chosen.allocate_bytes) {}

// -- the active segment --------------------------------------------------------------------------

void log_space::enter(std::shared_ptr<segment> active, std::uint64_t allocated, bool recycled) {
  active_ = std::move(active);
  allocated_ = allocated;
  recycled_ = recycled;
  promised_ = 0;
  longest_ = shared_.environment.chosen.segment_bytes;
}

void log_space::leave() {
  enter(nullptr, 0, false);
}

spare_segment log_space::take_spare() {
  LANCE_CHECK(has_spare());
  return std::exchange(spare_, {});
}

// -- what is wanted ------------------------------------------------------------------------------

// A segment passes its roll position by the batches that are under way.
std::uint64_t log_space::usual_length() const noexcept {
  if (!shared_.policy.uploads())
    return max_segment_bytes;
  const auto roll_at = roll_position(shared_.policy, shared_.environment.chosen);
  return align_up(roll_at + std::max<std::uint64_t>(roll_at / 4, 1 * MiB), block_bytes);
}

// The disks of tiered topics are small, so nothing is allocated behind the usual end of a segment.
// A segment that is longer all the same, such as an old one that a replica copies, gets full steps.
std::uint64_t log_space::allocation_for(std::uint64_t end, std::uint64_t more) const noexcept {
  const auto usual = usual_length();
  return std::min({longest_, end + more, end < usual ? usual : longest_});
}

std::uint64_t log_space::step() const noexcept {
  const auto& chosen = shared_.environment.chosen;
  const auto bytes =
      shared_.policy.allocate_bytes != 0 ? shared_.policy.allocate_bytes : chosen.allocate_bytes;
  const auto most = std::min({bytes, chosen.segment_bytes, usual_length()});
  // A short segment would give most of its space back unused. It gets twice its size, because the
  // log allocates again when half of a step is left.
  const auto& compaction = shared_.policy.compaction;
  if (compaction && compaction->segment_bytes < most / 2)
    return align_up(2 * compaction->segment_bytes, block_bytes);
  return most;
}

// A log allocates as much as it got lately, so a thousand slow logs never take 36 MiB each.
// Internal logs, which have their own step, are few. They never take short steps, because they live
// on their allocated space when the disk is full.
std::uint64_t log_space::ahead() const noexcept {
  const auto most = step();
  auto least = std::min(shared_.environment.chosen.first_allocate_bytes, most);
  if (shared_.policy.allocate_bytes == 0)
    least = std::min(
        least, std::max(least_step_bytes, align_up(short_step_factor * accepted_, block_bytes)));
  return std::clamp(align_up(accepted_, block_bytes), least, most);
}

// Zeros are worth their writes where many groups follow: not for a record now and then. A backlog
// does not count: no producer waits for its flushes, but those of other logs wait behind its zeros.
std::uint64_t log_space::zeros_ahead() const noexcept {
  if (group_bytes_ > shared_.environment.chosen.zeroed_group_bytes)
    return 0;
  const auto most = shared_.environment.chosen.preallocate_bytes;
  const auto expected = std::min(accepted_, since_backlog_);
  return expected < most / 64 ? 0 : std::min(most, align_up(expected, block_bytes));
}

bool log_space::active_lacks(const space_needs& needs) const noexcept {
  return needs.waiting && active_ != nullptr && align_up(needs.end, block_bytes) > allocated_;
}

bool log_space::next_lacks(const space_needs& needs) const noexcept {
  return needs.next_end > 0 && !has_spare();
}

bool log_space::wants_longer(const space_needs& needs, std::uint64_t more) const noexcept {
  return needs.appending && allocated_ < allocation_for(align_up(needs.end, block_bytes), more / 2);
}

bool log_space::wants_spare(const space_needs& needs, std::uint64_t more) const noexcept {
  const auto& chosen = shared_.environment.chosen;
  const auto roll_at = roll_position(shared_.policy, chosen);
  const bool near_end = active_ == nullptr || needs.end + 2 * more > chosen.segment_bytes ||
                        (roll_at < chosen.segment_bytes && needs.end >= roll_at / 2);
  return !has_spare() && near_end && needs.spare_is_free;
}

bool log_space::lacks_space(const space_needs& needs) const noexcept {
  if (short_ || !held())
    return short_;
  const auto end = align_up(needs.end, block_bytes);
  const auto room = active_ != nullptr ? allocated_ - std::min(allocated_, end) : spare_.allocated;
  return room < promise_bytes_ / 2;
}

bool log_space::stalls(const space_needs& needs) const noexcept {
  return short_ && (active_lacks(needs) || next_lacks(needs));
}

// -- the promise ---------------------------------------------------------------------------------

std::uint64_t log_space::limit() const noexcept {
  return held() || short_ ? allocated_ : std::max(allocated_, promised_);
}

std::uint64_t log_space::next_limit() const noexcept {
  return held() || short_ ? spare_.allocated : std::max(spare_.allocated, promise_bytes_);
}

// In steps, so that the appender need not hear of it with every batch.
void log_space::promise(std::uint64_t end) noexcept {
  if (active_ != nullptr && promised_ < end + promise_bytes_ / 2)
    promised_ = std::max(promised_, std::min(longest_, end + promise_bytes_));
}

void log_space::want(const space_needs& needs, std::uint64_t bytes, bool in_active) {
  const auto before = limit() + next_limit();
  promise_bytes_ = std::max(promise_bytes_, 2 * (align_up(bytes, block_bytes) + block_bytes));
  if (in_active && needs.end + bytes > longest_)
    longest_ = max_segment_bytes;
  // Space is held, and a leader begins a segment before this one is full: its batch gets what it
  // needs, as accepted ones do. Otherwise the copy would wait for it, and do nothing else.
  if (!in_active && held() && !has_spare() && !busy() && needs.spare_is_free) {
    awaited_ = true;
    return prepare(align_up(bytes, block_bytes), true, false);
  }
  keep(needs);
  if (limit() + next_limit() != before)
    shared_.host.note_change();
}

// -- allocating ----------------------------------------------------------------------------------

void log_space::accepted(std::uint64_t bytes, std::uint64_t now_ns) noexcept {
  constexpr std::uint64_t window_length_ns = 10 * s_in_ns;
  if (!awake_ || now_ns >= window_ns_ + window_length_ns) {
    accepted_ = awake_ ? window_bytes_ : 0;
    window_bytes_ = 0;
    window_ns_ = now_ns;
  }
  awake_ = true;
  since_backlog_ = in_backlog_ ? 0 : since_backlog_ + bytes;
  window_bytes_ += bytes;
  accepted_ = std::max(accepted_, window_bytes_);
}

void log_space::keep(const space_needs& needs) {
  const auto end = align_up(needs.end, block_bytes);
  promise(end);
  if (busy())
    return;
  if ((held() || short_) && shelf_.size() > 0)
    return remove_kept();
  // What was accepted is written, whatever else is wanted of the disk; but then it gets no more.
  const bool generous = !held() && !short_ && !needs.closing;
  awaited_ = active_lacks(needs) || (next_lacks(needs) && needs.spare_is_free);
  const auto more = ahead();
  if (active_lacks(needs))
    return extend(std::max(end, generous ? allocation_for(end, more) : 0), generous);
  if (next_lacks(needs) && needs.spare_is_free)
    return prepare(align_up(needs.next_end, block_bytes) + (generous ? more : 0), true, generous);
  if (!awake_ || needs.closing)
    return;
  if (!held())
    told_lack_ = false;
  if (held()) {
    const bool lacks = lacks_space(needs);
    if (std::exchange(told_lack_, lacks) != lacks)
      shared_.host.note_change();
    return;
  }
  if (wants_longer(needs, more))
    return extend(allocation_for(end, more), true);
  if (wants_spare(needs, more))
    return prepare(more, false, true);
  if (std::exchange(short_, false)) // what was to be had is not wanted any more
    shared_.host.note_change();
}

void log_space::extend(std::uint64_t bytes, bool generous) {
  // The job has the segment: it may be retired meanwhile, and then the close waits its turn behind
  // this job on the helper and cuts the file to size again.
  job_.start(
      shared_.environment.helper,
      [this, bytes, which = active_, recycled = recycled_] {
        outcome_ = extend_segment(which->data(), shared_.policy.log, bytes, recycled);
      },
      [this, bytes, which = active_, generous] {
        const auto outcome = std::exchange(outcome_, {});
        if (which != active_)
          return shared_.host.go_on();
        if (outcome)
          allocated_ = std::max(allocated_, bytes);
        ended(outcome, generous);
      });
}

// `awaited`: accepted batches wait for it, so it is not worth a flush of its own: that of the first
// group makes its size durable, too.
void log_space::prepare(std::uint64_t bytes, bool awaited, bool generous) {
  const auto& chosen = shared_.environment.chosen;
  // A recycled file is taken whole, as it holds that much of the disk anyway.
  if (const auto kept = shelf_.take()) {
    const auto all = std::max(chosen.segment_bytes, bytes);
    return job_.start(
        shared_.environment.helper,
        [this, all, name = kept->name] {
          auto made = prepare_recycled(*shared_.environment.door, shared_.policy.directory, name,
                                       shared_.policy.log, all, shared_.policy.direct);
          if (made)
            prepared_ = {std::move(*made), all, all, true};
        },
        [this] {
          spare_ = std::exchange(prepared_, {});
          if (has_spare())
            return ended({}, true);
          shared_.host.go_on(); // it is gone; another one, or a new file
        });
  }
  const auto zeros = awaited ? 0 : std::min(bytes, zeros_ahead());
  job_.start(
      shared_.environment.helper,
      [this, bytes, zeros, awaited, place = !placed_] {
        const auto& directory = shared_.policy.directory;
        auto& door = *shared_.environment.door;
        outcome_ = place ? make_log_directory(door, directory) : result<>{};
        if (!outcome_)
          return;
        auto made = prepare_spare(door, directory, bytes, zeros, shared_.policy.direct, !awaited);
        if (made)
          prepared_ = {std::move(*made), bytes, zeros, false};
        else
          outcome_ = tl::unexpected(made.error());
      },
      [this, generous] {
        const auto outcome = std::exchange(outcome_, {});
        if (outcome) {
          spare_ = std::exchange(prepared_, {});
          placed_ = true;
        }
        ended(outcome, generous);
      });
}

void log_space::ended(const result<>& outcome, bool generous) {
  if (!outcome && no_descriptor(outcome.error())) {
    (void)shared_.host.waits_out(outcome.error());
    return shared_.host.note_change(); // the next tick tries again
  }
  shared_.host.note_descriptor_had();
  // A first record may come while the data directory is away; it waits until that is back.
  if (!outcome && awaited_ && placed_ && !passes(outcome.error()))
    return outcome.error().system == ENOENT
               ? shared_.host.lose_file()
               : shared_.host.fence(outcome.error(), "allocation_failed");
  const bool was_short = short_;
  short_ = !outcome || (short_ && !generous); // enough for one batch is no space yet
  if (short_ && !was_short)
    runtime::log(runtime::log_level::error, "no_space_for_log",
                 {{"log", shared_.policy.log.value},
                  {"directory", shared_.policy.directory},
                  {"errno", outcome.error().system}});
  if (!short_ && was_short)
    runtime::log(runtime::log_level::info, "space_for_log_available",
                 {{"log", shared_.policy.log.value}});
  shared_.host.note_change();
  // There may be more to do, or to be content with; after a second failure the next tick tries
  // again.
  if (outcome || !was_short || shelf_.size() > 0)
    shared_.host.go_on();
}

// -- giving back ---------------------------------------------------------------------------------

// When the disk is full what is kept makes room, here or for others.
void log_space::remove_kept() {
  job_.start(
      shared_.environment.helper,
      [this, names = take_kept()] {
        for (const auto& name : names)
          (void)shared_.environment.door->remove(layout::join(shared_.policy.directory, name));
      },
      [this] { shared_.host.go_on(); });
}

std::vector<std::string> log_space::take_kept() {
  std::vector<std::string> names;
  while (auto kept = shelf_.take())
    names.push_back(std::move(kept->name));
  return names;
}

bool log_space::has_surplus(std::uint64_t end) const noexcept {
  return has_spare() || shelf_.size() > 0 ||
         (active_ != nullptr && allocated_ > align_up(end, block_bytes));
}

void log_space::give_back(std::uint64_t end, std::function<void()> then) {
  awake_ = false;
  accepted_ = 0;
  auto names = take_kept();
  if (has_spare()) {
    spare_ = {};
    names.emplace_back(layout::spare_name);
  }
  // Known to be gone from here on: no group may be written into it while it goes.
  const auto kept = align_up(end, block_bytes);
  const auto which = active_ != nullptr && allocated_ > kept ? active_ : nullptr;
  allocated_ = std::min(allocated_, kept);
  job_.start(
      shared_.environment.helper,
      [this, kept, which, names = std::move(names), recycled = recycled_] {
        for (const auto& name : names)
          (void)shared_.environment.door->remove(layout::join(shared_.policy.directory, name));
        if (which == nullptr)
          return;
        outcome_ = which->data().truncate(kept);
        // Old batches must not return when the power goes after the file has grown again.
        if (outcome_ && recycled)
          outcome_ = which->data().sync();
      },
      [this, which, then = std::move(then)] {
        if (std::exchange(outcome_, {}) && which != nullptr && which == active_)
          recycled_ = false;
        then();
      });
}

} // namespace lance::storage
