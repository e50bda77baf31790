// The table keeps the replicated rows of transactional ids, whose entries are stored as bytes.
#include "cluster/transactions/transaction_table.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/raw_bytes.hpp"

namespace lance::cluster::transaction_table_test {

transaction_row idle_row(std::string name, std::int64_t producer) {
  return {
      .id = std::move(name), .revision = 1, .producer = producer, .epoch = 0, .timeout_ms = 1'000};
}

transaction_row committing_row() {
  return {"t",
          1,
          2,
          0x103,
          5,
          wire::transaction_state::committing,
          1'000,
          6,
          7,
          8,
          wire::transaction_marker{0x103, 5, 6, true},
          producer_step{0x103, 4, producer_step_kind::committed},
          {log_id{9}},
          {"g"}};
}

TEST_CASE("transaction entries: the bytes are those of entries.md") {
  const auto bytes =
      raw({1, 0x60, 1, 't', 1, 0, 0,    0, 0, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3, 1,  0, 0, 0,
           0, 0,    0, 5,   0, 2, 0xe8, 3, 0, 0, 6, 0, 0, 0, 7, 0, 0, 0, 0, 0, 0, 0,  8, 0, 0,
           0, 0,    0, 0,   0, 3, 1,    0, 0, 0, 0, 0, 0, 5, 0, 6, 0, 0, 0, 1, 1, 3,  1, 0, 0,
           0, 0,    0, 0,   4, 0, 1,    1, 1, 0, 0, 0, 9, 0, 0, 0, 1, 0, 0, 0, 1, 'g'});
  const transaction_entry changed = transaction_changed{committing_row()};
  CHECK(encode_transaction(changed) == bytes);
  CHECK(decode_transaction(bytes).value() == changed);
  for (std::size_t size = 0; size < bytes.size(); ++size)
    CHECK_FALSE(decode_transaction(byte_view{bytes}.first(size)));

  auto kept = raw({1, 0x61, 1, 0, 0, 0});
  kept.insert(kept.end(), bytes.begin() + 2, bytes.end());
  CHECK(encode_transaction(transactions_kept{{committing_row()}}) == kept);
  CHECK(encode_transaction(transactions_removed{{{"t", 3}}}) ==
        raw({1, 0x62, 1, 0, 0, 0, 1, 't', 3, 0, 0, 0, 0, 0, 0, 0}));
  CHECK(is_transaction_entry(kept));
  CHECK_FALSE(is_transaction_entry(raw({1, 0x63})));
  CHECK(decode_transaction(raw({2, 0x60})).error().code == errc::unsupported);
}

TEST_CASE("transaction entries: a row that contradicts itself is rejected") {
  const auto decodes = [](const auto& edit) {
    auto edited = committing_row();
    edit(edited);
    return decode_transaction(encode_transaction(transaction_changed{edited})).has_value();
  };
  CHECK(decodes([](auto&) {}));
  CHECK_FALSE(decodes([](auto& it) { it.id.clear(); }));
  CHECK_FALSE(decodes([](auto& it) { it.epoch = exhausted_epoch; }));
  CHECK_FALSE(decodes([](auto& it) { it.decision.reset(); }));
  CHECK_FALSE(decodes([](auto& it) { it.decision->commit = false; }));
  CHECK_FALSE(decodes([](auto& it) { it.state = wire::transaction_state::committed; }));
  CHECK_FALSE(decodes([](auto& it) { it.partitions.emplace_back(9U); }));
}

TEST_CASE("transaction table: changes and removals count only for their revision") {
  transaction_table ids;
  auto next = idle_row("t", 256);
  REQUIRE(ids.apply(transaction_changed{next}, {}));
  CHECK(ids.apply(transaction_changed{next}, {}).error().code == errc::fenced);
  next.revision = 2;
  next.producer = 512;
  REQUIRE(ids.apply(transaction_changed{next}, {}));
  CHECK(ids.find_producer(256) == nullptr);

  REQUIRE(ids.apply(transactions_removed{{{"t", 1}, {"unknown", 1}}}, {}));
  CHECK(ids.find_producer(512) != nullptr);
  REQUIRE(ids.apply(transactions_removed{{{"t", 2}}}, {}));
  CHECK(ids.find_producer(512) == nullptr);
  CHECK(ids.idle().empty());
  CHECK(ids.memory_bytes() == 0);
}

TEST_CASE("transaction table: a snapshot is cut by rows and by bytes") {
  transaction_table ids;
  for (int i = 1; i <= 1'500; ++i)
    REQUIRE(ids.apply(transaction_changed{idle_row(std::to_string(i), i)}, {}));
  auto longest = committing_row();
  longest.partitions.clear();
  longest.groups.clear();
  for (std::uint32_t i = 0; i < wire::transaction_partitions_max; ++i)
    longest.partitions.emplace_back(i);
  for (std::size_t i = 0; i < wire::transaction_groups_max; ++i)
    longest.groups.push_back(std::string(251, 'g') + std::to_string(1'000 + i));
  for (const char letter : {'x', 'y'}) {
    longest.id.assign(255, letter);
    REQUIRE(ids.apply(transaction_changed{longest}, {}));
  }

  transaction_table restored;
  const auto snapshot = ids.snapshot();
  CHECK(snapshot.size() == 3);
  for (const auto& bytes : snapshot)
    REQUIRE(restored.apply(decode_transaction(bytes).value(), {}));
  CHECK(restored == ids);
  CHECK(restored.open().size() == 2);
  CHECK(restored.memory_bytes() == ids.memory_bytes());
}

TEST_CASE(
    "transaction table: the timeout counts from the begin, and at most from the first entry") {
  auto ongoing = idle_row("t", 256);
  ongoing.state = wire::transaction_state::ongoing;
  ongoing.begin_ms = 5'000;
  const auto remaining_ms = [&](std::uint64_t wall_ms) {
    transaction_table ids;
    REQUIRE(ids.apply(transaction_changed{ongoing}, {0, wall_ms * ms_in_ns}));
    // A later entry does not move the deadline, whatever the wall clock says by then.
    REQUIRE(ids.apply(transactions_kept{{ongoing}}, {100 * ms_in_ns, 0}));
    return ids.deadline_ns(ongoing) / ms_in_ns;
  };
  CHECK(remaining_ms(5'300) == 700);
  CHECK(remaining_ms(9'000) == 0);
  CHECK(remaining_ms(1'000) == 1'000);
}

} // namespace lance::cluster::transaction_table_test
