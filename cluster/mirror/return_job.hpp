// A job takes one topic through the steps of a return: checks, sending, holding, the offsets of
// groups.
//
// One thread owns a job, with its source and its target. The calls block for a bounded time.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/mirror/return_sender.hpp"

namespace lance::cluster::mirror {

class return_job {
 public:
  return_job(wire::mirror_topic row, std::vector<log_id> logs, source_cluster& source,
             target_cluster& target);

  /// Does a bounded amount of work, and returns the pause before the next call. A call after an
  /// error retries.
  [[nodiscard]] call_result<std::uint64_t> step();
  /// Restores the fence, and makes the topic own again.
  [[nodiscard]] call_result<> fail(wire::mirror_error why);

  /// Returns the row as the job has last read or stored it.
  [[nodiscard]] const wire::mirror_topic& row() const noexcept { return row_; }
  /// The count grows whenever the job has made progress.
  [[nodiscard]] std::uint64_t progress() const noexcept {
    return progress_ + (sender_ ? sender_->progress() : 0);
  }
  /// Returns what the job waits for. This becomes its error if it times out.
  [[nodiscard]] const wire::mirror_error& obstacle() const noexcept { return obstacle_; }

 private:
  [[nodiscard]] call_result<wire::mirror_standing> confirm();
  [[nodiscard]] call_result<std::uint64_t> begin();
  [[nodiscard]] call_result<std::uint64_t> send(const wire::mirror_standing& standing);
  [[nodiscard]] call_result<> find_goals();
  [[nodiscard]] call_result<std::uint64_t> end_pass();
  [[nodiscard]] call_result<> finish();
  [[nodiscard]] call_result<> commit_offsets(const std::vector<wire::mirror_offset>& offsets);
  [[nodiscard]] call_result<> store(wire::mirror_topic next,
                                    std::vector<wire::mirror_offset> saved = {});

  wire::mirror_topic row_;
  std::vector<log_id> logs_;
  source_cluster& source_;
  target_cluster& target_;
  std::optional<return_destination> destination_;
  return_scan scan_;
  std::optional<return_sender> sender_;
  bool needs_resume_ = true;
  std::vector<target_extent> goals_; ///< A pass sends the records up to these ends.
  std::uint64_t pass_began_ns_ = 0;
  std::uint32_t passes_ = 0;
  std::uint64_t progress_ = 0;
  wire::mirror_error obstacle_;
};

} // namespace lance::cluster::mirror
