// What comes in to the members of a history: messages, time, news of their disks; and what goes
// out.
#include <algorithm>
#include <utility>

#include "tests/sim/cluster_history.hpp"

namespace lance::sim {

using namespace cluster;

std::uint64_t cluster_history::time_of(cluster_node& node) {
  const auto run = static_cast<std::int64_t>(loop_.now_ns() / 1000 * node.rate) + node.offset_ns;
  const auto shown = static_cast<std::uint64_t>(std::max<std::int64_t>(run, 0));
  node.latest_ns = std::max(node.latest_ns, shown);
  return node.latest_ns; // a steady clock stands still rather
}

moment cluster_history::now(cluster_node& node) {
  const auto at = time_of(node);
  return {at, chance_.next()};
}

void cluster_history::acted(cluster_node& node, std::size_t log) {
  auto& one = node.logs[log];
  if (one.member->dying() || (node.machine && node.machine->disk.dead())) {
    report_.counts.note(cluster_event::crashed_in_output);
    return crash(node);
  }
  if (one.member->settled())
    judge_state(node, log);
}

void cluster_history::judge_state(cluster_node& node, std::size_t log) {
  auto& one = node.logs[log];
  const auto& core = one.member->core();
  told_.note("acted", {node.id.value, log, core.current_term().value,
                       static_cast<std::uint64_t>(core.now()), one.member->disk.end().value,
                       one.member->disk.durable_end.value, core.log().committed_end.value});
  logs_[log].promises->looked_at(*one.member);
  logs_[log].promises->read_from_follower(*one.member);
  if (journal_ && log == 0)
    journal_->read(node.at, *one.member, node.build);
  settle_clients(node, log);
  use_disk(node, log);
}

void cluster_history::saw(cluster_node& node, std::size_t log, const raft_output& out) {
  auto& one = node.logs[log];
  auto& promises = *logs_[log].promises;
  promises.wants(*one.member, out);
  count(out, one);
  if (one.real != nullptr && (out.truncate_to || out.begin_at) && harm_.coin())
    truncate_again(node, log);
  one.committed_end = out.committed_end;
  if (out.changed) {
    // What waited for an earlier leadership will never be told.
    report_.counts.note(cluster_event::told_unknown, one.waiting.size());
    one.waiting.clear();
    one.acks.reset();
    if (out.changed->now == role::leader) {
      one.leads_since = node.latest_ns;
      promises.elected(node.id, out.changed->in_term);
      read_from_all(log);
    }
  }
  if (out.acks)
    one.acks = out.acks;
  one.answered.insert(one.answered.end(), out.reads.begin(), out.reads.end());
  if (one.member->core().now() == role::leader)
    judge_window(node, log);
  if (one.real != nullptr) // A turn of a shard has many inputs.
    judge_state(node, log);
}

void cluster_history::count(const raft_output& out, const slot& one) {
  auto& counts = report_.counts;
  if (out.changed && out.changed->now == role::leader)
    counts.note(cluster_event::elected);
  if (out.truncate_to)
    counts.note(cluster_event::truncated);
  if (out.committed_end < one.committed_end)
    counts.note(cluster_event::commits_lost);
  if (out.begin_at)
    counts.note(cluster_event::rebased);
  if ((out.truncate_to || out.begin_at) && one.real != nullptr && one.real->note_cut())
    counts.note(cluster_event::cut_twice_in_lap);
  for (const auto& each : out.events)
    if (each.what != follower_news::rebased)
      counts.note(each.what == follower_news::evicted ? cluster_event::evicted
                                                      : cluster_event::returned);
  for (const auto& each : out.events)
    told_.note("follower",
               {one.member->self().value, each.node.value, static_cast<std::uint64_t>(each.what)});
}

void cluster_history::settle_clients(cluster_node& node, std::size_t log) {
  auto& one = node.logs[log];
  auto& promises = *logs_[log].promises;
  if (one.acks) {
    const auto end = one.acks->end(logs_[log].mode);
    while (!one.waiting.empty() && one.waiting.front().number < end) {
      const auto done = one.waiting.front();
      one.waiting.pop_front();
      report_.counts.note(cluster_event::acknowledged);
      if (logs_[log].mode == ack_mode::l2)
        promises.acknowledged(*one.member, done.number, done.id);
    }
  }
  for (const auto& each : one.answered) {
    const auto asked = one.reads.extract(each.token);
    if (each.lost || asked.empty())
      continue;
    report_.counts.note(cluster_event::read_answered);
    promises.read_answered(asked.mapped(), each.committed_end);
  }
  one.answered.clear();
}

// One flush and one read at a time.
void cluster_history::use_disk(cluster_node& node, std::size_t log) {
  auto& one = node.logs[log];
  if (one.model == nullptr)
    return;
  if (!one.flushing && one.model->dirty()) {
    one.flushing = true;
    const bool slow = node.slow_until > loop_.now_ns();
    // Slow is slower than an eviction, and now and then than an election.
    const auto took = !slow                  ? disks_.between(50, 1500) * us_in_ns
                      : disks_.below(4) == 0 ? disks_.between(60, 600) * ms_in_ns
                                             : disks_.between(5, 60) * ms_in_ns;
    after(node, took, [this, &node, log, took, what = one.model->begin_flush()] {
      auto& here = node.logs[log];
      here.flushing = false;
      act(node, log, [&](sim_member&, moment at) { here.model->end_flush(at, what, took); });
    });
  }
  if (!one.reading && one.model->fetches()) {
    one.reading = true;
    after(node, disks_.between(50, 3000) * us_in_ns, [this, &node, log] {
      auto& here = node.logs[log];
      here.reading = false;
      act(node, log, [&](sim_member&, moment at) {
        if (!quiet_ && disks_.below(10) == 0) {
          report_.counts.note(cluster_event::fetch_failed);
          here.model->fail_fetch(at);
        } else {
          // A few, or so many that who is far behind comes near again.
          const auto most = disks_.below(8) == 0 ? 1'000 : 8;
          here.model->answer_fetch(at, disks_.between(1, most), disks_.coin());
        }
      });
    });
  }
}

void cluster_history::says(cluster_node& node, std::size_t log, const message& what) {
  logs_[log].promises->says(*node.logs[log].member, what);
}

void cluster_history::send(cluster_node& node, std::size_t log, letter one) {
  const auto to = std::size_t{one.what.to.value} - 1;
  // Just after a vote is a good moment to die.
  if (const auto* vote = std::get_if<vote_reply>(&one.what.body);
      vote != nullptr && vote->granted && !vote->pre && !quiet_ && harm_.below(6) == 0)
    node.die_in = harm_.below(6);
  if (is_resignation(one.what) && nodes_[to].options.links == nullptr)
    logs_[log].promises->report("an older node gets only what it can read", node.id,
                                "sends a resignation to node " + std::to_string(to + 1));
  if (const auto* reply = std::get_if<append_reply>(&one.what.body);
      reply != nullptr && reply->has_readers && nodes_[to].options.links == nullptr)
    logs_[log].promises->report("an older node gets only what it can read", node.id,
                                "tells node " + std::to_string(to + 1) + " of its readers");
  told_.note(name_of(one.what), {one.what.from.value, one.what.to.value, one.what.in_term.value});
  report_.counts.note(cluster_event::letter_sent);
  judge_size(node, log, one);
  if (node.build > nodes_[to].build)
    letters_.write_newer(one);
  if (!letters_.carry(one, quiet_, *logs_[log].promises))
    return;
  const bool begins_anew = std::holds_alternative<rebase>(one.what.body);
  const auto shared = std::make_shared<const letter>(std::move(one));
  network_->send(node.at, to, [this, log, to, from = node.at, shared, begins_anew] {
    auto& other = nodes_[to];
    if (!other.alive)
      return;
    (void)now(other);
    other.heard[from] = other.latest_ns;
    if (begins_anew && !quiet_ && harm_.below(3) == 0) { // in the middle of it
      if (other.machine)
        other.machine->disk.die_in(harm_.below(100));
      else
        other.die_in = harm_.below(6);
    }
    if (other.machine)
      return other.machine->receive(*shared);
    act(other, log, [&](sim_member&, moment at) { other.logs[log].model->receive(at, *shared); });
  });
}

void cluster_history::tick(cluster_node& node) {
  mend_links(node);
  for (std::size_t log = 0; log < logs_.size(); ++log) {
    take_turn(node, log);
    if (!node.alive)
      return;
    if (!sparing_ || how_.disks || time_of(node) >= node.logs[log].member->due_ns())
      act(node, log, [](sim_member& member, moment at) { member.tick(at); });
    if (!node.alive)
      return;
    judge_contact(node, log);
  }
  after(node, tick_ns_ + disks_.below(ms_in_ns), [this, &node] { tick(node); });
}

void cluster_history::take_turn(cluster_node& node, std::size_t log) {
  auto* model = node.logs[log].model;
  if (model == nullptr || model->core().stage() != campaign_stage::waiting || linking_.coin())
    return;
  if (linking_.below(8) == 0)
    return model->postpone_campaign(now(node));
  report_.counts.note(cluster_event::took_turn);
  act(node, log, [&](sim_member&, moment at) { model->permit_campaign(at); });
}

// A leader that has heard no majority for two election times, and an idle one for two of its
// heartbeats more, has stepped down, unless it is still at a deed and has not been told the time.
// It decides by the members it has when it is told: those of a change that came after that count
// from its next heartbeat on. After a stall of its own it waits for a heartbeat. Of two voters none
// is elected without the other. A leader with a table of links stays for net_ns() longer, and that
// time begins again with each change of a link.
void cluster_history::judge_contact(cluster_node& node, std::size_t log) {
  auto& slot = node.logs[log];
  const auto& member = *slot.member;
  if (!member.settled())
    return;
  const auto before_ns = std::exchange(slot.judged_ns, node.latest_ns);
  if (node.latest_ns - before_ns > options_.heartbeat_ns)
    slot.stalled_ns = node.latest_ns;
  if (node.latest_ns - slot.stalled_ns < options_.heartbeat_ns)
    return;
  const auto& core = member.core();
  if (core.idle())
    report_.counts.note(cluster_event::idle_ticks);
  const auto members_at = core.log().members.latest().at;
  if (std::exchange(slot.members_since, members_at) != members_at) {
    slot.stalled_ns = node.latest_ns;
    return;
  }
  const bool has_table = node.options.links != nullptr || how_.disks; // A shard has its own.
  const auto patience_ns =
      2 * (options_.election_ns + options_.idle_heartbeat_ns) + (has_table ? net_ns() : 0);
  if (core.now() != role::leader || node.latest_ns - slot.leads_since < patience_ns)
    return;
  std::size_t heard = 0;
  for (const auto voter : core.members().voters) {
    const auto at = node.heard.find(std::size_t{voter.value} - 1);
    const auto* link = has_table ? node.links.find(voter) : nullptr;
    const bool changed = link != nullptr && node.latest_ns - link->since_ns < patience_ns;
    if (voter == node.id || changed ||
        (at != node.heard.end() && node.latest_ns - at->second < patience_ns))
      ++heard;
  }
  if (heard < core.members().majority() && core.members().voters.size() != 2)
    logs_[log].promises->report("a leader nobody answers steps down", node.id,
                                "leads on in term " + std::to_string(core.current_term().value));
}

// A frame has room for the largest batch: whatever is larger than an append should be is one.
void cluster_history::judge_size(const cluster_node& node, std::size_t log, const letter& one) {
  const auto* sent = std::get_if<append>(&one.what.body);
  if (sent == nullptr || sent->end.value <= sent->from.value + 1)
    return;
  std::uint64_t bytes = one.beside.size();
  for (const auto& each : one.batches)
    bytes += each.bytes;
  if (bytes > options_.append_bytes)
    logs_[log].promises->report("an append fits into its frame", node.id,
                                std::to_string(bytes) + " bytes in several batches");
}

void cluster_history::judge_window(const cluster_node& node, std::size_t log) {
  for (const auto& view : node.logs[log].member->core().followers()) {
    std::uint64_t bytes = 0;
    for (const auto& each : view.window)
      bytes += each.bytes;
    const bool over =
        view.window.size() > options_.window_appends + 1 ||
        (view.window.size() > options_.catch_up_appends + 1 && bytes > options_.window_bytes);
    if (over)
      logs_[log].promises->report("a follower gets no more than its window", node.id,
                                  std::to_string(bytes) + " bytes on the way");
  }
}

} // namespace lance::sim
