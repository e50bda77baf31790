// The list holds the changes that any node has noticed in the last day, ordered by time. Each kind
// has its own budget, so that a storm of clients cannot displace a changed setting.
//
// One thread uses a list at a time.
#pragma once

#include <deque>

#include "actors/history/samples.hpp"

namespace lance::actors::history {

class change_list {
 public:
  static constexpr std::size_t kind_bytes_max = 160 * KiB;

  /// Returns false if the list has the change already, from the same node or from another one.
  /// Only the node that got the request knows the author, which the known change then takes over.
  bool add(const change& next);
  /// Deletes the changes that are older than a day, or lie in the future.
  void age(std::uint64_t now_ms);

  [[nodiscard]] const std::deque<change>& all() const noexcept { return changes_; }

 private:
  void erase(const std::deque<change>::iterator& which);

  std::deque<change> changes_;
  std::array<std::size_t, words_of(change_kind{}).size()> bytes_{};
};

} // namespace lance::actors::history
