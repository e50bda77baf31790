// The part of a history that only clusters with disks have. It plays `__meta` for their shards, and
// changes the settings of topics and the disk levels of nodes.
#include "actors/messages/log_config.hpp"
#include "runtime/formats.hpp"
#include "tests/sim/cluster_history.hpp"
#include "tests/sim/node/setting_changes.hpp"
#include "tests/sim/sim_wal.hpp"

namespace lance::sim {

void cluster_history::make_machine(cluster_node& node) {
  real_node::hooks hooks;
  // A query of terms names no single log.
  hooks.send = [this, &node](letter one) {
    const bool has_log = !std::holds_alternative<cluster::term_query>(one.what.body);
    const std::size_t log = has_log ? one.what.log.value - 1 : 0;
    send(node, log, std::move(one));
  };
  hooks.propose_start = [this](log_id log, batch_number start) {
    for (auto& each : nodes_)
      after(each, world_.some_ns(1, 20),
            [this, &each, log, start] { trim(each, log.value - 1, start); });
  };
  node.clock = std::make_unique<node_clock>([this, &node] { return time_of(node); });
  node.machine = std::make_unique<real_node>(world_, node.id, shape_, std::move(hooks));
  node.machine->clock = node.clock.get();
  node.machine->clock_rate = node.rate;
}

bool cluster_history::start_shard(cluster_node& node) {
  const auto& first = logs_.front();
  const bool is_founder = first.founder == node.id;
  node.machine->has_joined = !is_founder || first.ever_shared;
  node.machine->start(is_founder && !first.shared);
  if (node.machine->disk.dead())
    return false;
  for (const auto& other : nodes_)
    if (node.links.is_up(other.id))
      connect_shard(node, other);
  for (std::size_t log = 0; log < logs_.size(); ++log)
    configure(node, log);
  return true;
}

// An older node runs today's shard too, but uses only what its format level has.
void cluster_history::connect_shard(cluster_node& here, const cluster_node& to) {
  const bool are_new = here.options.links != nullptr && to.options.links != nullptr;
  here.machine->connect(to.id, are_new ? runtime::newest_formats : runtime::resignations_level - 1);
}

void cluster_history::poll_shards() {
  for (auto& node : nodes_) {
    if (!node.alive)
      continue;
    node.machine->poll();
    if (node.machine->disk.dead()) {
      report_.counts.note(cluster_event::crashed_in_output);
      crash(node);
    }
  }
}

// A shard is shared with all its logs.
void cluster_history::share_shards(bool has_port) {
  auto& founder = nodes_.front();
  const bool joins = founder.alive && !founder.machine->process->shard().options.groups.alone;
  if (joins)
    founder.machine->process->shard().home.set_shared();
  for (auto& each : logs_) {
    each.shared = each.shared || has_port;
    each.ever_shared = each.ever_shared || joins;
  }
}

// Each node opens each log, so that any of them can become a replica. Without a placement the
// leader changes no replicas, and in the quiet end none must change.
void cluster_history::configure(cluster_node& node, std::size_t log) {
  const auto& state = logs_[log];
  auto& process = *node.machine->process;
  cluster::topic topic;
  topic.id = topic_id{state.id.value};
  topic.name = "t" + std::to_string(state.id.value);
  topic.policy = state.policy;
  topic.policy.mode = state.mode;
  if (may_lose_)
    topic.policy.level = disks_.coin() ? durability::written : durability::memory;
  cluster::log_placement row;
  row.log = state.id;
  row.created = state.created;
  if (!quiet_ && state.ever_shared && eager_)
    row.replicas = state.wanted.empty() ? state.created : state.wanted;
  auto config = actors::log_config_of(
      {.data_directory = data_directory, .linger_ns = disks_.below(3) * 100 * us_in_ns}, topic, row,
      {}, false);
  config.policy.replicated = !process.shard().options.groups.alone;
  config.policy.lift_fence = quiet_ || harm_.coin();
  process.to_storage().post(std::move(config));
}

void cluster_history::configure_all(std::size_t log) {
  for (auto& node : nodes_)
    after(node, world_.some_ns(0, world_.fault(8) ? 300 : 3),
          [this, &node, log] { configure(node, log); });
}

// Only a snapshot may move the start of the journal.
void cluster_history::change_topic(std::size_t log) {
  auto& state = logs_[log];
  report_.counts.note(cluster_event::topic_changed);
  if (harm_.below(4) == 0)
    state.mode = harm_.below(4) == 0 ? ack_mode::l1 : ack_mode::l2;
  else if (!journal_ || log != 0)
    state.policy = merged(state.policy, some_retention_change(world_));
  configure_all(log);
}

void cluster_history::delete_records(std::size_t log) {
  if (auto* leader = leader_of(log); leader != nullptr && (!journal_ || log != 0))
    leader->logs[log].real->delete_records();
}

void cluster_history::lower_disk(cluster_node& node) {
  using enum storage::disk_level;
  report_.counts.note(cluster_event::disk_low);
  set_disk(node, harm_.below(3) == 0 ? stop_writes : warn);
  loop_.after(world_.some_ns(20, 800), [this, &node] { set_disk(node, storage::disk_level::ok); });
}

void cluster_history::set_disk(cluster_node& node, storage::disk_level level) {
  told_.note("disk level", {node.id.value, static_cast<std::uint64_t>(level)});
  node.machine->disk_level = level;
  if (node.alive)
    node.machine->process->disk_changed();
}

// These come on top of the faults that all clusters have.
void cluster_history::operate_shards() {
  const auto log = harm_.below(logs_.size());
  const auto kind = harm_.below(24);
  if (kind < 2)
    change_topic(log);
  else if (kind < 4)
    delete_records(log);
  else if (kind == 4)
    lower_disk(any());
}

// Two truncations within a lap of the write-ahead log are rare. So a replica that was truncated
// gets the leadership, and loses it with a batch that no other node has.
void cluster_history::truncate_again(cluster_node& node, std::size_t log) {
  after(node, world_.some_ns(3, 15), [this, &node, log] {
    if (auto* leader = leader_of(log); leader != nullptr && !quiet_)
      act(*leader, log,
          [&](sim_member& member, cluster::moment at) { (void)member.transfer(at, node.id); });
  });
  after(node, world_.some_ns(30, 60), [this, &node, log] {
    if (quiet_ || !node.logs[log].member->accepting())
      return;
    network_->heal();
    for (auto& other : nodes_) {
      network_->cut(node.at, other.at);
      break_link(other, node);
    }
    lines_stay_until_ns_ = loop_.now_ns() + 2 * options_.election_ns;
    node.logs[log].real->produce(next_id_++, 1, 100);
    after(node, 5 * ms_in_ns, [this, &node, log] {
      act(node, log, [](sim_member& member, cluster::moment at) { member.set_fit(at, false); });
    });
  });
}

} // namespace lance::sim
