#include "tests/sim/failover/ledger.hpp"

#include <algorithm>
#include <utility>

namespace lance::sim::failover {

using namespace cluster;

ledger::ledger(environment& shared)
    : logs(shared.shape.logs), world_(shared), watches_(shared.shape.logs * shared.shape.nodes) {
  for (std::size_t log = 0; log < logs.size(); ++log)
    for (std::size_t place = 0; place < shared.shape.replicas; ++place)
      logs[log].voters.push_back((log + place) % shared.shape.nodes);
}

void ledger::unguard_all() {
  for (auto& each : logs)
    each.guarded = false;
}

void ledger::judge(std::size_t node, const node_links* links, const model_replica& who,
                   const raft_output& out) {
  if (out.changed)
    judge_role(node, who);
  const auto& core = who.core();
  auto& watch = watch_of(node, who.log());
  auto& committed_end = logs[who.log()].committed_end;
  committed_end = std::max(committed_end, core.log().committed_end);
  const bool campaigns = std::ranges::any_of(out.send, [](const message& each) {
    const auto* asked = std::get_if<vote_request>(&each.body);
    return asked != nullptr && asked->pre && each.in_term != term{};
  });
  watch.campaigns = core.leader() ? 0 : watch.campaigns + (campaigns ? 1 : 0);
  if (watch.campaigns >= futile_campaigns)
    for (const auto voter : logs[who.log()].voters)
      watch_of(voter, who.log()).resigned_ns.reset();
  judge_evidence(node, who);
  if (links == nullptr)
    return;
  if (core.leader())
    watch.resigned_ns.reset();
  if (core.now() == role::leader) {
    const auto& log = core.log();
    const bool begins_to_wait = watch.committed_end == watch.end && log.terms.end() > watch.end;
    if (out.changed || begins_to_wait || log.committed_end > watch.committed_end)
      watch.waits_since_ns = world_.now_ns();
    watch.end = log.terms.end();
    watch.committed_end = log.committed_end;
  }
  if (out.acks && !out.changed)
    judge_acks(node, who, *out.acks);
  if (campaigns)
    judge_campaign(node, *links, who);
}

void ledger::judge_role(std::size_t node, const model_replica& who) {
  const auto& core = who.core();
  auto& entry = logs[who.log()];
  auto& watch = watch_of(node, who.log());
  world_.told.note("role", {node + 1, who.log() + 1, core.current_term().value,
                            static_cast<std::uint64_t>(core.now())});
  if (std::exchange(watch.leads, core.now() == role::leader)) {
    if (core.stepped_down_by() == step_down_cause::resigned) {
      watch.resigned_ns = world_.now_ns();
      world_.count(counted::resignation);
    }
    if (entry.guarded && entry.leader == node)
      world_.report("a leader with links to a majority stays", node, who.log(),
                    "steps down for cause " +
                        std::to_string(static_cast<int>(core.stepped_down_by())));
  }
  if (!watch.leads)
    return;
  world_.count(counted::election);
  if (!entry.won_ns.emplace(core.current_term(), world_.now_ns()).second)
    world_.report("one leader per term", node, who.log(), "wins a term that had a leader");
  if (entry.guarded)
    world_.report("a leader with links to a majority stays", node, who.log(), "replaces it");
  if (core.current_term() > entry.in_term) {
    entry.leader = node;
    entry.in_term = core.current_term();
  }
}

void ledger::judge_acks(std::size_t node, const model_replica& who, const ack_points& acks) {
  const auto& log = who.core().log();
  if (log.durable_end <= log.committed_end || logs[who.log()].has_losses)
    return;
  const auto waited_ns = world_.now_ns() - watch_of(node, who.log()).waits_since_ns;
  if (acks.l1_end <= log.committed_end)
    world_.count(counted::withheld_ack);
  else if (waited_ns > defaults.election_ns)
    world_.report("L1 needs the answers of a majority", node, who.log(),
                  "acknowledges after " + std::to_string(waited_ns / ms_in_ns) +
                      " ms without a commit");
  else if (const auto next_ns = succeeded_ns(who);
           next_ns && world_.now_ns() > *next_ns + defaults.election_ns)
    world_.report("a deposed leader stops acknowledging at L1", node, who.log(),
                  "acknowledges " + std::to_string((world_.now_ns() - *next_ns) / ms_in_ns) +
                      " ms after the next election");
}

std::optional<std::uint64_t> ledger::succeeded_ns(const model_replica& who) const {
  const auto& won_ns = logs[who.log()].won_ns;
  const auto next = won_ns.upper_bound(who.core().current_term());
  return next != won_ns.end() ? std::optional{next->second} : std::nullopt;
}

void ledger::judge_evidence(std::size_t node, const model_replica& who) {
  if (const auto next_ns = succeeded_ns(who);
      next_ns && !logs[who.log()].has_losses && who.core().led_at(*next_ns + 1))
    world_.report("a deposed leader tells no end of the log", node, who.log(),
                  "has a confirmation from after the next election");
}

void ledger::judge_campaign(std::size_t node, const node_links& links, const model_replica& who) {
  const auto& entry = logs[who.log()];
  const auto linked = std::ranges::count_if(entry.voters, [&](std::size_t voter) {
    return voter == node || links.is_up(id_of_node(voter));
  });
  if (!entry.has_losses && 2 * static_cast<std::size_t>(linked) <= entry.voters.size())
    world_.report("a hopeless campaign takes no turn", node, who.log(),
                  "asks for votes without links to a majority");
  const auto resigned_ns = watch_of(node, who.log()).resigned_ns;
  const bool others_can_win = 2 * static_cast<std::size_t>(linked - 1) > entry.voters.size();
  if (resigned_ns && others_can_win && world_.now_ns() < *resigned_ns + defaults.abstain_ns)
    world_.report("a leader that has resigned abstains", node, who.log(),
                  "campaigns after " + std::to_string((world_.now_ns() - *resigned_ns) / ms_in_ns) +
                      " ms");
}

// A successor extends all sessions by more than an election timeout.
void ledger::judge_renewal(std::size_t node, const model_replica& who, std::uint64_t arrived_ns) {
  world_.count(counted::renewal);
  if (const auto next_ns = succeeded_ns(who);
      next_ns && arrived_ns > *next_ns + defaults.election_ns)
    world_.report("a former coordinator stops renewing sessions", node, who.log(),
                  "renews one " + std::to_string((arrived_ns - *next_ns) / ms_in_ns) +
                      " ms after the next election");
}

void ledger::judge_fetch(std::size_t node, const model_replica& who, batch_number start) {
  if (start > who.core().log().committed_end && !logs[who.log()].has_losses)
    world_.report("a committed position is never out of range", node, who.log(),
                  "refuses batch " + std::to_string(start.value));
}

void ledger::judge_sent(const message& what, bool to_new_node) {
  heartbeats += std::holds_alternative<beat>(what.body) ? 1 : 0;
  const bool asks = std::holds_alternative<vote_request>(what.body);
  if (asks && what.in_term != term{})
    ++vote_requests;
  if (!to_new_node && (is_resignation(what) || what.in_term == term{}) &&
      !std::holds_alternative<vote_reply>(what.body))
    world_.report("an older node gets only what it can read", index_of(what.from),
                  index_of(what.log), "sends it a message of level 5");
}

} // namespace lance::sim::failover
