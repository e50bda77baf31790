#include "actors/metadata/metadata_admin.hpp"

#include <algorithm>
#include <array>
#include <span>

#include "actors/auth/gate.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/replies.hpp"
#include "actors/metadata/metadata_bucket.hpp"
#include "actors/metadata/metadata_tees.hpp"
#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/replication_factor.hpp"
#include "runtime/formats.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/saved_text.hpp"
#include "wire/cluster_commands.hpp"
#include "wire/remote_settings.hpp"

namespace lance::actors {

using wire::command;

namespace {

/// For so long a request waits for the reports of leaders, which come when something has changed.
constexpr std::uint64_t reports_awaited_ns = 5 * s_in_ns;
constexpr std::size_t unanswered_max = 1'000;
constexpr const char* continues_text = "; this continues in the background, try again to wait";

std::string nodes_text(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " node" : " nodes");
}

// Partitions in which an acknowledgement means fewer disks than the topic's policy says: `partition
// 0 has 1 of 2 voters, and 11 more`; empty: there are none.
std::string missing_voters(const std::vector<wire::cluster_log>& logs) {
  constexpr std::size_t named_max = 3;
  std::string text;
  std::size_t count = 0;
  for (const auto& log : logs) {
    const auto needed = wire::voters_needed(log.replicas_wanted);
    if (log.voters.size() >= needed || ++count > named_max)
      continue;
    text += (text.empty() ? "partition " : ", partition ") + std::to_string(log.partition) +
            " has " + std::to_string(log.voters.size()) + " of " + std::to_string(needed) +
            " voters";
  }
  return count > named_max ? text + ", and " + std::to_string(count - named_max) + " more" : text;
}

// Returns why the move cannot change the number of the partition's replicas, or an empty text.
std::string why_not_resized(const cluster::topology& places, const cluster::topic& topic,
                            const cluster::log_placement& placed,
                            const wire::move_replicas_request& asked) {
  const bool may_resize = places.formats() >= runtime::partition_factor_level;
  // Below that level no client sets `resize`, because a controller of 0.5.0 rejects the member.
  if ((may_resize && !asked.resize) || !asked.lost.empty() || topic.id == cluster::default_topic_id)
    return "the partition has a replication factor of " +
           std::to_string(cluster::replication_factor(topic, placed)) + ": name as many nodes";
  if (asked.replicas.size() < topic.policy.replicas && asked.replicas != placed.previous)
    return "the topic has a replication factor of " + std::to_string(topic.policy.replicas) +
           ": name as many nodes, or first lower it with lnc topic set " + topic.name +
           " --replicas " + std::to_string(asked.replicas.size());
  if (!may_resize)
    return "a reassignment can raise the replication factor only after lnc cluster upgrade "
           "--finish";
  return {};
}

} // namespace

metadata_actor::admin_part::admin_part(metadata_actor& actor,
                                       const cluster::journal_progress& journal,
                                       const node_part& nodes, leader_part& leader,
                                       health_part& health)
    : actor_(actor), options_(actor.options_.member), journal_(journal), nodes_(nodes),
      leader_(leader), health_(health) {}

bool metadata_actor::admin_part::handle(const control_request& request) {
  // A single node says so itself, or does it as it is.
  if (options_.alone)
    return false;
  const auto& to = request.from;
  const byte_view payload{request.payload};
  const auto with = [&](const auto& asked, auto&& then) {
    if (asked)
      then(*asked);
    else
      actor_.refuse(to, asked.error().code, "invalid request: see wire/protocol.md");
    return true;
  };
  const auto change_with = [&](const auto& asked, auto&& change) {
    return with(asked, [&](const auto& what) {
      leader_.take_turn([this, to, what, change] { (this->*change)(to, what); });
    });
  };
  switch (request.code) {
  case command::describe_cluster:
    return with(wire::decode_describe_cluster(payload),
                [&](const auto& asked) { describe(request, asked); });
  case command::unfence_topic:
    return with(wire::decode_describe_topic(payload),
                [&](const auto& asked) { unfence(request, asked); });
  case command::report_logs:
    return with(wire::decode_report_logs(payload), [&](const auto& report) {
      take(report);
      actor_.reply_json(to, "{}");
    });
  case command::transfer_leadership:
    return change_with(wire::decode_transfer_leadership(payload), &admin_part::transfer);
  case command::drain_node:
    return change_with(wire::decode_drain_node(payload), &admin_part::drain);
  case command::add_node:
    return change_with(wire::decode_add_node(payload), &admin_part::add);
  case command::remove_node:
    return change_with(wire::decode_remove_node(payload), &admin_part::remove);
  case command::move_replicas:
    return change_with(wire::decode_move_replicas(payload), &admin_part::move);
  case command::finish_upgrade:
    finish_upgrade(to);
    return true;
  case command::set_topic: {
    const auto asked = wire::decode_set_topic(payload);
    return asked && set_replication(request, *asked);
  }
  default:
    return false;
  }
}

