// What operators ask of a cluster, and what its nodes report of the logs they lead: codes 51 to 57.
// Members and layouts are in wire/protocol.md.
//
// Requests and replies are JSON, with the rules of wire/control_json.hpp: decoders of requests
// refuse members they do not know and check every bound, decoders of replies ignore what newer
// servers say more. ReportLogs is a fixed layout, because a node sends it again and again. Pure
// functions, any thread. Errors, where nothing else is said: invalid_request; invalid_name for a
// topic's name, too_large above json_request_bytes_max.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/control_json.hpp"
#include "wire/node_condition.hpp"
#include "wire/policy.hpp"

namespace lance::wire {

/// Rows in one reply: with the longest names they stay within a reply's 16 MiB.
inline constexpr std::size_t cluster_logs_max = 10'000;
/// "host:port"; a name of the DNS has at most 253 characters, and a port five.
inline constexpr std::size_t node_address_bytes_max = 259;

// --- 57 DescribeCluster ------------------------------------------------------------------------

struct describe_cluster_request {
  bool logs = true;             ///< false: the nodes alone
  std::string topic{};          ///< its logs only; empty: all
  std::optional<log_id> from{}; ///< logs of this id and greater ones
  static void layout(auto& self, auto& io) {
    io("logs", self.logs, {.sparse = true});
    io("topic", self.topic, {.sparse = true});
    io("from", self.from, {.sparse = true});
  }
  friend bool operator==(const describe_cluster_request&,
                         const describe_cluster_request&) = default;
};

enum class node_state : std::uint8_t {
  active,
  draining, ///< gives its logs away and gets no new ones
  joining,  ///< named by the others, not heard yet
  lost,     ///< was a member, and is not heard
};
[[nodiscard]] constexpr std::array<std::string_view, 4> words_of(node_state) noexcept {
  return {"active", "draining", "joining", "lost"};
}

struct cluster_node {
  node_id id{};
  node_state state = node_state::active;
  bool connected = false; ///< to the node that answers, or to one that passes on its leaders
  std::string client{};   ///< address for clients
  std::string peer{};     ///< address for other nodes
  std::string rack{};
  std::uint32_t replicas = 0; ///< logs it has a copy of
  std::uint32_t leads = 0;    ///< logs it leads
  std::uint32_t formats = 0;  ///< the newest that it reads; 0: it is not connected
  /// Logs in which its replica votes, as their leaders reported last; `replicas` are those that it
  /// is to have. None: an older server does not tell.
  std::optional<std::uint32_t> votes{};
  /// What it says of itself. None: it is not connected, or an older server does not tell.
  std::optional<node_condition> condition{};
  std::optional<stop_answer> stop{}; ///< whether it may be stopped; none: an older server
  static void layout(auto& self, auto& io) {
    io("id", self.id);
    io("state", self.state);
    io("connected", self.connected);
    io("client", self.client);
    io("peer", self.peer);
    io("rack", self.rack);
    io("replicas", self.replicas);
    io("leads", self.leads);
    io("formats", self.formats, {.sparse = true});
    io("votes", self.votes, {.sparse = true});
    io.inlined("version", self.condition);
    io("stop", self.stop, {.sparse = true});
  }
  friend bool operator==(const cluster_node&, const cluster_node&) = default;
};

struct follower_lag {
  node_id node{};
  std::uint64_t batches = 0; ///< that the leader has and it has not
  bool evicted = false;      ///< out of the fast path: fed from the log until it has caught up
  /// More than the batches that are under way.
  [[nodiscard]] bool behind() const noexcept { return evicted && batches > 0; }
  static void layout(auto& self, auto& io) {
    io("node", self.node);
    io("evicted", self.evicted, {.width = 2});
    io("batches", self.batches);
  }
  friend bool operator==(const follower_lag&, const follower_lag&) = default;
};

struct cluster_log {
  std::string topic{};
  std::uint32_t partition = 0;
  log_id log{};
  ack_mode mode = ack_mode::l2;
  std::optional<node_id> leader{};
  term current_term{};
  std::vector<node_id> replicas{}; ///< as placed: where it shall be, preferred leader first
  std::vector<node_id> voters{};   ///< and where it is
  std::vector<node_id> learners{};
  byte_offset end{}; ///< committed
  std::vector<follower_lag> lag{};
  /// The partition's replication factor; a cluster with fewer nodes places fewer. 0: an older
  /// server does not tell.
  std::uint32_t replicas_wanted = 0;
  /// Nodes whose replicas are corrupted and not rebuilt yet, as these nodes report.
  std::vector<node_id> damaged{};
  /// For how long the leader of `__meta` has known no leader of this log; 0: it knows one, has just
  /// begun to lead itself, or is older.
  std::uint64_t leaderless_secs = 0;
  /// The replicas before an unfinished move that changes their number.
  std::vector<node_id> previous{};
  /// Nodes that still count for the partition, although it is no longer placed on them, and those
  /// of them whose loss an operator has declared. Servers before 0.6.0 tell neither.
  std::vector<node_id> leaving{};
  std::vector<node_id> lost{};
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partition", self.partition);
    io("log", self.log);
    io("mode", self.mode);
    io("leader", self.leader);
    io("term", self.current_term);
    io("replicas", self.replicas, {.count_max = topic_replicas_max});
    io("voters", self.voters, {.count_max = topic_replicas_max});
    io("learners", self.learners, {.count_max = topic_replicas_max});
    io("end", self.end);
    io("lag", self.lag);
    io("replicas_wanted", self.replicas_wanted, {.sparse = true});
    io("damaged", self.damaged, {.sparse = true, .count_max = topic_replicas_max});
    io("leaderless_secs", self.leaderless_secs, {.sparse = true});
    io("previous", self.previous, {.sparse = true, .count_max = topic_replicas_max});
    io("leaving", self.leaving, {.sparse = true});
    io("lost", self.lost, {.sparse = true});
  }
  friend bool operator==(const cluster_log&, const cluster_log&) = default;
};

