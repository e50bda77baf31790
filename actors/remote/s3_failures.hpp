// The functions turn what went wrong with a request to S3 into a failure with its remedy.
#pragma once

#include <cstdint>
#include <string>

#include "actors/remote/s3_signer.hpp"
#include "cluster/remote/object_store.hpp"
#include "config/config.hpp"
#include "runtime/http_connection.hpp"

namespace lance::actors {

[[nodiscard]] cluster::store_failure failure_of_transport(const runtime::http_failure& failure,
                                                          const std::string& origin);

/// The response has a status other than success. The failure quotes none of the keys.
[[nodiscard]] cluster::store_failure failure_of_response(const cluster::store_request& request,
                                                         const runtime::http_response& response,
                                                         const config::remote_section& remote,
                                                         const s3_keys& keys, std::int64_t now_s);

} // namespace lance::actors
