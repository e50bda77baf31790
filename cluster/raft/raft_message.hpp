// What the members of one Raft group send to each other. Plain values; `layout` and `flags` are for
// their bytes (replica/message_bytes.hpp), and the batches of an append travel beside it.
// Correlation is by log, term and position, never by request and answer: every message may be lost,
// repeated, late or out of order.
#pragma once

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "cluster/raft/log_terms.hpp"
#include "cluster/raft/membership.hpp"
#include "cluster/raft/options.hpp"
#include "runtime/types.hpp"

namespace lance::cluster {

/// One bit each; a message has those that its `flags` name.
namespace message_flag {
inline constexpr std::uint8_t pre = 1;
inline constexpr std::uint8_t forced = 2;
inline constexpr std::uint8_t urgent = 2; ///< No message has this flag and the previous one.
inline constexpr std::uint8_t yes = 4;    ///< granted, accepted
inline constexpr std::uint8_t whole_file = 8;
inline constexpr std::uint8_t rows = 8; ///< No message has this flag and the previous one.
inline constexpr std::uint8_t idle = 16;
inline constexpr std::uint8_t corrupted = 32;
inline constexpr std::uint8_t resigns = 64;
inline constexpr std::uint8_t for_readers = 128;
} // namespace message_flag

/// Asks for a vote. `pre`: only whether it would be given in the term of the message, which the
/// sender has not entered. `forced`: a leader asked for it, so a live leader is no reason to
/// refuse.
struct vote_request {
  bool pre = false;
  bool forced = false;
  term_position last; ///< of the sender's log
  static void flags(auto& self, auto& io) {
    io(message_flag::pre, self.pre);
    io(message_flag::forced, self.forced);
  }
  static void layout(auto& self, auto& io) { io(self.last); }
};

struct vote_reply {
  bool pre = false;
  bool granted = false;
  term asked; ///< the term of the request; that of the message is the voter's own
  static void flags(auto& self, auto& io) {
    io(message_flag::pre, self.pre);
    io(message_flag::yes, self.granted);
  }
  static void layout(auto& self, auto& io) { io(self.asked); }
};

/// Batches [from, end) of the leader's log; none: a question whether the logs agree at `from`.
struct append {
  std::uint64_t sequence = 0; ///< of the leader to this follower in this term; comes back
  batch_number from;
  batch_number end;
  term previous_term;                     ///< of the batch before `from`
  std::vector<term_run> runs;             ///< terms of the batches
  std::vector<membership_at> memberships; ///< in the batches
  batch_number committed_end;             ///< of the leader
  bool whole_file = false;                ///< a closed segment, as a file
  /// A deletion of records or the leader's first batch waits for the commit of these batches.
  bool urgent = false;
  static void flags(auto& self, auto& io) {
    io(message_flag::whole_file, self.whole_file);
    io(message_flag::urgent, self.urgent);
  }
  static void layout(auto& self, auto& io) {
    io.all(self.sequence, self.from, self.end, self.previous_term, self.committed_end);
    io.count(self.runs, {.count_max = append_limits{}.runs});
    io.count(self.memberships, {.count_max = append_limits{}.memberships});
    io.elements(self.runs);
    io.elements(self.memberships);
  }
};

/// A follower's answer to an append or a rebase, and its word that more became durable.
struct append_reply {
  std::uint64_t sequence = 0; ///< the latest append taken; of a refusal: the refused one
  bool accepted = false;
  batch_number durable_end;   ///< the same as the leader's log below this, and durable
  batch_number received_end;  ///< the same, durable or not
  term_position hint;         ///< of a refusal: where the logs may agree
  std::uint64_t flush_ns = 0; ///< the follower's last flush
  /// Consumers read from the follower, so the leader tells it each commit at once. Only nodes that
  /// read format level 5 know this flag.
  bool has_readers = false;
  static void flags(auto& self, auto& io) {
    io(message_flag::yes, self.accepted);
    io(message_flag::for_readers, self.has_readers);
  }
  static void layout(auto& self, auto& io) {
    io.all(self.sequence, self.durable_end, self.received_end, self.hint, self.flush_ns);
  }
};

/// The leader is there. Small, without batches: those of all groups to one peer travel together.
struct beat {
  batch_number committed_end;
  std::uint64_t round = 0; ///< comes back: proof of leadership for reads asked before it was sent
  std::uint64_t silence_ns = 0; ///< the next beat may take so much longer: the group is idle
  /// The sender has stopped leading the message's term, and the other members mean nothing. Only
  /// nodes that read format level 5 know this flag.
  bool resigns = false;
  /// The beat only tells a commit to a follower that has readers, and gets no answer.
  bool only_commit = false;
  static void flags(auto& self, auto& io) {
    io(message_flag::idle, self.silence_ns);
    io(message_flag::resigns, self.resigns);
    io(message_flag::for_readers, self.only_commit);
  }
  static void layout(auto& self, auto& io) {
    io.all(self.committed_end, self.round);
    if (self.silence_ns != 0) // the flag is set; followers of an older version cannot read it
      io(self.silence_ns, {.least = 1, .most = raft_options::idle_heartbeat_max_ns});
  }
};

struct beat_reply {
  std::uint64_t round = 0;
  batch_number durable_end;
  batch_number received_end;
  static void flags(auto&, auto&) {}
  static void layout(auto& self, auto& io) {
    io.all(self.round, self.durable_end, self.received_end);
  }
};

/// Leadership is handed over: campaign at once. For a follower that has the log up to `end`.
struct timeout_now {
  batch_number end;
  static void flags(auto&, auto&) {}
  static void layout(auto& self, auto& io) { io(self.end); }
};

/// The follower lacks batches the leader no longer has: drop the log and begin at `start`.
struct rebase {
  std::uint64_t sequence = 0;
  batch_number start;
  term base_term; ///< of the batch before `start`
  membership_at members;
  static void flags(auto&, auto&) {}
  static void layout(auto& self, auto& io) {
    io.all(self.sequence, self.start, self.base_term, self.members);
  }
};

// The next four messages are about compaction. Nodes send them from format level 4 on, and the
// replica handles them without its Raft core.

/// The leader sets the bounds of its followers' passes.
struct compaction_state {
  std::uint64_t sequence = 0; ///< The sequence rises with each change, and the reply repeats it.
  batch_number limit;         ///< A pass takes only segments that end at or below the limit.
  record_number horizon;      ///< A pass may remove the tombstones below the horizon.
  static void flags(auto&, auto&) {}
  static void layout(auto& self, auto& io) { io.all(self.sequence, self.limit, self.horizon); }
};

struct compaction_reply {
  std::uint64_t sequence = 0;
  record_number aged_clean_end; ///< The follower has had this clean end for delete.retention.ms.
  static void flags(auto&, auto&) {}
  static void layout(auto& self, auto& io) { io.all(self.sequence, self.aged_clean_end); }
};

/// A follower asks for the bytes of a compacted file from `position` on.
struct piece_request {
  std::uint64_t file = 0; ///< The leader's list names the file by this id.
  std::uint64_t position = 0;
  bool corrupted = false; ///< The follower wants no bytes, and reports that they did not verify.
  /// The follower wants the rows of the remote part for the batches [position, file). Nodes send
  /// this flag from format level 5 on.
  bool rows = false;
  static void flags(auto& self, auto& io) {
    io(message_flag::corrupted, self.corrupted);
    io(message_flag::rows, self.rows);
  }
  static void layout(auto& self, auto& io) { io.all(self.file, self.position); }
};

/// The bytes travel beside the reply. There are none if the leader no longer has the file.
struct piece_reply {
  std::uint64_t file = 0;
  std::uint64_t position = 0;
  bool rows = false;
  static void flags(auto& self, auto& io) { io(message_flag::rows, self.rows); }
  static void layout(auto& self, auto& io) { io.all(self.file, self.position); }
};

/// A follower has sent the records [first, end) to a consumer. The leader notes them for the gaps
/// of consumer groups. Nodes send this from format level 5 on, and the replica's owner handles it.
struct read_report {
  std::uint64_t reader = 0; ///< This is a wire::reader_tag. With 0, earlier reports may be lost.
  record_number first;
  record_number end;
  static void flags(auto&, auto&) {}
  static void layout(auto& self, auto& io) { io.all(self.reader, self.first, self.end); }
};

struct log_term {
  log_id log;
  term in_term;
  static constexpr void layout(auto& self, auto& io) { io.all(self.log, self.in_term); }
};

/// A node asks another one whether it still follows it in these logs. The response lists the logs
/// in which it does. The message has the log and term of its first entry. Only nodes that read
/// format level 6 know it, and the owner of the replicas handles it (term_queries.hpp).
struct term_query {
  static constexpr std::size_t logs_max = 8192;

