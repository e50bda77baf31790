// The store holds the history of all nodes of the cluster in memory, within a fixed budget. When
// many topics or groups exceed it, their older spans are merged earlier than usual.
//
// Any thread may call the store. No call waits for a disk or the network.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <span>

#include "actors/history/change_list.hpp"
#include "actors/history/timeline.hpp"
#include "runtime/clock.hpp"

namespace lance::actors::history {

struct node_history {
  std::array<timeline, subjects> timelines{timeline{subject::node}, timeline{subject::topics},
                                           timeline{subject::growth}, timeline{subject::groups}};
  [[nodiscard]] const std::deque<span>& of(subject about) const noexcept {
    return timelines[static_cast<std::size_t>(about)].spans();
  }
};

struct contents {
  std::map<node_id, node_history> nodes;
  change_list changes;
};

class store {
 public:
  /// The timelines of all nodes share the budget of their subject.
  static constexpr std::array<std::size_t, subjects> subject_bytes_max{1536 * KiB, 2 * MiB, 1 * MiB,
                                                                       4 * MiB};
  /// A page ends with the sample or change that takes it beyond this size.
  static constexpr std::size_t page_bytes = 64 * KiB;

  /// `clock` outlives the store.
  store(node_id self, const runtime::clock& clock) : self_(self), clock_(clock) {}

  /// Adds what the store does not have yet, and returns that.
  page add(page read);
  /// Adds a change that this node notices now.
  void note(change what);
  /// Merges and deletes what has become old.
  void age();

  /// Returns the next page behind the cursors, with nothing that lies after `until_ms`.
  [[nodiscard]] page since(std::span<const cursor> cursors, std::uint64_t until_ms) const;
  /// Returns a cursor at the end of each node's history.
  [[nodiscard]] std::vector<cursor> ends() const;
  /// Calls `reader` with the contents while the store is locked, and returns its result.
  [[nodiscard]] auto read(const auto& reader) const {
    const std::scoped_lock lock{guard_};
    return reader(contents_);
  }

  [[nodiscard]] node_id self() const noexcept { return self_; }
  [[nodiscard]] std::uint64_t steady_ms() const noexcept { return clock_.steady_ns() / ms_in_ns; }
  [[nodiscard]] std::uint64_t now_ms() const noexcept { return clock_.wall_ns() / ms_in_ns; }

 private:
  void keep_budget(std::size_t about);

  const node_id self_;
  const runtime::clock& clock_;
  mutable std::mutex guard_;
  contents contents_;
  std::uint64_t noted_us_ = 0;
};

} // namespace lance::actors::history
