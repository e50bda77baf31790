// What a protocol is to a connection, and the node to a protocol. A protocol cuts what a client
// sends into requests, has the node carry them out, and encodes the replies; sockets, order, credit
// and time limits are the connection's. Nodes speak LWP with each other, so whatever a client
// speaks, its batches and requests are LWP frames when they leave the network actor.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/auth/authorizer.hpp"
#include "actors/auth/sasl_mechanism.hpp"
#include "actors/messages/control_request.hpp"
#include "actors/messages/group_messages.hpp"
#include "actors/messages/ingest_messages.hpp"
#include "actors/messages/leader_map.hpp"
#include "actors/messages/topic_directory.hpp"
#include "actors/net/partition_fetches.hpp"
#include "actors/net/payload_gatherer.hpp"
#include "actors/net/record_batch_judge.hpp"
#include "wire/frame.hpp"

namespace lance::actors {

class connection;
class received_bytes;

/// A client's request as a frame.
struct client_frame {
  const wire::frame_header& header;
  wire::checksum_kind kind;           ///< of the sums in it, and in its answer
  std::span<const byte_view> pieces;  ///< the payload
  wire::producer_identity producer{}; ///< of a batch; nobody: it is not an idempotent one's
};

/// What becomes of a client's batches for a log.
struct batch_route {
  std::optional<errc> refusal{}; ///< why they are not taken
  whereabouts way{};             ///< where the log is led
  bool has_quota = false;        ///< each of them asks quota_wait()
};

/// What a protocol can tell its clients without asking another actor.
struct node_view {
  node_id self;
  const topic_directory& topics;
  const nodes_seen& nodes;
  const leader_map& leaders;
  std::uint32_t group_logs = 0; ///< that consumer groups are spread over; 0: there are none yet
  tables_status tables = tables_status::current; ///< It holds for all of the above.
  bool awaits_link = false; ///< A flapping link to another node has just ended.
  std::string_view listener = config::default_listener_name; ///< A session sets that of its client.
};

/// What the network actor does for the protocols of its connections. Its thread.
class protocol_host {
 public:
  /// Asked once for all batches for a log that follow each other within a read().
  [[nodiscard]] virtual batch_route route(connection& from, log_id log) = 0;
  /// The message in which batches go to the log's shard; it takes another one of so many pieces
  /// (frames::takes). Null: none is to be had now, come again. Valid until the next call, or the
  /// end of read().
  [[nodiscard]] virtual frames* room_for(log_id log, std::size_t pieces, bool copied) = 0;
  /// Queues a compressed batch; `opened` says why it was not taken. False: come again.
  virtual bool ingest_compressed(const incoming_batch& batch, std::span<const byte_view> pieces,
                                 result<>& opened) = 0;
  /// Hands a frame on to the node that leads its log; relay() follows. False: too much is under way
  /// to it, come again.
  virtual bool forward(connection& from, std::uint64_t ticket, const client_frame& frame) = 0;
  /// Returns a function with which any thread sends a reply to a connection of this host. The
  /// protocol gets the reply in answer(). The function is empty if the host has no such way.
  [[nodiscard]] virtual std::function<void(control_reply)> reply_channel() { return {}; }
  /// How long a frame has to wait until the caller is within its quota, and whether it was taken
  /// into account: it is when it need not wait.
  virtual std::uint64_t quota_wait(connection& from, const client_frame& frame) = 0;
  /// True: the request is kept, and the connection works again after that time. False: it is to be
  /// refused.
  virtual bool hold_for_quota(connection& which, std::uint64_t wait_ns) = 0;
  /// The same for a Kafka batch whose payload has not been read: the connection is parked, so that
  /// any number of them can wait. `acknowledged`: the client would hear a refusal. Otherwise it
  /// waits for as long as it takes, and false means that the batch is taken on credit.
  virtual bool hold_unread_batch(connection& which, std::uint64_t wait_ns, bool acknowledged) = 0;
  /// Parks the connection for a wait that is not about a quota. Returns false if it has no room.
  virtual bool pause_unread_batch(connection& which, std::uint64_t wait_ns) = 0;
  /// Counts further bytes of a batch against the caller's quota: what decompression added.
  virtual void count_produced(connection& by, log_id log, std::uint64_t bytes) = 0;
  /// How long the caller should pause to be within its own quota again. `batches`: that of what it
  /// produces, else of what it fetches.
  [[nodiscard]] virtual std::uint64_t quota_debt_ns(connection& of, bool batches) = 0;
  /// Counts what a fetch returned against the caller's quota.
  virtual void count_fetched(connection& by, log_id log, std::uint64_t bytes) = 0;
  /// Starts a request that has a long reply: one of the protocol's answer() follows. False: no
  /// message is to be had now, come again.
  virtual bool request(connection& from, const client_frame& frame) = 0;
  /// The two functions work like quota_wait() and request() for a decoded FetchPartitions. The
  /// replies of this node's shards may have runs then, within fetch_limits::extra_bytes.
  [[nodiscard]] virtual std::uint64_t
  fetch_quota_wait(connection& from, const wire::fetch_partitions_request& wanted) = 0;
  virtual bool fetch(connection& from, const wire::fetch_partitions_request& wanted,
                     std::uint32_t extra_bytes) = 0;
  /// Messages are missing, or room on the way to another node.
  virtual void wants_memory(connection& which) = 0;
  /// A torn request needs more pooled buffers than are free. The host may close the connection.
  virtual void wants_assembly(connection& which) = 0;
  [[nodiscard]] virtual node_view view() const = 0;
  /// The client may do what everybody may who is known here.
  [[nodiscard]] virtual bool knows(connection& which) = 0;
  /// The result is valid until the protocol returns or calls the host again.
  [[nodiscard]] virtual authorizer rights_of(connection& which) = 0;
  /// Counts a refusal and writes it to the audit log.
  virtual void note_refusal(connection& from, std::string_view command,
                            const cluster::needed_right* right, std::string_view name,
                            permission why) = 0;
  /// Writes a login that has failed to the audit log. take_sasl_step() does so itself.
  virtual void note_failed_login(connection& from, std::string_view user, std::string_view why) = 0;
  /// Makes the connection work again at this time.
  virtual void wake_at(connection& which, std::uint64_t at_ns) = 0;
  /// Gives the mechanism a message of the client, and logs the client in if the mechanism accepts.
  [[nodiscard]] virtual sasl_step take_sasl_step(connection& from, sasl_mechanism& mechanism,
                                                 byte_view message) = 0;
  /// Of a record batch that a client sent.
  [[nodiscard]] virtual wire::kafka::judged<record_batch_judge::judged_batch>
  judge_records(std::span<const byte_view> payload, bool count_compressed) = 0;
  virtual void protocol_fault(wire::verdict why) = 0;
  /// What to answer to a request with so long a payload: it is above the connection's limit.
  [[nodiscard]] virtual std::string too_large(connection& which, std::uint32_t payload_bytes) = 0;
  virtual void strange_frame(wire::frame_kind kind) = 0;

