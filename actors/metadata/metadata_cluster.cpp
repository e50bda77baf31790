#include "actors/metadata/metadata_cluster.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/journal/committed_reads.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/node_call_messages.hpp"
#include "actors/messages/replies.hpp"
#include "actors/messages/requests.hpp"
#include "actors/metadata/metadata_bucket.hpp"
#include "actors/metadata/metadata_mirrors.hpp"
#include "actors/metadata/metadata_tees.hpp"
#include "actors/metadata/tables_observer.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

using cluster::change_kind;
using runtime::log_level;
using wire::command;

namespace {

constexpr auto tick_every = std::chrono::seconds{1};
/// For so long a request waits until the tables are complete. Clients give up after 30 s.
constexpr std::uint64_t waiting_max_ns = 10 * s_in_ns;
/// The same where no leader is known: this node may be cut off, and others are not.
constexpr std::uint64_t leaderless_max_ns = 2 * s_in_ns;
constexpr std::size_t waiting_max = 10'000;
constexpr const char* not_ready = "Leader not ready: the metadata is being read";

bool makes_logs(command code) noexcept {
  return code == command::create_topic || code == command::create_topic_with_retention ||
         code == command::create_topic_x || code == command::set_topic ||
         code == command::update_mirror;
}

bool is_report_of_node(command code) noexcept {
  return code == command::report_logs || code == command::report_tee ||
         code == command::report_mirror;
}

// A leader that was paused may have a successor. A change finds that out when it is written, but
// these commands write nothing.
bool only_reads_tables(command code) noexcept {
  return code == command::get_topic || code == command::describe_topic ||
         code == command::describe_cluster || code == command::describe_access ||
         code == command::list_tees || code == command::describe_mirrors;
}

} // namespace

metadata_actor::cluster_part::cluster_part(metadata_actor& actor)
    : actor_(actor), options_(actor.options_.member), journal_(actor.journal_.progress()),
      nodes_(actor, journal_), state_(actor, journal_, nodes_), replicas_(actor),
      leader_(actor, journal_, nodes_, replicas_),
      health_(actor, journal_, nodes_, state_, leader_, replicas_),
      admin_(actor, journal_, nodes_, leader_, health_) {}

// -- 1. the cluster --------------------------------------------------------------------------

void metadata_actor::cluster_part::begin() {
  if (options_.alone)
    (void)actor_.journal_.led({}, options_.self.id);
  if (options_.read_to) { // the tables were read before the actors were made
    actor_.journal_.resume_at(*options_.read_to);
    join(*options_.notes);
    complete_tables(); // so that networks know all logs before clients may come
    state_.judge_tables();
  }
  actor_.send(actor_.routes_.supervisor, opening_begun{});
  if (options_.read_to) {
    follow_up();
  } else if (options_.notes) {
    join(*options_.notes);
  } else {
    nodes_.tell_peers();
    find_cluster();
  }
  tick();
}

void metadata_actor::cluster_part::find_cluster() {
  if (!nodes_.find_cluster())
    return;
  read_on();
  if (nodes_.is_founder_alone()) {
    complete_tables();
    follow_up();
  }
}

void metadata_actor::cluster_part::join(const cluster::cluster_notes& notes) {
  nodes_.join(notes);
  read_on();
}

void metadata_actor::cluster_part::seen(const peer_seen& what) {
  nodes_.seen(what);
  if (!what.refused)
    find_cluster();
  leader_.work();
}

void metadata_actor::cluster_part::linked(const peer_link& what) {
  const bool was_connected = nodes_.connected(what.peer);
  nodes_.linked(what);
  state_.linked(what, was_connected);
  health_.linked(what, was_connected);
  actor_.mirrors_->publish();
  leader_.check_soon();
  publish();
}

void metadata_actor::cluster_part::heard(const peer_leaders& what) {
  state_.heard(what);
  actor_.mirrors_->publish();
  serve_waiting();
}

// -- 2. the tables ---------------------------------------------------------------------------

void metadata_actor::cluster_part::read_on() {
  if (journal_.state() == cluster::tables_state::blocked)
    return;
  auto request = options_.reads->take();
  if (!request) {
    actor_.delayed_send(&actor_, internal_read_pause, read_journal_on{});
    return;
  }
  request_entries(actor_.journal_, *request, actor_.clock_.steady_ns());
  options_.reads->send(actor_.routes_.storage[actor_.shard_of(meta_log)], std::move(request),
                       actor_.context());
}

void metadata_actor::cluster_part::read(read_reply& reply) {
  if (reply.done)
    actor_.options_.report_position(reply.end, journal_.position());
  const auto any = apply_entries(actor_.journal_, reply, actor_.clock_.steady_ns());
  if (!any)
    return refuse_entry(any.error().code);
  if (*any)
    leader_.check_soon();
  follow_up();
  if (*any)
    read_on();
  else
    actor_.delayed_send(&actor_, internal_read_pause, read_journal_on{});
}

