#include "client/admin/tee_copy.hpp"

#include <algorithm>
#include <map>
#include <tuple>

namespace lance::client {

std::vector<tee_copy> copies_of(std::vector<wire::tee_info> tees) {
  std::ranges::sort(tees, std::less{}, &wire::tee_info::id);
  // Two tees of one partition with the same target belong to two copies.
  using what = std::tuple<std::string, std::string, std::string, std::uint32_t, std::size_t>;
  std::map<what, std::size_t> at;
  std::map<std::pair<what, std::uint32_t>, std::size_t> times;
  std::vector<tee_copy> copies;
  for (auto& tee : tees) {
    what key{tee.topic, tee.to, tee.key_prefix, tee.sample, 0};
    std::get<4>(key) = times[{key, tee.partition}]++;
    const auto [found, fresh] = at.emplace(key, copies.size());
    if (fresh)
      copies.emplace_back();
    copies[found->second].push_back(std::move(tee));
  }
  for (auto& copy : copies)
    std::ranges::sort(copy, std::less{}, &wire::tee_info::partition);
  return copies;
}

std::vector<std::uint32_t> ids_of(const tee_copy& copy) {
  std::vector<std::uint32_t> ids;
  for (const auto& each : copy)
    ids.push_back(each.id);
  return ids;
}

std::string show_ids(std::vector<std::uint32_t> ids) {
  std::ranges::sort(ids);
  std::string text;
  for (std::size_t at = 0; at < ids.size();) {
    auto last = at;
    while (last + 1 < ids.size() && ids[last + 1] == ids[last] + 1)
      ++last;
    text += (text.empty() ? "" : ",") + std::to_string(ids[at]);
    if (last > at)
      text += "-" + std::to_string(ids[last]);
    at = last + 1;
  }
  return text;
}

} // namespace lance::client
