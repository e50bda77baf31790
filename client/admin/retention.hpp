// The functions say what a topic holds, what its retention keeps, and what it would delete.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "client/admin/admin.hpp"

namespace lance::client {

/// Returns a text such as `7d, 1 GiB` or `everything`.
[[nodiscard]] std::string limit_text(const wire::topic_policy& policy);
/// Fails with not_authorized if an ACL hides the settings of the topic from the caller.
[[nodiscard]] outcome<> require_settings(const wire::topic_info& topic);
/// Returns a text such as `records are deleted after 7 days`.
[[nodiscard]] std::string retention_text(const wire::topic_policy& policy);

/// Returns the policy's max_age_secs for a duration. Only 0 means no limit, so fractions round up.
[[nodiscard]] constexpr std::uint64_t max_age_secs_of(std::uint64_t ns) noexcept {
  return ns / s_in_ns + (ns % s_in_ns != 0 ? 1 : 0);
}

[[nodiscard]] std::uint64_t stored_bytes(const wire::partition_info& partition) noexcept;
/// Returns the bytes of the records that a topic holds, or nothing if a partition is unreachable.
[[nodiscard]] std::optional<std::uint64_t> stored_bytes(const wire::topic_description& topic);

/// Counts record numbers, which markers and removed records take too.
[[nodiscard]] std::uint64_t stored_records(const wire::topic_description& topic) noexcept;

/// Asks the leaders what the policy in `topic` would delete in `in_secs` seconds. Returns nothing
/// if a partition does not answer in time. The call blocks.
[[nodiscard]] std::optional<wire::pending_deletion> estimate_deletion(admin& server,
                                                                      const wire::topic_info& topic,
                                                                      std::uint64_t in_secs,
                                                                      deadline until);
/// Does the same, and gives `kept` the first record that stays in each log.
[[nodiscard]] std::optional<wire::pending_deletion>
estimate_deletion(admin& server, const wire::topic_info& topic, std::uint64_t in_secs,
                  deadline until, std::map<log_id, record_number>& kept);

/// Returns the command that gives the members and settings of `changed` their values of `before`.
[[nodiscard]] std::string command_to_undo(const std::string& topic,
                                          const wire::topic_policy& before,
                                          const wire::topic_policy& changed,
                                          bool no_compact = false);

} // namespace lance::client
