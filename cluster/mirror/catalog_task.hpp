// The task copies the topics, partitions and settings of a link every 5 s, and its ACLs every 30
// s. The task runs on the leader of `__meta`.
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

class catalog_task {
 public:
  catalog_task(std::string link, source_cluster& source, target_cluster& target);
  ~catalog_task();

  /// Carries out the rounds that are due, and returns the steady time of the next one. A change of
  /// the link makes them due, and so does a row that is `restoring` without a topic.
  std::uint64_t step();
  /// Makes all rounds due.
  void refresh() noexcept;
  /// Sets `error`, `topics_ms` and `access_ms`, and adds its notes.
  void describe(wire::mirror_link_facts& facts) const;

 private:
  struct state;
  std::unique_ptr<state> state_;
};

/// Copies the partition counts and settings of these topics. A cut-over does so before it drains.
[[nodiscard]] call_result<> copy_shapes(const std::string& link,
                                        std::span<const std::string> topics, source_cluster& source,
                                        target_cluster& target);

} // namespace lance::cluster::mirror
