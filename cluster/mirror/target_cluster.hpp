// The tasks of a link reach their own cluster through this interface. One implementation connects
// to the local node, and the other uses the simulator's nodes.
//
// One thread owns a target. Calls block for a bounded time. A call that fails may have taken
// effect.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "cluster/mirror/mirror_frames.hpp"
#include "cluster/mirror/mirrors.hpp"
#include "cluster/mirror/source_cluster.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::cluster::mirror {

struct mirrored_topic {
  topic_id id{};
  std::vector<log_id> logs{};      ///< Indexed by partition.
  wire::topic_settings settings{}; ///< The settings that were last copied from the source.
  std::uint32_t replicas = 1;
  std::vector<std::string> kept_groups{}; ///< The groups of `--keep-for`.
  wire::retention limits{};               ///< An own topic's may differ from `settings`.
};

/// An immutable snapshot of the metadata that one node has applied. It may be stale.
struct mirror_tables {
  mirrors table{};
  /// The map has each topic that exists and has a row.
  std::map<std::string, mirrored_topic, std::less<>> topics{};
  bool has_bucket = false;                 ///< This node has the section `[remote]`.
  std::uint32_t formats = 0;               ///< Format level of the cluster.
  std::map<topic_id, std::string> names{}; ///< The keys of `topics`, by the topics' ids.

  [[nodiscard]] const wire::mirror_topic* row_of(topic_id id) const noexcept {
    const auto found = names.find(id);
    return found == names.end() ? nullptr : table.find_topic(found->second);
  }
};

struct target_appended {
  log_id log{};
  std::int64_t end = 0; ///< The frames of one append() end here.
  result<> outcome{};   ///< Success means committed. After an error the log's end is unknown.
};

/// A batch of a local log. The range from `from` to below `end` includes a gap before the batch.
struct target_batch {
  std::int64_t from = 0;
  std::int64_t end = 0;
  bool aborted = false;
  bool record_batch = true; ///< False if `bytes` was converted from LWP's records.
  /// The record batch, with its base offset set. A copied batch has the source's leader epoch.
  std::vector<std::byte> bytes{};
  std::int64_t appended_ms = 0; ///< Time of the local append, or 0 if it is unknown.
};
struct target_place {
  log_id log{};
  std::int64_t offset = 0;
};
struct target_extent {
  std::int64_t start = 0;
  std::int64_t stable = 0;
  std::int64_t end = 0;
};

class target_cluster {
 public:
  virtual ~target_cluster() = default;

  [[nodiscard]] virtual node_id self() const noexcept = 0;
  [[nodiscard]] virtual std::uint64_t steady_ns() const noexcept = 0;
  [[nodiscard]] virtual std::int64_t wall_ms() const noexcept = 0;
  /// Does not block. The pointer stays the same until the tables change.
  [[nodiscard]] virtual std::shared_ptr<const mirror_tables> tables() = 0;
  /// Returns the mirrored logs that this node believes to lead, ascending. Does not block.
  [[nodiscard]] virtual std::vector<log_id> led_logs() = 0;
  /// Returns true while this node's disk is at `disk.warn`.
  [[nodiscard]] virtual bool disk_is_short() = 0;

  /// Sends UpdateMirror, in several requests if it is large.
  [[nodiscard]] virtual call_result<wire::mirror_updated>
  update(const wire::mirror_update& changes) = 0;
  [[nodiscard]] virtual call_result<> report(const wire::mirror_report& report) = 0;
  /// Returns what the leader of `__meta` knows of the topics and each of their partitions. The
  /// topics ascend, and those without a row are left out.
  [[nodiscard]] virtual call_result<std::vector<wire::mirror_topic_status>>
  statuses(std::span<const std::string> topics) = 0;
  [[nodiscard]] call_result<std::vector<wire::mirror_progress>> progress(const std::string& topic) {
    return statuses({&topic, 1}).map([](const std::vector<wire::mirror_topic_status>& found) {
      return found.empty() ? std::vector<wire::mirror_progress>{} : found.front().partitions;
    });
  }
  /// Lists all topics of this cluster, also those that are not mirrored.
  [[nodiscard]] virtual call_result<std::vector<std::string>> topic_names() = 0;

