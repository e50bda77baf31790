// A leader sends a consumer of another rack to a follower in that rack (KIP-392), with the field
// preferred_read_replica of a Fetch response.
//
// The class is plain, and belongs to one connection. Times are steady.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>

#include "actors/net/protocol.hpp"

namespace lance::actors::kafka {

/// Returns whether this node has a rack, and `rack` names it.
[[nodiscard]] bool is_own_rack(const node_view& view, std::string_view rack);

/// Returns the time for which a fetch from this rack may wait. The partitions of a consumer in a
/// node's rack move between nodes, and a client adds a partition only to its next fetch. franz-go
/// asks for 5 s, so an idle partition would hold back one that has just lost its follower.
[[nodiscard]] std::int32_t wait_ms_in_rack(const node_view& view, std::string_view rack,
                                           std::int32_t wanted_ms);

/// Returns a follower in the rack that can serve a log which this node leads: the follower is in
/// sync, stays a replica, and has an address for clients.
[[nodiscard]] std::optional<node_id> find_read_replica(const node_view& view, log_id log,
                                                       std::string_view rack);

/// A consumer that comes back without progress has not been served by its follower: it cannot
/// reach that node, ignores the field, or has a position that only the leader may call out of
/// range. The leader then serves it for a while, and for longer after each further failure.
class read_redirects {
 public:
  /// The partitions that stay with the leader are looked at again after this time.
  static constexpr std::uint64_t look_ns = 1 * s_in_ns;
  /// A client gives up an unreachable broker within this time. A client that its follower serves
  /// returns later, after five minutes by default.
  static constexpr std::uint64_t return_ns = 60 * s_in_ns;
  static constexpr std::uint64_t first_stay_ns = 2 * s_in_ns;
  static constexpr std::uint64_t longest_stay_ns = 128 * s_in_ns;

  /// Returns whether the partitions of a fetch are to be looked at.
  [[nodiscard]] bool begin_look(bool has_new_partitions, std::uint64_t now_ns);
  /// Returns true, and notes it, if the consumer is sent to its follower now.
  [[nodiscard]] bool try_redirect(log_id log, std::int64_t offset, std::uint64_t now_ns);

 private:
  struct redirect {
    std::int64_t offset = 0;
    std::uint64_t at_ns = 0;   ///< The consumer was sent away, or came back, at this time.
    std::uint64_t stay_ns = 0; ///< The consumer's last stay with the leader had this length.
    bool stays = false;
  };

  std::map<log_id, redirect> redirects_; ///< The logs that this node leads bound the map.
  std::uint64_t next_look_ns_ = 0;
};

} // namespace lance::actors::kafka
