#include "actors/health/hold_warnings.hpp"

#include <algorithm>
#include <utility>

#include "client/records/units.hpp"
#include "runtime/shell_word.hpp"

namespace lance::actors {

namespace {

wire::warning warning_of_hold(const held_topic& held) {
  const auto group = "group '" + held.group + "'";
  wire::warning made{
      .kind = "retention_waits",
      .subject = held.topic,
      .cause = "At least " + client::show_bytes(held.bytes) + " in " +
               client::show_count(held.partitions, "partition") +
               " are beyond the topic's limits, and stay for " + group + ".",
      .remedy = "The records are deleted when the group has committed them, or when "
                "a disk is above disk.warn.",
      .commands = {{"Show the group", runtime::lnc_command("group describe", held.group)}},
      .age_ms = held.age_ns / ms_in_ns,
      .topics = {held.topic},
      .groups = {held.group}};
  // A coordinator is away for seconds in each rolling restart.
  const bool unanswered =
      held.cause == hold_cause::unknown && held.age_ns >= retention_holds::answer_kept_ns;
  if (held.cause != hold_cause::no_offset && !unanswered)
    return made;
  made.kind = "retention_blocked";
  if (unanswered) {
    made.cause += " The group's coordinator does not answer.";
    made.remedy = "Retention continues when the group has a coordinator again.";
    made.commands = {{"Show the nodes", "lnc cluster status"}};
  } else {
    made.cause += " The group does not exist, or has committed no offset in a partition.";
    made.remedy = "Start the group's consumers. If the name is wrong or the group is no longer "
                  "needed, change the list with lnc topic set --keep-for or --no-keep-for.";
    made.commands = {{"Show the groups", "lnc group list"}};
  }
  return made;
}

} // namespace

void add_hold_warnings(const retention_holds& holds, std::uint64_t now_ns,
                       std::vector<wire::warning>& to) {
  for (const auto& each : holds.abandoned_holds(now_ns))
    to.push_back(
        {.kind = "retention_gave_way",
         .subject = each.topic,
         .cause = "The disk of a replica was above disk.warn, so retention has deleted "
                  "records although group '" +
                  each.group + "' was not known to have committed them.",
         .remedy = "Free disk space or enlarge the disk, and let the group catch up. The "
                   "warning ends an hour after the last such deletion.",
         .commands = {{"Show the group", runtime::lnc_command("group describe", each.group)}},
         .age_ms = (now_ns - std::min(now_ns, each.first_ns)) / ms_in_ns,
         .topics = {each.topic},
         .groups = {each.group}});
  for (const auto& each : holds.held_topics(now_ns))
    to.push_back(warning_of_hold(each));
}

} // namespace lance::actors