void metadata_actor::admin_part::take(const wire::logs_report& report) {
  leader_.take(report);
  actor_.bucket_->take(report.node, report.starts);
  answer_changes();
}

// -- nodes and places ------------------------------------------------------------------------

void metadata_actor::admin_part::change(const reply_address& to,
                                        result<cluster::topology_entry> planned,
                                        const std::string& refusal,
                                        std::function<std::string()> answer) {
  if (!planned)
    return actor_.refuse(to, planned.error().code, refusal);
  leader_.write(
      *planned, [this, to, answer = std::move(answer)](const journal_writer::outcome& what) {
        if (!what.made)
          actor_.refuse(to, what.refusal, "the change could not be saved");
        else if (what.refusal != errc{})
          actor_.refuse(to, what.refusal,
                        "conflict: the cluster was changed by another request; try again");
        else
          actor_.reply_json(to, answer());
      });
}

// A replica recovers from the others. Where there is none its node asks the operator. The placement
// does not tell which case it is: a fenced log cannot add the replicas that it is to get, and the
// one that is leaving may be its only member. So each replica of this node is tried.
void metadata_actor::admin_part::unfence(const control_request& request,
                                         const wire::describe_topic_request& asked) {
  const auto& to = request.from;
  const auto row = actor_.find_to_unfence(to, asked);
  if (!row)
    return;
  unfence_plan plan;
  plan.who = request.who;
  for (const auto& each : actor_.logs_of(*row)) {
    const auto* placed = actor_.contents_.places.find(each.log);
    auto holders = placed != nullptr ? placed->replicas : nodes_.journal_members().wanted;
    if (placed != nullptr) {
      holders.insert(holders.end(), placed->leaving.begin(), placed->leaving.end());
      std::erase_if(holders, [&](node_id node) { return !placed->open_on(node); });
    }
    plan.replicated = plan.replicated || holders.size() > 1;
    // An internal log has no placement, and with other replicas it always recovers automatically.
    if (placed != nullptr ? placed->open_on(options_.self.id)
                          : holders == std::vector{options_.self.id}) {
      plan.logs.push_back(each.log);
    } else if (holders.size() == 1 && plan.otherwise.empty()) {
      const auto* node = actor_.contents_.places.find(holders.front());
      // With named listeners, the table's address may not be that of the caller's listener.
      const bool has_address = node != nullptr && actor_.options_.listeners.empty();
      plan.otherwise = "partition " + std::to_string(each.partition) +
                       " has its only replica on node " + std::to_string(holders.front().value) +
                       ": run the command there, " + "with --server " +
                       (has_address ? node->client : "ADDRESS");
    }
  }
  if (plan.replicated && plan.otherwise.empty())
    plan.otherwise = "the topic has several replicas: one with a failed disk recovers "
                     "automatically after 5 seconds. If a partition still waits for its second "
                     "replica, run the command on the node of the first one";
  if (plan.logs.empty())
    return actor_.refuse(to, errc::unsupported,
                         plan.otherwise.empty() ? "this node has no replica of the topic"
                                                : plan.otherwise);
  actor_.unfence(to, *row, plan);
}

// Below the level of recovery, a partition returns from the bucket only as long as it has no empty
// replica, which a drain would add.
bool metadata_actor::admin_part::needs_bucket_without(node_id node) const {
  const auto& tables = actor_.contents_;
  if (tables.places.formats() >= runtime::recovery_level || actor_.options_.bucket == nullptr)
    return false;
  const auto is_up = [this](node_id each) { return health_.is_up(each); };
  return std::ranges::any_of(tables.places.logs(), [&](const auto& each) {
    const auto& placed = each.second;
    const auto* topic = tables.topics.find(placed.topic);
    return topic != nullptr && placed.on(node) && std::ranges::none_of(placed.replicas, is_up) &&
           std::ranges::none_of(placed.leaving, is_up) &&
           wire::remote_settings_of(topic->policy.settings, {}, actor_.options_.remote);
  });
}

