#include "actors/health/hold_watch.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <optional>
#include <utility>

#include "actors/net/own_node.hpp"
#include "client/admin/admin.hpp"
#include "client/admin/remote_reports.hpp"
#include "client/health/survey.hpp"
#include "runtime/clock.hpp"
#include "runtime/formats.hpp"

namespace lance::actors {

namespace {

/// Between two rounds the watch rests for four times its last round, within these bounds.
constexpr std::uint64_t hold_rest_min_ns = 2 * s_in_ns;
constexpr std::uint64_t hold_rest_max_ns = 10 * s_in_ns;
constexpr std::chrono::milliseconds hold_patience{2000};
/// Each request for the rewinds is audited, and an outdated response only keeps records for longer.
constexpr std::uint64_t rewinds_interval_ns = 60 * s_in_ns;

// A group that does not exist has no offsets. Returns nothing if the coordinator does not answer.
std::optional<std::vector<wire::group_offset>>
ask_kept_offsets(client::admin& server, const std::string& group,
                 std::span<const wire::group_partition> partitions) {
  std::vector<wire::group_offset> offsets;
  while (!partitions.empty()) {
    const auto part = partitions.first(std::min(partitions.size(), wire::group_offsets_max));
    partitions = partitions.subspan(part.size());
    const auto payload = wire::encode(wire::get_group_positions_request{
        .group = group, .partitions = {part.begin(), part.end()}});
    auto told =
        server.ask({wire::command::get_group_positions, payload, wire::command::group_reply},
                   wire::decode_group_positions);
    if (!told)
      return std::nullopt;
    std::ranges::move(told->offsets, std::back_inserter(offsets));
  }
  return offsets;
}

} // namespace

/// After a restore, a group still needs the records from its rewind targets on. Only the restore
/// adds targets, before any node runs, so the requests for a group end once it has none.
class hold_watch::undecided_rewinds {
 public:
  /// Call this before reading the offsets, because a rewind commits them before it drops its
  /// targets. Returns false while the targets are unknown.
  bool refresh(client::admin& server, const std::string& group, std::uint64_t now_ns) {
    const auto known = groups_.find(group);
    if (known != groups_.end() && (known->second.targets.empty() || now_ns < known->second.due_ns))
      return true;
    if (auto targets = fetch(server, group))
      groups_[group] = {std::move(*targets), now_ns + rewinds_interval_ns};
    return groups_.contains(group);
  }

  void lower(const std::string& group, std::span<wire::group_offset> offsets) const {
    const auto known = groups_.find(group);
    if (known == groups_.end())
      return;
    const auto& targets = known->second.targets;
    for (auto& each : offsets)
      if (const auto target = targets.find(each.at); target != targets.end()) {
        each.offset = std::min(each.offset, target->second.offset);
        if (const auto record = target->second.record)
          each.record = std::min(each.record.value_or(*record), *record);
      }
  }

  void keep_only(const retention_holds::questions& open) {
    std::erase_if(groups_, [&open](const auto& each) { return !open.groups.contains(each.first); });
  }

 private:
  using target_map = std::map<wire::group_partition, wire::rewind_offset>;
  struct cached {
    target_map targets{};
    std::uint64_t due_ns = 0;
  };

  static std::optional<target_map> fetch(client::admin& server, const std::string& group) {
    const auto pending = client::change_bucket(
        server, {.action = wire::bucket_action::settle_rewind, .dry_run = true, .group = group});
    if (!pending)
      return std::nullopt;
    target_map targets;
    if (pending->offsets.empty())
      return targets;
    const auto described =
        server.ask({wire::command::describe_group, wire::encode_group_name(group),
                    wire::command::topic_response},
                   wire::decode_group_description);
    if (!described)
      return described.error().code == errc::unknown_member ? std::optional{targets} : std::nullopt;
    for (const auto& each : described->partitions)
      if (const auto target =
              std::ranges::find(pending->offsets, each.log, &wire::rewind_offset::log);
          target != pending->offsets.end())
        targets[{target->topic, each.partition}] = *target;
    return targets;
  }

  std::map<std::string, cached> groups_;
};

hold_watch::hold_watch(client::dialer own_node, retention_holds& holds,
                       const runtime::formats_in_use& formats)
    : own_node_(std::move(own_node)), holds_(holds), formats_(formats),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

hold_watch::~hold_watch() {
  stopped_.store(true);
  stopping_.wake();
}

void hold_watch::run(const std::stop_token& stop) {
  using client::deadline;
  undecided_rewinds rewinds;
  for (holds_.await_holds(stop); !stopped_.load(); holds_.await_holds(stop)) {
    const auto began_ns = deadline::now_ns();
    ask(holds_.open_questions(), rewinds);
    const auto now_ns = deadline::now_ns();
    const auto rest = deadline::at_ns(
        now_ns + std::clamp(4 * (now_ns - began_ns), hold_rest_min_ns, hold_rest_max_ns));
    while (!stopped_.load() && !rest.passed())
      stopping_.wait(rest);
  }
}

void hold_watch::ask(const retention_holds::questions& open, undecided_rewinds& rewinds) {
  rewinds.keep_only(open);
  const runtime::real_clock clock;
  client::admin server{to_own_node(ending(own_node_, stopping_, stopped_), hold_patience)};
  for (const auto& [group, partitions] : open.groups) {
    if (stopped_.load())
      return;
    const auto asked_ns = clock.steady_ns();
    if (formats_.level() >= runtime::recovery_level && !rewinds.refresh(server, group, asked_ns))
      continue;
    if (auto offsets = ask_kept_offsets(server, group, partitions)) {
      rewinds.lower(group, *offsets);
      holds_.note_offsets(group, *offsets, asked_ns);
    }
  }
  // Only a leader decides what its partition deletes, so it has to know the disks of its followers.
  // A report on one group is the cheapest one that has the disk.
  std::vector<node_id> low;
  std::vector<wire::resident_partition> resident;
  const auto asked_ns = clock.steady_ns();
  if (open.any_held) {
    const auto symptoms = client::ask_symptoms(server, {.group = open.groups.begin()->first});
    for (const auto& [node, each] : symptoms.nodes)
      if (each.disk.low_for_ms) {
        low.push_back(node);
        std::ranges::copy(each.disk.resident, std::back_inserter(resident));
      }
  }
  holds_.note_low_disks(std::move(low), asked_ns, resident);
}

} // namespace lance::actors
