// Turns a batch of one log into ingest frames for another log, so that its records keep their
// numbers although compaction has removed those before them.
//
// A sparse batch takes the missing numbers in front of its own, and a batch of LWP records becomes
// a record batch for this purpose. Blank batches fill a gap only where that is impossible, because
// some of Kafka's clients stop at a batch without records.
//
// A copier belongs to one thread, and has memory for one batch.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "wire/batch_commands.hpp"

namespace lance::client {

struct copied_batch {
  wire::payload_format format = wire::payload_format::plain;
  std::uint32_t records = 0; ///< The batch takes so many record numbers.
  byte_view payload{};
};

class batch_copier {
 public:
  /// Begins a batch that follows `gap` unused record numbers. Its bytes live until next() returns
  /// nothing. The target takes payloads up to `payload_limit`, where 0 means LWP's own limit.
  void begin(const wire::fetched_batch& batch, std::uint64_t gap, std::uint64_t payload_limit);
  /// Returns the next frame, which is valid until the next call.
  [[nodiscard]] std::optional<copied_batch> next();

 private:
  [[nodiscard]] std::optional<byte_view> as_record_batch();
  [[nodiscard]] copied_batch fill_gap();

  std::optional<wire::fetched_batch> batch_;
  std::uint64_t gap_ = 0;
  std::uint64_t payload_limit_ = 0;
  std::vector<std::byte> made_;
};

} // namespace lance::client
