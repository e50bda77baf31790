// What the parts of a node say to each other about replicas, their leaders, and other nodes.
// What nodes say to each other as bytes stands in wire/peer.hpp and
// cluster/replica/message_bytes.hpp.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/caller.hpp"
#include "actors/messages/reply_address.hpp"
#include "cluster/metadata/topology.hpp"
#include "cluster/raft/membership.hpp"
#include "cluster/raft/raft_message.hpp"
#include "cluster/raft/raft_output.hpp"
#include "runtime/received_bytes.hpp"
#include "storage/format/sealed_run.hpp"
#include "wire/batch_commands.hpp"
#include "wire/cluster_commands.hpp"
#include "wire/node_condition.hpp"
#include "wire/peer.hpp"

namespace lance::actors {

// -- connections between nodes ---------------------------------------------------------------

/// The directory of peers to storage, metadata and the forwarder: a connection to another node was
/// greeted, or is gone (`broker` is null). Two nodes have at most one for each lane and pair. Only
/// the storage actors that use a pair for shards hear of it.
struct peer_link {
  node_id peer;
  wire::peer_lane lane = wire::peer_lane::control;
  caf::actor broker;
  std::uint64_t link = 0; ///< its number in this process, never used again
  std::uint8_t version = wire::peer_version_min;
  std::string client_address{};                    ///< of the peer, as it says itself
  std::uint32_t formats = runtime::oldest_formats; ///< the newest that it reads
  bool takes_condition = false;                    ///< and frames of that kind
  std::uint8_t pair = wire::main_pair;
  std::uint8_t shard_pairs = 0;     ///< The two nodes have so many pairs beside the main one.
  bool silent = false;              ///< The link is lost because the node has sent nothing.
  std::uint64_t stale_until_ns = 0; ///< Clients may resolve its name to an old address until then.
};

/// Counts bytes that a broker has handed on until the message that brought them is gone: a broker
/// whose listeners do not keep up reads no further, and TCP pushes back.
using peer_hold = std::shared_ptr<const void>;

/// A peer's broker tells the metadata and storage actors what the other node says of itself.
struct peer_condition {
  node_id peer;
  std::uint64_t link = 0;
  wire::node_condition what;
  peer_hold held{};
};

/// A part of a frame's bulk that is not among the bytes of its write.
struct shared_bulk {
  std::size_t at = 0; ///< so many bytes of `frames` leave before it
  byte_view bytes;    ///< not empty
  std::shared_ptr<const void> owner;
};

/// To a link's broker: whole frames, written in this order behind all earlier ones, or lost with
/// the connection.
struct peer_write {
  std::vector<std::byte> frames;
  caf::actor from;                   ///< hears peer_wrote; null: nobody does
  std::vector<shared_bulk> shared{}; ///< in the order of their positions
};
/// Broker to who wrote: so many of its bytes have been taken by the kernel since the last word. Who
/// writes keeps what is under way to one link within `peer_unsent_max`. Less than `peer_untold_max`
/// may be gone and not told: nobody is woken for every small message that leaves.
struct peer_wrote {
  node_id peer;
  std::uint64_t link = 0;
  std::uint64_t bytes = 0;
};
/// Bytes that one actor may have under way to one link: a few of the largest batches. Beyond it
/// messages of groups are dropped, as the network may drop them, and forwarded frames wait.
inline constexpr std::uint64_t peer_unsent_max = 64 * MiB;
/// The shards of a node divide `peer_unsent_max` among them on their own pairs, but each gets at
/// least this: the windows of two busy logs.
inline constexpr std::uint64_t shard_unsent_min = 16 * MiB;
inline constexpr std::uint64_t peer_untold_max = 256 * KiB;

/// Broker to the storage actor of the log's shard: what members of groups on another node say.
struct peer_message {
  cluster::message what;
  runtime::received_bytes beside; ///< of an append or a new start
};
struct peer_messages {
  node_id from;
  std::vector<peer_message> list;
  peer_hold held{};
};

/// Broker to the forwarder: a frame of kind forward or forwarded, as it came.
struct peer_forward {
  node_id from;
  std::uint64_t link = 0;
  wire::peer_kind kind{};
  std::vector<std::byte> body;
  std::vector<std::byte> bulk;
  peer_hold held{};
};

/// Where the directory and its brokers bring what they hear; the directory's first message.
struct peer_routes {
  std::vector<caf::actor> storage; ///< by shard
  caf::actor metadata;
  caf::actor forwarder;
};

/// Metadata to the directory, whenever it changes: who belongs to the cluster. Wins over what was
/// noted of them at their first greeting.
struct peer_table {
  wire::uuid cluster{}; ///< zero: not formed yet
  std::vector<cluster::node_row> nodes;
  /// Numbers that were taken out of the cluster. The configuration may go on naming them: another
  /// node may have their address by now.
  std::vector<node_id> removed{};
  std::uint32_t formats = runtime::oldest_formats; ///< a node that does not read them is kept out
};
/// Directory to metadata: a node greeted us that the table does not have, or has otherwise (another
/// data directory, other addresses). `refused`: it is not let in before the table has it so. To a
/// node without a cluster that happens when one of a cluster asks for it: it has lost its data
/// directory.
struct peer_seen {
  cluster::node_row row;
  wire::uuid cluster{}; ///< that it says it belongs to
  bool refused = false;
  std::uint32_t formats = 0; ///< The node reads formats up to this level.
};

// -- requests for other nodes ----------------------------------------------------------------

/// A client's frame for a log that is led elsewhere. Judged: the gate has let it through, its
/// quota is taken, its sums hold.
struct forward_request {
  reply_address from;
  node_id towards; ///< the leader, as the network actor knows it
  wire::checksum_kind kind = wire::checksum_kind::iso_hdlc;
  wire::producer_identity producer{};
  bool judged = false;                 ///< rules are in force
  std::shared_ptr<const caller> who{}; ///< null: a stranger
  std::vector<std::byte> frame{};      ///< header and payload
};
/// Network to forwarder: what a turn brought, in the order it came. What is under way to one node
/// keeps within `forward_bytes_max` until it is answered.
struct forward_requests {
  std::vector<forward_request> list;
};

/// The answer to one of them, a whole frame. Exactly one comes, within `forward_limit_ns` or a
/// second more.
struct forward_reply {
  reply_address to;
  node_id towards;                 ///< as in the request
  std::uint32_t request_bytes = 0; ///< of its frame
  std::optional<log_id> read{};    ///< the log whose data it brings: its quota is the client's
  std::vector<std::byte> frame{};
};
/// Forwarder to the network actor whose connections they are for.
struct forward_replies {
  std::vector<forward_reply> list;
};

/// The forwarder's first message. In the routes of everybody else it stands behind the network
/// actors, since what it asks for other nodes' clients is answered to it as to one of them.
struct forward_routes {
  std::vector<caf::actor> ingestion; ///< by shard
  std::vector<caf::actor> storage;   ///< by shard
  std::vector<caf::actor> networks;
  caf::actor metadata;
  caf::actor groups{};
};

// -- replicas and their leaders --------------------------------------------------------------

/// Storage to metadata, networks and the forwarder: who leads a log, as the replica here knows it.
struct log_led {
  log_id log;
  term in_term;
  std::optional<node_id> leader{}; ///< none is known
  bool here = false;               ///< this node leads and takes batches
  bool settled = false;  ///< and all that earlier terms committed is known: it can be read
  bool alone = false;    ///< only the term counts: a node that runs alone serves every log
  bool deposed = false;  ///< This node has just lost its leadership without being asked to.
  bool resigned = false; ///< This node has just resigned, because it is impaired.
};

/// Storage to metadata, once for each log that was opened: the replica here has what its leader had
/// committed when it began.
struct replica_current {
  log_id log;
};

/// Metadata to networks and the forwarder: who has a replica of a log, the preferred leader first.
/// Nobody: it is gone.
struct log_placed {
  log_id log;
  std::vector<node_id> replicas;
};

/// Storage to metadata, of `__meta`, and to the coordinator of groups, of their logs: all that was
/// committed in earlier terms, or before this node started, lies before `end`.
struct journal_settled {
  term in_term;
  byte_offset end;
  log_id log;
};
/// Metadata to networks and the forwarder: this node leads `__meta` and has read all of it, or does
/// not any more.
struct metadata_charge {
  bool here = false;
};
/// The metadata actor's timer on a clustered node, and its word to itself to read on.
struct member_tick {};
struct read_journal_on {};

/// Storage to metadata, every second: the logs that it leads, as only their leader knows them, and
/// the logs whose replica here is damaged.
struct leader_report {
  std::vector<wire::log_report> logs;
  std::vector<log_id> damaged; ///< at most reported_logs_max
  /// A node that runs alone sends these too. The shard repeats them each minute.
  std::vector<wire::start_report> starts{};
};

/// To the metadata actor: after a declared loss, no remaining replica can continue the log.
struct election_declined {
  log_id log;
};

/// To storage, before the node stops: the leadership of all logs goes to other nodes, as far as
/// they are connected. `logs_handed_over` answers when no log is led here that another node could
/// lead.
struct hand_over_logs {
  caf::actor requester;
};
struct logs_handed_over {
  std::uint16_t shard = 0;
};

/// A storage actor's first message on a clustered node, beside its routes.
struct replica_routes {
  caf::actor votes;
  caf::actor forwarder; ///< may be null
};

/// Storage to the keeper of votes: this row is synced before anybody hears of it; `vote_saved`
/// answers.
struct save_vote {
  cluster::vote_record row;
  caf::actor requester;
};
struct vote_saved {
  log_id log;
  cluster::vote_record row;
  bool done = true;
  errc refusal{};
};
/// The log is deleted for good.
struct forget_vote {
  log_id log;
};

/// Storage to ingestion: this node leads the log. The next batch gets the place in `start`, and
/// carries the term.
struct begin_leading {
  std::shared_ptr<const storage::append_start> start;
  term in_term;
  bool alone = false; ///< there is no other replica that could lead
};
/// Storage to ingestion, while this node leads: `alone` has changed.
struct leads_alone {
  log_id log;
  term in_term;
  bool alone = false;
};
/// Storage to ingestion: append a control batch of the Raft group, between two others.
struct append_control {
  log_id log;
  term in_term;
  cluster::control_batch what;
};
/// Storage to ingestion: another node is about to lead, and needs the whole log. Batches are
/// rejected as not_leader, until `held` is false or the term ends. `producers_held` follows the
/// last batch that was taken.
struct hold_producers {
  log_id log;
  term in_term;
  bool held = true;
};
struct producers_held {
  log_id log;
  term in_term;
};
/// Storage to ingestion: this node leads no more in that term. Clients get the reason.
struct end_leading {
  log_id log;
  term in_term;
  errc why = errc::not_leader;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_link)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_condition)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_write)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_wrote)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_messages)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_forward)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_table)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::peer_seen)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::forward_requests)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::forward_replies)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::forward_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_led)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_placed)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::replica_current)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::journal_settled)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::member_tick)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::metadata_charge)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::read_journal_on)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::leader_report)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::election_declined)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::hand_over_logs)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::logs_handed_over)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::replica_routes)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::save_vote)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::vote_saved)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::forget_vote)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::begin_leading)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::leads_alone)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::append_control)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::hold_producers)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::producers_held)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::end_leading)
