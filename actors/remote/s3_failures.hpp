// Maps S3 and transport errors to a store_failure with advice for the operator.
#pragma once

#include <cstdint>
#include <string>

#include "actors/remote/s3_signer.hpp"
#include "cluster/remote/object_store.hpp"
#include "config/config.hpp"
#include "runtime/http_connection.hpp"

namespace lance::actors::remote {

[[nodiscard]] cluster::remote::store_failure
failure_of_transport(const runtime::http_failure& failure, const std::string& origin);

/// Converts an unsuccessful response. Credentials are redacted from the result.
[[nodiscard]] cluster::remote::store_failure
failure_of_response(const cluster::remote::store_request& request,
                    const runtime::http_response& response, const config::remote_section& remote,
                    const s3_keys& keys, std::int64_t now_s);

} // namespace lance::actors::remote
