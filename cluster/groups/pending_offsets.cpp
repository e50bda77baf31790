#include "cluster/groups/pending_offsets.hpp"

#include <algorithm>
#include <limits>

#include "cluster/groups/group_sizes.hpp"

namespace lance::cluster {

void pending_offsets::add(const offsets_pending& entry) {
  auto& open = transactions_[entry.transaction];
  open.epoch = entry.epoch;
  for (const auto& offset : entry.offsets) {
    auto& rivals = offsets_[offset.at];
    std::uint64_t highest = 0;
    for (const auto& [which, each] : rivals)
      highest = std::max(highest, each.rank);
    if (const auto replaced = rivals.extract(entry.transaction))
      memory_bytes_ -= pending_memory_of(replaced.mapped().offset);
    rivals.emplace(entry.transaction,
                   ranked_offset{entry.rank == 0 ? highest + 1 : entry.rank, offset});
    memory_bytes_ += pending_memory_of(offset);
    open.partitions.insert(offset.at);
  }
}

std::vector<partition_offset> pending_offsets::settle(producer_transaction which, bool commit) {
  std::vector<partition_offset> committed;
  const auto open = transactions_.find(which);
  if (open == transactions_.end())
    return committed;
  const auto& partitions = open->second.partitions;
  for (const auto at : std::vector(partitions.begin(), partitions.end()))
    if (commit) {
      const auto& own = offsets_.at(at).at(which);
      committed.push_back(own.offset);
      remove_up_to(at, own.rank);
    } else {
      remove(at, which);
    }
  return committed;
}

void pending_offsets::drop(topic_partition at) {
  if (contains(at))
    remove_up_to(at, std::numeric_limits<std::uint64_t>::max());
}

void pending_offsets::drop(topic_id topic) {
  for (const auto at : partitions())
    if (at.topic == topic)
      drop(at);
}

void pending_offsets::remove(topic_partition at, producer_transaction which) {
  auto& rivals = offsets_.at(at);
  memory_bytes_ -= pending_memory_of(rivals.at(which).offset);
  rivals.erase(which);
  if (rivals.empty())
    offsets_.erase(at);
  auto& remaining = transactions_.at(which).partitions;
  remaining.erase(at);
  if (remaining.empty())
    transactions_.erase(which);
}

void pending_offsets::remove_up_to(topic_partition at, std::uint64_t rank) {
  std::vector<producer_transaction> overtaken;
  for (const auto& [which, each] : offsets_.at(at))
    if (each.rank <= rank)
      overtaken.push_back(which);
  for (const auto which : overtaken)
    remove(at, which);
}

std::vector<topic_partition> pending_offsets::partitions() const {
  std::vector<topic_partition> all;
  all.reserve(offsets_.size());
  for (const auto& [at, rivals] : offsets_)
    all.push_back(at);
  return all;
}

std::vector<offsets_pending> pending_offsets::snapshot(const std::string& group) const {
  std::vector<offsets_pending> entries;
  for (const auto& [which, open] : transactions_)
    for (const auto at : open.partitions) {
      const auto& each = offsets_.at(at).at(which);
      if (entries.empty() || entries.back().transaction != which ||
          entries.back().rank != each.rank || entries.back().offsets.size() == commit_offsets_max)
        entries.push_back({group, which, open.epoch, {}, each.rank});
      entries.back().offsets.push_back(each.offset);
    }
  return entries;
}

} // namespace lance::cluster
