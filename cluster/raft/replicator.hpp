// The leader's side of replication: what each follower gets next.
//
//   probing      one append at a time, until both agree where the logs are the same
//   streaming    the newest batches from memory, a window of them on the way
//   catching_up  from segments, by fetch_request: who is behind the tail, or evicted
//   rebasing     behind the start of the leader's log: told to begin there
//
// Acknowledgements may be lost, repeated and out of order: positions only count in the term they
// were said in, ends only grow, and a refusal counts for the append it names, if that is not older
// than the last change of mind. Eviction takes the window away, never the vote.
//
// A timeout never sends batches again: on a slow link they are still in a queue. The leader sends a
// probe without batches, which the transport keeps behind them, and continues where the answer
// says.
//
// Pure; owned by the group's raft while it leads.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <vector>

#include "cluster/raft/beat_history.hpp"
#include "cluster/raft/quorum.hpp"
#include "cluster/raft/raft_output.hpp"
#include "cluster/raft/replica_log.hpp"

namespace lance::cluster {

enum class feed : std::uint8_t { probing, streaming, catching_up, rebasing };

struct follower_view {
  /// An append on its way; together they are the window.
  struct in_flight {
    batch_number end;
    std::uint64_t bytes = 0;
    std::uint64_t sent_ns = 0;
    bool late = false; ///< counted as late while still on its way
  };

  node_id node;
  feed how = feed::probing;
  batch_number next;           ///< what it gets next
  batch_number durable_end{1}; ///< the same as our log and durable there
  batch_number received_end{1};
  std::uint64_t heard_ns = 0;     ///< last word in this term
  std::uint64_t linked_ns = 0;    ///< The first connection after a word began at this time.
  std::uint64_t moved_ns = 0;     ///< something came back, or the first of the window left
  std::uint64_t contact_ns = 0;   ///< The newest confirmed append was sent at this time.
  std::uint64_t late_sent_ns = 0; ///< The newest append that was late left at this time.
  std::uint64_t round = 0;        ///< of beats, answered
  std::uint64_t received_in = 0;  ///< the round that had begun when received_end was told
  std::uint64_t sequence = 0;     ///< of the last append
  std::uint64_t asked_from = 1;   ///< refusals of earlier appends are out of date
  std::uint64_t flush_ns = 0;
  std::uint64_t evicted_ns = 0; ///< when, if it is
  bool asked = false;           ///< a probe or a rebase is on its way
  bool retried = false;         ///< and the one before brought nothing
  bool fetching = false;        ///< a fetch_request is open
  bool away = false;            ///< its connections broke, and nothing came since
  bool waits_for_link = false;  ///< the open fetch_request waits while other logs use the link
  /// The follower is connected but does not answer, as while its node starts or stops.
  bool silent = false;
  /// The follower was away or is new, and has not reached the fast path since. Its backlog is read
  /// from segments, because those reads take turns with the other logs on the link.
  bool recovering = false;
  batch_number added_at{1}; ///< A learner gets a vote only with its log durable up to here.
  /// Counts timeouts of large windows since the follower last took a batch. Each doubles the next
  /// timeout: a follower with a full disk answers probes, and drops all batches.
  std::uint8_t timeouts = 0;
  /// The follower has responded in this term to an append or a term query that left at this time.
  std::uint64_t confirmed_ns = 0;
  /// Sequence and departure of the one append that is timed for `confirmed_ns`; 0: none is.
  std::uint64_t timed_sequence = 0;
  std::uint64_t timed_ns = 0;
  pace speed;
  beat_history beats;
  std::deque<in_flight> window;
  std::uint64_t window_bytes = 0;

  /// An absent follower does not keep its group from being idle.
  [[nodiscard]] bool absent() const noexcept { return away || silent; }
};

class replicator {
 public:
  replicator(log_id log, node_id self, const raft_options& chosen)
      : log_(log), self_(self), chosen_(chosen) {}

  /// Leadership begins; nobody's log is known.
  void begin(term now, const replica_log& own, std::uint64_t now_ns);
  /// Followers come and go with the latest membership of the log.
  void set_members(const replica_log& own, std::uint64_t now_ns);
  /// The leader appended [from, end): the new end of the tail.
  void appended(batch_number from, batch_number end, std::uint64_t bytes);
  /// Beats of this round leave now.
  void begin_round(std::uint64_t round) noexcept { round_ = round; }
  /// The follower gets a heartbeat of the current round now.
  void beat_sent(node_id to, batch_number committed_end, std::uint64_t now_ns) noexcept;
  /// The follower will not answer the heartbeats that it was sent so far.
  void restart_beats(node_id node) noexcept;
  /// A new connection to the follower has begun.
  void linked(node_id node, std::uint64_t now_ns) noexcept;
  /// The follower has confirmed the term in response to a query that left at `asked_ns`.
  void term_confirmed(node_id node, std::uint64_t asked_ns) noexcept;
  void set_own_flush(std::uint64_t flush_ns) noexcept { own_flush_ns_ = flush_ns; }

