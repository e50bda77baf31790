// SipHash (Aumasson, Bernstein) runs one round for each word and three at the end. The caller packs
// the last word, whose highest byte is the length. A hash has one owner, on any thread.
#pragma once

#include <array>
#include <bit>
#include <cstdint>

namespace lance::wire {

/// The result has `Words` times 64 bits.
template <std::size_t Words>
requires(Words == 1 || Words == 2) class sip_1_3 {
 public:
  /// The constants spell "somepseudorandomlygeneratedbytes".
  explicit sip_1_3(const std::array<std::uint64_t, 2>& key = {}) noexcept
      : v0_(key[0] ^ 0x736f6d6570736575U),
        v1_(key[1] ^ 0x646f72616e646f6dU ^ (Words == 2 ? 0xeeU : 0U)),
        v2_(key[0] ^ 0x6c7967656e657261U), v3_(key[1] ^ 0x7465646279746573U) {}

  void word(std::uint64_t value) noexcept {
    v3_ ^= value;
    round();
    v0_ ^= value;
  }

  [[nodiscard]] std::array<std::uint64_t, Words> finish() noexcept {
    std::array<std::uint64_t, Words> hash{};
    v2_ ^= Words == 2 ? 0xeeU : 0xffU;
    for (auto& each : hash) {
      for (int n = 0; n < 3; ++n)
        round();
      each = v0_ ^ v1_ ^ v2_ ^ v3_;
      v1_ ^= 0xddU;
    }
    return hash;
  }

 private:
  void round() noexcept {
    v0_ += v1_;
    v2_ += v3_;
    v1_ = std::rotl(v1_, 13) ^ v0_;
    v3_ = std::rotl(v3_, 16) ^ v2_;
    v0_ = std::rotl(v0_, 32);
    v2_ += v1_;
    v0_ += v3_;
    v1_ = std::rotl(v1_, 17) ^ v2_;
    v3_ = std::rotl(v3_, 21) ^ v0_;
    v2_ = std::rotl(v2_, 32);
  }

  std::uint64_t v0_;
  std::uint64_t v1_;
  std::uint64_t v2_;
  std::uint64_t v3_;
};

} // namespace lance::wire
