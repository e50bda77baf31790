// What nodes say to each other, as frames: the header, the greeting, the refusal. What the frames
// of replication hold is cluster/replica/message_bytes. The layout stands in wire/protocol.md,
// "Between nodes".
//
// Pure functions, any thread. Lengths are compared with their bounds before memory is taken for
// them; a peer that sends anything else than these pages say is cut off.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/format_range.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

enum class peer_kind : std::uint8_t {
  hello = 0x01,     ///< the first frame of either side, the dialler's before the other's
  refusal = 0x02,   ///< instead of a hello, or later: why the connection ends now
  condition = 0x03, ///< what the sender says of itself: wire/node_condition.hpp
  leaders = 0x04,   ///< the logs that the sender leads: wire/leader_states.hpp
  relay = 0x05,     ///< the nodes that the sender reaches, and their logs: wire/leader_states.hpp
  messages = 0x10,  ///< of the groups, without batches; those of many groups travel together
  append = 0x11,    ///< one message, and what travels beside it (batches, a new start) as bulk
  forward = 0x20,   ///< a client's frame for who leads its log, as bulk
  forwarded = 0x21, ///< the frame that answers it, as bulk
};

/// Of what follows a header. The body holds numbers: an append of 1 MiB over many terms is the
/// longest. The bulk holds batches: one of the largest size, or as many as an append carries.
inline constexpr std::uint32_t peer_body_bytes_max = 512 * KiB;
inline constexpr std::uint32_t peer_bulk_bytes_max = 17 * MiB;
/// Before the hello was answered, nobody sends more.
inline constexpr std::uint32_t peer_greeting_bytes_max = 1024;
/// Before 0.6.0 a condition had the bound of a greeting.
inline constexpr std::uint32_t peer_condition_bytes_max = 16 * KiB;

struct peer_header {
  peer_kind kind{};
  std::uint32_t body_bytes = 0;
  std::uint32_t bulk_bytes = 0;
  std::uint32_t body_crc = 0; ///< CRC-32C
  static constexpr void layout(auto& self, auto& io) {
    io.mark("LNCP\1");
    io(self.kind);
    io.gap(2);
    io.all(self.body_bytes, self.bulk_bytes, self.body_crc);
  }
  friend bool operator==(const peer_header&, const peer_header&) = default;
};
inline constexpr std::size_t peer_header_bytes = 24;

/// The header of a frame with this body and so much bulk behind it.
[[nodiscard]] std::array<std::byte, peer_header_bytes>
encode_peer_header(peer_kind kind, byte_view body, std::uint32_t bulk_bytes) noexcept;

/// Errors: bad_frame (magic, version, kind, checksum, or a length above its bound; bulk where there
/// is none; before the greeting, anything but that). `bytes` has peer_header_bytes.
[[nodiscard]] result<peer_header> judge_peer_header(byte_view bytes, bool greeted) noexcept;

/// Whether the body is the one that the header speaks of.
[[nodiscard]] bool holds(const peer_header& header, byte_view body) noexcept;

using uuid = std::array<std::byte, 16>;

/// Which of the two connections of a pair: so that elections never wait behind bulk data.
enum class peer_lane : std::uint8_t { control = 0, bulk = 1 };

/// Versions of everything behind the hello that this build speaks, both ends included.
inline constexpr std::uint8_t peer_version_min = 1;
inline constexpr std::uint8_t peer_version_max = 1;

/// The newest formats that a node reads (runtime/formats.hpp), in the low byte of its features.
/// Builds before format levels say 0, and read the oldest.
[[nodiscard]] constexpr std::uint32_t formats_read(std::uint64_t features) noexcept {
  return std::max(runtime::oldest_formats, static_cast<std::uint32_t>(features & 0xffU));
}

/// The node takes frames of the kind `condition`. Others would cut the connection.
inline constexpr std::uint64_t takes_condition = 1U << 8U;

/// The node offers a pair of connections for each of its shards, whose number is in bits 16 to 23.
inline constexpr std::uint64_t offers_shard_pairs = 1U << 9U;
inline constexpr unsigned shards_shift = 16;

