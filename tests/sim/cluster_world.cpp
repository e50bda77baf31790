#include "tests/sim/cluster_world.hpp"

#include <algorithm>

#include "tests/sim/checkers/forming.hpp"
#include "tests/sim/cluster_history.hpp"

namespace lance::sim {

using namespace cluster;

namespace {

// The streams of random numbers of one seed.
enum concern : std::uint64_t {
  shape = 100,
  story,
  harm,
  chance,
  lines,
  disks,
  traffic,
  journal,
  forming,
  ticking,
  bounds,
  linking
};

} // namespace

cluster_history::cluster_history(const cluster_run& how)
    : how_(how), shape_(how.seed, concern::shape), story_(how.seed, concern::story),
      harm_(how.seed, concern::harm), chance_(how.seed, concern::chance),
      disks_(how.seed, concern::disks), traffic_(how.seed, concern::traffic),
      linking_(how.seed, concern::linking) {
  report_.seed = how.seed;
  told_.print = how.print;
  choose_options();
  make_nodes();
}

// Small windows and tails, so that everything that can happen happens often.
void cluster_history::choose_options() {
  options_.election_ns = 150 * ms_in_ns;
  options_.heartbeat_ns = 20 * ms_in_ns;
  options_.resend_ns = 60 * ms_in_ns;
  options_.append_bytes = shape_.between(100, 2000);
  options_.window_bytes = shape_.between(200, 4000);
  options_.window_appends = static_cast<std::uint32_t>(shape_.between(1, 8));
  options_.tail_runs = static_cast<std::uint32_t>(shape_.between(1, 12));
  options_.tail_bytes = shape_.between(300, 10'000);
  options_.evict_ns = 8 * ms_in_ns;
  options_.demote_after_ns = 300 * ms_in_ns;
  options_.abstain_ns = 300 * ms_in_ns;
  options_.promote_batches = 4;
  if (!how_.disks) // A shard relies on room for its own read, so the history limits the others.
    options_.reads_max = reads_max;
  pause_ns_ = shape_.between(1, 10) * ms_in_ns;
  tick_ns_ = shape_.between(4, 15) * ms_in_ns; // up to every other beat
  random_stream ticking{report_.seed, concern::ticking};
  sparing_ = ticking.coin();
  options_.idle_heartbeat_ns = ticking.below(4) == 0 ? 0 : 25 * options_.heartbeat_ns;
  options_.sparse_heartbeats = ticking.below(4) != 0;
  options_.light_window_appends = report_.seed % 4 == 0 ? 3 : 0;
  random_stream bounds{report_.seed, concern::bounds};
  options_.append_has = {bounds.between(1, 5), bounds.between(1, 3)};
  may_lose_ = bounds.below(6) == 0;
}

void cluster_history::make_nodes() {
  constexpr std::uint64_t sizes[] = {1, 2, 3, 3, 3, 3, 4, 4, 5, 5, 5, 6, 7};
  const auto count = shape_.pick(sizes);
  network_ = std::make_unique<sim_network>(
      count, loop_, random_stream{report_.seed, concern::lines}, report_.counts);
  nodes_.resize(count);
  const bool wild = shape_.coin(); // clocks; at the edge of what beats and elections bear
  newest_build_ = shape_.below(3) == 0 ? 1 : 0; // in the middle of an upgrade
  eager_ = shape_.coin();
  for (std::size_t i = 0; i < count; ++i) {
    nodes_[i].id = node_id{static_cast<std::uint16_t>(i + 1)};
    nodes_[i].at = i;
    nodes_[i].build = shape_.below(newest_build_ + 1);
    nodes_[i].rate = wild ? shape_.between(500, 2000) : shape_.between(800, 1250);
    if (how_.disks)
      make_machine(nodes_[i]);
  }
  choose_levels();
  // Mostly few logs, whose members then meet often; now and then as many as a node has.
  const auto logs =
      !how_.disks && shape_.below(64) == 0 ? shape_.between(3, 50) : shape_.between(1, 2);
  for (std::uint32_t log = 0; log < logs; ++log) {
    log_state one;
    one.id = log_id{log + 1};
    one.mode = shape_.below(4) == 0 ? ack_mode::l1 : ack_mode::l2;
    one.promises = std::make_unique<replication_checker>(one.id, broken_, may_lose_);
    one.registry = std::make_unique<batch_registry>(one.id, broken_);
    logs_.push_back(std::move(one));
    membership members;
    const bool grows = shape_.below(6) == 0;     // from the node that was there first
    const bool as_first = how_.disks && log > 0; // A shard is shared with all its logs, or none.
    const auto voters = grows || (as_first && !logs_.front().ever_shared) ? 1
                        : shape_.below(3) == 0                            ? shape_.between(1, count)
                                                                          : count;
    for (std::size_t i = 0; i < voters; ++i)
      members.voters.push_back(nodes_[i].id);
    logs_.back().created = members.voters;
    logs_.back().ever_shared = as_first ? logs_.front().ever_shared : voters > 1;
    logs_.back().founder = nodes_.front().id;
    logs_.back().shared = as_first ? logs_.front().shared : voters > 1 || (!grows && shape_.coin());
    for (auto& node : nodes_)
      make_member(node, log, members);
  }
  judge_forming(count, random_stream{report_.seed, concern::forming}, broken_);
  if (how_.disks)
    judge_notes(count, random_stream{report_.seed, concern::forming}, broken_);
  if (!may_lose_ && shape_.below(4) == 0)
    journal_ = std::make_unique<sim_journal>(count, random_stream{report_.seed, concern::journal},
                                             broken_, report_.counts);
  for (auto& node : nodes_)
    start(node);
}

// A quarter of the clusters with links also have nodes of an older version.
void cluster_history::choose_levels() {
  has_links_ = options_.idle_heartbeat_ns != 0 && linking_.below(6) != 0;
  const bool mixed = linking_.below(4) == 0;
  const bool take_turns = !how_.disks && linking_.coin();
  for (auto& node : nodes_) {
    node.options = options_;
    if (!has_links_ || (mixed && linking_.coin()))
      continue;
    node.options.links = &node.links;
    node.options.elections_take_turns = take_turns;
  }
}

void cluster_history::make_member(cluster_node& node, std::size_t log, const membership& members) {
  sim_member::hooks hooks;
  hooks.send = [this, &node, log](letter one) {
    says(node, log, one.what);
    send(node, log, std::move(one));
  };
  hooks.saw = [this, &node, log](const raft_output& out) { saw(node, log, out); };
  hooks.survives = [&node](deed) { return !node.die_in || (*node.die_in)-- != 0; };
  hooks.started_over = [this, &node, log] {
    logs_[log].promises->started(node.id);
    node.logs[log].reads.clear();
  };
  hooks.says = [this, &node, log](const message& what) { says(node, log, what); };
  hooks.placed = [&node, log](batch_number number, std::uint64_t id) {
    node.logs[log].waiting.push_back({number, id});
  };
  slot made;
  if (how_.disks) {
    auto real = std::make_unique<real_member>(*node.machine, logs_[log].id, node.options,
                                              std::move(hooks), *logs_[log].registry);
    made.real = real.get();
    made.member = std::move(real);
  } else {
    auto model = std::make_unique<model_member>(node.id, logs_[log].id, node.options, members,
                                                std::move(hooks));
    made.model = model.get();
    made.member = std::move(model);
  }
  made.member->eager = eager_ && node.at == 0;
  made.member->may_lose = may_lose_;
  logs_[log].promises->add(*made.member);
  node.logs.push_back(std::move(made));
}

// -- lives ---------------------------------------------------------------------------------------

void cluster_history::start(cluster_node& node) {
  node.alive = true;
  ++node.life;
  node.die_in.reset();
  node.heard.clear();
  node.links.clear();
  if (linking_.below(4) != 0) // Otherwise the logs open before the node has connections.
    for (const auto& other : nodes_)
      if (other.alive && other.id != node.id)
        node.links.connect(other.id, other.options.links != nullptr, time_of(node));
  if (journal_)
    journal_->started(node.at);
  if (harm_.below(4) == 0)
    node.build = newest_build_;
  told_.note("start", {node.id.value});
  if (how_.disks && !start_shard(node))
    return crash(node);
  for (std::size_t log = 0; log < logs_.size(); ++log) {
    auto& one = node.logs[log];
    one.flushing = one.reading = false;
    one.committed_end = {};
    one.waiting.clear();
    one.reads.clear();
    one.answered.clear();
    logs_[log].promises->started(node.id);
    const bool founder = logs_[log].founder == node.id;
    one.member->unshared = founder && !logs_[log].shared;
    one.member->unshared_past = founder && !logs_[log].ever_shared;
    if (!one.member->start(now(node)))
      return crash(node);
  }
  after(node, disks_.below(5 * ms_in_ns), [this, &node] { tick(node); });
}

void cluster_history::crash(cluster_node& node, bool power) {
  node.alive = false;
  ++node.life;
  told_.note("crash", {node.id.value});
  report_.counts.note(cluster_event::crashed);
  if (node.machine)
    node.machine->stop();
  for (auto& one : node.logs) {
    if (one.real != nullptr) {
      one.member->crash(0);
      continue;
    }
    auto& disk = one.member->disk;
    const auto had = disk.end();
    if (may_lose_ && harm_.coin()) { // what was durable, too
      const auto lost = harm_.below(disk.durable_end.value - disk.start.value + 1);
      disk.durable_end =
          std::max(one.model->flushed_end(), batch_number{disk.durable_end.value - lost});
    }
    const auto loose = had.value - disk.durable_end.value;
    one.member->crash(harm_.coin() ? 0 : harm_.below(loose + 1));
    report_.counts.note(cluster_event::batches_lost, had.value - one.member->disk.end().value);
  }
  if (node.machine) {
    if (power)
      node.machine->disk.crash();
    else
      node.machine->disk.kill();
  }
  for (auto& other : nodes_)
    if (harm_.coin()) // else it was cut off, and nobody is told
      break_link(other, node);
  // Often it is back before the others have noticed.
  if (quiet_ || harm_.coin())
    loop_.after(harm_.between(1, 15) * ms_in_ns, [this, &node, life = node.life] {
      if (!node.alive && node.life == life)
        start(node);
    });
}

// -- a history -----------------------------------------------------------------------------------

void cluster_history::run_until(std::uint64_t end_ns, const std::function<bool()>& done) {
  while (!broken_.any() && !done() && loop_.now_ns() < end_ns && loop_.step())
    if (how_.disks)
      poll_shards();
}

cluster_report cluster_history::run() {
  std::uint64_t calm = 1;
  std::function<void()> clients = [&] {
    client_deed();
    // Bursts, and times in which those who are behind catch up.
    constexpr std::uint64_t calms[] = {1, 1, 3, 10};
    if (traffic_.below(500) == 0)
      calm = traffic_.pick(calms);
    if (quiet_)
      calm = 1;
    loop_.after(calm * traffic_.between(1, pause_ns_), clients);
  };
  std::uint64_t pace = 40;
  std::function<void()> trouble = [&] {
    if (quiet_)
      return;
    some_harm();
    if (how_.disks)
      operate_shards();
    // Storms, in which nobody leads for long, and between them time to get somewhere.
    constexpr std::uint64_t paces_ms[] = {20, 40, 40, 100, 400};
    if (harm_.below(64) == 0)
      pace = harm_.pick(paces_ms);
    loop_.after(harm_.between(2, pace) * ms_in_ns, trouble);
  };
  loop_.after(1, clients);
  loop_.after(story_.between(50, 400) * ms_in_ns, trouble);
  const bool few =
      logs_.size() <= 2; // many logs for hours show what few do, at fifty times the cost
  const auto span = how_.span_ns != 0 && few ? how_.span_ns : story_.between(2, 5) * s_in_ns;
  run_until(loop_.now_ns() + span, [] { return false; });
  end_well();
  report_.hash = told_.hash();
  report_.events = told_.events();
  report_.simulated_ns = loop_.now_ns();
  for (const auto& each : logs_)
    report_.committed += each.promises->committed();
  report_.violation = broken_.first();
  for (auto& node : nodes_)
    if (node.alive && node.machine) {
      node.machine->disk.die();
      crash(node, false);
    }
  report_.disk_faults = world_.disk_faults;
  return report_;
}

cluster_report run_cluster(const cluster_run& how) {
  return cluster_history{how}.run();
}

} // namespace lance::sim
