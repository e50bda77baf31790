// Members of consumer groups that speak Kafka's consumer protocol (KIP-848). Their partitions are
// assigned by group_coordinator, as those of LWP's members, and both may share a group. The table
// knows such a member by its instance id, else by its member id. Between nodes topics have the ids
// of a cluster without a name (actors/messages/topic_ids).
//
// Pure functions, any thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/groups/topic_pattern.hpp"
#include "actors/messages/topic_directory.hpp"
#include "cluster/groups/group_table.hpp"
#include "cluster/groups/held_partitions.hpp"
#include "wire/group_commands.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::actors {

/// As Kafka's clients have it (max.poll.interval.ms).
inline constexpr std::uint32_t usual_rebalance_timeout_ms = 5 * 60 * 1'000;

/// What its coordinator knows of a member beside the group's row.
struct consumer_member {
  std::optional<std::string> instance{};
  std::string client{};
  std::string host{};
  std::vector<std::string> names{}; ///< of its topics, ascending; some may not exist yet
  cluster::member_number number{};  ///< as which it joined last; nobody: none of its topics exists
  std::uint64_t heard_ns = 0;
  std::uint32_t rebalance_timeout_ms = 0; ///< within which it stops reading what it loses
  std::uint64_t release_by_ns = 0;        ///< 0: it loses nothing
  bool restarts = false;                  ///< a static member that said so
  bool stops = false; ///< none of its topics exists any more, and it still reads some
  /// The member joined at another coordinator, and is asked so many more times to repeat what it
  /// subscribed to there.
  std::uint8_t subscription_requests = 0;
  bool report_due = false;   ///< The next heartbeat has to say which partitions the member reads.
  bool awaits_seat = false;  ///< its subscription enters the row with the next batch
  bool seat_refused = false; ///< that failed, and its next heartbeat gets the reason
  std::uint32_t epoch = 0;   ///< of the last response
  std::shared_ptr<topic_pattern> pattern{}; ///< shared with the members that have the same one
  std::vector<topic_id> matches{};          ///< those of the pattern that it may describe
  std::uint64_t matches_version = 0;        ///< as topic_pattern::version(); 0: not known yet
  std::uint64_t matched_ns = 0;
  cluster::held_partitions held{{}};
};
using consumer_members = std::map<std::string, consumer_member, std::less<>>; ///< by member id

/// Returns the existing topics that the member names or its pattern matches, ascending.
[[nodiscard]] std::vector<topic_id> topics_of(const consumer_member& member,
                                              const topic_directory& topics);
/// These estimate what the group's row does not count (cluster/groups/group_sizes.hpp).
[[nodiscard]] std::size_t memory_of_names(const std::vector<std::string>& names) noexcept;
[[nodiscard]] std::size_t memory_of(const consumer_member& member) noexcept;

[[nodiscard]] bool speaks_consumer_protocol(const wire::classic_group_request& asked) noexcept;

/// By which the group's row knows a member id: group_member::process.
[[nodiscard]] std::uint64_t process_of(std::string_view member_id) noexcept;
/// Null: it is not in the row.
[[nodiscard]] const cluster::group_member* find_consumer(const cluster::group_row& row,
                                                         std::string_view member_id) noexcept;

/// The same two for a classic member of a mixed group. No request of the other protocol finds it.
[[nodiscard]] std::uint64_t classic_process_of(std::string_view member_id) noexcept;
[[nodiscard]] const cluster::group_member* find_classic(const cluster::group_row& row,
                                                        std::string_view member_id) noexcept;

/// No assignor asked for: the group's own. Errors: unsupported.
[[nodiscard]] result<std::optional<cluster::assignment_strategy>>
strategy_of(const std::optional<std::string_view>& assignor) noexcept;

[[nodiscard]] std::vector<cluster::topic_partition>
partitions_of(const wire::kafka::consumer_group_heartbeat_request& told);

/// Responses to ConsumerGroupHeartbeat.
struct consumer_status {
  std::string_view member_id{};
  std::int32_t epoch = 0;
  std::uint32_t heartbeat_ms = 0;
  std::optional<std::vector<cluster::topic_partition>> assigned{}; ///< none: as before
};
[[nodiscard]] std::vector<std::byte> response_of(const consumer_status& status);
[[nodiscard]] std::vector<std::byte> refusal_of(wire::kafka::error_code why,
                                                std::string_view sentence);

/// The response to ConsumerGroupDescribe about one group. `known` is null where there is none.
[[nodiscard]] std::vector<std::byte>
describe_consumers(std::string_view group, const cluster::group_table::group_state* known,
                   const consumer_members& members, const cluster::classic_row& classic,
                   const topic_directory& topics, std::int16_t in_version);

} // namespace lance::actors
