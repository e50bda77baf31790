// Connects the shards of simulated nodes. It decodes the frames that a shard writes, and delays,
// drops, repeats and reorders their messages. A message is lost when its connection ends.
#pragma once

#include <list>
#include <map>

#include "tests/sim/node/shard_process.hpp"

namespace lance::sim {

/// Takes the bytes that the write would put on a connection.
[[nodiscard]] std::vector<std::byte> frames_of(actors::peer_write& what);
[[nodiscard]] std::vector<actors::peer_message> messages_in(byte_view frames, node_id from,
                                                            node_id to);

class peer_network {
 public:
  /// Sees each message before it is delivered, and may alter it.
  using message_tap = std::function<void(actors::peer_message&)>;

  peer_network(scenario& world, message_tap tap) : world_(world), tap_(std::move(tap)) {}

  void attach(machine& node, shard_process& process);
  void detach(node_id node);
  /// The node's messages are lost at once, and its connections end with the next reconnect().
  void isolate(node_id node, std::uint64_t duration_ns);
  /// Ends the connections of isolated nodes, and makes all others.
  void reconnect();
  /// Sends what the shards have written. The owner calls this after each event.
  void poll();

 private:
  struct endpoint {
    machine* node = nullptr;
    shard_process* process = nullptr; // Null while the node is down.
    std::uint64_t isolated_until_ns = 0;
  };
  /// One lane of a connection, in one direction.
  struct link {
    endpoint* from = nullptr;
    endpoint* to = nullptr;
    wire::peer_lane lane{};
    std::uint64_t number = 0;
    std::uint64_t last_arrival_ns = 0;
    mailbox broker;
    caf::behavior handlers;
    std::optional<mortal_timers> in_flight;
  };

  [[nodiscard]] bool is_reachable(const endpoint& which) const noexcept;
  void connect(endpoint& from, endpoint& to, wire::peer_lane lane);
  void write(link& over, actors::peer_write& what);
  void send(link& over, actors::peer_message message);

  scenario& world_;
  message_tap tap_;
  std::map<node_id, endpoint> endpoints_;
  std::list<link> links_;
  std::uint64_t last_link_ = 0;
};

} // namespace lance::sim
