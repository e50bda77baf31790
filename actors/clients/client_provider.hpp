// Makes the report `clients` from the client table: the part that the caller may see, and of that
// what the query selects.
#pragma once

#include "actors/clients/client_table.hpp"
#include "actors/clients/report_service.hpp"

namespace lance::actors {

/// Errors: invalid_request.
[[nodiscard]] result<std::string> report_clients(const client_table& table,
                                                 const report_call& call);

/// The table must live until the service has stopped.
void provide_clients(report_service& service, const client_table& table);

} // namespace lance::actors
