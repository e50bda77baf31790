// The class shows the records of a batch to a pass, and makes the batch again without some of them.
// Kafka's record batches and LWP's payloads look the same to the pass.
//
// The class is pure, and has one owner. Its memory holds one expanded and one rewritten batch.
#pragma once

#include <array>
#include <optional>
#include <span>
#include <vector>

#include "storage/compaction/batch_image.hpp"
#include "storage/compaction/key_map.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/tlv.hpp"

namespace lance::storage {

enum class record_kind : std::uint8_t {
  value,
  tombstone,
  keyless,     ///< A lost batch, and a payload that is not made of records, count as one of these.
  placeholder, ///< A marker or a blank batch only takes record numbers.
};

struct hashed_record {
  record_number number{}; ///< A batch that counts as one record has its last number here.
  record_kind kind = record_kind::keyless;
  key_hash key{};
  friend bool operator==(const hashed_record&, const hashed_record&) = default;

  [[nodiscard]] bool has_key() const noexcept { return kind <= record_kind::tombstone; }
};

class batch_records {
 public:
  explicit batch_records(const std::array<std::uint64_t, 2>& secret) noexcept : secret_(secret) {}

  /// Begins with a batch that is no control batch, and whose payload stays valid meanwhile. Returns
  /// its expanded size. The errors are bad_format and those of expander::expand().
  result<std::size_t> open(const batch_image& batch);
  /// Returns some further records, and none at the end. Their slots in `keys` are being loaded.
  [[nodiscard]] std::span<const hashed_record> next(const key_map& keys) noexcept;
  /// Returns whether the batch had the records that it claims, once next() has reached the end.
  [[nodiscard]] bool intact() const noexcept { return !kafka_ || kafka_->whole(); }

  /// Returns a sparse batch for a compacted file. `kept` has a flag for each record, and has both
  /// values. The errors are too_large and those of compress().
  [[nodiscard]] result<batch_image> rewrite(const std::vector<bool>& kept, std::size_t bytes_max);

 private:
  [[nodiscard]] result<std::size_t> open_record_batch();
  [[nodiscard]] std::optional<hashed_record> next_record() noexcept;
  [[nodiscard]] wire::kafka::batch_head copy_kafka_records(const std::vector<bool>& kept);
  [[nodiscard]] wire::kafka::batch_head convert_lwp_records(const std::vector<bool>& kept);
  [[nodiscard]] result<byte_view> pack(wire::kafka::batch_head head);

  std::array<std::uint64_t, 2> secret_;
  batch_image batch_;
  // One of the following three members gives the records.
  std::optional<wire::kafka::record_reader> kafka_;
  std::optional<wire::tlv_reader> lwp_;
  std::optional<hashed_record> single_;
  std::array<hashed_record, 32> some_;

  wire::kafka::batch_head head_;
  byte_view expanded_;
  wire::kafka::expander expander_;
  std::vector<std::byte> plain_; // The kept records lie here, behind room for a head.
  std::vector<std::byte> packed_;
};

} // namespace lance::storage
