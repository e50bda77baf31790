// A listing answers ListTransactions and DescribeTransaction with what one caller may see of one
// log's transactions. It lives for one request.
#pragma once

#include <cstdint>
#include <string_view>

#include "actors/auth/gate.hpp"
#include "actors/transactions/partition_index.hpp"
#include "cluster/transactions/transaction_coordinator.hpp"

namespace lance::actors {

struct transaction_listing {
  const cluster::transaction_table& table;
  const cluster::transaction_coordinator& coordinator;
  partition_index& partitions;
  visible_names visible;
  std::uint64_t now_ns = 0;

  [[nodiscard]] wire::transaction_list page(const wire::list_transactions_request& request) const;
  /// Returns an empty list for an unknown id.
  [[nodiscard]] wire::transaction_list describe(std::string_view id) const;

 private:
  [[nodiscard]] wire::transaction_info info_of(const cluster::transaction_row& row,
                                               bool with_partitions) const;
};

} // namespace lance::actors
