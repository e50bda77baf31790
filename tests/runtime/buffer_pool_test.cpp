#include "runtime/buffer_pool.hpp"

#include <catch2/catch.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <cstring>
#include <deque>
#include <mutex>
#include <set>
#include <thread>
#include <vector>

#include <sys/mman.h>

#include "runtime/types.hpp"

using namespace lance;
using namespace lance::runtime;

namespace {

std::unique_ptr<buffer_pool> pool_of(std::uint32_t count, std::size_t bytes = 4096) {
  auto made = buffer_pool::make({count, bytes, -1, true});
  REQUIRE(made.has_value());
  return std::move(*made);
}

struct held_jobs final : job_runner {
  void submit(blocking_job& job) override { jobs.push_back(&job); }
  void run() {
    for (auto* job : std::exchange(jobs, {})) {
      job->run();
      job->finish();
    }
  }
  std::vector<blocking_job*> jobs;
};

bool has_memory(const buffer_pool& pool, std::size_t extent) {
  std::vector<unsigned char> pages(pool.extent_bytes() / 4096);
  REQUIRE(::mincore(pool.memory().data() + extent * pool.extent_bytes(), pool.extent_bytes(),
                    pages.data()) == 0);
  return std::ranges::all_of(pages, [](unsigned char page) { return (page & 1U) != 0; });
}

} // namespace

TEST_CASE("buffers are distinct, aligned and lie in the pool's memory") {
  auto pool = pool_of(8, 8192);
  std::vector<buffer_ref> lent;
  std::set<const std::byte*> places;
  for (int i = 0; i < 8; ++i) {
    lent.push_back(pool->take());
    REQUIRE(lent.back());
    CHECK(lent.back().size() == 8192);
    CHECK(reinterpret_cast<std::uintptr_t>(lent.back().data()) % 4096 == 0);
    CHECK(lent.back().data() >= pool->memory().data());
    CHECK(lent.back().data() + 8192 <= pool->memory().data() + pool->memory().size());
    CHECK(lent.back().home() == pool.get());
    CHECK(places.insert(lent.back().data()).second);
    std::memset(lent.back().data(), i, 8192);
  }
  CHECK(pool->lent() == 8);
  for (int i = 0; i < 8; ++i)
    CHECK(lent[static_cast<std::size_t>(i)].data()[8191] == static_cast<std::byte>(i));
}

TEST_CASE("a dry pool answers with an empty handle and wakes once") {
  auto pool = pool_of(2);
  int woken = 0;
  pool->on_return([](void* context) { ++*static_cast<int*>(context); }, &woken);
  auto first = pool->take();
  auto second = pool->take();
  first.reset();
  CHECK(woken == 0); // nobody had asked in vain
  first = pool->take();
  CHECK_FALSE(pool->take());
  CHECK_FALSE(pool->take());
  second.reset();
  first.reset();
  CHECK(woken == 1);
  CHECK(pool->lent() == 0);
  CHECK(pool->take());
}

TEST_CASE("a shared buffer returns with its last handle") {
  auto pool = pool_of(1);
  auto one = pool->take();
  CHECK_FALSE(one.shared());
  auto two = one.share();
  CHECK(one.shared());
  CHECK(two.data() == one.data());
  auto moved = std::move(one);
  CHECK_FALSE(one); // NOLINT(bugprone-use-after-move): emptied by the move
  moved.reset();
  CHECK(pool->lent() == 1);
  CHECK_FALSE(two.shared());
  two.reset();
  CHECK(pool->lent() == 0);
}

TEST_CASE("assigning over a handle gives its buffer back") {
  auto pool = pool_of(2);
  auto held = pool->take();
  held = pool->take();
  CHECK(pool->lent() == 1);
  auto& same = held;
  held = std::move(same);
  CHECK(held);
}

TEST_CASE("buffers given back on another thread come round again") {
  constexpr int rounds = 20'000;
  auto pool = pool_of(16);
  std::mutex mutex;
  std::deque<buffer_ref> passed;
  std::atomic<bool> done{false};
  std::atomic<int> wrong{0};
  std::thread other{[&] {
    for (bool last = false; !last;) {
      last = done.load();
      std::deque<buffer_ref> mine;
      {
        const std::lock_guard lock{mutex};
        mine.swap(passed);
      }
      for (auto& buffer : mine)
        wrong += load_le<std::uint32_t>(buffer.data()) != buffer.index() ? 1 : 0;
      last = last && mine.empty();
    }
  }};
  for (int sent = 0; sent < rounds;) {
    auto buffer = pool->take();
    if (!buffer)
      continue;
    store_le<std::uint32_t>(buffer.data(), buffer.index());
    const std::lock_guard lock{mutex};
    passed.push_back(std::move(buffer));
    ++sent;
  }
  done = true;
  other.join();
  passed.clear();
  CHECK(wrong == 0);
  CHECK(pool->lent() == 0);
}

