#include "actors/kafka/failed_batches.hpp"

#include <algorithm>
#include <functional>

namespace lance::actors::kafka {

namespace {

std::uint64_t hash_of_partition(const failed_batches::batch& which) noexcept {
  return std::hash<std::string_view>{}(which.topic) + static_cast<std::uint32_t>(which.partition);
}

} // namespace

void failed_batches::failed(const batch& which) {
  const auto key = hash_of_partition(which);
  if (partitions_.size() == partitions_max && !partitions_.contains(key))
    return;
  auto& known = partitions_[key];
  known = {std::max(known.request, which.request), followers_max};
}

void failed_batches::stored(const batch& which) {
  const auto found = partitions_.find(hash_of_partition(which));
  if (found != partitions_.end() && found->second.request < which.request)
    partitions_.erase(found);
}

bool failed_batches::explains_gap(const batch& which) {
  const auto found = partitions_.find(hash_of_partition(which));
  if (found == partitions_.end())
    return false;
  if (--found->second.followers == 0)
    partitions_.erase(found);
  return true;
}

} // namespace lance::actors::kafka
