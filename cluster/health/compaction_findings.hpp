// Finds the topics and partitions that compaction does not shrink, and says why.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "cluster/health/judge.hpp"

namespace lance::cluster {

inline constexpr std::string_view compaction_off_kind = "compaction_off";
inline constexpr std::string_view tombstones_held_kind = "tombstones_held";

/// Adds problems behind the other problems, and advice behind the other advice.
void find_compaction_problems(const health_facts& facts, std::vector<wire::finding>& to);

/// Returns the advice on topics that wait for the operator to switch their compaction on. `list`
/// names them in the sentence.
[[nodiscard]] wire::finding compaction_off_advice(const std::string& list,
                                                  std::vector<std::string> topics);

} // namespace lance::cluster
