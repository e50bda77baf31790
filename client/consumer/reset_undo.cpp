#include "client/consumer/reset_undo.hpp"

#include <algorithm>
#include <map>

#include "client/consumer/committed_place.hpp"

namespace lance::client {

namespace {

outcome<wire::group_offset> offset_to_restore(admin& server, const wire::group_partition& at,
                                              const wire::group_partition_info& former) {
  wire::group_offset offset{at, former.committed.value_or(byte_offset{}), former.committed_record,
                            former.leader_epoch, former.metadata};
  if (!former.unplaced)
    return offset;
  const auto first = server.lookup(former.log, wire::lookup_kind::earliest);
  const auto last = first ? server.lookup(former.log, wire::lookup_kind::latest) : first;
  if (!last)
    return tl::unexpected{last.error()};
  return committed_place(server, former, {*first, *last}).map([&](byte_offset place) {
    offset.offset = place;
    return offset;
  });
}

} // namespace

outcome<undo_plan> plan_undo(const connection_options& options, const std::string& group) {
  auto described = groups{options}.describe_with_former(group);
  if (!described)
    return tl::unexpected{described.error()};
  undo_plan plan{*std::move(described)};
  const auto& events = plan.group.events;
  const auto event =
      std::ranges::find_if(events, [](const auto& each) { return !each.undo.empty(); });
  if (event == events.end())
    return refuse(errc::invalid_request,
                  "the coordinator has no previous offsets of consumer group '" + group +
                      "' that are not restored yet. It keeps those of the last reset, expiry or "
                      "deletion for 30 days, from "
                      "lnc cluster upgrade --finish on, if you may describe their topics");
  plan.event = *event;
  std::map<log_id, wire::group_partition_info> present;
  for (const auto& each : plan.group.partitions)
    present.emplace(each.log, each);
  admin server{options};
  std::map<std::string, topic_id> ids;
  for (const auto& former : plan.group.former) {
    if (!ids.contains(former.topic)) {
      const auto logs = server.partitions(former.topic);
      if (!logs)
        return tl::unexpected{logs.error()};
      ids[former.topic] = topic_id{logs->front().value};
    }
    const wire::group_partition at{ids[former.topic], former.partition};
    const auto& now =
        present
            .try_emplace(former.log,
                         wire::group_partition_info{former.topic, former.partition, former.log})
            .first->second;
    const bool only_rewound = event->repeated_records > 0 && event->unread_records == 0;
    if (!former.committed) {
      if (now.committed)
        plan.removed.push_back(at);
    } else if (only_rewound && former.committed_record &&
               now.committed_record > former.committed_record) {
      plan.restored.notices.push_back(former.topic + "/" + std::to_string(former.partition) +
                                      ": the group has passed its previous offset, and stays");
    } else if (const auto offset = offset_to_restore(server, at, former)) {
      plan.restored.moves.push_back({now, *offset});
    } else {
      return tl::unexpected{offset.error()};
    }
  }
  return plan;
}

} // namespace lance::client
