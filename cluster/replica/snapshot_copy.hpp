// A leader sends the front part of its log, the snapshot, to a follower that needs batches below
// the border, and the follower begins its log behind that copy. The class has a replica's side of
// these copies in both roles.
//
// A replica owns the object, on its thread, and calls it only while its log is open. The replica
// calls close() before it closes the log, and not while the object is busy().
#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "cluster/replica/snapshot_receiver.hpp"
#include "cluster/replica/snapshot_sender.hpp"

namespace lance::cluster {

class replica;
class replica_owner;
struct replica_places;

class snapshot_copy {
 public:
  /// All arguments outlive the object.
  snapshot_copy(replica& who, replica_owner& owner, const replica_places& shared) noexcept
      : who_(who), owner_(owner), shared_(shared) {}

  /// Takes a piece_request or a piece_reply of the current term.
  void receive(const message& what, std::vector<std::byte> beside, std::uint64_t now_ns);
  [[nodiscard]] bool busy() const noexcept;
  [[nodiscard]] std::uint64_t due_ns() const noexcept;
  void close() noexcept;

  // -- the leader ------------------------------------------------------------------------------
  /// Returns what a rebase has between the start and the producers, or nothing if that is too long.
  [[nodiscard]] static std::optional<std::vector<std::byte>>
  list_for_rebase(const storage::log& log);
  /// Sends the pieces that are ready. A follower's copy has ended when its log reaches `end`.
  void send_pieces(batch_number end, std::uint64_t now_ns);
  void resume(node_id to) noexcept;
  /// Returns whether the replica has a sender, which may only wait for its last read.
  [[nodiscard]] bool has_sender() const noexcept { return sender_ != nullptr; }
  [[nodiscard]] bool sends() const noexcept { return sender_ && sender_->active(); }
  [[nodiscard]] bool in_flight(node_id to) const noexcept {
    return sender_ && sender_->in_flight(to);
  }

  // -- the follower ----------------------------------------------------------------------------
  /// Takes the result of list_for_rebase() from the front of `rest`. The error is bad_format.
  [[nodiscard]] static result<storage::compacted_list>
  list_of_rebase(const storage::log_start& start, byte_view& rest);
  /// Holds the rebase and begins its copy, unless another one is under way.
  void begin(held_rebase wanted);
  [[nodiscard]] bool receives() const noexcept { return receiver_ && receiver_->active(); }
  /// Returns whether the follower drops this message because of a copy.
  [[nodiscard]] bool ignores(const message& what, std::uint64_t now_ns) const noexcept;
  /// Asks for the next piece. Returns the rebase once, when its copy is complete.
  [[nodiscard]] std::optional<held_rebase> request_pieces(bool fit, std::uint64_t now_ns);
  /// Leaves the copied list where the new start of the log installs it. Blocks, and runs on the
  /// helper thread after close().
  [[nodiscard]] result<> prepare_new_start(const std::string& directory,
                                           const storage::log_start& start);
  /// The log has been opened again, so the copied list is no longer needed.
  void forget_list() noexcept { new_list_.reset(); }

 private:
  void say(node_id to, decltype(message::body) body, byte_view beside = {});

  replica& who_;
  replica_owner& owner_;
  const replica_places& shared_;
  std::unique_ptr<snapshot_sender> sender_;
  std::unique_ptr<snapshot_receiver> receiver_;
  std::optional<storage::compacted_list> new_list_;
};

} // namespace lance::cluster
