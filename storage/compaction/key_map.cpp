#include "storage/compaction/key_map.hpp"

#include <algorithm>

#include "wire/sip_hash.hpp"

namespace lance::storage {

key_hash hash_key(const std::array<std::uint64_t, 2>& secret, byte_view key) noexcept {
  wire::sip_1_3<2> hash{secret};
  std::uint64_t last = key.size() << 56U;
  for (; key.size() >= sizeof last; key = key.subspan(sizeof last))
    hash.word(load_le<std::uint64_t>(key.data()));
  for (std::size_t at = 0; at < key.size(); ++at)
    last |= std::to_integer<std::uint64_t>(key[at]) << (8 * at);
  hash.word(last);
  return hash.finish();
}

// The bound keeps the number of slots within the 32 bits that home_of() multiplies.
key_map::key_map(std::uint64_t keys)
    : capacity_(std::clamp<std::uint64_t>(keys, 1, std::uint64_t{1} << 31U)),
      slots_(capacity_ + (capacity_ + 2) / 3) {}

// Returns the key's slot or a free one. The search ends, because at least one slot is free.
std::size_t key_map::find(const key_hash& key) const noexcept {
  auto at = home_of(key);
  while (slots_[at].end != 0 && (slots_[at].key[0] != key[0] || slots_[at].key[1] != key[1]))
    at = at + 1 == slots_.size() ? 0 : at + 1;
  return at;
}

bool key_map::put(const key_hash& key, record_number record) noexcept {
  auto& found = slots_[find(key)];
  if (found.end == 0) {
    if (size_ == capacity_)
      return false;
    ++size_;
  }
  found = {key, record.value + 1};
  return true;
}

} // namespace lance::storage
