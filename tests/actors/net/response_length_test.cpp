#include "actors/net/response_length.hpp"

#include <catch2/catch.hpp>

namespace lance::actors::response_length_test {

TEST_CASE("responses double for a fast consumer and halve for a slow one, within the limits") {
  constexpr auto now_ns = 100 * s_in_ns;
  response_length length;
  CHECK(length.extra_bytes(MiB, GiB, now_ns) == 0);
  length.note_response(8 * MiB, now_ns);
  CHECK(length.extra_bytes(MiB, GiB, now_ns + 1) == 15 * MiB);
  CHECK(length.extra_bytes(MiB, GiB, now_ns + s_in_ns) == 3 * MiB);
  CHECK(length.extra_bytes(MiB, 10 * MiB, now_ns) == 9 * MiB);
  CHECK(length.extra_bytes(MiB, KiB, now_ns) == 0);
  length.note_response(50 * MiB, now_ns);
  CHECK(length.extra_bytes(MiB, GiB, now_ns) == response_length::bytes_max - MiB);
}

} // namespace lance::actors::response_length_test
