// The producer writes values and tombstones of a few keys, and records without a key. Its batches
// are LWP's, Kafka's with each codec, and those of two transactional producers.
#pragma once

#include "tests/sim/compaction/node_process.hpp"

namespace lance::sim::compaction {

class producer {
 public:
  explicit producer(environment& world) : world_(world), keys_(world.random.between(2, 12)) {}

  void write(node_process& leader);
  /// Commits or aborts the oldest open transaction. Returns false if there is none.
  bool end_transaction(node_process& leader);

 private:
  [[nodiscard]] keyed_batch make_batch(bool with_tombstones);

  environment& world_;
  std::uint64_t keys_;
  std::uint64_t values_ = 0;
  std::uint32_t transactions_ = 0;
};

} // namespace lance::sim::compaction
