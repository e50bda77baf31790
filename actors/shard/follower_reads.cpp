// This part of log_replica lets consumers read from a follower (cluster/design.md, "Reads from
// followers"). The follower reports each read to its leader, which answers for the gaps of groups.
#include <algorithm>

#include "actors/shard/log_readers.hpp"
#include "actors/shard/log_replica.hpp"
#include "actors/shard/raft_counters.hpp"
#include "actors/shard/shard_context.hpp"
#include "wire/sent_ranges.hpp"

namespace lance::actors {

// -- the follower ----------------------------------------------------------------------------

bool log_replica::serves_as_follower(std::uint64_t now_ns) {
  const bool keeps_up = follower_readers_.keeps_up(visible_.next, core().announced_end(), now_ns);
  return keeps_up && core().may_serve_readers();
}

// A consumer that was refused counts too: it was ahead, and this follower is to catch up with it.
bool log_replica::has_follower_readers() const noexcept {
  return log_.watchers.first != nullptr || !log_.waiting.empty() ||
         follower_readers_.has_recent_fetch(shard_.recent_ns());
}

// Waiting consumers leave a follower that has lost its leader or lags, whatever their max_wait_ms.
void log_replica::tend_follower_readers() {
  if (leads_)
    return;
  if (!serves_as_follower(shard_.recent_ns()))
    shard_.readers->wake(log_, true);
  if (follower_readers_.owes_report)
    follower_readers_.owes_report =
        !send_report({wire::unnamed_reader, {}, follower_readers_.sent_end()});
}

void log_replica::report_read(std::uint64_t reader, record_number first, record_number end) {
  if (first >= end)
    return;
  follower_readers_.note_sent(end);
  if (!send_report({reader, first, end}))
    follower_readers_.owes_report = true;
}

bool log_replica::send_report(const cluster::read_report& what) {
  const auto leader = core().leader();
  if (!leader || !shard_.peers.links_of(log_.id).vouches(*leader))
    return false;
  const cluster::message message{log_.id, shard_.options.groups.self, *leader,
                                 core().current_term(), what};
  const bool sent = shard_.peers.say(message, {});
  shard_.metrics.add(sent ? sent_counter(message) : runtime::counter::group_messages_dropped);
  shard_.turn_again(); // The disk may have ended the read between two turns.
  return sent;
}

// A connection that ends loses the reports that are on their way.
void log_replica::doubt_reports(node_id peer) {
  if (leads_ && std::erase(leads_->reporters, peer) > 0)
    log_.sent.doubt(visible_.records.value);
  if (!leads_ && core().leader() == peer && follower_readers_.sent_end() > record_number{})
    follower_readers_.owes_report = true;
}

// -- the leader ------------------------------------------------------------------------------

// A report counts in any term, because followers send only committed records. A report that finds
// no leader here is not missed: the next leader doubts all records from before its term.
void log_replica::take_report(node_id from, const cluster::read_report& what) {
  if (!leads_)
    return;
  if (!std::ranges::contains(leads_->reporters, from))
    leads_->reporters.push_back(from);
  if (what.reader == wire::unnamed_reader)
    log_.sent.doubt(what.end.value);
  else
    log_.sent.note(what.reader, what.first.value, what.end.value);
}

bool log_replica::has_reports_until(std::uint64_t ns) {
  if (!leads_ || std::ranges::none_of(core().followers(), [&](const auto& view) {
        return view.beats.answered_ns < ns && std::ranges::contains(leads_->reporters, view.node);
      }))
    return true;
  confirm_by_heartbeats(ns);
  return false;
}

} // namespace lance::actors
