#include "cluster/health/wording.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace lance::cluster {

std::string node_list(const std::vector<node_id>& nodes) {
  std::string text;
  for (const auto node : nodes)
    text += (text.empty() ? "" : ",") + std::to_string(node.value);
  return text.empty() ? "none" : text;
}

std::string nodes_named(const std::vector<node_id>& nodes) {
  return (nodes.size() == 1 ? "node " : "nodes ") + node_list(nodes);
}

namespace {

std::string first_of(const std::vector<std::string>& names, std::size_t named_max) {
  const auto shown = std::min(names.size(), named_max);
  const bool rest = names.size() > shown;
  std::string text;
  for (std::size_t at = 0; at < shown; ++at)
    text += (at == 0 ? "" : at + 1 == shown && !rest ? " and " : ", ") + names[at];
  return rest ? text + " and " + std::to_string(names.size() - shown) + " more" : text;
}

} // namespace

std::string some_of(const std::vector<std::string>& names) {
  return first_of(names, 3); // --json has more
}

std::string all_of_names(const std::vector<std::string>& names) {
  return first_of(names, 1'000); // A reply has such a list for each node, and at most 16 MiB.
}

std::string name_of(node_id node) {
  return "node " + std::to_string(node.value);
}

std::string name_of(const std::string& topic, std::uint32_t partition) {
  return topic + "/" + std::to_string(partition);
}

std::string name_of(const wire::cluster_log& log) {
  return name_of(log.topic, log.partition);
}

std::vector<std::string> names_of(const partition_list& partitions) {
  std::vector<std::string> names;
  names.reserve(partitions.size());
  for (const auto& each : partitions)
    names.push_back(name_of(each.topic, each.partition));
  return names;
}

wire::finding about(std::string_view kind, std::string problem, std::string remedy,
                    std::vector<std::string> concerns) {
  wire::finding made{std::string{kind}, std::move(problem), std::move(remedy), true,
                     static_cast<std::uint32_t>(concerns.size())};
  concerns.resize(std::min(concerns.size(), wire::finding_concerns_max));
  made.concerns = std::move(concerns);
  return made;
}

wire::finding about_nodes(std::string_view kind, std::string problem, std::string remedy,
                          std::vector<node_id> nodes) {
  std::vector<std::string> names;
  names.reserve(nodes.size());
  for (const auto node : nodes)
    names.push_back(name_of(node));
  auto made = about(kind, std::move(problem), std::move(remedy), std::move(names));
  nodes.resize(made.concerns.size());
  made.nodes = std::move(nodes);
  return made;
}

wire::finding about_partitions(std::string_view kind, std::string problem, std::string remedy,
                               partition_list partitions) {
  auto made = about(kind, std::move(problem), std::move(remedy), names_of(partitions));
  std::set<std::string_view> topics;
  for (const auto& each : partitions)
    topics.insert(each.topic);
  set_topics(made, topics);
  partitions.resize(made.concerns.size());
  made.partitions = std::move(partitions);
  return made;
}

void set_topics(wire::finding& finding, const std::set<std::string_view>& topics) {
  finding.topic_count = static_cast<std::uint32_t>(topics.size());
  const auto named = std::min(topics.size(), wire::finding_concerns_max);
  finding.topics = {topics.begin(), std::next(topics.begin(), static_cast<std::ptrdiff_t>(named))};
}

wire::finding advice(wire::finding what) {
  what.degraded = false;
  return what;
}

std::string internal_log_remedy(std::string_view name) {
  const std::string put_back = "stop the node, put an intact copy of segments/" +
                               std::string{name} +
                               " back and start it; a repair cannot replace its entries. ";
  // The backup comes first, because the operator learns only at the start that a copy is too old.
  if (name == "__meta")
    return "the node will not start again, so run lnc backup DIR while it runs. Then " + put_back +
           "Without a complete copy, start the node on an empty data directory, then: lnc restore "
           "DIR";
  return put_back +
         "Replace only the affected logs. If their copy is outdated, also delete the file extents "
         "in the data directory: groups then continue at older offsets, and transactional "
         "producers are fenced. Without a copy, save the newest records (lnc export), start the "
         "node on an empty data directory, then restore the last backup: lnc restore DIR";
}

const unready_text& text_of(wire::unready_reason why) noexcept {
  static constexpr std::array<unready_text, words_of(wire::unready_reason{}).size()> texts{{
      {"is starting", "is starting"},
      {"is catching up with the others", "is still catching up"},
      {"waits for its disk: a write or flush does not return", "waits for its disk"},
      {"cannot write its replica of __meta", "has a read-only log after a failed write"},
      {"is stopping", "is stopping"},
      {"was made unready by its operator", ""}, // it still replicates
  }};
  return texts[static_cast<std::size_t>(why)];
}

} // namespace lance::cluster
