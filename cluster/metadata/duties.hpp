// Single steps of the duties that the leader of `__meta` has (leader_duties.hpp): nodes come into
// the table, and each log gets its replicas. An entry is planned from the tables and from what is
// connected now, so a new leader continues where the previous one stopped.
//
// Pure functions; any thread.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"

namespace lance::cluster {

// Nodes that are `away` get no log that has records: they would not catch up, and the Raft group
// would wait for them.

/// A node that greeted and is not in the table, or is there with other addresses. `seen`: nodes as
/// they describe themselves now; their state is not read.
[[nodiscard]] std::optional<topology_entry> node_to_keep(const topology& places,
                                                         std::span<const node_row> seen);

/// The next partition of the topic without a placement gets one. Fewer replicas than wanted are
/// better than a topic that accepts nothing. Nodes that are `away` are skipped as long as the
/// others suffice. Nothing: all have one, or no node takes replicas.
[[nodiscard]] std::optional<topology_entry> log_to_place(const topology& places, const topic& row,
                                                         std::span<const node_id> away = {});

/// The same for the next partitions without a placement, as many as are adjacent. `only`: the node
/// that gets them while the table has no nodes, because a single node has no address for others.
[[nodiscard]] std::vector<topology_entry> logs_to_place(const topology& places, const topic& row,
                                                        std::span<const node_id> away,
                                                        node_id only);

/// The next step for a node whose data is lost: it drains, its replicas move to other nodes or are
/// removed, and when no Raft group has it any more it leaves the table. Logs of which it had the
/// only replica stay placed on it, and are empty when it returns. Nothing: Raft groups are
/// changing, or the node has left.
[[nodiscard]] std::optional<topology_entry> node_to_give_up(const topology& places, node_id gone,
                                                            std::span<const node_id> away = {});

/// The same steps for many logs at once: takes up to `most` replicas from the node, which drains.
[[nodiscard]] std::vector<topology_entry> replicas_to_give_up(const topology& places, node_id gone,
                                                              std::size_t most,
                                                              std::span<const node_id> away = {});

/// A replica of a draining node moves to another node, or is removed where too few other nodes are
/// left for all replicas; at most `moves_max` at one time. Where nodes that are away would be
/// needed, it waits for them.
[[nodiscard]] std::optional<topology_entry> log_to_move(const topology& places,
                                                        std::span<const node_id> away = {});

/// A damaged replica is removed, so that it is rebuilt from the others. Only where each of them is
/// in `whole` and connected, because one of them may lack what the damaged one has; and where there
/// are two at least. As log_to_move(), few at one time.
[[nodiscard]] std::optional<topology_entry> copy_to_replace(const topology& places, log_id log,
                                                            node_id damaged,
                                                            std::span<const node_id> whole,
                                                            std::span<const node_id> away = {});

/// A log of the topic that has fewer replicas than it should and could, or more.
[[nodiscard]] std::optional<topology_entry> log_to_refill(const topology& places, const topic& row,
                                                          std::span<const node_id> away = {});

/// Gives up to `most` logs that are to be on every node the replicas that they lack, as after a
/// replaced disk in a cluster of three. There is no node to choose, so the entries are independent.
[[nodiscard]] std::vector<topology_entry> logs_to_spread(const metadata& topics,
                                                         const topology& places, std::size_t most,
                                                         std::span<const node_id> away = {});

/// Returns whether the leader of `__meta` is still to give this node replicas: the table does not
/// have its data directory yet, or a log lacks a replica that the node can take.
[[nodiscard]] bool replicas_are_due(const metadata& topics, const topology& places,
                                    const node_row& node);

/// Logs that move between nodes at one time: each is read and written as a whole. Those that wait
/// for a node that was disconnected meanwhile do not count.
inline constexpr std::size_t moves_max = 4;

/// Nodes that take replicas, but for those in `without`.
[[nodiscard]] std::size_t active_nodes(const topology& places,
                                       std::span<const node_id> without = {});

/// How many replicas a topic can have. A node that is the whole cluster serves before the table has
/// its own row: it takes one all the same.
[[nodiscard]] std::size_t replicas_possible(const topology& places);

} // namespace lance::cluster
