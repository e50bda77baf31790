// The reader takes the numbers that Avro and Protobuf share from the front of some bytes, and
// throws `malformed` at their end.
#pragma once

#include <cstdint>

#include "client/schemas/bounds.hpp"
#include "runtime/bytes.hpp"

namespace lance::client::schemas {

[[nodiscard]] constexpr std::int64_t from_zigzag(std::uint64_t value) noexcept {
  return static_cast<std::int64_t>((value >> 1) ^ (0 - (value & 1)));
}

class byte_reader {
 public:
  explicit byte_reader(byte_view bytes) noexcept : rest_(bytes) {}

  [[nodiscard]] byte_view rest() const noexcept { return rest_; }
  [[nodiscard]] bool empty() const noexcept { return rest_.empty(); }

  byte_view bytes(std::uint64_t count) {
    require(count <= rest_.size(), "the bytes end inside a value");
    const auto front = rest_.first(count);
    rest_ = rest_.subspan(count);
    return front;
  }
  template <class Unsigned>
  Unsigned fixed() {
    return load_le<Unsigned>(bytes(sizeof(Unsigned)).data());
  }
  std::uint64_t varint() {
    std::uint64_t value = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
      const std::uint64_t byte = fixed<std::uint8_t>();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80)
        return value;
    }
    throw malformed{"a number is longer than 10 bytes"};
  }
  std::int64_t zigzag() { return from_zigzag(varint()); }

 private:
  byte_view rest_;
};

} // namespace lance::client::schemas
