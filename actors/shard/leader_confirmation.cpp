// This part of log_replica shows that the node still leads, before it tells where a log ends.
#include "actors/shard/leader_confirmation.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/internal_logs.hpp"
#include "actors/messages/state_messages.hpp"
#include "actors/shard/shard_context.hpp"
#include "runtime/formats.hpp"

namespace lance::actors {

namespace {

bool reads_term_queries(const shard_context& shard, node_id node) {
  return shard.peers.formats_of(node) >= runtime::term_queries_level;
}

void send_term_message(shard_context& shard, const cluster::message& what) {
  if (reads_term_queries(shard, what.to))
    shard.metrics.add(shard.peers.say(what, {}) ? runtime::counter::raft_sent_term_query
                                                : runtime::counter::group_messages_dropped);
}

} // namespace

void send_term_queries(shard_context& shard) {
  for (const auto& each : shard.term_queries.take(shard.options.groups.self, shard.now_ns()))
    send_term_message(shard, each);
}

void receive_term_query(shard_context& shard, cluster::message what) {
  if (const auto& body = std::get<cluster::term_query>(what.body); body.is_response) {
    for (const auto& each : body.logs)
      if (auto* log = shard.find(each.log))
        log->replica.term_confirmed(what.from, each.in_term, body.asked_ns);
    return;
  }
  const auto core_of = [&](log_id id) -> const cluster::raft* {
    const auto* log = shard.find(id);
    return log != nullptr && !log->ends() ? &log->replica.core() : nullptr;
  };
  if (const auto response = cluster::respond_to_term_query(std::move(what), core_of))
    send_term_message(shard, *response);
}

// A reader that waits calls this at each tick. So heartbeats follow a query that has no response.
bool log_replica::led_at(std::uint64_t ns) {
  if (core().leads_alone() || (leads_ && core().led_at(ns)))
    return true;
  if (!leads_)
    return false;
  const auto now_ns = shard_.now_ns();
  const bool is_queried = leads_->queried_ns >= ns;
  if (!may_query_terms() ||
      (is_queried && now_ns - leads_->queried_ns >= shard_.options.groups.raft.election_ns))
    return confirm_by_heartbeats(ns);
  if (!is_queried) {
    leads_->queried_ns = now_ns;
    shard_.term_queries.add(log_.id, core());
  }
  return false;
}

// The internal logs use another connection than the partitions.
bool log_replica::may_query_terms() const {
  return log_.id.value < cluster::internal_logs &&
         std::ranges::all_of(core().followers(), [this](const cluster::follower_view& each) {
           return each.away || reads_term_queries(shard_, each.node);
         });
}

void log_replica::term_confirmed(node_id from, term in_term, std::uint64_t asked_ns) {
  replica_->term_confirmed(from, in_term, std::min(asked_ns, shard_.recent_ns()));
  if (log_.waiting.empty())
    return;
  answered_ = true;
  shard_.changed(log_);
}

bool log_replica::confirm_by_heartbeats(std::uint64_t ns) {
  if (core().leads_alone())
    return true;
  if (leads_)
    leads_->wanted_ns = std::max(leads_->wanted_ns, ns);
  if (leads_ && core().confirmed_ns() < ns && !std::exchange(leads_->asking, true)) {
    const bool asked = replica_->read(shard_.now(), 0).has_value();
    if (leads_ && !asked) // told() clears the flag when an accepted read is answered.
      leads_->asking = false;
  }
  return leads_ && core().confirmed_ns() >= ns;
}

void log_replica::confirm_leadership(std::uint64_t cookie) {
  confirmation_ = {cookie, shard_.now_ns()};
  shard_.changed(log_);
}

void log_replica::report_confirmation() {
  const bool confirmed = leads_ && confirm_by_heartbeats(confirmation_->asked_ns);
  if (!confirmed && leads_)
    return; // The followers' answers settle the log again.
  shard_.send(shard_.confirmer_of(log_.id),
              leadership_confirmed{log_.id, confirmation_->cookie, confirmed});
  confirmation_.reset();
}

} // namespace lance::actors
