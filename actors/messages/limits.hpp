// The bounds of the server's own queues, each with its reason.
#pragma once

#include <cstddef>
#include <cstdint>

#include "runtime/types.hpp"

namespace lance::actors {

/// Ingest frames of one connection that wait for their reply. 4,096 frames of 1 KiB are twice what
/// a flush of this class of disks lets pass meanwhile; beyond it the connection is not read.
inline constexpr std::size_t replies_outstanding_max = 4096;

/// A connection whose requests and unsent replies take more memory than this is not read.
inline constexpr std::size_t pending_bytes_max = 1 * MiB;
/// The same while the memory for requests is scarce. A connection that has no more than this is
/// never closed for its memory.
inline constexpr std::size_t pending_bytes_min = 16 * KiB;

/// A network actor gives its lane back after this time, so that the lane serves its sockets, timers
/// and other actors. The step that has begun is finished first.
inline constexpr std::uint64_t turn_limit_ns = 5 * ms_in_ns;
/// A connection compares the clock with that limit each time it has handled so many bytes.
inline constexpr std::size_t clock_check_bytes = 64 * KiB;

/// Up to here a torn frame is gathered in the connection's own memory instead of pooled buffers:
/// with the largest number of connections that stays below the pools themselves.
inline constexpr std::size_t small_frame_bytes = 4096;

/// Keepalives of a connection that are answered at once, and so many more with each sweep (a
/// second); of those beyond, so many are answered later, in no order with other replies.
inline constexpr unsigned keepalives_at_once = 1024;
inline constexpr unsigned keepalives_per_sweep = 4;
inline constexpr unsigned keepalives_owed_max = 64;

/// Receive buffers of one connection that wait to be cut while it is held back.
inline constexpr std::size_t inputs_waiting_max = 2;

/// Replies are gathered into buffers of this size: 372 acknowledgements, one send.
inline constexpr std::size_t send_buffer_bytes = 16 * KiB;
inline constexpr std::uint32_t send_buffers = 256;

/// A peer that takes none of its replies, or leaves a frame half sent, for this long is gone.
inline constexpr std::uint64_t stalled_peer_ns = 30 * s_in_ns;

/// The same while others wait for the buffers that its half-sent frame holds.
inline constexpr std::uint64_t contended_peer_ns = 2 * s_in_ns;

/// Of the receive buffers, connections that wait for room for a large torn frame may hold so much;
/// a further one is parked (connection::park), or closed if there is no memory for that.
inline constexpr std::uint32_t assembly_waiters_share = 8;

/// Batches that span several receive buffers stay in at most this part of them; further ones are
/// copied. The waiting connections of the two other shares hold up to three quarters.
inline constexpr std::uint32_t borrowed_receive_share = 6;

/// Messages under way between two actors. One carries up to a turn's frames or runs, and keeps the
/// memory for them; more of them would only let a queue grow whose other end is the bottleneck.
inline constexpr std::size_t messages_in_flight = 64;
/// A reader who takes nothing of his reply for this long, while others wait for the buffers that it
/// lies in, is put out: below 128 KiB/s he would hold them up for as long as he likes.
inline constexpr std::uint64_t contended_reader_ns = 2 * s_in_ns;

/// After the last reply of a drain the peer may read it in peace before the socket is closed for
/// good: closing over bytes that nobody read would take back replies not yet delivered.
inline constexpr std::uint64_t farewell_ns = 1 * s_in_ns;

/// Bytes of decompressed payloads that wait for ingestion, per network lane.
inline constexpr std::uint64_t decompressed_bytes_max = 32 * MiB;

/// Logs above are the broker's own (cluster::internal_logs): for clients they do not exist.
inline constexpr std::uint32_t client_log_max = 0xfffe'ffff;

/// An encrypted connection takes and gives whole records of up to 16 KiB and some; four of them in
/// a buffer keep the number of sends small. Ciphertext waits only while the socket takes it. Who
/// finds no buffer for it sends single records, in 16 KiB of the connection's own.
inline constexpr std::size_t secure_buffer_bytes = 64 * KiB;
inline constexpr std::uint32_t cipher_buffers = 64;

/// Until it has shown who it is, a connection sends frames up to this: the longest token.
inline constexpr std::uint32_t stranger_frame_bytes = 8 * KiB;
/// The token of an issuer is longer, so this limit applies on a node that has issuers.
inline constexpr std::uint32_t issuer_frame_bytes = 64 * KiB;
/// And it has so long to do so; where strangers may read, it is not asked to.
inline constexpr std::uint64_t stranger_limit_ns = 10 * s_in_ns;
/// Wrong tokens on one connection before it is closed. Tokens are too long to be guessed; who tries
/// so often is broken or up to something.
inline constexpr unsigned failed_logins_max = 10;

/// Who is over quota waits unread for up to this long: the published client takes that for a slow
/// server, and gives up at 30 s. Who would have to wait longer is refused and told how long.
inline constexpr std::uint64_t quota_hold_ns = 10 * s_in_ns;
/// And a refusal takes so long: some clients send the same batch again at once, which costs the
/// node as much as taking it.
inline constexpr std::uint64_t quota_refusal_ns = 1 * s_in_ns;
/// Of the receive buffers, connections that wait for quota hold up to three each: so many wait at a
/// time, the others are refused. Parked connections hold none, and do not count.
inline constexpr std::uint32_t quota_waiters_share = 8;
/// Waits shorter than this are not worth a timer of their own; longer ones are looked at again,
/// since quotas change while the node runs.
inline constexpr std::uint64_t quota_step_ns = 1 * ms_in_ns;
inline constexpr std::uint64_t quota_look_ns = 500 * ms_in_ns;

/// The answer to a batch, which waits in a session for its turn: an error reply of the longest text
/// at most.
inline constexpr std::size_t batch_reply_bytes_max = 44 + 1024;

/// Clients' frames under way to one other node, from one network actor, until their answers are
/// back: what a link of 1 GB/s takes in 16 ms, and as much memory as the leader may need for them.
inline constexpr std::uint64_t forward_bytes_max = 16 * MiB;
/// No answer of another node for so long, and it is answered for. The longest that a read may be
/// held is shorter.
inline constexpr std::uint64_t forward_limit_ns = 30 * s_in_ns;
/// What a fetch returns at most: clients may be far away, and ask again only after a whole answer.
/// Storage gives less when its buffers are scarce. A batch that is longer is returned alone.
inline constexpr std::uint32_t fetched_bytes_max = 4 * MiB;
/// Kafka's clients have one fetch under way. Those that allow more for a single partition get so
/// much at most, if their shard has enough free buffers.
inline constexpr std::uint32_t long_fetched_bytes_max = 16 * MiB;
/// Partitions in the last fetches of all connections, per network lane: 256 readers of the largest
/// topics. One takes some 250 bytes. Beyond it, fetches that have their answer are evicted; if that
/// is not enough, a further fetch is refused.
inline constexpr std::size_t fetched_partitions_max = 256 * 1024;
/// A fetch of up to so many partitions is never refused: it costs about as much as its connection.
inline constexpr std::size_t narrow_fetch_partitions = 64;
/// The client of a refused one tries again after so long.
inline constexpr std::uint64_t fetch_refusal_ms = 1000;

/// A TLS handshake takes one or two round trips; who needs longer than this keeps a place occupied.
inline constexpr std::uint64_t handshake_limit_ns = 10 * s_in_ns;

} // namespace lance::actors
