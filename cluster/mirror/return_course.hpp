// The course takes each topic of a link through the steps of a return or of a recopy. The course
// runs on the leader of `__meta`, and the rows and the ends of the source have all that a successor
// needs.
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

class return_course {
 public:
  return_course(std::string link, mirror_source& source, mirror_site& site);
  ~return_course();

  /// Does a bounded amount of work, and returns the steady time of the next step.
  std::uint64_t step();

 private:
  struct state;
  std::unique_ptr<state> state_;
};

/// Answers mirror_question::return_plan, and changes nothing.
[[nodiscard]] mirror_result<wire::mirror_survey>
plan_return(const wire::ask_mirror_request& asked, mirror_source& source, mirror_site& site);
/// Answers mirror_question::missing.
[[nodiscard]] mirror_result<wire::missing_page>
find_missing(const wire::ask_mirror_request& asked, mirror_source& source, mirror_site& site);

} // namespace lance::cluster
