// Files and aligned memory for the bare loops that use O_DIRECT.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <random>
#include <string>

#include "bench/measured.hpp"

namespace lance::bench {

inline constexpr std::size_t block_bytes = 4096;

struct free_deleter {
  void operator()(char* memory) const noexcept { std::free(memory); }
};
using aligned_memory = std::unique_ptr<char, free_deleter>;

/// Returns random bytes at the start of a block. The size is a multiple of a block.
inline aligned_memory random_memory(std::size_t bytes) {
  aligned_memory memory{static_cast<char*>(std::aligned_alloc(block_bytes, bytes))};
  if (memory == nullptr)
    give_up("out of memory");
  std::mt19937_64 random{bytes};
  for (std::size_t at = 0; at < bytes; at += sizeof(std::uint64_t)) {
    const auto word = random();
    std::memcpy(memory.get() + at, &word, sizeof word);
  }
  return memory;
}

/// An open file. The program ends when the file cannot be opened.
class descriptor {
 public:
  descriptor(const std::string& path, int flags) : number_(::open(path.c_str(), flags, 0644)) {
    if (number_ < 0)
      give_up_errno(path);
  }
  ~descriptor() { ::close(number_); }
  descriptor(const descriptor&) = delete;
  descriptor& operator=(const descriptor&) = delete;
  [[nodiscard]] int get() const noexcept { return number_; }

 private:
  int number_;
};

} // namespace lance::bench
