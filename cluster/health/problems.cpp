#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "cluster/health/cluster_view.hpp"
#include "cluster/health/impaired_nodes.hpp"
#include "cluster/health/recovery_advice.hpp"
#include "cluster/health/wording.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/shell_word.hpp"
#include "wire/topic_names.hpp"

namespace lance::cluster {

namespace {

using wire::finding;

/// What most topics should have where there are as many nodes: one may fail.
constexpr std::size_t usual_replicas = 3;
/// Of one kind; the others are counted.
constexpr std::size_t remedies_max = 5;
/// The operator takes these steps with a corrupted partition while its node is stopped.
constexpr const char* segment_repair_steps =
    "find the file (lnc segment verify DATA_DIR), and put an intact copy in its place; or give up "
    "its corrupted batches: lnc segment repair FILE";

std::string nodes_counted(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " node" : " nodes");
}

// Partitions for which the same is to be done, told together. The command is that of the first.
class same_remedy {
 public:
  /// `partition` is a row of the cluster, or a troubled partition of this node.
  void add(const auto& partition, const std::string& why, const std::string& remedy) {
    const auto name = name_of(partition.topic, partition.partition);
    auto of_any = remedy; // the same command for another partition is the same remedy
    if (const auto at = of_any.find(name); at != std::string::npos)
      of_any.erase(at, name.size());
    auto& group = groups_[{why, of_any}];
    if (group.partitions.empty())
      group = {{}, remedy, of_any != remedy};
    group.partitions.push_back({partition.topic, partition.partition});
  }
  void tell(std::vector<finding>& to, std::string_view kind, const std::string& label) const {
    std::size_t told = 0;
    partition_list rest;
    for (const auto& [key, group] : groups_) {
      const auto& why = key.first;
      const auto& named = group.partitions;
      if (++told > remedies_max) {
        rest.insert(rest.end(), named.begin(), named.end());
        continue;
      }
      to.push_back(about_partitions(
          kind, label + ": " + some_of(names_of(named)) + (why.empty() ? "" : "; " + why),
          group.remedy +
              (group.names_one && named.size() > 1 ? ", and the same for the others" : ""),
          named));
    }
    if (!rest.empty())
      to.push_back(about_partitions(
          kind, label + ": " + std::to_string(rest.size()) + " more partitions",
          "as above, with their own nodes: lnc cluster status --json names them", rest));
  }

 private:
  struct told_together {
    partition_list partitions;
    std::string remedy;
    bool names_one = false; ///< the remedy is for one partition
  };
  std::map<std::pair<std::string, std::string>, told_together> groups_;
};

// --- nodes that do not serve ---------------------------------------------------------------------

std::string remedy_for(wire::unready_reason why, node_id node) {
  switch (why) {
  case wire::unready_reason::disk_hangs:
  case wire::unready_reason::metadata_read_only:
    return "check the disk of " + name_of(node) + "; its log has the error";
  case wire::unready_reason::withdrawn:
    return "to undo it, send POST to /admin/ready at its HTTP port";
  default:
    return "wait; if it lasts, the log of " + name_of(node) + " says why";
  }
}

finding unready_node(node_id node, wire::unready_reason why) {
  auto found = about_nodes("node_unready",
                           "not ready: " + name_of(node) + " " + std::string{text_of(why).problem},
                           remedy_for(why, node), {node});
  found.degraded = why != wire::unready_reason::withdrawn;
  return found;
}

// --- one look at the cluster --------------------------------------------------------------------

class cluster_look {
 public:
  cluster_look(const health_facts& facts, const cluster_view& view)
      : facts_(facts), view_(view), cluster_(view.cluster()) {}

  void leaderless(std::vector<finding>& to) const {
    same_remedy without;
    const recovery_advice recovery{facts_, view_};
    // The cluster must not look healthy before all leaders have reported, because scripts then read
    // their rows. A lost node keeps it degraded anyway.
    const bool node_is_lost =
        std::ranges::contains(cluster_.nodes, wire::node_state::lost, &wire::cluster_node::state);
    for (const auto* logs : {&cluster_.logs, &facts_.internal})
      for (const auto& log : *logs)
        if (!log.leader && !(node_is_lost && facts_.unreported.contains(log.log))) {
          const auto [cause, remedy] = recovery.for_log(log);
          without.add(log, cause, remedy);
        }
    without.tell(to, "no_leader", "no leader");
  }

