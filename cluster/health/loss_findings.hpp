// Warnings after a loss: partitions that lost all replicas within the last day, and consumer groups
// whose rewind after a restore is undecided. The function is pure.
#pragma once

#include <vector>

#include "cluster/remote/bucket_table.hpp"
#include "wire/finding.hpp"

namespace lance::cluster {

/// `hidden_name` replaces the names of topics unless it is null. No finding names a group, because
/// the caller may lack the right to see it.
[[nodiscard]] std::vector<wire::finding>
loss_findings(const metadata& topics, const topology& places, const remote::bucket_table& table,
              std::uint64_t now_ms, const char* hidden_name);

} // namespace lance::cluster
