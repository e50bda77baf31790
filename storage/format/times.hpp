// When batches were appended, as far as clocks can be believed. The wall clock may be wrong for a
// while, ahead or behind, and batches keep what it said. Beside it each batch has the elapsed time
// of the node that appended it (elapsed_ns(), in its sort key), which never jumps.
//
// What rests on which of them: storage/format.md, "Time". Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>

#include "runtime/clock.hpp"

namespace lance::storage {

/// One moment by both clocks.
struct moment {
  std::uint64_t wall_ns = 0;
  std::uint64_t elapsed_ns = 0;

  static constexpr void layout(auto& self, auto& io) { io.all(self.wall_ns, self.elapsed_ns); }
  friend bool operator==(const moment&, const moment&) = default;
};

/// Nanoseconds that began as the wall time of a node's first start and count what passes while its
/// machine runs, from one process to the next. It is the steady clock and what begin_elapsed()
/// says; without that it begins with 0. Any thread.
[[nodiscard]] std::uint64_t elapsed_ns(const runtime::clock& clock) noexcept;
/// Of the whole process: when the steady clock shows `steady_ns`, elapsed time is `elapsed`.
void begin_elapsed(std::uint64_t elapsed, std::uint64_t steady_ns) noexcept;

[[nodiscard]] inline moment now_of(const runtime::clock& clock) noexcept {
  return {clock.wall_ns(), elapsed_ns(clock)};
}

/// How long ago that was at least: what both clocks agree on. A clock that has `then` ahead of
/// `now` says nothing; none when neither says anything.
[[nodiscard]] std::optional<std::uint64_t> age_ns(const moment& then, const moment& now) noexcept;

/// The wall time that readers are told: the batch's own, unless elapsed time shows that the clock
/// was ahead or behind.
[[nodiscard]] std::uint64_t told_ns(const moment& then, const moment& now) noexcept;

/// Of `count` moments in the order of appends, the first that is not before the wall time, by what
/// readers are told; `count` when there is none. Where a time cannot be believed a reader gets too
/// much rather than too little.
[[nodiscard]] std::size_t first_since(std::uint64_t time_ns, std::size_t count,
                                      const std::function<moment(std::size_t)>& at, moment now);

} // namespace lance::storage