// An entry that this version does not understand must not be skipped: other nodes do what it says.
void metadata_actor::cluster_part::refuse_entry(errc why) {
  state_.judge_tables();
  runtime::log(log_level::error, "journal_entry_unsupported",
               {{"offset", journal_.position().value},
                {"error", lance::describe(why)},
                {"remedy", "__meta contains an entry of a newer version: upgrade this node"}});
  publish();
}

void metadata_actor::cluster_part::led(const log_led& what) {
  actor_.leaders_.led(what.log, what.in_term, what.leader, what.here);
  state_.led(what);
  if (what.deposed)
    nodes_.deposed(what.log);
  // The leader of `__meta` waits for the log's report, also from this node: all nodes are told the
  // replicas in sync before it. A node that runs alone has no reports.
  if ((!leader_.leads() && (what.leader || what.here)) ||
      (options_.alone && what.here && what.settled))
    actor_.arrived(what.log, true, {});
  if (what.log != meta_log)
    return;
  if (actor_.journal_.led(what.in_term, what.here ? std::optional{options_.self.id} : what.leader))
    for (const auto& shard : actor_.routes_.storage)
      actor_.send(shard, reports_wanted{});
  follow_up();
}

void metadata_actor::cluster_part::settled(const journal_settled& what) {
  actor_.journal_.term_began(what.in_term, what.end);
  follow_up();
}

void metadata_actor::cluster_part::confirmed(const leadership_confirmed& what) {
  state_.confirmed(what);
  actor_.mirrors_->publish();
  serve_waiting();
}

void metadata_actor::cluster_part::leadership_changed(bool leads) {
  actor_.mirrors_->leadership_changed();
  leader_.leadership_changed(leads);
}

// Something has changed: what follows from it.
void metadata_actor::cluster_part::follow_up() {
  if (journal_.state() == cluster::tables_state::incomplete && actor_.journal_.has_caught_up()) {
    // Logs that were deleted or moved away while this node was down. Later all that is here is
    // open.
    if (replicas_.count() == 0)
      if (const auto moved = set_aside_unknown(actor_.directory_, *actor_.options_.extents,
                                               actor_.contents_, options_.self.id);
          !moved)
        runtime::log(log_level::error, "unknown_topic_not_quarantined",
                     {{"error", describe_error(moved.error())}});
    complete_tables();
  }
  state_.judge_tables();
  actor_.journal_.check_leadership(actor_.clock_.steady_ns());
  actor_.bucket_->publish();
  actor_.mirrors_->publish();
  leader_.work();
  publish();
  actor_.options_.report_position(journal_.position(), journal_.position());
  serve_waiting();
}

// -- 3. the replicas -------------------------------------------------------------------------

// Everything that the entries would have caused, had this node applied them one by one.
void metadata_actor::cluster_part::complete_tables() {
  actor_.journal_.complete();
  actor_.bucket_->publish();
  actor_.mirrors_->completed();
  nodes_.tell_age();
  actor_.tell_rights();
  nodes_.take_table();
  state_.tell_nodes();
  for (const auto& [id, row] : actor_.contents_.topics.topics())
    actor_.tell_name(id, row.name);
  actor_.tell_all_topics();
  actor_.place_groups();
  replicas_.limit_copies();
  replicas_.place_all();
  actor_.tees_->look();
  for (auto* observer : actor_.options_.observers)
    observer->completed(actor_.contents_);
  runtime::log(log_level::info, "journal_read",
               {{"entries", actor_.contents_.entries}, {"logs_here", replicas_.count()}});
}

void metadata_actor::cluster_part::applied(const applied_entry& what) {
  if (!journal_.complete())
    return;                  // complete_tables() looks at everything
  actor_.bucket_->publish(); // A higher history comes before the log continues after its loss.
  actor_.mirrors_->applied(what);
  if (what.mirrors)
    replicas_.note_mirrors_changed();
  for (auto* observer : actor_.options_.observers)
    observer->applied(actor_.contents_, what, leads() || tables() == tables_status::current);
  if (what.rights)
    actor_.tell_rights();
  if (what.removed_node)
    nodes_.removed(*what.removed_node);
  if (what.nodes || what.formats) {
    nodes_.tell_age();
    nodes_.take_table();
    state_.tell_nodes();
    replicas_.limit_copies();
  }
  if (what.topic)
    applied_to_topic(*what.topic, what.logs);
  for (const auto log : what.logs) {
    leader_.placed(log);
    replicas_.place(log, leader_.leads());
    if (const auto* placed = actor_.contents_.places.find(log); placed != nullptr)
      actor_.tell_topic(placed->topic);
  }
}

