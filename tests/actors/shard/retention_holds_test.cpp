#include "actors/shard/retention_holds.hpp"

#include <catch2/catch.hpp>

#include "actors/health/hold_warnings.hpp"

namespace lance::actors {

namespace {

// Partition 3 of `orders` is kept for two groups. Each record has 10 bytes.
struct kept_orders {
  void commit(const std::string& group, std::uint64_t record) {
    answer(group, {.at = at, .offset = byte_offset{10 * record}, .record = record_number{record}});
  }
  void answer(const std::string& group, const wire::group_offset& offset) {
    holds.note_offsets(group, std::span{&offset, 1}, now_ns);
  }
  [[nodiscard]] bool may_delete_to(std::uint64_t record) const {
    return holds.position_in(*hold->kept, now_ns)
        .passes(byte_offset{10 * record}, record_number{record});
  }
  [[nodiscard]] std::string warnings() const {
    std::vector<wire::warning> found;
    add_hold_warnings(holds, now_ns, found);
    std::string text;
    for (const auto& each : found)
      text += each.kind + " " + each.subject + " " + each.groups.front() + ".";
    return text;
  }

  wire::group_partition at{topic_id{7}, 3};
  std::uint64_t now_ns = s_in_ns;
  retention_holds holds;
  std::shared_ptr<retention_holds::hold> hold = holds.add(std::make_shared<const kept_partition>(
      kept_partition{at.topic, at.partition, "orders", {"audit", "billing"}}));
};

} // namespace

TEST_CASE("retention holds: the slowest group decides, and an unknown one keeps all", "[holds]") {
  kept_orders orders;
  orders.commit("audit", 100);
  CHECK_FALSE(orders.may_delete_to(1));
  orders.commit("billing", 40);
  CHECK(orders.may_delete_to(40));
  CHECK_FALSE(orders.may_delete_to(41));
  orders.commit("audit", 5); // The group was reset.
  CHECK_FALSE(orders.may_delete_to(6));
  orders.holds.note_offsets("billing", {}, orders.now_ns); // The group was deleted.
  CHECK_FALSE(orders.may_delete_to(1));
}

TEST_CASE("retention holds: an old answer no longer counts", "[holds]") {
  kept_orders orders;
  orders.commit("audit", 100);
  orders.commit("billing", 100);
  orders.holds.note_low_disks({node_id{2}}, orders.now_ns);
  const std::vector replicas{node_id{1}, node_id{2}};
  CHECK(orders.holds.has_low_disk(replicas, orders.now_ns));
  CHECK_FALSE(orders.holds.has_low_disk(std::span{replicas}.first(1), orders.now_ns));
  orders.now_ns += retention_holds::answer_kept_ns;
  CHECK_FALSE(orders.may_delete_to(1));
  CHECK_FALSE(orders.holds.has_low_disk(replicas, orders.now_ns));
}

TEST_CASE("retention holds: a commit counts with only a record, or only a byte", "[holds]") {
  kept_orders orders;
  orders.answer("audit",
                {.at = orders.at, .offset = wire::unplaced_offset, .record = record_number{30}});
  orders.answer("billing", {.at = orders.at, .offset = byte_offset{200}});
  CHECK(orders.may_delete_to(20));
  CHECK_FALSE(orders.may_delete_to(21));
  orders.commit("billing", 90);
  CHECK(orders.may_delete_to(30));
  CHECK_FALSE(orders.may_delete_to(31));
}

TEST_CASE("retention holds: a low disk takes an eighth, and a full one all", "[holds]") {
  CHECK(segments_given_up(80, storage::disk_level::ok) == 0);
  CHECK(segments_given_up(80, storage::disk_level::warn) == 10);
  CHECK(segments_given_up(1, storage::disk_level::warn) == 1);
  CHECK(segments_given_up(0, storage::disk_level::warn) == 0);
  CHECK(segments_given_up(80, storage::disk_level::stop_writes) == 80);
}

TEST_CASE("retention holds: health names the cause for as long as it lasts", "[holds]") {
  kept_orders orders;
  CHECK(orders.warnings().empty());
  orders.holds.note_held(*orders.hold, 500, orders.now_ns);
  CHECK(orders.warnings() == "retention_waits orders audit.");
  orders.now_ns += retention_holds::answer_kept_ns;
  CHECK(orders.warnings() == "retention_blocked orders audit.");
  orders.commit("audit", 100);
  orders.holds.note_offsets("billing", {}, orders.now_ns);
  CHECK(orders.warnings() == "retention_blocked orders billing.");
  orders.commit("billing", 4);
  CHECK(orders.warnings() == "retention_waits orders billing.");
  orders.holds.note_abandoned("orders", "billing", orders.now_ns);
  orders.hold.reset();
  CHECK(orders.holds.open_questions().groups.empty());
  CHECK(orders.warnings() == "retention_gave_way orders billing.");
  orders.now_ns += retention_holds::abandoned_kept_ns;
  CHECK(orders.warnings().empty());
}

} // namespace lance::actors
