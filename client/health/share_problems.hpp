// Makes the problems about the shares of the nodes' memory, and the advice on consumer groups that
// never expire. The function is pure, for any thread.
#pragma once

#include <string_view>
#include <vector>

#include "client/health/problem.hpp"
#include "client/health/survey.hpp"

namespace lance::client {

inline constexpr std::string_view groups_never_expire_kind = "groups_never_expire";

/// Returns one problem for each kind of share, with the figures of the node where it is fullest.
[[nodiscard]] std::vector<problem> share_problems(const cluster_symptoms& symptoms,
                                                  std::uint64_t now_ms);

} // namespace lance::client
