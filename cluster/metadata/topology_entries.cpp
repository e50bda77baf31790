// The bytes of the topology's entries; layouts in cluster/entries.md.
#include "cluster/entries/entry_layout.hpp"
#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

namespace {

bool printable(std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c > ' ' && c < '\x7f'; });
}

bool is_log(log_id log, topic_id topic, std::uint32_t partition) {
  return partition == 0 ? log.value == topic.value
                        : log.value >= first_partition_log && log.value < internal_logs;
}

bool distinct(std::vector<node_id> nodes) {
  std::ranges::sort(nodes);
  return std::ranges::adjacent_find(nodes) == nodes.end();
}

bool consistent(const node_kept& entry) {
  const auto& row = entry.row;
  return !row.peer.empty() && !row.client.empty() && printable(row.peer) && printable(row.client) &&
         printable(row.rack);
}
bool consistent(const log_placed& entry) {
  const auto& row = entry.row;
  const auto leaves = [&](node_id node) { return std::ranges::count(row.leaving, node) > 0; };
  auto all = row.replicas;
  all.insert(all.end(), row.leaving.begin(), row.leaving.end());
  return distinct(std::move(all)) && distinct(row.created) && distinct(row.lost) &&
         distinct(row.previous) && std::ranges::all_of(row.lost, leaves) && !row.replicas.empty() &&
         !row.created.empty() && row.replicas.size() <= members_max &&
         row.created.size() <= members_max && row.topic <= topic_id_max &&
         row.partition < wire::topic_partitions_max && is_log(row.log, row.topic, row.partition);
}
bool consistent(const next_partition_log& entry) {
  return entry.value >= first_partition_log && entry.value <= internal_logs;
}
bool consistent(const formats_raised& entry) {
  return entry.level > runtime::oldest_formats;
}
bool consistent(const node_removed&) {
  return true;
}
bool consistent(const removed_node_kept&) {
  return true;
}
bool consistent(const group_logs_recovered& entry) {
  return entry.count > 0;
}
bool consistent(const throttles_kept& entry) {
  return std::ranges::all_of(wire::throttle_settings, [&](const wire::throttle_setting& each) {
    return (entry.rates.*each.rate).value_or(0) <= wire::throttle_rate_max;
  });
}
bool consistent(const log_start_moved&) {
  return true;
}

} // namespace

std::vector<std::byte> encode(const topology_entry& entry) {
  return std::visit([](const auto& each) { return entry_bytes(each); }, entry);
}

result<topology_entry> decode_topology(byte_view bytes) {
  auto entry = entry_from<topology_entry>(bytes, [](const auto& each) { return consistent(each); });
  const auto* raised = entry ? std::get_if<formats_raised>(&*entry) : nullptr;
  if (raised != nullptr && raised->level > runtime::newest_formats)
    return fail(errc::unsupported);
  return entry;
}

} // namespace lance::cluster
