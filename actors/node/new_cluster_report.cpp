#include "actors/node/new_cluster_report.hpp"

#include <algorithm>
#include <array>
#include <ctime>

#include <nlohmann/json.hpp>

namespace lance::actors {

namespace {

constexpr std::size_t topics_named = 50; // --json names all of them
constexpr std::size_t partitions_named = 8;

std::string time_text(std::uint64_t ns) {
  if (ns == 0)
    return "-";
  const auto seconds = static_cast<std::time_t>(ns / s_in_ns);
  std::tm parts{};
  ::gmtime_r(&seconds, &parts);
  std::array<char, 32> text{};
  return {text.data(), std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S UTC", &parts)};
}

std::string counted(std::uint64_t count, std::string_view what) {
  return std::to_string(count) + " " + std::string{what} + (count == 1 ? "" : "s");
}

std::string nodes_text(const std::vector<node_id>& nodes) {
  std::string text = nodes.size() == 1 ? "node " : "nodes ";
  for (std::size_t at = 0; at < nodes.size(); ++at)
    text += (at == 0                  ? ""
             : at + 1 == nodes.size() ? " and "
                                      : ", ") +
            std::to_string(nodes[at].value);
  return text;
}

std::string padded(std::string text, std::size_t width) {
  text.resize(std::max(text.size() + 2, width), ' ');
  return text;
}

std::string table(const std::vector<topic_left>& topics) {
  const auto shown = std::min(topics.size(), topics_named);
  std::size_t width = 8;
  for (std::size_t at = 0; at < shown; ++at)
    width = std::max(width, topics[at].name.size() + 2);
  auto text = "  " + padded("TOPIC", width) + padded("PARTITIONS", 14) + padded("RECORDS", 14) +
              "NEWEST RECORD\n";
  for (std::size_t at = 0; at < shown; ++at) {
    const auto& one = topics[at];
    const auto here = one.partitions - one.missing.size();
    text += "  " + padded(one.name, width) +
            padded(std::to_string(here) + " of " + std::to_string(one.partitions), 14) +
            padded(std::to_string(one.records), 14) + time_text(one.newest_ns) + "\n";
  }
  if (shown < topics.size())
    text += "  and " + std::to_string(topics.size() - shown) + " more: --json names all\n";
  return text;
}

std::string missing_text(const new_cluster_report& report) {
  std::string text;
  std::size_t lines = 0;
  for (const auto& topic : report.topics) {
    if (topic.missing.empty())
      continue;
    if (++lines > topics_named)
      break;
    text += "  " + topic.name + ": ";
    if (topic.missing.size() == topic.partitions) {
      text += "no replica on this node. The topic stays, and is empty\n";
      continue;
    }
    text += "no replica of partition";
    for (std::size_t at = 0; at < std::min(topic.missing.size(), partitions_named); ++at)
      text += (at == 0 ? " " : ", ") + std::to_string(topic.missing[at]);
    text += (topic.missing.size() > partitions_named ? ", ..." : "");
    text += " on this node. It stays, and is empty\n";
  }
  const bool newest = std::ranges::any_of(report.topics, &topic_left::may_lack_newest);
  if (newest)
    text += "  Records that other nodes acknowledged after the newest record above, per topic\n";
  return text + "  Topics, tokens, rules and committed offsets that changed after " +
         time_text(report.tables_ns) + "\n";
}

} // namespace

std::string text_of(const new_cluster_report& report) {
  const auto name = "node " + std::to_string(report.node.value);
  if (report.cluster.empty())
    return name + " in " + report.data_dir +
           " shares its cluster with no other node: there is nothing to do\n";
  std::uint64_t records = 0;
  for (const auto& topic : report.topics)
    records += topic.records;
  const auto others = report.others.empty() ? std::string{"Other nodes of that cluster"}
                                            : nodes_text(report.others);
  auto text = (report.done ? name + " is the first node of a cluster of its own now.\n"
                           : "This makes " + name + " the first node of a cluster of its own.\n") +
              "\nWhat it has: " + counted(report.topics.size(), "topic") + " with " +
              counted(records, "record") + ", " +
              counted(report.consumer_groups, "consumer group") + ", " +
              counted(report.tokens, "token") + ", " + counted(report.rules, "rule") + ", " +
              counted(report.tees, "tee") + "\n";
  if (!report.topics.empty())
    text += table(report.topics);
  text += "\nWhat may be missing:\n" + missing_text(report);
  if (report.mirrors > 0)
    text += "\nMirrors (" + counted(report.mirrors, "link") +
            ") only read their sources in the new cluster: forwarding, cut-overs and returns\n"
            "  end, and fences stay as they are. See lnc mirror status, and repeat what you "
            "need.\n";
  if (report.has_bucket)
    text += "\nThe new cluster only reads the bucket. To let it upload and delete there, once the "
            "old one is gone:\n  lnc remote adopt\n";
  text += "\nWhat must never happen again: " + others +
          " started with the old data. They would serve the old cluster beside this one.\n"
          "  To use a machine again, delete its data directory, start it, and add it with\n"
          "  lnc cluster add NODE HOST:PORT\n";
  text +=
      report.done
          ? "\nStart the node now. Restart clients that have been running since before.\n"
          : "\nNothing was changed. If all other nodes are lost for good, run the command again "
            "with --yes.\n";
  return text;
}

std::string json_of(const new_cluster_report& report) {
  auto topics = nlohmann::json::array();
  for (const auto& each : report.topics)
    topics.push_back({{"name", each.name},
                      {"partitions", each.partitions},
                      {"missing", each.missing},
                      {"records", each.records},
                      {"newest_ms", each.newest_ns / ms_in_ns},
                      {"may_lack_newest", each.may_lack_newest}});
  auto others = nlohmann::json::array();
  for (const auto node : report.others)
    others.push_back(node.value);
  const nlohmann::json object{{"data_dir", report.data_dir},
                              {"node", report.node.value},
                              {"cluster", report.cluster},
                              {"lost_nodes", std::move(others)},
                              {"topics", std::move(topics)},
                              {"consumer_groups", report.consumer_groups},
                              {"tokens", report.tokens},
                              {"rules", report.rules},
                              {"tees", report.tees},
                              {"tables_ms", report.tables_ns / ms_in_ns},
                              {"mirrors", report.mirrors},
                              {"done", report.done},
                              {"has_bucket", report.has_bucket}};
  return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

} // namespace lance::actors
