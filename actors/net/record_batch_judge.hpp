// Whether a Kafka record batch is what it says: its head, its checksum, and as many records as it
// takes numbers. A wrong count would leave a gap in a log, or give two records the same number, and
// nobody looks again: so the node that receives a batch judges it, whichever protocol it came by.
//
// One for each network lane; its thread.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "runtime/bytes.hpp"
#include "wire/kafka/expander.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors {

class record_batch_judge {
 public:
  struct judged_batch {
    wire::kafka::batch_head head;  ///< with the greatest time of the records, where the producer
                                   ///< left it out
    std::uint32_t payload_crc = 0; ///< CRC-32C of the whole payload
    bool keyless = false;          ///< at least one of the records that were counted has no key
    byte_view records{};           ///< those that were counted, expanded; valid until the next call
    std::int64_t oldest_ms = -1; ///< The oldest timestamp is the first one's if none were counted.
    std::int64_t now_ms = 0;     ///< The caller compares the timestamps with this time.
    bool concatenated = false;   ///< The counted records lie in several compressed streams.
    std::span<const byte_view> scattered{}; ///< The payload, if it stands in for `records`.

    /// Returns the counted records, for which it may need `memory`.
    [[nodiscard]] byte_view join_records(std::vector<std::byte>& memory) const;
    /// Returns by how many bytes decompression made a batch of this size larger.
    [[nodiscard]] std::size_t growth(std::size_t batch_bytes) const noexcept {
      const auto expanded = wire::kafka::batch_head_bytes + records.size();
      return expanded > batch_bytes ? expanded - batch_bytes : 0;
    }
  };
  /// `count_compressed`: the records of compressed batches are counted, too, which costs as much as
  /// expanding them. Transactional batches, markers, sparse and blank batches pass: the caller
  /// decides whether its client may write them.
  [[nodiscard]] wire::kafka::judged<judged_batch>
  judge(std::span<const byte_view> payload, std::uint64_t wall_ns, bool count_compressed = true);
  /// Frees the memory that large batches have needed: up to 80 MiB. Call it every second.
  void release_memory();

 private:
  std::optional<wire::kafka::expander> expander_{std::in_place};
  bool expanded_much_ = false;
  std::vector<std::byte> joined_; ///< a payload in one piece
};

} // namespace lance::actors
