// The nodes of a cluster and where the replicas of its logs are, as a replicated table: entries of
// `__meta` go in, the table comes out. Planned, made safe and applied as topics are (metadata.hpp).
//
// What is placed is what is wanted: the members of a log's group follow it, one change at a time.
// The first replica is the one that should lead.
//
// Not thread-safe: one owner. Fields of the entries are in cluster/entries.md.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "cluster/entries/entry.hpp"
#include "cluster/metadata/placement.hpp"
#include "cluster/raft/membership.hpp"
#include "runtime/bytes.hpp"
#include "runtime/format_range.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "runtime/uuid.hpp"
#include "wire/layout.hpp"
#include "wire/move_throttles.hpp"

namespace lance::cluster {

/// A broker talks to each of the others over two connections, and an election asks them all.
inline constexpr std::size_t nodes_max = 256;
/// As many as topics: each is a group of its own on every node it is placed on.
inline constexpr std::size_t placements_max = 200'000;
inline constexpr std::size_t address_bytes_max = 255; ///< a DNS name and a port
inline constexpr std::size_t rack_bytes_max = 64;
/// Logs that are not partition 0 of a topic have numbers from here on...
inline constexpr std::uint32_t first_partition_log = 0x8000'0000;
/// ...and below this; the rest is the internal logs'.
inline constexpr std::uint32_t internal_logs = 0xffff'0000;

using node_uuid = std::array<std::byte, 16>;

enum class node_state : std::uint8_t {
  active = 0,
  draining = 1, ///< gets no new replicas, leads nothing, and gives away what it has
};

struct node_row {
  node_id id;
  /// Of its data directory: a wiped one is another node. Nil: it was named, and not seen yet.
  node_uuid uuid{};
  node_state state = node_state::active;
  std::string peer;   ///< address for other nodes
  std::string client; ///< address for clients
  std::string rack;   ///< may be empty
  static void layout(auto& self, auto& io) {
    io(self.id);
    io(self.state, wire::up_to(node_state::draining));
    io.all(self.uuid, self.peer, self.client);
    io(self.rack, {.bytes_max = rack_bytes_max});
  }
  friend bool operator==(const node_row&, const node_row&) = default;
};

/// Whether it gets replicas: nobody knows whether one that was only named will ever come.
[[nodiscard]] inline bool takes_logs(const node_row& row) noexcept {
  return row.state == node_state::active && !is_nil(row.uuid);
}

struct log_placement {
  log_id log;
  topic_id topic;
  std::uint32_t partition = 0;
  std::vector<node_id> replicas; ///< the preferred leader first; nobody twice
  batch_number start{1};         ///< batches below are gone, or are to go, everywhere
  /// Whom a copy takes for the log's members as long as no batch says otherwise: whom it was made
  /// for, or who had it when one of those got it again.
  std::vector<node_id> created;
  /// Nodes that had a replica and keep it until the group has gone on without them.
  std::vector<node_id> leaving;
  /// Those of them whose copies are lost for good, as an operator said: the group goes on without
  /// their votes.
  std::vector<node_id> lost{};
  /// The partition's own replication factor, or 0: see replication_factor.hpp.
  std::uint8_t factor = 0;
  /// The replicas before an unfinished change of the factor, to which a cancellation returns.
  std::vector<node_id> previous{};

