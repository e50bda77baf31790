#include "wire/group_gaps.hpp"

namespace lance::wire {

std::string text_of(const group_gap& gap) {
  static constexpr std::array<std::string_view, words_of(gap_cause{}).size()> causes{
      "passed over for several causes",
      "deleted by retention",
      "deleted by DeleteRecords",
      "passed over by a reset or skip",
      "passed over by a consumer that began at `latest`",
      "lost with a part of the log"};
  std::string text{gap.topic_deleted ? "lost in the deletion of their topic"
                                     : causes.at(static_cast<std::size_t>(gap.cause))};
  if (!gap.by.empty())
    text += (gap.topic_deleted ? " by " : " of ") + gap.by;
  return text + (gap.likely_read    ? ", or read: the broker cannot tell"
                 : gap.perhaps_read ? ", perhaps read"
                                    : "");
}

} // namespace lance::wire
