// The compacted part of an open log has the list, the files that readers use, and the files that
// wait for their deletion. storage::log describes the lookups and the jobs.
//
// The part belongs to a log, on its thread. A log that was never compacted has none.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "storage/integrity/compacted_check.hpp"
#include "storage/log/compacted_job.hpp"
#include "storage/log/front_part.hpp"
#include "storage/segments/segment_list.hpp"

namespace lance::storage {

class compacted_part final : public front_part {
 public:
  /// The arguments in front of `list` outlive the part, which shares the bound of open files with
  /// `segments`. With `lost` the list stands for one that is missing, and all lookups below the
  /// border fail with corrupt.
  compacted_part(const log_environment& environment, const log_policy& policy, damage_list& damage,
                 segment_list& segments, compacted_list list, bool lost);

  /// Returns null while the part covers no batches.
  [[nodiscard]] const compacted_list* list() const noexcept {
    return covers_batches(list_) ? &list_ : nullptr;
  }
  /// Returns whether a crash may leave another list. No segment may be removed meanwhile.
  [[nodiscard]] bool in_doubt() const noexcept { return in_doubt_; }
  /// The list is in doubt until a job has written it again.
  void doubt_list() noexcept { in_doubt_ = true; }
  /// Returns the file with this id, or null.
  [[nodiscard]] segment* file_with(std::uint64_t id) const noexcept;

  [[nodiscard]] const log_place& start() const noexcept override { return list_.start; }
  [[nodiscard]] const log_place& border() const noexcept override { return list_.border; }
  [[nodiscard]] const compacted_list* compacted() const noexcept override { return &list_; }
  [[nodiscard]] std::uint64_t disk_bytes() const noexcept override { return list_.bytes(); }

  // Retention sees the files with the ranges that they cover.
  [[nodiscard]] std::size_t count() const noexcept override { return list_.files.size(); }
  [[nodiscard]] result<segment_facts> facts_at(std::size_t at) override {
    return list_.files[at].covers;
  }
  [[nodiscard]] result<std::uint64_t> bytes_before(std::size_t count) override;
  [[nodiscard]] retention_plan plan_retention(aging_segments behind, const retention_policy& policy,
                                              const moment& now) override;
  void note_seen(const moment& now) override;

  [[nodiscard]] result<located_batch> find_offset(byte_offset offset) override;
  [[nodiscard]] result<located_batch> find_record(record_number record) override;
  [[nodiscard]] result<located_batch> find_time(std::uint64_t time_ns, const moment& now) override;
  [[nodiscard]] result<located_batch> find_record_time(std::uint64_t time_ms,
                                                       const moment& now) override;
  [[nodiscard]] result<batch_pair> find_newest_records(batch_number from, batch_number end,
                                                       const moment& now) override;
  [[nodiscard]] result<segment_list::pointer> file_of(const located_batch& batch);

  // `current` is what log::compacted_or_empty() returns.
  [[nodiscard]] result<compacted_job> begin_switch(compacted_list current,
                                                   const compaction_switch& change, bool writable,
                                                   const moment& now);
  [[nodiscard]] bool has_job(batch_number start) const noexcept;
  [[nodiscard]] compacted_job take_job(compacted_list current, batch_number start);
  void finish(compacted_job& job);

 private:
  [[nodiscard]] std::optional<log_place> later_start(batch_number start) const noexcept;
  template <class Otherwise>
  result<located_batch> found_or(result<located_batch> found, Otherwise otherwise) const;
  void adopt(compacted_list next);

  const log_policy& policy_;
  damage_list& damage_;
  segment_list& segments_;
  compacted_list list_;
  segment_list files_; // The files have the order of the list.
  std::vector<compacted_facts> obsolete_;
  bool lost_;
  bool in_doubt_ = false;
};

} // namespace lance::storage