/// With so many voters an L2 acknowledgement means as many disks as a majority of `replicas`: two
/// for three, four for five.
[[nodiscard]] constexpr std::uint32_t voters_needed(std::uint32_t replicas) noexcept {
  return replicas < 2 ? 1 : replicas / 2 * 2;
}

struct cluster_description {
  std::string name{};
  std::string uuid{};
  std::optional<node_id> leader{}; ///< of `__meta`
  term current_term{};             ///< of `__meta`
  std::vector<cluster_node> nodes{};
  std::vector<cluster_log> logs{}; ///< by rising id, at most cluster_logs_max
  bool more = false;               ///< go on from the last one's id + 1
  /// Of the whole cluster, whatever was asked for. None: an older server does not judge.
  std::optional<std::vector<finding>> findings{};
  /// The row of `__meta`. None: an older server does not tell.
  std::optional<cluster_log> journal{};
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("uuid", self.uuid);
    io("leader", self.leader);
    io("term", self.current_term);
    io("nodes", self.nodes);
    io("logs", self.logs);
    io("more", self.more, {.sparse = true});
    io("findings", self.findings, {.sparse = true});
    io("journal", self.journal, {.sparse = true});
  }
  friend bool operator==(const cluster_description&, const cluster_description&) = default;
};

[[nodiscard]] std::string encode(const describe_cluster_request& request);
[[nodiscard]] std::string encode(const cluster_description& description);
/// An empty payload asks for everything.
[[nodiscard]] result<describe_cluster_request> decode_describe_cluster(byte_view payload);
[[nodiscard]] result<cluster_description> decode_cluster_description(byte_view payload);

// --- 51 to 55 ----------------------------------------------------------------------------------

/// TransferLeadership (51), and its answer.
struct leadership_transfer {
  std::string topic{};
  std::uint32_t partition = 0;
  node_id node{};
  static void layout(auto& self, auto& io) {
    io("topic", self.topic, {.required = true});
    io("partition", self.partition);
    io("node", self.node, {.required = true});
  }
  friend bool operator==(const leadership_transfer&, const leadership_transfer&) = default;
};

struct drain_node_request {
  node_id node{};
  bool undo = false;
  static void layout(auto& self, auto& io) {
    io("node", self.node, {.required = true});
    io("undo", self.undo);
  }
  friend bool operator==(const drain_node_request&, const drain_node_request&) = default;
};
struct drain_node_reply {
  node_id node{};
  node_state state = node_state::draining;
  std::uint32_t replicas_left = 0;
  static void layout(auto& self, auto& io) {
    io("node", self.node);
    io("state", self.state);
    io("replicas_left", self.replicas_left);
  }
  friend bool operator==(const drain_node_reply&, const drain_node_reply&) = default;
};

struct add_node_request {
  node_id node{};
  std::string peer{}; ///< "host:port" where other nodes reach it
  static void layout(auto& self, auto& io) {
    io("node", self.node, {.required = true});
    io("peer", self.peer, {.required = true});
  }
  friend bool operator==(const add_node_request&, const add_node_request&) = default;
};

/// RemoveNode (54), and the answer to it and to AddNode.
struct named_node {
  node_id node{};
  /// In the answer to AddNode: replication.peers has this other address, which the nodes dial.
  std::string configured_peer{};
  static void layout(auto& self, auto& io) {
    io("node", self.node, {.required = true});
    io("configured_peer", self.configured_peer, {.sparse = true});
  }
  friend bool operator==(const named_node&, const named_node&) = default;
};

struct move_replicas_request {
  std::string topic{};
  std::uint32_t partition = 0;
  std::vector<node_id>
      replicas{}; ///< preferred leader first; 1 to topic_replicas_max, all distinct
  /// Nodes whose copies are gone for good: the others go on with what they have.
  std::vector<node_id> lost{};
  /// Sent by a node after a declared loss: the log has lost all replicas, and is restored on the
  /// first one of `replicas`.
  bool restore = false;
  /// The move may change the partition's replication factor, but not to less than its topic's.
  bool resize = false;
  static void layout(auto& self, auto& io) {
    io("topic", self.topic, {.required = true});
    io("partition", self.partition);
    io("replicas", self.replicas, {.required = true, .count_max = topic_replicas_max});
    io("lost", self.lost, {.sparse = true, .count_max = topic_replicas_max});
    io("restore", self.restore, {.sparse = true});
    io("resize", self.resize, {.sparse = true});
  }
  friend bool operator==(const move_replicas_request&, const move_replicas_request&) = default;
};

