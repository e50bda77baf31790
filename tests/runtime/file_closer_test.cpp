#include "runtime/file_closer.hpp"

#include <catch2/catch.hpp>

#include <array>
#include <future>

#include <fcntl.h>
#include <unistd.h>

#include "runtime/descriptor.hpp"

using namespace lance::runtime;

TEST_CASE("file closer: a close that hangs holds up no thread that defers its closes") {
  std::array<int, 2> ends{};
  REQUIRE(::pipe2(ends.data(), O_NONBLOCK) == 0);
  const descriptor reading{ends[0]};
  std::promise<void> disk;
  set_close_policy(close_policy::bounded);
  CHECK(defers_closes());
  close_later({&disk, [answer = disk.get_future().share()](void*) { answer.wait(); }});
  for (int i = 0; i < 1000; ++i)
    close_later(nullptr);
  CHECK_FALSE(defers_closes());

  set_close_policy(close_policy::deferred);
  close_file(ends[1]);
  set_close_policy(close_policy::direct);
  char byte = 0;
  CHECK(::read(reading.get(), &byte, 1) == -1);
  disk.set_value();
  await_closes();
  CHECK(::read(reading.get(), &byte, 1) == 0);
}
