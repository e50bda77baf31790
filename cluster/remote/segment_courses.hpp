// These courses carry out the segment_jobs of all logs of a node. No job runs unless the node may
// write to the bucket: an object in another cluster's bucket proves nothing.
//
// The object belongs to the loop's thread. It reads the segments on the loop's workers.
#pragma once

#include <functional>
#include <optional>

#include "cluster/remote/object_store.hpp"
#include "cluster/remote/segment_queue.hpp"
#include "cluster/remote/upload_pace.hpp"

namespace lance::cluster {

class segment_courses {
 public:
  /// The function returns the number of the history while the node may write, and else nothing.
  using write_permit = std::function<std::optional<std::uint64_t>()>;

  /// `files` works on any thread. `report` may call add() and cancel().
  segment_courses(course_loop& loop, object_store& store, storage::disk& files, write_permit permit,
                  std::function<void(segment_outcome)> report);

  void add(segment_job job);
  void cancel(log_id log);
  void set_demand(const upload_demand& demand);

 private:
  /// Uploads have a line of their own, so that no confirmation waits behind them.
  struct job_line {
    job_line(course_loop& loop, object_store& store, request_class kind)
        : bucket(loop, store, kind), changed(loop) {}
    bucket_client bucket;
    segment_queue queue;
    course_event changed;
  };

  task<> dispatch(job_line* line);
  task<> run(job_line* line, const segment_job* job);
  // Each of the next courses fills in the outcome.
  task<job_end> survey(const segment_job& job, segment_outcome& outcome);
  task<job_end> confirm(const segment_job& job, segment_outcome& outcome);
  task<job_end> upload(const segment_job& job, segment_outcome& outcome);
  /// Verifies the segment, and returns its object.
  task<result<object_content>> read_object(storage::segment_object& object, std::string path);

  course_loop& loop_;
  storage::disk& disk_;
  write_permit permit_;
  std::function<void(segment_outcome)> report_;
  upload_pace pace_;
  job_line uploads_;
  job_line checks_;
  course_group running_;
};

} // namespace lance::cluster