  bool is_response = false;
  std::uint64_t asked_ns =
      0; ///< Departure by the leader's steady clock, which the response repeats.
  std::vector<log_term> logs{};
  static void flags(auto& self, auto& io) { io(message_flag::yes, self.is_response); }
  static void layout(auto& self, auto& io) {
    io(self.asked_ns);
    io.count(self.logs, {.count_max = logs_max});
    io.elements(self.logs);
  }
};

struct message {
  log_id log;
  node_id from;
  node_id to;
  term in_term;
  /// In the order of their numbers as bytes, from 1 on.
  std::variant<vote_request, vote_reply, append, append_reply, beat, beat_reply, timeout_now,
               rebase, compaction_state, compaction_reply, piece_request, piece_reply, read_report,
               term_query>
      body;

  /// The Raft core handles so many kinds at the front of `body`.
  static constexpr std::size_t raft_kinds = 8;
};

[[nodiscard]] inline bool is_resignation(const message& what) noexcept {
  const auto* body = std::get_if<beat>(&what.body);
  return body != nullptr && body->resigns;
}

/// Returns the answer of a node on which the log is not open, if `what` asks for a vote. Without
/// it the candidate would wait, and keep other logs from their elections.
[[nodiscard]] inline std::optional<message> refusal_without_replica(const message& what) {
  const auto* asked = std::get_if<vote_request>(&what.body);
  if (asked == nullptr || what.in_term == term{})
    return std::nullopt;
  return message{what.log, what.to, what.from, asked->pre ? term{} : what.in_term,
                 vote_reply{asked->pre, false, what.in_term}};
}

} // namespace lance::cluster
