// Batches of a log on their way to Kafka's consumers: record batches leave where they were read,
// with offset and leader epoch written into them, which no checksum covers; what LWP's producers
// wrote becomes a record batch. A run of blank batches, which stand for aborted ones, becomes one
// abort marker at its last offset. Every client moves on behind a marker, whereas some stop or loop
// at a batch without records.
//
// Plain; one thread.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/types.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors::kafka {

class outgoing_records {
 public:
  /// What lies in `from` are so many entries in one piece, and behind them the payloads, both as of
  /// a batches_head. The records are what came last, until the next call; what is converted stays.
  /// All batches are of one term. Only the first 16 bytes of a batch are changed.
  void take(std::span<const byte_span> from, std::uint32_t batches, term in_term);
  /// Frees what was converted.
  void clear() noexcept { converted_.clear(); }
  /// Returns the memory that clear() keeps.
  [[nodiscard]] std::size_t kept_bytes() const noexcept {
    return (pieces_.capacity() + payload_.capacity()) * sizeof(byte_span) +
           converted_.capacity() * sizeof(std::vector<std::byte>);
  }

  [[nodiscard]] std::span<const byte_span> pieces() const noexcept { return pieces_; }
  [[nodiscard]] std::uint64_t bytes() const noexcept;

 private:
  void add(byte_span some);
  void add_abort_marker(const wire::kafka::batch_head& blank);

  std::vector<byte_span> pieces_;
  std::vector<byte_span> payload_; ///< The batch in work lies here.
  std::vector<std::vector<std::byte>> converted_;
};

} // namespace lance::actors::kafka
