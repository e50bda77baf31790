// This part of sim_cluster has the faults, the operator and the keep-for group that all workloads
// share. It tells the deletion checker about them.
#include "tests/sim/node/sim_cluster.hpp"

#include <algorithm>

#include "tests/sim/node/setting_changes.hpp"

namespace lance::sim {

namespace {

constexpr std::uint64_t cluster_tick_ns = 150 * ms_in_ns;

bool has_low_disk(const sim_broker& node) noexcept {
  return !node.is_retired && node.disk_level != storage::disk_level::ok;
}

} // namespace

void sim_cluster::tick() {
  timers_->after(cluster_tick_ns, [this] { tick(); });
  if (!meta.leader)
    elect();
  network_.reconnect();
  meta.work();
  note_conditions();
  publish_holds();
  note_progress();
  for (auto& node : nodes_) // The operator lifts the fence after an I/O error.
    if (const auto* log = log_on(node);
        node.running && (log == nullptr || log->files->state() == storage::log_state::fenced))
      node.running->process.to_storage().post(actors::unfence_log{log_, nullptr});
}

void sim_cluster::note_conditions() {
  deletions_->set({policy(), std::ranges::any_of(nodes_, has_low_disk), store_works()});
}

void sim_cluster::note_progress() {
  const bool is_spread = std::ranges::all_of(nodes_, [this](const sim_broker& node) {
    return !node.running || (node.running->applied == meta.entries.size() &&
                             node.running->process.to_storage().empty());
  });
  if (is_spread)
    deletions_->conditions_spread();
  const auto* const leader = any_leader();
  const auto in_term = leader != nullptr ? log_on(*leader)->replica.core().current_term() : term{};
  const bool is_calm =
      std::exchange(calm_term_, in_term) == in_term && leader != nullptr && is_spread &&
      meta.takes_entries() && std::ranges::none_of(nodes_, [](const sim_broker& node) {
        return !node.is_retired &&
               (!node.running || node.disk_level == storage::disk_level::stop_writes);
      });
  deletions_->calm_for(is_calm ? cluster_tick_ns : 0);
}

// Does the work of the server's hold_watch. The group lags, and commits only now and then.
void sim_cluster::publish_holds() {
  if (const auto* const leader = scenario_.fault(12) ? any_leader() : nullptr) {
    const auto end = log_on(*leader)->replica.visible().records;
    kept_offset_ = std::max(kept_offset_, record_number{scenario_.random.between(0, end.value)});
    deletions_->group_committed(kept_offset_);
  }
  std::vector<node_id> low_disks;
  std::vector<wire::resident_partition> resident;
  for (const auto& node : nodes_)
    if (node.running && has_low_disk(node)) {
      low_disks.push_back(node.id);
      std::ranges::copy(node.running->process.holds().resident_partitions(),
                        std::back_inserter(resident));
    }
  const wire::group_offset offset{{placement()->topic, 0}, wire::unplaced_offset, kept_offset_};
  for (auto& node : nodes_)
    if (node.running) {
      auto& holds = node.running->process.holds();
      holds.note_offsets(kept_group, {&offset, 1}, scenario_.loop.now_ns());
      holds.note_low_disks(low_disks, scenario_.loop.now_ns(), resident);
    }
}

// -- faults --------------------------------------------------------------------------------------

void sim_cluster::disturb(sim_broker& node) {
  const auto kind = scenario_.random.below(8);
  const auto now_ns = scenario_.loop.now_ns();
  scenario_.told.note("disturbance: node, kind", {node.id.value, kind});
  deletions_->calm_for(0);
  if (kind < 2) {
    node.disk.die_in(scenario_.random.below(60));
  } else if (kind == 2) {
    network_.isolate(node.id, scenario_.some_ns(100, 1300));
  } else if (kind == 3) {
    node.paused_until_ns = std::max(node.paused_until_ns, now_ns + scenario_.some_ns(50, 600));
  } else if (kind == 4) {
    elect();
  } else if (kind == 5) {
    meta.stalled_until_ns = now_ns + scenario_.some_ns(100, 1500);
  } else if (auto row = *placement(); meta.takes_entries() && row.leaving.empty()) {
    const auto found = std::find(row.replicas.begin() + 1, row.replicas.end(), node.id);
    if (found == row.replicas.end())
      return;
    std::iter_swap(row.replicas.begin(), found);
    meta.append({encode(cluster::log_placed{row})});
  }
}

void sim_cluster::set_disk(sim_broker& node, storage::disk_level level) {
  if (std::exchange(node.disk_level, level) == level)
    return;
  scenario_.told.note("disk: node, level", {node.id.value, static_cast<std::uint64_t>(level)});
  note_conditions();
  if (node.running)
    node.running->process.disk_changed();
}

void sim_cluster::heal() {
  meta.stalled_until_ns = 0;
  for (auto& node : nodes_) {
    network_.isolate(node.id, 0);
    node.disk.rates = {};
    node.disk.die_in(~std::uint64_t{0});
    node.delays_passes = false;
    set_disk(node, storage::disk_level::ok);
  }
}

// -- the operator --------------------------------------------------------------------------------

bool sim_cluster::change_topic(wire::topic_policy change) {
  return meta.takes_entries() && meta.change_topic(log_, std::move(change));
}

void sim_cluster::delete_records() {
  const auto* const leader = any_leader();
  if (leader == nullptr)
    return;
  const auto& log = *log_on(*leader);
  const auto& visible = log.replica.visible();
  const record_number before{std::min(visible.records.value, visible.first_of(*log.files).value +
                                                                 scenario_.random.between(1, 20))};
  scenario_.told.note("DeleteRecords: node, before", {leader->id.value, before.value});
  deletions_->deletion_requested(before);
  leader->running->client.delete_records(log_, before);
}

} // namespace lance::sim
