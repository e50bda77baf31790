#include "wire/kafka/expander.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <random>

#include <catch2/catch.hpp>
#include <lz4frame.h>
#include <zstd.h>

#include "runtime/types.hpp"
#include "tests/wire/kafka/golden.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/xxhash.hpp"

namespace lance::wire::kafka {

namespace {

// "abcd" and then 64 bytes from four bytes before, so often.
test::buffer snappy_repetition(std::size_t copies) {
  test::buffer block;
  for (auto left = 4 + 64 * copies; left > 0; left >>= 7U)
    block.push_back(static_cast<std::byte>((left & 0x7fU) | (left > 0x7f ? 0x80U : 0U)));
  for (const int each : {3 << 2, int{'a'}, int{'b'}, int{'c'}, int{'d'}})
    block.push_back(static_cast<std::byte>(each));
  for (std::size_t at = 0; at < copies; ++at)
    for (const int each : {63 << 2 | 2, 4, 0})
      block.push_back(static_cast<std::byte>(each));
  return block;
}

errc error_of(codec how, byte_view packed, std::size_t most) {
  expander with;
  const auto expanded = with.expand(how, packed, most);
  REQUIRE_FALSE(expanded);
  return expanded.error().code;
}

test::buffer lz4_with_content_checksum(byte_view plain, LZ4F_blockChecksum_t blocks) {
  LZ4F_preferences_t form{};
  form.frameInfo.contentChecksumFlag = LZ4F_contentChecksumEnabled;
  form.frameInfo.blockChecksumFlag = blocks;
  test::buffer frame(LZ4F_compressFrameBound(plain.size(), &form));
  const auto made =
      LZ4F_compressFrame(frame.data(), frame.size(), plain.data(), plain.size(), &form);
  REQUIRE(LZ4F_isError(made) == 0);
  frame.resize(made);
  return frame;
}

test::buffer letters_of(std::size_t bytes) {
  std::mt19937_64 random{bytes};
  test::buffer letters(bytes);
  std::ranges::generate(letters, [&] { return static_cast<std::byte>('a' + random() % 4); });
  return letters;
}

} // namespace

TEST_CASE("expander: much that came from few bytes, up to the bound and no further") {
  const std::string plain(3 * MiB, 'z');
  expander with;
  for (const auto how : {codec::gzip, codec::snappy, codec::lz4, codec::zstd}) {
    const auto packed = compress(how, as_bytes(plain));
    REQUIRE(packed);
    const auto expanded = with.expand(how, *packed, plain.size());
    REQUIRE(expanded);
    CHECK(as_text(*expanded) == plain);
    CHECK(error_of(how, *packed, plain.size() - 1) == errc::too_large);
  }
  const auto block = snappy_repetition(40'000);
  const auto expanded = with.expand(codec::snappy, block, 4 * MiB);
  REQUIRE(expanded);
  CHECK(expanded->size() == 4 + 64 * 40'000);
  CHECK(as_text(expanded->last(4)) == "abcd");
  CHECK(error_of(codec::snappy, block, 1 * MiB) == errc::too_large);
}

TEST_CASE("expander: a gzip stream that is larger than the first buffer") {
  constexpr std::size_t plain_bytes = 200'000; // zeros, by gzip -9n
  const auto packed = test::from_hex(
      "1f8b0800000000000203edc13101000000c2a0f54f6d067fa0000000000000000000000000000000"
      "00000000000000000000000000000000000000000000000000000000000000000000000000000000"
      "00000000000000000000000000000000000000000000000000000000000000000000000000000000"
      "00000000000000000000000000000000000000000000000000000000000000000000000000000000"
      "00000000000000000000000000000000000000000000000000000000000000000000000000000000"
      "00000000000000000000000000000000000080d7007b58e05c400d0300");
  expander with;
  const auto expanded = with.expand(codec::gzip, packed, plain_bytes);
  REQUIRE(expanded);
  CHECK(*std::ranges::max_element(*expanded) == std::byte{});
  CHECK(expanded->size() == plain_bytes);
  CHECK(error_of(codec::gzip, packed, plain_bytes - 1) == errc::too_large);
}

TEST_CASE("expander: streams that follow each other are one, as for Java's readers") {
  const auto how = GENERATE(codec::gzip, codec::snappy);
  const std::string first(100'000, 'a');
  const auto one = compress(how, as_bytes(first)).value();
  const auto other = compress(how, as_bytes("the end")).value();
  auto both = one;
  both.insert(both.end(), other.begin(), other.end());
  expander with;
  const auto expanded = with.expand(how, both, 1 * MiB);
  REQUIRE(expanded);
  CHECK((as_text(*expanded) == first + "the end"));
  CHECK(with.was_concatenated());
  REQUIRE(with.expand(how, one, 1 * MiB));
  CHECK_FALSE(with.was_concatenated());

  CHECK(error_of(how, both, first.size() + 3) == errc::too_large);
  CHECK(error_of(how, byte_view{both}.first(both.size() - 1), 1 * MiB) == errc::invalid_request);
  CHECK(error_of(how, byte_view{both}.first(one.size() + 1), 1 * MiB) == errc::invalid_request);
}

TEST_CASE("expander: nothing, and what is cut off") {
  const auto packed = compress(codec::lz4, as_bytes("some text that is long enough, long enough"));
  REQUIRE(packed);
  for (const auto how : {codec::gzip, codec::snappy, codec::lz4, codec::zstd}) {
    if (how != codec::zstd) // no frame at all is nothing for it
      CHECK(error_of(how, {}, 100) == errc::invalid_request);
    CHECK(error_of(how, as_bytes("no codec writes this"), 1000) == errc::invalid_request);
  }
  for (std::size_t length = 0; length < packed->size(); ++length)
    CHECK(error_of(codec::lz4, byte_view{*packed}.first(length), 1000) == errc::invalid_request);
}

TEST_CASE("zstd: a block that expands beyond the format's limit is invalid, not too large") {
  // Each sequence makes 65,540 bytes, and a block may have 128 KiB.
  const auto one_sequence = test::from_hex("28b52ffd005855000009610154010034000001");
  const auto three_sequences = test::from_hex("28b52ffd00587500001961035401003400000000000001");
  expander with;
  CHECK(with.expand(codec::zstd, one_sequence, 64 * MiB).value().size() == 65'540);
  CHECK(error_of(codec::zstd, three_sequences, 64 * MiB) == errc::invalid_request);
}

TEST_CASE("zstd: the buffer grows for every form of frame and block") {
  std::mt19937 random{1};
  test::buffer noise(400'000);
  std::ranges::generate(noise, [&] { return static_cast<std::byte>(random()); });
  // They make raw blocks, compressed blocks, and blocks of one repeated byte.
  const std::array contents{noise, letters_of(noise.size()), test::buffer(noise.size())};
  const auto& plain = contents.at(GENERATE(0U, 1U, 2U));
  const bool has_size = GENERATE(true, false);
  const bool has_checksum = GENERATE(true, false);
  const auto frame_bytes = GENERATE(as<std::size_t>{}, 200, 50'000, 400'000);
  CAPTURE(has_size, has_checksum, frame_bytes);
  const std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> context{ZSTD_createCCtx(),
                                                                     &ZSTD_freeCCtx};
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_contentSizeFlag, has_size ? 1 : 0);
  ZSTD_CCtx_setParameter(context.get(), ZSTD_c_checksumFlag, has_checksum ? 1 : 0);
  auto packed = test::from_hex("502a4d18020000006869"); // A skippable frame comes first.
  test::buffer frame(ZSTD_compressBound(frame_bytes));
  for (std::size_t at = 0; at < plain.size(); at += frame_bytes) {
    const auto made =
        ZSTD_compress2(context.get(), frame.data(), frame.size(), plain.data() + at, frame_bytes);
    REQUIRE(ZSTD_isError(made) == 0);
    packed.append_range(byte_view{frame}.first(made));
  }
  expander with;
  const auto expanded = with.expand(codec::zstd, packed, plain.size());
  REQUIRE(expanded);
  CHECK(std::ranges::equal(*expanded, plain));
  CHECK(error_of(codec::zstd, packed, plain.size() - 1) == errc::too_large);
}

TEST_CASE("snappy: literals and copies of every form") {
  const auto expand = [](std::string_view hex, std::size_t length) -> std::string {
    expander with;
    const auto done = with.expand(codec::snappy, test::from_hex(std::string{hex}), length);
    return done ? std::string{as_text(*done)} : "refused";
  };
  CHECK(expand("02046162", 2) == "ab");
  CHECK(expand("060461620102", 6) == "ababab");
  CHECK(expand("05046162"
               "0a0100",
               5) == "abbbb");
  CHECK(expand("05046162"
               "0b01000000",
               5) == "abbbb");
  CHECK(expand("01f00063", 1) == "c");
  CHECK(expand("01f4000063", 1) == "c");

  CHECK(expand("03046162", 3) == "refused");     // less than it says
  CHECK(expand("01046162", 1) == "refused");     // more
  CHECK(expand("060461620103", 6) == "refused"); // from before the beginning
  CHECK(expand("060461620100", 6) == "refused"); // from nowhere
  CHECK(expand("020461", 2) == "refused");       // cut off
  CHECK(expand("02f4", 2) == "refused");
  CHECK(expand("02fcffffffff", 2) == "refused");
  CHECK(expand("ffffffffff", 2) == "refused");
  CHECK(expand("00", 0).empty());
}

TEST_CASE("compress: every codec takes records that do not shrink") {
  std::mt19937 random{1};
  expander with;
  for (const std::size_t length : {1U, 32'768U, 65'536U, 300'001U}) {
    test::buffer plain(length);
    std::ranges::generate(plain, [&] { return static_cast<std::byte>(random()); });
    for (const auto how : {codec::none, codec::gzip, codec::snappy, codec::lz4, codec::zstd}) {
      CAPTURE(length, how);
      const auto packed = compress(how, plain);
      REQUIRE(packed);
      const auto expanded = with.expand(how, *packed, 1 * MiB);
      REQUIRE(expanded);
      CHECK((as_text(*expanded) == as_text(plain)));
    }
  }
}

TEST_CASE("xxhash32: the sum is that of the LZ4 library, for every length of the tail") {
  CHECK(xxhash32({}) == 0x02CC'5D05U);
  for (std::size_t bytes = 1; bytes < 100; ++bytes) {
    const auto plain = letters_of(bytes);
    const auto frame = lz4_with_content_checksum(plain, LZ4F_noBlockChecksum);
    CHECK(xxhash32(plain) == load_le<std::uint32_t>(byte_view{frame}.last(4).data()));
  }
}

TEST_CASE("expander: each checksum of an LZ4 frame is verified") {
  const auto blocks = GENERATE(LZ4F_noBlockChecksum, LZ4F_blockChecksumEnabled);
  const auto plain = letters_of(200'000);
  const auto frame = lz4_with_content_checksum(plain, blocks);
  expander with;
  // The bytes belong to the descriptor's checksum, the last block or its checksum, and the
  // content's checksum.
  for (const auto at : {std::size_t{6}, frame.size() - 9, frame.size() - 1}) {
    const auto expanded = with.expand(codec::lz4, frame, 1 * MiB);
    REQUIRE(expanded);
    CHECK(std::ranges::equal(*expanded, plain));
    auto changed = frame;
    changed[at] ^= std::byte{1};
    CHECK_FALSE(with.expand(codec::lz4, changed, 1 * MiB));
  }
}

TEST_CASE("compress: the blocks of a long LZ4 frame are independent, as Java's consumer requires") {
  const auto packed = compress(codec::lz4, as_bytes(std::string(200'000, 'z')));
  REQUIRE(packed);
  CHECK((packed->at(4) & std::byte{0x20}) != std::byte{});
}

} // namespace lance::wire::kafka
