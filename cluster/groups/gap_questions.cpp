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
  if (mark == nullptr)
    return asked;
  sample.lowest = mark->lowest;
  asked.known_end = std::max(mark->end, mark->settled);
  asked.is_unwatched_new = mark->is_new && mark->watched_revision != sample.revision;
  asked.settled = mark->is_new ? ~std::uint64_t{0} : mark->settled;
  const auto& open = mark->open.gaps();
  if (mark->overtaken)
    asked.listed_end = std::max(mark->settled, open.empty() ? 0 : open.back().range.end);
  asked.has_news = asked.has_news || sample.position != mark->position ||
                   !mark->unchecked.empty() ||
                   (sample.deserted && mark->deserted_revision != sample.revision) ||
                   (mark->watched_revision != sample.revision && !mark->overtaken && !mark->is_new);
  return asked;
}

bool is_worth_an_entry(const gap_question& asked, const gap_check& seen) noexcept {
  const auto& sample = asked.sample;
  if (seen.set_back)
    return true;
  if (sample.position > seen.end)
    return false;
  if (seen.start > sample.position)
    return asked.has_news || seen.start > asked.listed_end;
  return asked.has_news || seen.next > asked.settled ||
         (asked.is_unwatched_new && sample.assigned && seen.end == 0);
}

bool needs_deletions(const gap_question& asked, const gap_check& seen) noexcept {
  return seen.end < asked.known_end ||
         (seen.start > asked.sample.lowest && is_worth_an_entry(asked, seen));
}

} // namespace lance::cluster
