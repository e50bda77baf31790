// Where partitions have their replicas, and which one leads, as Kafka's administration asks for it
// and changes it. A single node has every replica itself.
#include <algorithm>
#include <iterator>
#include <limits>
#include <map>

#include "actors/kafka/handlers.hpp"
#include "actors/kafka/partition_set.hpp"
#include "cluster/metadata/metadata.hpp"
#include "runtime/formats.hpp"
#include "runtime/released_formats.hpp"
#include "wire/cluster_commands.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

namespace {

constexpr std::string_view no_partition = "the topic or partition does not exist";

std::vector<std::int32_t> ids_of(const std::vector<node_id>& nodes) {
  std::vector<std::int32_t> ids;
  ids.reserve(nodes.size());
  for (const auto node : nodes)
    ids.push_back(node.value);
  return ids;
}

bool has(const std::vector<node_id>& nodes, node_id node) {
  return std::ranges::find(nodes, node) != nodes.end();
}

std::vector<node_id> without(const std::vector<node_id>& nodes,
                             const std::vector<node_id>& others) {
  std::vector<node_id> left;
  std::ranges::copy_if(nodes, std::back_inserter(left),
                       [&](node_id node) { return !has(others, node); });
  return left;
}

wire::cluster_description describe_single(request_context& host) {
  const auto node = host.view();
  wire::cluster_description all;
  all.leader = node.self;
  // Forbidden topics are here too: a client hears of them only if it may alter the cluster.
  for (const auto& [name, id] : node.topics.names()) {
    if (id == cluster::default_topic_id)
      continue;
    const auto& logs = node.topics.find(id)->logs;
    for (std::uint32_t partition = 0; partition < logs.size(); ++partition)
      all.logs.push_back({.topic = std::string{name},
                          .partition = partition,
                          .log = logs[partition],
                          .leader = node.self,
                          .replicas = {node.self},
                          .voters = {node.self}});
  }
  return all;
}

/// Of all topics that the client may see, or without any.
task<answered<wire::cluster_description>> describe(request_context& host, bool logs) {
  wire::cluster_description whole;
  wire::describe_cluster_request part{.logs = logs};
  while (true) {
    auto next = co_await ask_for(host, command::describe_cluster, bytes_of(encode(part)),
                                 wire::decode_cluster_description);
    if (!next && next.error().code == errc::unsupported)
      co_return describe_single(host);
    if (!next)
      co_return tl::unexpected{next.error()};
    auto rows = std::move(whole.logs);
    std::ranges::move(next->logs, std::back_inserter(rows));
    whole = *std::move(next);
    whole.logs = std::move(rows);
    if (!whole.more || whole.logs.empty()) {
      const auto hidden = host.view().topics.name_of(cluster::default_topic_id);
      std::erase_if(whole.logs, [&](const auto& log) { return log.topic == hidden; });
      co_return whole;
    }
    part.from = log_id{whole.logs.back().log.value + 1};
  }
}

/// Finds the rows of a description by topic and partition. The description outlives the index.
class partition_rows {
 public:
  explicit partition_rows(const wire::cluster_description& known) {
    for (const auto& each : known.logs)
      rows_.emplace(named_partition{each.topic, static_cast<std::int32_t>(each.partition)}, &each);
  }
  [[nodiscard]] const wire::cluster_log* find(std::string_view topic,
                                              std::int32_t partition) const {
    const auto found = rows_.find({topic, partition});
    return found == rows_.end() ? nullptr : found->second;
  }

 private:
  std::map<named_partition, const wire::cluster_log*> rows_;
};

/// A replica is being added, or removed. Without a report of the leader there is nothing to tell.
bool moves(const wire::cluster_log& log) {
  if (!log.previous.empty())
    return true;
  return !log.voters.empty() &&
         !(without(log.replicas, log.voters).empty() && without(log.voters, log.replicas).empty());
}

void refuse(request_context& host, const refused_command& why, auto& answer) {
  answer.error_code = number_of(wire::kafka::code_of(why.code, subject::cluster));
  answer.error_message = host.keep(why.sentence);
}

struct outcome {
  error_code code = error_code::none;
  std::optional<std::string_view> why = std::nullopt;
};

outcome outcome_of(request_context& host, const command_answer& reply) {
  if (reply)
    return {};
  const auto why = reply.error().code;
  const bool unfit = why == errc::invalid_request || why == errc::unknown_member;
  return {unfit ? error_code::invalid_replica_assignment
                : wire::kafka::code_of(why, subject::cluster),
          host.keep(reply.error().sentence)};
}

} // namespace

// -- reassignments ---------------------------------------------------------------------------

