// Runs the segment_jobs of all logs of a node. Jobs run only while the node may write to the
// bucket, because an object in another cluster's bucket cannot be relied on.
//
// The object belongs to the scheduler's thread. It reads the segments on the scheduler's workers.
#pragma once

#include <functional>
#include <optional>

#include "cluster/remote/object_store.hpp"
#include "cluster/remote/segment_queue.hpp"
#include "cluster/remote/upload_pace.hpp"

namespace lance::cluster::remote {

class segment_tasks {
 public:
  /// Returns the bucket epoch if the node may write, and otherwise nothing.
  using write_permit = std::function<std::optional<std::uint64_t>()>;

  /// `files` works on any thread. `report` may call add() and cancel().
  segment_tasks(runtime::task_scheduler& scheduler, object_store& store, storage::disk& files,
                write_permit permit, std::function<void(segment_outcome)> report);

  void add(segment_job job);
  void cancel(log_id log);
  void set_demand(const upload_demand& demand);

 private:
  /// Uploads and audits have their own queues, so that they never delay a confirmation.
  struct job_lane {
    job_lane(runtime::task_scheduler& scheduler, object_store& store, request_class kind)
        : bucket(scheduler, store, kind), queue(scheduler.clock().steady_ns()), changed(scheduler) {
    }
    bucket_client bucket;
    segment_queue queue;
    runtime::task_event changed;
  };

  task<> dispatch(job_lane* line);
  task<> run(job_lane* line, const segment_job* job);
  // Each of the next tasks fills in the outcome.
  task<job_end> survey(const segment_job& job, segment_outcome& outcome);
  task<job_end> audit(const segment_job& job, segment_outcome& outcome);
  task<job_end> confirm(const segment_job& job, segment_outcome& outcome);
  task<job_end> upload(const segment_job& job, segment_outcome& outcome);
  /// Verifies the segment, and returns its object.
  task<result<object_content>> read_object(storage::remote::segment_object& object,
                                           std::string path);

  runtime::task_scheduler& scheduler_;
  storage::disk& disk_;
  write_permit permit_;
  std::function<void(segment_outcome)> report_;
  upload_pace pace_;
  job_lane uploads_;
  job_lane checks_;
  job_lane audits_;
  runtime::task_group running_;
};

} // namespace lance::cluster::remote
