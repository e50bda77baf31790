// Remembers the partitions in which a connection's batch has failed with an error that the client
// retries. The client may have sent further batches before it got that error. If these reach a
// leader, their sequence numbers have a gap, but nothing is wrong with the producer.
//
// Such a batch must not get OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka answers that error with a new
// epoch for all its partitions, and then sends its unacknowledged batches under new sequence
// numbers. No log can recognise those that it has stored already.
//
// One session owns the object, on its thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <unordered_map>

namespace lance::actors::kafka {

class failed_batches {
 public:
  /// An idempotent producer has at most five batches of a partition under way, so at most four
  /// follow the failed one. A gap that outlasts them is the producer's, and is reported.
  static constexpr std::uint32_t followers_max = 4;
  /// Failures in further partitions are not remembered.
  static constexpr std::size_t partitions_max = 16'384;

  struct batch {
    std::string_view topic;
    std::int32_t partition = 0;
    std::uint64_t request = 0; ///< The requests of a connection have ascending numbers.
  };

  void failed(const batch& which);
  /// A batch that is stored behind the failed one proves that the gap is closed.
  void stored(const batch& which);
  /// Returns true if a failed batch explains the gap in front of this one.
  [[nodiscard]] bool explains_gap(const batch& which);

  [[nodiscard]] bool empty() const noexcept { return partitions_.empty(); }
  [[nodiscard]] std::size_t bytes() const noexcept { return partitions_.size() * entry_bytes; }

 private:
  static constexpr std::size_t entry_bytes = 56;
  struct failure {
    std::uint64_t request = 0;
    std::uint32_t followers = 0; ///< The failure explains so many more gaps.
  };

  // The key is a hash, because a node that starts knows no log for a name. Two partitions with one
  // hash could only delay the report of a gap.
  std::unordered_map<std::uint64_t, failure> partitions_;
};

} // namespace lance::actors::kafka
