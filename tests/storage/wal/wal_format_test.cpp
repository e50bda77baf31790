// The golden bytes follow the tables of storage/format.md.
#include "storage/format/wal_format.hpp"

#include <random>

#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"

using namespace lance;
using namespace lance::storage;
using lance::storage::testing::payload_of;

namespace {

constexpr std::uint64_t golden_salt = 0x1122334455667788;
const segment_id golden_segment{batch_number{41}, 0x0102030405060708};

std::string hex_of(byte_view bytes) {
  std::string text;
  for (const auto each : bytes) {
    text += "0123456789abcdef"[std::to_integer<unsigned>(each) / 16];
    text += "0123456789abcdef"[std::to_integer<unsigned>(each) % 16];
  }
  return text;
}

std::vector<std::byte> bytes_of(const wal_write_header& header) {
  std::vector<std::byte> bytes(wal_write_header_bytes);
  encode(header, golden_salt, bytes.data());
  return bytes;
}

// The decoder accepts the bytes, but no part of them, and none with a flipped bit.
template <class Decodes>
void check_notices_changes(std::vector<std::byte> bytes, Decodes decodes) {
  REQUIRE(decodes(bytes));
  for (std::size_t i = 0; i < bytes.size(); ++i) {
    INFO("byte " << i);
    REQUIRE_FALSE(decodes(byte_view{bytes}.first(i)));
    for (unsigned bit = 0; bit < 8; ++bit) {
      bytes[i] ^= std::byte{1} << bit;
      REQUIRE_FALSE(decodes(bytes));
      bytes[i] ^= std::byte{1} << bit;
    }
  }
}

} // namespace

TEST_CASE("the head of a WAL has its golden bytes", "[wal]") {
  const auto bytes = encode(wal_head{golden_salt, 1 * MiB});
  CHECK(hex_of(bytes) == "4c4e4357414c0001"
                         "8877665544332211"
                         "0000100000000000"
                         "89eed1b3");
  check_notices_changes(bytes, [](byte_view from) { return decode_wal_head(from).has_value(); });
  CHECK(decode_wal_head(bytes)->salt == golden_salt);
  CHECK(decode_wal_head(bytes)->file_position(1 * MiB + 5) == block_bytes + 5);
  CHECK_FALSE(decode_wal_head(encode(wal_head{golden_salt, 0})));
  CHECK_FALSE(decode_wal_head(encode(wal_head{golden_salt, 5000})));
}

TEST_CASE("the header of a WAL's write has its golden bytes", "[wal]") {
  const auto bytes = bytes_of({0x3000, 0x1000, 0x2000, 0x1234, 0xa1b2c3d4});
  CHECK(hex_of(bytes) == "8877665544332211"
                         "0030000000000000"
                         "0010000000000000"
                         "0020000000000000"
                         "34120000"
                         "d4c3b2a1"
                         "8b0f6993");
  const auto decodes = [](byte_view from) {
    return decode_wal_write(from, golden_salt).has_value();
  };
  check_notices_changes(bytes, decodes);
  CHECK(hex_of(bytes_of(*decode_wal_write(bytes, golden_salt))) == hex_of(bytes));
  CHECK(decode_wal_write(bytes, golden_salt)->end() == 0x5000U);
  CHECK_FALSE(decode_wal_write(bytes, golden_salt + 1));
  CHECK_FALSE(decodes(bytes_of({0x3001, 0x1000, 0x2000, 0, 0})));
  CHECK_FALSE(decodes(bytes_of({0x3000, 0x1001, 0x2000, 0, 0})));
  CHECK_FALSE(decodes(bytes_of({0x3000, 0x4000, 0x2000, 0, 0})));
  CHECK_FALSE(decodes(bytes_of({0x3000, 0x1000, 0x4000, 0, 0})));
  CHECK_FALSE(decodes(bytes_of({~std::uint64_t{0xfff}, 0, 0, 0, 0})));
}

TEST_CASE("a record of a WAL has its golden bytes", "[wal]") {
  const auto header = encode(wal_record_header{wal_record_kind::batches, log_id{7}, 0x11223344, 3});
  CHECK(hex_of(header) == "02"
                          "07000000"
                          "44332211"
                          "03000000");
  std::vector<std::byte> bytes{header.begin(), header.end()};
  bytes.resize(header.size() + 2);
  CHECK_FALSE(decode_wal_record(bytes));
  bytes.emplace_back();
  REQUIRE(decode_wal_record(bytes));
  CHECK(hex_of(encode(*decode_wal_record(bytes))) == hex_of(header));
  bytes[0] = static_cast<std::byte>(GENERATE(0, 4));
  CHECK_FALSE(decode_wal_record(bytes));
}

TEST_CASE("a record of a WAL names only directories within the data directory", "[wal]") {
  const auto named = encode_wal_segment(golden_segment);
  CHECK(hex_of(named) == "2900000000000000"
                         "0807060504030201");
  const auto decoded = [&](std::string_view relative) {
    return decode_wal_segment(as_bytes(std::string{as_text(named)}.append(relative)));
  };
  REQUIRE(decoded("segments/a..b/0"));
  CHECK(decoded("segments/a..b/0")->id == golden_segment);
  CHECK(decoded("segments/a..b/0")->directory == "segments/a..b/0");
  for (const auto* outside : {"", "/a", "..", "../a", "a/../../b", "a/.."})
    CHECK_FALSE(decoded(outside));
  CHECK_FALSE(decoded(std::string_view{"a\0b", 3}));
}

TEST_CASE("the file deferred has its golden bytes", "[wal]") {
  const auto content = as_bytes("abc");
  const auto bytes =
      encode(deferred_run{log_id{7}, golden_segment, 0x1234, {content.begin(), content.end()}});
  CHECK(hex_of(bytes) == "4c4e434445460001"
                         "07000000"
                         "34120000"
                         "29000000000000000807060504030201"
                         "616263"
                         "53563435");
  check_notices_changes(bytes,
                        [](byte_view from) { return decode_deferred_run(from).has_value(); });
}

TEST_CASE("any deferred run is read as it was written", "[wal]") {
  std::mt19937_64 random{5};
  for (std::uint32_t n = 0; n < 200; ++n) {
    const deferred_run run{log_id{n},
                           {batch_number{random()}, random()},
                           random() % max_segment_bytes,
                           payload_of(n, random() % 5000)};
    const auto read = decode_deferred_run(encode(run));
    REQUIRE(read);
    CHECK(read->log == run.log);
    CHECK(read->segment == run.segment);
    CHECK(read->position == run.position);
    CHECK(as_text(read->bytes) == as_text(run.bytes));
  }
}

TEST_CASE("a WAL is named by its shard", "[wal]") {
  CHECK(layout::wal_path("data", 12) == "data/wal/12.wal");
  CHECK(layout::is_wal_name("12.wal"));
  for (const auto* other : {".wal", "12.wal.tmp", "a1.wal", "1a.wal", "12"})
    CHECK_FALSE(layout::is_wal_name(other));
}
