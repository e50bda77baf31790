// A follower copies the front part of its leader, the snapshot, before it accepts a rebase. The
// receiver holds the rebase meanwhile, and asks for the compacted files, or for the rows of a
// remote part, one piece at a time. The copies lie beside the follower's own files, and do not
// count yet, so a crash leaves the old log as it was.
//
// A replica owns the receiver, on its thread. The helper thread writes. The owner calls step()
// after each wake and when due_ns() comes, and destroys the receiver only while it is not busy().
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "cluster/raft/raft_message.hpp"
#include "cluster/replica/snapshot_file.hpp"
#include "cluster/replica/snapshot_rows.hpp"
#include "storage/disk/cold_job.hpp"
#include "storage/format/log_start.hpp"
#include "storage/segments/log_policy.hpp"

namespace lance::cluster {

/// A rebase waits with everything that came beside it.
struct held_rebase {
  message what;
  storage::log_start start;
  std::vector<std::byte> producers;
  storage::compacted_list list;
};

class snapshot_receiver {
 public:
  /// All timeouts are multiples of `election_ns`.
  snapshot_receiver(const storage::log_environment& environment, std::string directory,
                    std::uint64_t election_ns, std::function<void()> wake);

  /// Begins a copy. Files of the follower's `own` list and of earlier attempts are not copied
  /// again. The receiver must not be busy() or active(), and the own files must stay while it is
  /// active().
  void begin(held_rebase wanted, const storage::compacted_list* own);
  void receive(const piece_reply& piece, std::vector<std::byte> bytes, std::uint64_t now_ns);
  /// Takes the result of the last write, and returns the request that is due.
  [[nodiscard]] std::optional<piece_request> step(std::uint64_t now_ns);
  /// Ends the copy. Its finished files wait a while for the next attempt.
  void cancel(std::uint64_t now_ns) noexcept;

  [[nodiscard]] const held_rebase& held() const noexcept { return held_; }
  [[nodiscard]] bool active() const noexcept { return active_; }
  /// Returns whether all files are durable, so that the rebase may go to the Raft core.
  [[nodiscard]] bool complete() const noexcept { return active_ && !pending_ && !next_request(); }
  /// Returns whether a copy is under way or pauses after a failure. The follower then ignores the
  /// probes of that leader, because each refusal would bring another rebase.
  [[nodiscard]] bool ignores(term in_term, std::uint64_t now_ns) const noexcept;
  [[nodiscard]] bool busy() const noexcept { return job_.busy(); }
  [[nodiscard]] std::uint64_t due_ns() const noexcept;

 private:
  using file_list = std::vector<storage::compacted_facts>;

  /// Returns the request for the next piece, or nothing if none is missing. No job is pending.
  [[nodiscard]] std::optional<piece_request> next_request() const noexcept;
  void start(std::function<result<>()> work);
  result<> prepare(const file_list& unwanted, std::uint64_t bytes);
  result<> remove(const file_list& files);
  [[nodiscard]] std::optional<piece_request> give_up(const error& why, std::uint64_t now_ns);
  void clean_up(std::uint64_t now_ns);

  const storage::log_environment& environment_;
  std::string directory_;
  std::uint64_t election_ns_;
  std::function<void()> wake_;

  held_rebase held_;
  bool active_ = false;
  file_list missing_; // The last file is copied next.
  file_list finished_;
  std::optional<snapshot_file> file_; // The copy of missing_.back() is unfinished.
  std::optional<snapshot_rows> rows_; // The held rebase has a remote part.

  storage::cold_job job_;
  bool pending_ = false; // A job runs, or step() has not taken its outcome.
  result<> outcome_;

  std::uint64_t due_ns_ = 0; // The next request, or the removal of unused files, is due then.
  unsigned requests_ = 0;    // The receiver has asked so often for the next piece.
  unsigned timeouts_ = 0;    // Each timeout doubles the next one.
  unsigned failures_ = 0;    // Each failure doubles the next pause.
  std::uint64_t paused_until_ns_ = 0;
};

} // namespace lance::cluster
