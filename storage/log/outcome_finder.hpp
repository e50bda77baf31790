// The finder tells a reader how the transaction of a batch has ended. It loads the outcomes of
// closed segments, follows open transactions into later segments, and rebuilds a missing file on
// the helper thread. A closed segment's outcomes stay in memory only while the segment is open.
//
// The finder is a part of a log, on its thread.
#pragma once

#include <memory>
#include <optional>

#include "storage/disk/cold_job.hpp"
#include "storage/log/writer_host.hpp"
#include "storage/segments/damage.hpp"
#include "storage/segments/outcomes_file.hpp"
#include "storage/segments/segment_list.hpp"

namespace lance::storage {

class outcome_finder {
 public:
  /// The log's `segments` and `damage` outlive the finder.
  outcome_finder(const writer_context& shared, const segment_list& segments, damage_list& damage)
      : shared_(shared), segments_(segments), damage_(damage) {}

  /// Finds the outcome of a batch of the open segment `in`. The errors are loading and log_opening,
  /// after which the reader retries, io_failed, and corrupt if an index is in doubt.
  [[nodiscard]] result<batch_outcome> find(const std::shared_ptr<segment>& in, batch_number batch,
                                           bool may_rebuild);
  [[nodiscard]] bool busy() const noexcept { return job_.busy(); }

 private:
  result<> load(const std::shared_ptr<segment>& which, bool may_rebuild);
  void rebuild(const std::shared_ptr<segment>& which);
  [[nodiscard]] outcomes_file file_of(const segment& which) const;

  struct failure {
    segment_id segment;
    error why;
  };

  writer_context shared_;
  const segment_list& segments_;
  damage_list& damage_;
  cold_job job_;
  outcomes_file::loaded rebuilt_;   // Only the job uses this.
  bool has_met_corruption_ = false; // The job has found a corrupted header.
  std::optional<failure> failure_;  // The segment's next reader gets the error of its rebuild.
};

} // namespace lance::storage