TEST_CASE("asking for several in vain wakes when one is back, not before") {
  auto pool = pool_of(4);
  int calls = 0;
  pool->on_return([](void* count) { ++*static_cast<int*>(count); }, &calls);
  auto first = pool->take();
  auto second = pool->take();
  CHECK(pool->can_take(2));
  first.reset();
  CHECK(calls == 0);
  CHECK_FALSE(pool->can_take(4));
  CHECK(calls == 0);
  second.reset();
  CHECK(calls == 1);
  CHECK(pool->can_take(4));
  CHECK_FALSE(pool->can_take(5));
}

TEST_CASE("more memory than there is comes back as an error") {
  const auto pool = buffer_pool::make({1, std::size_t{1} << 62, -1, false});
  CHECK_FALSE(pool.has_value());
}

TEST_CASE("a pool tells when its memory is not where it was asked for") {
  const auto pool = [](int node) {
    return *buffer_pool::make({.count = 1, .buffer_bytes = 4096, .numa_node = node});
  };
  CHECK_FALSE(pool(-1)->misplaced());
  CHECK(pool(1000)->misplaced()); // no machine has it
}

TEST_CASE("a buffer lies in one extent, whatever its size") {
  for (const std::size_t bytes : {4096U, 12'288U, 65'536U, 1'572'864U, 3'145'728U}) {
    auto pool = pool_of(40, bytes);
    CHECK(pool->extent_bytes() % bytes == 0);
    std::vector<buffer_ref> lent;
    std::set<const std::byte*> places;
    while (auto buffer = pool->take()) {
      const auto at = static_cast<std::size_t>(buffer.data() - pool->memory().data());
      CHECK(at / pool->extent_bytes() == (at + bytes - 1) / pool->extent_bytes());
      CHECK(places.insert(buffer.data()).second);
      lent.push_back(std::move(buffer));
    }
    CHECK(lent.size() == 40);
  }
}

TEST_CASE("memory that was unused for a while is given back, and comes again") {
  constexpr std::uint32_t count = 160; // five extents
  auto pool = pool_of(count, 65'536);
  std::vector<std::size_t> gone;
  const auto release = [&] {
    gone.clear();
    pool->release_unused();
    for (std::size_t extent = 0; extent < 5; ++extent)
      if (pool->releases(extent) > 0)
        gone.push_back(extent);
  };
  std::vector<buffer_ref> lent;
  for (std::uint32_t i = 0; i < count; ++i)
    lent.push_back(pool->take());
  const auto* const kept = lent[100].data(); // in the fourth extent
  std::memset(lent[100].data(), 7, 65'536);
  auto one = std::move(lent[100]);
  lent.clear();
  release(); // all were needed since the last time
  CHECK(gone.empty());
  release();
  CHECK(gone.size() == 4);
  CHECK(std::set<std::size_t>(gone.begin(), gone.end()).count(3) == 0);
  CHECK(kept[65'535] == std::byte{7});
  for (std::uint32_t i = 1; i < count; ++i) {
    lent.push_back(pool->take());
    REQUIRE(lent.back());
    std::memset(lent.back().data(), 1, 65'536);
  }
  CHECK_FALSE(pool->take());
  CHECK(kept[0] == std::byte{7});
}

TEST_CASE("a helper faults in the next extent of a growing pool, which gives it back unused") {
  auto pool = pool_of(8, 1 * MiB); // Each of the four extents has two buffers.
  held_jobs helper;
  pool->prefault_with(&helper);
  std::vector<buffer_ref> lent;
  const auto take_extent = [&] {
    for (int i = 0; i < 2; ++i)
      lent.push_back(pool->take());
  };
  take_extent();
  if (!has_memory(*pool, 0)) {
    WARN("skipped: this kernel has no MADV_POPULATE_WRITE");
    return;
  }
  CHECK(helper.jobs.empty());
  take_extent();
  REQUIRE(helper.jobs.size() == 1);
  CHECK_FALSE(has_memory(*pool, 2));

  SECTION("the extent is not needed") {
    helper.run();
    CHECK(has_memory(*pool, 2));
    pool->release_unused();
    CHECK_FALSE(has_memory(*pool, 2));
    CHECK(has_memory(*pool, 1));
  }
  SECTION("the pool is faster than its helper") {
    take_extent();
    CHECK(helper.jobs.size() == 1);
    std::memset(lent.back().data(), 7, lent.back().size());
    helper.run();
    pool->release_unused();
    CHECK(lent.back().data()[lent.back().size() - 1] == std::byte{7});
  }
  SECTION("the last extent has no successor") {
    helper.run();
    take_extent();
    helper.run();
    CHECK(has_memory(*pool, 3));
    take_extent();
    CHECK(helper.jobs.empty());
  }
}
