#include "actors/kafka/batch_order.hpp"

#include <algorithm>
#include <functional>

namespace lance::actors::kafka {

namespace {

std::uint64_t hash_of_stream(const batch_order::batch& which) noexcept {
  constexpr std::uint64_t odd_factor = 0x9e37'79b9'7f4a'7c15U;
  std::uint64_t hash = std::hash<std::string_view>{}(which.topic);
  for (const std::int64_t each :
       {std::int64_t{which.partition}, which.producer, std::int64_t{which.epoch}})
    hash = hash * odd_factor + static_cast<std::uint64_t>(each);
  return hash;
}

} // namespace

batch_order::verdict batch_order::admit(const batch& which) {
  const auto key = hash_of_stream(which);
  if (which.is_first) {
    ++firsts_[key];
    return verdict::send;
  }
  if (firsts_.contains(key))
    return verdict::wait;
  const auto found = failures_.find(key);
  if (found == failures_.end() || found->second.rejections == 0)
    return verdict::send;
  --found->second.rejections;
  return verdict::reject;
}

void batch_order::first_ended(const batch& which) {
  if (const auto found = firsts_.find(hash_of_stream(which)); --found->second == 0)
    firsts_.erase(found);
}

void batch_order::failed(const batch& which) {
  if (failures_.size() > failures_max)
    failures_.clear();
  auto& known = failures_[hash_of_stream(which)];
  known.request = std::max(known.request, which.request);
  known.gaps = followers_max;
  if (which.is_first)
    known.rejections = followers_max;
}

void batch_order::stored(const batch& which) {
  const auto found = failures_.find(hash_of_stream(which));
  if (found != failures_.end() && found->second.request < which.request)
    failures_.erase(found);
}

bool batch_order::explains_gap(const batch& which) {
  const auto found = failures_.find(hash_of_stream(which));
  if (found == failures_.end())
    return false;
  if (--found->second.gaps == 0)
    failures_.erase(found);
  return true;
}

} // namespace lance::actors::kafka
