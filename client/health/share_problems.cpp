#include "client/health/share_problems.hpp"

#include <algorithm>
#include <array>
#include <string>
#include <utility>

namespace lance::client {

namespace {

struct share_text {
  std::string_view kind;
  std::string_view holds;
  std::string_view user;
  std::string_view when_full;
  std::string_view remedy;
  std::string_view label;
  std::string_view command;
};

constexpr std::array share_texts{
    share_text{wire::groups_share, "consumer groups", "group",
               "New groups, members and offsets are rejected from 87 % of the memory on.",
               "Delete unused groups (lnc group delete), let them expire sooner "
               "(groups.retention_s), or raise node.memory_bytes.",
               "Show the groups", "lnc group list"},
    share_text{wire::transactional_ids_share, "transactional ids", "id",
               "Near the limit idle ids are removed early, and at the limit new ones wait.",
               "Let the application reuse its ids, or raise node.memory_bytes.",
               "Show the transactions", "lnc transaction list"},
    share_text{wire::producers_share, "idempotent producers", "topic",
               "At the limit new producers are rejected, at first in partitions with many.",
               "Let the application keep its producers open, or raise node.memory_bytes.",
               "Show who writes", "lnc client list"},
    share_text{wire::partitions_share, "partitions", "topic",
               "At the limit new topics and partitions are rejected.",
               "Delete unused topics, add nodes and balance them, or raise node.memory_bytes or, "
               "if it is set, node.max_partitions.",
               "Show the topics", "lnc topic list"},
    share_text{wire::connections_share, "connections", "client",
               "At the limit only lnc can connect.",
               "Let the application close or reuse its connections, or raise "
               "network.max_connections. Its restart frees them.",
               "Show the connections of each client", "lnc client list"}};

std::string share_user_sentence(const share_text& text, const wire::share_user& user) {
  const auto noun = std::string{text.user};
  auto who = "the " + noun + " '" + user.name + "'";
  if (user.count > 1)
    who = "a family of " + std::to_string(user.count) + " " + noun + "s that begin with " +
          (user.prefix.empty() ? "a digit" : "'" + user.prefix + "'") + ", such as '" + user.name +
          "'";
  return " The largest user is " + who + ", with " + std::to_string(user.percent) +
         " % of what is used.";
}

void add_share_problem(std::vector<problem>& to, const share_text& text,
                       const cluster_symptoms& symptoms, std::uint64_t now_ms) {
  problem made{.kind = "share_fills", .remedy = std::string{text.remedy}};
  const wire::share_symptoms* fullest = nullptr;
  node_id where{};
  for (const auto& [node, each] : symptoms.nodes)
    for (const auto& share : each.shares) {
      if (share.kind != text.kind)
        continue;
      made.nodes.push_back(node);
      if (fullest == nullptr || share.percent > fullest->percent) {
        fullest = &share;
        where = node;
      }
    }
  if (fullest == nullptr)
    return;
  made.title = "The share for " + std::string{text.holds} + " is " +
               std::to_string(fullest->percent) + " % full on node " + std::to_string(where.value);
  made.cause = text.when_full;
  if (fullest->age_ms)
    made.since_ms = now_ms - std::min(now_ms, *fullest->age_ms);
  made.commands.push_back({std::string{text.label}, std::string{text.command}});
  if (const auto& user = fullest->user) {
    made.cause += share_user_sentence(text, *user);
    if (text.user == "topic")
      made.topics.names = {user->name};
    else if (text.user == "group")
      made.groups.names = {user->name};
    else if (text.user == "client")
      made.clients.names = {user->name};
    if (text.kind == wire::producers_share) {
      made.reach = problem_reach::writers;
      made.commands.push_back(
          {"If the repaired application is rejected, forget producers after a minute instead of an "
           "hour (a later retry may be stored twice)",
           lnc_line("topic set", user->name, "--setting lance.producer.id.expiration.ms=60000")});
    }
  }
  to.push_back(std::move(made));
}

} // namespace

std::vector<problem> share_problems(const cluster_symptoms& symptoms, std::uint64_t now_ms) {
  std::vector<problem> problems;
  for (const auto& text : share_texts)
    add_share_problem(problems, text, symptoms, now_ms);
  problem kept{.kind = std::string{groups_never_expire_kind},
               .severity = problem_severity::advice,
               .title = "Consumer groups never expire",
               .cause =
                   "The data of this cluster may be older than 0.5.0, so it keeps every offset, "
                   "and unused groups fill their share of the memory.",
               .remedy = "Set groups.retention_s on all nodes: \"7d\" as in Kafka, or 0 to keep "
                         "all groups."};
  for (const auto& [node, each] : symptoms.nodes)
    if (each.keeps_groups)
      kept.nodes.push_back(node);
  kept.commands.push_back({"Show the groups", "lnc group list"});
  if (!kept.nodes.empty())
    problems.push_back(std::move(kept));
  return problems;
}

} // namespace lance::client
