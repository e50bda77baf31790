// A batch on its way: records gathered for one topic, then one ingest frame. Moved from part to
// part of a producer, one owner at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "client/producer/delivery.hpp"
#include "runtime/types.hpp"
#include "wire/frame.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::client {

/// A promise in a byte, which threads can share; 0: not known.
[[nodiscard]] constexpr std::uint8_t packed(const std::optional<ack_promise>& promise) noexcept {
  return promise ? static_cast<std::uint8_t>(0x80 | static_cast<unsigned>(promise->mode) << 4 |
                                             static_cast<unsigned>(promise->durability))
                 : std::uint8_t{0};
}
[[nodiscard]] constexpr std::optional<ack_promise> unpacked(std::uint8_t promise) noexcept {
  if (promise == 0)
    return std::nullopt;
  return ack_promise{static_cast<ack_mode>(promise >> 4 & 7),
                     static_cast<lance::durability>(promise & 15)};
}

struct partition_outage;

/// A partition of a topic as a producer knows it. Lives as long as its producer. The threads that
/// send look it up, the one that carries batches reads it: name and partition never change.
struct outgoing_topic {
  std::string name;
  std::uint32_t partition = 0;
  std::atomic<log_id> log{};
  std::atomic<bool> stale = false;       ///< the server did not know it: to be looked up again
  std::atomic<std::uint8_t> promise = 0; ///< as packed() has it
  /// Records without a key take turns among so many partitions.
  std::atomic<std::uint32_t> partitions = 1;
  // Of an idempotent producer, the send window's:
  std::uint32_t epoch = 0;      ///< that the next four are of
  std::uint64_t numbered = 0;   ///< batches that have been given a number
  std::uint64_t unanswered = 0; ///< of those
  bool broken = false;          ///< one of them was given up: nothing behind it will be taken
  std::uint32_t gaps = 0;       ///< how often, without an ack, one before was said to be missing
  // The send window's, too:
  partition_outage* outage = nullptr; ///< it takes no batches for now
  std::uint64_t newest_taken = 0;     ///< sequence of the last batch begun that went out
  bool acknowledged = false;          ///< The partition has acknowledged a batch.
  // Under the producer's lock:
  bool out = false;         ///< records that may go elsewhere are to avoid it
  std::uint64_t memory = 0; ///< bytes that its batches take
};

struct outgoing_batch {
  outgoing_topic* topic = nullptr;
  std::uint64_t sequence = 0;   ///< of the producer: the order batches were begun in
  std::vector<std::byte> frame; ///< room for the header, then the payload
  std::unique_ptr<wire::kafka::batch_builder> builder; ///< of a record batch, which this is then
  std::uint64_t time_ms = 0; ///< then: of records without a time of their own
  std::uint64_t number = 0;  ///< of an idempotent producer, in its log and epoch; 0: none yet
  std::uint32_t records = 0;
  bool bound = false;                    ///< a record of it names this partition, or has a key
  bool finished = false;                 ///< the header is written, but for the batch id
  bool sent = false;                     ///< all of it went out on this connection
  bool perhaps_stored = false;           ///< an earlier sending ended without an answer
  std::uint64_t begun_ns = 0;            ///< steady clock
  std::uint64_t sent_ns = 0;             ///< when sending began
  std::uint64_t payload_bytes_plain = 0; ///< before compression, once finished
  std::uint64_t charge = 0;              ///< bytes it takes of the producer's memory
  struct told_record {
    std::uint32_t index = 0; ///< in the batch
    delivery_callback callback;
  };
  std::vector<told_record> callbacks;

  [[nodiscard]] std::size_t payload_bytes() const noexcept {
    return frame.size() - wire::frame_header_bytes;
  }
};

using batch_ptr = std::unique_ptr<outgoing_batch>;

/// A batch and its end.
struct completed_batch {
  batch_ptr batch;
  client::fate fate = client::fate::refused;
  std::optional<failure> problem;
  std::optional<record_number> first_record = std::nullopt; ///< as the server told it
};

} // namespace lance::client
