#include "storage/log/block_load.hpp"

#include <catch2/catch.hpp>

#include "storage/format/layout.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/sim_disk.hpp"

using namespace lance;
using namespace lance::storage;
using namespace lance::storage::testing;

namespace {

/// A log of record batches that are only on disk, and a reader that loads in place.
struct loading_world {
  static setup with_cache() {
    auto how = roomy();
    how.cached_bytes = 32 * MiB;
    return how;
  }
  explicit loading_world(std::initializer_list<std::size_t> sizes)
      : bench(door, with_cache(), [this] { return door.step(); }) {
    REQUIRE(bench.open());
    bench.reads().load_in_place();
    bench.record_time_ms = 1;
    for (const auto size : sizes) {
      const auto payload = payload_of(bench.front().next_number().value, size);
      stream.insert(stream.end(), payload.begin(), payload.end());
      bench.append_durably(1, size);
    }
    bench.forget_memory();
  }
  void flip_bit(std::uint64_t position) {
    const auto names = door.list(directory).value();
    const auto name = std::ranges::find_if(names, [](const auto& each) {
      return layout::parse(each).kind == layout::file_kind::active_segment;
    });
    REQUIRE(name != names.end());
    const auto path = directory + "/" + *name;
    const auto byte = door.content(path)[position] ^ std::byte{1};
    door.overwrite(path, position, {&byte, 1});
  }

  sim_disk door{11};
  std::vector<std::byte> stream;
  log_bench bench;
};

} // namespace

TEST_CASE("a load verifies each byte once, and later readers need no disk", "[block_load]") {
  loading_world here{100, 5000, 1, 70'000, 1'500'000, 17, 4096, 300'000};
  CHECK(here.bench.read_bytes(0, here.stream.size()).value() == here.stream);
  const auto disk_bytes = here.bench.disk_bytes();
  CHECK(disk_bytes > here.stream.size());
  CHECK(here.bench.read_bytes(0, here.stream.size()).value() == here.stream);
  CHECK(here.bench.disk_bytes() == disk_bytes);
  CHECK(here.bench.reads().summed_bytes() == here.stream.size());
  CHECK(here.bench.reads().under_way() == 0);
  CHECK(here.bench.images().pinned_bytes() == 0);
}

TEST_CASE("a load keeps no byte of a corrupted batch", "[block_load]") {
  loading_world here{100'000, 100'000, 100'000};
  const auto within = GENERATE(as<std::uint64_t>{}, 20, batch_header_bytes + 90'000);
  here.flip_bit(batch_header_bytes + 100'000 + within);
  for (int reading = 0; reading < 2; ++reading) {
    CHECK(here.bench.read_bytes(0, 300'000).value().size() == 100'000);
    const auto refused = here.bench.read_bytes(100'000, 10);
    REQUIRE_FALSE(refused);
    CHECK(refused.error().code == errc::corrupt);
    CHECK(std::ranges::equal(here.bench.read_bytes(200'000, 100'000).value(),
                             byte_view{here.stream}.last(100'000)));
  }
}
