#include "actors/metadata/metadata_health.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "cluster/health/loss_findings.hpp"
#include "cluster/health/recovery_advice.hpp"
#include "cluster/health/wording.hpp"
#include "cluster/metadata/replication_factor.hpp"
#include "cluster/metadata/topic_retention.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/shell_word.hpp"
#include "runtime/thread_cpu.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::actors {

namespace {

/// Shown instead of names to clients that may not see all topics.
constexpr const char* hidden_name = "(hidden)";
/// To judge very many partitions takes long: the result is used for so many times as long.
constexpr std::uint64_t judged_again_after = 20;
/// The same for the metrics and the log, while no client asks: 0.5 % of a core.
constexpr std::uint64_t judged_unasked_after = 200;
/// A new leader of `__meta` has the reports of all leaders within this time.
constexpr std::uint64_t report_patience_secs = 10;

// A command with `hidden_name` would fail. The remedy keeps the steps that precede the command.
void omit_hidden_command(std::string& remedy) {
  const auto name = remedy.find(hidden_name);
  if (name == std::string::npos)
    return;
  remedy.erase(std::min(remedy.rfind("lnc ", name), name));
  remedy += "ask a user who may describe all topics, to whom cluster health shows the command";
}

bool is_trouble(std::string_view state) noexcept {
  return state == "fenced" || state == "damaged" || state == "corrupt" || state == "not_open" ||
         state == "incomplete";
}

} // namespace

metadata_actor::health_part::health_part(metadata_actor& actor,
                                         const cluster::journal_progress& journal,
                                         const node_part& nodes, const state_part& state,
                                         const leader_part& leader, replica_part& replicas)
    : actor_(actor), options_(actor.options_.member), journal_(journal), nodes_(nodes),
      state_(state), leader_(leader), replicas_(replicas) {}

void metadata_actor::health_part::tick() {
  watch_majority();
  options_.tell_findings(judged(true, judged_unasked_after).findings);
  if (published_.current)
    return;
  // A move may be throttled for hours, and the next node may stop meanwhile as safely as before it.
  replicas_.start().skip_spare([this](log_id log) { return actor_.leaders_.is_spare_here(log); });
  publish();
}

void metadata_actor::health_part::changed(const log_condition& what) {
  if (is_trouble(what.state))
    troubled_[what.log] = what.state;
  else
    troubled_.erase(what.log);
}

// -- this node -------------------------------------------------------------------------------

void metadata_actor::health_part::linked(const peer_link& what, bool was_connected) {
  if (nodes_.connected(what.peer))
    silent_.erase(what.peer);
  else if (was_connected && what.silent)
    silent_.insert(what.peer);
}

void metadata_actor::health_part::publish() {
  auto& start = replicas_.start();
  const auto now_ns = actor_.clock_.steady_ns();
  const bool coordinated = journal_.complete() && journal_.leader();
  // Topics cannot be created before the table has all nodes.
  if (start.serve(coordinated && actor_.is_formed(), now_ns)) {
    actor_.send(actor_.routes_.supervisor,
                node_ready{true, start.replicas_opened(), start.replicas_failed()});
    if (start.replicas_lagging() > 0)
      runtime::log(runtime::log_level::info, "replicas_catching_up",
                   {{"logs", start.replicas_lagging()},
                    {"meaning", "this node serves clients; /health/ready returns 200 when its "
                                "replicas have caught up"}});
  }
  if (start.phase() == cluster::start_phase::serving)
    check_lag(now_ns);
  // A removed node never links again, and its silence says nothing about the members.
  std::erase_if(silent_, [&](node_id node) {
    return journal_.complete() && !actor_.contents_.places.nodes().contains(node);
  });
  published_state now{status(), coordinated, start.phase() == cluster::start_phase::current,
                      !coordinated && !silent_.empty() && !status().quorum_available};
  if (now == published_)
    return;
  published_ = std::move(now);
  options_.tell_status(published_.status, published_.coordinated,
                       published_.current && !published_.cut_off);
}

