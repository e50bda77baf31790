#include "wire/checksum.hpp"

#include <algorithm>
#include <array>
#include <climits>

#include <isa-l/crc.h>
#if defined(__x86_64__)
#include <nmmintrin.h>
#include <wmmintrin.h>
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <arm_neon.h>
#include <sys/auxv.h>
#endif

namespace lance::wire {

namespace {

constexpr std::uint32_t polynomial_of(checksum_kind kind) {
  return kind == checksum_kind::iso_hdlc ? 0xEDB88320U : 0x82F63B78U;
}

// The length in bytes from which ISA-L's folding wins, measured on an AMD EPYC (Zen): ISO-HDLC at
// 16 bytes takes 11 ns either way and at 64 bytes 18 ns folded against 40 by table; Castagnoli by
// the crc32 instruction is ahead up to 96 bytes, level at 192 and behind at 256 (31 ns against 20).
constexpr std::size_t folding_from_bytes(checksum_kind kind) {
  return kind == checksum_kind::iso_hdlc ? 16 : 256;
}

// --- slicing by eight ------------------------------------------------------------------------

using slice_tables = std::array<std::array<std::uint32_t, 256>, 8>;

constexpr slice_tables make_slices(checksum_kind kind) {
  slice_tables slices{};
  for (std::uint32_t byte = 0; byte < 256; ++byte) {
    std::uint32_t value = byte;
    for (int bit = 0; bit < 8; ++bit)
      value = (value >> 1) ^ ((value & 1U) != 0 ? polynomial_of(kind) : 0U);
    slices[0][byte] = value;
  }
  for (std::size_t slice = 1; slice < 8; ++slice)
    for (std::size_t byte = 0; byte < 256; ++byte) {
      const auto before = slices[slice - 1][byte];
      slices[slice][byte] = (before >> 8) ^ slices[0][before & 0xFFU];
    }
  return slices;
}

constexpr std::array slices_of{make_slices(checksum_kind::iso_hdlc),
                               make_slices(checksum_kind::castagnoli)};

// Works on the inverted register, as do all functions called *_raw here.
std::uint32_t sliced_raw(checksum_kind kind, std::uint32_t crc, byte_view bytes) noexcept {
  const auto& t = slices_of[static_cast<std::size_t>(kind)];
  const auto* at = bytes.data();
  auto left = bytes.size();
  for (; left >= 8; left -= 8, at += 8) {
    const auto word = load_le<std::uint64_t>(at) ^ crc;
    crc = t[7][word & 0xFFU] ^ t[6][(word >> 8) & 0xFFU] ^ t[5][(word >> 16) & 0xFFU] ^
          t[4][(word >> 24) & 0xFFU] ^ t[3][(word >> 32) & 0xFFU] ^ t[2][(word >> 40) & 0xFFU] ^
          t[1][(word >> 48) & 0xFFU] ^ t[0][word >> 56];
  }
  for (; left > 0; --left, ++at)
    crc = (crc >> 8) ^ t[0][(crc ^ std::to_integer<std::uint32_t>(*at)) & 0xFFU];
  return crc;
}

// --- the crc32 instruction -------------------------------------------------------------------

#if defined(__x86_64__)
[[gnu::target("sse4.2")]] std::uint32_t instruction_raw(std::uint32_t crc,
                                                        byte_view bytes) noexcept {
  const auto* at = bytes.data();
  auto left = bytes.size();
  std::uint64_t wide = crc;
  for (; left >= 32; left -= 32, at += 32) {
    wide = _mm_crc32_u64(wide, load_le<std::uint64_t>(at));
    wide = _mm_crc32_u64(wide, load_le<std::uint64_t>(at + 8));
    wide = _mm_crc32_u64(wide, load_le<std::uint64_t>(at + 16));
    wide = _mm_crc32_u64(wide, load_le<std::uint64_t>(at + 24));
  }
  for (; left >= 8; left -= 8, at += 8)
    wide = _mm_crc32_u64(wide, load_le<std::uint64_t>(at));
  auto narrow = static_cast<std::uint32_t>(wide);
  if (left >= 4) {
    narrow = _mm_crc32_u32(narrow, load_le<std::uint32_t>(at));
    left -= 4;
    at += 4;
  }
  for (; left > 0; --left, ++at)
    narrow = _mm_crc32_u8(narrow, std::to_integer<std::uint8_t>(*at));
  return narrow;
}

bool has_instruction() noexcept {
  static const bool answer = __builtin_cpu_supports("sse4.2") > 0;
  return answer;
}
#elif defined(__aarch64__)
// ARMv8 has instructions for both polynomials. The instructions are optional before ARMv8.1.
template <checksum_kind Kind>
[[gnu::target("+crc")]] std::uint32_t instruction_raw(std::uint32_t crc, byte_view bytes) noexcept {
  constexpr bool castagnoli = Kind == checksum_kind::castagnoli;
  const auto* at = bytes.data();
  auto left = bytes.size();
  for (; left >= 8; left -= 8, at += 8) {
    const auto word = load_le<std::uint64_t>(at);
    crc = castagnoli ? __crc32cd(crc, word) : __crc32d(crc, word);
  }
  for (; left > 0; --left, ++at) {
    const auto byte = std::to_integer<std::uint8_t>(*at);
    crc = castagnoli ? __crc32cb(crc, byte) : __crc32b(crc, byte);
  }
  return crc;
}

bool has_instruction() noexcept {
  static const bool answer = (::getauxval(AT_HWCAP) & HWCAP_CRC32) != 0;
  return answer;
}
#endif

std::uint32_t small_raw(checksum_kind kind, std::uint32_t crc, byte_view bytes) noexcept {
#if defined(__x86_64__)
  if (kind == checksum_kind::castagnoli && has_instruction())
    return instruction_raw(crc, bytes);
#elif defined(__aarch64__)
  if (has_instruction())
    return kind == checksum_kind::castagnoli
               ? instruction_raw<checksum_kind::castagnoli>(crc, bytes)
               : instruction_raw<checksum_kind::iso_hdlc>(crc, bytes);
#endif
  return sliced_raw(kind, crc, bytes);
}

// --- ISA-L -----------------------------------------------------------------------------------

std::uint32_t folded_castagnoli(std::uint32_t running, byte_view bytes) noexcept {
  // crc32_iscsi neither inverts on the way in nor out, takes an int, and forgot a const.
  auto crc = ~running;
  while (!bytes.empty()) {
    const auto step = std::min<std::size_t>(bytes.size(), INT_MAX);
    auto* at = const_cast<unsigned char*>( // it only reads
        reinterpret_cast<const unsigned char*>(bytes.data()));
    crc = crc32_iscsi(at, static_cast<int>(step), crc);
    bytes = bytes.subspan(step);
  }
  return ~crc;
}

std::uint32_t folded_iso_hdlc(std::uint32_t running, byte_view bytes) noexcept {
  return crc32_gzip_refl(running, reinterpret_cast<const unsigned char*>(bytes.data()),
                         bytes.size());
}

// --- arithmetic of sums ----------------------------------------------------------------------

// Polynomials modulo the checksum's, reflected: the highest bit is x^0.
constexpr std::uint32_t product(std::uint32_t polynomial, std::uint32_t a, std::uint32_t b) {
  std::uint32_t sum = 0;
  for (std::uint32_t bit = 0x80000000U; bit != 0; bit >>= 1) {
    sum ^= (a & bit) != 0 ? b : 0U;
    b = (b >> 1) ^ ((b & 1U) != 0 ? polynomial : 0U);
  }
  return sum;
}

// The same by the CPU's carry-less multiplication. Reflected, the low half of that product has the
// powers from x^32 on, which four steps of the checksum reduce.
[[maybe_unused]] std::uint32_t reduced(checksum_kind kind, std::uint64_t carryless) noexcept {
  const auto wide = carryless << 1U;
  const auto& t = slices_of[static_cast<std::size_t>(kind)];
  return t[3][wide & 0xFFU] ^ t[2][(wide >> 8) & 0xFFU] ^ t[1][(wide >> 16) & 0xFFU] ^
         t[0][(wide >> 24) & 0xFFU] ^ static_cast<std::uint32_t>(wide >> 32);
}

#if defined(__x86_64__)
[[gnu::target("pclmul")]] std::uint32_t instruction_product(checksum_kind kind, std::uint32_t a,
                                                            std::uint32_t b) noexcept {
  const auto both = _mm_clmulepi64_si128(_mm_cvtsi64_si128(a), _mm_cvtsi64_si128(b), 0);
  return reduced(kind, static_cast<std::uint64_t>(_mm_cvtsi128_si64(both)));
}
#elif defined(__aarch64__)
[[gnu::target("+crypto")]] std::uint32_t instruction_product(checksum_kind kind, std::uint32_t a,
                                                             std::uint32_t b) noexcept {
  return reduced(kind, vgetq_lane_u64(vreinterpretq_u64_p128(vmull_p64(a, b)), 0));
}
#endif

std::uint32_t fastest_product(checksum_kind kind, std::uint32_t a, std::uint32_t b) noexcept {
#if defined(__x86_64__)
  static const bool multiplies = __builtin_cpu_supports("pclmul") > 0;
  if (multiplies)
    return instruction_product(kind, a, b);
#elif defined(__aarch64__)
  static const bool multiplies = (::getauxval(AT_HWCAP) & HWCAP_PMULL) != 0;
  if (multiplies)
    return instruction_product(kind, a, b);
#endif
  return product(polynomial_of(kind), a, b);
}

// Appending n = digit * 16^k zero bytes multiplies a sum by entry [k][digit], which is x^(8 * n).
using shift_tables = std::array<std::array<std::uint32_t, 16>, 16>;

constexpr shift_tables make_shifts(checksum_kind kind) {
  shift_tables shifts{};
  std::uint32_t unit = 0x00800000U; // x^8
  for (auto& by_digit : shifts) {
    std::uint32_t power = 0x80000000U; // x^0
    for (auto& shift : by_digit) {
      shift = power;
      power = product(polynomial_of(kind), power, unit);
    }
    unit = power;
  }
  return shifts;
}

constexpr std::array shifts_of{make_shifts(checksum_kind::iso_hdlc),
                               make_shifts(checksum_kind::castagnoli)};

// --- the 256 sums a frame header can carry -----------------------------------------------------

constexpr std::array<std::uint32_t, 256> make_header_sums(checksum_kind kind) {
  const auto& table = slices_of[static_cast<std::size_t>(kind)][0];
  std::array<std::uint32_t, 256> sums{};
  for (std::uint32_t flags = 0; flags < 256; ++flags) {
    std::uint32_t crc = ~0U;
    for (const std::uint32_t byte : {0x4CU, 0x41U, 0x4EU, 0x43U, 0x01U, flags, 0x00U, 0x00U})
      crc = (crc >> 8) ^ table[(crc ^ byte) & 0xFFU];
    sums[flags] = ~crc;
  }
  return sums;
}

constexpr std::array header_sums_of{make_header_sums(checksum_kind::iso_hdlc),
                                    make_header_sums(checksum_kind::castagnoli)};
static_assert(header_sums_of[0][0x04] == 0x6CD8F03AU && header_sums_of[1][0x04] == 0xDC38D405U);

} // namespace

std::uint32_t checksum_update(checksum_kind kind, std::uint32_t running, byte_view bytes) noexcept {
  if (bytes.size() < folding_from_bytes(kind))
    return ~small_raw(kind, ~running, bytes);
  return kind == checksum_kind::castagnoli ? folded_castagnoli(running, bytes)
                                           : folded_iso_hdlc(running, bytes);
}

std::uint32_t checksum(checksum_kind kind, byte_view bytes) noexcept {
  return checksum_update(kind, 0, bytes);
}

std::uint32_t combine(checksum_kind kind, std::uint32_t sum_a, std::uint32_t sum_b,
                      std::uint64_t length_b) noexcept {
  const auto& shifts = shifts_of[static_cast<std::size_t>(kind)];
  for (std::size_t k = 0; length_b != 0; ++k, length_b /= 16)
    if (const auto digit = length_b % 16; digit != 0)
      sum_a = fastest_product(kind, shifts[k][digit], sum_a);
  return sum_a ^ sum_b;
}

std::uint32_t header_checksum(checksum_kind kind, std::uint8_t flags) noexcept {
  return header_sums_of[static_cast<std::size_t>(kind)][flags];
}

} // namespace lance::wire
