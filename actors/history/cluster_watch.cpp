#include "actors/history/cluster_watch.hpp"

#include <algorithm>
#include <utility>

#include "actors/history/differences.hpp"

namespace lance::actors::history {

void cluster_watch::completed(const journal_contents& tables) {
  const std::scoped_lock lock{guard_};
  topics_.clear();
  logs_.clear();
  put(tables.topics.default_topic(), false);
  for (const auto& [id, row] : tables.topics.topics())
    put(row, false);
  for (const auto& [log, placed] : tables.places.logs())
    logs_.emplace(log, log_row{placed.topic, placed.partition});
  members_ = tables.places.nodes();
  rights_ = tables.rights;
  formats_ = tables.places.formats();
}

void cluster_watch::put(const cluster::topic& row, bool created) {
  topics_[row.id] = {row.name, key_of(row.name), row.policy};
  logs_.emplace(cluster::log_of(row.id), log_row{row.id, 0, created});
}

void cluster_watch::applied(const journal_contents& tables, const applied_entry& what,
                            bool recent) {
  const std::scoped_lock lock{guard_};
  const auto note = [&](changes found, requested_change asked) {
    if (!recent || found.empty())
      return;
    const auto by = authors_ ? authors_(asked, found.front().topic) : std::string{};
    for (auto& each : found) {
      each.by = by;
      kept_.note(std::move(each));
    }
  };
  if (what.topic) {
    const auto asked = what.topic->kind == cluster::change_kind::deleted
                           ? requested_change::topic_deletion
                       : topics_.contains(what.topic->row.id) ? requested_change::topic_settings
                                                              : requested_change::topic_creation;
    note(apply_topic(*what.topic, recent), asked);
  }
  for (const auto log : what.logs)
    if (const auto* placed = tables.places.find(log))
      logs_.emplace(log, log_row{placed->topic, placed->partition, recent});
  if (what.rights)
    note(access_changes(std::exchange(rights_, tables.rights), tables.rights),
         requested_change::access);
  if (what.nodes)
    note(member_changes(std::exchange(members_, tables.places.nodes()), tables.places.nodes()),
         requested_change::members);
  if (std::exchange(formats_, tables.places.formats()) != tables.places.formats())
    note({{change_kind::version, change_scope::nodes,
           "The cluster began to write format level " + std::to_string(formats_)}},
         requested_change::formats);
}

changes cluster_watch::apply_topic(const cluster::metadata_change& what, bool recent) {
  const auto& row = what.row;
  const auto topic_was = [&](const std::string& text) -> changes {
    return {{change_kind::setting, change_scope::topic, "Topic " + row.name + " was " + text,
             row.name}};
  };
  if (what.kind == cluster::change_kind::none)
    return {};
  if (what.kind == cluster::change_kind::deleted) {
    topics_.erase(row.id);
    return topic_was("deleted");
  }
  if (const auto known = topics_.find(row.id); known != topics_.end())
    return policy_changes(row.name, std::exchange(known->second.policy, row.policy), row.policy);
  put(row, recent);
  return topic_was("created with " + partition_count(row.policy.partitions));
}

void cluster_watch::tick(const leader_map& leaders, std::span<const peer> peers) {
  const std::scoped_lock lock{guard_};
  const auto now_ms = kept_.steady_ms();
  if (const auto interval_ms = now_ms - std::exchange(ticked_ms_, now_ms).value_or(now_ms);
      interval_ms >= freeze_ms)
    kept_.note({change_kind::node, change_scope::nodes,
                node_title(kept_.self()) + std::string{freeze_words} +
                    std::to_string(interval_ms / 1000) + " s"});
  std::erase_if(peers_, [&](const auto& each) {
    return !std::ranges::contains(peers, each.first, &peer::id);
  });
  const auto connected = std::ranges::count(peers, true, &peer::connected);
  for (const auto& each : peers)
    note_peer(each, 2 * connected >= std::ssize(peers));
  if (std::exchange(leaders_edition_, leaders.edition()) != leaders.edition())
    note_leaders(leaders);
}

// A node without a majority may itself be the one that is cut off, so it speaks only for itself.
void cluster_watch::note_peer(const peer& now, bool in_majority) {
  auto& known = peers_[now.id];
  const auto note = [this](std::string text) {
    kept_.note({change_kind::node, change_scope::nodes, std::move(text)});
  };
  if (known.connected && !now.connected) {
    known.lost = in_majority;
    note(in_majority ? node_title(now.id) + " went offline"
                     : node_title(kept_.self()) + " lost its connection to node " +
                           std::to_string(now.id.value));
  }
  if (now.connected && std::exchange(known.lost, false))
    note(node_title(now.id) + " is online again");
  known.connected = now.connected;
  if (!now.condition)
    return;
  const auto before =
      std::exchange(known.version, version_text(now.condition->version, now.condition->commit));
  if (!before.empty() && before != known.version)
    kept_.note(version_change(now.id, before, known.version));
}

// Only the new leader notes a change. Other nodes would group the partitions differently.
// The node that was asked for a transfer notes it too, because no other knows the author.
void cluster_watch::note_leaders(const leader_map& leaders) {
  constexpr std::size_t named_topics_max = 5;
  const auto head_of = [](node_id leader, node_id previous) {
    return node_title(leader) + " replaced node " + std::to_string(previous.value) +
           " as the leader of ";
  };
  std::map<node_id, std::map<std::string, std::vector<std::uint32_t>>> taken;
  for (auto& [log, row] : logs_) {
    const auto* report = leaders.report_of(log);
    if (report == nullptr || !report->leads())
      continue;
    const auto before = std::exchange(row.leader, report->leader);
    if (!before || before == row.leader || row.topic == cluster::default_topic_id ||
        !topics_.contains(row.topic))
      continue;
    const auto& name = topics_.at(row.topic).name;
    const auto by = authors_ ? authors_(requested_change::leadership,
                                        leadership_subject(name, row.partition, report->leader))
                             : std::string{};
    if (!by.empty())
      kept_.note({.kind = change_kind::leader,
                  .scope = change_scope::topic,
                  .text = head_of(report->leader, *before) + "partition " +
                          std::to_string(row.partition) + " of " + name,
                  .topic = name,
                  .by = by});
    else if (row.leader == kept_.self())
      taken[*before][name].push_back(row.partition);
  }
  for (const auto& [previous, topics] : taken) {
    const auto head = head_of(kept_.self(), previous);
    std::size_t total = 0;
    for (const auto& [name, partitions] : topics) {
      total += partitions.size();
      const auto which = partitions.size() == 1 ? "partition " + std::to_string(partitions[0])
                                                : partition_count(partitions.size());
      if (topics.size() <= named_topics_max)
        kept_.note({change_kind::leader, change_scope::topic, head + which + " of " + name, name});
    }
    if (topics.size() > named_topics_max)
      kept_.note(
          {change_kind::leader, change_scope::nodes,
           head + partition_count(total) + " of " + std::to_string(topics.size()) + " topics"});
  }
}

std::vector<watched_log> cluster_watch::take_logs() {
  const std::scoped_lock lock{guard_};
  std::vector<watched_log> all;
  all.reserve(logs_.size());
  for (auto at = logs_.begin(); at != logs_.end();)
    if (const auto topic = topics_.find(at->second.topic); topic == topics_.end()) {
      at = logs_.erase(at);
    } else {
      all.push_back({at->first, topic->second.key, std::exchange(at->second.created, false)});
      ++at;
    }
  return all;
}

std::vector<node_id> cluster_watch::peers(bool connected) const {
  const std::scoped_lock lock{guard_};
  std::vector<node_id> found;
  for (const auto& [id, row] : peers_)
    if (row.connected == connected)
      found.push_back(id);
  return found;
}

cluster_watch::place cluster_watch::own_place() const {
  const std::scoped_lock lock{guard_};
  place found{.alone = peers_.empty()};
  if (const auto own = members_.find(kept_.self()); !found.alone && own != members_.end())
    found.address = own->second.client;
  for (const auto& [id, row] : members_)
    if (id != kept_.self() && row.client == found.address)
      found.same_address = id;
  for (const auto& [log, row] : logs_)
    if ((found.alone || row.leader == kept_.self()) && row.topic != cluster::default_topic_id &&
        topics_.contains(row.topic))
      ++found.leads;
  return found;
}

void cluster_watch::each_topic(
    const span& values, const std::function<void(const std::string&, const point&)>& visit) const {
  const std::scoped_lock lock{guard_};
  for (const auto& [id, row] : topics_)
    if (const auto* found = values.find(row.key))
      visit(row.name, *found);
}

} // namespace lance::actors::history
