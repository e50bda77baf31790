#include "cluster/groups/group_sizes.hpp"

namespace lance::cluster {

std::size_t memory_of(const group_row& row) noexcept {
  auto bytes = group_memory_bytes + row.places.size() * place_memory_bytes;
  for (const auto& member : row.members)
    bytes += member_memory_bytes + member.topics.size() * subscription_memory_bytes;
  return bytes;
}

std::size_t memory_of(const classic_member& member) noexcept {
  auto bytes = member.id.size() + member.client.size() + member.host.size() +
               (member.instance ? member.instance->size() : 0) + member.assignment.size();
  for (const auto& each : member.protocols)
    bytes += sizeof each + each.name.size() + each.metadata.size();
  return member_memory_bytes + classic_copies * bytes;
}

std::size_t memory_of(const classic_row& row) noexcept {
  auto bytes = group_memory_bytes;
  for (const auto& member : row.members)
    bytes += memory_of(member);
  return bytes;
}

} // namespace lance::cluster
