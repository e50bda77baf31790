// Computes which records of a partition may be gone, from its batches and from the history of its
// topic's settings. It shares no decision with the product. A record may be deleted
//
// - by DeleteRecords;
// - by retention, unless the topic's keep-for group has not committed it. That hold gives way only
//   while a replica's disk is low, and offloading cannot free it;
// - once when tiering ends, shortly after the grace, if it was beyond the local retention at the
//   switch, and the keep-for group has committed it.
//
// Previous settings count until all nodes have the new ones. A deletion that was allowed once stays
// allowed, because it may be under way.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "cluster/raft/log_terms.hpp"
#include "storage/format/sealed_run.hpp"
#include "tests/sim/node/scenario.hpp"

namespace lance::sim {

class deletion_checker {
 public:
  struct conditions {
    cluster::topic_policy policy{};
    bool has_low_disk = false;
    bool can_offload = true; ///< The store works for all nodes.
    friend bool operator==(const conditions&, const conditions&) = default;
  };

  explicit deletion_checker(scenario& world) : world_(world) {}

  void placed(const storage::sealed_batch& sealed);
  /// A replica with these terms knows that the batches below `end` are committed.
  void committed(const cluster::log_terms& terms, batch_number end);
  /// The log continues here after a loss or a restore. Size and age of its earlier records are
  /// unknown, so any limit may delete them.
  void continue_at(batch_number end, record_number end_record, record_number first);
  /// The restored log lacks this record, so its start may pass it.
  void missing(record_number record) { missing_.insert(record.value); }

  void set(const conditions& now);
  /// All running nodes act on the newest conditions.
  void conditions_spread();
  /// The cluster has had a leader and no fault for this further time. With 0 the calm has ended.
  void calm_for(std::uint64_t duration_ns);
  void group_committed(record_number next) { group_next_ = std::max(group_next_, next.value); }
  void deletion_requested(record_number before);

  /// The tables or a replica have given up all below this place.
  void check_start(batch_number start);
  void check_start(record_number first);

  [[nodiscard]] std::uint64_t first_record() const noexcept { return first_; }
  [[nodiscard]] bool was_compacted() const noexcept { return was_compacted_; }

 private:
  struct batch {
    std::uint64_t end_record = 0;
    std::uint64_t append_ns = 0;
    std::uint64_t payload_bytes = 0;
    std::uint64_t position = 0; // Bytes before it in its segment.
    record_number deletes_before{};
  };
  struct limits {
    std::optional<std::uint64_t> age_ns{};
    std::optional<std::uint64_t> bytes{};
    bool keeps_size = false;
  };
  struct tiering_end {
    limits local{};
    std::uint64_t switch_ns = 0;
    std::optional<std::uint64_t> expired_end{}; // Fixed when all nodes know of the switch.
    std::uint64_t allowed_end = 0;
    std::uint64_t calm_ns = 0;
  };

  [[nodiscard]] static limits retention_of(const cluster::topic_policy& policy);
  [[nodiscard]] static limits local_retention_of(const cluster::topic_policy& policy);
  [[nodiscard]] std::uint64_t expired_end(const limits& by) const;
  void update_allowed();

  scenario& world_;
  std::map<std::pair<batch_number, term>, batch> placed_;
  std::map<batch_number, batch> batches_;
  batch_number end_{1};
  std::uint64_t inherited_end_ = 0;
  std::uint64_t uncommitted_bytes_ = 0; // A replica may count these in the size of its log.
  std::vector<conditions> in_force_;
  std::vector<tiering_end> tiering_ends_;
  std::set<record_number> requested_;
  std::set<std::uint64_t> missing_;
  std::uint64_t group_next_ = 0;
  std::uint64_t allowed_end_ = 0;
  std::uint64_t first_ = 0;
  bool was_compacted_ = false;
};

} // namespace lance::sim
