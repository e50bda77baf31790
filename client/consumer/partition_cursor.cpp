#include "client/consumer/partition_cursor.hpp"

#include <utility>

#include "wire/control.hpp"

namespace lance::client {

namespace {

// A position beyond an end that does not move is a mistake after so many answers.
constexpr unsigned stuck_times_max = 3;

} // namespace

tl::unexpected<failure> partition_cursor::no_answer() {
  return tl::unexpected{network_failure({errc::bad_frame, 0}, "fetching", {})};
}

void partition_cursor::start_at(const std::string& topic, std::uint32_t partition, byte_offset from,
                                record_number from_record, std::optional<record_number> next,
                                bool as_found) {
  topic_ = topic;
  partition_ = partition;
  walker_.start_at(from, from_record);
  next_record_ = next;
  as_found_ = as_found;
  resumes_ = false;
  tombstones_ = {};
  at_end_ = false;
  stuck_.reset();
}

void partition_cursor::miss_nothing(std::optional<record_number> next) noexcept {
  resumes_ = true;
  as_found_ = false;
  if (next)
    next_record_ = next;
}

void partition_cursor::miss(byte_offset at, record_number wanted, record_number found) {
  next_record_ = wanted;
  pass_over(at, at, found);
  next_record_ = found;
}

outcome<> partition_cursor::records(std::size_t most, std::vector<record>& to) {
  walker_.reuse();
  while (to.size() < most) {
    auto found = walker_.next();
    if (!found && !to.empty())
      return {}; // they come first, and the next call fails
    if (!found && found.error().code == errc::corrupt)
      return refuse(errc::corrupt, walker_.problem(), {}, topic_);
    if (!found)
      return refuse(errc::bad_format,
                    "the bytes at offset " + std::to_string(walker_.position().value) +
                        " are not a record; the topic may hold raw data",
                    {}, topic_);
    if (!*found)
      return {};
    to.push_back(**found);
  }
  return {};
}

outcome<partition_cursor::progress> partition_cursor::take(const wire::batches_view& batches) {
  const auto& head = batches.head();
  if (head.batch_count == 0 && head.end < walker_.fed())
    return beyond(head.end);
  stuck_.reset();
  at_end_ = head.next >= head.end;
  const auto stood = walker_.fed();
  if (head.batch_count == 0) {
    if (head.next > stood) { // all that was there is gone
      walker_.pass_over(head.next);
      pass_over(stood, head.next, head.start_record);
      next_record_ = head.start_record;
    }
    return progress::nothing;
  }
  if (head.next <= stood)
    return no_answer();
  // Batches follow each other without a gap, but where retention or compaction took some.
  auto rest = batches;
  const auto first = rest.next()->entry;
  auto last = first;
  while (const auto more = rest.next())
    last = more->entry;
  const auto begin = std::max(first.first_record, head.start_record);
  if (head.compacted) {
    take_bounds(*batches.compaction(), first);
  } else {
    tombstones_.resume(); // Any of these records may get a tombstone.
    if (first.offset > stood)
      pass_over(stood, first.offset, begin);
  }
  if (begin > first.first_record) // the records before it are deleted
    walker_.start_at(stood, begin);
  next_record_ = record_number{last.first_record.value + last.record_count};
  as_found_ = false;
  walker_.feed(batches);
  return progress::records;
}

// Superseded records are no loss. A reader misses only what lay before the partition's beginning,
// and tombstones that were removed ahead of it.
void partition_cursor::take_bounds(const wire::compaction_bounds& bounds,
                                   const wire::batch_entry& first) {
  const auto stood = walker_.fed();
  if (bounds.first_offset > stood)
    pass_over(stood, bounds.first_offset, bounds.first_record);
  if (std::exchange(resumes_, false) &&
      (stood > bounds.first_offset || next_record_ > bounds.first_record))
    tombstones_.resume();
  const auto reached =
      next_record_.value_or(first.offset <= stood ? first.first_record : bounds.first_record);
  if (tombstones_.missed(std::max(reached, bounds.first_record), bounds.clean_end,
                         bounds.horizon) &&
      skipped_)
    skipped_({topic_, partition_, stood, stood, next_record_, {}, bounds.horizon});
}

outcome<partition_cursor::progress> partition_cursor::take_stream(byte_view payload) {
  const auto reply = wire::decode_fetch_reply(payload);
  if (!reply || reply->head.next.value < reply->data.size())
    return no_answer();
  stuck_.reset();
  at_end_ = reply->data.empty();
  if (at_end_)
    return progress::nothing;
  const byte_offset at{reply->head.next.value - reply->data.size()};
  if (at > walker_.fed())
    pass_over(walker_.fed(), at, {});
  as_found_ = false;
  walker_.feed_stream(at, reply->data);
  return progress::records;
}

outcome<partition_cursor::progress> partition_cursor::beyond(byte_offset end) {
  stuck_times_ = stuck_ == end ? stuck_times_ + 1 : 1;
  stuck_ = end;
  if (stuck_times_ < stuck_times_max)
    return progress::nothing;
  return refuse(errc::offset_out_of_range,
                "offset " + std::to_string(walker_.fed().value) + " is beyond the end, " +
                    std::to_string(end.value),
                {}, topic_);
}

// Retention took what lies between. `first`: the number of the record behind it, where known.
void partition_cursor::pass_over(byte_offset from, byte_offset to,
                                 std::optional<record_number> first) {
  if (as_found_)
    return;
  skipped_range gap{topic_, partition_, from, to, {}, {}};
  if (first && next_record_) {
    if (*first <= *next_record_)
      return; // batches without records
    gap.record = next_record_;
    gap.records = first->value - next_record_->value;
  }
  skipped_bytes_ += to.value - from.value;
  if (skipped_)
    skipped_(gap);
}

} // namespace lance::client