  /// Pipelines the requests, and returns their responses in order.
  [[nodiscard]] virtual std::vector<result<wire::mirror_log_state>>
  ask_logs(std::span<const wire::mirror_log_request> requests) = 0;
  /// Sends or buffers the frames, and does not wait for their commit.
  virtual void append(log_id log, std::span<const mirror_frame> frames) = 0;
  /// Returns one element for each append() that has ended, in the order of each log. Waits for the
  /// first one at most `wait_ns`.
  [[nodiscard]] virtual std::vector<target_appended> appended(std::uint64_t wait_ns) = 0;
  [[nodiscard]] virtual std::vector<result<target_extent>>
  extents(std::span<const log_id> logs) = 0;
  /// Reads about `bytes` from the batch that contains `offset`, with markers and aborted batches.
  /// With `stable` the read ends at the last stable offset, and only then `aborted` is set.
  [[nodiscard]] virtual call_result<std::vector<target_batch>>
  read(log_id log, std::int64_t offset, std::uint32_t bytes, bool stable) = 0;
  /// Returns for each position at least the header of the first batch of an uncommitted read(). The
  /// real target reads many logs in one request, and keeps only these headers.
  [[nodiscard]] virtual call_results<std::vector<target_batch>>
  read_heads(std::span<const target_place> places) {
    call_results<std::vector<target_batch>> all;
    all.reserve(places.size());
    for (const auto& each : places)
      all.push_back(read(each.log, each.offset, 1, false));
    return all;
  }

  /// Sends each change to its group's coordinator, asks all coordinators for the groups whose
  /// clients wait here, and merges the responses.
  [[nodiscard]] virtual call_result<wire::mirror_groups_state>
  change_groups(const std::string& link, std::span<const wire::mirror_group_change> changes) = 0;
  /// Returns the offsets of all groups in this topic.
  [[nodiscard]] virtual call_result<std::vector<wire::mirror_offset>>
  group_offsets(const std::string& topic) = 0;
  /// Returns the offsets of all groups in several topics, which ascend. A real target reads each
  /// group only once.
  [[nodiscard]] virtual call_result<std::vector<wire::mirror_offset>>
  group_offsets_in(std::span<const std::string> topics) {
    std::vector<wire::mirror_offset> all;
    for (const auto& topic : topics) {
      auto some = group_offsets(topic);
      if (!some)
        return some;
      all.insert(all.end(), some->begin(), some->end());
    }
    return all;
  }
  /// Returns the offsets of these groups only, which ascend too. A real target reads no other
  /// group.
  [[nodiscard]] virtual call_result<std::vector<wire::mirror_offset>>
  offsets_of_groups(std::span<const std::string> groups, std::span<const std::string> topics) {
    auto all = group_offsets_in(topics);
    if (all)
      std::erase_if(
          *all, [&](const auto& each) { return !std::ranges::binary_search(groups, each.group); });
    return all;
  }
  /// Returns the settings that are set on each group. This call and the next one need format
  /// level 6.
  [[nodiscard]] virtual call_results<wire::group_config>
  group_configs(std::span<const std::string> groups) {
    return call_results<wire::group_config>(groups.size());
  }
  /// Replaces all settings of a group.
  [[nodiscard]] virtual call_result<> set_group_config(const std::string& /*group*/,
                                                       const wire::group_config& /*config*/) {
    return tl::unexpected{wire::mirror_error{wire::mirror_cause::local_failure,
                                             "this target stores no settings of groups"}};
  }
  /// Imports transactional ids, shortening long ones, and returns when all are stored.
  [[nodiscard]] virtual call_result<>
  import_transactions(std::span<const wire::imported_transaction> transactions) = 0;

  /// Returns the stored ACLs and rules.
  [[nodiscard]] virtual call_result<std::vector<grant>> grants() = 0;
  /// Offers the source's choice to this cluster: see security::plan_missing_groups().
  [[nodiscard]] virtual call_result<> adopt_missing_groups(const wire::missing_groups_policy&) {
    return {};
  }
  /// Adds and removes grants. Meanwhile no client gains a permission that it has neither before nor
  /// after the change.
  [[nodiscard]] virtual call_result<> change_grants(std::span<const grant> added,
                                                    std::span<const grant> removed) = 0;
};

} // namespace lance::cluster::mirror
