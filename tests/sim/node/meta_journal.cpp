#include "tests/sim/node/meta_journal.hpp"

#include "cluster/metadata/topic_checks.hpp"

namespace lance::sim {

namespace {

cluster::node_row founding_node() {
  return {.id = node_id{1}, .peer = "a:1", .client = "a:2", .rack = {}};
}

// The workload places the replicas, so the checks of a topic get no table of nodes.
cluster::topic_facts facts_for_topics(const cluster::metadata& topics, const scenario& world) {
  static const cluster::topology no_nodes;
  return {.topics = topics,
          .places = no_nodes,
          .formats = runtime::newest_formats,
          .has_bucket = world.bucket.has_bucket};
}

} // namespace

meta_journal::meta_journal(scenario& world, std::function<void()> appended)
    : world_(world), appended_(std::move(appended)), duties_(reports, world.grace_ns) {}

void meta_journal::append(const cluster::remote::encoded_entries& more) {
  for (const auto& each : more) {
    world_.told.note("entry: kind", {static_cast<std::uint64_t>(*cluster::kind_of(each))});
    const auto before = tables.places.logs();
    tables.accept(entries.emplace_back(each));
    for (const auto& [log, row] : before)
      if (const auto* after = tables.places.find(log); after == nullptr || *after != row)
        duties_.placed(log, after == nullptr);
  }
  appended_();
}

void meta_journal::form_cluster() {
  append({encode(cluster::node_kept{founding_node()})});
}

void meta_journal::elect(std::optional<node_id> node) {
  leader = node;
  ++current_term.value;
  duties_.end();
  starts_ = {};
}

bool meta_journal::takes_entries() const noexcept {
  return leader && world_.loop.now_ns() >= stalled_until_ns;
}

// -- topics --------------------------------------------------------------------------------------

log_id meta_journal::next_log() const {
  return cluster::log_of(topic_id{tables.topics.next_id()});
}

void meta_journal::create_topic(wire::topic_policy policy, const std::vector<node_id>& replicas) {
  const auto log = next_log();
  policy.mode = ack_mode::l2;
  const auto created = plan_topic_creation(facts_for_topics(tables.topics, world_),
                                           {"t" + std::to_string(log.value), std::move(policy)}, 1);
  const cluster::log_placement row{log, topic_id{log.value}, 0, replicas, batch_number{1}, replicas,
                                   {}};
  append({encode(created.value()), encode(cluster::log_placed{row})});
}

bool meta_journal::change_topic(log_id log, wire::topic_policy change) {
  const topic_id topic{log.value};
  std::string text = "change:";
  for (const auto& [name, value] : change.settings)
    text.append(" ").append(name).append("=").append(value);
  if (change.max_age_secs)
    text += " max_age_secs=" + std::to_string(*change.max_age_secs);
  if (change.max_bytes)
    text += " max_bytes=" + std::to_string(*change.max_bytes);
  const auto planned =
      plan_topic_change(facts_for_topics(tables.topics, world_), topic, {{}, std::move(change)});
  world_.told.note(planned ? text : text + " is refused: " + planned.error().why, {});
  if (!planned)
    return false;
  append({encode(*planned)});
  duties_.altered(log, limits_of(tables.topics.find(topic)->policy, {}), world_.loop.now_ns());
  return true;
}

// -- reports -------------------------------------------------------------------------------------

void meta_journal::take(node_id from, const actors::leader_report& report) {
  for (const auto& each : report.logs)
    if (tables.places.find(each.log) != nullptr)
      reports.add(from, each, world_.loop.now_ns());
  for (const auto& each : report.starts)
    starts_.add(from, each);
}

void meta_journal::work() {
  if (!takes_entries())
    return;
  while (!starts_.empty()) {
    const auto each = starts_.take(tables.places);
    append(
        plan_reported_start(tables.table, tables.places, each.log, each.start, each.first_record));
  }
  if (reports.rows().empty())
    return;
  cluster::greeted_nodes greeted{founding_node()};
  const cluster::duty_facts facts{tables.topics, tables.places,       *leader, false, {}, {}, {}, 0,
                                  false,         world_.loop.now_ns()};
  duties_.check_soon();
  for (const auto& each : duties_.next(facts, greeted))
    if (follows_report(each))
      append({encode(each)});
}

// The other duties would undo the placements of the workload.
bool meta_journal::follows_report(const cluster::topology_entry& entry) const {
  const auto* placed = std::get_if<cluster::log_placed>(&entry);
  const auto* before = placed != nullptr ? tables.places.find(placed->row.log) : nullptr;
  return std::holds_alternative<cluster::log_start_moved>(entry) ||
         (before != nullptr && before->replicas == placed->row.replicas);
}

} // namespace lance::sim
