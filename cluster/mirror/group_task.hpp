// The task copies the offsets of the consumer groups of a link each second, and their settings
// every 30 s. It makes a group own when a client waits for it here and the group has ended at the
// source. The task runs on the leader of `__meta`.
//
// The class decides, and acts only through its source and its target, which outlive it. One thread
// owns all three.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "cluster/mirror/source_cluster.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

class group_task {
 public:
  group_task(std::string link, source_cluster& source, target_cluster& target);
  ~group_task();

  /// Carries out a round if one is due, and returns the steady time of the next one.
  std::uint64_t step();
  /// Sets the fields about consumer groups, and adds the task's notes.
  void describe(wire::mirror_link_facts& facts) const;
  /// Lists as many groups as fit into a report, beginning with those that need attention.
  [[nodiscard]] wire::mirror_group_list list() const;
  /// Makes the next round resend all groups, and search for readers that the link does not select.
  void refresh() noexcept;

 private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace lance::cluster::mirror
