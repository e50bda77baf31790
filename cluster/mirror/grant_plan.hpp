// Decides which rights a link adds and removes. The source rules the topics that follow it, and
// this cluster rules the others. design.md has the rules under "Rights". The function is pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "cluster/mirror/grant.hpp"
#include "wire/mirror_commands.hpp"

namespace lance::cluster::mirror {

/// All lists of topics ascend. Links to one cluster that copy rights share their following topics,
/// so that their plans agree.
struct grant_state {
  std::set<grant> at_source{}; ///< Only those that a link copies.
  std::set<grant> present{};
  std::set<grant> marked{};
  std::vector<std::string> following{}; ///< It includes topics that are about to be created.
  std::vector<std::string> forked{};    ///< Of any link, also of a deleted one.
  std::vector<std::string> foreign{};   ///< Another link copies their rights from another cluster.
  std::vector<std::string> others{};    ///< The remaining topics of this cluster.
  bool has_ended = false;               ///< See access_follows().
  bool compares_rules = false;          ///< The source has shown its rules as rules.
  std::set<grant> shown_as_acls{};      ///< Version 0.5.0 has copied the rules in this form.
  std::vector<std::string> patterns{};  ///< The link's `--topics`.
};

struct grant_plan {
  std::vector<grant> added{};
  std::vector<grant> removed{};
  std::vector<grant> marked{}; ///< These marks are stored before the grants change.
  std::vector<grant> unmarked{};
  std::vector<wire::mirror_note> notes{}; ///< The notes that block come first.
};

[[nodiscard]] grant_plan plan_grants(const grant_state& state);

} // namespace lance::cluster::mirror
