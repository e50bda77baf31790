// Pending offsets are those that open transactions have committed for one consumer group. They
// count when their transaction commits. As in Kafka, the offset that was written last wins, in
// whichever order the transactions end.
//
// The class is pure, and belongs to a group_table.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster/groups/group.hpp"

namespace lance::cluster {

class pending_offsets {
 public:
  struct transaction {
    std::int16_t epoch = -1;
    std::set<topic_partition> partitions; ///< A transaction without partitions is removed.
    friend bool operator==(const transaction&, const transaction&) = default;
  };

  void add(const offsets_pending& entry);
  /// Removes a transaction, and returns the offsets that count from now on.
  [[nodiscard]] std::vector<partition_offset> settle(producer_transaction which, bool commit);
  /// Deleting a topic or a partition's offset drops its pending offsets in all transactions.
  void drop(topic_partition at);
  void drop(topic_id topic);

  [[nodiscard]] bool empty() const noexcept { return transactions_.empty(); }
  [[nodiscard]] bool contains(topic_partition at) const { return offsets_.contains(at); }
  [[nodiscard]] std::vector<topic_partition> partitions() const;
  [[nodiscard]] const std::map<producer_transaction, transaction>& transactions() const noexcept {
    return transactions_;
  }
  [[nodiscard]] std::size_t memory_bytes() const noexcept { return memory_bytes_; }
  /// Returns entries that restore these offsets, and change nothing where they are present.
  [[nodiscard]] std::vector<offsets_pending> snapshot(const std::string& group) const;

  friend bool operator==(const pending_offsets&, const pending_offsets&) = default;

 private:
  struct ranked_offset {
    std::uint64_t rank = 0;
    partition_offset offset;
    friend bool operator==(const ranked_offset&, const ranked_offset&) = default;
  };

  void remove(topic_partition at, producer_transaction which);
  void remove_up_to(topic_partition at, std::uint64_t rank);

  std::map<topic_partition, std::map<producer_transaction, ranked_offset>> offsets_;
  std::map<producer_transaction, transaction> transactions_;
  std::size_t memory_bytes_ = 0;
};

} // namespace lance::cluster