void metadata_actor::admin_part::drain(const reply_address& to,
                                       const wire::drain_node_request& asked) {
  const auto& places = actor_.contents_.places;
  if (!asked.undo && needs_bucket_without(asked.node))
    return actor_.refuse(to, errc::invalid_request,
                         "the node is down, and has the last replica of a partition with records "
                         "in the bucket. In an unfinished upgrade, a drain would lose them: start "
                         "the node, if necessary with an empty data directory");
  auto planned = places.plan_drain(asked.node);
  if (planned && asked.undo)
    std::get<cluster::node_kept>(*planned).row.state = cluster::node_state::active;
  change(to, std::move(planned), "the cluster has no node with this id", [this, asked] {
    wire::drain_node_reply reply;
    reply.node = asked.node;
    reply.state = asked.undo ? wire::node_state::active : wire::node_state::draining;
    reply.replicas_left = health_.row_of(*actor_.contents_.places.find(asked.node)).replicas;
    return wire::encode(reply);
  });
}

void metadata_actor::admin_part::add(const reply_address& to, const wire::add_node_request& asked) {
  const auto& places = actor_.contents_.places;
  const auto* known = places.find(asked.node);
  wire::named_node added{asked.node};
  if (const auto listed = options_.peers.find(asked.node);
      listed != options_.peers.end() && listed->second != asked.peer)
    added.configured_peer = listed->second;
  if (known != nullptr && known->peer == asked.peer &&
      known->state == cluster::node_state::active) // asked for again
    return actor_.reply_json(to, wire::encode(added));
  if (known != nullptr)
    return actor_.refuse(to, errc::invalid_request, "the cluster already has a node with this id");
  if (places.removed_nodes().contains(asked.node) &&
      leader_.reports().may_vote(asked.node, actor_.internal_logs()))
    return actor_.refuse(to, errc::forward_failed,
                         "the cluster's internal logs have not continued without the previous node "
                         "with this id yet; lnc cluster status says what they wait for");
  if (places.nodes().size() >= cluster::members_max)
    return actor_.refuse(to, errc::throttled, "a cluster has at most 9 nodes");
  cluster::node_row row;
  row.id = asked.node;
  row.peer = asked.peer;
  row.client = asked.peer; // until it says itself
  change(to, places.plan_join(row), "invalid address: write host:port",
         [added] { return wire::encode(added); });
}

void metadata_actor::admin_part::remove(const reply_address& to, const wire::named_node& asked) {
  const auto node = asked.node;
  const auto* known = actor_.contents_.places.find(node);
  if (known != nullptr && health_.row_of(*known).connected)
    return actor_.refuse(
        to, errc::invalid_request,
        "the node is running and would join again: drain it, stop it, then remove it");
  auto planned = actor_.contents_.places.plan_remove(node);
  if (planned && leader_.reports().may_vote(node, actor_.internal_logs()))
    return actor_.refuse(to, errc::forward_failed,
                         "the node still has a vote in the cluster's internal logs; try again. If "
                         "that lasts, lnc cluster health says what they wait for");
  change(to, std::move(planned),
         known == nullptr ? "the cluster has no node with this id"
                          : "the node has replicas: drain it, and wait until it has none",
         [node] { return wire::encode(wire::named_node{node}); });
}

void metadata_actor::admin_part::finish_upgrade(const reply_address& to) {
  const auto answer = [this, to] {
    auto now = health_.status();
    now.formats = actor_.contents_.places.formats();
    actor_.reply(to, command::cluster_status_response, as_bytes(wire::encode(now)));
  };
  if (actor_.contents_.places.formats() == runtime::newest_formats)
    return answer();
  if (const auto why = nodes_.hinders_upgrade(); !why.empty())
    return actor_.refuse(to, errc::invalid_request, why);
  const auto planned = actor_.contents_.places.plan_formats(runtime::newest_formats);
  actor_.journal_.append(
      cluster::encode(*planned), [this, to, answer](const journal_writer::outcome& what) {
        if (!what.made)
          return actor_.refuse(to, what.refusal, "the change could not be saved");
        answer();
      });
}