// The second of two nodes and a drained node get no vote in the internal logs, and wait for none.
void metadata_actor::health_part::check_lag(std::uint64_t now_ns) {
  const auto& members = nodes_.journal_members();
  const bool votes = !options_.alone && std::ranges::contains(members.wanted, options_.self.id) &&
                     !std::ranges::contains(members.mute, options_.self.id);
  const bool all_report = std::ranges::all_of(nodes_.present(), [this](node_id node) {
    return nodes_.formats_of(node) >= runtime::leader_states_level;
  });
  // The place of a log is unknown while its replica has heard of no leader since the start. Only
  // the reports of the other nodes tell whether such a log has a leader.
  const auto is_leaderless = [this, all_report](log_id log) {
    const auto& leaders = actor_.leaders_;
    if (state_.relayed_leader(log)) // The replica cannot catch up until the link returns.
      return true;
    if (const auto* report = leaders.report_of(log); report != nullptr && report->leads())
      return false;
    const auto at = leaders.where(log).at;
    return at == place::leaderless || (all_report && at == place::unknown);
  };
  replicas_.start().check_lag(
      now_ns, votes ? replicas_.lagging_internal_logs() : std::vector<log_id>{}, is_leaderless,
      [this] { return !options_.alone && replicas_.more_are_due(); });
}

wire::cluster_status metadata_actor::health_part::status() const {
  wire::cluster_status status;
  status.node = options_.self.id;
  status.standalone = options_.alone;
  status.leader = options_.alone ? options_.self.id : journal_.leader();
  status.is_leader = status.leader == options_.self.id;
  status.current_term = journal_.current_term();
  status.formats = actor_.directory_.formats().level();
  status.newest_formats = runtime::newest_formats;
  const auto add = [&](node_id node) {
    if (node != options_.self.id)
      status.peer_states[node.value] =
          nodes_.connected(node) ? wire::peer_state::connected : wire::peer_state::disconnected;
  };
  // What the configuration names counts until the cluster has a table of its own: nodes come and
  // go.
  if (!actor_.is_formed())
    for (const auto node : options_.expected)
      add(node);
  for (const auto& [id, row] : actor_.contents_.places.nodes())
    add(id);
  status.node_count = static_cast<std::uint32_t>(status.peer_states.size() + 1);
  std::vector<node_id> there{status.node};
  for (const auto& [node, state] : status.peer_states)
    if (state == wire::peer_state::connected)
      there.emplace_back(node);
  status.healthy_nodes = static_cast<std::uint32_t>(there.size());
  const auto& members = nodes_.journal_members();
  status.quorum_available = members.wanted.empty() ? there.size() >= status.node_count / 2 + 1
                                                   : members.majority_among(there);
  status.no_majority_secs = majority_.missing_secs(actor_.clock_.steady_ns());
  return status;
}

// An election or a restart needs no operator: the log says when one may have to act.
void metadata_actor::health_part::watch_majority() {
  const auto now_ns = actor_.clock_.steady_ns();
  const auto leader = journal_.leader();
  const bool led = leader && (*leader == options_.self.id || nodes_.connected(*leader));
  majority_.look(!nodes_.notes() || (status().quorum_available && led) ||
                     state_.relayed_leader(meta_log).has_value(),
                 now_ns);
  if (majority_.report(now_ns))
    runtime::log(runtime::log_level::error, "majority_missing",
                 {{"seconds", majority_.missing_secs(now_ns)},
                  {"meaning", "topics cannot change, and consumer groups may have no coordinator, "
                              "until enough of the other nodes run"},
                  {"remedy", cluster::advice_without_controller(facts(false)) + " --data-dir " +
                                 runtime::shell_word(actor_.directory_.path())}});
}

// -- nodes and partitions --------------------------------------------------------------------

