// An entry of a `__groups` log that decodes is encoded to the same bytes, and belongs to one table.
// Snapshots of transactions and of groups with pending offsets give equal tables.
//
// An input has entries, each behind its length in one byte.
#include "cluster/groups/group_table.hpp"
#include "cluster/transactions/transaction_table.hpp"
#include "tests/fuzz/target.hpp"

namespace lance::fuzz {

namespace {

struct coordinator_tables {
  cluster::transaction_table transactions;
  cluster::group_table groups;

  /// Returns whether a table has taken the entry.
  bool apply(byte_view bytes) {
    constexpr cluster::transaction_time now{s_in_ns, 1'700'000'000 * s_in_ns};
    const auto of_group = cluster::decode_group(bytes);
    if (const auto entry = cluster::decode_transaction(bytes)) {
      LANCE_CHECK(!of_group && cluster::is_transaction_entry(bytes), bytes.size());
      LANCE_CHECK(same(cluster::encode_transaction(*entry), bytes), bytes.size());
      return transactions.apply(*entry, now).has_value();
    }
    if (!of_group)
      return false;
    LANCE_CHECK(same(cluster::encode(*of_group), bytes), bytes.size());
    return groups.apply(*of_group).has_value();
  }
};

} // namespace

const std::uint64_t allocated_bytes_max = 8 * MiB;

void one_input(byte_view input) {
  decisions choose{input};
  coordinator_tables all;
  for (int entries = 0; !choose.rest().empty() && entries < 64; ++entries)
    all.apply(choose.bytes(choose.byte()));
  const auto rows = all.transactions.rows().size();
  LANCE_CHECK(all.transactions.open().size() + all.transactions.idle().size() == rows, rows);
  for (const auto& [id, row] : all.transactions.rows())
    if (const auto* const owner = all.transactions.find_producer(row.producer))
      LANCE_CHECK(all.transactions.find(owner->id) == owner, row.producer);

  coordinator_tables fresh;
  for (const auto& snapshot : {all.transactions.snapshot(), all.groups.snapshot()})
    for (const auto& entry : snapshot)
      LANCE_CHECK(fresh.apply(entry), entry.size());
  LANCE_CHECK(fresh.transactions == all.transactions, rows);
  LANCE_CHECK(fresh.transactions.memory_bytes() == all.transactions.memory_bytes(), rows);
  LANCE_CHECK(fresh.groups == all.groups, all.groups.groups().size());
}

} // namespace lance::fuzz
