#include "actors/groups/recent_readers.hpp"

#include <algorithm>

#include "runtime/types.hpp"

namespace lance::actors {

namespace {

/// The time covers many looks, also with tens of thousands of groups.
constexpr std::uint64_t reader_memory_ns = 600 * s_in_ns;
/// The members that are still in the group are known anyway.
constexpr std::size_t recent_readers_max = 256;

} // namespace

void recent_readers::note(const std::string& group, wire::reader_tag reader, std::uint64_t now_ns) {
  auto& commits = groups_[group];
  if (const auto known = std::ranges::find(commits, reader, &commit::reader);
      known != commits.end())
    known->at_ns = now_ns;
  else if (commits.size() < recent_readers_max)
    commits.push_back({reader, now_ns});
  else
    *std::ranges::min_element(commits, {}, &commit::at_ns) = {reader, now_ns};
}

void recent_readers::expire(std::uint64_t now_ns) {
  if (now_ns < expire_at_ns_)
    return;
  expire_at_ns_ = now_ns + reader_memory_ns / 4;
  for (auto& [group, commits] : groups_)
    std::erase_if(commits,
                  [&](const commit& each) { return each.at_ns + reader_memory_ns < now_ns; });
  std::erase_if(groups_, [](const auto& each) { return each.second.empty(); });
}

std::vector<wire::reader_tag> recent_readers::of(const std::string& group) const {
  std::vector<wire::reader_tag> readers;
  if (const auto known = groups_.find(group); known != groups_.end())
    for (const auto& each : known->second)
      readers.push_back(each.reader);
  return readers;
}

} // namespace lance::actors
