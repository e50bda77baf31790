// A leader remembers how far its readers had come when they asked for deleted records. Coordinators
// ask for this (wire::lookup_kind::deletions): a consumer group whose position no reader has asked
// for has not jumped over the deleted records, but had fetched them before.
//
// The class is a plain value, which lives only in memory.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "runtime/types.hpp"

namespace lance::actors {

class passed_reads {
 public:
  /// The leader calls this before each read. `start` is the first record of the log.
  void lead(term in_term, record_number start) noexcept {
    if (term_ != in_term)
      unwatched_end_ = start;
    term_ = in_term;
  }
  /// A reader has asked for this deleted record.
  void note(record_number asked) noexcept {
    passed_end_ = std::max(passed_end_, record_number{asked.value + 1});
  }
  [[nodiscard]] bool has_passed(record_number from) const noexcept { return from < passed_end_; }
  /// Returns true if the record was deleted before this leader's first read.
  [[nodiscard]] bool is_unwatched(record_number from) const noexcept {
    return from < unwatched_end_;
  }

 private:
  std::optional<term> term_;
  record_number unwatched_end_{};
  record_number passed_end_{};
};

} // namespace lance::actors