task<list_partition_reassignments_response>
handle_list_partition_reassignments(request_context& host,
                                    const list_partition_reassignments_request& request) {
  list_partition_reassignments_response answer;
  answer.error_message = std::nullopt;
  const auto known = co_await describe(host, true);
  if (!known) {
    refuse(host, known.error(), answer);
    co_return answer;
  }
  partition_set wanted;
  if (request.topics)
    for (const auto& each : *request.topics) {
      co_await host.share_lane();
      co_await add_partitions(host, wanted, each.name, each.partition_indexes);
    }
  std::map<std::string_view, std::size_t> places;
  for (const auto& log : known->logs) {
    co_await host.share_lane();
    if (!moves(log) ||
        (request.topics && !wanted.contains({log.topic, static_cast<std::int32_t>(log.partition)})))
      continue;
    const auto [place, fresh] = places.try_emplace(log.topic, answer.topics.size());
    if (fresh)
      answer.topics.emplace_back().name = host.keep(log.topic);
    auto* topic = &answer.topics[place->second];
    const auto& before = log.previous.empty() ? log.voters : log.previous;
    const auto removed = without(before, log.replicas);
    auto all = log.replicas;
    std::ranges::copy(removed, std::back_inserter(all));
    topic->partitions.push_back({.partition_index = static_cast<std::int32_t>(log.partition),
                                 .replicas = ids_of(all),
                                 .adding_replicas = ids_of(without(log.replicas, before)),
                                 .removing_replicas = ids_of(removed)});
  }
  co_return answer;
}

namespace {

// A cancelled move keeps its leader and the replicas that were to leave. Some new replicas may vote
// already, and the placement records which ones are new only if their number changes.
std::vector<node_id> replicas_after_cancel(const wire::cluster_log& log) {
  if (!log.previous.empty())
    return log.previous;
  auto kept = log.voters;
  std::ranges::stable_sort(kept, {}, [&](node_id node) {
    return std::pair{node != log.leader, std::ranges::count(log.replicas, node)};
  });
  kept.resize(std::min(kept.size(), log.replicas.size()));
  return kept;
}

task<outcome> move(request_context& host, const wire::cluster_log& log,
                   const std::optional<std::vector<std::int32_t>>& replicas, bool may_resize) {
  wire::move_replicas_request wanted{log.topic, log.partition, {}};
  wanted.resize = runtime::level_of(host.chosen().formats) >= runtime::partition_factor_level &&
                  (replicas ? may_resize : !log.previous.empty());
  if (replicas) {
    if (!may_resize && replicas->size() != log.replicas.size())
      co_return outcome{error_code::invalid_replication_factor,
                        "the request forbids a change of the replication factor"};
    for (const auto id : *replicas) {
      if (id < 0 || id > std::numeric_limits<std::uint16_t>::max())
        co_return outcome{error_code::invalid_replica_assignment,
                          "the cluster has no broker with this id"};
      wanted.replicas.emplace_back(static_cast<std::uint16_t>(id));
    }
  } else if (moves(log)) {
    wanted.replicas = replicas_after_cancel(log);
  } else {
    co_return outcome{error_code::no_reassignment_in_progress,
                      "the partition is not being reassigned"};
  }
  if (wanted.replicas == log.replicas && log.previous.empty())
    co_return outcome{};
  const auto reply = co_await host.ask(command::move_replicas, bytes_of(encode(wanted)));
  co_return outcome_of(host, reply);
}

} // namespace

task<alter_partition_reassignments_response>
handle_alter_partition_reassignments(request_context& host,
                                     const alter_partition_reassignments_request& request) {
  alter_partition_reassignments_response answer;
  answer.allow_replication_factor_change = request.allow_replication_factor_change;
  answer.error_message = std::nullopt;
  const auto known = co_await describe(host, true);
  if (!known) {
    refuse(host, known.error(), answer);
    co_return answer;
  }
  const partition_rows rows{*known};
  for (const auto& topic : request.topics) {
    co_await host.share_lane();
    auto& to = answer.responses.emplace_back();
    to.name = topic.name;
    for (const auto& each : topic.partitions) {
      co_await host.share_lane();
      const auto* log = rows.find(topic.name, each.partition_index);
      outcome done{error_code::unknown_topic_or_partition, no_partition};
      if (log != nullptr)
        done = co_await move(host, *log, each.replicas, request.allow_replication_factor_change);
      to.partitions.push_back({each.partition_index, number_of(done.code), done.why});
    }
  }
  co_return answer;
}

// -- leaders ---------------------------------------------------------------------------------

namespace {

enum class election : std::int8_t { preferred = 0, unclean = 1 };

// The preferred leader is the first replica. Leadership returns to it automatically; asked for it,
// the leader does not wait.
task<outcome> elect(request_context& host, const wire::cluster_description& known,
                    const wire::cluster_log& log, election type) {
  if (type == election::unclean) {
    if (log.leader)
      co_return outcome{error_code::election_not_needed, "the partition has a leader"};
    co_return outcome{error_code::eligible_leaders_not_available,
                      "only replicas with all acknowledged records are elected; lnc cluster "
                      "health says what the partition waits for"};
  }
  const auto wanted = log.replicas.empty() ? log.leader : std::optional{log.replicas.front()};
  if (!wanted || log.leader == wanted)
    co_return outcome{error_code::election_not_needed, "the preferred replica leads"};
  const auto node = std::ranges::find(known.nodes, *wanted, &wire::cluster_node::id);
  if (node == known.nodes.end() || !node->connected)
    co_return outcome{error_code::preferred_leader_not_available,
                      "the node with the preferred replica is offline"};
  const wire::leadership_transfer transfer{log.topic, log.partition, *wanted};
  const auto reply = co_await host.ask(command::transfer_leadership, bytes_of(encode(transfer)));
  co_return outcome_of(host, reply);
}

} // namespace