  /// Replicas that there are, wanted or not, and those whose votes still count.
  [[nodiscard]] bool on(node_id node) const noexcept {
    return std::ranges::find(replicas, node) != replicas.end() ||
           std::ranges::find(leaving, node) != leaving.end();
  }
  /// Whether the node is to have its copy open.
  [[nodiscard]] bool open_on(node_id node) const noexcept {
    return on(node) && std::ranges::find(lost, node) == lost.end();
  }
  /// What its members are to be told.
  [[nodiscard]] group_losses losses() const;
  static void layout(auto& self, auto& io) {
    io.all(self.log, self.topic, self.partition);
    io(self.start, {.least = 1});
    for (auto* nodes : {&self.replicas, &self.created, &self.leaving})
      io(*nodes, {.width = 1});
    io.tail(self.lost, {.width = 1});
  }
  friend bool operator==(const log_placement&, const log_placement&) = default;
};

/// `row` with other replicas; who is none any more is leaving.
[[nodiscard]] log_placement with_replicas(log_placement row, std::vector<node_id> replicas);

// --- entries -----------------------------------------------------------------------------------

/// A node as it is from now on: it joins, moves to another address, or begins to drain.
struct node_kept {
  node_row row;
  static constexpr auto kind = entry_kind::node_kept;
  static void layout(auto& self, auto& io) { node_row::layout(self.row, io); }
  friend bool operator==(const node_kept&, const node_kept&) = default;
};
struct node_removed {
  node_id id;
  static constexpr auto kind = entry_kind::node_removed;
  static void layout(auto& self, auto& io) { io(self.id); }
  friend bool operator==(const node_removed&, const node_removed&) = default;
};
/// It was removed, and connects only when it is added again. Written in snapshots only, from format
/// level 2 on.
struct removed_node_kept {
  node_id id;
  static constexpr auto kind = entry_kind::removed_node_kept;
  static void layout(auto& self, auto& io) { io(self.id); }
  friend bool operator==(const removed_node_kept&, const removed_node_kept&) = default;
};
/// Operators have recovered the `__groups` logs from a minority so many times.
struct group_logs_recovered {
  std::uint32_t count = 0;
  static constexpr auto kind = entry_kind::group_logs_recovered;
  static void layout(auto& self, auto& io) { io(self.count); }
  friend bool operator==(const group_logs_recovered&, const group_logs_recovered&) = default;
};
/// The entry replaces the throttles of a node, or without a node the defaults of all nodes.
struct throttles_kept {
  std::optional<node_id> node{};
  wire::throttle_rates rates{};
  static constexpr auto kind = entry_kind::throttles_kept;
  static void layout(auto& self, auto& io) {
    io.flags({}, self.node, self.rates.leader, self.rates.follower, self.rates.log_dirs);
    io.flagged(self.node);
    io.flagged(self.rates.leader);
    io.flagged(self.rates.follower);
    io.flagged(self.rates.log_dirs);
  }
  friend bool operator==(const throttles_kept&, const throttles_kept&) = default;
};
/// A log's replicas as they are to be. Its start stays what it was; a new one begins at `start`.
struct log_placed {
  log_placement row;
  static constexpr std::array kinds{entry_kind::log_placed, entry_kind::resized_log_placed};
  [[nodiscard]] bool form() const noexcept { return row.factor != 0 || !row.previous.empty(); }
  static void layout(auto& self, auto& io, bool is_resized) {
    if (is_resized) {
      io(self.row.factor, {.most = members_max});
      io(self.row.previous, {.count_max = members_max, .width = 1});
    }
    log_placement::layout(self.row, io);
  }
  friend bool operator==(const log_placed&, const log_placed&) = default;
};
/// What retention decided, or of an internal log its being summed up. Never goes back.
struct log_start_moved {
  log_id log;
  batch_number start;
  static constexpr auto kind = entry_kind::log_start_moved;
  static void layout(auto& self, auto& io) {
    io(self.log);
    io(self.start, {.least = 1});
  }
  friend bool operator==(const log_start_moved&, const log_start_moved&) = default;
};
/// Logs that are not partition 0 have used the numbers below. Written in snapshots only.
struct next_partition_log {
  std::uint32_t value = first_partition_log;
  static constexpr auto kind = entry_kind::next_partition_log;
  static void layout(auto& self, auto& io) { io(self.value); }
  friend bool operator==(const next_partition_log&, const next_partition_log&) = default;
};
/// Every node may write formats up to this level (runtime/formats.hpp). Never goes back.
struct formats_raised {
  std::uint32_t level = runtime::oldest_formats;
  static constexpr auto kind = entry_kind::formats_raised;
  static void layout(auto& self, auto& io) { io(self.level); }
  friend bool operator==(const formats_raised&, const formats_raised&) = default;
};

using topology_entry =
    std::variant<node_kept, node_removed, log_placed, log_start_moved, next_partition_log,
                 formats_raised, removed_node_kept, group_logs_recovered, throttles_kept>;

[[nodiscard]] std::vector<std::byte> encode(const topology_entry& entry);
/// Everything in a returned entry is within its bounds, and encodes to the same bytes again.
/// Errors: unsupported (format version of a newer build), bad_format.
[[nodiscard]] result<topology_entry> decode_topology(byte_view bytes);

// --- the table ---------------------------------------------------------------------------------

class topology {
 public:
  /// Errors: fenced (the id is another data directory's: that is to be removed first),
  /// invalid_request (an address or rack that is none), throttled (nodes_max).
  [[nodiscard]] result<topology_entry> plan_join(const node_row& row) const;
  /// Errors: unknown_member. Draining ends by joining again.
  [[nodiscard]] result<topology_entry> plan_drain(node_id id) const;
  /// Errors: unknown_member, invalid_request (it has replicas still, or keeps some that are on
  /// their way to others: drain it first).
  [[nodiscard]] result<topology_entry> plan_remove(node_id id) const;

