// The tasks of a link reach its source through this interface. A Kafka client and the simulator's
// model implement it. No response is trusted: an implementation bounds each length, returns only
// what was requested, and turns everything else into the cause `bad_answer`.
//
// One thread owns a source. Calls block for a bounded time, and never retry a write.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/mirror/grant.hpp"
#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/uuid.hpp"
#include "wire/acl.hpp"
#include "wire/group_config.hpp"
#include "wire/mirror_rows.hpp"
#include "wire/topic_settings.hpp"

namespace lance::cluster::mirror {

template <class T = void>
using call_result = tl::expected<T, wire::mirror_error>;
/// The list has one result for each element of the request, in its order.
template <class T>
using call_results = std::vector<call_result<T>>;

struct source_leader {
  std::int32_t broker = -1; ///< The partition has no leader if the id is negative.
  std::int32_t epoch = -1;
};
struct source_topic {
  std::string name{};
  std::string uuid{};
  std::vector<source_leader> partitions{};
  wire::mirror_error error{}; ///< If it is set, the other fields may be empty.
};
struct source_catalog {
  std::string cluster{};
  std::vector<source_topic> topics{}; ///< Without unknown and internal topics.
  std::vector<std::int32_t> brokers{};
};

/// Requests for a partition go to the leader that the last catalog() of its topic returned.
struct source_partition {
  std::string topic{};
  std::uint32_t partition = 0;
};
struct source_offset {
  source_partition at{};
  std::int64_t offset = -1;
};
struct source_epoch {
  source_partition at{};
  std::int32_t epoch = -1;
};
struct source_epoch_end {
  /// The source's greatest leader epoch that is not above the requested one.
  std::int32_t epoch = -1;
  std::int64_t end = -1;
};
enum class source_position : std::uint8_t { start, watermark, stable, time };

struct source_aborted {
  std::int64_t producer = -1;
  std::int64_t first_offset = -1;
};
struct source_records {
  source_offset asked{};
  std::int16_t error = 0; ///< Kafka's error code.
  std::int64_t start = -1;
  std::int64_t stable = -1;
  std::int64_t watermark = -1;
  std::vector<source_aborted> aborted{};
  byte_view batches{}; ///< May end in a partial batch. Valid until the next finish_fetches().
};
struct source_fetch_limits {
  std::uint32_t wait_ms = 500;
  std::uint32_t bytes = 8 * 1024 * 1024;
  std::uint32_t partition_bytes = 1024 * 1024;
  bool committed = false;
};
struct source_fetched {
  std::int32_t broker = -1;
  wire::mirror_error error{};
  bool reconnected = false; ///< First response of a connection: check for truncation before use.
  std::uint32_t throttle_ms = 0;
  std::vector<source_records> partitions{};
};

struct source_produced {
  std::uint64_t cookie = 0;
  std::int16_t error = 0; ///< Kafka's error code; REQUEST_TIMED_OUT for an unknown outcome.
  std::int64_t offset = -1;
  std::int64_t append_time_ms = -1;
};

struct source_producer {
  std::int64_t producer = -1;
  std::int32_t last_sequence = -1;
  std::int64_t open_from = -1; ///< The producer's open transaction begins at this offset.
  std::int64_t last_write_ms = -1;
  bool has_markers = false; ///< The producer has ended a transaction in the partition.
};
struct source_transaction {
  std::string id{};
  std::string state{}; ///< Kafka's name, such as `Ongoing` or `CompleteCommit`.
  std::int64_t producer = -1;
  std::int16_t epoch = -1;
  std::int32_t timeout_ms = 0;
  std::vector<std::string> topics{};
};

/// Removes the transactional ids that are not to be described. The elements have only their `id`,
/// `state` and `producer`.
using transaction_filter = std::function<void(std::vector<source_transaction>&)>;

/// What the source decides for a resource without any ACL.
enum class default_access : std::uint8_t { unknown, denied, allowed };

class source_cluster {
 public:
  virtual ~source_cluster() = default;

  /// Sends Metadata for these topics, or for all if the list is empty. Creates no topic. Errors:
  /// other_cluster, if the cluster id differs from the link's.
  [[nodiscard]] virtual call_result<source_catalog>
  catalog(std::span<const std::string> topics) = 0;
  /// Returns the effective settings, which include the broker's defaults.
  [[nodiscard]] virtual call_results<wire::topic_settings>
  settings(std::span<const std::string> topics) = 0;
  /// Returns the bytes of one replica of each topic, with an estimate of its remote part.
  [[nodiscard]] virtual call_results<std::uint64_t> sizes(std::span<const std::string> topics) = 0;

