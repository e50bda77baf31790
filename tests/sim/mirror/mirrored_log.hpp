// A simulated log has the product's appender, permit and outcomes. A batch is committed when it is
// appended, and an election loses those that are under way. The log compares each copied batch with
// the source.
#pragma once

#include <optional>
#include <vector>

#include "cluster/mirror/mirror_rules.hpp"
#include "cluster/mirror/target_cluster.hpp"
#include "storage/log/appender.hpp"
#include "tests/sim/mirror/model_source.hpp"

namespace lance::sim::mirror {

struct stored_batch {
  storage::batch_header header;
  batch_bytes bytes;
  std::uint64_t id = 0;
};

class mirrored_log {
 public:
  /// The world and the source's log outlive this one.
  mirrored_log(environment& world, log_id log, std::uint32_t partition, const source_log& original);

  void elect(std::size_t node);
  /// `row` is the newest one, which has the reported gaps.
  [[nodiscard]] result<> copy(const cluster::mirror::mirror_frame& frame,
                              const wire::mirror_topic& row);
  [[nodiscard]] result<> trim(std::int64_t before, bool overtaken);
  /// Stores a client's batch unless it is a repetition. Returns false if its sequence is refused.
  [[nodiscard]] bool store(const batch_bytes& batch, const wire::mirror_topic* row);
  void abort_open_transactions();

  [[nodiscard]] log_id id() const noexcept { return appender_.log(); }
  [[nodiscard]] std::int64_t end() const noexcept {
    return static_cast<std::int64_t>(appender_.end_record().value);
  }
  [[nodiscard]] cluster::mirror::target_extent extent() const;
  [[nodiscard]] wire::mirror_log_state state() const;
  [[nodiscard]] std::vector<cluster::mirror::target_batch>
  read(std::int64_t offset, std::uint32_t bytes, bool stable) const;
  [[nodiscard]] bool is_aborted(const stored_batch& batch) const noexcept;
  /// Checks that committed readers get the same copied batches on both sides.
  void compare_outcomes() const;

  [[nodiscard]] const std::vector<stored_batch>& batches() const noexcept { return batches_; }
  [[nodiscard]] const source_log& original() const noexcept { return original_; }
  [[nodiscard]] bool has_open_transactions() const noexcept {
    return appender_.producers().has_open_transactions();
  }

  std::size_t leader = 0;
  term in_term{1};
  cluster::mirror::append_permit permit;

 private:
  [[nodiscard]] storage::append_request request_for(const byte_view& payload) const;
  void keep(const storage::sealed_batch& sealed, batch_bytes bytes);
  void append_own(storage::append_request request, const batch_bytes& batch);
  void check_absent(std::int64_t from, std::int64_t to, const wire::mirror_topic& row) const;
  void check_copied(const batch_bytes& bytes) const;

  environment& world_;
  std::uint32_t partition_;
  const source_log& original_;
  storage::appender appender_;
  storage::segment_outcomes outcomes_{batch_number{1}};
  std::vector<stored_batch> batches_; // Deleted batches stay here for the checks.
  std::int64_t start_ = 0;
  std::optional<std::size_t> last_copied_; // The index is that of a copied batch with records.
  bool has_own_marker_ = false;
};

} // namespace lance::sim::mirror
