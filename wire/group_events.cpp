#include "wire/group_events.hpp"

namespace lance::wire {

namespace {

std::string event_records(const group_event& event, std::uint64_t count, const char* adjective) {
  if (!event.counted && count == 0)
    return std::string{"an unknown number of "} + adjective + "records";
  return (event.counted ? "" : "at least ") + std::to_string(count) + " " + adjective +
         (count == 1 ? "record" : "records");
}

std::string reset_text(const group_event& event) {
  const auto skipped = "skips " + event_records(event, event.unread_records, "unread ");
  if (event.undoes)
    return "got its previous offsets back";
  if (event.repeated_records == 0)
    return "was reset, and " + skipped;
  return "was rewound, and reads " + event_records(event, event.repeated_records, "") + " again" +
         (event.unread_records == 0 ? "" : "; it also " + skipped);
}

} // namespace

std::string text_of(const group_event& event) {
  const auto unread = event_records(event, event.unread_records, "unread ");
  const auto topic = event.topics.empty() ? "a topic" : "topic " + event.topics.front();
  switch (event.kind) {
  case group_event_kind::reset:
    return reset_text(event);
  case group_event_kind::expired:
    return "expired with " + unread;
  case group_event_kind::topic_deleted:
    return "had " + unread + " when " + topic + " was deleted";
  case group_event_kind::retention_shortened:
    return "had " + unread + " beyond the shortened retention of " + topic;
  case group_event_kind::deleted:
  case group_event_kind::unused:
    break;
  }
  return "had " + unread + " when its offsets were deleted";
}

} // namespace lance::wire
