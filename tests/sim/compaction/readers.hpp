// The readers build tables of keys while passes run, and have the ledger judge each finished table.
#pragma once

#include "client/records/tombstone_watch.hpp"
#include "tests/sim/compaction/replica_reads.hpp"

namespace lance::sim::compaction {

/// A consumer reads from the start to the end, from any replica, and then begins again. Its table
/// must be right if it has finished within delete.retention.ms.
class consumer {
 public:
  consumer(environment& world, ledger& book) : world_(world), ledger_(book) {}
  void read(replica_reads& from);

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
  backup(environment& world, ledger& book) : world_(world), ledger_(book) {}
  void read(replica_reads& from);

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