  void corrupted(std::vector<finding>& to) const {
    same_remedy rebuilt;
    for (const auto& log : cluster_.logs)
      if (!log.damaged.empty())
        rebuilt.add(log, "replica on " + nodes_named(log.damaged),
                    way_to_an_intact_replica(log) + way_out_of_a_pair(log));
    rebuilt.tell(to, "corrupted", "corrupted and not rebuilt yet");
    same_remedy internal;
    for (const auto& log : facts_.internal)
      if (!log.damaged.empty())
        internal.add(log, "replica on " + nodes_named(log.damaged), way_to_an_intact_log(log));
    internal.tell(to, "corrupted", "corrupted");
  }

  void absent_nodes(std::vector<finding>& to) const {
    for (const auto node : view_.replaced())
      to.push_back(
          about_nodes("node_offline",
                      "being replaced: " + name_of(node) + ", which has an empty data directory",
                      "it joins automatically when all logs have continued without its previous "
                      "replicas; if some of them have no leader, solve that first",
                      {node}));
    for (const auto& node : cluster_.nodes) {
      if (contains(view_.replaced(), node.id))
        continue;
      const auto id = std::to_string(node.id.value);
      const node_ids named{node.id};
      const auto has =
          std::to_string(node.replicas) + (node.replicas == 1 ? " replica" : " replicas");
      const bool drains = node.state == wire::node_state::draining && !node.connected;
      if (node.state == wire::node_state::lost || (drains && node.replicas > 0))
        to.push_back(
            about_nodes("node_offline", "offline: node " + id + ", which has " + has,
                        drains ? "start it, or wait until its replicas are on other nodes; then: "
                                 "lnc cluster remove " +
                                     id
                               : "start it; if it will not return: lnc cluster drain " + id +
                                     " --wait, then lnc cluster remove " + id,
                        named));
      else if (drains)
        to.push_back(advice(about_nodes("node_drained", "drained and offline: node " + id,
                                        "if it will not return: lnc cluster remove " + id, named)));
      if (node.state == wire::node_state::joining)
        to.push_back(about_nodes(
            "node_missing", "never connected: node " + id + ", which was added",
            "start it (its log says what prevents it), or: lnc cluster remove " + id, named));
    }
  }

  void unready_nodes(std::vector<finding>& to) const {
    for (const auto& node : cluster_.nodes)
      if (node.condition && node.condition->unready)
        to.push_back(unready_node(node.id, *node.condition->unready));
  }

  // Replicas that are placed and not complete. absent_nodes() has those of offline nodes.
  void incomplete(std::vector<finding>& to) const {
    same_remedy copied;
    same_remedy moved;
    for (const auto* logs : {&cluster_.logs, &facts_.internal})
      for (const auto& log : *logs) {
        node_ids missing;
        for (const auto node : log.replicas)
          if (!log.voters.empty() && !contains(log.voters, node) && view_.online(node))
            missing.push_back(node);
        if (log.leader && !missing.empty())
          (moves_at_full_strength(log) ? moved : copied)
              .add(log, "on " + nodes_named(missing),
                   "the leader sends the records: wait until the partition is no longer listed");
      }
    copied.tell(to, "replica_incomplete", "replica not complete yet");
    std::vector<finding> moves;
    moved.tell(moves, "replica_incomplete", "replica is being moved");
    same_remedy lags;
    for (const auto& log : cluster_.logs)
      for (const auto& follower : log.lag)
        if (log.leader && follower.behind() && view_.online(follower.node) &&
            (contains(log.voters, follower.node) || !moves_at_full_strength(log)))
          lags.add(log, "on " + nodes_named({follower.node}),
                   "the replica catches up; if the lag grows, run on that node: lance doctor");
    lags.tell(to, "replica_lags", "replica with lag");
    for (auto& each : moves)
      to.push_back(advice(std::move(each)));
  }

  // Topics with fewer replicas than they want, each by the partition that has the fewest.
  void too_few_replicas(std::vector<finding>& to) const {
    std::map<std::string, std::pair<std::size_t, std::size_t>> few; // what it has, and wants
    bool all = true; // others would get replicas that they do not want, else
    for (const auto& log : cluster_.logs) {
      all = all && log.replicas_wanted >= view_.for_replicas();
      if (!wants_more_replicas(log))
        continue;
      const auto has = std::min(log.replicas.size(), std::max<std::size_t>(1, log.voters.size()));
      auto& known = few.try_emplace(log.topic, has, log.replicas_wanted).first->second;
      known.first = std::min(known.first, has);
    }
    if (few.empty())
      return;
    std::vector<std::string> names;
    std::vector<std::string> told;
    bool enough_nodes = true;
    bool as_many_as_possible = true; // what a small cluster cannot have is no fault of it
    for (const auto& [topic, count] : few) {
      names.push_back(topic);
      told.push_back(topic + " (" + std::to_string(count.first) + " of " +
                     std::to_string(count.second) + ")");
      enough_nodes = enough_nodes && count.second <= view_.for_replicas();
      as_many_as_possible = as_many_as_possible && count.first >= view_.for_replicas();
    }
    const auto most = std::max<std::size_t>(1, view_.for_replicas());
    auto found = about(
        "few_replicas", "fewer replicas than wanted: " + some_of(told),
        enough_nodes ? "the others are being created"
                     : "they get more when nodes are added (lnc cluster add); to want no more "
                       "than " +
                           nodes_counted(view_.for_replicas()) + ": " +
                           set_command(names, all, " --replicas " + std::to_string(most)),
        names);
    found.degraded = enough_nodes || !as_many_as_possible;
    to.push_back(std::move(found));
  }

