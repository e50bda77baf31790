#include "runtime/unsent_bytes.hpp"

#include <string>

#include <catch2/catch.hpp>

namespace lance::runtime {
namespace {

std::string text_of_message(const msghdr& message) {
  std::string text;
  for (const auto& piece : std::span{message.msg_iov, message.msg_iovlen})
    text.append(static_cast<const char*>(piece.iov_base), piece.iov_len);
  return text;
}

} // namespace

TEST_CASE("unsent bytes: a short send resumes at the next byte", "[unsent_bytes]") {
  const std::vector pieces{as_bytes("ab"), as_bytes("cde"), as_bytes("fg")};
  for (std::size_t sent = 0; sent < 7; ++sent) {
    unsent_bytes unsent;
    REQUIRE(unsent.take(pieces, 7) == 3);
    unsent.advance(sent);
    CHECK(text_of_message(unsent.message()) == std::string{"abcdefg"}.substr(sent));
    CHECK(unsent.in_one_piece() == (sent >= 5));
    CHECK(unsent.flags() == 0);
    unsent.advance(7 - sent);
    CHECK(unsent.empty());
  }
}

TEST_CASE("unsent bytes: a send is bounded, but always has the first piece", "[unsent_bytes]") {
  const std::vector pieces(unsent_bytes::pieces_max + 1, as_bytes("abc"));
  unsent_bytes unsent;
  for (const auto& [most, taken] :
       {std::pair<std::size_t, std::size_t>{1, 1}, {8, 2}, {10'000, unsent_bytes::pieces_max}}) {
    CHECK(unsent.take(pieces, most) == taken);
    CHECK(unsent.flags() == MSG_MORE);
    unsent.clear();
  }
}

} // namespace lance::runtime
