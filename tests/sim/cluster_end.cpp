// How a history ends: everything heals, and must come right.
#include <algorithm>

#include "tests/sim/cluster_history.hpp"

namespace lance::sim {

using namespace cluster;

namespace {

// Who was away for long reads a few batches at a time.
constexpr std::uint64_t catch_up_ns = 8 * ms_in_ns;

} // namespace

cluster_node* cluster_history::leader_of(std::size_t log) {
  cluster_node* found = nullptr;
  for (auto& node : nodes_) {
    if (!node.runs(log) || node.logs[log].member->core().now() != role::leader)
      continue;
    const auto term_of = [&](const cluster_node& one) {
      return one.logs[log].member->core().current_term();
    };
    if (found == nullptr || term_of(node) > term_of(*found))
      found = &node;
  }
  return found;
}

// Returns what a lost message may cost where links vouch for nodes: a member trusts a link for an
// idle heartbeat, and waits up to four times late_ns() for an answer before it asks again.
std::uint64_t cluster_history::net_ns() const noexcept {
  return has_links_ ? options_.idle_heartbeat_ns + 4 * options_.late_ns() : 0;
}

// Waits one step. Where links vouch for nodes, more steps follow while a log is not well, for
// net_ns() of the slowest clock.
void cluster_history::wait_until(std::uint64_t step_ns,
                                 const std::function<bool(std::size_t)>& is_well) {
  const auto end_ns = loop_.now_ns() + step_ns + 2 * net_ns();
  for (bool all_well = false; !all_well && !broken_.any() && loop_.now_ns() < end_ns;) {
    run_until(loop_.now_ns() + step_ns, [] { return false; });
    all_well = true;
    for (std::size_t log = 0; log < logs_.size() && !broken_.any(); ++log)
      all_well = all_well && is_well(log);
  }
}

// Everything heals: each log has a leader, takes batches, and is the same everywhere.
void cluster_history::end_well() {
  if (broken_.any())
    return;
  quiet_ = true;
  world_.faults = false;
  for (auto& each : logs_) // Retention by age would go on appending batches.
    each.policy = {};
  network_->heal();
  network_->loss = network_->repeat = 0;
  network_->delay_ns = 500 * us_in_ns;
  told_.note("quiet", {});
  for (auto& node : nodes_) {
    node.slow_until = 0;
    if (node.machine) {
      node.machine->disk_level = storage::disk_level::ok;
      node.machine->disk.rates = {};
      node.machine->disk.capacity = ~std::uint64_t{0};
    }
    // Operators finish upgrades and lift fences, and a process that could not write votes goes.
    if (node.alive && (node.machine || node.build != newest_build_))
      crash(node);
    node.build = newest_build_;
    if (!node.alive)
      start(node);
    node.die_in.reset();
    for (std::size_t log = 0; log < logs_.size(); ++log)
      act(node, log, [&](sim_member& member, moment at) { member.set_fit(at, true); });
  }
  // Twenty election times are enough for any clock and any split vote.
  wait_until(20 * options_.election_ns,
             [this](std::size_t log) { return leader_of(log) != nullptr; });
  for (std::size_t log = 0; log < logs_.size() && !broken_.any(); ++log) {
    auto* leader = leader_of(log);
    if (leader == nullptr)
      return logs_[log].promises->report("a healthy cluster has a leader", node_id{}, "has none");
    const auto before = logs_[log].promises->committed();
    // The logs share the clients, and nothing is committed before a majority has what the leader
    // took, which after a long history of crashes may be most of its log.
    run_until(loop_.now_ns() + logs_.size() * s_in_ns + 2 * net_ns() +
                  behind(log, leader->logs[log].member->disk.end()) * catch_up_ns,
              [&] { return logs_[log].promises->committed() > before + 3; });
    if (!broken_.any() && logs_[log].promises->committed() <= before + 3)
      return logs_[log].promises->report("a healthy cluster goes on", leader->id,
                                         "commits nothing: " + describe(log));
  }
  clients_stopped_ = true;
  std::uint64_t most_behind = 0;
  for (std::size_t log = 0; log < logs_.size(); ++log)
    if (const auto* leader = leader_of(log))
      most_behind = std::max(most_behind, behind(log, leader->logs[log].member->disk.end()));
  wait_until(20 * options_.election_ns + most_behind * catch_up_ns, [this](std::size_t log) {
    const auto* leader = leader_of(log);
    return leader != nullptr && logs_[log].promises->converged(*leader->logs[log].member);
  });
  for (std::size_t log = 0; log < logs_.size() && !broken_.any(); ++log) {
    auto* leader = leader_of(log);
    auto& promises = *logs_[log].promises;
    if (leader == nullptr || !promises.converged(*leader->logs[log].member))
      return promises.report("a healthy cluster has one log",
                             leader == nullptr ? node_id{} : leader->id, describe(log));
    promises.judge_end(*leader->logs[log].member);
    for (auto& node : nodes_)
      if (journal_ && log == 0 && leader->logs[0].member->core().members().has(node.id))
        journal_->judge_end(node.at, *node.logs[0].member);
    if (how_.disks)
      judge_files(log, *leader);
  }
}

// Batches that the last of the members lacks up to `end`.
std::uint64_t cluster_history::behind(std::size_t log, batch_number end) const {
  std::uint64_t most = 0;
  for (const auto& node : nodes_)
    most = std::max(most, end.value - std::min(end, node.logs[log].member->disk.end()).value);
  return most;
}

// Where everybody stands, for whoever has to find out why that is not the same place.
std::string cluster_history::describe(std::size_t log) const {
  std::string text = "members:";
  for (const auto& node : nodes_) {
    const auto& member = *node.logs[log].member;
    text += " node " + std::to_string(node.id.value);
    if (!node.runs(log)) {
      text += node.alive ? " has not opened the log;" : " is dead;";
      continue;
    }
    const auto& core = member.core();
    text += core.now() == role::leader ? " leads" : " follows";
    text += " in term " + std::to_string(core.current_term().value) + ", has [" +
            std::to_string(member.disk.start.value) + ", " +
            std::to_string(member.disk.end().value) + "), durable to " +
            std::to_string(member.disk.durable_end.value) + ", committed to " +
            std::to_string(core.log().committed_end.value);
    if (!member.settled())
      text += ", busy";
    for (const auto& view : core.followers())
      text += ", feeds " + std::to_string(view.node.value) + " (" +
              std::to_string(static_cast<int>(view.how)) + ") from " +
              std::to_string(view.next.value) + (view.fetching ? " fetching" : "");
    text += ";";
  }
  return text;
}

// The files of all members, as far as they have them, are the leader's.
void cluster_history::judge_files(std::size_t log, const cluster_node& leader) {
  const auto theirs = leader.logs[log].real->segments();
  for (auto& node : nodes_) {
    if (!leader.logs[log].member->core().members().has(node.id))
      continue;
    for (const auto& [first, bytes] : node.logs[log].real->segments()) {
      const auto other = theirs.find(first);
      if (other == theirs.end() && !theirs.empty() && first < theirs.begin()->first)
        continue; // retention has been there
      if (other == theirs.end() || other->second != bytes)
        return logs_[log].promises->report("byte-identical", node.id,
                                           "segment " + std::to_string(first) + " differs");
    }
  }
}

} // namespace lance::sim
