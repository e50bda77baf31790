// A cut-over or a fail-over releases the groups of the topics that it takes (group_task.hpp).
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/mirror/group_offsets.hpp"
#include "cluster/mirror/group_task.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::size_t group_release_slice = 1'000;
/// The source refuses the offsets of a group while a transaction commits some, which takes moments.
constexpr int group_release_tries = 5;

wire::mirror_group_change group_release_of(std::string group) {
  return {.group = std::move(group), .verb = wire::mirror_group_verb::release};
}

// Releases those of the groups that read one of the topics at the source or are in `readers`, and
// takes them out of that set.
call_result<> group_release_with_offsets(const wire::mirror_link& link,
                                         const std::set<std::string_view>& topics,
                                         std::span<const std::string> groups,
                                         std::set<std::string>& readers, source_cluster& source,
                                         target_cluster& target) {
  auto responses = source.group_offsets(groups);
  std::vector<wire::mirror_group_change> changes;
  std::vector<std::vector<wire::mirror_offset>> offsets;
  for (std::size_t at = 0; at < groups.size(); ++at) {
    auto& response = responses[at];
    const bool is_reader = readers.contains(groups[at]);
    for (int tries = 1; !response && is_reader && tries < group_release_tries; ++tries)
      response = std::move(source.group_offsets(groups.subspan(at, 1)).front());
    if (!response && is_reader)
      return tl::unexpected{response.error()};
    if (!response || (!is_reader && std::ranges::none_of(*response, [&](const auto& each) {
          return topics.contains(each.topic);
        })))
      continue;
    readers.erase(groups[at]);
    changes.push_back(group_release_of(groups[at]));
    offsets.push_back(*std::move(response));
  }
  if (changes.empty())
    return {};
  auto fitted = fit_group_offsets(link, *target.tables(), target, offsets);
  for (std::size_t at = 0; at < changes.size(); ++at)
    changes[at].offsets = std::move(fitted[at].offsets);
  return send_group_changes(link.name, target, std::move(changes)).map([](const auto&) {});
}

} // namespace

call_result<> release_groups(const std::string& link, std::span<const std::string> topics,
                             source_cluster* source, target_cluster& target) {
  const auto tables = target.tables();
  const auto* settings = tables->table.find_link(link);
  if (settings == nullptr || settings->groups.empty())
    return {};
  const auto is_of_link = [&](const std::string& group) {
    return tables->table.link_of_group(group) == settings;
  };
  std::set<std::string> readers;
  std::vector<std::string> ascending{topics.begin(), topics.end()};
  std::ranges::sort(ascending);
  const auto offsets = target.group_offsets_in(ascending);
  if (!offsets)
    return tl::unexpected{offsets.error()};
  for (const auto& each : *offsets)
    if (is_of_link(each.group))
      readers.insert(each.group);
  if (source != nullptr) {
    auto listed = source->groups();
    if (!listed)
      return tl::unexpected{listed.error()};
    std::erase_if(*listed, [&](const std::string& group) { return !is_of_link(group); });
    const std::set<std::string_view> taken{topics.begin(), topics.end()};
    for (std::span<const std::string> left{*listed}; !left.empty();) {
      const auto some = left.first(std::min(left.size(), group_release_slice));
      if (auto done = group_release_with_offsets(*settings, taken, some, readers, *source, target);
          !done)
        return done;
      left = left.subspan(some.size());
    }
  }
  if (readers.empty())
    return {};
  std::vector<wire::mirror_group_change> changes;
  changes.reserve(readers.size());
  for (const auto& group : readers)
    changes.push_back(group_release_of(group));
  return target.change_groups(link, changes).map([](const auto&) {});
}

} // namespace lance::cluster::mirror
