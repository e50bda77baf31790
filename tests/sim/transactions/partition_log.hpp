// A simulated partition has the product's producer table and outcomes, and a committed reader. Each
// leader rebuilds its table as a rebased replica does. The steps around the table imitate
// actors/shard/ingestion_transactions.cpp. The partition checks these promises:
//
// - The stable end never goes back, and every batch below it has an outcome.
// - No batch joins a transaction whose marker the partition has acknowledged.
#pragma once

#include <set>
#include <vector>

#include "storage/format/producer_table.hpp"
#include "storage/format/segment_outcomes.hpp"
#include "tests/sim/transactions/coordinator_log.hpp"
#include "tests/sim/transactions/ledger.hpp"

namespace lance::sim::transactions {

class partition_log {
 public:
  struct produce_request {
    wire::join_transaction_request join;
    std::uint64_t sequence = 0;
    attempt_part record;
  };

  partition_log(environment& world, log_id id, coordinator_log& coordinator, ledger& book);
  ~partition_log();

  void elect();
  /// The partition takes a batch or a marker that has arrived.
  void produce(const produce_request& request, const callback<status_reply>& reply);
  void write_marker(const wire::transaction_marker& marker, const callback<status_reply>& reply);
  /// The leader asks the coordinator about each open transaction.
  void check_open();

  [[nodiscard]] bool is_read_to_end() const noexcept { return read_ == headers_.size(); }
  [[nodiscard]] const std::vector<storage::batch_header>& headers() const noexcept {
    return headers_;
  }
  [[nodiscard]] const storage::segment_outcomes& outcomes() const noexcept { return outcomes_; }

 private:
  class leader;
  struct entry {
    storage::batch_header header;
    attempt_part record;
  };

  void on_commit(const entry& committed);
  void read_committed(storage::producer_table& table);
  [[nodiscard]] storage::producer_table rebuild_table();

  environment& world_;
  log_id id_;
  coordinator_log& coordinator_;
  ledger& ledger_;
  std::vector<storage::batch_header> headers_; // Only committed batches have a header here.
  std::vector<attempt_part> records_;
  storage::segment_outcomes outcomes_{batch_number{1}};
  std::size_t read_ = 0;
  std::set<std::pair<std::uint64_t, std::uint32_t>> ended_; // Each has a producer and a number.
  replicated_log<entry, leader> log_;
};

} // namespace lance::sim::transactions
