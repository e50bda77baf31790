// The course copies the topics, partitions and settings of a link every 5 s, and its ACLs every 30
// s. The course runs on the leader of `__meta`.
//
// The class decides, and acts only through its source and its site, which outlive it. One thread
// owns all three.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "cluster/mirror/mirror_site.hpp"
#include "cluster/mirror/mirror_source.hpp"

namespace lance::cluster {

class catalog_course {
 public:
  catalog_course(std::string link, mirror_source& source, mirror_site& site);
  ~catalog_course();

  /// Carries out the rounds that are due, and returns the steady time of the next one. A change of
  /// the link makes them due, and so does a row that is `restoring` without a topic.
  std::uint64_t step();
  /// Makes all rounds due.
  void refresh() noexcept;
  /// Sets `trouble`, `topics_ms` and `access_ms`, and adds its notes.
  void describe(wire::mirror_link_facts& facts) const;

 private:
  struct state;
  std::unique_ptr<state> state_;
};

/// Copies the shape of these topics once more, which a cut-over does before it drains.
[[nodiscard]] mirror_result<> copy_shapes(const std::string& link,
                                          std::span<const std::string> topics,
                                          mirror_source& source, mirror_site& site);

} // namespace lance::cluster
