// Uploads snapshots (state objects) of the internal logs that this node leads, and keeps the last
// three of each. Runs on the scheduler's thread, with one task per log at a time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "cluster/remote/manager_host.hpp"
#include "cluster/remote/owner_watch.hpp"
#include "cluster/remote/state_object.hpp"

namespace lance::cluster::remote {

inline constexpr std::size_t states_kept = 3;
/// Interval of full listings, which find PUTs that took effect long after they had failed.
inline constexpr std::uint64_t full_listing_ns = 24 * 3600 * s_in_ns;

class state_uploads {
 public:
  /// All arguments outlive the object.
  state_uploads(runtime::task_scheduler& scheduler, object_store& store, owner_watch& watch,
                manager_host& host)
      : scheduler_(scheduler), bucket_(scheduler, store, request_class::control), watch_(watch),
        host_(host) {}

  /// Stores the log's state if it has changed or vanished, and this node leads and may write.
  /// Returns false if that has failed.
  task<bool> store(log_id log);
  /// Returns the view of the last state of `__meta` that this node has stored in its term, or null.
  [[nodiscard]] std::shared_ptr<const bucket_view> stored_view() const;

 private:
  struct led_log {
    term in_term{};
    std::optional<state_key> stored{};
    std::shared_ptr<const bucket_view> view{};
    std::set<state_key> in_bucket{};
    std::uint64_t listing_due_ns = 0;
    std::uint64_t verified_ns = 0; ///< When `stored` was last uploaded or listed.
  };

  [[nodiscard]] byte_offset first_new_position(log_id log) const;
  /// Forgets an unchanged state that has vanished from the bucket. Returns false if the store
  /// fails.
  task<bool> verify(log_id log);
  task<bool> upload(led_log& led, state_key key, captured_tables tables);
  task<> prune(led_log& led);

  runtime::task_scheduler& scheduler_;
  bucket_client bucket_;
  owner_watch& watch_;
  manager_host& host_;
  std::map<log_id, led_log> logs_;
};

} // namespace lance::cluster::remote
