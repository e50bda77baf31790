// The task prepares the cut-overs of a link, and takes each `sealing` topic through its steps. It
// also watches the source of own topics: it counts the offsets beyond the forks, and fences a
// source that recovers after a failover or has lost its fence. The task runs on the leader of
// `__meta`, and a new leader resumes from the rows.
//
// The class decides, and acts only through its source and its target, which outlive it. One thread
// owns all three.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cluster/mirror/source_cluster.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// A node runs fail-overs on a thread of their own, because a call to a lost source takes seconds.
enum class takeover_part : std::uint8_t { all, failovers, with_source };

class takeover_task {
 public:
  takeover_task(std::string link, source_cluster& source, target_cluster& target,
                takeover_part part = takeover_part::all);
  ~takeover_task();

  /// Advances all topics together, and returns the steady time of the next step. A fail-over comes
  /// first, and makes no call to the source.
  std::uint64_t step();
  [[nodiscard]] std::vector<wire::mirror_excess> excess() const;
  /// Returns the topics whose fence the task has created since the previous call.
  [[nodiscard]] std::vector<std::string> take_fenced();

 private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace lance::cluster::mirror
