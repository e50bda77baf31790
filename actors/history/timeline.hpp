// A timeline holds the spans of one subject of one node, in order and without overlap. Old spans
// are merged with their neighbours, so a timeline loses resolution instead of growing.
//
// One thread uses a timeline at a time.
#pragma once

#include <deque>

#include "actors/history/samples.hpp"

namespace lance::actors::history {

/// A rule says how the values of several spans become one.
enum class merge_rule : std::uint8_t {
  rate, ///< The result is the mean over time, in which a missing point counts as 0.
  mean, ///< The result is the mean over the spans that have the point.
  highest,
};
[[nodiscard]] merge_rule rule_of(subject about, std::uint64_t key, std::size_t value) noexcept;

class merged_value {
 public:
  explicit merged_value(merge_rule rule) noexcept : rule_(rule) {}

  /// `from` is null if the span lacks the point.
  void add(const point* from, std::size_t value, std::uint64_t length_ms) noexcept;
  /// Returns NaN if nothing was measured.
  [[nodiscard]] double get() const noexcept;

 private:
  merge_rule rule_;
  double total_ = 0;
  double weight_ = 0;
};

class timeline {
 public:
  explicit timeline(subject about) : about_(about) {}

  /// Adds the part of the span that lies behind the spans which begin before its end. Returns that
  /// part, which is valid until the next change, or null if there is none.
  const span* add(span next);
  /// Merges what is older than an hour into steps of the day. Deletes what is older than a day, and
  /// what a clock that was set back has left in the future.
  void age(std::uint64_t now_ms);
  /// Merges the two neighbours that are shortest for their age, or deletes the oldest span if no
  /// two touch. Returns false if only the newest span is left, which is never merged.
  bool shrink();

  [[nodiscard]] const std::deque<span>& spans() const noexcept { return spans_; }
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }

 private:
  [[nodiscard]] bool touches_next(std::size_t at) const noexcept;
  void merge_with_next(std::size_t at);
  void erase(std::size_t at);

  subject about_;
  std::deque<span> spans_;
  std::size_t bytes_ = 0;
};

/// The clock of another node may be so far ahead before its history counts as the future.
inline constexpr std::uint64_t clock_skew_max_ms = 60'000;

} // namespace lance::actors::history
