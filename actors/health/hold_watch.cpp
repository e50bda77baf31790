#include "actors/health/hold_watch.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "actors/net/own_node.hpp"
#include "client/admin/admin.hpp"
#include "client/health/survey.hpp"
#include "runtime/clock.hpp"

namespace lance::actors {

namespace {

/// Between two rounds the watch rests for four times its last round, within these bounds.
constexpr std::uint64_t hold_rest_min_ns = 2 * s_in_ns;
constexpr std::uint64_t hold_rest_max_ns = 10 * s_in_ns;
constexpr std::chrono::milliseconds hold_patience{2000};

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

hold_watch::hold_watch(client::dialer own_node, retention_holds& holds)
    : own_node_(std::move(own_node)), holds_(holds),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

hold_watch::~hold_watch() {
  stopped_.store(true);
  stopping_.wake();
}

void hold_watch::run(const std::stop_token& stop) {
  using client::deadline;
  for (holds_.await_holds(stop); !stopped_.load(); holds_.await_holds(stop)) {
    const auto began_ns = deadline::now_ns();
    ask(holds_.open_questions());
    const auto now_ns = deadline::now_ns();
    const auto rest = deadline::at_ns(
        now_ns + std::clamp(4 * (now_ns - began_ns), hold_rest_min_ns, hold_rest_max_ns));
    while (!stopped_.load() && !rest.passed())
      stopping_.wait(rest);
  }
}

void hold_watch::ask(const retention_holds::questions& open) {
  const runtime::real_clock clock;
  client::admin server{to_own_node(ending(own_node_, stopping_, stopped_), hold_patience)};
  for (const auto& [group, partitions] : open.groups) {
    if (stopped_.load())
      return;
    const auto asked_ns = clock.steady_ns();
    if (const auto offsets = ask_kept_offsets(server, group, partitions))
      holds_.note_offsets(group, *offsets, asked_ns);
  }
  // Only a leader decides what its partition deletes, so it has to know the disks of its followers.
  // A report on one group is the cheapest one that has the disk.
  std::vector<node_id> low;
  const auto asked_ns = clock.steady_ns();
  if (open.any_held) {
    const auto symptoms = client::ask_symptoms(server, {.group = open.groups.begin()->first});
    for (const auto& [node, each] : symptoms.nodes)
      if (each.disk.low_for_ms)
        low.push_back(node);
  }
  holds_.note_low_disks(std::move(low), asked_ns);
}

} // namespace lance::actors
