// Makes the problems of consumer groups. The function is pure, for any thread.
#pragma once

#include <optional>
#include <span>

#include "client/health/transaction_problems.hpp"

namespace lance::client {

/// Returns the group's problem, if it has one. A group that waits behind one of the `open`
/// transactions is not blamed on a record.
[[nodiscard]] std::optional<problem> group_problem(const wire::group_symptoms& group,
                                                   std::span<const wire::transaction_info> open,
                                                   std::uint64_t now_ms);

} // namespace lance::client
