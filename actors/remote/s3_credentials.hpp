// The keys for the bucket come from the one source that remote.credentials names. The request that
// finds them old renews them, and other requests use the old keys meanwhile. Only configured
// addresses are asked, never through a proxy. No failure quotes a key, a token or a file.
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

namespace lance::actors {

using keys_outcome = tl::expected<s3_keys, cluster::store_failure>;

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
  [[nodiscard]] keys_outcome current(const cluster::stop_flag& stop);
  /// The store has rejected the keys, so they are renewed before their time.
  void doubt();

 private:
  const config::remote_section remote_;
  const runtime::clock& clock_;
  std::mutex mutex_; ///< The mutex guards all members below.
  std::condition_variable renewed_;
  bool renewing_ = false;
  s3_keys keys_;
  cluster::store_failure failure_; ///< The failure is that of the last renewal that failed.
  std::uint64_t tried_ns_ = 0;
  std::uint64_t renew_ns_ = 0;
  std::uint64_t end_ns_ = 0;
};

} // namespace lance::actors