void metadata_actor::cluster_part::applied_to_topic(const cluster::metadata_change& change,
                                                    const std::vector<log_id>& logs) {
  const auto kind = change.kind;
  const auto& row = change.row;
  if (kind == change_kind::created) {
    actor_.tell_name(row.id, row.name);
    actor_.tell_topic(row.id);
    actor_.being_made(row);
    leader_.place(row.id);
  } else if (kind == change_kind::deleted) {
    actor_.made(row.id);
    actor_.tell_name(row.id, {});
    actor_.tell_topic(row.id);
    if (std::ranges::find(logs, cluster::log_of(row.id)) == logs.end())
      replicas_.arrive_soon(cluster::log_of(row.id)); // it had no place yet
  } else if (kind == change_kind::altered) {
    for (std::uint32_t partition = 0; partition < row.policy.partitions; ++partition)
      if (const auto* placed = actor_.contents_.places.find(row.id, partition)) {
        leader_.altered(placed->log, row);
        replicas_.place(placed->log);
      }
    leader_.place(row.id); // it may have more partitions now
    actor_.tell_topic(row.id);
  }
}

// The duties plan only while no turn is taken or awaited, and not before the entries that were read
// with the topic's are applied. So this turn comes first.
void metadata_actor::cluster_part::place_assigned(const cluster::topic& row,
                                                  std::vector<std::vector<node_id>> assignments) {
  leader_.take_turn([this, row, nodes = std::move(assignments)] {
    if (actor_.contents_.topics.find(row.id) == nullptr)
      return;
    for (const auto& each :
         cluster::plan_assignments(actor_.contents_.places, row, nodes, nodes_.away()))
      leader_.write(each, [](const journal_writer::outcome&) {});
  });
}

void metadata_actor::cluster_part::compacted(batch_number first) {
  if (const auto planned = actor_.contents_.places.plan_start(meta_log, first))
    actor_.journal_.append(cluster::encode(*planned), [](const journal_writer::outcome&) {});
}

// -- 4. each second --------------------------------------------------------------------------

void metadata_actor::cluster_part::tick() {
  actor_.delayed_send(&actor_, tick_every, member_tick{});
  nodes_.tick();
  find_cluster();
  nodes_.report_search();
  nodes_.report_upgrade();
  nodes_.place_journal(); // a draining node may be empty by now
  if (journal_.complete())
    nodes_.take_table();
  state_.tell_nodes();
  state_.tick();
  nodes_.note_cut_links(state_.relay().cut_links(actor_.clock_.steady_ns()));
  replicas_.limit_copies();
  if (journal_.complete()) {
    replicas_.follow_formats();
    replicas_.update_mirrored();
  }
  actor_.journal_.expire_entries(actor_.clock_.steady_ns());
  leader_.tick();
  leader_.work();
  serve_waiting();
  admin_.answer_changes();
  health_.tick();
  actor_.mirrors_->tick();
  actor_.bucket_->tick();
  const auto lacks_bucket = [this](const auto& node) {
    const auto condition = nodes_.condition_of(node.first);
    return condition && !condition->reads_bucket.has_value();
  };
  if (actor_.options_.bucket == nullptr &&
      std::ranges::all_of(actor_.contents_.places.nodes(), lacks_bucket))
    actor_.bucket_->forget_uploads();
  if (journal_.complete()) {
    std::vector<tables_observer::peer> peers;
    for (const auto& [id, row] : actor_.contents_.places.nodes())
      if (id != options_.self.id)
        peers.push_back({id, state_.is_up(id), nodes_.condition_of(id)});
    for (auto* observer : actor_.options_.observers)
      observer->tick(actor_.leaders_, peers);
  }
}

void metadata_actor::cluster_part::reported(const leader_report& what) {
  if (journal_.leader() == options_.self.id)
    admin_.take({options_.self.id, what.logs, what.damaged, what.starts});
  else
    outbox_.add(what.logs, what.damaged, what.starts);
  report_to_leader();
}

void metadata_actor::cluster_part::reports_answered(std::size_t requests) {
  outbox_.answered(requests);
  report_to_leader();
}

// The shards report all their logs again to the next leader.
void metadata_actor::cluster_part::report_to_leader() {
  if (!journal_.leader() || journal_.leader() == options_.self.id)
    return outbox_.clear();
  std::vector<node_call> calls;
  while (const auto request = outbox_.take())
    calls.push_back(command_call(0, command::report_logs, wire::encode(*request)));
  if (!calls.empty())
    actor_.send(actor_.routes_.networks.back(), // The forwarder is the last of them.
                node_calls{caf::actor_cast<caf::actor>(&actor_), std::move(calls)});
}

// -- requests --------------------------------------------------------------------------------

