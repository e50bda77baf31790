#include "cluster/mirror/group_progress.hpp"

#include <algorithm>

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t standstill_ns = 1 * s_in_ns;
/// A consumer that uses assign() is not a group member, and commits every 5 s by default.
constexpr std::uint64_t assigned_standstill_ns = 6 * s_in_ns;
/// A client waits at most this time for a selected topic that cannot be created here.
constexpr std::uint64_t awaited_topic_timeout_ns = 60 * s_in_ns;

} // namespace

void group_progress::observe(const fitted_group& group, bool members,
                             std::uint64_t now_ns) noexcept {
  const bool has_moved = source_sum && *source_sum != group.source_sum;
  if (has_moved && !members && !has_members)
    still_at_ns = now_ns + assigned_standstill_ns;
  else if (has_moved || members || !source_sum)
    still_at_ns = now_ns + standstill_ns;
  if (!source_sum || !group.is_lowered())
    reached_ns = now_ns;
  source_sum = group.source_sum;
  has_members = members;
  // A group without any offset may store them elsewhere.
  may_read_link = group.reads_link() || group.others.empty();
}

void group_progress::miss(std::uint64_t now_ns) noexcept {
  still_at_ns = std::max(still_at_ns, now_ns + standstill_ns);
}

std::string group_progress::obstacle(const fitted_group& group, const link_stage& stage,
                                     std::uint64_t now_ns) const {
  if (!may_read_link || (!group.reads_link() && stage.is_finished()))
    return {};
  if (has_members)
    return "it has members at the source. Stop them, or exclude the group from --groups if it is "
           "another application";
  if (group.is_lowered())
    return "the copy of " + group.lagging + " has not reached its offset";
  if (!group.awaited.empty() && now_ns - wanted_ns.value_or(now_ns) < awaited_topic_timeout_ns)
    return "it has offsets in " + *group.awaited.begin() + ", which is not here yet";
  if (now_ns < still_at_ns || !absent.empty())
    return "its offsets at the source have not stood still yet";
  return {};
}

std::optional<wire::mirror_group_status> group_progress::status(const std::string& name) const {
  using wire::mirror_group_state;
  if (!own && !is_copied && !wanted_ns && remark.detail.empty())
    return std::nullopt;
  wire::mirror_group_status shown{wire::mirror_text(name, 255), mirror_group_state::not_copied,
                                  copied_ms, wire::mirror_text(remark.detail), remark.blocks};
  if (is_split())
    return wire::mirror_group_status{
        shown.name, mirror_group_state::split, copied_ms,
        "it has moved here, and has members at the source too. Stop it on one side", true};
  if (wanted_ns)
    shown.state = mirror_group_state::waiting;
  else if (own)
    shown.state = mirror_group_state::own;
  else if (is_copied)
    shown.state = mirror_group_state::copied;
  return shown;
}

} // namespace lance::cluster::mirror