  void received(node_id from, const append_reply& reply, const replica_log& own,
                std::uint64_t now_ns, raft_output& out);
  void received(node_id from, const beat_reply& reply, const replica_log& own, std::uint64_t now_ns,
                raft_output& out);
  void fetched(node_id to, batch_number from, batch_number end, std::uint64_t bytes,
               bool whole_file, const replica_log& own, std::uint64_t now_ns, raft_output& out);
  void fetch_failed(node_id to) noexcept;
  /// As raft::fetch_deferred() and raft::fetch_resumed().
  void fetch_deferred(node_id to) noexcept;
  void fetch_resumed(node_id to, const replica_log& own, std::uint64_t now_ns, raft_output& out);
  /// What is late, and what was lost.
  void tick(const replica_log& own, std::uint64_t now_ns, raft_output& out);
  void set_away(node_id node, bool away);
  /// The follower counts as silent until it answers or is away.
  void set_silent(node_id node) noexcept;
  /// Each follower has everything, is absent, or waits for the link: tick() has nothing to do.
  [[nodiscard]] bool idle(const replica_log& own) const noexcept;
  /// Followers that are not absent have also answered this round of beats, or a later one.
  [[nodiscard]] bool all_confirmed(const replica_log& own, std::uint64_t round) const noexcept;
  /// Returns whether all followers that are not absent have answered this round or a later one.
  [[nodiscard]] bool all_answered(std::uint64_t round) const noexcept;
  /// Returns whether tick() would send a probe or request a read now, without any timeout.
  [[nodiscard]] bool has_unsent(const replica_log& own) const noexcept;
  /// Returns the time since which every follower has confirmed an append, or 0 if one of them
  /// needs heartbeats: it is away, is not on the fast path, or has not answered any.
  [[nodiscard]] std::uint64_t oldest_contact_ns() const noexcept;
  /// Returns after how long without progress a follower is asked where it stands.
  [[nodiscard]] std::uint64_t resend_ns() const noexcept {
    return std::max(chosen_.resend_ns, 3 * chosen_.heartbeat_ns);
  }
  /// Sends to all whatever their windows let through.
  void pump(const replica_log& own, std::uint64_t now_ns, raft_output& out);

  [[nodiscard]] const std::vector<follower_view>& followers() const noexcept { return views_; }
  [[nodiscard]] const follower_view* find(node_id node) const noexcept;
  /// The end below which a majority of the voters is durable, the leader itself with `own_durable`
  /// if it votes.
  [[nodiscard]] batch_number majority_durable(const replica_log& own) const;

 private:
  struct tail_run {
    batch_number from;
    batch_number end;
    std::uint64_t bytes = 0;
  };
  struct tail_piece {
    batch_number end;
    std::uint64_t bytes = 0;
  };

  follower_view* mutable_view(node_id node) noexcept;
  void took(follower_view& view, batch_number durable_end, batch_number received_end,
            const replica_log& own, std::uint64_t now_ns, raft_output& out);
  void refused(follower_view& view, const append_reply& reply, const replica_log& own);
  void start_over(follower_view& view, batch_number next) noexcept;
  void probe_again(follower_view& view, const replica_log& own, std::uint64_t now_ns,
                   raft_output& out);
  /// Returns whether the follower is evicted by this late append.
  [[nodiscard]] bool count_late(follower_view& view, std::uint64_t sent_ns) noexcept;
  void judge_late(follower_view& view, std::uint64_t limit_ns, std::uint64_t now_ns,
                  raft_output& out);
  void evict(follower_view& view, std::uint64_t now_ns, raft_output& out);
  void feed_one(follower_view& view, const replica_log& own, std::uint64_t now_ns,
                raft_output& out);
  void stream(follower_view& view, const replica_log& own, std::uint64_t now_ns, raft_output& out);
  void send_append(follower_view& view, batch_number end, std::uint64_t bytes, bool whole_file,
                   const replica_log& own, std::uint64_t now_ns, raft_output& out);
  void send_rebase(follower_view& view, const replica_log& own, std::uint64_t now_ns,
                   raft_output& out);
  [[nodiscard]] bool in_tail(batch_number next, const replica_log& own) const noexcept;
  [[nodiscard]] batch_number reach(batch_number next, const replica_log& own) const noexcept;
  [[nodiscard]] tail_piece piece(const follower_view& view, const replica_log& own) const noexcept;
  [[nodiscard]] bool room(const follower_view& view, std::uint64_t bytes) const noexcept;
  [[nodiscard]] std::uint64_t late_limit() const;
  /// Returns the same limit, or a longer one if the follower lacks little.
  [[nodiscard]] std::uint64_t late_limit(const follower_view& view, const replica_log& own) const;
  [[nodiscard]] bool may_fetch(const follower_view& view, const replica_log& own) const noexcept;

  log_id log_;
  node_id self_;
  const raft_options& chosen_;
  term term_;
  std::vector<follower_view> views_;
  std::vector<node_id> away_; ///< also while another node leads
  std::deque<tail_run> tail_; // ends where the log ends
  std::uint64_t tail_bytes_ = 0;
  std::uint64_t own_flush_ns_ = 0;
  std::uint64_t round_ = 0;
};

} // namespace lance::cluster