  /// Sends ListOffsets. `time` gives the first offset at or after `time_ms`, or the high watermark.
  [[nodiscard]] virtual call_results<std::int64_t>
  offsets(std::span<const source_partition> partitions, source_position which,
          std::int64_t time_ms) = 0;
  /// Sends OffsetForLeaderEpoch. The current epoch ends at the leader's log end offset.
  [[nodiscard]] virtual call_results<source_epoch_end>
  epoch_ends(std::span<const source_epoch> epochs) = 0;

  /// Sends a Fetch to a broker that has none in flight. Does not wait, not even for a connection.
  /// The request carries the leader epochs and topic ids of the last catalog().
  virtual void start_fetch(std::int32_t broker, std::span<const source_offset> from,
                           const source_fetch_limits& limits) = 0;
  /// Returns the fetches that have ended. Waits for the first one at most `wait_ns`, or until
  /// wake().
  [[nodiscard]] virtual std::vector<source_fetched> finish_fetches(std::uint64_t wait_ns) = 0;

  /// Sends a batch with `acks=all`, and does not wait. The batches of a partition keep their order:
  /// when one fails with a connection error, all later ones that were started fail too.
  virtual void start_produce(std::uint64_t cookie, const source_partition& to,
                             std::vector<std::byte> batch) = 0;
  /// Waits as finish_fetches() does. Each batch that was started is returned once.
  [[nodiscard]] virtual std::vector<source_produced> finish_produces(std::uint64_t wait_ns) = 0;
  /// Ends the present or the next wait of finish_*(). Any thread may call this function.
  virtual void wake() noexcept = 0;

  /// Sends DescribeAcls to this broker, or to any broker for -1. Errors: no_fence, if the source
  /// has no authorizer.
  [[nodiscard]] virtual call_result<std::vector<wire::acl>> acls(const wire::acl_filter& filter,
                                                                 std::int32_t broker) = 0;
  /// Returns the ACLs and rules of a LANCE as they are stored, which acls() can only approximate.
  [[nodiscard]] virtual call_result<std::vector<grant>> grants() = 0;
  /// Returns how the LANCE treated tokens without groups at the last grants() that succeeded.
  [[nodiscard]] virtual std::optional<wire::missing_groups_policy> missing_groups() const {
    return std::nullopt;
  }
  [[nodiscard]] virtual default_access access_without_acls() = 0;
  [[nodiscard]] virtual call_result<> create_acls(std::span<const wire::acl> acls) = 0;
  [[nodiscard]] virtual call_result<> delete_acls(std::span<const wire::acl> acls) = 0;

  [[nodiscard]] virtual call_results<std::vector<source_producer>>
  producers(std::span<const source_partition> partitions) = 0;
  /// Lists the transactional ids that the credentials may see, and describes those that the filter
  /// keeps. Errors: old_format, from Kafka before 3.0.
  [[nodiscard]] virtual call_result<std::vector<source_transaction>>
  transactions(const transaction_filter& filter) = 0;
  /// Sends InitProducerId, which aborts the open transaction and fences its producer.
  [[nodiscard]] virtual call_result<> abort_transaction(const std::string& id) = 0;

  /// Lists the consumer groups of all brokers, and fails if one broker does not respond.
  [[nodiscard]] virtual call_result<std::vector<std::string>> groups() = 0;
  /// Counts each group's members, in the classic protocol or KIP-848's. An unknown group has none.
  [[nodiscard]] virtual call_results<std::uint32_t>
  members(std::span<const std::string> groups) = 0;
  /// Returns the committed offsets. With `stable`, a group with offsets in an open transaction
  /// fails.
  [[nodiscard]] virtual call_results<std::vector<wire::mirror_offset>>
  group_offsets(std::span<const std::string> groups, bool stable) = 0;
  /// Returns the settings that are set on each group. The list is empty if the source's version has
  /// no settings of groups.
  [[nodiscard]] virtual call_results<wire::group_config>
  group_configs(std::span<const std::string> /*groups*/) {
    return {};
  }
  /// Sends OffsetCommit. All offsets belong to one consumer group, which must have no members.
  [[nodiscard]] virtual call_result<> commit(std::span<const wire::mirror_offset> offsets) = 0;
};

/// Returns true if a cluster's id has the form of LANCE's. Kafka's ids have 22 characters.
[[nodiscard]] inline bool is_lance_cluster(std::string_view id) noexcept {
  return lance::uuid_of(id).has_value();
}

/// The fence of a topic denies `Write` to `User:*` from every host.
[[nodiscard]] inline wire::acl fence_of(const std::string& topic) {
  return {.resource = wire::acl_resource::topic,
          .name = topic,
          .principal = "User:*",
          .operation = wire::acl_operation::write,
          .permission = wire::acl_permission::deny};
}

} // namespace lance::cluster::mirror
