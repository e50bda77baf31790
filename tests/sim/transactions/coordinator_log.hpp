// Each leader of this simulated `__groups` log runs the product's transaction coordinator, on a
// table that it has read from a snapshot.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cluster/transactions/transaction_table.hpp"
#include "tests/sim/transactions/replicated_log.hpp"

namespace lance::sim::transactions {

class coordinator_log {
 public:
  /// A marker without a partition is for the consumer group.
  using marker_receiver = std::function<void(std::optional<log_id>, const wire::transaction_marker&,
                                             const callback<status_reply>&)>;

  coordinator_log(environment& world, marker_receiver receiver);
  ~coordinator_log();

  /// Gives an id a row whose epoch and number are about to overflow.
  void age(const std::string& id);
  void elect();
  /// Notes the rows of a replica that falls behind from now on.
  void isolate_replica();
  /// Continues from that replica's rows, as `lance new-cluster` does.
  void found_new_cluster();

  /// Requests reach the coordinator over the simulated network.
  void request(const wire::transaction_request& asked, callback<wire::transaction_reply> then);
  void join(const wire::join_transaction_request& asked,
            callback<wire::join_transaction_reply> then);
  void abort(const std::string& id);

  /// Counts the id's initializations and transactions. Each replaces the outcome of the one before.
  [[nodiscard]] std::uint64_t beginnings(const std::string& id) { return beginnings_[id]; }
  [[nodiscard]] std::size_t open_transactions() const noexcept { return committed_.open().size(); }

 private:
  class leader;
  using entry = cluster::transaction_entry;

  void on_commit(const entry& committed);
  [[nodiscard]] cluster::transaction_time now() const noexcept;
  [[nodiscard]] cluster::transaction_table copy_table() const;

  environment& world_;
  marker_receiver receiver_;
  cluster::transaction_table committed_;
  cluster::transaction_table isolated_;
  std::uint64_t cluster_ = 0;
  std::map<std::string, std::uint64_t> beginnings_;
  replicated_log<entry, leader> log_;
};

} // namespace lance::sim::transactions
