#include "actors/journal/journal_writer.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

namespace {

/// New entries before the journal's size is looked at; no fewer bytes than the last sum had, so
/// that summing up is at most half of the work.
constexpr std::uint64_t look_every_bytes = 1 * MiB;
/// The journal is summed up once it has more segments than this.
constexpr std::uint64_t journal_segments_max = 3;

} // namespace

void journal_writer::append(std::vector<std::byte> entry, continuation then) {
  if (closed_)
    return then({false, *closed_});
  if (holding_) // it is being summed up: what comes now comes after it
    held_.push_back({0, std::move(entry), std::move(then)});
  else
    write(std::move(entry), std::move(then));
}

void journal_writer::write(std::vector<std::byte> entry, continuation then) {
  bytes_since_look_ += entry.size();
  const auto cookie = next_cookie_++;
  under_way_.push_back({cookie, entry, std::move(then)});
  host_.write_entry(log_, cookie, std::move(entry));
}

void journal_writer::settled(std::uint64_t cookie, batch_number batch, bool made, errc refusal) {
  if (cookie == sum_cookie_ && made)
    sum_first_ = batch;
  const auto at = std::ranges::find(under_way_, cookie, &pending::cookie);
  if (at != under_way_.end() && made) {
    at->committed = true;
  } else if (at != under_way_.end()) {
    const auto what = std::move(*at);
    under_way_.erase(at);
    what.then({false, refusal});
    if (refusal == errc::outcome_unknown)
      doubt_ = next_cookie_;
  }
  see_to_sum();
}

void journal_writer::applied(byte_view entry, errc refusal) {
  // Another leader may have appended the very same before: then it did what was wanted.
  if (under_way_.empty() || !std::ranges::equal(under_way_.front().entry, entry))
    return;
  const auto what = std::move(under_way_.front());
  under_way_.pop_front();
  what.then({true, refusal});
  if (doubt_ && what.cookie >= *doubt_)
    doubt_.reset();
  see_to_sum();
  look_at_size();
}

void journal_writer::look_at_size() {
  if (holding_ || looking_ || closed_ || bytes_since_look_ < std::max(look_every_bytes, sum_bytes_))
    return;
  bytes_since_look_ = 0;
  looking_ = true;
  host_.count_segments(log_);
}

void journal_writer::segments(std::uint64_t count) {
  looking_ = false;
  holding_ = count > journal_segments_max && !closed_;
  see_to_sum();
}

// An entry of unknown fate may still be committed, in front of a sum that does not know it and
// would undo it. Until one that was written later is read back, the history stays.
void journal_writer::see_to_sum() {
  if (summing_ && sum_left_ == 0)
    return end_sum();
  if (!holding_ || summing_ || !under_way_.empty())
    return;
  if (doubt_)
    take_held();
  else
    sum_up();
}

void journal_writer::sum_up() {
  auto entries = snapshot_();
  runtime::log(runtime::log_level::info, "journal_compacted", {{"entries", entries.size()}});
  summing_ = true;
  sum_whole_ = true;
  sum_left_ = entries.size();
  sum_first_.reset();
  sum_cookie_ = next_cookie_;
  sum_bytes_ = 0;
  for (const auto& entry : entries)
    sum_bytes_ += entry.size();
  for (auto& entry : entries)
    write(std::move(entry), [this](const outcome& what) {
      sum_whole_ = sum_whole_ && what.made;
      --sum_left_;
    });
  if (entries.empty())
    end_sum();
}

void journal_writer::end_sum() {
  if (sum_whole_ && !sum_first_)
    return; // the log's answer for the first one is still to come
  summing_ = false;
  bytes_since_look_ = 0;
  if (sum_whole_)
    host_.snapshot_written(log_, *sum_first_);
  take_held();
}

void journal_writer::take_held() {
  holding_ = false;
  auto held = std::exchange(held_, {});
  for (auto& each : held)
    append(std::move(each.entry), std::move(each.then));
}

void journal_writer::refuse_all(errc why) {
  closed_ = why;
  for (auto& each : std::exchange(held_, {}))
    each.then({false, why});
}

void journal_writer::give_up() {
  if (under_way_.empty())
    return;
  doubt_ = next_cookie_;
  for (const auto& each : std::exchange(under_way_, {}))
    each.then({false, errc::outcome_unknown});
  see_to_sum();
}

void journal_writer::forget() {
  under_way_.clear();
  held_.clear();
}

} // namespace lance::actors