  // Topics that have one replica because they want no more, which a larger cluster could change.
  void on_one_disk(std::vector<finding>& to) const {
    const auto replicas = std::min(view_.for_replicas(), usual_replicas);
    std::set<std::string> topics;
    bool all = true;
    for (const auto& log : cluster_.logs) {
      all = all && log.replicas_wanted <= replicas; // else --all would take some away
      if (log.replicas.size() == 1 && log.replicas_wanted <= 1)
        topics.insert(log.topic);
    }
    const std::vector<std::string> names{topics.begin(), topics.end()};
    if (view_.for_replicas() < 2 || names.empty())
      return;
    to.push_back(advice(about(
        "one_disk",
        "one disk: " + all_of_names(names) + (names.size() == 1 ? " has" : " have") +
            " a single replica, though the cluster has " + nodes_counted(view_.for_replicas()),
        "to keep each record on several disks: " +
            set_command(names, all, " --replicas " + std::to_string(replicas) + " --mode L2"),
        names)));
  }

  // A majority of two replicas is both of them, so such a topic survives no loss of a node.
  void with_two_replicas(std::vector<finding>& to) const {
    std::set<std::string> topics;
    bool all = true;
    for (const auto& log : cluster_.logs) {
      all = all && log.replicas_wanted == 2; // else --all would change other topics, too
      if (log.leader && log.replicas.size() == 2 && view_.replicas_possible(log) == 2 &&
          view_.replaced().empty())
        topics.insert(log.topic);
    }
    if (topics.empty())
      return;
    const std::vector<std::string> names{topics.begin(), topics.end()};
    const auto three = set_command(names, all, " --replicas 3");
    to.push_back(advice(about(
        "two_replicas",
        "two replicas: " + all_of_names(names) + (names.size() == 1 ? " takes" : " take") +
            " no records while one of the two nodes of a partition is stopped or lost",
        view_.for_replicas() >= replicas_to_survive
            ? "to survive the loss of a node: " + three
            : "to survive the loss of a node, add a third one (lnc cluster add), and give each "
              "topic three replicas: lnc topic set TOPIC --replicas 3",
        names)));
  }

 private:
  // Returns whether the previous replicas of a move still keep as many copies as the new ones will.
  [[nodiscard]] bool moves_at_full_strength(const wire::cluster_log& log) const {
    return !log.leaving.empty() && log.lost.empty() &&
           complete_replicas(log, cluster_.nodes) >= log.replicas.size();
  }

  // `all`: the other topics may get the same.
  static std::string set_command(const std::vector<std::string>& topics, bool all,
                                 const std::string& what) {
    const bool each = topics.size() > 1 && !all;
    return (topics.size() > 1 && all
                ? "lnc topic set --all" + what
                : runtime::lnc_command("topic set", topics.front(), what.substr(1))) +
           (each ? ", and the same for the others" : "");
  }

  // Only a node with a new data directory gets the internal logs again, and it loses all others.
  [[nodiscard]] std::string way_to_an_intact_log(const wire::cluster_log& log) const {
    const auto node = log.damaged.front();
    const auto only_here = [&](const wire::cluster_log& each) {
      auto others = complete_voters(each, cluster_.nodes);
      std::erase(others, node);
      return contains(each.replicas, node) && 2 * others.size() <= each.replicas.size();
    };
    const std::string cause = "an internal log is not rebuilt automatically. ";
    if (only_here(log))
      return cause + "Too few other replicas are intact and online: keep all data directories, "
                     "start the nodes that are offline, and save the topics: lnc backup DIR";
    return cause +
           (std::ranges::any_of(cluster_.logs, only_here)
                ? "First give each topic on " + name_of(node) + " three intact replicas. Then stop "
                : "Stop ") +
           name_of(node) + ", and start it on an empty data directory";
  }

