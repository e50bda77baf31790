#include "cluster/groups/gap_questions.hpp"

#include <algorithm>

namespace lance::cluster {

std::optional<gap_question> question_about(const group_table::group_state& group,
                                           topic_partition at, std::uint32_t partitions,
                                           bool assigned) {
  const auto position = group.record_at(at);
  const bool subscribes = group.has_had_members();
  const bool is_new = group.gaps.is_new(at);
  // A consumer that assigns itself need not read a new partition.
  if (!position && (!is_new || !subscribes || group.offsets.contains(at)))
    return std::nullopt;
  const auto* mark = group.gaps.find(at);
  gap_question asked;
  auto& sample = asked.sample;
  sample = {.at = at,
            .resets = group.gaps.resets(),
            .revision = group.row.revision,
            .lowest = is_new ? 0 : position.value_or(0),
            .position = position.value_or(0),
            .partitions = partitions,
            .committed = position.has_value(),
            .assigned = assigned,
            .deserted = subscribes && !group.has_members(),
            .may_jump = group.committer == committer_kind::kafka};
  asked.has_news = mark == nullptr || !group.gaps.knows(at.topic);
  asked.is_new = mark == nullptr ? is_new : mark->is_new;
  asked.has_moved = sample.position != sample.lowest;
  asked.is_unwatched_new = asked.is_new;
  if (mark == nullptr)
    return asked;
  asked.was_reset = mark->has_unchecked();
  asked.has_moved = sample.position != mark->position || asked.was_reset;
  asked.is_watched = mark->watched_revision == sample.revision && !mark->overtaken;
  sample.lowest = mark->lowest;
  asked.known_end = std::max(mark->end, mark->settled);
  asked.is_unwatched_new = mark->is_new && mark->watched_revision != sample.revision;
  asked.settled = mark->is_new ? ~std::uint64_t{0} : mark->settled;
  const auto& open = mark->open.gaps();
  if (mark->overtaken)
    asked.listed_end = std::max(mark->settled, open.empty() ? 0 : open.back().range.end);
  asked.has_news = asked.has_news || asked.has_moved ||
                   (sample.deserted && mark->deserted_revision != sample.revision) ||
                   (mark->watched_revision != sample.revision && !mark->overtaken && !mark->is_new);
  return asked;
}

bool is_worth_an_entry(const gap_question& asked, const gap_check& seen) noexcept {
  const auto& sample = asked.sample;
  if (seen.set_back)
    return true;
  if (sample.position > seen.end)
    return seen.beyond && !asked.is_new;
  if (seen.start > sample.position)
    return asked.has_news || seen.start > asked.listed_end;
  return asked.has_news || seen.next > asked.settled ||
         (asked.is_unwatched_new && sample.assigned && seen.end == 0);
}

bool needs_deletions(const gap_question& asked, const gap_check& seen) noexcept {
  return seen.end < std::max(asked.known_end, asked.sample.position) ||
         (seen.start > asked.sample.lowest && is_worth_an_entry(asked, seen));
}

bool needs_sent(const gap_question& asked, const gap_check& seen) noexcept {
  if (!asked.sample.may_jump || !asked.has_moved || seen.set_back || seen.beyond)
    return false;
  return asked.is_new ||
         (seen.start > asked.sample.lowest && (seen.passed || seen.unwatched || !asked.is_watched));
}

void add_read(gap_check& seen, gap_range range) {
  if (range.first >= range.end)
    return;
  auto& read = seen.read;
  const auto first = std::ranges::lower_bound(read, range.first, {}, &gap_range::end);
  const auto last = std::ranges::upper_bound(read, range.end, {}, &gap_range::first);
  if (first != last)
    range = {std::min(range.first, first->first), std::max(range.end, std::prev(last)->end)};
  else if (read.size() == gap_check::read_max) {
    seen.unsure_end = std::max(seen.unsure_end, range.end);
    return;
  }
  read.insert(read.erase(first, last), range);
}

namespace {

// The leader cannot tell two readers with one client id and address apart. Returns the last record
// at which one of them began although the other had been sent the records before, or 0.
std::uint64_t late_beginning(std::span<const wire::sent_range> sent, const group_readers& readers,
                             std::uint64_t position) {
  std::uint64_t latest = 0;
  for (const auto& late : sent) {
    const auto is_passed_by = [&](const wire::sent_range& other) {
      return other.reader == late.reader && !other.dropped && other.first < late.first &&
             late.first < other.end;
    };
    if (!late.dropped && late.first < late.end && late.first <= position &&
        std::ranges::contains(readers.tags, late.reader) && std::ranges::any_of(sent, is_passed_by))
      latest = std::max(latest, late.first);
  }
  return latest;
}

} // namespace

void trace(gap_check& seen, const gap_question& asked, const group_readers& readers,
           std::span<const wire::sent_range> sent) {
  seen.traced = true;
  // Any reader may be the consumer that commits without being a member.
  const bool is_anybody = std::ranges::contains(readers.tags, wire::unnamed_reader);
  const gap_range asked_range{asked.sample.lowest,
                              asked.was_reset ? seen.end : asked.sample.position};
  const auto shared_end =
      asked.is_unwatched_new ? late_beginning(sent, readers, asked.sample.position) : 0;
  std::vector<gap_range> doubtful{{asked_range.first, shared_end}};
  for (const auto& each : sent) {
    const gap_range range{each.first == each.end ? asked_range.first
                                                 : std::max(each.first, asked_range.first),
                          std::min(each.end, asked_range.end)};
    // A proxy or a translation of addresses may show a member to the leader at another address.
    const auto is_alike = [&](wire::reader_tag tag) {
      return wire::have_same_client_id(tag, each.reader);
    };
    if (each.first != each.end &&
        (is_anybody || std::ranges::contains(readers.tags, each.reader))) {
      // After a reset, the group may have dropped records that it had committed before.
      if (!each.dropped || asked.was_reset)
        add_read(seen, {std::max(range.first, shared_end), range.end});
    } else if (each.reader == wire::unnamed_reader || !readers.is_complete ||
               std::ranges::any_of(readers.tags, is_alike)) {
      doubtful.push_back(range);
    }
  }
  for (const auto& range : doubtful)
    if (const auto open = without(range, seen.read); !open.empty())
      seen.unsure_end = std::max(seen.unsure_end, open.back().end);
}

} // namespace lance::cluster
