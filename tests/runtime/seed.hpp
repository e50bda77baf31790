// The seed of a random test: LANCE_SEED, or a fresh one. It is printed, so a run can be repeated.
#pragma once

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <random>

namespace lance::runtime::testing {

inline std::uint64_t choose_seed(const char* test) {
  const auto* wanted = std::getenv("LANCE_SEED");
  const auto seed = wanted != nullptr ? std::strtoull(wanted, nullptr, 10) : std::random_device{}();
  std::fprintf(stderr, "%s: LANCE_SEED=%llu\n", test, static_cast<unsigned long long>(seed));
  return seed;
}

} // namespace lance::runtime::testing