task<elect_leaders_response> handle_elect_leaders(request_context& host,
                                                  const elect_leaders_request& request) {
  elect_leaders_response answer;
  const auto type = static_cast<election>(request.election_type);
  const auto known = co_await describe(host, true);
  if (!known || (type != election::preferred && type != election::unclean)) {
    answer.error_code =
        number_of(known ? error_code::invalid_request
                        : wire::kafka::code_of(known.error().code, subject::cluster));
    co_return answer;
  }
  auto& results = answer.replica_election_results;
  if (request.topic_partitions) {
    const partition_rows rows{*known};
    partition_set seen;
    for (const auto& topic : *request.topic_partitions) {
      co_await host.share_lane();
      results.emplace_back().topic = topic.topic;
      results.back().partition_result.reserve(topic.partitions.size());
      for (const auto partition : topic.partitions) {
        co_await host.share_lane();
        if (!seen.emplace(topic.topic, partition).second)
          continue; // Each election is a write to `__meta`.
        const auto* log = rows.find(topic.topic, partition);
        outcome done{error_code::unknown_topic_or_partition, no_partition};
        if (log != nullptr)
          done = co_await elect(host, *known, *log, type);
        results.back().partition_result.push_back({partition, number_of(done.code), done.why});
      }
    }
    co_await clear_in_turns(host, seen);
    co_return answer;
  }
  for (const auto& log : known->logs) { // all for which there is something to do
    co_await host.share_lane();
    const auto done = co_await elect(host, *known, log, type);
    if (done.code == error_code::election_not_needed)
      continue;
    if (results.empty() || results.back().topic != log.topic)
      results.emplace_back().topic = host.keep(log.topic);
    results.back().partition_result.push_back(
        {static_cast<std::int32_t>(log.partition), number_of(done.code), done.why});
  }
  co_return answer;
}

// -- the quorum ------------------------------------------------------------------------------

namespace {

constexpr std::string_view journal_name = "__cluster_metadata";

// Positions are bytes of `__meta`. Of what a replica lacks only the number of batches is known.
std::vector<describe_quorum_response::replica_state> states_of(const wire::cluster_log& journal,
                                                               const std::vector<node_id>& nodes) {
  std::vector<describe_quorum_response::replica_state> states;
  const auto end = static_cast<std::int64_t>(journal.end.value);
  for (const auto node : nodes) {
    const auto lag = std::ranges::find(journal.lag, node, &wire::follower_lag::node);
    const auto lacks = lag == journal.lag.end() ? 0 : static_cast<std::int64_t>(lag->batches);
    states.push_back(
        {.replica_id = node.value, .log_end_offset = std::max<std::int64_t>(end - lacks, 0)});
  }
  return states;
}

} // namespace

task<describe_quorum_response> handle_describe_quorum(request_context& host,
                                                      const describe_quorum_request& request) {
  describe_quorum_response answer;
  answer.error_message = std::nullopt;
  const auto known = co_await describe(host, false);
  if (!known) {
    refuse(host, known.error(), answer);
    co_return answer;
  }
  const auto self = host.view().self;
  const auto journal = known->journal.value_or(
      wire::cluster_log{.leader = known->leader, .voters = {known->leader.value_or(self)}});
  partition_set seen;
  for (const auto& topic : request.topics) {
    co_await host.share_lane();
    auto& to = answer.topics.emplace_back();
    to.topic_name = topic.topic_name;
    for (const auto& each : topic.partitions) {
      co_await host.share_lane();
      if (!seen.emplace(topic.topic_name, each.partition_index).second)
        continue;
      auto& one = to.partitions.emplace_back();
      one.partition_index = each.partition_index;
      one.error_message = std::nullopt;
      if (topic.topic_name != journal_name || each.partition_index != 0) {
        one.error_code = number_of(error_code::unknown_topic_or_partition);
        continue;
      }
      one.leader_id = known->leader ? known->leader->value : -1;
      one.leader_epoch = static_cast<std::int32_t>(known->current_term.value);
      one.high_watermark = static_cast<std::int64_t>(journal.end.value);
      one.current_voters = states_of(journal, journal.voters);
      one.observers = states_of(journal, journal.learners);
    }
  }
  for (const auto& each : host.view().nodes.list)
    if (const auto at = host.address_of(each.id); !at.host.empty())
      answer.nodes.push_back({.node_id = each.id.value,
                              .listeners = {{.name = "KAFKA",
                                             .host = host.keep(std::string{at.host}),
                                             .port = static_cast<std::uint16_t>(at.port)}}});
  co_return answer;
}

} // namespace lance::actors::kafka
