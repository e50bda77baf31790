// Provides the credentials from the source in remote.credentials. The first request that finds them
// due refreshes them, while others use the old ones. Only configured addresses are contacted, never
// through a proxy. Error messages contain no key, token or file content.
//
// Any thread may call the functions.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <mutex>
#include <string>
#include <string_view>

#include "actors/remote/s3_signer.hpp"
#include "cluster/remote/object_store.hpp"
#include "config/config.hpp"

namespace lance::actors::remote {

using keys_outcome = tl::expected<s3_keys, cluster::remote::store_failure>;

/// Reads AWS's credentials file. The profile `default` also has the lines before the first section,
/// so that a file of TOML or of environment variables works too. The error is a phrase.
[[nodiscard]] tl::expected<s3_keys, std::string> parse_keys_file(std::string_view text,
                                                                 std::string_view profile);

class s3_credentials {
 public:
  /// The clock outlives the object.
  s3_credentials(config::remote_section remote, const runtime::clock& clock)
      : remote_(std::move(remote)), clock_(clock) {}

  /// Blocks while it renews the keys, or while there are none and another thread fetches them. A
  /// failure has the fault `local`.
  [[nodiscard]] keys_outcome current(const runtime::stop_flag& stop);
  /// Schedules an early refresh, because the store has rejected the credentials.
  void doubt();

 private:
  const config::remote_section remote_;
  const runtime::clock& clock_;
  std::mutex mutex_; ///< Guards all members below.
  std::condition_variable renewed_;
  bool renewing_ = false;
  s3_keys keys_;
  cluster::remote::store_failure failure_; ///< Error of the last failed refresh.
  std::uint64_t tried_ns_ = 0;
  std::uint64_t renew_ns_ = 0;
  std::uint64_t end_ns_ = 0;
};

} // namespace lance::actors::remote
