// A stored batch as the bare fetch server sees it; storage/format/batch_header.hpp has the layout.
// The server does not use the broker's decoder, so that a slower decoder cannot raise the floor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>

#include "runtime/bytes.hpp"
#include "wire/checksum.hpp"
#include "wire/kafka/codec.hpp"

namespace lance::bench::fetch_floor {

class stored_batch {
 public:
  static constexpr std::size_t header_bytes = 112;

  explicit stored_batch(std::byte* header) : header_(header) {}

  /// Returns false for the zeros after the last batch of a segment.
  [[nodiscard]] bool exists() const { return word(1) != 0; }
  [[nodiscard]] bool is_control() const { return (word(6) & 1U) != 0; }
  [[nodiscard]] std::uint32_t header_crc() const { return word(8); }
  [[nodiscard]] std::uint64_t first_record() const { return load_le<std::uint64_t>(header_ + 40); }
  [[nodiscard]] std::uint32_t records() const { return word(48); }
  [[nodiscard]] std::size_t payload_bytes() const { return word(52); }
  [[nodiscard]] std::size_t stored_bytes() const { return header_bytes + payload_bytes(); }
  [[nodiscard]] std::byte* payload() const { return header_ + header_bytes; }
  /// Returns the checksum that precedes this batch if it is the first of its segment.
  [[nodiscard]] std::uint32_t chain_seed() const { return wire::castagnoli({header_ + 12, 12}); }

  /// Verifies the header, and then the payload unless this is a control batch.
  [[nodiscard]] bool is_intact(std::uint32_t previous_crc) const {
    std::array<std::byte, 12> front{};
    store_le(front.data(), previous_crc);
    std::memcpy(front.data() + 4, header_, 8);
    return wire::checksum_update(wire::checksum_kind::castagnoli, wire::castagnoli(front),
                                 {header_ + 12, header_bytes - 12}) == header_crc() &&
           (is_control() || wire::castagnoli({payload(), payload_bytes()}) == word(56));
  }

  /// Writes the base offset and the leader epoch into the record batch.
  void stamp() {
    wire::kafka::store_be(payload(), first_record());
    wire::kafka::store_be(payload() + 12, word(24));
  }

 private:
  [[nodiscard]] std::uint32_t word(std::size_t at) const {
    return load_le<std::uint32_t>(header_ + at);
  }

  std::byte* header_;
};

} // namespace lance::bench::fetch_floor
