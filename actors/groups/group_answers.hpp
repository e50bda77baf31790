// The table of consumer groups in the words of the wire. Pure functions, any thread.
#pragma once

#include <string>
#include <vector>

#include "actors/messages/topic_directory.hpp"
#include "cluster/groups/classic_group.hpp"
#include "cluster/groups/group_table.hpp"
#include "wire/group_commands.hpp"

namespace lance::actors {

/// Returns the heartbeat interval for a member of Kafka's consumer protocol. librdkafka takes it as
/// the timeout of its heartbeats too, drops the connection after it, and never repeats an
/// OffsetFetch that fails so while its assignment grows. A member that waits for partitions
/// therefore keeps the usual interval. `is_matching`: it has no partitions, and its heartbeats
/// advance its pattern.
[[nodiscard]] std::uint32_t consumer_heartbeat_ms(bool is_matching, std::uint32_t configured_ms,
                                                  std::uint32_t session_timeout_ms) noexcept;
/// What a member is told. Partitions whose log nobody here has heard of yet are left out: it hears
/// of them with a later heartbeat.
[[nodiscard]] wire::group_status status_of(const cluster::group_table::group_state& group,
                                           cluster::member_number member,
                                           const cluster::heartbeat_reply& status,
                                           const topic_directory& topics,
                                           std::uint32_t heartbeat_ms);
/// `led`: the core of a classic group; null where it has none, because it has no members.
[[nodiscard]] wire::group_summary summary_of(const cluster::group_table::group_state& group,
                                             const cluster::classic_group* led);
/// A topic in which a group has offsets may have partitions with neither an offset nor a member.
enum class unread_partitions : std::uint8_t { listed, left_out };
/// Without coordinator and recent rebalances, which are not in the table.
[[nodiscard]] wire::group_description description_of(const cluster::group_table::group_state& group,
                                                     const cluster::classic_group* led,
                                                     const topic_directory& topics,
                                                     unread_partitions unread);
/// Returns the topics in which the group has offsets, ascending.
[[nodiscard]] std::vector<topic_id>
committed_topics(const cluster::group_table::group_state& group);
/// As the table has them.
[[nodiscard]] std::vector<cluster::partition_offset>
offsets_of(const std::vector<wire::group_offset>& told);
/// Does the same for the commit of a Kafka client, whose offsets may be unplaced.
[[nodiscard]] std::vector<cluster::partition_offset>
offsets_of(const wire::commit_classic_group_request& commit);
[[nodiscard]] std::string no_such_group(std::string_view name);

} // namespace lance::actors
