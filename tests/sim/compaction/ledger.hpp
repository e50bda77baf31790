// The ledger is the model of the partition: it keeps every committed record, and never compacts. It
// judges the compacted parts of the replicas, and the tables of the readers.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/raft/log_terms.hpp"
#include "storage/compaction/compacted_list.hpp"
#include "tests/sim/compaction/environment.hpp"
#include "tests/sim/node/payloads.hpp"

namespace lance::sim::compaction {

/// The map has the number of the newest record of each key that is not deleted.
using key_table = std::map<char, std::uint64_t>;

class ledger {
 public:
  explicit ledger(environment& world) : world_(world) {}

  /// A leader has appended the batch.
  void placed(batch_number number, term in_term, keyed_batch batch);
  /// A replica with these terms knows that the batches below `end` are committed.
  void committed(const cluster::log_terms& terms, batch_number end);
  /// The records below this one are deleted.
  void retain_from(std::uint64_t first);

  [[nodiscard]] batch_number end_number() const noexcept { return end_; }
  [[nodiscard]] std::uint64_t end_record() const noexcept { return rows_.size(); }
  [[nodiscard]] const keyed_record& record(std::uint64_t number) const {
    return rows_.at(number).what;
  }
  void apply(key_table& table, std::uint64_t number) const;

  /// Returns whether a reader may get this record under this number, and reports it otherwise.
  bool check_record(std::uint64_t number, const keyed_record& found);
  /// `kept` has the numbers of all records in the files of the list.
  void check_part(const storage::compacted_list& list, std::span<const std::uint64_t> kept);
  /// A reader has made the table from the records below `end`.
  void check_table(const key_table& table, std::uint64_t end, const std::string& reader);
  /// Returns whether no further pass could remove one of these records.
  [[nodiscard]] bool is_minimal(std::span<const std::uint64_t> kept) const;

 private:
  enum class outcome : std::uint8_t { open, committed, aborted };
  struct row {
    keyed_record what;
    std::uint64_t producer = 0;
    outcome state = outcome::committed;
    std::uint64_t append_ns = 0;
  };

  void add(const keyed_batch& batch);
  [[nodiscard]] bool is_superseded(std::uint64_t number, std::uint64_t end) const;
  void check_removal(const storage::compacted_list& list, std::uint64_t number);

  environment& world_;
  std::map<std::pair<batch_number, term>, keyed_batch> placed_;
  batch_number end_{1};
  std::vector<row> rows_;           // The index is the record number.
  std::uint64_t deleted_end_ = 0;   // DeleteRecords has deleted the records below this number.
  std::uint64_t promised_from_ = 0; // Neither that nor retention touches the records from here on.
};

} // namespace lance::sim::compaction
