// Keeps the batches of an idempotent producer in order when one of them fails with an error that
// the client retries. The client may have sent further batches before it got that error. They must
// fail in the same way, for two reasons:
//
// - A log that knows the producer finds a gap. librdkafka answers OUT_OF_ORDER_SEQUENCE_NUMBER with
//   a new epoch for all its partitions, and sends its unacknowledged batches under new sequence
//   numbers. No log can recognise those that it has stored already.
// - A log that does not know the producer takes any sequence number, so it would store the second
//   batch without the first. librdkafka then reports the first one as delivered, too.
//
// One session owns the object, on its thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>

namespace lance::actors::kafka {

class batch_order {
 public:
  /// An idempotent producer has at most five batches of a partition under way, so at most four
  /// follow the failed one. A gap that outlasts them is the producer's, and is reported.
  static constexpr std::uint32_t followers_max = 4;
  /// Beyond so many failures the earlier ones are forgotten. Most of those are outdated, because
  /// the client has sent their batches to another node.
  static constexpr std::size_t failures_max = 16'384;

  struct batch {
    std::string_view topic;
    std::int32_t partition = 0;
    std::int64_t producer = 0;
    std::int16_t epoch = 0;
    bool is_first = false;     ///< The batch has the sequence number 0.
    std::uint64_t request = 0; ///< The requests of a connection have ascending numbers.
  };

  enum class verdict : std::uint8_t {
    send,
    wait,   ///< The producer's first batch has no outcome yet.
    reject, ///< The producer's first batch has failed, and the client has not repeated it yet.
  };
  /// Decides whether a batch may go to its log. After `send` for a first batch the caller reports
  /// its outcome with first_ended().
  [[nodiscard]] verdict admit(const batch& which);
  void first_ended(const batch& which);

  /// The client will retry this batch.
  void failed(const batch& which);
  /// A batch that is stored behind the failed one proves that the gap is closed.
  void stored(const batch& which);
  /// Returns true if a failed batch explains the gap in front of this one.
  [[nodiscard]] bool explains_gap(const batch& which);

  /// While this is true, only first batches and failures need a call.
  [[nodiscard]] bool empty() const noexcept { return firsts_.empty() && failures_.empty(); }
  [[nodiscard]] std::size_t bytes() const noexcept {
    return (firsts_.size() + failures_.size()) * entry_bytes;
  }

 private:
  static constexpr std::size_t entry_bytes = 56;
  struct failure {
    std::uint64_t request = 0;
    std::uint32_t gaps = 0;       ///< The failure explains so many more gaps.
    std::uint32_t rejections = 0; ///< So many more batches are rejected for a failed first one.
  };

  // The key is a hash of partition and producer, because a node that starts knows no log for a
  // name. Two equal hashes could cost a client some retries.
  std::unordered_map<std::uint64_t, std::uint32_t> firsts_; // So many first batches are under way.
  std::unordered_map<std::uint64_t, failure> failures_;
};

} // namespace lance::actors::kafka
