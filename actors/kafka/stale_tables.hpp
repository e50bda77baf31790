// What Kafka's requests get from a node whose tables are not current. Such a node goes on serving
// the partitions that it knows, but it never says that a topic does not exist.
//
// The functions are pure, so any thread may call them.
#pragma once

#include <cstdint>

#include "actors/net/protocol.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::actors::kafka {

/// A request waits for the tables this long at most. A start or an election takes less.
inline constexpr std::uint64_t tables_wait_ns = 3 * s_in_ns;

enum class tables_verdict : std::uint8_t {
  answer,
  /// The tables are likely to be current soon. After the wait the request is answered as it is.
  wait,
  /// The response has no way to say "not known". After the wait the connection is closed, and the
  /// client asks another broker, as it does while a broker of Kafka starts.
  wait_or_close,
};
[[nodiscard]] tables_verdict judge_by_tables(const node_view& view,
                                             const wire::kafka::request_head& head, byte_view body,
                                             std::uint64_t now_ns);

/// Returns true for a request that changes the metadata, if the tables are not current. It would
/// wait for the controller anyway, whose tables may have revoked the client's right.
[[nodiscard]] bool is_change_by_stale_tables(const node_view& view,
                                             const wire::kafka::request_head& head);

/// Returns true if the response might lack leaders only because a flapping link has just ended.
[[nodiscard]] bool waits_for_link(const node_view& view, const wire::kafka::request_head& head);

/// Returns the error for a topic or partition that this node's tables lack: `missing` if they are
/// current, else `retry`, which is a code that clients of this request retry.
[[nodiscard]] constexpr wire::kafka::error_code code_of_missing(
    tables_status tables,
    wire::kafka::error_code retry = wire::kafka::error_code::not_leader_or_follower,
    wire::kafka::error_code missing = wire::kafka::error_code::unknown_topic_or_partition) {
  return tables == tables_status::current ? missing : retry;
}

} // namespace lance::actors::kafka
