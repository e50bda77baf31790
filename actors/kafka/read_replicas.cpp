#include "actors/kafka/read_replicas.hpp"

#include <algorithm>

namespace lance::actors::kafka {

namespace {

// A node that listens on all addresses and advertises none is no broker that clients can find.
bool has_client_address(std::string_view address) {
  return !address.empty() && !address.starts_with(':') && !address.starts_with("0.0.0.0:") &&
         !address.starts_with("[::]:");
}

} // namespace

bool is_own_rack(const node_view& view, std::string_view rack) {
  const auto own = std::ranges::find(view.nodes.list, view.self, &nodes_seen::node::id);
  return !rack.empty() && own != view.nodes.list.end() && own->rack == rack;
}

std::int32_t wait_ms_in_rack(const node_view& view, std::string_view rack, std::int32_t wanted_ms) {
  constexpr std::int32_t wait_ms_max = 500; // Java and librdkafka ask for this time by default.
  const bool has_node =
      !rack.empty() && std::ranges::contains(view.nodes.list, rack, &nodes_seen::node::rack);
  return has_node ? std::min(wanted_ms, wait_ms_max) : wanted_ms;
}

std::optional<node_id> find_read_replica(const node_view& view, log_id log, std::string_view rack) {
  const auto* report = view.leaders.report_of(log);
  if (rack.empty() || report == nullptr || report->leader != view.self ||
      view.leaders.where(log).at != place::here)
    return std::nullopt;
  const auto serves = [&](const nodes_seen::node& node) {
    return node.rack == rack && node.id != view.self && node.connected && !node.relayed &&
           !node.lags && has_client_address(node.address_on(view.listener)) &&
           std::ranges::contains(report->in_sync, node.id) &&
           std::ranges::contains(view.leaders.replicas(log), node.id);
  };
  const auto count = static_cast<std::uint32_t>(std::ranges::count_if(view.nodes.list, serves));
  // Several followers in one rack share the partitions.
  auto skipped = count == 0 ? 0 : log.value % count;
  for (const auto& node : view.nodes.list)
    if (serves(node) && skipped-- == 0)
      return node.id;
  return std::nullopt;
}

bool read_redirects::begin_look(bool has_new_partitions, std::uint64_t now_ns) {
  if (now_ns < next_look_ns_)
    return has_new_partitions;
  next_look_ns_ = now_ns + look_ns;
  std::erase_if(redirects_, [now_ns](const auto& each) {
    return now_ns > each.second.at_ns + longest_stay_ns + return_ns;
  });
  return true;
}

bool read_redirects::try_redirect(log_id log, std::int64_t offset, std::uint64_t now_ns) {
  constexpr std::uint64_t growth = 4;
  const auto [at, is_first] = redirects_.try_emplace(log);
  auto& last = at->second;
  if (last.stays && now_ns < last.at_ns + last.stay_ns)
    return false;
  if (!is_first && !last.stays && last.offset == offset && now_ns < last.at_ns + return_ns) {
    last = {offset, now_ns, std::clamp(growth * last.stay_ns, first_stay_ns, longest_stay_ns),
            true};
    return false;
  }
  last = {offset, now_ns, last.stays ? last.stay_ns : 0, false};
  return true;
}

} // namespace lance::actors::kafka
