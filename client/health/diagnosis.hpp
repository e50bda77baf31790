// Sums up a cluster in one sentence and a list of problems, for `lnc cluster health` and for the
// console. Only findings decide whether the cluster is healthy.
#pragma once

#include "client/health/problem.hpp"
#include "client/health/survey.hpp"

namespace lance::client {

struct diagnosis {
  std::string state{};
  bool healthy = false;
  std::string sentence{};
  std::uint64_t time_ms = 0;
  std::vector<problem> problems{};
  std::size_t omitted_problems = 0;
  cluster_symptoms symptoms{};
  /// The list has the given findings, and those on the bucket that follow from the symptoms.
  std::vector<wire::finding> findings{};
  static void layout(auto& self, auto& io) {
    io("state", self.state);
    io("healthy", self.healthy);
    io("sentence", self.sentence);
    io("time_ms", self.time_ms);
    io("problems", self.problems);
    io("omitted_problems", self.omitted_problems);
    io("notices", self.symptoms.notices);
  }
};

/// Adds what the nodes know of groups, clients, disks and certificates to the findings. The call
/// blocks until `servers.until` at the latest. A request that fails becomes a notice. With
/// `with_keys`, a problem names a hot key if the caller may read its topic.
[[nodiscard]] diagnosis diagnose(const connection_options& servers, const cluster_findings& found,
                                 bool with_keys = true);

} // namespace lance::client
