// What a node says of a client's frame that it hands to the leader of the log, and of the frame
// that answers it: bodies of the frames `forward` and `forwarded` (wire/peer.hpp), whose bulk the
// client's frame and its answer are, byte for byte. The layout stands in wire/protocol.md, "Between
// nodes".
//
// Pure functions, any thread. Lengths are compared with their bounds before memory is taken for
// them.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/batch_commands.hpp"
#include "wire/checksum.hpp"

namespace lance::wire {

/// Where the answer belongs. Means something to the node that asked, and is given back unread.
struct reply_place {
  std::uint16_t network = 0;
  std::uint32_t session = 0;
  std::uint32_t generation = 0;
  std::uint64_t ticket = 0;
  /// The answer; a frame that is forwarded has more behind the network (forward_head).
  static constexpr void layout(auto& self, auto& io) {
    io(self.network);
    io.gap(2);
    io.all(self.session, self.generation, self.ticket);
    io.gap(4);
  }
  friend bool operator==(const reply_place&, const reply_place&) = default;
};

/// A frame goes through so many nodes behind the first: one that the client's node takes for the
/// leader, and one that this one does. Then somebody's knowledge is too old.
inline constexpr std::uint8_t forward_hops_max = 2;
/// A certificate with more or longer names is known by those within: less is allowed then, not
/// more.
inline constexpr std::size_t forward_identities_max = 64;
inline constexpr std::size_t forward_identity_bytes_max = 1024;

struct forward_head {
  reply_place place;
  std::uint8_t hops = 1; ///< nodes it has been handed to, the receiver included
  bool judged = false;   ///< rules are in force where it came in: only what they allow is shown
  checksum_kind kind = checksum_kind::iso_hdlc; ///< of the client's connection
  producer_identity producer;                   ///< that its batches are of; 0: nobody's
  std::vector<std::string> identities;          ///< of the client; the origin's gate let it through
  /// The client's address decides which ACLs apply. Nodes send it from format level 4 on.
  std::optional<std::string> address{};
  static void layout(auto& self, auto& io) {
    auto& [network, session, generation, ticket] = self.place;
    io(network);
    io(self.hops, {.least = 1, .most = forward_hops_max});
    io.flags({}, self.judged, self.address);
    io.all(session, generation, ticket, self.producer.producer, self.producer.epoch);
    io(self.kind, up_to(checksum_kind::castagnoli));
    io.count(self.identities, {.count_max = forward_identities_max, .width = 1});
    io.gap(2);
    io.elements(self.identities, {.bytes_max = forward_identity_bytes_max});
    if (self.address)
      io(*self.address);
  }
  friend bool operator==(const forward_head&, const forward_head&) = default;
};

[[nodiscard]] std::vector<std::byte> encode(const forward_head& head);
/// Errors: bad_format.
[[nodiscard]] result<forward_head> decode_forward(byte_view body);

inline constexpr std::size_t forwarded_bytes = 24;
[[nodiscard]] std::array<std::byte, forwarded_bytes>
encode_forwarded(const reply_place& place) noexcept;
/// Errors: bad_format.
[[nodiscard]] result<reply_place> decode_forwarded(byte_view body) noexcept;

/// On its way each of these bodies ends with the sum of the bulk beside it: a client's header has
/// none over its log and its numbers.
void add_bulk_sum(std::vector<std::byte>& body, byte_view bulk);
/// Takes the sum off again. False: it is not this bulk's, or missing.
[[nodiscard]] bool take_bulk_sum(std::vector<std::byte>& body, byte_view bulk) noexcept;

} // namespace lance::wire