const cluster::log_placement* metadata_actor::admin_part::find(const reply_address& to,
                                                               const std::string& topic,
                                                               std::uint32_t partition) {
  const auto* known = actor_.contents_.topics.find(topic);
  const auto* placed =
      known == nullptr ? nullptr : actor_.contents_.places.find(known->id, partition);
  if (placed == nullptr)
    actor_.refuse(to, errc::topic_not_found, "topic or partition not found");
  return placed;
}

// The preferred leader comes first in a placement, and the present one hands over.
void metadata_actor::admin_part::transfer(const reply_address& to,
                                          const wire::leadership_transfer& asked) {
  const auto* placed = find(to, asked.topic, asked.partition);
  if (placed == nullptr)
    return;
  auto places = placed->replicas;
  const auto at = std::ranges::find(places, asked.node);
  if (at == places.end())
    return actor_.refuse(to, errc::invalid_request,
                         placed->on(asked.node) ? "the replica on that node is moving away"
                                                : "that node has no replica of this partition");
  std::rotate(places.begin(), at, std::next(at));
  change(to, actor_.contents_.places.plan_places(placed->log, std::move(places)), "",
         [asked] { return wire::encode(asked); });
}

void metadata_actor::admin_part::move(const reply_address& to,
                                      const wire::move_replicas_request& asked) {
  if (asked.topic == groups_name)
    return recover_group_logs(to, asked);
  const auto* placed = find(to, asked.topic, asked.partition);
  if (placed == nullptr)
    return;
  if (asked.restore)
    return restore_on(to, *placed, asked.replicas.front());
  const auto& places = actor_.contents_.places;
  const auto refuse = [&](node_id node, std::string_view why) {
    actor_.refuse(to, errc::invalid_request,
                  "node " + std::to_string(node.value) + std::string{why});
  };
  const auto is_open = [&](node_id node) { return placed->open_on(node); };
  if (!asked.lost.empty() && placed->replicas == asked.replicas &&
      std::ranges::none_of(asked.lost, is_open) && std::ranges::none_of(placed->leaving, is_open))
    return actor_.reply_json(to, wire::encode(health_.row_of(*placed))); // asked for again
  for (const auto node : asked.lost) {
    if (health_.is_up(node))
      return refuse(node, " is connected and votes: if its replica is lost, stop the node first");
    if (!placed->on(node))
      return refuse(node, " has no replica of this partition");
  }
  for (const auto node : asked.replicas)
    if (std::ranges::count(asked.lost, node) + std::ranges::count(placed->lost, node) > 0)
      return refuse(
          node,
          " lost its replica: it can get a new one after the partition has recovered without it");
  const auto& topic = *actor_.contents_.topics.find(asked.topic);
  const std::size_t copies = cluster::replication_factor(topic, *placed);
  const auto fewest = std::min(copies, cluster::active_nodes(places));
  // Else it would be refilled, or thinned out, within a second. After a loss that is welcome.
  const auto most = asked.lost.empty() ? copies : std::max(copies, placed->replicas.size());
  const bool resizes = asked.replicas.size() > most ||
                       (asked.lost.empty() && asked.replicas.size() < fewest) ||
                       (asked.resize && asked.replicas == placed->previous);
  if (resizes)
    if (const auto why = why_not_resized(places, topic, *placed, asked); !why.empty())
      return actor_.refuse(to, errc::invalid_request, why);
  // If no replica remains, a new one declines its election, and the log is restored on its node.
  const bool may_lose_all = places.formats() >= runtime::recovery_level;
  auto planned = places.plan_places(placed->log, asked.replicas,
                                    may_lose_all ? std::vector<node_id>{} : asked.lost);
  if (planned && resizes)
    cluster::resize_partition(topic, placed->replicas, std::get<cluster::log_placed>(*planned).row);
  if (planned && may_lose_all)
    std::ranges::copy_if(
        asked.lost, std::back_inserter(std::get<cluster::log_placed>(*planned).row.lost), is_open);
  change(to, std::move(planned),
         asked.lost.empty() || may_lose_all
             ? "one of these nodes is not in the cluster"
             : "one of these nodes is not in the cluster, or no replica would remain. In an "
               "unfinished upgrade, start the lost node with an empty data directory",
         [this, log = placed->log] {
           return wire::encode(health_.row_of(*actor_.contents_.places.find(log)));
         });
}

