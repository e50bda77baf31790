// Makes the problems of consumer groups and transactions. The functions are pure, for any thread.
#pragma once

#include <optional>
#include <span>

#include "client/health/problem.hpp"
#include "wire/symptoms.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::client {

/// Returns the group's problem, if it has one. A group that waits behind one of the `open`
/// transactions is not blamed on a record.
[[nodiscard]] std::optional<problem> group_problem(const wire::group_symptoms& group,
                                                   std::span<const wire::transaction_info> open,
                                                   std::uint64_t now_ms);
/// The transaction is ongoing.
[[nodiscard]] problem transaction_problem(const wire::transaction_info& transaction,
                                          std::uint64_t now_ms);

} // namespace lance::client
