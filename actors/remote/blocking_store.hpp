// The blocking interface to an S3 server or a folder. The workers of scheduler_thread call it
// concurrently.
#pragma once

#include "cluster/remote/object_store.hpp"

namespace lance::actors::remote {

using store_result = tl::expected<void, cluster::remote::store_failure>;

class blocking_store {
 public:
  virtual ~blocking_store() = default;

  /// The caller validates the key, sanitizes error messages and adds the request to them.
  /// `response.bytes` keeps its capacity. The call returns soon after `stop` is set.
  [[nodiscard]] virtual store_result perform(const cluster::remote::store_request& request,
                                             cluster::remote::store_response& response,
                                             const runtime::stop_flag& stop) = 0;
};

[[nodiscard]] inline tl::unexpected<cluster::remote::store_failure>
store_fails(cluster::remote::store_fault fault, std::string sentence, std::string remedy = {},
            std::string code = {}) {
  return tl::unexpected{cluster::remote::store_failure{fault, std::move(sentence),
                                                       std::move(remedy), std::move(code)}};
}

} // namespace lance::actors::remote
