#include "actors/metadata/metadata_leader.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

metadata_actor::leader_part::leader_part(metadata_actor& actor,
                                         const cluster::journal_progress& journal, node_part& nodes,
                                         const replica_part& replicas)
    : actor_(actor), options_(actor.options_.member), journal_(journal), nodes_(nodes),
      replicas_(replicas), duties_(reports_, actor.options_.retention_grace_s * s_in_ns),
      unwritten_(options_.unwritten) {}

// -- gained and lost -------------------------------------------------------------------------

void metadata_actor::leader_part::leadership_changed(bool leads) {
  runtime::log(runtime::log_level::info, "cluster_leadership_changed",
               {{"leader", leads}, {"term", journal_.current_term().value}});
  for (const auto& network : actor_.routes_.networks)
    actor_.send(network, metadata_charge{leads});
  if (!leads)
    end();
  turns_.begin_anew();
  if (leads)
    begin();
}

void metadata_actor::leader_part::begin() {
  for (const auto& each : std::exchange(unwritten_, {})) // else the next start has them again
    if (!is_implied(each))
      write(each, [](const journal_writer::outcome&) {});
  duties_.begin(actor_.contents_.topics);
  updates_.restart();
  update_inherited();
}

void metadata_actor::leader_part::end() {
  duties_.end();
  actor_.arrive_all(); // reports go to another node now
  for (const auto& [log, row] : actor_.contents_.places.logs())
    if (!row.open_on(options_.self.id)) // no node tells this one any more which leads it
      actor_.tell_placed(log, row.replicas);
}

// -- duties ----------------------------------------------------------------------------------

void metadata_actor::leader_part::work() {
  if (turns_.taken() || !journal_.leads())
    return;
  auto entries = next();
  while (std::erase_if(entries, [this](const auto& each) { return apply_implied(each); }) > 0 &&
         entries.empty())
    entries = next();
  for (const auto& each : entries)
    write(each, [this](const journal_writer::outcome& what) {
      if (what.made && what.refusal == errc{})
        work(); // once the others are in the tables, too
    });
  // A pending change of a topic may outdate the plan. The next repair then plans again.
  if (const auto raise = duties_.take_raise(); raise && !actor_.turns_.taken())
    actor_.turns_.write(actor_.journal_, cluster::encode(*raise),
                        [this](const journal_writer::outcome&) { check_soon(); });
}

void metadata_actor::leader_part::tick() {
  duties_.tick(nodes_.greeted());
  update_inherited();
}

std::function<void()> metadata_actor::leader_part::hold_plans() {
  return [this, round = turns_.began()] { turns_.ended(round); };
}

void metadata_actor::leader_part::update_inherited() {
  if (!leads() || std::exchange(update_waits_, true))
    return;
  actor_.turns_.take([this] {
    update_waits_ = false;
    if (!leads())
      return;
    const bool differed = updates_.defaults().differ;
    const auto entries = updates_.next(actor_.topic_facts());
    if (updates_.defaults().differ && !differed)
      runtime::log(runtime::log_level::warning, "topic_defaults_differ",
                   {{"meaning", "topics inherit the values that keep most, until all nodes have "
                                "the same defaults of topics"}});
    if (!entries.empty())
      runtime::log(runtime::log_level::info, "topic_defaults_applied",
                   {{"topics", entries.size()}});
    for (const auto& each : entries)
      actor_.turns_.write(actor_.journal_, cluster::encode(each),
                          [this](const journal_writer::outcome& what) {
                            if (what.made)
                              update_inherited();
                            else
                              updates_.restart(); // The next tick tries again.
                          });
  });
}

std::vector<cluster::topology_entry> metadata_actor::leader_part::next() {
  const auto away = nodes_.away();
  const auto internal = actor_.internal_logs();
  return duties_.next({.topics = actor_.contents_.topics,
                       .places = actor_.contents_.places,
                       .self = options_.self.id,
                       .alone = options_.alone,
                       .founders = nodes_.notes()->founders,
                       .away = away,
                       .internal = internal,
                       .formats = nodes_.formats_due(),
                       .disk_full = actor_.disk_full_,
                       .now_ns = actor_.clock_.steady_ns()},
                      nodes_.greeted());
}

// Returns whether the tables have the entry now, without the journal.
bool metadata_actor::leader_part::apply_implied(const cluster::topology_entry& entry) {
  return is_implied(entry) &&
         actor_.machine_.apply(cluster::encode(entry), actor_.clock_.steady_ns()) &&
         actor_.contents_.places.find(std::get<cluster::log_placed>(entry).row.log) != nullptr;
}

bool metadata_actor::leader_part::is_implied(const cluster::topology_entry& entry) const {
  const auto* placed = std::get_if<cluster::log_placed>(&entry);
  return options_.alone && placed != nullptr && actor_.contents_.places.is_implied(placed->row);
}

void metadata_actor::leader_part::place(topic_id topic) {
  if (leads()) // else begin() looks at all topics
    duties_.place(topic);
}

void metadata_actor::leader_part::altered(log_id log, const cluster::topic& row) {
  duties_.altered(log, cluster::limits_of(row.policy, actor_.options_.retention),
                  actor_.clock_.steady_ns());
}

void metadata_actor::leader_part::placed(log_id log) {
  duties_.placed(log, log.value < cluster::internal_logs &&
                          actor_.contents_.places.find(log) == nullptr);
}

// -- reports ---------------------------------------------------------------------------------

void metadata_actor::leader_part::take(const wire::logs_report& report) {
  const auto now_ns = actor_.clock_.steady_ns();
  for (const auto& each : report.logs) {
    const bool placed = actor_.contents_.places.find(each.log) != nullptr;
    if (!placed && each.log.value < cluster::internal_logs)
      continue; // deleted: its leader does not know it yet
    if (reports_.add(report.node, each, now_ns))
      duties_.check_soon();
    if (!placed)
      continue; // no topic's
    learn_leader(each.log, each.current_term, report.node);
    actor_.arrived(each.log, true, {}); // it takes appends: a new topic is usable
  }
  for (const auto log : report.damaged)
    reports_.add_damaged(log, report.node, now_ns);
}

// Requests of clients that come through this node find leaders that it has no replica with. A
// replica here knows better when it leads, or takes part in an election.
void metadata_actor::leader_part::learn_leader(log_id log, term in_term, node_id leader) {
  const auto known = actor_.leaders_.where(log);
  if (leader == options_.self.id || known == whereabouts{place::node, leader} ||
      (replicas_.has(log) && (known.at == place::here || known.at == place::leaderless)))
    return;
  actor_.leaders_.led(log, in_term, leader, false);
  for (const auto& network : actor_.routes_.networks)
    actor_.send(network, log_led{log, in_term, leader, false});
}

} // namespace lance::actors
