// This class keeps the batches that a Kafka source has to send, and those that await their
// acknowledgement. A broker serves one request of a connection at a time, so each request takes a
// batch of every partition that has one. No function blocks. The thread that owns the session owns
// this object.
#pragma once

#include <deque>
#include <map>
#include <vector>

#include "actors/mirror/source_session.hpp"

namespace lance::actors::mirror::from_kafka {

class produces {
 public:
  explicit produces(session& source) : source_(source) {}

  /// Queues the batch. The caller bounds how many bytes it has started.
  void start(std::uint64_t cookie, const cluster::mirror::source_partition& to,
             std::vector<std::byte> batch);
  /// Collects the responses and sends further requests. Returns whether take() has a result.
  bool advance();
  [[nodiscard]] std::vector<cluster::mirror::source_produced> take() {
    return std::exchange(ended_, {});
  }

 private:
  using partition_key = std::pair<std::string, std::int32_t>;
  struct started_batch {
    std::uint64_t cookie = 0;
    partition_key to{};
    std::vector<std::byte> bytes{};
  };
  struct sent_request {
    /// The request points into the topic names and bytes of these batches.
    std::vector<started_batch> batches{};
    exchange_ptr asked{};
  };
  struct broker_queue {
    std::deque<started_batch> waiting{};
    std::deque<sent_request> sent{};
    std::int32_t throttle_ms = 0;
  };
  struct partition_use {
    std::int32_t broker = any_broker;
    std::size_t batches = 0;
  };

  void send_next(std::int32_t broker, broker_queue& queue);
  void collect(broker_queue& queue);
  void end(const started_batch& batch, cluster::mirror::source_produced result);

  session& source_;
  std::map<std::int32_t, broker_queue> queues_;
  std::map<partition_key, partition_use> in_use_;
  std::vector<cluster::mirror::source_produced> ended_;
};

} // namespace lance::actors::mirror::from_kafka