bool metadata_actor::cluster_part::handle(const control_request& request) {
  if (can_answer(request.code)) {
    if (request.code != command::set_throttles)
      return admin_.handle(request);
    admin_.set_throttles(request);
    return true;
  }
  if (soon_answers(request.code) && waiting_.size() < waiting_max)
    waiting_.push_back({request, actor_.clock_.steady_ns()});
  else
    actor_.refuse(request.from, errc::forward_failed, not_ready);
  return true;
}

// Tables that are not current would deny what exists.
bool metadata_actor::cluster_part::can_answer(command code) const {
  if (code == command::hello || code == command::get_cluster_status)
    return true;
  if (makes_logs(code) && !actor_.is_formed())
    return false;
  if (code == command::list_topics || code == command::subscribe)
    return journal_.complete() && may_list_topics(tables(), actor_.leaders_);
  if (who_serves(code) != served_by::meta_leader)
    return journal_.complete();
  // Many changes are answered without a write: a dry run, a repetition, "the topic exists".
  if (state_.misses_majority() && !is_report_of_node(code))
    return false;
  return journal_.leads() && (!only_reads_tables(code) || tables() == tables_status::current);
}

// Whether waiting helps: it does not where another node leads by now.
bool metadata_actor::cluster_part::soon_answers(command code) const {
  if (journal_.state() == cluster::tables_state::blocked || is_report_of_node(code))
    return false;
  return who_serves(code) != served_by::meta_leader || !journal_.leader() ||
         journal_.leader() == options_.self.id;
}

void metadata_actor::cluster_part::serve_waiting() {
  const auto now_ns = actor_.clock_.steady_ns();
  for (auto& each : std::exchange(waiting_, {})) {
    if (can_answer(each.what.code))
      actor_.handle(each.what);
    else if (soon_answers(each.what.code) &&
             now_ns < each.since_ns + (journal_.leader() ? waiting_max_ns : leaderless_max_ns))
      waiting_.push_back(std::move(each));
    else
      actor_.refuse(each.what.from, errc::forward_failed, not_ready);
  }
}

// -- what other parts ask --------------------------------------------------------------------

std::string metadata_actor::cluster_part::uuid() const {
  return nodes_.notes() ? to_text(nodes_.notes()->cluster) : std::string{};
}

std::optional<log_id> metadata_actor::cluster_part::led_log(topic_id topic,
                                                            std::uint32_t partition) const {
  const auto* placed =
      journal_.complete() ? actor_.contents_.places.find(topic, partition) : nullptr;
  return placed != nullptr && actor_.leads(placed->log) ? std::optional{placed->log} : std::nullopt;
}

bool metadata_actor::cluster_part::reaches_all(const cluster::topic& topic) const {
  const auto logs = actor_.logs_of(topic);
  return logs.size() == topic.policy.partitions && std::ranges::all_of(logs, [&](const auto& each) {
           const auto way = actor_.leaders_.where(each.log).at;
           return actor_.contents_.places.find(each.log) != nullptr &&
                  (way == place::here || way == place::node);
         });
}

std::vector<wire::log_leader>
metadata_actor::cluster_part::leaders_of(const std::vector<log_id>& logs) const {
  std::vector<wire::log_leader> known;
  for (const auto log : logs) {
    const auto way = actor_.leaders_.where(log);
    const auto* node = way.at == place::here || way.at == place::node
                           ? actor_.contents_.places.find(way.node)
                           : nullptr;
    if (node == nullptr || (node->id != options_.self.id && !nodes_.connected(node->id))) {
      const auto relayed = state_.relayed_leader(log);
      node = relayed ? actor_.contents_.places.find(*relayed) : nullptr;
    }
    if (node != nullptr)
      known.push_back({log, node->id, node->client});
  }
  return known;
}

void metadata_actor::cluster_part::add_places(wire::partition_info& to) const {
  if (options_.alone)
    return;
  if (const auto leader = leaders_of({to.log}); !leader.empty()) {
    to.leader = leader.front().node;
    to.leader_address = leader.front().address;
  }
  const auto* placed = actor_.contents_.places.find(to.log);
  if (placed == nullptr)
    return;
  to.replicas = placed->replicas;
  if (const auto* topic = actor_.contents_.topics.find(placed->topic))
    to.mode = topic->policy.mode;
  if (const auto* told = leader_.reports().last(to.log);
      told != nullptr && to.state == wire::partition_elsewhere)
    to.end = to.durable_end = told->facts.end;
}

void metadata_actor::cluster_part::add_members(groups_placed& to) const {
  to.group = nodes_.journal_group();
  to.group.losses = cluster::group_log_losses(actor_.contents_.places, nodes_.journal_members());
  to.leaders = nodes_.journal_members().leaders;
}

} // namespace lance::actors
