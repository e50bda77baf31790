// What clients and operators want in a history.
#include "cluster/metadata/topology.hpp"
#include "tests/sim/cluster_history.hpp"

namespace lance::sim {

using namespace cluster;

namespace {

// Batches that clients have on their way to one leader: what is not acknowledged is bounded.
constexpr std::size_t waiting_max = 500;

} // namespace

void cluster_history::client_deed() {
  if (clients_stopped_)
    return;
  for (auto deeds = traffic_.between(1, 3); deeds > 0; --deeds) {
    auto& node = nodes_[traffic_.below(nodes_.size())];
    const auto log = traffic_.below(logs_.size());
    if (!node.runs(log))
      continue;
    const bool lonely = nodes_.size() > 1 && node.logs[log].member->core().leads_alone();
    if (!quiet_ && traffic_.below(lonely ? 10 : 40) == 0)
      ask_something(node, log);
    if (node.alive && traffic_.below(4) == 0)
      read(node, log);
    if (!node.alive || !node.logs[log].member->accepting() ||
        node.logs[log].waiting.size() >= waiting_max)
      continue;
    // New entries wait until those under way are read and summed up.
    sum_due_ = sum_due_ || (journal_ && log == 0 && traffic_.below(300) == 0);
    if (sum_due_ && log == 0) {
      sum_journal_up(node);
      continue;
    }
    const auto id = next_id_++;
    if (journal_ && log == 0)
      journal_->plan(node.at, id, node.build);
    // Now and then the largest that there may be.
    const auto bytes = !how_.disks                ? traffic_.between(50, 400)
                       : traffic_.below(200) == 0 ? real_node::payload_bytes_max
                                                  : traffic_.between(50, 3000);
    if (how_.disks) {
      node.logs[log].real->produce(id, 1, bytes);
      continue;
    }
    act(node, log, [&](sim_member& member, moment at) {
      const auto in_term = member.core().current_term();
      const auto number = node.logs[log].model->propose(at, id, bytes);
      // It may already have led to another role: nobody tells of it any more then.
      if (number && member.alive() && member.core().current_term() == in_term &&
          member.core().now() == role::leader)
        node.logs[log].waiting.push_back({*number, id});
    });
  }
}

// The log may be cut in front of it as soon as it is committed. One that a change of leaders ends
// in the middle says nothing new.
void cluster_history::sum_journal_up(cluster_node& node) {
  if (!node.logs[0].waiting.empty()) // ingestion may hold an entry that its log does not show yet
    return;
  auto* const real = node.logs[0].real;
  if (real != nullptr && real->produces())
    return;
  std::optional<batch_number> first;
  const auto rows = journal_->sum_up(node.at, *node.logs[0].member);
  sum_due_ = rows.empty();
  if (real != nullptr && !rows.empty()) {
    real->produce(next_id_, rows.size(), 100);
    for (const auto& each : rows)
      journal_->row(next_id_++, each);
    return journal_->summed_up(real->disk.end(), next_id_ - 1);
  }
  for (const auto& each : rows) {
    const auto id = next_id_++;
    std::optional<batch_number> number;
    act(node, 0,
        [&](sim_member&, moment at) { number = node.logs[0].model->propose(at, id, 100); });
    if (!number)
      return;
    first = first.value_or(*number);
    journal_->row(id, each);
    if (&each == &rows.back())
      journal_->summed_up(*first, id);
  }
}

void cluster_history::read(cluster_node& node, std::size_t log) {
  auto& one = node.logs[log];
  if (how_.disks && one.reads.size() >= reads_max)
    return;
  act(node, log, [&](sim_member& member, moment at) {
    const auto token = next_id_++;
    one.reads[token] = logs_[log].promises->read_asked();
    if (!member.read(at, token))
      one.reads.erase(token);
  });
}

// From everybody who leads or believes to, while one follows the other.
void cluster_history::read_from_all(std::size_t log) {
  constexpr unsigned times = 5;
  for (unsigned i = 1; i <= times; ++i)
    loop_.after(i * traffic_.between(5, 20) * ms_in_ns, [this, log] {
      for (auto& node : nodes_)
        if (node.runs(log) && node.logs[log].member->core().now() == role::leader)
          read(node, log);
    });
}

void cluster_history::ask_something(cluster_node& node, std::size_t log) {
  const auto other = nodes_[traffic_.below(nodes_.size())].id;
  const auto what = traffic_.below(10);
  auto& wanted = logs_[log].wanted;
  if (wanted.empty() || traffic_.below(8) == 0) {
    wanted = {other};
    for (const auto& each : nodes_)
      if (each.id != other && traffic_.coin())
        wanted.push_back(each.id);
    if (how_.disks)
      configure_all(log);
  }
  bool refused = false;
  bool changed = false;
  const auto change = [&](sim_member& member, moment at, membership_step step, node_id about) {
    const auto done = member.change(at, step, about);
    refused = !done && done.error().code == errc::unsupported;
    changed = done.has_value();
    if (done)
      report_.counts.note(cluster_event::members_changed);
  };
  auto* model = node.logs[log].model;
  if (model != nullptr && node.options.links != nullptr && !model->core().alone() &&
      linking_.below(8) == 0)
    return act(node, log, [&](sim_member&, moment at) {
      if (model->resign(at))
        report_.counts.note(cluster_event::resigned);
    });
  if (how_.disks)
    share_shards(false);
  else
    logs_[log].ever_shared = logs_[log].ever_shared || logs_[log].shared;
  act(node, log, [&](sim_member& member, moment at) {
    const bool grows = member.core().leads_alone() && nodes_.size() > 1 && traffic_.coin();
    if (grows) {
      change(member, at, membership_step::add_learner, other);
    } else if (what < 4) {
      if (member.transfer(at, other))
        report_.counts.note(cluster_event::handed_over);
    } else if (what < 7) {
      const auto next = next_member_step(member.core().members(), wanted, node.id,
                                         [&](node_id) { return traffic_.coin(); });
      if (next)
        change(member, at, next->step, next->node);
    } else {
      constexpr membership_step steps[] = {membership_step::add_learner, membership_step::promote,
                                           membership_step::promote, membership_step::demote,
                                           membership_step::remove};
      auto step = traffic_.pick(steps);
      auto about = other;
      // A voter that stays away becomes a learner.
      if (const auto due = member.core().demotion_due(at)) {
        step = membership_step::demote;
        about = *due;
      }
      change(member, at, step, about);
    }
  });
  // The change may be on its way to the others, and not on the own disk.
  if (changed && !quiet_ && traffic_.below(3) == 0)
    after(node, traffic_.below(ms_in_ns), [this, &node] { crash(node); });
  // Before others can join, the only node of the log is restarted with a port for them.
  if (refused && node.alive && !quiet_) {
    logs_[log].shared = true;
    if (how_.disks)
      share_shards(true);
    end_and_start(node, 100);
  }
}

} // namespace lance::sim
