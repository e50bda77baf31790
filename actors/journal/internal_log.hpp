// An internal_log is a node's view of a replicated internal log: `__meta`, or one of the `__groups`
// logs. It passes committed entries by their kind to state machines, appends their entries, writes
// and loads snapshots, and tells the state machines when this node may act as the leader.
//
// The class is plain, and has one owner. The owner sends the messages to the log's shard
// (journal_host, committed_reads.hpp), and passes the answers in.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "actors/journal/journal_writer.hpp"
#include "actors/journal/state_machine.hpp"
#include "cluster/metadata/journal_progress.hpp"

namespace lance::actors {

class internal_log {
 public:
  using outcome = journal_writer::outcome;
  using continuation = journal_writer::continuation;

  static constexpr std::uint64_t read_back_ns = 3 * s_in_ns;
  /// Default of Kafka's `offsets.commit.timeout.ms`.
  static constexpr std::uint64_t commit_timeout_ns = 5 * s_in_ns;

  /// The host outlives the log.
  internal_log(log_id id, node_id self, journal_host& host);
  internal_log(const internal_log&) = delete;
  internal_log& operator=(const internal_log&) = delete;

  // -- State machines call these.

  /// Adds a state machine before the first entry is read. It has to live while the log is used.
  void attach(state_machine& machine) { machines_.push_back(&machine); }
  /// Appends an entry behind all earlier ones. `then` runs once: right after the entry is committed
  /// and applied, or when it has failed. Unless this node leads, it fails within this call. An
  /// entry that failed with outcome_unknown may still be applied later.
  void append(std::vector<std::byte> entry, continuation then) {
    writer_.append(std::move(entry), std::move(then));
  }
  [[nodiscard]] log_id id() const noexcept { return id_; }
  /// Returns true between became_leader() and lost_leadership().
  [[nodiscard]] bool leads() const noexcept { return leads_; }
  [[nodiscard]] const cluster::journal_progress& progress() const noexcept { return progress_; }

  // -- The owner reads.

  /// Applies the committed entry at this offset. After an error (bad_format, unsupported) the log
  /// is blocked: skipping an entry would make this replica differ from the others.
  result<> read(byte_offset at, byte_view entry, std::uint64_t now_ns);
  /// Continues behind entries that the state machines got before the log was made.
  void resume_at(byte_offset end) noexcept { progress_.read_to(end); }
  /// Returns whether the tables have all entries of earlier terms. Behind a compaction they are
  /// nearly empty until the whole snapshot is read, although the position is far enough.
  [[nodiscard]] bool has_caught_up() const noexcept;
  /// Returns the entries of a snapshot, without the two that begin and end it.
  [[nodiscard]] std::vector<std::vector<std::byte>> table_entries() const;
  /// Declares the tables complete, which leadership needs.
  void complete() noexcept { progress_.completed(); }

  // -- The owner passes on the shard's messages.

  /// The shard's answers to journal_host::write_entry() and count_segments() arrive here.
  void appended(std::uint64_t cookie, batch_number batch, bool made, errc refusal) {
    writer_.settled(cookie, batch, made, refusal);
  }
  void segments_counted(std::uint64_t count) { writer_.segments(count); }
  /// Returns true if the log has a leader, and another one than before.
  bool led(term in_term, std::optional<node_id> leader) noexcept {
    return progress_.led(in_term, leader);
  }
  /// All entries that were committed before this term lie below `end`.
  void term_began(term in_term, byte_offset end) noexcept { progress_.settled(in_term, end); }

  /// Tells the state machines if the calls above have changed leads(), and returns true then.
  bool check_leadership(std::uint64_t now_ns);
  /// Fails the entries that a former leader has not read back within `read_back_ns`. A majority may
  /// have committed them while its own disk hangs, and their clients would wait for that disk.
  void expire_entries(std::uint64_t now_ns);
  /// Fails those entries at once: the node has resigned because of its slow disk or bad links.
  void resigned() { writer_.give_up(); }
  /// Ticks the state machines of a leader, and expires the entries of a former one. A leader fails
  /// its entries when it has not read a committed one back within `commit_timeout_ns`, because a
  /// member's heartbeats wait behind its commit.
  void tick(std::uint64_t now_ns);
  /// Drops all continuations without calling them, because the owner ends.
  void abandon() { writer_.forget(); }

 private:
  [[nodiscard]] result<errc> apply(byte_view entry, std::uint64_t now_ns);
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const;
  void clear();

  /// Tables lack a part of the history from a gap until the end of the next whole snapshot.
  enum class history : std::uint8_t { whole, awaits_snapshot, in_snapshot };

  const log_id id_;
  std::vector<state_machine*> machines_;
  cluster::journal_progress progress_;
  journal_writer writer_;
  history history_ = history::whole;
  bool leads_ = false;
  std::uint64_t lost_ns_ = 0; ///< The last leadership has ended at this time.
  std::uint64_t unread_cookie_ = 0;
  std::uint64_t unread_since_ns_ = 0;
};

} // namespace lance::actors
