#include "tests/sim/node/sim_cluster.hpp"

#include <algorithm>

#include "actors/messages/log_config.hpp"
#include "storage/compaction/key_map.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim {

sim_cluster::sim_cluster(scenario& world)
    : meta(world, [this] { entries_appended(); }),
      network_(world, [this](actors::peer_message& message) { receiving(message); }),
      scenario_(world) {}

sim_broker& sim_cluster::add_node() {
  return nodes_.emplace_back(scenario_, node_id{static_cast<std::uint16_t>(nodes_.size() + 1)});
}

void sim_cluster::begin() {
  timers_.emplace(scenario_.loop);
  tick();
}

void sim_cluster::end() {
  for (auto& node : nodes_)
    retire(node);
  timers_.reset();
}

void sim_cluster::repeat(std::uint64_t least_ms, std::uint64_t most_ms,
                         std::function<void()> what) {
  timers_->after(scenario_.some_ns(least_ms, most_ms), [=, this, run = std::move(what)] {
    run();
    repeat(least_ms, most_ms, run);
  });
}

void sim_cluster::use_log(log_id log) {
  log_ = log;
  kept_offset_ = {};
  deletions_.emplace(scenario_);
}

// -- processes -----------------------------------------------------------------------------------

void sim_cluster::start(sim_broker& node) {
  if (node.is_retired)
    return;
  scenario_.told.note("starts: node", {node.id.value});
  if (!node.disk.exists(data_directory) && scenario_.fault(4)) // While it makes its directories.
    node.disk.die_in(scenario_.random.below(scenario_.one_in(3) ? 3 : 50));
  else if (scenario_.fault(10))
    node.disk.die_in(scenario_.random.below(80));
  node.paused_until_ns = 0;
  node.running = std::make_unique<running_node>(node);
  if (node.disk.dead())
    return;
  actors::shard_storage_options options;
  options.groups.alone = unshared;
  options.key_map_bytes =
      (scenario_.one_in(4) ? scenario_.random.between(3, 6) : 64) * storage::key_map::bytes_per_key;
  starting(node, options);
  auto& process = node.running->process;
  process.start(options, neighbors_of(node));
  network_.attach(node, process);
  catch_up(node);
  process.to_ingestion().post(actors::tables_lease{actors::tables_status::current});
}

void sim_cluster::stop(sim_broker& node) {
  const bool keeps_power = node.is_retired || scenario_.fault(2);
  scenario_.told.note(keeps_power ? "is killed: node" : "loses power: node", {node.id.value});
  node.disk.die();
  network_.detach(node.id);
  stopping(node);
  node.running.reset();
  stopped(node);
  LANCE_CHECK(node.disk.open_files == 0, node.disk.open_files); // Else the shard has leaked.
  keeps_power ? node.disk.kill() : node.disk.crash();
  if (meta.leader == node.id)
    meta.elect(std::nullopt);
}

void sim_cluster::retire(sim_broker& node) {
  node.is_retired = true;
  if (node.running)
    stop(node);
}

void sim_cluster::poll() {
  network_.poll();
  for (auto& node : nodes_) {
    if (node.running)
      node.running->process.poll();
    if (!node.running || !node.disk.dead())
      continue;
    stop(node);
    const bool stays_away = nodes_.size() > 1 && scenario_.fault(3);
    timers_->after(scenario_.some_ns(1, stays_away ? 1300 : 100), [this, &node] { start(node); });
  }
}

shard_process::neighbors sim_cluster::neighbors_of(sim_broker& node) {
  const auto take_report = [this, &node](const actors::leader_report& report) {
    meta.take(node.id, report);
  };
  const auto take_sealed = [this, &node](runtime::message_ref<actors::sealed>& message) {
    note_sealed(node, *message);
  };
  const auto after_turn = [this, &node] {
    for (auto& [id, log] : node.running->process.shard().logs) {
      if (log.files == nullptr)
        continue;
      scenario_.require(node.disk.dead() || !log.is_damaged(), "a replica is damaged on node",
                        node.id.value);
      inspect(node, log);
    }
  };
  return {node.running->client.handlers().or_else(take_report), {take_sealed}, after_turn};
}

