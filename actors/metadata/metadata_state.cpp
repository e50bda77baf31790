#include "actors/metadata/metadata_state.hpp"

#include <algorithm>
#include <utility>

#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

constexpr log_id default_log = cluster::log_of(cluster::default_topic_id);

} // namespace

metadata_actor::state_part::state_part(metadata_actor& actor,
                                       const cluster::journal_progress& journal, node_part& nodes)
    : actor_(actor), self_(actor.options_.member.self.id), journal_(journal), nodes_(nodes),
      watch_(journal, self_, actor.options_.member.alone, actor.options_.member.election_ns,
             actor.clock_.steady_ns()),
      relay_(self_) {}

// -- the tables ------------------------------------------------------------------------------

void metadata_actor::state_part::tick() {
  watch_.tick(actor_.clock_.steady_ns());
  if (const auto cookie = watch_.begin_round(actor_.contents_.places.nodes().size()))
    actor_.send(actor_.routes_.storage[actor_.shard_of(meta_log)],
                confirm_leadership{meta_log, *cookie});
  carry_out(relay_.tick(actor_.clock_.steady_ns()));
  if (journal_.leads() && journal_.position() != announced_end_)
    announce({});
  judge_tables();
}

void metadata_actor::state_part::confirmed(const leadership_confirmed& what) {
  watch_.round_ended(what.cookie, what.leads);
  judge_tables();
}

void metadata_actor::state_part::judge_tables() {
  using leader_link = tables_watch::leader_link;
  if (journal_.leads() && journal_.current_term() != announced_term_)
    announce({});
  const auto leader = journal_.leader();
  const auto link = leader && reports_leaders(*leader)    ? leader_link::announces
                    : leader && nodes_.connected(*leader) ? leader_link::silent
                                                          : leader_link::none;
  const auto before = watch_.lease();
  const auto& lease = watch_.judge(link, actor_.clock_.steady_ns());
  if (lease == before)
    return;
  if (lease.granted != before.granted)
    tell_nodes(); // A network must know the nodes before it answers from its tables.
  actor_.send(actor_.routes_.groups, lease);
  for (const auto& network : actor_.routes_.networks)
    actor_.send(network, lease);
  for (const auto& shard : actor_.routes_.ingestion)
    actor_.send(shard, lease);
}

tables_status metadata_actor::state_part::tables() const {
  return watch_.lease().status(actor_.clock_.steady_ns());
}

// -- leaders and replicas in sync ------------------------------------------------------------

void metadata_actor::state_part::linked(const peer_link& what, bool was_connected) {
  // The end of a connection that was replaced earlier changes nothing.
  if (what.lane != wire::peer_lane::control || (!what.broker && nodes_.connected(what.peer)))
    return;
  if (was_connected) {
    watch_.unlinked(what.peer);
    caught_up_.erase(what.peer);
    take({.node = what.peer, .unlinked = true});
  }
  const auto now_ns = actor_.clock_.steady_ns();
  carry_out(what.broker ? relay_.connected(what.peer, what.formats >= runtime::relay_level, now_ns)
                        : relay_.disconnected(what.peer, now_ns));
  if (what.broker) {
    std::vector<wire::led_log> all;
    all.reserve(led_here_.size());
    for (const auto& [log, state] : led_here_)
      all.push_back(state);
    announce(all, what.peer);
  }
  tell_nodes();
  judge_tables();
}

void metadata_actor::state_part::heard(const peer_leaders& what) {
  if (!nodes_.connections().is_link(what.peer, what.link))
    return;
  if (what.states.journal_term != term{})
    watch_.announced(what.peer, what.states.journal_term, what.states.journal_end);
  if (!what.states.logs.empty())
    take({what.peer, what.states.logs});
  carry_out(relay_.reported(what.peer, what.states.logs));
  judge_tables();
}

void metadata_actor::state_part::heard(const peer_relay& what) {
  if (nodes_.connections().is_link(what.peer, what.link))
    carry_out(relay_.heard(what.peer, what.states, actor_.clock_.steady_ns()));
}

void metadata_actor::state_part::carry_out(leader_relay::actions todo) {
  for (const auto& [to, states] : todo.send)
    nodes_.connections().send(states, to);
  for (auto& each : todo.take)
    take(std::move(each));
  if (todo.relayed_changed)
    tell_nodes();
}