// The mark comes first, and has no effect on a replica that has files. The other replicas know the
// previous voters, with whose empty successors they could elect a second leader. So one placement
// removes them, and the next one adds them again.
void metadata_actor::admin_part::restore_on(const reply_address& to, cluster::log_placement row,
                                            node_id node) {
  if (row.lost.empty() || !row.open_on(node) ||
      actor_.contents_.places.formats() < runtime::recovery_level)
    return actor_.refuse(to, errc::invalid_request,
                         "the partition is not recovering from a declared loss on this node");
  const auto wanted = std::exchange(row.replicas, {node});
  row.created = row.replicas;
  row.leaving.clear();
  row.lost.clear();
  const auto ignore = [](const journal_writer::outcome&) {}; // The journal keeps the order.
  actor_.journal_.append(
      encode(cluster::remote::bucket_entry{cluster::remote::log_loss_kept{row.log}}), ignore);
  leader_.write(cluster::log_placed{row}, ignore);
  row = cluster::with_replicas(row, wanted);
  change(to, cluster::log_placed{row}, {},
         [this, row] { return wire::encode(health_.row_of(row)); });
}

// Every node has a replica of each log of consumer groups, so a loss concerns all of these logs.
// It is declared by removing the node from the table: see cluster::group_log_losses().
void metadata_actor::admin_part::recover_group_logs(const reply_address& to,
                                                    const wire::move_replicas_request& asked) {
  if (asked.partition >= actor_.group_logs())
    return actor_.refuse(to, errc::topic_not_found, "topic or partition not found");
  if (asked.lost.empty())
    return actor_.refuse(to, errc::invalid_request,
                         "every node has a replica of __groups: it cannot be moved, only recovered "
                         "with --lost");
  const auto answer = [this, number = asked.partition] {
    return wire::encode(health_.internal_row(group_log_at(number), groups_name, number));
  };
  if (health_.internal_row(group_log_at(asked.partition), groups_name, asked.partition).leader)
    return actor_.reply_json(to, answer()); // The log needs no recovery (any more).
  const auto& places = actor_.contents_.places;
  std::vector<cluster::topology_entry> removals;
  for (const auto node : asked.lost) {
    const auto* known = places.find(node);
    const auto id = std::to_string(node.value);
    if (known == nullptr && places.removed_nodes().contains(node))
      continue; // The request is repeated.
    if (known == nullptr)
      return actor_.refuse(to, errc::invalid_request, "the cluster has no node " + id);
    if (health_.row_of(*known).connected)
      return actor_.refuse(
          to, errc::invalid_request,
          "node " + id + " is connected and votes: if its replica is lost, stop the node first");
    if (known->state != cluster::node_state::draining)
      return actor_.refuse(to, errc::invalid_request,
                           "this removes node " + id + ", so drain it first: lnc cluster drain " +
                               id);
    const auto planned = places.plan_remove(node);
    if (!planned || leader_.reports().may_vote(node, std::array{meta_log}))
      return actor_.refuse(to, errc::forward_failed,
                           "node " + id +
                               " is not drained yet; if partitions wait for it, recover them "
                               "first: lnc cluster status names the commands");
    removals.push_back(*planned);
  }
  if (removals.empty())
    return actor_.reply_json(to, answer());
  // Rows of transactions may go back, so that a producer would use an epoch twice. The count comes
  // first, because the removals let a coordinator be elected.
  if (places.formats() >= runtime::transactions_level)
    removals.insert(removals.begin(),
                    cluster::group_logs_recovered{places.group_log_recoveries() + 1});
  for (const auto& each : std::span{removals}.first(removals.size() - 1))
    leader_.write(each, [](const journal_writer::outcome&) {}); // The journal keeps the order.
  change(to, removals.back(), {}, answer);
}

