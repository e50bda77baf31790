#include "storage/compaction/key_map.hpp"

#include <catch2/catch.hpp>

namespace lance::storage::testing {

TEST_CASE("key map: the hash is that of OpenSSL's SipHash-1-3 with 128 bits") {
  const std::array<std::uint64_t, 2> secret{0x0706050403020100, 0x0f0e0d0c0b0a0908};
  CHECK(hash_key(secret, {}) == key_hash{0xbea58827b2bc7ee7, 0x13030dd6adb62fd});
  CHECK(hash_key(secret, as_bytes("customer")) == key_hash{0xd92e02fca3f90320, 0x3abccfef892211d1});
  CHECK(hash_key(secret, as_bytes("customer-123456")) ==
        key_hash{0x31fa328ea5974d3f, 0x5b5b0937d9e10e9a});
}

TEST_CASE("key map: a full map takes newer records of its keys, and no other key") {
  // All keys begin their search in the last slot, so it wraps around.
  const auto key = [](std::uint64_t number) { return key_hash{~std::uint64_t{0}, number}; };
  const auto count = GENERATE(1U, 2U, 3U, 30U);
  key_map keys{count};
  for (std::uint64_t each = 0; each < count; ++each)
    REQUIRE(keys.put(key(each), record_number{each}));
  CHECK_FALSE(keys.put(key(count), record_number{50}));
  CHECK_FALSE(keys.supersedes(key(count), record_number{0}));
  CHECK(keys.put(key(count - 1), record_number{51}));
  CHECK(keys.supersedes(key(count - 1), record_number{50}));
  CHECK_FALSE(keys.supersedes(key(count - 1), record_number{51}));
  CHECK(keys.size() == count);
}

} // namespace lance::storage::testing
