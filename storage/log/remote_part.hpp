// The remote part of an open log has its oldest segments in the bucket. The part finds their rows
// in `remote/list`, and their batches in the node's chunk cache. It never waits: a lookup that
// lacks a trailer or a chunk fails with not_here, and missing() says what has to be loaded.
//
// The part belongs to a log, on its thread. It keeps three rows and the gaps in memory, and holds
// no descriptor and no chunk between two calls. Other rows come through background_loads.
// Besides not_here the errors are those of storage::log's lookups; corrupt means a corrupted list.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <vector>

#include "storage/log/front_part.hpp"
#include "storage/remote/chunk_cache.hpp"
#include "storage/remote/manifest_job.hpp"
#include "storage/segments/segment_list.hpp"

namespace lance::storage {

class remote_part final : public front_part {
 public:
  /// A consumer that continues gets so many chunks loaded ahead.
  static constexpr std::uint64_t chunks_ahead = 8;

  /// The arguments in front of `summary` outlive the part.
  remote_part(const log_environment& environment, const log_policy& policy, damage_list& damage,
              segment_list& segments, remote::manifest_summary summary);

  // -- for readers -----------------------------------------------------------------------------
  /// Returns the request of the last call that has failed with not_here.
  [[nodiscard]] const remote::chunk_request& missing() const noexcept { return missing_; }
  /// Opens and pins the chunk of a batch that a lookup has just found below the border. A read
  /// takes it as read_operation::piece.
  [[nodiscard]] result<std::shared_ptr<remote::pinned_chunk>>
  open_chunk(const located_batch& batch);
  /// The owner calls this after each read of a chunk, with the offsets that were read. Returns the
  /// chunks to load if the read continues an earlier one.
  [[nodiscard]] std::vector<remote::chunk_request> requests_ahead(byte_offset begin,
                                                                  byte_offset end);
  /// A consumer will read at this offset, although its present reply has no room. A cached chunk
  /// is then kept for it.
  void expect(byte_offset offset);
  /// A committed DeleteRecords has deleted the records below `first`. Lookups pass over their
  /// batches from now on, because the offset at which they end is not known without a load.
  void hide_before(record_number first) noexcept { hidden_ = first; }
  /// Does find_newest_records() as if the records before `first` were hidden too.
  [[nodiscard]] result<batch_pair> find_newest_from(record_number first, batch_number from,
                                                    batch_number end, const moment& now);

  // Each function returns the row with this place, which may be a gap, and needs no load.
  [[nodiscard]] result<remote::segment_metadata> row_with(batch_number number);
  [[nodiscard]] result<remote::segment_metadata> row_with(byte_offset offset);
  [[nodiscard]] result<remote::segment_metadata> row_with(record_number record);
  [[nodiscard]] const remote::segment_metadata& last_row() const noexcept {
    return summary_.back.metadata;
  }
  /// Returns the size of the segments, without their trailers.
  [[nodiscard]] std::uint64_t bytes() const noexcept {
    return summary_.back.bytes_end - summary_.front.bytes_begin();
  }
  /// Lists the log as corrupted, so that the replica is rebuilt from the others.
  void note_corrupted_list();

  // -- front_part ------------------------------------------------------------------------------
  [[nodiscard]] const log_place& start() const noexcept override { return start_; }
  [[nodiscard]] const log_place& border() const noexcept override { return border_; }
  [[nodiscard]] remote_part* remote() noexcept override { return this; }
  [[nodiscard]] std::uint64_t disk_bytes() const noexcept override { return 0; }

  [[nodiscard]] result<located_batch> find_offset(byte_offset offset) override;
  [[nodiscard]] result<located_batch> find_record(record_number record) override;
  [[nodiscard]] result<located_batch> find_time(std::uint64_t time_ns, const moment& now) override;
  [[nodiscard]] result<located_batch> find_record_time(std::uint64_t time_ms,
                                                       const moment& now) override;
  /// Below the border only hide_before() limits the range, and the second batch of the pair is an
  /// empty one at the end of its chunk.
  [[nodiscard]] result<batch_pair> find_newest_records(batch_number from, batch_number end,
                                                       const moment& now) override;
  [[nodiscard]] result<batch_glance> glance_at(byte_offset offset) override;