void metadata_actor::admin_part::describe(const control_request& request,
                                          const wire::describe_cluster_request& asked) {
  const auto& to = request.from;
  const auto visible = visible_names::in_cluster_lists(actor_.options_.access, request.who.get());
  const auto& tables = actor_.contents_;
  wire::cluster_description all;
  all.name = runtime::plain_value(options_.cluster_name);
  all.uuid = to_text(nodes_.notes()->cluster);
  all.leader = journal_.leader();
  all.current_term = journal_.current_term();
  const auto& health = health_.judged(visible.has_all_topics());
  all.findings = cluster::findings_for(
      health, [&](std::string_view id) { return visible.has_transaction(id); });
  all.journal = health_.internal_row(meta_log, meta_name, 0);
  for (const auto& [id, node] : tables.places.nodes()) {
    auto& row = all.nodes.emplace_back(health_.row_of(node));
    if (const auto answer = health.stops.find(id); answer != health.stops.end())
      row.stop = answer->second;
  }
  const auto* topic = asked.topic.empty() ? nullptr : tables.topics.find(asked.topic);
  if (!asked.topic.empty() && (topic == nullptr || !visible.has(topic->name)))
    return actor_.refuse(to, errc::topic_not_found, "topic not found");
  const auto& logs = tables.places.logs();
  for (auto at = asked.from ? logs.lower_bound(*asked.from) : logs.begin();
       asked.logs && at != logs.end(); ++at) {
    if (topic != nullptr && at->second.topic != topic->id)
      continue;
    if (const auto* of = tables.topics.find(at->second.topic); !visible.has(of ? of->name : ""))
      continue;
    if (all.logs.size() == wire::cluster_logs_max) {
      all.more = true;
      break;
    }
    all.logs.push_back(health_.row_of(at->second));
  }
  actor_.reply_json(to, wire::encode(all));
}

// -- how a topic is replicated ---------------------------------------------------------------

// False: nothing that concerns other nodes.
bool metadata_actor::admin_part::set_replication(const control_request& request,
                                                 const wire::topic_change_request& asked) {
  const auto& to = request.from;
  const auto* topic = actor_.contents_.topics.find(asked.name);
  if (topic == nullptr || (!asked.policy.replicas && asked.policy.mode != ack_mode::l2))
    return false;
  const auto nodes = cluster::replicas_possible(actor_.contents_.places);
  const auto needed = asked.policy.replicas.value_or(wire::voters_needed(topic->policy.replicas));
  if (needed > nodes) {
    actor_.refuse(to, errc::unsupported,
                  "this needs " + nodes_text(needed) + ", and the cluster has only " +
                      nodes_text(nodes) +
                      " that can host replicas: add nodes with lnc cluster add, or use "
                      "--replicas " +
                      std::to_string(std::max<std::size_t>(1, nodes)));
    return true;
  }
  const auto changed = [this, to, who = request.who](const cluster::topic& row) {
    actor_.tees_->grow_targets(who, row.id);
    if (unanswered_.size() >= unanswered_max)
      return actor_.refuse(to, errc::forward_failed,
                           "the topic is changed" + std::string{continues_text});
    unanswered_.push_back({to, row.id, actor_.clock_.steady_ns(), who});
    answer_changes();
  };
  actor_.set_policy(request, topic->id, asked, changed);
  return true;
}

// New replicas take long, so the client gets an answer at once. Leaders read a changed mode within
// moments, so the request waits.
void metadata_actor::admin_part::answer_changes() {
  const auto now_ns = actor_.clock_.steady_ns();
  std::erase_if(unanswered_, [&](const changed_topic& each) {
    const auto* topic = actor_.contents_.topics.find(each.topic);
    if (topic == nullptr || !journal_.leads()) {
      actor_.refuse(each.to, errc::forward_failed,
                    "the topic was deleted, or another node leads the cluster now; try again");
      return true;
    }
    std::vector<wire::cluster_log> logs;
    bool outdated = false;
    for (const auto& partition : actor_.logs_of(*topic)) {
      const auto* placed = actor_.contents_.places.find(partition.log);
      if (placed == nullptr)
        continue;
      const auto* report = leader_.reports().current(partition.log);
      outdated = outdated || report == nullptr || // it is from before the places changed
                 (report->mode && *report->mode != topic->policy.mode);
      if (report != nullptr)
        logs.push_back(health_.row_of(*placed));
    }
    if (const auto missing = missing_voters(logs); !missing.empty()) {
      actor_.refuse(each.to, errc::forward_failed,
                    "the topic is changed, and its new replicas are being completed: " + missing +
                        continues_text);
      return true;
    }
    if (outdated && now_ns - each.since_ns < reports_awaited_ns)
      return false;
    if (outdated)
      actor_.refuse(each.to, errc::forward_failed,
                    "the topic is changed, but the leader of a partition has not confirmed it yet" +
                        std::string{continues_text});
    else
      actor_.reply_json(each.to, wire::encode_topic(actor_.info_for(each.who.get(), *topic),
                                                    wire::topic_form::extended));
    return true;
  });
}

} // namespace lance::actors
