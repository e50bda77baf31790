// Lists the memory that one of many objects touches when it works. With a thousand logs none of it
// is in the CPU's caches when a batch comes, and following one pointer after the other takes longer
// than the work. A loop therefore asks for the memory of the next objects all at once.
//
// A set is a hint that is never dereferenced, so it may name memory that was freed since.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

namespace lance::runtime {

inline constexpr std::size_t prefetch_line_bytes = 64;

/// Asks the CPU to load this address into its caches, and does not wait for it.
inline void prefetch_line(const void* address) noexcept {
  __builtin_prefetch(address);
  asm volatile(""); // GCC removes loops and functions that do nothing but prefetch.
}

inline void prefetch(const void* begin, std::size_t bytes) noexcept {
  const auto first = std::bit_cast<std::uintptr_t>(begin);
  for (auto at = first - first % prefetch_line_bytes; at < first + bytes; at += prefetch_line_bytes)
    prefetch_line(std::bit_cast<const void*>(at));
}

/// All loops visit with this one type, so the program has the unrolled functions only once.
struct line_prefetcher {
  void operator()(const void* line) const noexcept { prefetch_line(line); }
};

class working_set {
 public:
  /// A set ignores the places beyond this number, and the lines of a place beyond lines_max.
  static constexpr std::size_t places_max = 23;
  static constexpr std::size_t lines_max = prefetch_line_bytes - 1;

  static constexpr std::uint32_t uses_per_renewal = 8;

  void clear() noexcept { size_ = 0; }
  /// An owner whose places seldom move asks after each use whether to list them again.
  [[nodiscard]] bool needs_renewal() noexcept {
    return size_ == 0 || ++uses_ % uses_per_renewal == 0;
  }
  void add(const void* begin, std::size_t bytes) noexcept {
    if (begin == nullptr || bytes == 0 || size_ == places_max)
      return;
    const auto first = std::bit_cast<std::uintptr_t>(begin);
    const auto skipped = first % prefetch_line_bytes;
    const auto lines = (skipped + bytes + prefetch_line_bytes - 1) / prefetch_line_bytes;
    places_[size_++] = first - skipped + std::min(lines, lines_max);
  }
  /// Adds the bytes [begin, end) of an object whose other members are seldom used.
  void add_between(const void* begin, const void* end) noexcept {
    add(begin, std::bit_cast<std::uintptr_t>(end) - std::bit_cast<std::uintptr_t>(begin));
  }
  template <class Object>
  void add(const Object* object) noexcept {
    add(object, sizeof(Object));
  }
  /// Adds the values, or the place of the first one while there is none.
  template <class Value>
  void add(const std::vector<Value>& values) noexcept {
    add(values.data(), std::max<std::size_t>(values.size(), 1) * sizeof(Value));
  }

  /// Prefetches the set itself, so that a later visit() does not wait for it.
  void prefetch_list() const noexcept {
    const auto first = std::bit_cast<std::uintptr_t>(this);
    visit_place<line_prefetcher, sizeof(working_set) / prefetch_line_bytes>(first, {});
    prefetch_line(&places_.back()); // A set may begin anywhere in a line.
  }

  /// Calls `each(address)` with an address within every line of the set.
  template <class Each>
  void visit(Each each) const noexcept {
    // Each length has its own unrolled function, so a line takes one instruction and no branch.
    static constexpr auto by_length = visitors<Each>(std::make_index_sequence<lines_max + 1>{});
    for (const auto place : std::span{places_}.first(size_))
      by_length[place % prefetch_line_bytes](place, each);
  }

 private:
  template <class Each, std::size_t... Line>
  static void visit_lines([[maybe_unused]] std::uintptr_t first, [[maybe_unused]] Each each,
                          std::index_sequence<Line...>) noexcept {
    (each(std::bit_cast<const void*>(first + Line * prefetch_line_bytes)), ...);
  }
  template <class Each, std::size_t Lines>
  [[gnu::flatten]] static void visit_place(std::uintptr_t first, Each each) noexcept {
    visit_lines(first, each, std::make_index_sequence<Lines>{});
  }
  template <class Each, std::size_t... Lines>
  static constexpr auto visitors(std::index_sequence<Lines...>) noexcept {
    using visitor = void (*)(std::uintptr_t, Each) noexcept;
    return std::array<visitor, sizeof...(Lines)>{&visit_place<Each, Lines>...};
  }

  std::uint32_t size_ = 0;
  std::uint32_t uses_ = 0;
  // The low bits of a line's address hold the number of lines.
  std::array<std::uintptr_t, places_max> places_{};
};

/// A loop over fewer objects neither prefetches their sets nor renews them.
inline constexpr std::size_t prefetch_from_objects = 8;

/// A loop over `count` objects calls this before it works on the one at `at`. `set_of(index)`
/// returns the address of an object's set without reading that object, or null.
template <class SetOf>
void prefetch_ahead(std::size_t at, std::size_t count, SetOf set_of) noexcept {
  if (count < prefetch_from_objects)
    return;
  if (const working_set* later = at + 3 < count ? set_of(at + 3) : nullptr)
    later->prefetch_list();
  if (const working_set* next = at + 1 < count ? set_of(at + 1) : nullptr)
    next->visit(line_prefetcher{});
}

} // namespace lance::runtime
