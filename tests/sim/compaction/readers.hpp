// The readers build tables of keys while passes run, and have the ledger judge each finished table.
#pragma once

#include "client/records/tombstone_watch.hpp"
#include "tests/sim/compaction/ledger.hpp"

namespace lance::sim::compaction {

struct fetch_reply {
  std::vector<std::uint64_t> records{};
  std::uint64_t next = 0;
  std::uint64_t stable_end = 0;
  bool lacks_records = false; ///< Compaction has removed records in the range of the reply.
  storage::compacted_list list{};
};

/// A consumer reads from the start to the end, from any replica, and then begins again. Its table
/// must be right if it has finished within delete.retention.ms.
class consumer {
 public:
  static constexpr std::uint64_t fetch_bytes_max = 4000;

  consumer(environment& world, ledger& book) : world_(world), ledger_(book) {}
  [[nodiscard]] std::uint64_t position() const noexcept { return position_; }
  void take(const fetch_reply& reply);

 private:
  environment& world_;
  ledger& ledger_;
  key_table table_;
  std::uint64_t position_ = 0;
  std::uint64_t end_ = 0;
  std::uint64_t began_ns_ = 0;
};

/// A backup follows the two rules of `lnc backup`, and reads from leaders. The next backup is
/// either incremental or a full one. Its table must be right however long it has taken.
class backup {
 public:
  static constexpr std::uint64_t fetch_bytes_max = 600;

  backup(environment& world, ledger& book) : world_(world), ledger_(book) {}
  [[nodiscard]] std::uint64_t position() const noexcept { return position_; }
  void take(const fetch_reply& reply);

 private:
  void start_over();

  environment& world_;
  ledger& ledger_;
  key_table table_;
  std::uint64_t position_ = 0;
  std::optional<std::uint64_t> end_;
  client::tombstone_watch watch_;
};

} // namespace lance::sim::compaction
