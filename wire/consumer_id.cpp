#include "wire/consumer_id.hpp"

#include <array>

#include "runtime/bytes.hpp"
#include "wire/sip_hash.hpp"

namespace lance::wire {

std::uint64_t consumer_id_of(std::string_view name) noexcept {
  const auto bytes = as_bytes(name);
  const auto length = bytes.size() + 1; // with the byte FF
  sip_1_3<1> hash;
  std::size_t at = 0;
  for (; at + 8 <= bytes.size(); at += 8)
    hash.word(load_le<std::uint64_t>(bytes.data() + at));

  std::array<std::byte, 8> tail{};
  std::size_t filled = 0;
  for (; at < bytes.size(); ++at)
    tail[filled++] = bytes[at];
  tail[filled++] = std::byte{0xff};
  if (filled == tail.size()) { // the FF closed a word; the length gets one of its own
    hash.word(load_le<std::uint64_t>(tail.data()));
    tail.fill(std::byte{0});
  }
  tail[7] = static_cast<std::byte>(length & 0xff);
  hash.word(load_le<std::uint64_t>(tail.data()));
  return hash.finish().front();
}

} // namespace lance::wire