void sim_cluster::note_sealed(sim_broker& node, actors::sealed& message) {
  for (const auto& part : message.parts())
    for (const auto& each : part.run.batches) {
      const auto& header = each.header;
      scenario_.told.note("placed: node, term, batch, record, records, position",
                          {node.id.value, header.in_term.value, header.number.value,
                           header.first_record.value, header.record_count, each.position});
      if (header.log == log_)
        deletions_->placed(each);
      if (header.has(storage::batch_flag::control)) {
        placed(header, {.deletes_before = record_number{header.producer_sequence}});
        continue;
      }
      const auto ack =
          std::ranges::find(message.acks_of(part), header.number, &actors::pending_ack::batch);
      placed(header, node.running->client.produced(ack->to.ticket));
      if (header.number.value % scenario_.segment_batches == 0)
        node.running->process.to_ingestion().post(actors::end_segment{header.log});
    }
}

void sim_cluster::check_deletions(const actors::shard_log& log) {
  if (log.id != log_)
    return;
  const auto& known = log.replica.core().log();
  deletions_->committed(known.terms, known.committed_end);
  deletions_->check_start(log.replica.visible().first_of(*log.files));
}

sim_broker* sim_cluster::any_running() {
  const auto first = scenario_.random.below(nodes_.size());
  for (std::size_t at = 0; at < nodes_.size(); ++at)
    if (auto& node = nodes_[(first + at) % nodes_.size()]; node.running && !node.disk.dead())
      return &node;
  return nullptr;
}

sim_broker* sim_cluster::any_leader() {
  const auto first = scenario_.random.below(nodes_.size());
  for (std::size_t at = 0; at < nodes_.size(); ++at) {
    auto& node = nodes_[(first + at) % nodes_.size()];
    if (const auto* log = log_on(node);
        log != nullptr && log->replica.leads() && log->replica.core().settled())
      return &node;
  }
  return nullptr;
}

actors::shard_log* sim_cluster::log_on(const sim_broker& node) const {
  return node.running ? node.running->process.find(log_) : nullptr;
}

// -- __meta --------------------------------------------------------------------------------------

const cluster::topic_policy& sim_cluster::policy() const {
  return meta.tables.topics.find(placement()->topic)->policy;
}

void sim_cluster::elect() {
  auto* const leader = any_running();
  if (leader == nullptr)
    return;
  meta.elect(leader->id);
  entries_appended();
  catch_up(*leader);
  for (auto& node : nodes_)
    if (node.running)
      node.running->process.to_storage().post(actors::reports_wanted{});
}

void sim_cluster::entries_appended() {
  if (deletions_ && placement() != nullptr) {
    note_conditions();
    deletions_->check_start(placement()->start);
    tables_changed();
  }
  for (auto& node : nodes_)
    if (node.running)
      node.running->process.timers().after(scenario_.some_ns(0, scenario_.fault(8) ? 500 : 3),
                                           [this, &node] { catch_up(node); });
}

void sim_cluster::catch_up(sim_broker& node) {
  auto& running = *node.running;
  for (; running.applied < meta.entries.size(); ++running.applied) {
    running.tables.accept(meta.entries[running.applied]);
    if (!running.placed.empty()) // As in the server, an open log sees each change of its topic.
      place_logs(node);
  }
  caught_up(node);
  place_logs(node);
}

void sim_cluster::place_logs(sim_broker& node) {
  auto& running = *node.running;
  const auto& tables = running.tables;
  std::erase_if(running.placed, [&](const auto& each) {
    const auto* row = tables.places.find(each.first);
    if (row != nullptr && row->open_on(node.id))
      return false;
    running.process.to_ingestion().post(actors::delete_log{each.first, nullptr, 0, row != nullptr});
    return true;
  });
  for (const auto& [log, row] : tables.places.logs()) {
    if (!row.open_on(node.id) || (!running.placed.contains(log) && !may_open(node, row)))
      continue;
    const auto& topic = *tables.topics.find(row.topic);
    if (const std::pair now{row, topic.policy}; std::exchange(running.placed[log], now) == now)
      continue;
    auto& shard = running.process.to_storage();
    shard.post(actors::log_config_of({.data_directory = data_directory, .remote = scenario_.bucket},
                                     topic, row, tables.table, false));
    if (row.start > cluster::log_placement{}.start)
      shard.post(actors::drop_before{log, row.start});
  }
}

} // namespace lance::sim
