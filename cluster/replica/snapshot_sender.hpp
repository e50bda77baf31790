// The leader reads the pieces of its compacted files, or of its manifest, for the followers that
// copy them, one piece at a time. The sender also knows which followers copy, because a switch
// would replace their files.
//
// A replica owns the sender, on its thread. The helper thread reads. The owner destroys the sender
// only while it is not busy().
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "cluster/replica/replica_feed.hpp"
#include "storage/disk/cold_job.hpp"

namespace lance::cluster {

class snapshot_sender {
 public:
  struct piece {
    node_id to;
    piece_reply reply;
    std::vector<std::byte> bytes; ///< A file that the log no longer has yields no bytes.
  };
  /// The function has the meaning of replica_owner::permit_fetch().
  using permit_source = std::function<std::optional<read_permit>(node_id)>;

  /// `chosen` and `log` outlive the sender.
  snapshot_sender(const storage::log_environment& environment, const raft_options& chosen,
                  storage::log& log, std::function<void()> wake)
      : environment_(environment), chosen_(chosen), log_(log), wake_(std::move(wake)) {}

  void receive(node_id from, const piece_request& request, std::uint64_t now_ns);
  /// The link to the follower has room again.
  void resume(node_id to) noexcept;
  /// Returns a piece that is ready to be sent. Without one, the function begins the next read.
  [[nodiscard]] std::optional<piece> step(const permit_source& permits);
  /// Forgets the followers that have reached `end`, have left, or have been silent for too long.
  void release(const std::vector<follower_view>& followers, batch_number end, std::uint64_t now_ns);

  /// Returns whether a follower copies, or has just copied and still needs the first segments.
  [[nodiscard]] bool active() const noexcept { return !copies_.empty(); }
  /// Returns whether the follower has not confirmed its last piece by asking for another one.
  [[nodiscard]] bool in_flight(node_id to) const noexcept;
  [[nodiscard]] bool busy() const noexcept { return job_.busy(); }
  [[nodiscard]] std::uint64_t due_ns() const noexcept;

 private:
  enum class stage : std::uint8_t { requested, deferred, sent, installed };
  struct copy {
    node_id node;
    piece_request request;
    std::uint64_t expires_ns = 0;
    stage now = stage::requested;
  };

  [[nodiscard]] std::function<void()> work_for(piece& next);
  result<> read(const std::string& path);
  result<> read_rows(const std::string& directory, log_id log);
  void doubt(std::uint64_t file);

  const storage::log_environment& environment_;
  const raft_options& chosen_;
  storage::log& log_;
  std::function<void()> wake_;
  // Each follower has at most one entry, and the oldest request is first.
  std::vector<copy> copies_;

  storage::cold_job job_;
  std::optional<piece> read_;
  read_permit permit_;
  result<> outcome_;
};

} // namespace lance::cluster
