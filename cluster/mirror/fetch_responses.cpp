#include "cluster/mirror/fetch_responses.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "cluster/mirror/fetch_markers.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "runtime/check.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror {

namespace {

// Returns true if the cursor is still the end of the log. A replaced leader has an old cursor, and
// must not store what it concludes from that.
bool cursor_holds(fetch_context& with, fetch_partition& part) {
  const wire::mirror_log_request request{.log = part.shown.log,
                                         .verb = wire::mirror_log_verb::inspect};
  const auto log = with.target.ask_logs({&request, 1}).front();
  if (log && log->in_term == part.cursor->in_term && log->end == part.cursor->next)
    return true;
  with.reopen(part, log ? errc::not_leader : log.error().code);
  return false;
}

bool store_row(fetch_context& with, fetch_partition& part, wire::mirror_topic row) {
  ++row.revision;
  const auto response = with.target.update({.link = with.link, .rows = {std::move(row)}});
  if (response && response->refused.empty())
    return true;
  with.retry(part, response ? error_of(part, wire::mirror_cause::local_failure,
                                       "the topic's row cannot be changed. " +
                                           response->refused.front().error.detail)
                            : response.error());
  return false;
}

// Returns the time up to which any leader has reported the copy as complete, or 0.
call_result<std::int64_t> fetch_complete_ms(fetch_context& with, const fetch_partition& part) {
  auto known = with.reported.find(part.shown.topic);
  if (known == with.reported.end()) {
    auto reported = with.target.progress(part.shown.topic);
    if (!reported)
      return tl::unexpected{reported.error()};
    known = with.reported.emplace(part.shown.topic, *std::move(reported)).first;
  }
  auto complete_ms = part.shown.progress.complete_ms;
  for (const auto& each : known->second)
    if (each.partition == part.shown.progress.partition)
      complete_ms = std::max(complete_ms, each.complete_ms);
  return complete_ms;
}

// Adds the gap to the row, unless a previous leader has done so before it failed.
bool store_gap(fetch_context& with, fetch_partition& part, std::int64_t to) {
  auto row = with.row_of(part);
  wire::mirror_gap gap{part.shown.progress.partition, part.cursor->next, to, with.target.wall_ms()};
  for (const auto& known : row.gaps)
    if (known.partition == gap.partition && known.from <= gap.from && gap.from < known.to)
      gap.from = known.to;
  if (gap.from >= gap.to)
    return true;
  const auto offsets = static_cast<std::uint64_t>(gap.to - gap.from);
  if (row.gaps.size() >= wire::mirror_notes_max)
    row.gaps.erase(row.gaps.begin());
  row.gaps.push_back(gap);
  row.gap_offsets += offsets;
  if (!store_row(with, part, std::move(row)))
    return false;
  with.totals.gap_offsets += offsets;
  with.note({.topic = part.shown.topic, .gap = gap});
  return true;
}

// Prepares the log to resume at `to`, beyond its end. The deletion precedes the blank batches: a
// new leader that finds them can no longer see that the source's retention overtook the copy.
bool prepare_jump(fetch_context& with, fetch_partition& part, std::int64_t to,
                  std::int64_t source_start) {
  if (!part.appends.empty()) {
    part.pause.fail(with.target.steady_ns());
    return false;
  }
  auto& cursor = *part.cursor;
  // An empty log has missed records only if a leader has reported it as caught up before.
  if (cursor.tail->is_new) {
    const auto complete_ms =
        source_start <= cursor.next ? call_result<std::int64_t>{0} : fetch_complete_ms(with, part);
    if (!complete_ms)
      with.retry(part, complete_ms.error());
    if (!complete_ms || *complete_ms == 0)
      return complete_ms.has_value();
  }
  if (!cursor_holds(with, part) || !store_gap(with, part, to))
    return false;
  if (cursor.next > 0) {
    const wire::mirror_log_request request{.log = part.shown.log,
                                           .verb = wire::mirror_log_verb::trim,
                                           .in_term = cursor.in_term,
                                           .offset = cursor.next,
                                           .overtaken = true};
    if (const auto log = with.target.ask_logs({&request, 1}).front(); !log) {
      with.reopen(part, log.error().code);
      return false;
    }
  }
  cursor.start = cursor.next;
  return true;
}

// Returns the latest time up to which the log proves that the source had compacted none of its
// records because of a tombstone or marker that the log lacks. There are two proofs: the source
// still had each record when it was fetched, and it wrote all uncopied records after the log's last
// batch.
call_result<std::int64_t> fetch_proved_ms(fetch_context& with, const fetch_partition& part) {
  constexpr std::int64_t append_delay_ms = 60'000; // A fetched batch is appended within this time.
  const auto start = part.cursor->start;
  const auto end = part.shown.progress.end;
  auto proved_ms = with.link_row().created_ms;
  if (end <= start)
    return proved_ms;
  const auto first = with.target.read(part.shown.log, start, 1, false);
  const auto last = first ? with.target.read(part.shown.log, end - 1, 1, false) : first;
  if (!last)
    return tl::unexpected{last.error()};
  if (!first->empty())
    proved_ms = std::max(proved_ms, first->front().appended_ms - append_delay_ms);
  if (last->empty() || last->front().bytes.size() < wire::kafka::batch_head_bytes)
    return proved_ms;
  // A producer may set any timestamp. One that is later than the local append proves nothing.
  const auto written_ms = wire::kafka::read_batch_head(last->front().bytes.data()).max_timestamp;
  return written_ms <= last->front().appended_ms ? std::max(proved_ms, written_ms) : proved_ms;
}

// Returns true if the log may append batches with gaps. Compaction at the source keeps a tombstone
// or a marker for delete.retention.ms after it has removed the affected records. A gap is thus
// harmless if, within that time, the log was caught up or empty, or its last batch was written.
bool gap_is_harmless(fetch_context& with, fetch_partition& part) {
  constexpr std::int64_t default_retention_ms = 86'400'000;
  const auto& settings = with.topic_of(part).settings;
  const auto& cursor = *part.cursor;
  if (!wire::is_compacted(settings) || cursor.tail->is_new || cursor.start >= cursor.next)
    return true;
  const auto retention_ms = wire::number_in(wire::value_of(settings, "delete.retention.ms"))
                                .value_or(default_retention_ms);
  const auto now_ms = with.target.wall_ms();
  auto since_ms = std::max(part.began_ms, part.shown.progress.complete_ms);
  if (now_ms - since_ms <= retention_ms)
    return true;
  const auto reported = fetch_complete_ms(with, part);
  const auto proved = reported ? fetch_proved_ms(with, part) : reported;
  if (!proved) {
    with.retry(part, proved.error());
    return false;
  }
  since_ms = std::max({since_ms, *reported, *proved});
  if (now_ms - since_ms <= retention_ms) {
    part.began_ms = since_ms;
    return true;
  }
  part.failure = {
      error_of(part, wire::mirror_cause::compaction_overtook,
               "the source has compacted records from offset " + std::to_string(cursor.next) +
                   " on while the copy was " + std::to_string(now_ms - since_ms) +
                   " ms behind, and delete.retention.ms is " + std::to_string(retention_ms) +
                   ", so a tombstone or an abort marker may be gone")};
  return false;
}

void take_error(fetch_context& with, fetch_partition& part, std::int16_t code) {
  using wire::mirror_cause;
  using wire::kafka::error_code;
  const auto error = [&](mirror_cause cause) {
    return error_of(part, cause, "the source answers Fetch with the error " + std::to_string(code));
  };
  part.is_checked = false;
  switch (static_cast<error_code>(code)) {
  case error_code::offset_out_of_range:
    part.cursor->out_of_range = true;
    part.cursor->knows_floor = false;
    part.cursor->floor = 0;
    return with.retry(part, error(mirror_cause::refused_by_source));
  case error_code::corrupt_message:
    return count_bad_response(with, part, error(mirror_cause::corrupt_batch));
  case error_code::topic_authorization_failed:
    return with.pause(part, error_of(part, mirror_cause::not_authorized,
                                     "the source does not allow Read on the topic"));
  case error_code::unknown_topic_or_partition:
  case error_code::unknown_topic_id:
  case error_code::inconsistent_topic_id:
    part.leader.reset();
    return with.retry(part, error(mirror_cause::not_listed));
  default:
    part.leader.reset();
    return with.retry(part, error(mirror_cause::refused_by_source));
  }
}

// Returns the offset up to which the log gets blank batches before the response's batches. The
// floor may lie inside a batch, which is then copied whole.
std::int64_t fetch_first_offset(const fetch_cursor& cursor, const source_records& response) {
  if (response.asked.offset <= cursor.next)
    return cursor.next;
  if (response.batches.size() >= wire::kafka::batch_head_bytes)
    return std::clamp(wire::kafka::read_batch_head(response.batches.data()).base_offset,
                      cursor.next, response.asked.offset);
  return response.watermark <= response.asked.offset ? response.asked.offset : cursor.next;
}

// Returns the time up to which the copy is complete after the appends in flight, if it advances. A
// copy that always lags is complete up to the time of the last high watermark that it has passed.
std::optional<fetch_moment> completed_moment(fetch_cursor& cursor, std::int64_t watermark,
                                             fetch_moment sent) {
  if (watermark < 0)
    return std::nullopt;
  // A new leader of the source may report a high watermark below records that the previous leader
  // has acknowledged.
  const fetch_goal reported{std::max(watermark, cursor.inherited_end), sent};
  if (cursor.next >= reported.end) {
    cursor.goal.reset();
    return sent;
  }
  if (cursor.goal && cursor.next < cursor.goal->end)
    return std::nullopt;
  const auto passed = std::exchange(cursor.goal, reported);
  return passed ? std::optional{passed->sent} : std::nullopt;
}

// A response that had no room for the batch proves nothing, and the next Fetch asks again.
void compare_tail(fetch_context& with, fetch_partition& part, const source_records& response) {
  if (response.batches.size() < wire::kafka::batch_head_bytes)
    return;
  part.cursor->compares_tail = false;
  if (!is_same_batch(*part.cursor->tail->head,
                     wire::kafka::read_batch_head(response.batches.data()),
                     wire::is_compacted(with.topic_of(part).settings)))
    part.failure = {error_of(part, wire::mirror_cause::recreated,
                             "the source has other records at offset " +
                                 std::to_string(response.asked.offset) +
                                 " than the copy, so its topic was created again")};
}

} // namespace

