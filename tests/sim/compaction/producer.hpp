// The producer writes values and tombstones of a few keys, and records without a key. Its batches
// are LWP's, Kafka's with each codec, and those of up to two open transactions.
#pragma once

#include "tests/sim/compaction/environment.hpp"
#include "tests/sim/node/shard_client.hpp"

namespace lance::sim::compaction {

class producer {
 public:
  explicit producer(environment& world)
      : world_(world), keys_(world.random.between(2, 12)), has_long_values_(world.one_in(3)) {}

  /// When the faults have ended, the producer only ends its open transactions.
  void write(shard_client& leader, const storage::log& log);

 private:
  [[nodiscard]] keyed_batch make_batch(bool with_tombstones);

  environment& world_;
  std::uint64_t keys_;
  bool has_long_values_; // A pass then writes several files.
  std::uint64_t values_ = 0;
};

} // namespace lance::sim::compaction
