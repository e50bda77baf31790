#include "runtime/block_cache.hpp"

#include <algorithm>
#include <span>
#include <thread>
#include <vector>

#include <catch2/catch.hpp>

namespace lance::runtime {

TEST_CASE("block cache: blocks in use never overlap, whichever thread returns them",
          "[block_cache]") {
  for (const bool elsewhere : {false, true, false}) {
    std::vector<std::span<unsigned char>> blocks;
    for (std::size_t bytes = 1; bytes < 2200; bytes += 3) {
      blocks.emplace_back(static_cast<unsigned char*>(take_block(bytes)), bytes);
      std::ranges::fill(blocks.back(), static_cast<unsigned char>(bytes));
    }
    CHECK(std::ranges::all_of(blocks, [](const auto& each) {
      return std::ranges::count(each, static_cast<unsigned char>(each.size())) == std::ssize(each);
    }));
    const auto return_all = [&blocks] {
      for (const auto& each : blocks)
        return_block(each.data(), each.size());
    };
    if (elsewhere)
      std::thread{return_all}.join();
    else
      return_all();
  }
}

} // namespace lance::runtime
