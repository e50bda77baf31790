// The source is a model of a Kafka cluster with two brokers. The model remembers each batch that it
// ever had, so that a copy can be compared with the truth.
#pragma once

#include <array>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/mirror/source_cluster.hpp"
#include "storage/format/segment_outcomes.hpp"
#include "tests/sim/mirror/batches.hpp"
#include "tests/sim/mirror/environment.hpp"
#include "wire/kafka/error_code.hpp"

namespace lance::sim::mirror {

using wire::kafka::error_code;

/// Compaction removes a marker no earlier than this time after the records of its transaction.
inline constexpr std::int64_t delete_retention_ms = 4'000;
inline constexpr std::int64_t transactional_producer = 3;
inline constexpr const char* transactional_id = "sink";

struct source_batch {
  wire::kafka::batch_head head;
  std::uint64_t id = 0;
  batch_bytes original;
  batch_bytes bytes; ///< The bytes are empty once compaction has removed the batch.
  storage::batch_outcome outcome = storage::batch_outcome::committed;
  std::int64_t begins = -1;       ///< The batch's transaction begins at this offset.
  std::int64_t replicated_ms = 0; ///< The high watermark has passed the batch at this time.
  std::int64_t emptied_ms = 0;    ///< A marker's transaction has had no records since this time.

  [[nodiscard]] std::int64_t end() const noexcept { return head.last_offset() + 1; }
};

struct produce_answer {
  error_code error{};
  std::int64_t offset = -1;
};

struct source_log {
  std::vector<source_batch> batches;
  std::vector<source_batch> lost; ///< A truncation has cut these batches off.
  std::map<std::int32_t, std::int64_t> epoch_starts{{0, 0}};
  cluster::mirror::source_leader leader{0, 0};
  std::int64_t start = 0;
  std::int64_t watermark = 0;
  std::int64_t stalled_until_ms = 0;
  std::int64_t open_from = -1; ///< A log has one transactional producer.

  [[nodiscard]] std::int64_t end() const noexcept {
    return batches.empty() ? 0 : batches.back().end();
  }
  [[nodiscard]] std::int64_t stable() const noexcept {
    return open_from < 0 ? watermark : std::min(open_from, watermark);
  }
  [[nodiscard]] const source_batch* batch_at(std::int64_t base_offset) const noexcept;
  [[nodiscard]] cluster::mirror::source_epoch_end end_of(std::int32_t epoch) const;

  /// Judges the sequence as Kafka does, and appends the batch unless it is a repetition.
  produce_answer append(const batch_bytes& batch, std::int64_t now_ms);
  void end_transaction(std::int64_t producer, bool commit, std::int64_t now_ms);
  void replicate(std::int64_t now_ms);
  void compact(environment& world);
  void truncate(std::size_t batches_kept);
};

struct source_topic_model {
  std::string name;
  std::string uuid;
  std::array<source_log, partition_count> logs{};
  wire::topic_settings settings{};
};

using partition_name = std::pair<std::string, std::uint32_t>;

struct source_group {
  std::uint32_t members = 0;
  std::int64_t joined_ms = 0; ///< The group has had its members since this time.
  std::map<partition_name, std::int64_t> offsets{};
};

class model_source {
 public:
  explicit model_source(environment& world) : world_(world) {}

  /// A topic with the same name is deleted.
  void create_topic(const std::string& name);
  [[nodiscard]] source_topic_model* find(const std::string& name);
  /// Returns the logs of the present main topic.
  [[nodiscard]] std::array<source_log, partition_count>& main_logs() noexcept {
    return main_->logs;
  }
  /// Finds also a deleted topic. The pointer stays valid.
  [[nodiscard]] const source_topic_model& with_id(const std::string& uuid) const;
  [[nodiscard]] const std::map<std::string, source_topic_model*>& topics() const noexcept {
    return topics_;
  }

  /// With `awaits_replicas` the outcome is unknown while the high watermark stands still.
  produce_answer produce(const cluster::mirror::source_partition& to, const batch_bytes& batch,
                         bool is_link, bool awaits_replicas);
  /// A broker applies a change of ACLs late, but before it leads a further partition.
  void change_acls(std::span<const wire::acl> added, std::span<const wire::acl> removed);
  [[nodiscard]] const std::set<wire::acl>& acls_at(std::int32_t broker) const;
  /// The link cannot reach the source until this time. Its other clients can.
  void disconnect(std::int64_t until_ms);
  [[nodiscard]] bool is_away() const noexcept { return world_.now_ms < away_until_ms_; }
  [[nodiscard]] bool is_slow() const noexcept { return world_.now_ms < slow_until_ms_; }

  /// Replicates, and draws the faults of one tick. Records are lost only with `may_lose`.
  void tick(bool may_lose);

  std::map<std::string, source_group> groups;
  std::uint64_t fences_lifted = 0;
  bool link_passes_fence = false; ///< The link's user is a super user.

 private:
  void elect(source_log& log);
  void harm(source_log& log, bool may_lose);

  environment& world_;
  std::deque<source_topic_model> all_;
  std::map<std::string, source_topic_model*> topics_;
  source_topic_model* main_ = nullptr;
  std::set<wire::acl> acls_;
  std::array<std::set<wire::acl>, 2> broker_acls_;
  std::array<std::int64_t, 2> acls_due_ms_{};
  std::int64_t away_until_ms_ = 0;
  std::int64_t slow_until_ms_ = 0;
  int deletions_left_ = 12; // A row keeps only its newest gaps.
};

} // namespace lance::sim::mirror