wire::cluster_node metadata_actor::health_part::row_of(const cluster::node_row& node) const {
  wire::cluster_node row;
  row.id = node.id;
  row.client = node.client;
  row.peer = node.peer;
  row.rack = node.rack;
  row.connected = state_.is_up(node.id);
  row.state = is_nil(node.uuid)                             ? wire::node_state::joining
              : node.state == cluster::node_state::draining ? wire::node_state::draining
              : row.connected                               ? wire::node_state::active
                                                            : wire::node_state::lost;
  row.formats =
      state_.relay().is_relayed(node.id) ? runtime::relay_level : nodes_.formats_of(node.id);
  row.condition = nodes_.condition_of(node.id);
  if (row.condition) { // Rows go to clients that may have no right to see an id or a partition.
    row.condition->transaction.reset();
    row.condition->compaction.reset();
    row.condition->listeners.clear();
    row.condition->topic_defaults.clear();
    row.condition->internal_log_corrupted = false; // The log's row names the node.
  }
  for (const auto& [log, placed] : actor_.contents_.places.logs())
    row.replicas += placed.on(node.id) ? 1 : 0;
  // The last thing that the others need of a node that drains is its vote in internal logs.
  const auto& reports = leader_.reports();
  if (row.replicas == 0 && row.state == wire::node_state::draining &&
      reports.may_vote(node.id, actor_.internal_logs()))
    row.replicas = 1;
  row.votes = 0;
  const auto here = nodes_.present();
  const auto now_ns = actor_.clock_.steady_ns();
  for (const auto& [log, report] : reports.rows()) {
    if (actor_.contents_.places.find(log) == nullptr)
      continue;
    row.leads += leader_of(log, here, now_ns) == node.id ? 1 : 0;
    *row.votes += std::ranges::contains(report.facts.voters, node.id) ? 1 : 0;
  }
  return row;
}

wire::cluster_log metadata_actor::health_part::row_of(const cluster::log_placement& placed) const {
  wire::cluster_log row;
  row.log = placed.log;
  row.partition = placed.partition;
  row.replicas = placed.replicas;
  row.previous = placed.previous;
  row.leaving = placed.leaving;
  row.lost = placed.lost;
  if (const auto* topic = actor_.contents_.topics.find(placed.topic)) {
    row.topic = topic->name;
    row.mode = topic->policy.mode;
    row.replicas_wanted = cluster::replication_factor(*topic, placed);
    // It follows the nodes' configuration: there is nothing that an operator could change.
    if (topic->id == cluster::default_topic_id)
      row.replicas_wanted = static_cast<std::uint32_t>(placed.replicas.size());
  }
  for (const auto node : leader_.reports().damaged_on(placed.log))
    if (placed.on(node) && row.damaged.size() < wire::topic_replicas_max)
      row.damaged.push_back(node);
  add_report(row);
  return row;
}

wire::cluster_log metadata_actor::health_part::internal_row(log_id log, const char* name,
                                                            std::uint32_t partition) const {
  wire::cluster_log row;
  row.topic = name;
  row.partition = partition;
  row.log = log;
  const auto& members = nodes_.journal_members();
  row.replicas = members.wanted;
  std::erase_if(row.replicas, [&](node_id node) {
    return std::ranges::find(members.mute, node) != members.mute.end();
  });
  for (const auto node : leader_.reports().damaged_on(log))
    if (std::ranges::contains(row.replicas, node))
      row.damaged.push_back(node);
  add_report(row);
  return row;
}

void metadata_actor::health_part::add_report(wire::cluster_log& row) const {
  const auto now_ns = actor_.clock_.steady_ns();
  if (const auto since = leaderless_since_ns_.find(row.log); since != leaderless_since_ns_.end())
    row.leaderless_secs = (now_ns - since->second) / s_in_ns;
  row.leader = leader_of(row.log, nodes_.present(), now_ns);
  const auto* known = leader_.reports().last(row.log);
  if (known == nullptr)
    return;
  row.current_term = known->facts.current_term;
  row.voters = known->facts.voters;
  row.learners = known->facts.learners;
  row.end = known->facts.end;
  row.lag = known->facts.lag;
}