std::vector<mirror_frame> take_fetch_response(fetch_context& with, fetch_partition& part,
                                              const source_records& response, fetch_moment sent) {
  if (response.error != 0) {
    take_error(with, part, response.error);
    return {};
  }
  auto& cursor = *part.cursor;
  part.shown.progress.source_end = response.watermark;
  cursor.floor = std::max(cursor.floor, std::min(response.start, response.watermark));

  if (cursor.compares_tail) {
    if (response.asked.offset == cursor.fetch_offset())
      compare_tail(with, part, response);
    return {};
  }
  if (cursor.review && response.asked.offset < cursor.next) {
    if (const auto read = review_transactions(cursor, response); !read)
      count_bad_response(with, part, error_of(part, read.error().cause, read.error().detail));
    return {};
  }
  std::vector<mirror_frame> frames;
  const auto first = fetch_first_offset(cursor, response);
  if (first > cursor.next) {
    auto blanks = blank_frames(cursor.next, first);
    if (!blanks) {
      count_bad_response(with, part, error_of(part, blanks.error().cause, blanks.error().detail));
      return {};
    }
    if (!prepare_jump(with, part, first, response.start))
      return {};
    frames = std::move(*blanks);
    cursor.blank_end = first;
    cursor.review.reset();
    cursor.may_have_open = false;
  }
  auto framed = frame_batches(response.batches, first);
  if (framed.has_gap && !gap_is_harmless(with, part))
    return {};

  const bool had_frames = !framed.frames.empty();
  restore_markers(with, part, framed);
  if (had_frames && framed.frames.empty()) // restore_markers() may have reset the cursor.
    return {};
  if (!framed.frames.empty()) {
    if (cursor.tail->is_new || cursor.start >= cursor.next)
      part.began_ms = sent.wall_ms;
    cursor.tail->is_new = false;
    LANCE_CHECK(framed.end > cursor.next);
    if (framed.last_epoch >= 0) {
      cursor.tail = copied_tail{framed.last_epoch, framed.end};
      if (const auto& last = framed.frames.back(); last.made.empty())
        cursor.tail->head = wire::kafka::read_batch_head(last.copied.data());
    }
    part.bad_responses = 0;
  }
  cursor.next = framed.frames.empty() ? first : framed.end;
  std::ranges::move(framed.frames, std::back_inserter(frames));
  if (!frames.empty()) {
    std::uint64_t bytes = 0;
    for (const auto& frame : frames)
      bytes += frame.payload().size();
    part.appends.push_back({.end = cursor.next, .bytes = bytes});
    part.append_bytes += bytes;
  }

  if (framed.error.is_set()) {
    auto error = error_of(part, framed.error.cause, framed.error.detail);
    if (error.cause == wire::mirror_cause::corrupt_batch)
      count_bad_response(with, part, error);
    else
      part.failure = {std::move(error)};
    return frames;
  }
  const auto completed = completed_moment(cursor, response.watermark, sent);
  part.bad_responses = 0;
  if (part.appends.empty()) {
    part.pause = {};
    part.shown.progress.error = {};
    if (completed)
      part.complete(*completed);
  } else if (completed) {
    part.appends.back().completes = *completed;
  }
  return frames;
}

