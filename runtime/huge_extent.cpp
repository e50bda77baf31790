#include "runtime/huge_extent.hpp"

#include <bit>
#include <cerrno>
#include <cstdint>

#include <sys/mman.h>

namespace lance::runtime {

huge_extent huge_extent::take() noexcept {
  auto* const got =
      ::mmap(nullptr, 2 * bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  if (got == MAP_FAILED)
    return {};
  // A huge page is aligned. The upper part stays: it borders on the one taken before, and both are
  // one mapping of the kernel, which has room for some ten thousand.
  auto* const begin = static_cast<std::byte*>(got);
  const auto beyond = std::bit_cast<std::uintptr_t>(begin) % bytes;
  auto* const data = begin + (bytes - beyond);
  ::munmap(begin, bytes - beyond);
  if (beyond > 0)
    ::munmap(data + bytes, beyond);
  huge_extent made{data};
  ::madvise(data, bytes, MADV_HUGEPAGE); // advice: refusal costs speed only
  // Before Linux 5.14 it is touched when it is used.
  if (::madvise(data, bytes, MADV_POPULATE_WRITE) != 0 && errno != EINVAL)
    return {};
  return made;
}

void huge_extent::discard(std::size_t offset, std::size_t length) noexcept {
  ::madvise(data_, bytes, MADV_NOHUGEPAGE); // Otherwise the kernel would fill the gap again.
  ::madvise(data_ + offset, length, MADV_DONTNEED);
}

huge_extent::~huge_extent() {
  if (data_ != nullptr)
    ::munmap(data_, bytes);
}

} // namespace lance::runtime