  // Nodes that are `away` get a new log only where the others do not suffice, and none that has
  // records: they would not catch up.

  /// Places partitions [from, from + count) of a topic. Errors: unsupported (more replicas than
  /// nodes that take them), throttled (placements_max, or numbers used up), topic_exists (one of
  /// them is placed).
  [[nodiscard]] result<std::vector<topology_entry>>
  plan_topic(topic_id topic, std::uint32_t from, std::uint32_t count, std::size_t replicas,
             std::span<const node_id> away = {}) const;
  /// The same on a node that runs alone: it has every log, and no table of nodes.
  [[nodiscard]] result<std::vector<topology_entry>>
  plan_alone(topic_id topic, std::uint32_t from, std::uint32_t count, node_id self) const;
  /// Other places for the logs of a node that drains, at most `most` of them: what is on the way at
  /// one time. Logs for which there is no other place are left out, and those that have yet to go
  /// on without lost copies.
  [[nodiscard]] std::vector<topology_entry> plan_moves(node_id from, std::size_t most,
                                                       std::span<const node_id> away = {}) const;
  /// Errors: topic_not_found (no such log), unsupported (not that many nodes), throttled (it has
  /// yet to go on without lost copies).
  [[nodiscard]] result<topology_entry> plan_replicas(log_id log, std::size_t replicas,
                                                     std::span<const node_id> away = {}) const;
  /// These and no others, the preferred leader first. `lost`: nodes whose copies are gone for good;
  /// where they were a majority, the group goes on with what the others have. Until it has, they
  /// get none again. Errors: topic_not_found (no such log), invalid_request (none, too many or one
  /// twice; a lost node that is to have a replica, or had none; nobody else has one),
  /// unknown_member.
  [[nodiscard]] result<topology_entry> plan_places(log_id log, std::vector<node_id> replicas,
                                                   const std::vector<node_id>& lost = {}) const;
  /// The log's group has these members, committed: who is leaving and none of them, leaves. Nothing
  /// where nobody does.
  [[nodiscard]] std::optional<topology_entry> plan_left(log_id log, const membership& now) const;
  /// Internal logs are placed by nobody, and have starts all the same. Errors: topic_not_found (no
  /// such log), invalid_request (a start that goes back).
  [[nodiscard]] result<topology_entry> plan_start(log_id log, batch_number start) const;

  /// Errors: invalid_request (a level that goes back).
  [[nodiscard]] result<topology_entry> plan_formats(std::uint32_t level) const;

  /// Errors leave the table unchanged: unknown_member, fenced, topic_not_found, topic_exists (a
  /// place that is another log's), throttled, invalid_request (as above; numbers that go back).
  result<> apply(const topology_entry& entry);
  /// The topic's entry of deletion was applied; its logs.
  std::vector<log_id> topic_deleted(topic_id topic);

  /// As metadata::snapshot().
  [[nodiscard]] std::vector<std::vector<std::byte>> snapshot() const;

