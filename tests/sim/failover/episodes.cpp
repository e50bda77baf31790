#include "tests/sim/failover/episodes.hpp"

#include <algorithm>
#include <numeric>

namespace lance::sim::failover {

namespace {

/// This is the rate at which all nodes together hand logs back, for each 2,000 logs.
constexpr std::size_t handovers_per_second = 96;

} // namespace

episodes::episodes(environment& shared, model_cluster& nodes, std::uint64_t seed,
                   std::uint64_t work_ns)
    : world_(shared), nodes_(nodes), story_(seed, 2), work_ns_(work_ns) {}

void episodes::begin() {
  // Logs are also created under the limit, which is the work of three failovers.
  if (story_.coin())
    nodes_.set_quota(world_.shape.quota_ns);
  recover(8 * s_in_ns + 2 * work_ns_);
  nodes_.set_quota(world_.shape.quota_ns);
}

void episodes::play_any() {
  struct episode {
    std::string_view name;
    void (episodes::*play)();
  };
  static constexpr episode all[] = {{"kill one", &episodes::play_kill},
                                    {"kill one", &episodes::play_kill},
                                    {"restart quickly", &episodes::restart_quickly},
                                    {"kill two", &episodes::kill_two},
                                    {"reset connections", &episodes::reset_connections},
                                    {"pause briefly", &episodes::pause_briefly},
                                    {"pause all", &episodes::pause_all},
                                    {"lose silently", &episodes::lose_silently},
                                    {"cut one link", &episodes::cut_one_link},
                                    {"delay links", &episodes::delay_links},
                                    {"flap links", &episodes::flap_links},
                                    {"hang a shard", &episodes::hang_shard},
                                    {"mix faults", &episodes::mix_faults},
                                    {"mix faults", &episodes::mix_faults},
                                    {"depose idle leaders", &episodes::depose_idle_leaders},
                                    {"fence a leader", &episodes::fence_leader},
                                    {"resign behind appends", &episodes::resign_behind_appends},
                                    {"resign without heirs", &episodes::resign_without_heirs},
                                    {"impair one", &episodes::impair_one},
                                    {"impair all", &episodes::impair_all}};
  nodes_.run_for(between_ms(0, 1000));
  if (world_.broken.any())
    return;
  const auto& chosen = story_.pick(all);
  world_.told.note(chosen.name, {});
  (this->*chosen.play)();
}

void episodes::end() {
  if (world_.broken.any())
    return;
  if (story_.below(6) == 0)
    lose_majority();
  else
    rest();
}

// -- questions -----------------------------------------------------------------------------------

bool episodes::all_are_new() const {
  return std::ranges::all_of(nodes_.machines, &machine::is_new);
}

episodes::node_set episodes::pick_nodes(std::size_t count) {
  node_set all(world_.shape.nodes);
  std::iota(all.begin(), all.end(), std::size_t{0});
  for (std::size_t at = 0; at < count; ++at)
    std::swap(all[at], all[story_.between(at, all.size() - 1)]);
  all.resize(count);
  return all;
}

std::vector<std::size_t> episodes::logs_led_by(const node_set& nodes) const {
  std::vector<std::size_t> found;
  for (std::size_t log = 0; log < world_.shape.logs; ++log)
    if (const auto leader = nodes_.leader_of(log); leader && std::ranges::count(nodes, *leader) > 0)
      found.push_back(log);
  return found;
}

bool episodes::has_majority_without(std::size_t log, const node_set& absent, bool only_new) const {
  const auto& voters = nodes_.book.logs[log].voters;
  const auto left = std::ranges::count_if(voters, [&](std::size_t node) {
    return std::ranges::count(absent, node) == 0 && (!only_new || nodes_.machines[node].is_new);
  });
  return 2 * static_cast<std::size_t>(left) > voters.size();
}

std::uint64_t episodes::between_ms(std::uint64_t least, std::uint64_t most) {
  return story_.between(least * ms_in_ns, most * ms_in_ns);
}

// -- demands -------------------------------------------------------------------------------------

// Older nodes keep their own timers, so only a majority of new nodes protects a leader.
void episodes::guard_all_but(const node_set& absent) {
  for (std::size_t log = 0; log < world_.shape.logs; ++log) {
    const auto leader = nodes_.leader_of(log);
    nodes_.book.logs[log].guarded = leader && nodes_.machines[*leader].is_new &&
                                    std::ranges::count(absent, *leader) == 0 &&
                                    has_majority_without(log, absent, true);
  }
}

void episodes::demand(std::string_view promise, std::uint64_t limit_ns,
                      const std::function<bool(std::size_t log)>& holds) {
  const auto began_ns = world_.now_ns();
  std::size_t log = 0;
  const auto all_hold = [&] {
    for (log = 0; log < world_.shape.logs && holds(log);)
      ++log;
    return log == world_.shape.logs;
  };
  if (nodes_.run_until(limit_ns + work_ns_, all_hold))
    world_.told.note(promise, {(world_.now_ns() - began_ns) / ms_in_ns});
  else if (!world_.broken.any())
    world_.broken.report(promise, "after " + std::to_string((limit_ns + work_ns_) / ms_in_ns) +
                                      " ms, " + nodes_.describe(log));
}

void episodes::demand_leaders_without(const node_set& absent, std::uint64_t limit_ns) {
  demand("each log with a majority gets a leader in time", limit_ns, [&](std::size_t log) {
    const auto leader = nodes_.leader_of(log);
    return !has_majority_without(log, absent) ||
           (leader && std::ranges::count(absent, *leader) == 0 &&
            nodes_.core_of(*leader, log)->settled());
  });
}

void episodes::demand_successor(std::size_t log, std::size_t former, std::uint64_t limit_ns) {
  demand("a leader that steps down is replaced in time", limit_ns, [&](std::size_t each) {
    return each != log || nodes_.leader_of(log).value_or(former) != former;
  });
}

void episodes::demand_calm(std::uint64_t limit_ns) {
  demand("a healthy cluster becomes calm", limit_ns, [this](std::size_t log) {
    const auto& voters = nodes_.book.logs[log].voters;
    return nodes_.is_calm(log) && std::ranges::all_of(voters, [&](std::size_t node) {
             return node == voters.front() || nodes_.net.connection(node, voters.front()) != 0;
           });
  });
}

// A follower trusts a new connection only after a heartbeat, and a connection that the fault has
// silenced may still time out. So the cluster must be calm twice.
void episodes::recover(std::uint64_t limit_ns) {
  if (world_.broken.any())
    return;
  nodes_.heal();
  demand_calm(limit_ns + work_ns_);
  nodes_.run_for(2 * defaults.election_ns);
  demand_calm(limit_ns);
  nodes_.net.links_must_live = false;
  nodes_.book.unguard_all();
  if (nodes_.may_be_impaired) { // The operator does not wait for the end of a verdict.
    for (std::size_t node = 0; node < world_.shape.nodes; ++node)
      nodes_.kill(node);
    nodes_.may_be_impaired = false;
    return recover(limit_ns + 2 * work_ns_);
  }
  if (story_.below(4) != 0 || !is_ample()) { // The limit is meant for evenly shared leaders.
    hand_logs_back();
    demand_calm(limit_ns);
  }
  demand_short_queues();
}

// Repeated messages would keep the mailboxes full although their cause has gone.
void episodes::demand_short_queues() {
  const auto most = 8 + world_.shape.logs / 10;
  if (!nodes_.run_until(defaults.election_ns + 4 * work_ns_,
                        [&] { return nodes_.longest_mailbox() <= most; }))
    world_.broken.report("the queues drain after a fault",
                         std::to_string(nodes_.longest_mailbox()) + " messages wait");
}

// Only the logs that are handed over may change their leaders.
void episodes::hand_logs_back() {
  const auto logs = world_.shape.logs;
  const auto pause_ns = is_ample() ? 0 : 2000 * s_in_ns / (handovers_per_second * logs);
  bool any = false;
  guard_all_but({});
  for (std::size_t log = 0; log < logs && !world_.broken.any(); ++log) {
    auto& entry = nodes_.book.logs[log];
    const auto leader = nodes_.leader_of(log);
    if (!leader || *leader == entry.voters.front())
      continue;
    any = true;
    entry.guarded = false;
    nodes_.shard_of(*leader, log).hand_back(log, entry.voters.front());
    nodes_.run_for(pause_ns);
  }
  if (any)
    nodes_.run_for(2 * defaults.election_ns + work_ns_ / 2);
  nodes_.book.unguard_all();
}

// -- the end of a history ------------------------------------------------------------------------

void episodes::rest() {
  world_.told.note("rest", {});
  nodes_.clients_write = nodes_.clients_ask = false;
  guard_all_but({});
  nodes_.run_for(defaults.election_ns + work_ns_ / 2);
  demand(
      "without clients all logs become committed and idle", 8 * s_in_ns, [this](std::size_t log) {
        if (!nodes_.is_calm(log))
          return false;
        const auto& leader = *nodes_.core_of(*nodes_.leader_of(log), log);
        return leader.idle() &&
               std::ranges::all_of(nodes_.book.logs[log].voters, [&](std::size_t node) {
                 // An empty log has no control batch, so a follower may keep an uncommitted tail.
                 return nodes_.core_of(node, log)->log().committed_end == leader.log().terms.end();
               });
      });
}

// The operator gives the nodes up, as `lnc node remove --lost` does.
void episodes::lose_majority() {
  const auto lost = pick_nodes(world_.shape.nodes / 2 + 1);
  world_.told.note("lose a majority", {});
  for (const auto node : lost)
    nodes_.kill(node);
  nodes_.run_for(between_ms(0, 4000));
  for (std::size_t log = 0; log < world_.shape.logs; ++log) {
    auto& entry = nodes_.book.logs[log];
    cluster::group_losses losses;
    for (const auto node : entry.voters)
      (nodes_.machines[node].alive() ? losses.left : losses.lost).push_back(id_of_node(node));
    std::ranges::sort(losses.left);
    entry.has_losses = !losses.left.empty() && !has_majority_without(log, lost);
    if (!entry.has_losses)
      continue;
    world_.count(counted::lost_majority);
    for (const auto node : losses.left)
      nodes_.shard_of(index_of(node), log).post(log, [losses](model_replica& replica) {
        replica.set_losses(losses);
      });
  }
  demand("a log goes on without a lost majority", 12 * s_in_ns + work_ns_, [&](std::size_t log) {
    if (!nodes_.book.logs[log].has_losses)
      return true;
    const auto leader = nodes_.leader_of(log);
    const auto* core = leader ? nodes_.core_of(*leader, log) : nullptr;
    return core != nullptr && core->settled() &&
           core->members().voters.size() < world_.shape.replicas;
  });
}

} // namespace lance::sim::failover
