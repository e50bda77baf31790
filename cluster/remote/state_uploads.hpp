// The class stores the states of the internal logs that this node leads, and deletes all but the
// last three of each log. The loop's thread calls it, with one course for a log at a time.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "cluster/remote/keeper_host.hpp"
#include "cluster/remote/owner_watch.hpp"
#include "cluster/remote/state_object.hpp"

namespace lance::cluster {

inline constexpr std::size_t states_kept = 3;
/// Each folder is listed once in this time, because a PUT may arrive long after it has failed.
inline constexpr std::uint64_t full_listing_ns = 24 * 3600 * s_in_ns;

class state_uploads {
 public:
  /// All arguments outlive the object.
  state_uploads(course_loop& loop, object_store& store, owner_watch& watch, keeper_host& host)
      : loop_(loop), bucket_(loop, store, request_class::control), watch_(watch), host_(host) {}

  /// Stores the log's state if it has changed, and if this node leads the log and may write.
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
  };

  [[nodiscard]] byte_offset first_new_position(log_id log) const;
  task<bool> upload(led_log& led, state_key key, captured_tables tables);
  task<> prune(led_log& led);

  course_loop& loop_;
  bucket_client bucket_;
  owner_watch& watch_;
  keeper_host& host_;
  std::map<log_id, led_log> logs_;
};

} // namespace lance::cluster