void find_oversized_batches(const fetch_partitions& asked, const source_fetched& fetched) {
  for (const auto& each : fetched.partitions) {
    const auto front =
        each.batches.first(std::min(each.batches.size(), wire::kafka::batch_head_bytes - 1));
    const auto error = frame_batches(front, each.asked.offset).error;
    if (each.error != 0 || error.cause != wire::mirror_cause::batch_too_large)
      continue;
    for (auto* part : asked)
      if (part->is_checked && part->shown.topic == each.asked.at.topic &&
          part->shown.progress.partition == each.asked.at.partition)
        part->failure = {error_of(*part, error.cause, error.detail)};
  }
}

void count_bad_response(fetch_context& with, fetch_partition& part,
                        const wire::mirror_error& error) {
  constexpr unsigned bad_responses_max = 3;
  if (++part.bad_responses >= bad_responses_max)
    part.failure = {error};
  else
    with.retry(part, error);
}

void stop_fetched_topic(fetch_context& with, fetch_partition& part) {
  const auto failure = *part.failure;
  part.shown.progress.error = failure.error;
  if (!cursor_holds(with, part))
    return;
  auto row = with.row_of(part);
  if (failure.error.cause == wire::mirror_cause::truncated) {
    // The other partitions are no longer fetched after the stop, so they get their last check here.
    const auto& logs = with.topic_of(part).logs;
    const auto partings = find_partings(with.source, with.target, row, logs);
    row.partitions.resize(logs.size());
    for (std::size_t at = 0; at < logs.size(); ++at)
      row.partitions[at].parted = partings[at].value_or(-1);
    if (auto& own = row.partitions[part.shown.progress.partition].parted; own < 0)
      own = failure.parted >= 0 ? failure.parted : part.cursor->next;
  }
  if (failure.error.cause == wire::mirror_cause::recreated)
    row.partitions.assign(with.topic_of(part).logs.size(), {.parted = 0});
  if (!store_row(with, part, stopped_row(std::move(row), failure.error)))
    return;
  with.note({.topic = part.shown.topic, .error = failure.error});
  part.close();
  part.pause.until_ns = with.target.steady_ns() + s_in_ns; // Time for the tables to update.
}

} // namespace lance::cluster::mirror
