// The reply to FetchPartitions (3B) as it leaves: a front that is made here, and behind it the
// buffers into which shards have read, and what other nodes have sent, where they lie.
#pragma once

#include <cstdint>
#include <vector>

#include "actors/net/partition_fetches.hpp"
#include "wire/checksum.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors {

class partitions_body {
 public:
  /// `from` was read with room for wire::partition_front_bytes() in front of each partition's
  /// batches.
  partitions_body(fetched_partitions&& from, wire::checksum_kind kind);
  partitions_body(const partitions_body&) = delete;
  partitions_body& operator=(const partitions_body&) = delete;

  /// The frame in order, in pieces that leave in a send each. They live as long as this.
  [[nodiscard]] const std::vector<byte_view>& pieces() const noexcept { return pieces_; }
  /// A copy in one piece, for another node.
  [[nodiscard]] std::vector<std::byte> whole() const;
  /// It lies in buffers that other readers may wait for.
  [[nodiscard]] bool lends() const noexcept;
  /// What came from other nodes, and lies in memory of its own.
  [[nodiscard]] std::size_t relayed_bytes() const noexcept;
  /// Of the partitions that have an answer, in their order.
  [[nodiscard]] const std::vector<wire::partition_entry>& entries() const noexcept {
    return entries_;
  }
  /// Returns the text, `CODE: sentence`, of an entry that was refused.
  [[nodiscard]] std::string refusal(const wire::partition_entry& entry) const;

 private:
  void add_shard(const fetched_partitions::shard_answer& from, const fetched_partitions& all);
  void add_node(const fetched_partitions::node_answer& from);
  void add_ends(const fetched_partitions& all);
  void put_in_front(std::uint32_t partition, wire::partition_outcome outcome, byte_view answer);
  void put_behind(std::uint32_t partition, wire::partition_outcome outcome, std::uint64_t begin,
                  std::uint64_t length);
  void add_piece(byte_view piece);
  void seal(wire::checksum_kind kind);

  std::vector<runtime::message_ref<read_reply>> replies_;
  std::vector<std::vector<std::byte>> frames_; ///< of other nodes
  std::vector<byte_view> relayed_;             ///< their data
  std::vector<wire::partition_entry> entries_;
  std::vector<wire::partition_entry> behind_; ///< those whose answers lie behind the front
  std::vector<std::byte>
      front_; ///< answers without batches; once sealed all that precedes the rest
  std::vector<byte_view> pieces_;
  std::uint64_t data_bytes_ = 0; ///< behind the front
};

} // namespace lance::actors
