#include "cluster/mirror/fetch_markers.hpp"

#include <algorithm>
#include <utility>

#include "wire/kafka/codec.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror {

namespace {

wire::kafka::batch_head head_of(const mirror_frame& frame) noexcept {
  return wire::kafka::read_batch_head(frame.payload().data());
}

bool has_records(const wire::kafka::batch_head& head) noexcept {
  return head.transactional && !head.control && !head.is_blank();
}

// Returns how many offsets at the front of the frame may have had a marker.
std::int64_t room_in(const mirror_frame& frame) noexcept {
  const auto head = head_of(frame);
  const bool is_filler = head.producer < 0 && (head.control || head.is_blank());
  return is_filler ? std::int64_t{frame.count} : head.base_offset - frame.from;
}

void keep_front(framed_batches& framed, std::size_t frames) {
  framed.end = framed.frames[frames].from;
  framed.frames.resize(frames);
  framed.error = {};
  framed.last_epoch = -1;
  for (const auto& each : framed.frames)
    framed.last_epoch = std::max(framed.last_epoch, head_of(each).leader_epoch);
}

// Returns true if the log has no open transaction. Otherwise starts a review, or backs off.
bool none_open(fetch_context& with, fetch_partition& part) {
  if (!part.appends.empty()) {
    part.pause.fail(with.target.steady_ns());
    return false;
  }
  auto& cursor = *part.cursor;
  const wire::mirror_log_request request{.log = part.shown.log,
                                         .verb = wire::mirror_log_verb::inspect};
  const auto log = with.target.ask_logs({&request, 1}).front();
  if (!log || log->in_term != cursor.in_term || log->end != cursor.next) {
    with.reopen(part, log ? errc::not_leader : log.error().code);
    return false;
  }
  cursor.may_have_open = !log->open.empty();
  if (cursor.may_have_open) {
    cursor.review = fetch_review{.next = log->stable};
    for (const auto& each : log->open)
      cursor.review->open.push_back({each.producer, each.first_offset});
  }
  return !cursor.may_have_open;
}

// Returns at most `room` markers. The remaining transactions get theirs in the next gap.
std::vector<mirror_frame> marker_frame_of(const fetch_review& review, std::int64_t from,
                                          std::int64_t room, std::int64_t time_ms) {
  std::vector<mirror_frame> frames;
  for (const auto& each : review.open) {
    if (each.found == fetch_review::finding::unchanged || std::ssize(frames) == room)
      continue;
    mirror_frame frame{.from = from + std::ssize(frames), .count = 1};
    // A marker ends the open transaction whatever its epoch is, and this epoch fences no producer.
    wire::kafka::append_marker_batch(frame.made,
                                     {.producer = each.producer,
                                      .epoch = 0,
                                      .commit = each.found == fetch_review::finding::committed,
                                      .time_ms = time_ms});
    wire::kafka::store_be(frame.made.data(), frame.from);
    frames.push_back(std::move(frame));
  }
  return frames;
}

void treat_gap(fetch_context& with, fetch_partition& part, framed_batches& framed) {
  const auto review = std::exchange(part.cursor->review, std::nullopt);
  const auto gap = std::ranges::find_if(framed.frames,
                                        [](const mirror_frame& each) { return room_in(each) > 0; });
  if (gap == framed.frames.end())
    return;
  if (gap != framed.frames.begin())
    return keep_front(framed, static_cast<std::size_t>(gap - framed.frames.begin()));
  if (!review) {
    if (!none_open(with, part))
      keep_front(framed, 0);
    return;
  }
  // The markers get the next batch's timestamp, so lookups by timestamp do not change.
  auto markers = marker_frame_of(*review, gap->from, room_in(*gap), head_of(*gap).first_timestamp);
  if (markers.empty())
    return;
  keep_front(framed, 0);
  framed.end += std::ssize(markers);
  framed.frames = std::move(markers);
}

} // namespace

void restore_markers(fetch_context& with, fetch_partition& part, framed_batches& framed) {
  if (framed.frames.empty() || !is_lance_cluster(with.link_row().source_cluster))
    return;
  if (part.cursor->may_have_open)
    treat_gap(with, part, framed);
  for (const auto& each : framed.frames)
    if (const auto head = head_of(each); has_records(head) && head.leader_epoch >= 0)
      part.cursor->may_have_open = true;
}

call_result<> review_transactions(fetch_cursor& cursor, const source_records& response) {
  using finding = fetch_review::finding;
  auto& review = *cursor.review;
  auto from = response.asked.offset; // The first batch may begin below the source's start.
  if (response.batches.size() >= wire::kafka::batch_head_bytes)
    from = std::clamp<std::int64_t>(
        wire::kafka::read_batch_head(response.batches.data()).base_offset, 0, from);
  const auto framed = frame_batches(response.batches, from);
  if (framed.error.is_set() && framed.frames.empty())
    return tl::unexpected{framed.error};
  for (const auto& frame : framed.frames) {
    const auto head = head_of(frame);
    if (!has_records(head) || head.base_offset >= cursor.next)
      continue;
    for (auto& each : review.open)
      if (each.producer == head.producer && each.found == finding::nothing &&
          head.last_offset() >= each.first_offset)
        each.found = head.leader_epoch < 0 ? finding::committed : finding::unchanged;
  }
  const bool is_complete = std::ranges::none_of(
      review.open, [](const auto& each) { return each.found == finding::nothing; });
  review.next = is_complete ? cursor.next : std::max(review.next, framed.end);
  return {};
}

} // namespace lance::cluster::mirror