// A node beyond a cut link cannot send its reports to the leader of `__meta`, and it still votes in
// the logs of other nodes. What the leaders say of themselves is then the better source.
std::optional<node_id> metadata_actor::health_part::leader_of(log_id log,
                                                              std::span<const node_id> here,
                                                              std::uint64_t now_ns) const {
  if (state_.relay().any_relayed())
    if (const auto* report = actor_.leaders_.report_of(log); report != nullptr && report->leads())
      return report->leader;
  const auto* known = leader_.reports().last(log);
  return known != nullptr ? leader_.reports().leader(*known, here, now_ns) : std::nullopt;
}

// -- what is wrong ---------------------------------------------------------------------------

// Only the leader of `__meta` hears of leaders that come and go.
void metadata_actor::health_part::note_leaderless() {
  if (!journal_.leads() || options_.alone)
    return leaderless_since_ns_.clear();
  const auto now_ns = actor_.clock_.steady_ns();
  const auto here = nodes_.present();
  const auto& logs = actor_.contents_.places.logs();
  std::erase_if(leaderless_since_ns_, [&](const auto& each) {
    return !logs.contains(each.first) && !is_group_log(each.first);
  });
  const auto note = [&](log_id log) {
    if (leader_of(log, here, now_ns))
      leaderless_since_ns_.erase(log);
    else
      leaderless_since_ns_.try_emplace(log, now_ns);
  };
  for (const auto& [log, placed] : logs)
    note(log);
  for (std::uint32_t number = 0; number < actor_.group_logs(); ++number)
    note(group_log_at(number));
}

cluster::compaction_facts
metadata_actor::health_part::compaction_facts(const std::vector<node_id>& reporting,
                                              bool with_names) const {
  const auto& tables = actor_.contents_;
  cluster::compaction_facts facts;
  for (const auto& [id, topic] : tables.topics.topics())
    if (const auto& settings = topic.policy.settings;
        !settings.empty() && wire::is_compacted(settings) && !wire::compaction_switch_of(settings))
      facts.waiting_topics.push_back(with_names ? topic.name : hidden_name);
  for (const auto node : reporting) {
    const auto condition = nodes_.condition_of(node);
    if (!condition || !condition->compaction)
      continue;
    const auto* placed = tables.places.find(condition->compaction->log);
    if (const auto* topic = placed == nullptr ? nullptr : tables.topics.find(placed->topic))
      facts.blocked.push_back({node,
                               {with_names ? topic->name : hidden_name, placed->partition},
                               *condition->compaction});
  }
  return facts;
}

