// The leader of `__meta` takes ownership of the bucket: it claims an empty one automatically, and
// on the operator's command adopts one with objects of its own lineage. One such task runs at a
// time, on the scheduler's thread.
#pragma once

#include <string>

#include "cluster/remote/bucket_listing.hpp"
#include "cluster/remote/manager_host.hpp"
#include "cluster/remote/owner_watch.hpp"
#include "wire/bucket_commands.hpp"

namespace lance::cluster::remote {

struct bucket_refusal {
  errc code = errc::invalid_request;
  std::string sentence{};
};
/// The caller fills in `url`.
using bucket_change_outcome = tl::expected<wire::bucket_changed, bucket_refusal>;

class bucket_ownership {
 public:
  /// All arguments outlive the object.
  bucket_ownership(runtime::task_scheduler& scheduler, object_store& store, owner_watch& watch,
                   manager_host& host)
      : scheduler_(scheduler), bucket_(scheduler, store, request_class::control), watch_(watch),
        host_(host) {}

  /// Makes `owner` and commits its id, if the node leads a cluster that never had a bucket, and the
  /// bucket has no objects. Returns false if a request or the commit has failed.
  task<bool> claim();
  task<bucket_change_outcome> change(wire::bucket_change asked);

 private:
  /// The contents of `__meta` and of the bucket at the start of a command.
  struct survey {
    uuid cluster{};
    term in_term{};
    std::shared_ptr<const bucket_view> view{};
    store_outcome owner{};
    std::vector<log_id> folders{};
    std::vector<state_key> states{};
    wire::bucket_changed response{};
    bool has_recovery_level = false;
  };

  task<store_result<bool>> has_objects(std::string prefix);
  task<store_result<>> look_at_bucket(survey& found);
  task<store_result<>> write_owner(std::string text, put_condition condition);
  /// Returns whether the prefix has objects of this cluster, or of one that shares its lineage.
  task<store_result<bool>> is_own_prefix(const survey& found);
  [[nodiscard]] static std::string foreign_prefix_text(const survey& found);
  task<store_result<>> count_later_objects(survey& found);
  task<> count_later_objects_of(log_restored restored, survey& found, store_result<>& outcome);
  task<store_result<>> remove_foreign_checkpoints(uuid cluster);
  task<bucket_change_outcome> adopt(survey found, wire::bucket_change asked);
  task<bucket_change_outcome> give_up(survey found, bool dry_run);
  task<store_result<>> count_kept_objects(survey& found);

  runtime::task_scheduler& scheduler_;
  bucket_client bucket_;
  owner_watch& watch_;
  manager_host& host_;
  bool wrote_unconditionally_ = false; ///< Set by write_owner().
};

} // namespace lance::cluster::remote
