// A piece of memory from the system that one huge page can hold, given back when this ends.
#pragma once

#include <cstddef>
#include <utility>

namespace lance::runtime {

class huge_extent {
 public:
  static constexpr std::size_t bytes = std::size_t{2} << 20;

  /// None.
  huge_extent() noexcept = default;
  /// Takes one and touches it, which lasts milliseconds where a virtual machine gets its memory
  /// from the host only then. None when the system has no memory. Any thread.
  [[nodiscard]] static huge_extent take() noexcept;
  ~huge_extent();
  huge_extent(huge_extent&& other) noexcept : data_(std::exchange(other.data_, nullptr)) {}
  huge_extent& operator=(huge_extent&& other) noexcept {
    std::swap(data_, other.data_);
    return *this;
  }
  huge_extent(const huge_extent&) = delete;
  huge_extent& operator=(const huge_extent&) = delete;

  /// Returns whole pages of the extent to the system. Their content is lost.
  void discard(std::size_t offset, std::size_t length) noexcept;

  [[nodiscard]] std::byte* data() const noexcept { return data_; }
  explicit operator bool() const noexcept { return data_ != nullptr; }

 private:
  explicit huge_extent(std::byte* data) noexcept : data_(data) {}
  std::byte* data_ = nullptr;
};

} // namespace lance::runtime
