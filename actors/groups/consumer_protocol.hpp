// What Kafka's consumers tell each other through the coordinator: topics that a member wants, and
// partitions that it got. The server shows it to people and tools, and acts on it in mixed groups.
//
// Pure functions, any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace lance::actors {

/// Groups of this protocol type speak it.
inline constexpr std::string_view consumer_protocol_type = "consumer";

/// Partitions by topic.
using named_partitions = std::map<std::string, std::vector<std::uint32_t>>;

/// Nothing where the bytes are of something else. Newer versions have more behind what is read.
[[nodiscard]] std::vector<std::string> subscribed_topics(std::string_view metadata);
[[nodiscard]] named_partitions assigned_partitions(std::string_view assignment);

/// Returns the partitions that a cooperative member keeps reading while it joins. Returns nothing
/// if the bytes are no subscription.
[[nodiscard]] std::optional<named_partitions> owned_partitions(std::string_view metadata);
/// Returns whether the bytes hold anything but partitions.
[[nodiscard]] bool has_assignor_data(std::string_view assignment);

/// The same for tools that ask for a group whose members have other protocols.
[[nodiscard]] std::string subscription_of(const std::vector<std::string>& topics);
[[nodiscard]] std::string assignment_of(const named_partitions& partitions);

} // namespace lance::actors