 protected:
  ~protocol_host() = default;
};

/// One for each connection, from its first byte to its end.
class client_protocol {
 public:
  virtual ~client_protocol() = default;

  /// Takes requests off the front and hands them on, as far as credit, quotas and memory allow.
  /// False: a whole request has to wait; the connection calls again.
  [[nodiscard]] virtual bool read(received_bytes& from) = 0;
  /// Of a request that is not whole yet. `holds_buffers`: others may wait for them.
  enum class torn : std::uint8_t { none, begun, holds_buffers };
  [[nodiscard]] virtual torn torn_request() const noexcept = 0;
  /// Replies, the last ones, whose requests have not arrived whole: without their rest there will
  /// be none.
  [[nodiscard]] virtual std::size_t unfinished_replies() const noexcept { return 0; }
  /// Memory of the requests that have not been answered, without pooled buffers.
  [[nodiscard]] virtual std::size_t held_bytes() const noexcept { return 0; }
  /// Encodes the replies that are ready into the send buffer, in order, until it is full or the
  /// long one comes.
  virtual void encode_replies() = 0;
  /// Another second has passed.
  virtual void tick() = 0;

  /// What became of batches that were handed to ingest(), each with its ticket.
  virtual void settled(std::span<const ingest_outcome> outcomes) = 0;
  /// The answer of another node to what forward() took, a whole frame. Of a batch: an
  /// acknowledgement, or an error reply. False: there was no room for it, and the client hears
  /// so.
  virtual bool relay(std::uint64_t ticket, std::vector<std::byte> frame) = 0;
  // The answer to what request() took:
  virtual void answer(const control_reply& reply) = 0;
  virtual void answer(fetched_partitions what) = 0;
};

/// Makes the protocol that begins with a connection's first byte; null: there is none.
using protocol_factory = std::function<std::unique_ptr<client_protocol>(
    std::byte first, connection& on, protocol_host& host, assembly_budget& budget)>;

} // namespace lance::actors