  [[nodiscard]] const node_row* find(node_id id) const noexcept;
  [[nodiscard]] const log_placement* find(log_id log) const noexcept;
  [[nodiscard]] const log_placement* find(topic_id topic, std::uint32_t partition) const noexcept;
  /// Of a log that is placed, or an internal one.
  [[nodiscard]] batch_number start_of(log_id log) const noexcept;
  /// Internal logs that were ever given a start.
  [[nodiscard]] const std::map<log_id, batch_number>& internal_starts() const noexcept {
    return internal_starts_;
  }
  /// The journal has no entry for this placement: a node that runs alone, without a table of nodes,
  /// has partition 0 of each topic. With an entry, builds of format level 1 would delete the log
  /// twice, and wait for the second deletion for ever. A start that has moved needs an entry.
  [[nodiscard]] bool is_implied(const log_placement& row) const noexcept {
    return nodes_.empty() && row.partition == 0 && row.start == batch_number{1};
  }
  /// Returns the id for the next log that is not partition 0.
  [[nodiscard]] std::uint32_t next_log() const noexcept { return next_log_; }
  /// Which formats the cluster's nodes may write.
  [[nodiscard]] std::uint32_t formats() const noexcept { return formats_; }
  [[nodiscard]] const std::map<node_id, node_row>& nodes() const noexcept { return nodes_; }
  /// Those that were removed, as far as is known: before format level 2 snapshots do not tell.
  [[nodiscard]] const std::set<node_id>& removed_nodes() const noexcept { return removed_; }
  [[nodiscard]] const std::map<log_id, log_placement>& logs() const noexcept { return logs_; }
  /// Each recovery may have lost committed entries of the `__groups` logs.
  [[nodiscard]] std::uint32_t group_log_recoveries() const noexcept { return recoveries_; }
  [[nodiscard]] const wire::throttle_table& throttles() const noexcept { return throttles_; }

  friend bool operator==(const topology& a, const topology& b) {
    return a.next_log_ == b.next_log_ && a.formats_ == b.formats_ && a.nodes_ == b.nodes_ &&
           a.logs_ == b.logs_ && a.internal_starts_ == b.internal_starts_ &&
           a.recoveries_ == b.recoveries_ && a.throttles_ == b.throttles_;
  }

 private:
  [[nodiscard]] std::vector<candidate> candidates(std::span<const node_id> away = {},
                                                  std::optional<node_id> without = {}) const;
  [[nodiscard]] result<std::vector<topology_entry>> plan_among(std::vector<candidate> among,
                                                               topic_id topic, std::uint32_t from,
                                                               std::uint32_t count,
                                                               std::size_t replicas) const;
  result<> change(const node_kept& entry);
  result<> change(const node_removed& entry);
  result<> change(const log_placed& entry);
  result<> change(const log_start_moved& entry);
  result<> change(const next_partition_log& entry);
  result<> change(const formats_raised& entry);
  result<> change(const removed_node_kept& entry);
  result<> change(const group_logs_recovered& entry);
  result<> change(const throttles_kept& entry);

  std::map<node_id, node_row> nodes_;
  std::set<node_id> removed_;
  std::map<log_id, log_placement> logs_;
  std::map<std::pair<topic_id, std::uint32_t>, log_id> by_partition_;
  std::map<log_id, batch_number> internal_starts_;
  wire::throttle_table throttles_;
  std::uint32_t recoveries_ = 0;
  std::uint32_t next_log_ = first_partition_log;
  std::uint32_t formats_ = runtime::oldest_formats;
};

/// The next step that brings a group's members nearer to the replicas that are wanted, none when
/// they are there: learners first, voters when they have caught up, then away with the others, but
/// not with the leader, which has to hand over first. `caught_up`: whether a learner may vote; who
/// is mute is not to.
struct member_step {
  membership_step step;
  node_id node;
  friend bool operator==(const member_step&, const member_step&) = default;
};
template <class CaughtUp>
[[nodiscard]] std::optional<member_step>
next_member_step(const membership& now, const std::vector<node_id>& wanted, node_id leader,
                 CaughtUp caught_up, const std::vector<node_id>& mute = {});

// --- details -----------------------------------------------------------------------------------

template <class CaughtUp>
std::optional<member_step> next_member_step(const membership& now,
                                            const std::vector<node_id>& wanted, node_id leader,
                                            CaughtUp caught_up, const std::vector<node_id>& mute) {
  for (const auto node : wanted)
    if (!now.has(node))
      return member_step{membership_step::add_learner, node};
  bool all_vote = true;
  for (const auto node : wanted) {
    if (now.votes(node) || std::ranges::find(mute, node) != mute.end())
      continue;
    all_vote = false;
    if (caught_up(node))
      return member_step{membership_step::promote, node};
  }
  const auto unwanted = [&](node_id node) {
    return std::find(wanted.begin(), wanted.end(), node) == wanted.end();
  };
  for (const auto node : now.learners)
    if (unwanted(node))
      return member_step{membership_step::remove, node};
  // Nobody goes before those who come have everything.
  if (!all_vote)
    return std::nullopt;
  for (const auto node : now.voters)
    if (unwanted(node) && node != leader)
      return member_step{membership_step::remove, node};
  return std::nullopt;
}

} // namespace lance::cluster
