// Which nodes this one talks to, and whether somebody who greets us is who it says: the rules of
// wire/protocol.md, "Between nodes". Knows the configuration, the cluster's table and what was
// seen.
//
// Plain; one owner. Bounded by the cluster's nodes.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cluster/metadata/topology.hpp"
#include "wire/peer.hpp"

namespace lance::actors {

struct configured_peer {
  node_id id;
  std::string address; ///< host:port; the host is looked up anew whenever it is dialled
};

/// The host of host:port, without the brackets of an IPv6 address.
[[nodiscard]] std::string host_of(const std::string& address);

/// Whose certificate a connection showed.
enum class peer_certificate : std::uint8_t {
  none_asked, ///< the connection is not encrypted
  right,      ///< it bears the name of the node's host
  wrong,      ///< there is none, or it does not
};

struct peer_greeting {
  wire::peer_hello hello;
  peer_certificate certificate = peer_certificate::none_asked;
  std::optional<node_id> dialled; ///< whom we meant to reach; nothing: it dialled us
};

struct peer_judgement {
  std::optional<wire::peer_refusal> refusal; ///< nothing: welcome
  std::uint8_t version = 0;                  ///< spoken from here on
  /// The node as the table does not have it, or has it otherwise: metadata is to hear.
  std::optional<cluster::node_row> seen{};
};

class peer_book {
 public:
  /// `own.cluster` is taken from the table.
  peer_book(wire::peer_hello own, std::vector<configured_peer> configured);

  /// `removed`: not nodes of this cluster any more, though they may be configured. `formats`: those
  /// that the cluster's nodes write.
  void set_table(const wire::uuid& cluster, const std::vector<cluster::node_row>& nodes,
                 const std::vector<node_id>& removed = {},
                 std::uint32_t formats = runtime::oldest_formats);

  /// Notes who was let in.
  [[nodiscard]] peer_judgement judge(const peer_greeting& greeting);
  /// Whether what a peer said when it greeted us still agrees with the table.
  [[nodiscard]] std::optional<wire::peer_refusal> objection(const wire::peer_hello& hello) const;

  /// What we say of ourselves on this connection.
  [[nodiscard]] wire::peer_hello own(wire::peer_lane lane,
                                     std::uint8_t pair = wire::main_pair) const;
  /// Returns how many pairs for shards lead to the node that greeted so.
  [[nodiscard]] std::uint8_t shard_pairs(const wire::peer_hello& hello) const noexcept {
    return wire::shard_pairs(own_.features, hello.features);
  }
  /// Where a node is: as configured, else as the table has it; empty: nobody knows.
  [[nodiscard]] std::string address_of(node_id node) const;
  /// The nodes that this one dials. Of two with one address only the one that answers there:
  /// dialling the other one would cut its connection.
  [[nodiscard]] std::vector<node_id> dialled() const;
  /// Those that dial this one.
  [[nodiscard]] std::vector<node_id> awaited() const;
  /// Hosts by node, to compare certificates with. Shared with connections that outlive a change.
  [[nodiscard]] std::shared_ptr<const std::map<node_id, std::string>> hosts() const {
    return hosts_;
  }

 private:
  struct start {
    wire::uuid identity{};
    std::uint64_t incarnation = 0;
  };

  [[nodiscard]] const std::string* configured(node_id node) const;
  [[nodiscard]] bool replaced(node_id node) const;
  void find_hosts();

  wire::peer_hello own_;
  std::map<node_id, std::string> configured_;
  std::set<node_id> removed_; ///< of those
  std::map<node_id, cluster::node_row> table_;
  std::uint32_t formats_ = runtime::oldest_formats;
  std::map<node_id, start> started_;         // the newest start of each that was let in
  std::map<std::string, node_id> answering_; // by address, of those that this one has dialled
  std::shared_ptr<const std::map<node_id, std::string>> hosts_;
};

} // namespace lance::actors
