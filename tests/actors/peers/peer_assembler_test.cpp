#include "actors/peers/peer_assembler.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

#include "tests/actors/peer_frames.hpp"

namespace lance::actors {
namespace {

using testing::frame;
using testing::numbered_bytes;
using wire::peer_kind;

// Feeds bytes in pieces that end at `cut` and whenever the room is full.
result<std::vector<peer_frame>> feed(peer_assembler& to, byte_view all, std::size_t cut) {
  std::vector<peer_frame> out;
  for (auto piece : {all.first(cut), all.subspan(cut)})
    while (!piece.empty()) {
      const auto room = to.room();
      REQUIRE_FALSE(room.empty());
      const auto some = std::min(room.size(), piece.size());
      std::copy_n(piece.begin(), some, room.begin());
      piece = piece.subspan(some);
      auto got = to.filled(some);
      if (!got)
        return tl::unexpected{got.error()};
      if (*got)
        out.push_back(std::move(**got));
    }
  return out;
}

} // namespace

TEST_CASE("frames between nodes come out whole, wherever they were torn") {
  const auto body = numbered_bytes(70);
  const auto bulk = numbered_bytes(300);
  std::vector<std::byte> stream;
  for (const auto& each : {frame(peer_kind::append, body, bulk), frame(peer_kind::messages, {}),
                           frame(peer_kind::forward, {}, bulk), frame(peer_kind::messages, body)})
    stream.insert(stream.end(), each.begin(), each.end());
  for (std::size_t cut = 0; cut <= stream.size(); ++cut) {
    peer_assembler given;
    given.greeted();
    const auto got = feed(given, stream, cut);
    REQUIRE(got);
    REQUIRE(got->size() == 4);
    CHECK((*got)[0].kind == peer_kind::append);
    CHECK(((*got)[0].body == body && (*got)[0].bulk == bulk));
    CHECK(((*got)[1].body.empty() && (*got)[1].bulk.empty()));
    CHECK(((*got)[2].body.empty() && (*got)[2].bulk == bulk));
    CHECK(((*got)[3].body == body && (*got)[3].bulk.empty()));
  }
}

TEST_CASE("an append lends its batches only if all of them have arrived") {
  const auto bulk = numbered_bytes(300);
  const auto stream = frame(peer_kind::append, numbered_bytes(20), bulk);
  peer_assembler given;
  given.greeted();
  auto rest = byte_view{stream};
  while (rest.size() > bulk.size()) {
    REQUIRE_FALSE(given.lend(rest));
    const auto copied = given.copy(rest);
    REQUIRE(given.filled(copied));
    rest = rest.subspan(copied);
  }
  auto part = rest.first(bulk.size() - 1);
  CHECK_FALSE(given.lend(part));
  const auto lent = given.lend(rest).value().lent_bulk;
  CHECK(lent.data() == byte_view{stream}.last(bulk.size()).data());
  CHECK(lent.size() == bulk.size());
  CHECK(rest.empty());
}

TEST_CASE("the largest frame between nodes takes memory as its bytes come") {
  const auto bulk = numbered_bytes(wire::peer_bulk_bytes_max);
  const auto stream = frame(peer_kind::append, numbered_bytes(wire::peer_body_bytes_max), bulk);
  peer_assembler given;
  given.greeted();
  auto rest = byte_view{stream};
  const std::byte* first = nullptr;
  for (;;) {
    const auto room = given.room();
    REQUIRE(room.size() <= 64 * KiB);
    std::copy_n(rest.begin(), room.size(), room.begin());
    rest = rest.subspan(room.size());
    if (rest.size() < bulk.size() && first == nullptr)
      first = room.data(); // a batch lands where it stays
    auto got = given.filled(room.size());
    REQUIRE(got);
    if (!*got)
      continue;
    CHECK(rest.empty());
    CHECK((*got)->bulk == bulk);
    CHECK((*got)->bulk.data() == first);
    break;
  }
}

TEST_CASE("a stream between nodes that went wrong ends where it did") {
  const auto good = frame(peer_kind::append, numbered_bytes(50), numbered_bytes(50));
  for (std::size_t damaged = 0; damaged < wire::peer_header_bytes + 50; ++damaged) {
    auto stream = good;
    stream[damaged] ^= std::byte{1};
    peer_assembler given;
    given.greeted();
    const auto got = feed(given, stream, 0);
    INFO(damaged);
    REQUIRE_FALSE(got);
    CHECK(got.error().code == errc::bad_frame);
  }
}

TEST_CASE("before the greeting nothing else is taken in") {
  for (const auto& early :
       {frame(peer_kind::messages, {}), frame(peer_kind::forward, {}, numbered_bytes(10)),
        frame(peer_kind::hello, numbered_bytes(wire::peer_greeting_bytes_max + 1))}) {
    peer_assembler given;
    CHECK_FALSE(feed(given, early, 0));
  }
  peer_assembler given;
  CHECK(feed(given, frame(peer_kind::hello, numbered_bytes(wire::peer_greeting_bytes_max)), 0)
            ->size() == 1);
}

} // namespace lance::actors
