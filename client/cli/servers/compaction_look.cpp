#include "client/cli/servers/compaction_look.hpp"

#include <algorithm>
#include <chrono>

#include "client/cli/input/units.hpp"
#include "client/cli/output/topic_text.hpp"

namespace lance::client::cli {

void leader_compactions::complete(wire::topic_description& topic) {
  for (auto& each : topic.partitions) {
    if (!topic.topic.policy.compact && !each.compaction)
      continue;
    const auto& known = statuses_at(each.leader_address);
    if (const auto found = known.find({topic.topic.name, each.partition}); found != known.end())
      each.compaction = found->second;
  }
}

const leader_compactions::statuses& leader_compactions::statuses_at(const std::string& address) {
  const auto [known, is_new] = by_address_.try_emplace(address);
  const auto where = parse_endpoint(address);
  if (!is_new || address.empty() || !where)
    return known->second;
  auto direct = servers_;
  direct.servers = {*where};
  direct.cluster = nullptr; // The shared state would lead to the server that answered last.
  direct.connect_timeout = direct.request_timeout =
      std::min(direct.request_timeout, std::chrono::milliseconds{1000});
  if (const auto storage = admin{direct}.describe_storage())
    for (const auto& each : storage->partitions)
      if (each.compaction)
        known->second[{each.topic, each.partition}] = *each.compaction;
  return known->second;
}

outcome<std::vector<wire::topic_info>> topics_with_compact_policy(admin& server) {
  auto topics = server.list_topics();
  if (!topics)
    return topics;
  for (auto& each : *topics) { // The list has no settings.
    const auto logs = server.partitions(each.name, each.policy);
    if (!logs && logs.error().code != errc::topic_not_found &&
        logs.error().code != errc::not_authorized)
      return tl::unexpected{logs.error()};
  }
  std::erase_if(*topics,
                [](const auto& each) { return !wire::is_compacted(each.policy.settings); });
  return topics;
}

std::string names_with_sizes(connection_options servers, const std::vector<std::string>& topics,
                             deadline until) {
  servers.until = until;
  admin server{servers};
  std::string list;
  for (const auto& name : topics) {
    list += (list.empty() ? "" : ", ") + name;
    if (until.passed())
      continue;
    const auto topic = server.describe_topic(name);
    if (const auto bytes = topic ? stored_bytes(*topic) : std::nullopt)
      list += " (" + show_bytes(*bytes) + ")";
  }
  return list;
}

} // namespace lance::client::cli