  // Replicas are rebuilt automatically where at least two others are intact and online.
  [[nodiscard]] std::string way_to_an_intact_replica(const wire::cluster_log& log) const {
    auto others = holders_of(log);
    std::erase_if(others, [&](node_id node) { return contains(log.damaged, node); });
    if (others.empty())
      return "no replica is intact: stop " + nodes_named(log.damaged) + ", " + segment_repair_steps;
    if (const auto gone = view_.offline_of(others); !gone.empty())
      return "it is rebuilt when the others are online: start " + nodes_named(gone);
    std::erase_if(others, [&](node_id node) { return !contains(log.replicas, node); });
    const auto learns = [&](node_id node) { return contains(log.learners, node); };
    if (std::ranges::all_of(log.damaged, learns) || (others.size() >= 2 && log.damaged.size() == 1))
      return "it is rebuilt automatically from the others; if this repeats, replace the disk";
    const auto more = runtime::lnc_command("topic set", log.topic,
                                           "--replicas " + std::to_string(log.damaged.size() + 2)) +
                      " (a replica is rebuilt from two intact ones)";
    return view_.for_replicas() >= log.damaged.size() + 2
               ? more
               : "add a node (lnc cluster add), then: " + more;
  }

  // One of two replicas commits nothing alone, not even a third replica.
  [[nodiscard]] std::string way_out_of_a_pair(const wire::cluster_log& log) const {
    auto others = log.previous.empty() ? log.replicas : log.previous;
    if (others.size() != 2 || log.damaged.size() != 1 ||
        std::erase(others, log.damaged.front()) == 0 || !view_.offline_of(others).empty())
      return {};
    // A replica that is still being filled lacks acknowledged records.
    if (!log.leaving.empty() || !(log.voters.empty() || contains(log.voters, others.front())))
      return {};
    return ". If the partition takes no writes, stop " + name_of(log.damaged.front()) +
           ", and run: " +
           runtime::lnc_command("cluster move", log.topic + '/' + std::to_string(log.partition),
                                std::to_string(others.front().value) + " --lost " +
                                    std::to_string(log.damaged.front().value));
  }

