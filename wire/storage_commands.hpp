// What a node stores: DescribeStorage (5B), which has no payload and is answered by the node that
// gets it. JSON, with the rules of wire/control_json.hpp. Pure functions, any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/compaction_status.hpp"

namespace lance::wire {

struct stored_partition {
  std::string topic{};
  std::uint32_t partition = 0;
  std::uint64_t bytes = 0; ///< of disk
  std::optional<compaction_status> compaction{};
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partition", self.partition);
    io("bytes", self.bytes);
    io("compaction", self.compaction, {.sparse = true});
  }
  friend bool operator==(const stored_partition&, const stored_partition&) = default;
};

struct node_storage {
  std::string data_dir{};
  std::uint64_t total_bytes = 0; ///< of the file system
  std::uint64_t free_bytes = 0;
  std::vector<stored_partition> partitions{}; ///< that have a replica here
  static void layout(auto& self, auto& io) {
    io("data_dir", self.data_dir);
    io("total_bytes", self.total_bytes);
    io("free_bytes", self.free_bytes);
    io("partitions", self.partitions);
  }
  friend bool operator==(const node_storage&, const node_storage&) = default;
};

[[nodiscard]] std::string encode(const node_storage& storage);
[[nodiscard]] result<node_storage> decode_node_storage(byte_view payload);

} // namespace lance::wire
