#include "cluster/metadata/leader_duties.hpp"

#include <algorithm>
#include <utility>

#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/replication_factor.hpp"
#include "runtime/log.hpp"

namespace lance::cluster {

namespace {

/// To look at every log takes long where there are many.
constexpr unsigned ticks_between_repairs = 10;
/// So many entries of a repair are committed together. One commit for each would keep a node with
/// thousands of partitions out for minutes.
constexpr std::size_t repairs_at_once = 256;

// Fewer replicas than wanted, or more; or a partition that no node could take before.
std::optional<topology_entry> log_to_complete(const duty_facts& now, const topic& row) {
  auto entry = log_to_place(now.places, row, now.away);
  return entry ? entry : log_to_refill(now.places, row, now.away);
}

} // namespace

void leader_duties::begin(const metadata& topics) {
  end();
  to_place_.push_back(default_topic_id);
  for (const auto& [id, row] : topics.topics())
    to_place_.push_back(id);
}

void leader_duties::end() {
  to_place_.clear();
  reports_.clear();
  paused_.clear();
}

void leader_duties::altered(log_id log, const wire::retention& kept, std::uint64_t now_ns) {
  const auto* known = reports_.last(log);
  deletions_.altered(log, kept, known == nullptr ? batch_number{} : known->facts.drop_before,
                     now_ns);
}

void leader_duties::placed(log_id log, bool deleted) {
  reports_.placed(log, deleted);
  if (deleted)
    deletions_.forget(log);
}

void leader_duties::tick(const greeted_nodes& greeted) noexcept {
  repairs_due_ = repairs_due_ || ++ticks_since_repairs_ >= ticks_between_repairs ||
                 reports_.any_damaged() || !greeted.strangers().empty();
}

std::vector<topology_entry> leader_duties::next(const duty_facts& now, greeted_nodes& greeted) {
  const auto& places = now.places;
  if (auto entry = node_to_admit(now, greeted))
    return {std::move(*entry)};
  const bool all_known =
      !places.logs().empty() ||
      std::ranges::all_of(now.founders, [&](node_id node) { return places.find(node) != nullptr; });
  if (all_known && places.formats() < now.formats)
    return {places.plan_formats(now.formats).value()};
  while (all_known && !to_place_.empty()) {
    const auto* topic = now.topics.find(to_place_.front());
    if (topic != nullptr)
      if (auto entries = logs_to_place(places, *topic, now.away, now.self); !entries.empty())
        return entries;
    to_place_.pop_front();
  }
  if (!repairs_due_)
    return {};
  auto entries = now.alone ? std::vector<topology_entry>{} : repair(now, greeted);
  repairs_due_ = !entries.empty();
  ticks_since_repairs_ = 0;
  return entries;
}

// A removed node stays out while an internal log may still count on its previous votes.
std::optional<topology_entry> leader_duties::node_to_admit(const duty_facts& now,
                                                           const greeted_nodes& greeted) const {
  auto rows = greeted.rows();
  std::erase_if(rows, [&](const node_row& row) {
    return row.id != now.self && now.places.removed_nodes().contains(row.id) &&
           reports_.may_vote(row.id, now.internal);
  });
  return node_to_keep(now.places, rows);
}

std::vector<topology_entry> leader_duties::repair(const duty_facts& now, greeted_nodes& greeted) {
  paused_.forget_ended(now.places);
  if (auto entries = take_reported(now); !entries.empty())
    return entries;
  raise_ = topic_to_raise(now.topics, now.places);
  greeted.look_at(now.places); // another node may have led meanwhile
  if (auto entries = replace_wiped(now, greeted); !entries.empty())
    return entries;
  if (auto entry = replace_damaged(now))
    return {std::move(*entry)};
  // A drain must not give a paused log back to the node that still has the corrupted replica.
  if (auto entry = log_to_move(now.places, now.away);
      entry && !paused_.has(std::get<log_placed>(*entry).row.log))
    return {std::move(*entry)};
  if (now.places.logs().empty())
    return {}; // the cluster is being formed
  if (auto entries = logs_to_spread(now.topics, now.places, repairs_at_once, now.away);
      !entries.empty())
    return entries;
  if (auto entry = log_to_complete(now, now.topics.default_topic()))
    return {std::move(*entry)};
  for (const auto& [id, row] : now.topics.topics())
    if (auto entry = log_to_complete(now, row))
      return {std::move(*entry)};
  return {};
}

// What the leaders of logs have done, or ask for: replicas that have left, and batches to delete.
// Each log gets one entry at most, and a second one that resumes its move.
std::vector<topology_entry> leader_duties::take_reported(const duty_facts& now) {
  std::vector<topology_entry> entries;
  for (const auto& [log, report] : reports_.rows()) {
    if (entries.size() >= repairs_at_once)
      break;
    if (report.outdated)
      continue;
    const auto& facts = report.facts;
    const auto* placed = now.places.find(log);
    if (placed != nullptr)
      if (auto entry = factor_to_settle(now.topics, *placed, facts.voters)) {
        entries.push_back(std::move(*entry));
        continue;
      }
    if (placed != nullptr && !placed->leaving.empty())
      if (auto entry = now.places.plan_left(log, {facts.voters, facts.learners})) {
        auto resumed = paused_.resume(now.places, std::get<log_placed>(*entry).row, facts.voters);
        entries.push_back(std::move(*entry));
        if (resumed)
          entries.push_back(std::move(*resumed));
        continue;
      }
    if (facts.drop_before > now.places.start_of(log) &&
        (now.disk_full ||
         deletions_.allows(log, facts.current_term, facts.drop_before, now.now_ns)))
      if (auto entry = now.places.plan_start(log, facts.drop_before))
        entries.push_back(std::move(*entry));
  }
  return entries;
}

// A node that returned with an empty directory has forgotten its votes. It joins again when no
// Raft group counts on them any more.
std::vector<topology_entry> leader_duties::replace_wiped(const duty_facts& now,
                                                         greeted_nodes& greeted) const {
  for (const auto& [node, row] : greeted.strangers()) {
    const auto* known = now.places.find(node);
    if (known != nullptr && known->state == node_state::draining)
      if (auto entries = replicas_to_give_up(now.places, node, repairs_at_once, now.away);
          !entries.empty())
        return entries;
    if (auto entry = node_to_give_up(now.places, node, now.away)) {
      if (std::holds_alternative<node_removed>(*entry) && reports_.may_vote(node, now.internal))
        continue;
      return {std::move(*entry)};
    }
    if (known != nullptr || reports_.may_have(node, now.internal))
      continue;
    greeted.begin_anew(node);
    if (auto entry = node_to_admit(now, greeted))
      return {std::move(*entry)};
    break; // The list of strangers has changed.
  }
  return {};
}

std::optional<topology_entry> leader_duties::replace_damaged(const duty_facts& now) {
  for (const auto& [log, node, certain] : reports_.damaged(now.now_ns)) {
    const auto* known = reports_.current(log);
    if (known == nullptr || !certain)
      continue;
    auto intact = known->voters;
    for (const auto each : reports_.damaged_on(log))
      std::erase(intact, each);
    for (const auto& lag : known->lag)
      if (lag.evicted)
        std::erase(intact, lag.node);
    for (const auto each : now.away)
      std::erase(intact, each);
    auto entry = copy_to_replace(now.places, log, node, intact, now.away);
    if (const auto* placed = now.places.find(log); !entry && placed != nullptr)
      entry = paused_.pause(*placed, node, *reports_.last(log), intact);
    if (entry) {
      runtime::log(
          runtime::log_level::warning, "damaged_replica_replaced",
          {{"log", log.value},
           {"node", node.value},
           {"meaning",
            "the partition continues without this replica, which is rebuilt from the others"}});
      return entry;
    }
  }
  return std::nullopt;
}

} // namespace lance::cluster
