// The functions move the committed offsets of a consumer group in one topic, for `lnc group reset`
// and for the console. They block as the calls of admin do.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "client/admin/groups.hpp"
#include "client/consumer/consumer_options.hpp"

namespace lance::client {

struct reset_request {
  std::string topic{};
  std::vector<std::uint32_t> partitions{}; ///< An empty list means all partitions.
  start_position to{};
  /// A shift replaces `to`: it adds to the number of each committed record, within the partition.
  std::optional<std::int64_t> shift{};
};

struct offset_move {
  wire::group_partition_info from{};
  wire::group_offset to{};
};

struct reset_plan {
  std::vector<offset_move> moves{};
  std::vector<std::string> notices{}; ///< Each notice says why a position is not the requested one.

  /// Return how many record numbers the moves pass forward, and backward.
  [[nodiscard]] std::uint64_t skipped_records() const noexcept;
  [[nodiscard]] std::uint64_t repeated_records() const noexcept;
};

/// Returns whether the group's last commit came from a Kafka client.
[[nodiscard]] bool counts_records(const wire::group_description& group);

/// Finds the new offsets, and changes nothing. A group that does not exist needs only its name.
[[nodiscard]] outcome<reset_plan> plan_reset(const connection_options& options,
                                             const wire::group_description& group,
                                             const reset_request& wanted);

/// Commits the moves. Many moves take several requests, so `made` counts those that are committed.
[[nodiscard]] outcome<> commit_moves(groups& coordinator, const std::string& group,
                                     std::span<const offset_move> moves, std::size_t& made);

/// Returns the members because of which the coordinator would refuse the moves.
[[nodiscard]] std::vector<std::string> blocking_members(const wire::group_description& group,
                                                        std::span<const offset_move> moves);
/// Says what the protocol of a group with such members allows.
[[nodiscard]] std::string running_group_text(const wire::group_description& group);

/// Returns the options of a consumer that fetches one batch at a time and never waits for records.
[[nodiscard]] consumer_options one_batch_options(const connection_options& connection);

} // namespace lance::client
