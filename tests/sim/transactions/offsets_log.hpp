// The simulated `__groups` log has the copy job's consumer group in the product's group table. The
// member that joined last owns the group's only partition. The steps around the table imitate
// actors/groups/transactional_offsets.cpp.
#pragma once

#include <functional>

#include "cluster/groups/group_table.hpp"
#include "tests/sim/transactions/coordinator_log.hpp"
#include "tests/sim/transactions/ledger.hpp"

namespace lance::sim::transactions {

class offsets_log {
 public:
  static constexpr const char* group = "copy";

  struct commit_request {
    wire::join_transaction_request join;
    std::uint64_t generation = 0;
    std::uint64_t next_input = 0;
    attempt_part part;
    /// A TxnOffsetCommit of the older protocol can enter its producer's next transaction, as in
    /// Kafka. No promise covers that, so the simulator drops the request if this returns true.
    std::function<bool()> is_outdated;
  };

  offsets_log(environment& world, coordinator_log& coordinator, ledger& book);
  ~offsets_log();

  void elect();
  /// The next four take a message that has arrived. The value of this reply is the generation.
  void join_group(const callback<status_reply>& reply);
  /// The value of this reply is the next input.
  void fetch_stable(const callback<status_reply>& reply);
  void commit(const commit_request& request, const callback<status_reply>& reply);
  void settle(const wire::transaction_marker& marker, const callback<status_reply>& reply);
  /// The leader asks the coordinator about each transaction with pending offsets.
  void check_open();

  [[nodiscard]] bool is_stable() const { return committed_.find(group)->pending.empty(); }

 private:
  class leader;
  using entry = cluster::group_entry;

  void on_commit(const entry& committed);

  environment& world_;
  coordinator_log& coordinator_;
  ledger& ledger_;
  cluster::group_table committed_;
  std::vector<attempt_part> parts_; // An offset in bytes is a place in this list.
  replicated_log<entry, leader> log_;
};

} // namespace lance::sim::transactions
