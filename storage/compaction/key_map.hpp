// The key map knows the newest record of each key. It keeps 128 bits of a keyed hash in place of
// the key, so its memory does not depend on the keys' lengths, and a client cannot choose two keys
// that collide. The map is pure, and has one owner.
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/types.hpp"

namespace lance::storage {

using key_hash = std::array<std::uint64_t, 2>;

/// Returns SipHash-1-3 of the bytes, with `secret` as the hash's key.
[[nodiscard]] key_hash hash_key(const std::array<std::uint64_t, 2>& secret, byte_view key) noexcept;

class key_map {
 public:
  /// A slot has 24 bytes, and a quarter of the slots stay free.
  static constexpr std::uint64_t bytes_per_key = 32;

  /// The map takes the memory for so many keys at once, and for one at least.
  explicit key_map(std::uint64_t keys = 1);

  /// Notes the newest record of a key. Returns false if the key is new and the map is full.
  [[nodiscard]] bool put(const key_hash& key, record_number record) noexcept;
  /// Returns whether the key has a newer record.
  [[nodiscard]] bool supersedes(const key_hash& key, record_number record) const noexcept {
    return slots_[find(key)].end > record.value + 1;
  }
  /// Begins to load the key's slot. A large map misses the CPU's caches at each access, and the
  /// misses of a batch's keys overlap in this way.
  void prefetch(const key_hash& key) const noexcept { __builtin_prefetch(&slots_[home_of(key)]); }
  [[nodiscard]] std::uint64_t size() const noexcept { return size_; }

 private:
  struct slot {
    key_hash key{};
    std::uint64_t end = 0; // The record ends here, so 0 marks a free slot.
  };
  [[nodiscard]] std::size_t home_of(const key_hash& key) const noexcept {
    return ((key[0] >> 32U) * slots_.size()) >> 32U;
  }
  [[nodiscard]] std::size_t find(const key_hash& key) const noexcept;

  std::uint64_t capacity_;
  std::uint64_t size_ = 0;
  std::vector<slot> slots_;
};

} // namespace lance::storage
