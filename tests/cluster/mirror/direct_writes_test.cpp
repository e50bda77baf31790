#include "cluster/mirror/direct_writes.hpp"

#include <catch2/catch.hpp>

namespace lance::cluster::mirror {

TEST_CASE("direct writes: forwarded batches are none, in whichever order they are reported") {
  direct_write_finder finder;
  finder.add_source_end(100, 1);
  finder.add_forwarded(105, 110);
  finder.add_source_end(110, 5);
  finder.settle(4);
  CHECK(finder.found().checked_end == 100);
  finder.add_forwarded(98, 105);
  finder.add_forwarded(100, 102);
  finder.settle(5);
  CHECK(finder.found().checked_end == 110);
  CHECK(finder.found().direct_end == -1);
  CHECK(finder.direct_ns() == 0);
}

TEST_CASE("direct writes: a batch with an unknown outcome excuses only its own records") {
  direct_write_finder finder;
  finder.add_source_end(0, 1);
  finder.add_unknown(3, 2);
  finder.add_source_end(3, 5);
  finder.settle(5);
  CHECK(finder.found().direct_end == -1);
  finder.add_source_end(4, 6);
  finder.settle(6);
  CHECK(finder.found().direct_end == 4);
}

TEST_CASE("direct writes: one record between forwarded batches is found with its time") {
  direct_write_finder finder;
  finder.add_source_end(0, 1);
  finder.add_forwarded(0, 4);
  finder.add_forwarded(5, 20);
  finder.add_source_end(9, 2);
  finder.add_source_end(20, 3);
  finder.add_source_end(22, 4);
  finder.settle(3);
  CHECK(finder.found().direct_end == 5);
  CHECK(finder.found().checked_end == 20);
  CHECK(finder.direct_ns() == 2);
  finder.settle(4);
  CHECK(finder.found().direct_end == 22);
}

} // namespace lance::cluster::mirror
