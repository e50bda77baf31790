// With these courses the leader of `__meta` makes the bucket its cluster's: it claims an empty one,
// and adopts any other at the operator's command. The loop's thread runs one of them at a time.
#pragma once

#include <string>

#include "cluster/remote/bucket_listing.hpp"
#include "cluster/remote/keeper_host.hpp"
#include "cluster/remote/owner_watch.hpp"
#include "wire/bucket_commands.hpp"

namespace lance::cluster {

/// An adoption adds this much to the highest history that it sees. The previous owner may have
/// raised its own after a loss, and uploaded segments, without storing a state.
inline constexpr std::uint64_t adoption_history_step = 1000;

struct bucket_refusal {
  errc code = errc::invalid_request;
  std::string sentence{};
};
/// The answer lacks `url`.
using bucket_change_outcome = tl::expected<wire::bucket_changed, bucket_refusal>;

class bucket_ownership {
 public:
  /// All arguments outlive the object.
  bucket_ownership(course_loop& loop, object_store& store, owner_watch& watch, keeper_host& host)
      : loop_(loop), bucket_(loop, store, request_class::control), watch_(watch), host_(host) {}

  /// Makes `owner` and commits its id, if the node leads a cluster that never had a bucket, and the
  /// bucket has no objects. Returns false if a request or the commit has failed.
  task<bool> claim();
  task<bucket_change_outcome> change(wire::bucket_change asked);

 private:
  /// A change is planned from what the tables and the bucket had at its beginning.
  struct survey {
    uuid cluster{};
    term in_term{};
    std::shared_ptr<const bucket_view> view{};
    store_outcome owner{};
    std::vector<log_id> folders{};
    std::vector<state_key> states{};
    wire::bucket_changed answer{};

    /// Returns whether the tables have had this bucket, and not another one or none.
    [[nodiscard]] bool is_known_bucket() const;
  };

  task<store_result<bool>> has_objects(std::string prefix);
  task<store_result<>> look_at_bucket(survey& found);
  task<store_result<>> write_owner(std::string text, put_condition condition);
  task<bucket_change_outcome> adopt(survey found, bool dry_run);
  task<bucket_change_outcome> give_up(survey found, bool dry_run);
  task<store_result<>> count_kept_objects(survey& found);

  course_loop& loop_;
  bucket_client bucket_;
  owner_watch& watch_;
  keeper_host& host_;
};

} // namespace lance::cluster
