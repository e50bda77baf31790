// Makes problems of the servers' findings, and of what nodes measure of their disks,
// acknowledgements and certificates. The function is pure, for any thread.
#pragma once

#include "client/health/problem.hpp"
#include "client/health/survey.hpp"

namespace lance::client {

/// Returns `node 2`, or `nodes 1, 2 and 3`.
[[nodiscard]] std::string node_words(const std::vector<node_id>& nodes);
/// Within each severity, a cause precedes its consequences.
[[nodiscard]] std::vector<problem> node_problems(const cluster_findings& found,
                                                 const cluster_symptoms& symptoms,
                                                 std::uint64_t now_ms);
/// The problem has only the commands that the warning names.
[[nodiscard]] problem warning_problem(const wire::warning& warning, std::uint64_t now_ms);
/// Names each node whose clock differs from most. The caller's clock only breaks a tie.
void add_wrong_clocks(std::vector<problem>& to, const std::map<node_id, std::int64_t>& ahead_ms);

} // namespace lance::client
