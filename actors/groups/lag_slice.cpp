#include "actors/groups/lag_slice.hpp"

#include <utility>

namespace lance::actors {

void lag_slice::add(group one, const topic_directory& directory) {
  std::erase_if(one.topics, [&](topic_id id) { return directory.find(id) == nullptr; });
  for (const auto id : one.topics) {
    const auto& topic = topics.try_emplace(id, *directory.find(id)).first->second;
    bytes += topic.logs.size() * sizeof(log_id); // for each group, since each has work with them
  }
  bytes += memory_of(one.description) + one.questions.size() * sizeof(gap_questions::value_type);
  groups.push_back(std::move(one));
}

std::size_t memory_of(const wire::group_partition_info& partition) noexcept {
  constexpr std::size_t lag_bytes = 80;
  return sizeof partition + lag_bytes + partition.topic.size() + partition.owner.size() +
         partition.target.size() + partition.metadata.size();
}

std::size_t memory_of(const wire::group_description& group) noexcept {
  auto bytes = sizeof group + group.name.size();
  for (const auto& member : group.members) {
    bytes += sizeof member + member.name.size() + member.client.size() + member.host.size();
    for (const auto& topic : member.topics)
      bytes += sizeof(std::string) + topic.size();
  }
  for (const auto& event : group.recent)
    bytes += sizeof event + event.member.size();
  // Each series of a partition has the group's name.
  for (const auto& partition : group.partitions)
    bytes += memory_of(partition) + group.name.size();
  return bytes;
}

} // namespace lance::actors