[[nodiscard]] std::string encode(const leadership_transfer& transfer);
[[nodiscard]] std::string encode(const drain_node_request& request);
[[nodiscard]] std::string encode(const drain_node_reply& reply);
[[nodiscard]] std::string encode(const add_node_request& request);
[[nodiscard]] std::string encode(const named_node& node);
[[nodiscard]] std::string encode(const move_replicas_request& request);
/// The answer to MoveReplicas: the log's row.
[[nodiscard]] std::string encode(const cluster_log& log);

[[nodiscard]] result<leadership_transfer> decode_transfer_leadership(byte_view payload);
[[nodiscard]] result<drain_node_request> decode_drain_node(byte_view payload);
[[nodiscard]] result<add_node_request> decode_add_node(byte_view payload);
[[nodiscard]] result<named_node> decode_remove_node(byte_view payload);
[[nodiscard]] result<move_replicas_request> decode_move_replicas(byte_view payload);

[[nodiscard]] result<leadership_transfer> decode_leadership_transferred(byte_view payload);
[[nodiscard]] result<drain_node_reply> decode_drain_node_reply(byte_view payload);
[[nodiscard]] result<named_node> decode_named_node(byte_view payload);
[[nodiscard]] result<cluster_log> decode_cluster_log(byte_view payload);

// --- 56 ReportLogs -----------------------------------------------------------------------------

/// Logs in one message, and damaged copies; a node that leads more sends several. The longest one
/// is no longer than json_request_bytes_max, as for all requests.
inline constexpr std::size_t reported_logs_max = 224;

/// What only the leader of a log knows of it.
struct log_report {
  log_id log{};
  term current_term{};
  byte_offset end{};             ///< committed
  batch_number drop_before{};    ///< what its retention asks for; 0: nothing
  std::vector<node_id> voters{}; ///< at most topic_replicas_max, as the learners
  std::vector<node_id> learners{};
  std::vector<follower_lag> lag{}; ///< at most twice topic_replicas_max
  /// How the leader acknowledges. Nodes that read format level 1 only refuse it.
  std::optional<ack_mode> mode{};
  static void layout(auto& self, auto& io) {
    io.all(self.log, self.current_term, self.end, self.drop_before);
    io.count(self.voters, {.count_max = topic_replicas_max, .width = 1});
    io.count(self.learners, {.count_max = topic_replicas_max, .width = 1});
    io.count(self.lag, {.count_max = 2 * topic_replicas_max, .width = 1});
    io(self.mode);
    io.elements(self.voters);
    io.elements(self.learners);
    io.elements(self.lag);
  }
  friend bool operator==(const log_report&, const log_report&) = default;
};

/// The end of the records that a log's leader has seen in the bucket. Zeros mean none.
struct upload_report {
  batch_number batch{}; ///< An upper bound, for the comparison with the log start.
  record_number record{};
  static void layout(auto& self, auto& io) { io.all(self.batch, self.record); }
  friend bool operator==(const upload_report&, const upload_report&) = default;
};

/// The leader of `__meta` deletes the objects of a copied log by its start, and a restore begins
/// there. The log has these values already, so no grace applies. They need format level 5.
struct start_report {
  log_id log{};
  batch_number start{};         ///< A log that leads alone begins here; 0 for any other log.
  record_number first_record{}; ///< DeleteRecords has deleted the records below this one.
  upload_report uploaded{};     ///< Needs format level 6, and is encoded after all starts.
  static void layout(auto& self, auto& io) { io.all(self.log, self.start, self.first_record); }
  friend bool operator==(const start_report&, const start_report&) = default;
};

struct logs_report {
  node_id node{}; ///< that leads them all
  std::vector<log_report> logs{};
  std::vector<log_id> damaged{};      ///< whose copies on the node are, whoever leads them
  std::vector<start_report> starts{}; ///< A message with starts has neither logs nor damaged ones.
  static void layout(auto& self, auto& io) {
    io(self.node);
    io.count(self.damaged, {.count_max = reported_logs_max, .width = 2});
    io.count(self.logs, {.count_max = reported_logs_max});
    io.elements(self.logs);
    io.elements(self.damaged);
    io.tail(self.starts, {.count_max = reported_logs_max});
  }
  friend bool operator==(const logs_report&, const logs_report&) = default;
};

/// Aborts above the bounds. Answered with `80`, `{}`.
[[nodiscard]] std::vector<std::byte> encode(const logs_report& report);
/// Errors: invalid_request for everything that does not fit exactly.
[[nodiscard]] result<logs_report> decode_report_logs(byte_view payload);

} // namespace lance::wire
