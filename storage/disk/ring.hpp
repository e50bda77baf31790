// A first-in first-out row in one array that grows by doubling and keeps its memory: once it has
// seen its largest load it allocates no more. One thread.
#pragma once

#include <cstddef>
#include <type_traits>
#include <utility>
#include <vector>

#include "runtime/check.hpp"
#include "runtime/working_set.hpp"

namespace lance::storage {

template <class T>
class ring {
 public:
  [[nodiscard]] bool empty() const noexcept { return size_ == 0; }
  [[nodiscard]] std::size_t size() const noexcept { return size_; }
  [[nodiscard]] std::size_t capacity() const noexcept { return slots_.size(); }
  [[nodiscard]] T& operator[](std::size_t at) noexcept { return slots_[index(at)]; }
  [[nodiscard]] const T& operator[](std::size_t at) const noexcept { return slots_[index(at)]; }
  [[nodiscard]] T& front() noexcept { return (*this)[0]; }
  [[nodiscard]] const T& front() const noexcept { return (*this)[0]; }
  [[nodiscard]] T& back() noexcept { return (*this)[size_ - 1]; }
  [[nodiscard]] const T& back() const noexcept { return (*this)[size_ - 1]; }

  /// Returns how many leading values `is_before` holds for. It holds for no value behind them.
  template <class IsBefore>
  [[nodiscard]] std::size_t partition_point(IsBefore is_before) const noexcept {
    std::size_t low = 0;
    for (auto high = size_; low < high;) {
      const auto middle = low + (high - low) / 2;
      if (is_before((*this)[middle]))
        low = middle + 1;
      else
        high = middle;
    }
    return low;
  }

  /// `value` is none of its own.
  T& push(const T& value) { return next_slot() = value; }
  T& push(T&& value) { return next_slot() = std::move(value); }
  T pop() {
    LANCE_CHECK(size_ > 0);
    auto value = std::exchange(slots_[first_], T{});
    advance(1);
    return value;
  }
  /// The first so many, of values that own nothing.
  void drop(std::size_t count) noexcept {
    static_assert(std::is_trivially_destructible_v<T>);
    LANCE_CHECK(count <= size_, count, size_);
    advance(count);
  }
  void clear() {
    while (!empty())
      pop();
  }
  /// Adds the place of the next value.
  void list_memory(runtime::working_set& into) const noexcept {
    if (!slots_.empty())
      into.add(&slots_[index(size_)]);
  }
  /// Adds the place of the first value, which is that of the next one while there is none.
  void list_front(runtime::working_set& into) const noexcept {
    if (!slots_.empty())
      into.add(&slots_[first_]);
  }

 private:
  // A row that seldom has more than one value keeps to one place, which the CPU may have cached.
  void advance(std::size_t count) noexcept {
    size_ -= count;
    first_ = size_ == 0 ? 0 : index(count);
  }
  [[nodiscard]] std::size_t index(std::size_t at) const noexcept {
    return (first_ + at) & (slots_.size() - 1);
  }
  T& next_slot() {
    if (size_ == slots_.size())
      grow();
    return slots_[index(size_++)];
  }
  void grow() {
    std::vector<T> larger(slots_.empty() ? 8 : slots_.size() * 2);
    for (std::size_t i = 0; i < size_; ++i)
      larger[i] = std::move((*this)[i]);
    slots_ = std::move(larger);
    first_ = 0;
  }

  std::vector<T> slots_; // a power of two, or none
  std::size_t first_ = 0;
  std::size_t size_ = 0;
};

} // namespace lance::storage
