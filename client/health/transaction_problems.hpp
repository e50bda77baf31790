// Makes the problems of open transactions, for which consumers with read_committed wait.
#pragma once

#include <optional>
#include <span>

#include "client/health/problem.hpp"
#include "client/health/survey.hpp"

namespace lance::client {

/// The transaction is ongoing. `usual_ms` is the longest time that its producer has needed to
/// commit, and `silent_ms` the time since its last write, if these are known. The function is pure.
[[nodiscard]] problem transaction_problem(const wire::transaction_info& transaction,
                                          std::uint64_t now_ms,
                                          std::optional<std::uint64_t> usual_ms = {},
                                          std::optional<std::uint64_t> silent_ms = {});
/// Returns the problems of the five transactions that are most overdue. The call blocks while it
/// asks for the last writes, whose times may be off by `skew_ms`.
[[nodiscard]] std::vector<problem>
transaction_problems(const connection_options& servers,
                     std::span<const wire::transaction_info> open, const cluster_symptoms& symptoms,
                     std::uint64_t now_ms, std::uint64_t skew_ms);

} // namespace lance::client