cluster::health_facts metadata_actor::health_part::facts(bool with_names) const {
  const auto& tables = actor_.contents_;
  cluster::health_facts facts;
  facts.status = actor_.status();
  facts.unready = actor_.options_.unready();
  facts.stall = actor_.options_.stall();
  const auto own = nodes_.condition_of(options_.self.id).value_or(wire::node_condition{});
  facts.elections_repeat = own.elections_repeat;
  facts.lacks_cpu = own.lacks_cpu;
  facts.impaired = nodes_.impaired();
  const auto reporting = journal_.leads() ? nodes_.present() : std::vector{options_.self.id};
  for (const auto node : reporting)
    if (const auto condition = nodes_.condition_of(node); condition && condition->transaction)
      facts.transactions.push_back(*condition->transaction);
  facts.compaction = compaction_facts(reporting, with_names);
  for (const auto& [id, topic] : tables.topics.topics())
    if (cluster::awaits_retention_rule(topic.policy) && !actor_.follows_source(topic.name))
      facts.without_retention_rule.push_back(with_names ? topic.name : hidden_name);
  for (const auto& ends : state_.relay().cut_links(actor_.clock_.steady_ns()))
    if (tables.places.find(ends.first) != nullptr && tables.places.find(ends.second) != nullptr)
      facts.cut_links.push_back(ends);
  facts.leader_is_relayed = state_.relayed_leader(meta_log).has_value();
  // A node with a new disk learns the name of its cluster from nodes that still refuse it.
  const bool waits_to_be_accepted =
      nodes_.notes() && !options_.notes && !journal_.leader() && !journal_.complete() &&
      !std::ranges::contains(nodes_.notes()->founders, options_.self.id);
  if (!nodes_.notes() || waits_to_be_accepted)
    facts.joins_at = options_.self.peer;
  else if (!options_.alone)
    facts.replaced = nodes_.replaced();
  for (const auto& [log, state] : troubled_) {
    const auto* placed = tables.places.find(log);
    const auto* topic = placed == nullptr ? nullptr : tables.topics.find(placed->topic);
    if (!options_.alone)
      continue;
    if (log == meta_log)
      facts.partitions.push_back({meta_name, 0, std::string{state}});
    else if (is_group_log(log))
      facts.partitions.push_back(
          {groups_name, log.value - cluster::internal_logs, std::string{state}});
    else if (topic != nullptr)
      facts.partitions.push_back(
          {with_names ? topic->name : hidden_name, placed->partition, std::string{state}});
  }
  if (!journal_.leads() || options_.alone)
    return facts;
  auto& all = facts.cluster.emplace();
  for (const auto& [id, node] : tables.places.nodes())
    all.nodes.push_back(row_of(node));
  for (const auto& [log, placed] : tables.places.logs()) {
    const auto* topic = tables.topics.find(placed.topic);
    if (topic != nullptr && wire::compaction_switch_of(topic->policy.settings).value_or(false))
      facts.compaction.compacted_logs.push_back(all.logs.size());
    all.logs.push_back(row_of(placed));
    if (!with_names)
      all.logs.back().topic = hidden_name;
  }
  facts.internal.push_back(internal_row(meta_log, meta_name, 0));
  for (std::uint32_t number = 0; number < actor_.group_logs(); ++number)
    facts.internal.push_back(internal_row(group_log_at(number), groups_name, number));
  const auto is_present = [&](node_id node) { return std::ranges::contains(reporting, node); };
  for (const auto* rows : {&all.logs, &facts.internal})
    for (const auto& row : *rows) {
      if (row.leader || row.leaderless_secs >= report_patience_secs)
        continue;
      const auto* report = actor_.leaders_.report_of(row.log);
      const auto present =
          static_cast<std::size_t>(std::ranges::count_if(row.replicas, is_present));
      if (report != nullptr && report->leads() && is_present(report->leader) &&
          present > row.replicas.size() / 2)
        facts.unreported.insert(row.log);
    }
  return facts;
}

const cluster::health_report& metadata_actor::health_part::judged(bool with_names) {
  return judged(with_names, judged_again_after);
}

const cluster::health_report& metadata_actor::health_part::judged(bool with_names,
                                                                  std::uint64_t reuse) {
  auto& known = judged_.at(with_names ? 1 : 0);
  const auto now_ns = actor_.clock_.steady_ns();
  if (known.at_ns != 0 && now_ns < known.at_ns + reuse * known.took_ns)
    return known.report;
  // Elapsed time would turn a short preemption into a long-lived stale report.
  const auto cpu_before_ns = runtime::thread_cpu_ns();
  note_leaderless();
  known.report = cluster::judge(facts(with_names));
  const auto& tables = actor_.contents_;
  std::ranges::move(cluster::loss_findings(tables.topics, tables.places, tables.bucket,
                                           actor_.clock_.wall_ns() / ms_in_ns,
                                           with_names ? nullptr : hidden_name),
                    std::back_inserter(known.report.findings));
  if (with_names)
    ages_.note(known.report.findings, now_ns / s_in_ns);
  else
    for (auto& each : known.report.findings)
      omit_hidden_command(each.remedy);
  ages_.fill(known.report.findings, now_ns / s_in_ns);
  known.at_ns = actor_.clock_.steady_ns();
  known.took_ns = runtime::thread_cpu_ns() - cpu_before_ns;
  return known.report;
}

} // namespace lance::actors
