// What goes wrong in a history: lines, nodes, clocks and disks.
#include <algorithm>

#include "tests/sim/cluster_history.hpp"

namespace lance::sim {

using namespace cluster;

void cluster_history::some_harm() {
  const bool lines_stay = loop_.now_ns() < lines_stay_until_ns_;
  switch (harm_.below(8)) {
  case 0:
  case 1:
    if (!lines_stay)
      harm_lines();
    return;
  case 2:
  case 3:
    return harm_node(any());
  case 4:
  case 5:
    if (auto& node = any(); !node.alive)
      start(node);
    return;
  case 6:
    if (!lines_stay)
      network_->heal();
    return;
  default:
    network_->loss = harm_.below(3) * harm_.below(150'000);
    network_->repeat = harm_.below(3) * harm_.below(150'000);
    network_->delay_ns = (harm_.below(4) == 0 ? 30 : 1) * harm_.between(100, 1500) * us_in_ns;
  }
}

void cluster_history::break_link(cluster_node& here, const cluster_node& to) {
  if (!here.alive || here.id == to.id)
    return;
  report_.counts.note(cluster_event::link_broken);
  here.links.disconnect(to.id, time_of(here));
  if (here.machine)
    here.machine->disconnect(to.id);
  for (auto& one : here.logs)
    if (one.model != nullptr && one.model->alive())
      one.model->unlinked(now(here), to.id);
  if (harm_.below(2) != 0) // Half of the connections come back before any message.
    make_link(here, to);
}

void cluster_history::make_link(cluster_node& here, const cluster_node& to) {
  here.links.connect(to.id, to.options.links != nullptr, time_of(here));
  if (here.machine)
    return connect_shard(here, to);
  for (auto& one : here.logs)
    if (one.model->alive())
      one.model->linked(now(here), to.id);
}

// The tables know nothing of cut lines, and the two ends of a link do not agree. So a table is
// often wrong in either direction, which may cost time but never a batch.
void cluster_history::mend_links(cluster_node& node) {
  if (node.options.links == nullptr && !node.machine)
    return;
  for (const auto& other : nodes_)
    if (other.alive && other.id != node.id && !node.links.is_up(other.id) &&
        (quiet_ || linking_.below(4) == 0))
      make_link(node, other);
}

void cluster_history::harm_lines() {
  if (harm_.below(16) == 0)
    return leave_leader_alone();
  if (harm_.below(may_lose_ ? 4 : 24) == 0)
    return let_one_outlive();
  if (harm_.below(4) == 0)
    return break_link(any(), any());
  auto& net = *network_;
  const auto count = net.nodes();
  const auto sides = harm_.next();
  const auto side = [&](std::size_t node) { return (sides >> node & 1) != 0; };
  const auto a = harm_.below(count);
  const auto b = harm_.below(count);
  switch (harm_.below(5)) {
  case 0: // two sides; with 1, a node that hears both
  case 1: {
    const bool bridge = harm_.coin();
    report_.counts.note(bridge ? cluster_event::bridged : cluster_event::partitioned);
    for (std::size_t i = 0; i < count; ++i)
      for (std::size_t j = 0; j < count; ++j)
        if (side(i) != side(j) && !(bridge && (i == a || j == a)))
          net.cut(i, j);
    return;
  }
  case 2: // alone
    report_.counts.note(cluster_event::partitioned);
    for (std::size_t i = 0; i < count; ++i) {
      net.cut(i, a);
      net.cut(a, i);
    }
    return;
  case 3: { // deaf, mute, or one line in one direction
    report_.counts.note(cluster_event::cut_one_way);
    const auto how = harm_.below(3);
    for (std::size_t i = 0; i < count; ++i) {
      if (how == 0)
        net.cut(i, a);
      if (how == 1)
        net.cut(a, i);
    }
    if (how == 2)
      net.cut(a, b);
    return;
  }
  default:
    report_.counts.note(cluster_event::link_slow);
    net.slow(a, b, harm_.between(5, 80) * ms_in_ns);
  }
}

// Its clients still reach it, for so long that the others elect another one: whatever it takes and
// tells meanwhile must not count. Often its clock stands still at first, so that it is slow to see.
void cluster_history::leave_leader_alone() {
  auto* leader = leader_of(harm_.below(logs_.size()));
  if (leader == nullptr)
    return;
  report_.counts.note(cluster_event::leader_alone);
  network_->heal();
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    network_->cut(i, leader->at);
    network_->cut(leader->at, i);
  }
  if (harm_.coin())
    leader->offset_ns -= static_cast<std::int64_t>(harm_.below(2 * options_.election_ns));
  lines_stay_until_ns_ = loop_.now_ns() + harm_.between(1, 4) * options_.election_ns;
}

// A machine that is moved, while all others die: they go on without it, and with what they still
// have.
void cluster_history::let_one_outlive() {
  auto& left = any();
  if (!left.alive || nodes_.size() < 3)
    return;
  report_.counts.note(cluster_event::outlived);
  network_->heal();
  std::vector<batch_number> lost_from; // by all of them, where durability allows it
  for (const auto& one : left.logs) {
    const auto end = one.member->alive() ? one.member->core().log().committed_end.value : 0;
    lost_from.emplace_back(end - std::min(end, harm_.below(20)));
  }
  for (auto& each : nodes_) {
    if (each.id == left.id)
      continue;
    network_->cut(each.at, left.at);
    network_->cut(left.at, each.at);
    if (!each.alive)
      continue;
    for (std::size_t log = 0; log < logs_.size() && may_lose_; ++log)
      if (auto* model = each.logs[log].model; model != nullptr)
        model->disk.truncate(std::max(model->flushed_end(), lost_from[log]));
    crash(each, true);
  }
  for (auto& each : nodes_)
    if (!each.alive)
      start(each);
  lines_stay_until_ns_ = loop_.now_ns() + harm_.between(2, 8) * options_.election_ns;
}

void cluster_history::harm_node(cluster_node& node) {
  const auto log = harm_.below(logs_.size());
  switch (harm_.below(how_.disks ? 15 : 11)) {
  case 0:
    if (node.alive)
      crash(node);
    return;
  case 10:
    return leave_behind(node);
  case 11:
  case 12:
  case 13:
  case 14:
    return harm_disk(node);
  case 1:
  case 2:
    if (node.alive)
      node.die_in = harm_.below(80); // in the middle of something
    return;
  case 3:
    if (harm_.below(4) == 0)
      return restart_all();
    if (harm_.below(6) == 0) {
      report_.counts.note(cluster_event::power_lost);
      for (auto& each : nodes_)
        if (each.alive)
          crash(each, true);
      for (auto& each : nodes_)
        start(each);
    }
    return;
  case 4:
  case 5:
    report_.counts.note(cluster_event::disk_slow);
    node.slow_until = loop_.now_ns() + harm_.between(20, 800) * ms_in_ns;
    if (node.machine)
      node.machine->disk.rates.slow = harm_.between(1'000, 100'000);
    return;
  case 6:
    report_.counts.note(cluster_event::clock_jumped);
    node.offset_ns += static_cast<std::int64_t>(harm_.below(600 * ms_in_ns)) -
                      static_cast<std::int64_t>(200 * ms_in_ns);
    return;
  case 7:
    if (node.alive) {
      const bool fit = harm_.below(3) != 0;
      if (!fit)
        report_.counts.note(cluster_event::log_unfit);
      act(node, log, [&](sim_member& member, moment at) { member.set_fit(at, fit); });
    }
    return;
  default:
    if (node.runs(log)) {
      const auto start = node.logs[log].member->disk.start.value;
      const auto end = node.logs[log].member->core().log().committed_end.value;
      if (end > start)
        trim(node, log, batch_number{start + harm_.below(end - start + 1)});
    }
  }
}

// Retention. A journal keeps what its newest summary does not say.
void cluster_history::trim(cluster_node& node, std::size_t log, batch_number to) {
  if (journal_ && log == 0)
    to = std::min(to, journal_->needed_from());
  act(node, log, [&](sim_member& member, moment at) {
    if (to > member.disk.start && member.trim(at, to))
      report_.counts.note(cluster_event::trimmed);
  });
}

// What it lacks when it comes back, the others have no more.
void cluster_history::leave_behind(cluster_node& node) {
  if (node.alive)
    crash(node);
  report_.counts.note(cluster_event::left_behind);
  ++node.life; // not back by itself
  const auto away_ns = harm_.between(200, 900) * ms_in_ns;
  for (auto& other : nodes_)
    loop_.after(away_ns + harm_.below(20 * ms_in_ns), [this, &other] {
      for (std::size_t log = 0; log < logs_.size() && !quiet_ && other.alive; ++log)
        if (other.runs(log))
          trim(other, log, other.logs[log].member->core().log().committed_end);
    });
  loop_.after(away_ns + harm_.between(20, 200) * ms_in_ns, [this, &node, life = node.life] {
    if (!node.alive && node.life == life)
      start(node);
  });
}

// One after the other, as an upgrade does it; the next one not before the last one is back. What
// the new build writes the old one need not know.
void cluster_history::restart_all() {
  report_.counts.note(cluster_event::rolled);
  ++newest_build_;
  for (std::size_t i = 0; i < nodes_.size(); ++i)
    loop_.after((i + 1) * harm_.between(20, 200) * ms_in_ns, [this, &node = nodes_[i]] {
      if (quiet_ || broken_.any())
        return;
      node.build = newest_build_;
      if (node.alive)
        end_and_start(node, 100);
      else
        start(node);
    });
}

// In good order if it takes no longer than that.
void cluster_history::end_and_start(cluster_node& node, unsigned tries) {
  const bool ended = !node.machine || node.machine->close();
  for (std::size_t log = 0; log < logs_.size(); ++log)
    act(node, log, [](sim_member&, moment) {}); // The checkers see its last state.
  if (!node.alive)
    return; // it died over it
  if (!ended && tries > 0)
    return after(node, ms_in_ns, [this, &node, tries] { end_and_start(node, tries - 1); });
  crash(node, false);
  start(node);
}

// The disk's own moods, for a while; and a death in the middle of one of its deeds.
void cluster_history::harm_disk(cluster_node& node) {
  auto& disk = node.machine->disk;
  disk.rates = {};
  disk.capacity = ~std::uint64_t{0};
  switch (harm_.below(10)) {
  case 8:
    disk.rates.flipped = harm_.between(50'000, 300'000); // on the way; the device has it right
    return;
  case 9: // the power goes while writes are under way
    disk.rates.slow = 500'000;
    return after(node, harm_.between(1, 100) * ms_in_ns, [this, &node] { crash(node, true); });
  case 0:
    disk.rates.flush_failed = harm_.between(2'000, 100'000);
    return;
  case 1:
    disk.rates.write_failed = harm_.between(2'000, 100'000);
    return;
  case 2:
    disk.rates.read_failed = harm_.between(20'000, 500'000);
    return;
  case 3:
    disk.rates.cold_failed = harm_.between(1'000, 50'000);
    return;
  case 4:
    disk.capacity = disk.used() + harm_.below(100 * KiB);
    return;
  case 5:
  case 6:
    if (node.alive)
      disk.die_in(harm_.below(60));
    return;
  default:
    return;
  }
}

} // namespace lance::sim