  const health_facts& facts_;
  const cluster_view& view_;
  const wire::cluster_description& cluster_;
};

// --- what a node knows without the others -------------------------------------------------------

void full_disks(const health_facts& facts, node_ids full, std::vector<finding>& to) {
  if (full.empty() && facts.status.disk_full)
    full.push_back(facts.status.node);
  if (!full.empty())
    to.push_back(about_nodes(
        "disk_full",
        "disk full: " + nodes_named(full) + (full.size() == 1 ? " is" : " are") +
            " read-only until disk space is freed",
        "if other programs fill the disk, remove their files; otherwise "
        "find the largest topics (lnc topic list). If they are tiered, only repair their uploads: "
        "lnc remote status. If not, lower their retention: lnc topic "
        "set TOPIC --max-bytes SIZE, or delete them: lnc topic delete TOPIC",
        full));
}

node_ids absent_peers(const wire::cluster_status& status) {
  node_ids gone;
  for (const auto& [id, state] : status.peer_states)
    if (state != wire::peer_state::connected)
      gone.emplace_back(id);
  return gone;
}

void no_majority(const health_facts& facts, std::vector<finding>& to) {
  const auto& status = facts.status;
  if (status.standalone || status.quorum_available)
    return;
  to.push_back(about_nodes("no_majority",
                           "no majority: " + std::to_string(status.healthy_nodes) + " of " +
                               std::to_string(status.node_count) + " nodes are healthy",
                           advice_without_controller(facts), absent_peers(status)));
}

// The nodes of a running cluster do not connect to one that they do not know: from here they look
// as if they were offline.
void not_joined(const health_facts& facts, std::vector<finding>& to) {
  const auto& status = facts.status;
  const auto gone = absent_peers(status);
  const auto id = std::to_string(status.node.value);
  to.push_back(
      about_nodes("not_joined", "waiting: node " + id + " belongs to no cluster yet",
                  "to join a running cluster, add it there: lnc cluster add " + id + " " +
                      facts.joins_at + " --server A_NODE_OF_THE_CLUSTER" +
                      (gone.empty() ? ""
                                    : "; a new cluster forms when " + nodes_named(gone) +
                                          (gone.size() == 1 ? " is" : " are") + " started, too") +
                      ". If it replaces a lost disk it needs no command: lnc cluster status on "
                      "another node says what it waits for",
                  {status.node}));
}

void no_metadata_leader(const health_facts& facts, std::vector<finding>& to) {
  const auto& status = facts.status;
  // A node goes on naming its last leader for as long as no election succeeds.
  const auto leader =
      status.leader ? status.peer_states.find(status.leader->value) : status.peer_states.end();
  const bool leader_is_gone =
      leader != status.peer_states.end() && leader->second != wire::peer_state::connected;
  if (status.standalone || !status.quorum_available || facts.leader_is_relayed ||
      (status.leader && !leader_is_gone))
    return;
  // A majority of the nodes is connected, but during a repair not all of them have a vote.
  to.push_back(about_partitions("no_leader", "no leader: __meta/0, the cluster's metadata",
                                advice_without_controller(facts), {{"__meta", 0}}));
}

void find_cut_links(const health_facts& facts, std::vector<finding>& to) {
  for (const auto& [one, other] : facts.cut_links)
    to.push_back(
        about_nodes("link_cut",
                    "no connection: " + name_of(one) + " and " + name_of(other) +
                        " both run, but do not reach each other",
                    "check the network and the firewalls between their peer ports, in both "
                    "directions; their logs have the reason (peer_not_reached, peer_refused)",
                    {one, other}));
}

void unhealthy_partitions(const health_facts& facts, std::vector<finding>& to) {
  same_remedy read_only;
  same_remedy corrupted;
  same_remedy missing;
  for (const auto& each : facts.partitions) {
    const bool internal = wire::is_internal_log_name(each.topic);
    const auto unfence = runtime::lnc_command("topic unfence", each.topic);
    if (each.state == "fenced")
      read_only.add(each, "a write to the disk failed", "check the disk, then: " + unfence);
    else if (each.state == "damaged" || each.state == "corrupt")
      corrupted.add(each, each.state == "damaged" ? "read-only" : "",
                    internal ? internal_log_remedy(each.topic)
                             : std::string{"stop the node, "} + segment_repair_steps);
    else if (each.state == "incomplete")
      missing.add(each, "another program deleted their files",
                  internal ? internal_log_remedy(each.topic)
                           : "stop the node, put the files back and start it; else consumers pass "
                             "over these records (the event records_missing names them), but "
                             "read_committed stops at a transaction whose marker is among them");
    else if (each.state == "not_open")
      read_only.add(each, "it could not be opened",
                    "the log of the node says why; then: " + unfence);
  }
  read_only.tell(to, "read_only", "read-only");
  corrupted.tell(to, "corrupted", "corrupted");
  missing.tell(to, "records_missing", "records missing");
}

// An operator who waits before he finishes an upgrade does nothing wrong, but may not know what
// waits for it.
void unfinished_upgrade(const health_facts& facts, std::vector<finding>& to) {
  const auto& status = facts.status;
  std::string what_waits = "the formats of the previous version are written, with all its features";
  if (status.formats < runtime::kafka_level)
    what_waits = "Kafka's clients are refused";
  else if (status.formats < runtime::acl_level)
    what_waits = "ACLs are stored as coarser rules, and some topic settings and subscriptions are "
                 "refused";
  if (status.newest_formats >= runtime::mirrors_level && status.formats < runtime::mirrors_level)
    what_waits += "; mirrors cannot be created";
  if (status.newest_formats >= runtime::remote_level && status.formats < runtime::remote_level)
    what_waits += "; topics cannot be tiered, and nothing is stored in a bucket";
  if (status.formats < status.newest_formats && status.newest_formats >= runtime::kafka_level)
    to.push_back(
        advice(about_nodes("upgrade_not_finished", "upgrade not finished: until then " + what_waits,
                           "when all nodes run this version and you do not want to go back to "
                           "the previous one: lnc cluster upgrade --finish",
                           {status.node})));
}

} // namespace

void find_problems(const health_facts& facts, const cluster_view* view, std::vector<finding>& to) {
  full_disks(facts, view != nullptr ? view->full() : facts.full, to);
  if (!facts.joins_at.empty())
    return not_joined(facts, to);
  no_majority(facts, to);
  find_cut_links(facts, to);
  unhealthy_partitions(facts, to);
  if (view == nullptr) {
    if (facts.unready)
      to.push_back(unready_node(facts.status.node, *facts.unready));
    find_impaired_nodes(facts, to);
    no_metadata_leader(facts, to);
    return unfinished_upgrade(facts, to);
  }
  const cluster_look look{facts, *view};
  look.leaderless(to);
  look.corrupted(to);
  look.absent_nodes(to);
  look.unready_nodes(to);
  find_impaired_nodes(facts, to);
  look.too_few_replicas(to);
  look.incomplete(to);
  look.on_one_disk(to);
  look.with_two_replicas(to);
  unfinished_upgrade(facts, to);
}

} // namespace lance::cluster
