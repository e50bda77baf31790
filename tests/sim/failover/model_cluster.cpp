#include "tests/sim/failover/model_cluster.hpp"

#include <algorithm>
#include <utility>

namespace lance::sim::failover {

using cluster::role;

namespace {

constexpr std::uint64_t judge_interval_ns = 50 * ms_in_ns;
constexpr std::uint64_t poll_interval_ns = 50 * ms_in_ns;

} // namespace

model_cluster::model_cluster(environment& shared)
    : net(shared, machines,
          {.changed = [this](std::size_t here, std::size_t peer,
                             std::uint64_t connection) { link_changed(here, peer, connection); },
           .received = [this](std::size_t here, std::size_t peer,
                              frame& what) { received(here, peer, what); }}),
      book(shared), world_(shared), processes_(shared.shape.nodes),
      stored_(shared.shape.nodes, std::vector<stored_replica>(shared.shape.logs)) {
  for (std::size_t node = 0; node < shared.shape.nodes; ++node)
    machines.emplace_back(shared, node);
  write_at_random();
  write_busy_logs();
  send_requests();
}

// -- processes -----------------------------------------------------------------------------------

void model_cluster::start(std::size_t node) {
  auto& host = machines[node];
  if (host.alive())
    return;
  world_.told.note("start", {node + 1, host.is_new ? 5U : 4U});
  host.start();
  const shard::surroundings around{world_, net, book, machines,
                                   [this, node](std::uint64_t work_ns, event_loop::deed then) {
                                     help(node, work_ns, std::move(then));
                                   }};
  for (std::size_t number = 0; number < world_.shape.shards; ++number) {
    processes_[node].shards.emplace_back(around, node, number);
    processes_[node].hang_watches.emplace_back(defaults.election_ns);
  }
  net.dial_all(node);
  host.after(world_.chance.coin() ? 0 : world_.chance.below(s_in_ns), [this, node] {
    for (std::size_t log = 0; log < book.logs.size(); ++log)
      if (std::ranges::count(book.logs[log].voters, node) > 0)
        help(node, stored_[node][log].current == term{} ? world_.shape.create_ns : cost::open_ns,
             [this, node, log] { shard_of(node, log).open(log, stored_[node][log]); });
  });
  if (host.is_new) {
    watch_shards(node);
    judge_node(node);
  }
}

void model_cluster::kill(std::size_t node, bool silent) {
  if (!machines[node].alive())
    return;
  world_.told.note("kill", {node + 1, silent ? 1U : 0U});
  machines[node].kill();
  for (auto& each : processes_[node].shards)
    each.crash();
  auto& ended = processes_[node];
  ended.shards.clear();
  ended.hang_watches.clear();
  ended.jobs.clear();
  ended.impaired = false;
  net.close_all(node, silent);
}

void model_cluster::set_quota(std::uint64_t quota_ns) {
  for (auto& each : machines)
    each.cpu.quota_ns = quota_ns;
}

void model_cluster::heal() {
  world_.told.note("heal", {});
  net.heal();
  busy_logs.clear();
  for (auto& each : machines) {
    each.slow_flush_ns = 0;
    each.wake();
    for (auto& one : processes_[each.index].shards)
      one.set_hung(false);
    start(each.index);
  }
}

void model_cluster::help(std::size_t node, std::uint64_t work_ns, event_loop::deed then) {
  auto& jobs = processes_[node].jobs;
  jobs.emplace_back(work_ns, std::move(then));
  if (jobs.size() == 1)
    run_job(node);
}

void model_cluster::run_job(std::size_t node) {
  machines[node].after_work(processes_[node].jobs.front().first, [this, node] {
    auto& jobs = processes_[node].jobs;
    jobs.front().second();
    jobs.pop_front();
    if (!jobs.empty())
      run_job(node);
  });
}

void model_cluster::link_changed(std::size_t here, std::size_t peer, std::uint64_t connection) {
  for (auto& each : processes_[here].shards)
    each.link_changed(peer, connection);
  if (connection != 0 && is_impaired(here))
    tell_condition(here, peer);
}

void model_cluster::received(std::size_t here, std::size_t peer, frame& what) {
  auto& shards = processes_[here].shards;
  if (!what.messages.empty())
    shards[what.shard].receive(what.messages);
  if (what.impaired)
    for (auto& each : shards)
      each.heard_condition(peer, *what.impaired);
}

void model_cluster::watch_shards(std::size_t node) {
  auto& running = processes_[node];
  bool hangs = false;
  for (std::size_t number = 0; number < running.shards.size(); ++number) {
    running.hang_watches[number].look(world_.now_ns(), running.shards[number].sample());
    hangs = hangs || running.hang_watches[number].hangs();
  }
  if (!std::exchange(machines[node].secluded, hangs) && hangs) {
    world_.count(counted::hung_shard);
    net.close_all(node);
  }
  machines[node].after(actors::hang_watch::period_ns, [this, node] { watch_shards(node); });
}

void model_cluster::judge_node(std::size_t node) {
  auto& running = processes_[node];
  const bool impaired = std::ranges::any_of(running.shards, &shard::has_verdict);
  if (std::exchange(running.impaired, impaired) != impaired) {
    world_.told.note("impaired", {node + 1, impaired ? 1U : 0U});
    if (impaired)
      world_.count(counted::impaired_node);
    if (impaired && !may_be_impaired)
      world_.broken.report("a healthy node is not called impaired",
                           "node " + std::to_string(node + 1) + " has a verdict");
    for (std::size_t peer = 0; peer < machines.size(); ++peer)
      tell_condition(node, peer);
  }
  for (auto& each : running.shards)
    each.tick_judge(impaired);
  machines[node].after(judge_interval_ns, [this, node] { judge_node(node); });
}

void model_cluster::tell_condition(std::size_t here, std::size_t peer) {
  net.send(here, peer, net.connection(here, peer), control_lane, {.impaired = is_impaired(here)});
}

// -- clients and time ----------------------------------------------------------------------------

// Clients also write to a former leader that has not noticed its end.
void model_cluster::write(std::size_t log) {
  for (const auto node : book.logs[log].voters)
    if (const auto* core = core_of(node, log); core != nullptr && core->now() == role::leader) {
      shard_of(node, log).submit(log);
      if (world_.shape.quota_ns == 0) // The CPU limits are sized for the batches alone.
        shard_of(node, log).look_up_end(log);
    }
}

void model_cluster::write_at_random() {
  if (clients_write)
    write(world_.chance.below(book.logs.size()));
  world_.loop.after(world_.chance.below(2 * s_in_ns / world_.shape.batches_per_second),
                    [this] { write_at_random(); });
}

void model_cluster::write_busy_logs() {
  for (const auto log : busy_logs)
    write(log);
  world_.loop.after(s_in_ns / 5, [this] { write_busy_logs(); });
}

void model_cluster::send_requests() {
  for (const auto node : book.logs[internal_log].voters)
    if (const auto* core = core_of(node, internal_log);
        clients_ask && core != nullptr && core->now() == role::leader)
      shard_of(node, internal_log).submit_requests();
  world_.loop.after(s_in_ns / 2, [this] { send_requests(); });
}

void model_cluster::run_for(std::uint64_t span_ns) {
  if (world_.broken.any())
    return;
  runs_ = true;
  world_.loop.after(span_ns, [this] { runs_ = false; });
  while (runs_ && world_.loop.step()) {
  }
}

bool model_cluster::run_until(std::uint64_t limit_ns, const std::function<bool()>& done) {
  for (const auto end_ns = world_.now_ns() + limit_ns; !world_.broken.any();) {
    if (done())
      return true;
    if (world_.now_ns() >= end_ns)
      break;
    run_for(poll_interval_ns);
  }
  return false;
}

// -- questions -----------------------------------------------------------------------------------

const cluster::raft* model_cluster::core_of(std::size_t node, std::size_t log) const {
  const auto& shards = processes_[node].shards;
  const auto* replica = shards.empty() ? nullptr : shards[log % shards.size()].find(log);
  return replica != nullptr ? &replica->core() : nullptr;
}

std::optional<std::size_t> model_cluster::leader_of(std::size_t log) const {
  const auto node = book.logs[log].leader;
  const auto* core = node ? core_of(*node, log) : nullptr;
  return core != nullptr && core->now() == role::leader ? node : std::nullopt;
}

bool model_cluster::is_calm(std::size_t log) const {
  const auto leader = leader_of(log);
  if (!leader || !core_of(*leader, log)->settled() || core_of(*leader, log)->hands_over())
    return false;
  return std::ranges::all_of(book.logs[log].voters, [&](std::size_t node) {
    const auto* core = core_of(node, log);
    return !machines[node].alive() || (core != nullptr && core->leader() == id_of_node(*leader) &&
                                       core->current_term() == book.logs[log].in_term);
  });
}

std::size_t model_cluster::longest_mailbox() const {
  std::size_t longest = 0;
  for (const auto& running : processes_)
    for (const auto& each : running.shards)
      longest = std::max(longest, each.mail_size());
  return longest;
}

std::string model_cluster::describe(std::size_t log) const {
  constexpr std::array<const char*, 4> roles{"follows", "asks for pre-votes", "asks for votes",
                                             "leads"};
  std::string text = "log " + std::to_string(log + 1) + ":";
  for (const auto node : book.logs[log].voters) {
    text += " node " + std::to_string(node + 1) + (machines[node].is_new ? " " : " (older) ");
    const auto* core = core_of(node, log);
    if (core == nullptr) {
      text += "is not open;";
      continue;
    }
    text += roles.at(static_cast<std::size_t>(core->now()));
    if (core->now() == role::follower)
      text += " " + (core->leader() ? std::to_string(core->leader()->value) : "no node");
    text += " in term " + std::to_string(core->current_term().value) + " with end " +
            std::to_string(core->log().terms.end().value) + ", committed to " +
            std::to_string(core->log().committed_end.value) + ";";
  }
  return text;
}

} // namespace lance::sim::failover
