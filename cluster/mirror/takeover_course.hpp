// The course takes each topic of a link that is `sealing` through its steps, and watches the source
// of own topics: it counts the offsets beyond the forks, and fences a source that returns after a
// fail-over or has lost its fence. The course runs on the leader of `__meta`, and the rows have all
// that a successor needs.
//
// The class decides, and acts only through its source and its site, which outlive it. One thread
// owns all three.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "cluster/mirror/mirror_site.hpp"
#include "cluster/mirror/mirror_source.hpp"

namespace lance::cluster {

/// A node runs fail-overs on a thread of their own, because a call to a lost source takes seconds.
enum class takeover_part : std::uint8_t { all, failovers, with_source };

class takeover_course {
 public:
  takeover_course(std::string link, mirror_source& source, mirror_site& site,
                  takeover_part part = takeover_part::all);
  ~takeover_course();

  /// Advances all topics together, and returns the steady time of the next step. A fail-over comes
  /// first, and makes no call to the source.
  std::uint64_t step();
  [[nodiscard]] std::vector<wire::mirror_excess> excess() const;
  /// Returns the topics whose fence the course has created since the previous call.
  [[nodiscard]] std::vector<std::string> take_fenced();

 private:
  struct state;
  std::unique_ptr<state> state_;
};

} // namespace lance::cluster
