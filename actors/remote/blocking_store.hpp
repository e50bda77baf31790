// The workers of remote_thread carry each request out with plain blocking calls, against an S3
// server or a folder. Several threads call a store at once.
#pragma once

#include "cluster/remote/object_store.hpp"

namespace lance::actors {

using store_result = tl::expected<void, cluster::store_failure>;

class blocking_store {
 public:
  virtual ~blocking_store() = default;

  /// The request has a valid key. The caller cleans a failure's sentence and names the request in
  /// it. `answer.bytes` keeps its capacity. The call returns soon after `stop` is set.
  [[nodiscard]] virtual store_result perform(const cluster::store_request& request,
                                             cluster::store_answer& answer,
                                             const cluster::stop_flag& stop) = 0;
};

[[nodiscard]] inline tl::unexpected<cluster::store_failure> store_fails(cluster::store_fault fault,
                                                                        std::string sentence,
                                                                        std::string remedy = {},
                                                                        std::string code = {}) {
  return tl::unexpected{
      cluster::store_failure{fault, std::move(sentence), std::move(remedy), std::move(code)}};
}

} // namespace lance::actors
