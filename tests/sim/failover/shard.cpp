#include "tests/sim/failover/shard.hpp"

#include <algorithm>
#include <utility>

namespace lance::sim::failover {

using namespace cluster;

namespace {

/// A turn gives so much CPU time to its timers, and as much to its mail.
constexpr std::uint64_t turn_ns_max = 2 * ms_in_ns;
/// A log that waits for something is ticked at this interval.
constexpr std::uint64_t step_ns = defaults.heartbeat_ns / 10;

} // namespace

shard::shard(const surroundings& around, std::size_t node, std::size_t number)
    : around_(around), world_(around.world), machine_(around.machines[node]), number_(number),
      slots_(world_.shape.logs), peers_(world_.shape.nodes), requests_(world_, around.book, node) {}

void shard::crash() {
  for (auto& each : slots_)
    if (each.replica)
      each.replica->crash();
}

// -- mail ----------------------------------------------------------------------------------------

void shard::post(event_loop::deed what) {
  mail_.emplace_back(std::move(what));
  wake();
}

void shard::post(std::size_t log, std::function<void(model_replica&)> what) {
  post([this, log, what = std::move(what)] {
    if (!slots_[log].replica)
      return;
    what(*slots_[log].replica);
    settle(log);
  });
}

void shard::complete(event_loop::deed what) {
  completions_.push_back(std::move(what));
  wake();
}

void shard::open(std::size_t log, stored_replica& stored) {
  post([this, log, &stored] {
    const auto& voters = around_.book.logs[log].voters;
    raft_start found;
    found.log = id_of_log(log);
    found.self = id_of_node(machine_.index);
    found.current = stored.current;
    found.vote = stored.vote;
    found.runs = stored.runs;
    found.end = stored.end;
    found.eager = voters.front() == machine_.index && stored.current == term{};
    for (const auto voter : voters)
      found.first_members.members.voters.push_back(id_of_node(voter));
    std::ranges::sort(found.first_members.members.voters);
    auto chosen = defaults;
    chosen.sparse_heartbeats = log != internal_log;
    chosen.links = machine_.is_new ? &links_ : nullptr;
    chosen.elections_take_turns = machine_.is_new && log != internal_log;
    around_.book.opened(machine_.index, log);
    slots_[log].replica = std::make_unique<model_replica>(world_, static_cast<replica_host&>(*this),
                                                          chosen, found, stored);
    settle(log);
  });
}

void shard::receive(std::vector<message>& messages) {
  for (auto& each : messages)
    mail_.emplace_back(std::move(each));
  wake();
}

void shard::take(message& what) {
  spend(cost::message_ns);
  if (std::holds_alternative<term_query>(what.body))
    return take_term_query(what);
  const auto log = index_of(what.log);
  if (auto& replica = slots_[log].replica) {
    replica->receive(std::move(what));
    settle(log);
  } else if (const auto refusal = refusal_without_replica(what); refusal && machine_.is_new) {
    world_.count(counted::refusal_without_replica);
    send(*refusal);
  }
}

void shard::take_term_query(message& what) {
  if (const auto& body = std::get<term_query>(what.body); body.is_response) {
    for (const auto& each : body.logs)
      if (auto& replica = slots_[index_of(each.log)].replica) {
        replica->term_confirmed(what.from, each.in_term, body.asked_ns);
        around_.book.judge_evidence(machine_.index, *replica);
        if (replica->core().led_at(body.asked_ns))
          world_.count(counted::confirmed_term);
      }
    return;
  }
  const auto core_of = [this](log_id log) -> const raft* {
    const auto* replica = find(index_of(log));
    return replica != nullptr ? &replica->core() : nullptr;
  };
  if (const auto response = respond_to_term_query(std::move(what), core_of))
    send(*response);
}

void shard::look_up_end(std::size_t log) {
  post(log, [this](model_replica& replica) {
    if (machine_.is_new && replica.core().now() == role::leader)
      term_queries_.add(id_of_log(replica.log()), replica.core());
  });
}

void shard::link_changed(std::size_t peer, std::uint64_t connection) {
  post([this, peer, connection] { change_link(peer, connection); });
}

void shard::change_link(std::size_t peer, std::uint64_t connection) {
  const auto id = id_of_node(peer);
  peers_[peer] = {connection, {}};
  if (connection != 0) {
    links_.connect(id, around_.machines[peer].is_new, world_.now_ns());
    judge_.linked(id);
  } else {
    links_.disconnect(id, world_.now_ns());
    judge_.unlinked(id);
  }
  for (std::size_t log = number_; log < slots_.size(); log += world_.shape.shards)
    if (slots_[log].replica) {
      spend(cost::tick_ns);
      slots_[log].replica->link_changed(id, connection != 0);
      settle(log);
    }
}

void shard::heard_condition(std::size_t peer, bool impaired) {
  post([this, peer, impaired] {
    wire::node_condition condition;
    if (impaired)
      condition.impaired = wire::impairment::slow_disk;
    judge_.heard(id_of_node(peer), condition);
  });
}

void shard::submit(std::size_t log) {
  if (!slots_[log].replica || std::exchange(slots_[log].batch_waits, true))
    return;
  post([this, log] {
    slots_[log].batch_waits = false;
    if (slots_[log].replica->append())
      world_.count(counted::batch);
    settle(log);
  });
}

void shard::submit_requests() {
  post(internal_log, [this](model_replica& replica) { requests_.arrive(replica); });
}

void shard::hand_back(std::size_t log, std::size_t to) {
  post(log, [this, id = id_of_node(to)](model_replica& replica) {
    const bool refuses = machine_.is_new && judge_.is_impaired(id);
    if (!refuses && links_.is_up(id) && replica.core().caught_up(id) && replica.transfer(id))
      world_.count(counted::handover);
  });
}

// -- turns ---------------------------------------------------------------------------------------

void shard::wake() {
  if (!hung_ && !std::exchange(busy_, true))
    machine_.after_work(0, [this] { turn(); });
}

void shard::set_hung(bool hung) {
  hung_ = hung;
  wake();
}

// A lane without work ends its turns too.
actors::hang_watch::sample shard::sample() {
  if (!hung_ && !busy_)
    ++turns_;
  return {.turns = turns_, .runnable = busy_};
}

void shard::turn() {
  ++turns_;
  spent_ns_ = 0;
  // A small cluster has a small quota, and its turns are as much shorter.
  const auto quota_ns = machine_.cpu.quota_ns;
  const auto share_ns = quota_ns == 0 ? turn_ns_max : std::min(turn_ns_max, quota_ns / 2);
  for (auto& each : std::exchange(completions_, {}))
    each();
  tick_due_logs(spent_ns_ + share_ns);
  for (const auto until_ns = spent_ns_ + share_ns; spent_ns_ < until_ns && !mail_.empty();) {
    auto next = std::move(mail_.front());
    mail_.pop_front();
    if (auto* what = std::get_if<message>(&next))
      take(*what);
    else
      std::get<event_loop::deed>(next)();
  }
  if (std::exchange(judge_is_due_, false)) {
    judge_.tick(world_.now_ns());
    give_up_logs();
  }
  grant_permits();
  for (const auto& each : term_queries_.take(id_of_node(machine_.index), world_.now_ns()))
    if (links_.vouches(each.to))
      send(each);
  machine_.after_work(spent_ns_, [this] { end_turn(); });
}

void shard::end_turn() {
  busy_ = false;
  for (std::size_t peer = 0; peer < peers_.size(); ++peer)
    send_unsent(peer);
  begin_flush();
  const auto due_ns = timers_.empty() ? never_ns : timers_.top().first;
  if (!mail_.empty() || !completions_.empty() || due_ns <= world_.now_ns())
    return wake();
  if (due_ns >= armed_ns_)
    return;
  armed_ns_ = due_ns;
  machine_.after(due_ns - world_.now_ns(), [this, due_ns] {
    if (armed_ns_ != due_ns)
      return;
    armed_ns_ = never_ns;
    wake();
  });
}

void shard::tick_due_logs(std::uint64_t until_spent_ns) {
  while (!timers_.empty() && timers_.top().first <= world_.now_ns() && spent_ns_ < until_spent_ns) {
    const auto [due_ns, log] = timers_.top();
    timers_.pop();
    auto& one = slots_[log];
    if (one.due_ns != due_ns)
      continue;
    one.due_ns = never_ns;
    if (one.replica->core().due_ns() <= world_.now_ns()) {
      spend(cost::tick_ns);
      one.replica->tick();
    }
    settle(log);
  }
}

// A replica that waits for its vote or its log has no timer, because the answer wakes it.
void shard::settle(std::size_t log) {
  auto& one = slots_[log];
  const auto& core = one.replica->core();
  if (const auto before = std::exchange(one.stage, core.stage()); before != one.stage) {
    campaigns_ += one.stage == campaign_stage::running ? 1 : 0;
    campaigns_ -= before == campaign_stage::running ? 1 : 0;
    elections_.update(id_of_log(log), one.stage, log % 4 == 1);
  }
  judge_.observe(id_of_log(log), core, world_.now_ns());
  if (!one.replica->settled())
    return;
  auto due_ns = std::max(core.due_ns(), world_.now_ns() + step_ns);
  if (const auto every_ns = defaults.heartbeat_ns;
      (core.idle() || core.follows_idle()) && due_ns != never_ns)
    due_ns = (due_ns + every_ns - 1) / every_ns * every_ns;
  if (due_ns < one.due_ns) {
    one.due_ns = due_ns;
    timers_.emplace(due_ns, log);
  }
}

void shard::grant_permits() {
  if (elections_.has_waiting())
    elections_.grant(world_.now_ns(), [this](log_id id) {
      auto& replica = *slots_[index_of(id)].replica;
      if (replica.core().stage() != campaign_stage::waiting)
        return false;
      world_.count(counted::permit);
      if (judge_.may_campaign(id, replica.core()))
        replica.permit_campaign();
      else
        replica.postpone_campaign();
      settle(index_of(id));
      return replica.core().stage() == campaign_stage::running;
    });
  if (elections_.running() > campaigns_)
    world_.broken.report("a permit ends with its campaign",
                         "node " + std::to_string(machine_.index + 1) + " has " +
                             std::to_string(elections_.running()) + " permits for " +
                             std::to_string(campaigns_) + " campaigns");
}

// -- an impaired node ----------------------------------------------------------------------------

void shard::tick_judge(bool node_impaired) {
  judge_.set_node_impaired(node_impaired);
  if (busy_ || hung_ || node_impaired || elections_.has_waiting()) {
    judge_is_due_ = true;
    wake();
  } else {
    judge_.tick(world_.now_ns()); // The simulator saves a turn that would do nothing else.
  }
}

void shard::give_up_logs() {
  if (!judge_.gives_up())
    return;
  for (std::size_t log = number_; log < slots_.size(); log += world_.shape.shards) {
    auto* replica = slots_[log].replica.get();
    if (replica != nullptr && replica->core().now() == role::leader &&
        judge_.should_resign(id_of_log(log), replica->core().members()) && replica->resign()) {
      judge_.resigned(id_of_log(log));
      settle(log);
    }
  }
}

// -- what replicas ask for -----------------------------------------------------------------------

void shard::takes(const model_replica& who, const message& what) {
  judge_.received(what, who.core());
}

void shard::appended(const model_replica& who) {
  judge_.appended(id_of_log(who.log()), who.core(), world_.now_ns());
}

void shard::decided(const model_replica& who, const raft_output& out) {
  around_.book.judge(machine_.index, machine_.is_new ? &links_ : nullptr, who, out);
  if (who.log() == internal_log)
    requests_.decided(who, out);
}

void shard::send(const message& what) {
  auto& line = peers_[index_of(what.to)];
  if (line.connection == 0)
    return;
  spend(cost::message_ns);
  const auto* batches = std::get_if<append>(&what.body);
  if (batches != nullptr)
    judge_.sent(what, (batches->end.value - batches->from.value) * batch_bytes);
  line.unsent[batches != nullptr ? bulk_lane : control_lane].push_back(what);
}

void shard::send_unsent(std::size_t peer) {
  auto& line = peers_[peer];
  for (const auto on : {control_lane, bulk_lane}) {
    if (line.unsent[on].empty())
      continue;
    if (around_.net.connection(machine_.index, peer) == line.connection)
      for (const auto& each : line.unsent[on])
        around_.book.judge_sent(each, around_.machines[peer].is_new);
    around_.net.send(machine_.index, peer, line.connection, on,
                     {.shard = number_, .messages = std::exchange(line.unsent[on], {})});
  }
}

void shard::reopen(std::size_t log) {
  around_.help(cost::reopen_ns, [this, log] {
    complete([this, log] {
      slots_[log].replica->reopened();
      settle(log);
    });
  });
}

// One flush serves all votes and batches that wait. Another actor saves the votes, so its answers
// come as mail.
void shard::begin_flush() {
  if (flushing_ || (unsaved_.empty() && unflushed_.empty()))
    return;
  flushing_ = true;
  std::vector<std::pair<std::size_t, durable_news>> written;
  for (const auto log : std::exchange(unflushed_, {}))
    written.emplace_back(log, slots_[log].replica->begin_flush());
  const auto flush_ns = machine_.flush_ns();
  machine_.after(flush_ns, [this, flush_ns, written = std::move(written),
                            votes = std::exchange(unsaved_, {})]() mutable {
    for (const auto log : votes)
      post(log, [](model_replica& replica) { replica.vote_saved(); });
    complete([this, flush_ns, done = std::move(written)] {
      flushing_ = false;
      for (const auto& [log, news] : done) {
        slots_[log].replica->flushed({news.end, news.generation, flush_ns});
        settle(log);
      }
    });
  });
}

} // namespace lance::sim::failover
