// What the metadata actor and the coordinators of consumer groups say to each other.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/group_policy.hpp"
#include "config/listener.hpp"
#include "wire/frame.hpp"
#include "wire/move_throttles.hpp"
#include "wire/node_condition.hpp"
#include "wire/topic_settings.hpp"

namespace lance::actors {

/// The first message of the actor that coordinates groups.
struct coordinator_routes {
  std::vector<caf::actor> ingestion; ///< by shard
  std::vector<caf::actor> storage;   ///< by shard
  std::vector<caf::actor> networks;  ///< the forwarder is the last of them
  caf::actor metadata;
};

/// To metadata: a group is wanted, and there are no logs for groups yet.
struct groups_wanted {};

/// Metadata to the coordinator of groups, to networks and to the forwarder: how many logs groups
/// are spread over, and what holds for them. Again whenever any of it changes.
struct groups_placed {
  std::vector<batch_number> starts{}; ///< by log; batches below are gone, or are to go
  group_policy group{};               ///< `wanted` are the replicas of the first log
  std::size_t leaders = 1; ///< so many of `wanted`, from the front, take turns as preferred leaders
  std::string cluster{};   ///< The text has the cluster's uuid and its count of recoveries.
};

/// What a topic's settings say about the batches of Kafka's producers.
struct batch_rules {
  std::uint32_t bytes_max = wire::payload_bytes_max;
  bool needs_keys = false;
  wire::timestamp_rules timestamps{};
  friend bool operator==(const batch_rules&, const batch_rules&) = default;
};
struct topic_seen {
  topic_id id;
  std::string name;         ///< empty: it is gone
  std::vector<log_id> logs; ///< by partition
  batch_rules rules{};
  friend bool operator==(const topic_seen&, const topic_seen&) = default;
};
/// Metadata to the coordinator of groups and to networks, before the client that created or
/// deleted a topic gets its answer: topics as they are now.
struct topics_seen {
  bool all = false; ///< there are no others
  std::vector<topic_seen> list{};
  topic_id next{}; ///< topics below that were not told are gone
};

/// Metadata to networks: the nodes of the cluster as clients reach them, again whenever that
/// changes.
struct nodes_seen {
  struct node {
    node_id id;
    std::string address{}; ///< "host:port"; empty: clients reach it as they reached this one
    bool connected = true; ///< with this one, or with a node that passes on its leaders
    std::string rack{};
    bool reports_leaders = true; ///< Its version tells other nodes which logs it leads.
    bool started = true;         ///< It says that its replicas have caught up since its start.
    bool lags = false;           ///< It has not caught up in the internal logs since it connected.
    bool session_ended = false;  ///< It has not been connected for a whole broker session.
    bool relayed = false;        ///< Only other nodes reach it.
    bool reached_by_peer =
        false; ///< It is not connected, but another node says that it reaches it.
    /// Its named listeners; none until it has sent its condition.
    std::optional<std::vector<wire::listener_address>> listeners{};

    /// Returns the node's address for the clients of a listener, or an empty text.
    [[nodiscard]] std::string_view address_on(std::string_view listener) const noexcept {
      if (!listeners || listeners->empty())
        return listener == config::default_listener_name ? std::string_view{address} : "";
      for (const auto& each : *listeners)
        if (each.name == listener)
          return each.address;
      return {};
    }
    friend bool operator==(const node&, const node&) = default;
  };
  std::string cluster; ///< its id, as hello_reply::cluster; empty: there is none yet
  std::vector<node> list{};
  wire::throttle_table throttles{};
  [[nodiscard]] const node* find(node_id id) const noexcept {
    for (const auto& each : list)
      if (each.id == id)
        return &each;
    return nullptr;
  }
  [[nodiscard]] std::vector<node_id> relayed_nodes() const {
    std::vector<node_id> ids;
    for (const auto& each : list)
      if (each.relayed)
        ids.push_back(each.id);
    return ids;
  }
  friend bool operator==(const nodes_seen&, const nodes_seen&) = default;
};

/// The coordinator's timer, and its word to itself to read a log on.
struct coordinator_tick {};
struct read_groups_on {
  log_id log;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::coordinator_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::groups_wanted)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::groups_placed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::topics_seen)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::nodes_seen)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::coordinator_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::read_groups_on)
