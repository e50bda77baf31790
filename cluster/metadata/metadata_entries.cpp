// The bytes of the topic table's entries; layouts in cluster/entries.md.
#include "cluster/entries/entry_layout.hpp"
#include "cluster/metadata/metadata.hpp"

namespace lance::cluster {

namespace {

bool is_topic_id(topic_id id) {
  return id != default_topic_id && id <= topic_id_max;
}

bool in_range(std::optional<std::uint32_t> count, std::uint32_t most) {
  return !count || (*count >= 1 && *count <= most);
}

bool consistent(const wire::topic_settings& settings) {
  return settings.size() <= wire::topic_settings_max &&
         cluster::ascending(settings, &wire::topic_setting::name);
}

bool consistent(const topic& row) {
  return is_topic_id(row.id) && wire::valid_topic_name(row.name) &&
         consistent(row.policy.settings) && row.begins.size() <= row.policy.partitions &&
         (row.begins.empty() || row.begins.back() != wire::log_begin{}); // else one less says it
}
bool consistent(const topic_created& entry) {
  return consistent(entry.row);
}
bool consistent(const topic_kept& entry) {
  return consistent(entry.row);
}
bool consistent(const topic_deleted& entry) {
  return is_topic_id(entry.id);
}
bool consistent(const policy_changed& entry) {
  return is_topic_id(entry.id) && entry.members != wire::topic_policy{} &&
         consistent(entry.members.settings) && (!entry.keeps_factors || entry.members.replicas) &&
         in_range(entry.members.partitions, wire::topic_partitions_max) &&
         in_range(entry.members.replicas, wire::topic_replicas_max);
}
bool consistent(const next_topic_id&) {
  return true;
}

} // namespace

std::vector<std::byte> encode(const metadata_entry& entry) {
  return std::visit([](const auto& each) { return entry_bytes(each); }, entry);
}

result<metadata_entry> decode_metadata(byte_view bytes) {
  return entry_from<metadata_entry>(bytes, [](const auto& entry) { return consistent(entry); });
}

} // namespace lance::cluster
