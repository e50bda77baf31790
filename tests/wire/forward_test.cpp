#include "wire/forward.hpp"

#include <catch2/catch.hpp>

#include "tests/wire/random.hpp"
#include "tests/wire/vectors.hpp"
#include "wire/peer.hpp"

using namespace lance;
using namespace lance::wire;
using namespace lance::wire::test;

namespace {

forward_head example() {
  forward_head head;
  head.place = {2, 7, 3, 0x1122334455667788};
  head.hops = 1;
  head.judged = true;
  head.kind = checksum_kind::castagnoli;
  head.producer = {0x0123456789abcdef, 4};
  head.identities = {"token:shop", "cert:a"};
  return head;
}

// wire/protocol.md, "Between nodes".
constexpr auto forward_golden = "02000101"
                                "07000000"
                                "03000000"
                                "8877665544332211"
                                "efcdab8967452301"
                                "04000000"
                                "01020000"
                                "0a00746f6b656e3a73686f70"
                                "0600636572743a61";
constexpr auto forwarded_golden = "02000000"
                                  "07000000"
                                  "03000000"
                                  "8877665544332211"
                                  "00000000";

} // namespace

TEST_CASE("what goes with a forwarded frame has its layout") {
  CHECK(to_hex(encode(example())) == forward_golden);
  const auto back = decode_forward(from_hex(forward_golden));
  REQUIRE(back);
  CHECK(*back == example());
  CHECK(decode_forward(encode(forward_head{})) == forward_head{});
}

TEST_CASE("forward: the client's address follows the identities behind flag 2") {
  auto head = example();
  head.address = "::1";
  auto expected = from_hex(std::string{forward_golden} + "033a3a31");
  expected.at(3) |= std::byte{2};
  CHECK(encode(head) == expected);
  CHECK(decode_forward(expected) == head);
}

TEST_CASE("and so has what comes back") {
  CHECK(to_hex(encode_forwarded(example().place)) == forwarded_golden);
  CHECK(decode_forwarded(from_hex(forwarded_golden)) == example().place);
}

TEST_CASE("a forward that is cut, longer or out of its ranges is none") {
  const auto good = encode(example());
  for (std::size_t size = 0; size < good.size(); ++size)
    CHECK(decode_forward(byte_view{good}.first(size)).error().code == errc::bad_format);
  auto longer = good;
  longer.push_back(std::byte{0});
  CHECK_FALSE(decode_forward(longer));
  const auto changed = [&good](std::size_t at, int value) {
    auto bytes = good;
    bytes.at(at) = static_cast<std::byte>(value);
    return decode_forward(bytes).has_value();
  };
  CHECK(changed(2, 2));
  CHECK_FALSE(changed(2, 0)); // it has been handed to the receiver at least
  CHECK_FALSE(changed(2, 3));
  CHECK_FALSE(changed(3, 2));   // no such flag
  CHECK_FALSE(changed(32, 2));  // no such sum
  CHECK_FALSE(changed(33, 1));  // an identity left over
  CHECK_FALSE(changed(33, 3));  // one missing
  CHECK_FALSE(changed(33, 65)); // too many
  CHECK_FALSE(changed(34, 1));  // a gap is zero
  CHECK_FALSE(changed(36, 0));  // an identity has a name
  CHECK_FALSE(changed(37, 5));  // longer than the bound, and than the body
  auto nobody = example();
  nobody.producer = {0, 1};
  CHECK_FALSE(decode_forward(encode(nobody)));

  const auto place = encode_forwarded(example().place);
  for (std::size_t size = 0; size < place.size(); ++size)
    CHECK_FALSE(decode_forwarded(byte_view{place}.first(size)));
  auto gap = place;
  gap[2] = std::byte{1};
  CHECK_FALSE(decode_forwarded(gap));
  gap = place;
  gap[23] = std::byte{1};
  CHECK_FALSE(decode_forwarded(gap));
}

TEST_CASE("a body vouches for the bulk beside it") {
  const auto bulk = from_hex("313233343536373839");
  auto body = encode(example());
  add_bulk_sum(body, bulk);
  CHECK(to_hex(body) == std::string{forward_golden} + "839206e3"); // the check value of CRC-32C
  auto other = body;
  CHECK_FALSE(take_bulk_sum(other, byte_view{bulk}.first(8)));
  CHECK(take_bulk_sum(body, bulk));
  CHECK(body == encode(example()));
  body.resize(3);
  CHECK_FALSE(take_bulk_sum(body, {}));
}

TEST_CASE("identities beyond the bounds stay at home") {
  auto head = example();
  head.identities = {std::string(forward_identity_bytes_max, 'a'),
                     std::string(forward_identity_bytes_max + 1, 'b'), "", "last"};
  const auto back = decode_forward(encode(head));
  REQUIRE(back);
  CHECK(back->identities ==
        std::vector<std::string>{std::string(forward_identity_bytes_max, 'a'), "last"});
  head.identities.assign(200, std::string(forward_identity_bytes_max, 'c'));
  const auto body = encode(head);
  CHECK(body.size() <= peer_body_bytes_max);
  CHECK(decode_forward(body)->identities.size() == forward_identities_max);
}

TEST_CASE("whatever decodes encodes to the same bytes") {
  random_source random{"forward bodies"};
  const auto good = encode(example());
  for (int round = 0; round < 20'000; ++round) {
    auto bytes = good;
    for (auto changes = random.up_to(3) + 1; changes > 0; --changes)
      bytes[random.up_to(bytes.size() - 1)] = random.bytes(1)[0];
    if (const auto head = decode_forward(bytes))
      CHECK(encode(*head) == bytes);
  }
}
