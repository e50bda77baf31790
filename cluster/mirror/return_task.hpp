// The task takes each topic of a link through the steps of a return or of a recopy. The task
// runs on the leader of `__meta`, and the rows and the ends of the source have all that a successor
// needs.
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

class return_task {
 public:
  return_task(std::string link, source_cluster& source, target_cluster& target);
  ~return_task();

  /// Does a bounded amount of work, and returns the steady time of the next step.
  std::uint64_t step();

 private:
  struct state;
  std::unique_ptr<state> state_;
};

/// Handles mirror_question::return_plan: the dry run of a return, which changes nothing.
[[nodiscard]] call_result<wire::mirror_survey>
plan_return(const wire::ask_mirror_request& asked, source_cluster& source, target_cluster& target);
/// Handles mirror_question::missing: returns a page of the records that only the source has.
[[nodiscard]] call_result<wire::missing_page>
find_missing(const wire::ask_mirror_request& asked, source_cluster& source, target_cluster& target);

} // namespace lance::cluster::mirror
