// The functions answer the queries of queries.hpp, as far as the caller's rights allow. Any thread
// may call them. Errors: invalid_request, not_authorized.
#pragma once

#include "actors/clients/report_service.hpp"
#include "actors/groups/lag_book.hpp"
#include "actors/history/cluster_watch.hpp"

namespace lance::actors::history {

/// `notice` is empty, or says why the history is incomplete. Only the coordinator of a consumer
/// group has it in `lags`, so other nodes refuse its history to a caller with hidden topics.
[[nodiscard]] result<std::string> view_report(const report_call& call, const store& kept,
                                              const cluster_watch& tables, const lag_book& lags,
                                              const std::string& notice);
/// Returns the report of wire/recent_changes.hpp.
[[nodiscard]] result<std::string> changes_report(const report_call& call, const store& kept);
[[nodiscard]] result<std::string> page_report(const report_call& call, const store& kept);

} // namespace lance::actors::history
