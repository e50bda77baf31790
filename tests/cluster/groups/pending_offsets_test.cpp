// Offsets of open transactions wait in the table of consumer groups until their marker comes.
#include <algorithm>

#include <catch2/catch.hpp>

#include "cluster/groups/group_table.hpp"
#include "tests/wire/vectors.hpp"

using namespace lance;
using namespace lance::cluster;

namespace {

struct pending_table {
  static constexpr topic_partition input{topic_id{1}, 0};
  static constexpr producer_transaction earlier{9, 1};
  static constexpr producer_transaction later{7, 1};

  void apply(const group_entry& entry) {
    const auto bytes = encode(entry);
    REQUIRE(is_group_entry(std::to_integer<std::uint8_t>(bytes[1])));
    REQUIRE(table.apply(decode_group(bytes).value()));
  }
  void send(producer_transaction which, std::uint64_t offset) {
    apply(table.plan_pending({"g", which, 0, {{input, byte_offset{offset}}}}).value());
  }
  void end(producer_transaction which, bool commit) { apply(offsets_settled{"g", which, commit}); }
  void commit_plainly(std::uint64_t offset) {
    apply(group_offsets_kept{"g", {{input, byte_offset{offset}}}});
  }
  [[nodiscard]] std::uint64_t committed() const {
    const auto* group = table.find("g");
    return group == nullptr || group->offsets.empty() ? 0 : group->offsets.at(input).offset.value;
  }

  group_table table;
};

} // namespace

TEST_CASE_METHOD(pending_table, "pending offsets: count only when their own transaction commits") {
  send(earlier, 4);
  send(earlier, 5);
  CHECK_FALSE(table.find("g")->unused());
  end({9, 0}, true);
  CHECK(committed() == 0);
  end(earlier, true);
  CHECK(committed() == 5);
  const auto bytes = table.memory_bytes();
  send({9, 2}, 6);
  CHECK(table.memory_bytes() > bytes);
  end(earlier, true);
  end({9, 2}, false);
  CHECK(committed() == 5);
  CHECK(table.find("g")->pending.empty());
  CHECK(table.memory_bytes() == bytes);
}

TEST_CASE_METHOD(pending_table, "pending offsets: the offset that was written last wins") {
  send(earlier, 5);
  send(later, 6);
  SECTION("the transactions end in their order") {
    end(earlier, true);
    CHECK(committed() == 5);
    end(later, true);
    CHECK(committed() == 6);
  }
  SECTION("the later transaction ends first") {
    const bool commits = GENERATE(false, true);
    end(later, commits);
    end(earlier, true);
    CHECK(committed() == (commits ? 6U : 5U));
  }
  SECTION("a plain commit follows") {
    commit_plainly(2);
    end(later, true);
    CHECK(committed() == 2);
  }
}

TEST_CASE_METHOD(pending_table, "pending offsets: are deleted with their group, offset or topic") {
  send(earlier, 5);
  apply(GENERATE(group_entry{group_removed{"g"}}, group_entry{positions_removed{"g", {input}}},
                 group_entry{topic_forgotten{input.topic}}));
  end(earlier, true);
  CHECK(committed() == 0);
  (void)table.apply(group_removed{"g"});
  CHECK(table.memory_bytes() == 0);
}

TEST_CASE_METHOD(pending_table, "pending offsets: survive a snapshot, also an interrupted one") {
  send(earlier, 1);
  commit_plainly(2);
  send(earlier, 5);
  send(later, 6);
  const auto before = table;
  group_table restored;
  for (const auto& bytes : before.snapshot()) {
    REQUIRE(restored.apply(decode_group(bytes).value()));
    apply(decode_group(bytes).value());
    CHECK(table == before);
  }
  CHECK(restored == before);
  CHECK(restored.memory_bytes() == before.memory_bytes());
}

TEST_CASE_METHOD(pending_table, "pending offsets: are bounded") {
  offsets_pending entry{"g", {}, 0, {}};
  for (std::uint32_t i = 0; i < commit_offsets_max; ++i)
    entry.offsets.push_back({{topic_id{1}, i}, {}, {}, {}, std::string(4'096, 'm')});
  for (entry.transaction.producer = 0; entry.transaction.producer < 14;
       ++entry.transaction.producer)
    REQUIRE(table.apply(table.plan_pending(entry).value()));
  CHECK(table.plan_pending(entry).error().code == errc::throttled);
  end({0, 0}, false);
  CHECK(table.plan_pending(entry));
}

TEST_CASE("pending offsets: the entries have their documented bytes") {
  using wire::test::from_hex;
  const std::vector<partition_offset> offsets{{{topic_id{1}, 2}, byte_offset{3}, record_number{4}}};
  const std::string list = "0100000001000000020000000300000000000000010400000000000000000000000000";
  CHECK(encode(offsets_pending{"g", {7, 8}, 9, offsets, 1}) ==
        from_hex("0163016707000000000000000800000009000100000000000000" + list));
  CHECK(encode(offsets_settled{"g", {7, 8}, true}) ==
        from_hex("0164016707000000000000000800000001"));
  CHECK(encode(positions_restored{"g", offsets}) == from_hex("014f0167" + list));
}
