// A partition's leader remembers which records it has sent to each of Kafka's consumers, and tells
// coordinators (lookup_kind::sent). A fetch names no consumer group, so a reader is known by its
// client id and its address, which the coordinator also knows of its members. Pure; any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "runtime/fnv.hpp"
#include "wire/batch_commands.hpp"

namespace lance::wire {

/// The high half is a hash of the client id, and the low half one of the address. Bit 0 is clear.
using reader_tag = std::uint64_t;
/// The reader has fetched through another node, or is no member of its group.
inline constexpr reader_tag unnamed_reader = 0;

[[nodiscard]] constexpr reader_tag tag_of_reader(std::string_view client_id,
                                                 std::string_view address) noexcept {
  return (runtime::fnv1a(client_id) << 32U) | (runtime::fnv1a(address) & 0xffff'fffcU) | 2U;
}
[[nodiscard]] constexpr bool have_same_client_id(reader_tag a, reader_tag b) noexcept {
  return a >> 32U == b >> 32U;
}

/// A leader remembers so many ranges of one partition.
inline constexpr std::size_t sent_ranges_max = 128;

/// An empty range ends the list, and says that the leader knows too little below its `end`.
struct sent_range {
  reader_tag reader = unnamed_reader;
  std::uint64_t first = 0;
  std::uint64_t end = 0;
  /// The reader has asked for the first record again after its deletion, so it had dropped them.
  bool dropped = false;

  [[nodiscard]] constexpr offset_lookup_reply as_reply() const noexcept {
    return {byte_offset{reader | (dropped ? 1U : 0U)}, record_number{first}, end};
  }
  [[nodiscard]] static constexpr sent_range of(const offset_lookup_reply& reply) noexcept {
    return {reply.offset.value & ~reader_tag{1}, reply.first_record.value, reply.time_ns,
            (reply.offset.value & 1U) != 0};
  }
  friend bool operator==(const sent_range&, const sent_range&) = default;
};

} // namespace lance::wire