  [[nodiscard]] std::size_t count() const noexcept override {
    return summary_.end - summary_.first;
  }
  [[nodiscard]] result<segment_facts> facts_at(std::size_t at) override;
  [[nodiscard]] result<std::uint64_t> bytes_before(std::size_t count) override;
  /// The plan reads the list only if the first row has expired, and then O(log n) rows.
  [[nodiscard]] retention_plan plan_retention(aging_segments behind, const retention_policy& policy,
                                              const moment& now) override;

  // -- for the log -----------------------------------------------------------------------------
  [[nodiscard]] bool covers_batches() const noexcept { return lost_ || !summary_.empty(); }
  [[nodiscard]] const std::vector<log_gap>& gaps() const noexcept { return summary_.gaps; }
  /// The list is missing or corrupted, so all lookups below this border fail with corrupt.
  void lose_list(const log_place& border) noexcept;
  /// Returns whether a crash may leave another list. No segment may be removed meanwhile.
  [[nodiscard]] bool in_doubt() const noexcept { return in_doubt_; }
  /// The list is in doubt until a job has written its head again.
  void doubt_list() noexcept { in_doubt_ = true; }
  [[nodiscard]] result<bool> is_aborted(batch_number number);
  [[nodiscard]] bool has_job(batch_number start) const noexcept;
  /// Returns the job that drops the rows below `start`.
  [[nodiscard]] remote::manifest_job make_job(batch_number start) const;
  void finish(remote::manifest_job& job);

  bool run_failed = false; ///< Like segment::run_failed, for all chunks.

 private:
  using trailer_pointer = std::shared_ptr<const remote::segment_trailer>;
  using requested_place = decltype(remote::chunk_request::place);

  void adopt(remote::manifest_summary next);
  result<remote::manifest_entry> load_row(std::uint64_t ordinal);
  result<remote::manifest> open_list();
  template <class Work>
  auto with_list(Work work);
  template <class Place>
  result<remote::manifest_entry> find_row(Place wanted, Place log_place::*member);
  result<remote::manifest_entry> row_at(std::uint64_t ordinal);
  result<remote::manifest_entry> first_visible_row();
  result<trailer_pointer> trailer_of(const remote::segment_metadata& row,
                                     requested_place place = {});
  result<std::shared_ptr<remote::pinned_chunk>> pin(const remote::segment_trailer& trailer,
                                                    std::size_t chunk);
  template <class Place>
  result<located_batch> find_below_border(Place wanted, Place log_place::*member);
  result<located_batch> visible_batch(remote::pinned_chunk& in, std::optional<std::size_t> at);
  result<greatest_times> all_times();
  result<greatest_times> visible_times();
  result<located_batch> first_batch_with(const remote::manifest::times_test& holds,
                                         const moment& now);
  result<located_batch> end_of_last_chunk_with(const remote::manifest::times_test& holds);
  [[nodiscard]] bool hides(record_number first, record_number end) const noexcept {
    return first < hidden_ && end <= hidden_;
  }
  [[nodiscard]] bool hides(const segment_facts& facts) const noexcept {
    return hides(facts.first_record, facts.end_record);
  }
  [[nodiscard]] bool hides_all() const noexcept { return hides(start_.record, border_.record); }

  const log_environment& environment_;
  const log_policy& policy_;
  damage_list& damage_;
  segment_list& segments_;
  remote::manifest_summary summary_;
  log_place start_;
  log_place border_;
  remote::manifest_entry recent_; // Most lookups want the row of the previous one.
  std::weak_ptr<const remote::segment_trailer> recent_trailer_;
  std::optional<greatest_times> all_times_; // The first lookup by time reads these times.
  std::array<byte_offset, 4> trails_;       // The last reads have ended here.
  remote::chunk_request missing_;
  record_number hidden_;
  std::uint64_t grown_ns_;       // All rows were known at this elapsed time.
  std::uint64_t row_source_ = 0; // Each cached row is a page of this source.
  bool lost_ = false;
  bool in_doubt_ = false;
};

} // namespace lance::storage
