// A node of the simulated cluster that runs the server's own shard on a simulated disk. The class
// plays the shard's connections, and shows each of its logs to a real_member.
#pragma once

#include <functional>
#include <map>
#include <memory>

#include "tests/sim/node/shard_process.hpp"
#include "tests/sim/sim_member.hpp"

namespace lance::sim {

class real_member;

class real_node final : public machine {
 public:
  static constexpr std::uint64_t payload_bytes_max = 16 * KiB;

  struct hooks {
    /// The shard has written this message to a connection.
    std::function<void(letter)> send;
    /// A leader proposes a log start to `__meta`.
    std::function<void(log_id, batch_number)> propose_start;
  };

  real_node(scenario& in, node_id self, random_stream& shape, hooks how);

  /// The member outlives each process.
  void add(log_id log, real_member& member) { members_[log] = &member; }

  /// Starts a process without logs. It has died if the disk is dead on return. A node that runs
  /// `alone` has no port for other nodes.
  void start(bool alone);
  /// Ends the process at once.
  void stop();
  /// Asks for an orderly end, and returns whether all logs are closed.
  [[nodiscard]] bool close();
  /// The history calls this after each event.
  void poll();

  /// `formats` is the newest format level that both nodes read.
  void connect(node_id peer, std::uint32_t formats);
  void disconnect(node_id peer);
  void receive(const letter& what);

  /// Returns the bytes that the write-ahead log has written in this process.
  [[nodiscard]] std::uint64_t wal_bytes() const noexcept;

  std::unique_ptr<shard_process> process; ///< Null while the node is down.

 private:
  struct link {
    std::uint64_t number = 0;
    mailbox broker;
    caf::behavior handlers;
  };

  [[nodiscard]] shard_process::neighbors neighbors();
  void count_wal_faults();

  hooks how_;
  std::map<log_id, real_member*> members_;
  std::map<std::pair<node_id, wire::peer_lane>, link> links_;
  std::uint64_t last_link_ = 0;
  bool had_turn_ = false; // The shard writes to its connections only in a turn.
  bool is_closing_ = false;
  bool is_closed_ = false;
};

} // namespace lance::sim