/// Returns the features with which a node of so many shards, at most 255, offers their pairs.
[[nodiscard]] constexpr std::uint64_t shard_features(std::size_t shards) noexcept {
  return shards < 2 ? 0 : offers_shard_pairs | (std::uint64_t{shards} << shards_shift);
}

/// Returns how many pairs for shards join two nodes with these features: none, or at least two.
[[nodiscard]] constexpr std::uint8_t shard_pairs(std::uint64_t a, std::uint64_t b) noexcept {
  const auto fewer = std::min(static_cast<std::uint8_t>(a >> shards_shift),
                              static_cast<std::uint8_t>(b >> shards_shift));
  return (a & b & offers_shard_pairs) != 0 && fewer >= 2 ? fewer : std::uint8_t{0};
}

/// The pair that all nodes have. The pairs for shards are numbered from 1.
inline constexpr std::uint8_t main_pair = 0;

inline constexpr std::size_t cluster_name_bytes_max = 64;
inline constexpr std::size_t rack_bytes_max = 64;

struct peer_hello {
  std::uint8_t version_min = peer_version_min;
  std::uint8_t version_max = peer_version_max;
  peer_lane lane = peer_lane::control;
  std::uint8_t pair = main_pair; ///< at most shard_pairs() of the two nodes
  node_id node;
  std::uint64_t incarnation = 0; ///< counts the starts of the process on its data directory
  /// See formats_read(), takes_condition and shard_pairs(). The other side ignores unknown bits.
  std::uint64_t features = 0;
  uuid cluster{};               ///< of the cluster that was formed; zero: none yet
  uuid identity{};              ///< of the data directory: a wiped node is another one
  std::string cluster_name{};   ///< cluster.id, 1 to 64 bytes
  std::string client_address{}; ///< where clients of this node connect, up to 255 bytes
  std::string rack{};           ///< up to 64 bytes
  static void layout(auto& self, auto& io) {
    io.all(self.version_min, self.version_max);
    io(self.lane, up_to(peer_lane::bulk));
    io(self.pair);
    io(self.node);
    io.gap(2);
    io.all(self.incarnation, self.features, self.cluster, self.identity);
    io(self.cluster_name, {.bytes_max = cluster_name_bytes_max});
    io(self.client_address);
    io(self.rack, {.bytes_max = rack_bytes_max});
  }
  friend bool operator==(const peer_hello&, const peer_hello&) = default;
};

[[nodiscard]] std::vector<std::byte> encode(const peer_hello& hello);
/// Errors: bad_format.
[[nodiscard]] result<peer_hello> decode_peer_hello(byte_view body);

/// The newest version both speak; unsupported when there is none.
[[nodiscard]] result<std::uint8_t> common_version(const peer_hello& a,
                                                  const peer_hello& b) noexcept;

enum class refusal_reason : std::uint8_t {
  version = 1,   ///< no common version
  cluster = 2,   ///< another cluster, by name or by uuid
  node = 3,      ///< a node of that number is not expected, or it is the receiver's own
  identity = 4,  ///< the number is known under another uuid, or the certificate bears another name
  duplicate = 5, ///< this lane of the pair is open already
  incarnation = 6, ///< a later start of the same node was seen
  malformed = 7,   ///< the bytes are none of these pages
};
inline constexpr std::size_t refusal_sentence_bytes_max = 256;

struct peer_refusal {
  refusal_reason reason{};
  std::string sentence{}; ///< for the log of the other side
  static void layout(auto& self, auto& io) {
    io(self.reason, {.least = 1, .most = 7});
    io.rest(self.sentence, {.bytes_max = refusal_sentence_bytes_max});
  }
  friend bool operator==(const peer_refusal&, const peer_refusal&) = default;
};

[[nodiscard]] std::vector<std::byte> encode(const peer_refusal& refusal);
/// Errors: bad_format.
[[nodiscard]] result<peer_refusal> decode_peer_refusal(byte_view body);

} // namespace lance::wire
