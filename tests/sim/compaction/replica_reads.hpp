// A committed read of one replica finds its batches as the shard's readers do. The payloads of
// compacted files are read from the disk and compared with the ledger. Segments are never
// rewritten, and the other simulators check their bytes, so the ledger stands in for their
// payloads.
#pragma once

#include <optional>
#include <vector>

#include "cluster/replica/replica.hpp"
#include "tests/sim/compaction/ledger.hpp"
#include "tests/sim/sim_disk.hpp"

namespace lance::sim::compaction {

struct fetch_reply {
  std::vector<std::uint64_t> records;
  std::uint64_t next = 0;
  std::uint64_t stable_end = 0;
  bool lacks_records = false; ///< Compaction has removed records in the range of the reply.
  record_number clean_end;
  record_number mapped_end;
  record_number removed_tombstones_end;
};

/// The disk has no I/O errors while the object lives, but may lose power.
class replica_reads {
 public:
  /// The replica is settled.
  replica_reads(environment& world, ledger& book, cluster::replica& from, sim_disk& disk)
      : world_(world), ledger_(book), known_(from.core().log()), log_(*from.log()), disk_(disk),
        rates_(std::exchange(disk.rates, {})) {}
  ~replica_reads() { disk_.rates = rates_; }
  replica_reads(const replica_reads&) = delete;
  replica_reads& operator=(const replica_reads&) = delete;

  /// Returns nothing if the reader has to retry.
  [[nodiscard]] std::optional<fetch_reply> fetch(std::uint64_t position, std::uint64_t batches);
  /// Has the ledger judge the whole compacted part, and returns the numbers of its records.
  std::vector<std::uint64_t> check_part();

 private:
  result<> read_batch(fetch_reply& reply, std::uint64_t end);
  result<> read_compacted(const storage::located_batch& batch, fetch_reply& reply);
  bool read(fetch_reply& reply, std::uint64_t end, std::uint64_t batches);

  environment& world_;
  ledger& ledger_;
  const cluster::replica_log& known_;
  storage::log& log_;
  sim_disk& disk_;
  sim_rates rates_;
};

/// Returns the first record that DeleteRecords has left, as far as the replica knows.
[[nodiscard]] record_number deleted_before(const cluster::replica_log& known,
                                           const storage::log& log);

} // namespace lance::sim::compaction