std::optional<node_id> metadata_actor::state_part::relayed_leader(log_id log) const {
  const auto* report = relay_.any_relayed() ? actor_.leaders_.report_of(log) : nullptr;
  return report != nullptr && report->leads() && relay_.is_relayed(report->leader)
             ? std::optional{report->leader}
             : std::nullopt;
}

void metadata_actor::state_part::reported(std::vector<wire::led_log> logs) {
  for (const auto& each : logs)
    if (each.in_sync.empty())
      led_here_.erase(each.log);
    else
      led_here_[each.log] = each;
  announce(logs);
  take({self_, std::move(logs)});
}

void metadata_actor::state_part::led(const log_led& what) {
  if (const auto known = led_here_.find(what.log); known != led_here_.end() && !what.here)
    reported({{what.log, known->second.current_term, {}}});
}

void metadata_actor::state_part::take(leaders_reported what) {
  actor_.leaders_.take(what);
  const bool hidden = std::ranges::any_of(what.logs, [](const auto& each) {
    return each.log.value >= cluster::internal_logs || each.log == default_log;
  });
  if (hidden)
    tell_nodes();
  const auto message = caf::make_message(std::move(what));
  for (const auto& network : actor_.routes_.networks) // The forwarder is the last of them.
    actor_.send(network, message);
}

void metadata_actor::state_part::announce(std::span<const wire::led_log> logs,
                                          std::optional<node_id> to) {
  wire::leader_states frame;
  if (journal_.leads()) {
    frame.journal_term = journal_.current_term();
    frame.journal_end = journal_.position();
  }
  if (!to) {
    announced_term_ = frame.journal_term;
    announced_end_ = frame.journal_end;
  }
  do {
    const auto some = logs.first(std::min(logs.size(), wire::led_logs_max));
    logs = logs.subspan(some.size());
    frame.logs.assign(some.begin(), some.end());
    nodes_.connections().send(frame, to);
  } while (!logs.empty());
}

// -- nodes -----------------------------------------------------------------------------------

bool metadata_actor::state_part::reports_leaders(node_id node) const {
  return nodes_.formats_of(node) >= runtime::leader_states_level;
}

// Kafka's tools do not see `__meta`, the logs of consumer groups and the default topic, but these
// logs lose their majority like any other if the next node is stopped too early. So a node that has
// connected is in sync nowhere until it has caught up in them. After that they no longer count:
// each of their elections would otherwise make all partitions under-replicated for a moment.
bool metadata_actor::state_part::lags_in_internal_logs(node_id node) {
  if (caught_up_.contains(node))
    return false;
  bool all_reported = true;
  auto hidden = actor_.internal_logs();
  if (std::ranges::contains(actor_.leaders_.replicas(default_log), node))
    hidden.push_back(default_log);
  for (const auto log : hidden) {
    const auto* report = actor_.leaders_.report_of(log);
    if (report == nullptr || !report->leads())
      all_reported = false;
    else if (!std::ranges::contains(report->in_sync, node))
      return true;
  }
  if (all_reported)
    caught_up_.insert(node);
  return false;
}

void metadata_actor::state_part::tell_nodes() {
  if (!journal_.complete())
    return;
  std::vector<nodes_seen::node> present;
  for (const auto node : nodes_.present()) {
    const auto condition = nodes_.condition_of(node);
    present.push_back({.id = node,
                       .reports_leaders = reports_leaders(node),
                       .started = condition &&
                                  condition->unready != wire::unready_reason::starting &&
                                  condition->unready != wire::unready_reason::catching_up,
                       .lags = lags_in_internal_logs(node)});
    if (condition)
      present.back().listeners = condition->listeners;
  }
  for (const auto node : relay_.relayed()) // The condition of such a node is not known.
    present.push_back({.id = node, .started = false, .relayed = true});
  for (const auto node : relay_.reached_by_peers())
    if (!std::ranges::contains(present, node, &nodes_seen::node::id))
      present.push_back({.id = node, .connected = false, .reached_by_peer = true});
  actor_.tell_nodes(present);
}

} // namespace lance::actors
