// A Kafka client commits record numbers, and the coordinator finds their places when it needs them.
#include "actors/groups/offset_places.hpp"

#include <catch2/catch.hpp>

#include "runtime/released_formats.hpp"
#include "tests/actors/groups/group_node.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors {

namespace {

/// Partition 0 of "orders" has batches of 10 records and 1,000 bytes. Term 3 begins at record 50.
struct placing_node {
  explicit placing_node(std::uint32_t level = runtime::newest_formats) : node(disk, level) {
    node.take_charge();
  }

  cluster::error_code commit(std::uint64_t record, std::optional<std::uint32_t> epoch = {},
                             byte_offset place = wire::unplaced_offset) {
    const wire::commit_classic_group_request request{
        .group = "readers", .offsets = {{{topic_id{1}, 0}, place, record_number{record}, epoch}}};
    const auto told = node.ask(wire::command::commit_classic_group, encode(request));
    return cluster::error_code{wire::decode_kafka_code(told.payload).value()};
  }
  wire::group_offset stored() {
    const auto told = node.ask(wire::command::get_group_positions,
                               encode(wire::get_group_positions_request{"readers", {}}));
    return wire::decode_group_positions(told.payload).value().offsets.at(0);
  }
  /// Sends a request whose answer has to wait for the partition's leader.
  void post(wire::command code, std::vector<std::byte> payload) {
    node.answers.clear();
    node.core.handle({{}, code, std::move(payload), nullptr}, node.now);
    node.settle();
    REQUIRE(node.answers.empty());
    REQUIRE(node.calls.size() == 1);
  }
  void describe() { post(wire::command::describe_group, wire::encode_group_name("readers")); }
  wire::group_partition_info described() const {
    return wire::decode_group_description(node.answers.back().payload).value().partitions.at(0);
  }

  void answer_as_leader(std::uint64_t first_record = 0, std::uint64_t end_record = 1000) {
    const auto call = std::exchange(node.calls, {}).at(0);
    const auto asked =
        wire::decode_fetch_partitions(byte_view{call.frame}.subspan(wire::frame_header_bytes));
    REQUIRE(asked);
    std::vector<wire::partition_entry> entries;
    std::vector<std::byte> heads;
    for (const auto& each : asked->partitions) {
      entries.push_back({static_cast<std::uint32_t>(entries.size()),
                         wire::partition_outcome::batches, static_cast<std::uint32_t>(heads.size()),
                         wire::batches_head_bytes});
      const auto batch = std::clamp(each.start.value, first_record, end_record) / 10;
      const auto head = wire::encode(wire::batches_head{.next = byte_offset{1000 * batch},
                                                        .start_record = record_number{10 * batch},
                                                        .leader_epoch = batch < 5 ? 1U : 3U});
      heads.insert(heads.end(), head.begin(), head.end());
    }
    std::vector<std::byte> reply(wire::partitions_head_bytes +
                                 entries.size() * wire::partition_entry_bytes);
    wire::encode_partitions_head(entries, reply.data());
    reply.insert(reply.end(), heads.begin(), heads.end());
    node.core.answered({call.cookie, reply}, node.now);
    node.settle();
  }
  void refuse_as_leader() {
    const auto call = std::exchange(node.calls, {}).at(0);
    node.core.answered({call.cookie, fail(errc::forward_failed)}, node.now);
  }

  testing::replicated_log disk;
  testing::group_node node;
};

} // namespace

TEST_CASE_METHOD(placing_node, "a description finds the place of a commit, and the log keeps it") {
  CHECK(commit(42) == cluster::error_code::none);
  CHECK(node.calls.empty());
  CHECK(stored().offset == wire::unplaced_offset);
  describe();
  answer_as_leader();
  CHECK(described().committed == byte_offset{4000});
  CHECK_FALSE(described().unplaced);
  CHECK(stored().offset == byte_offset{4000});

  CHECK(commit(77) == cluster::error_code::none);
  describe();
  SECTION("a newer commit is not overwritten") {
    CHECK(commit(88) == cluster::error_code::none);
    answer_as_leader();
    CHECK(described().committed == byte_offset{7000});
    CHECK(stored().record == record_number{88});
    CHECK(stored().offset == wire::unplaced_offset);
  }
  SECTION("without an answer the description marks the former place as a lower bound") {
    node.core.tick(node.now + offset_places::patience_ns);
    CHECK(described().committed == byte_offset{4000});
    CHECK(described().committed_record == record_number{77});
    CHECK(described().unplaced);
    answer_as_leader();
    CHECK(node.answers.size() == 1);
  }
  SECTION("a record that was deleted meanwhile lies before the log") {
    answer_as_leader(90);
    CHECK(described().committed == byte_offset{4000});
    CHECK(stored().offset == byte_offset{4000});
  }
  SECTION("a coordinator that loses its log sends the client to the next one") {
    node.give_up_charge();
    CHECK(testing::group_node::code(node.answers.at(0)) == errc::forward_failed);
  }
}

TEST_CASE_METHOD(placing_node, "a repeated commit keeps only a place that a leader has verified") {
  SECTION("an older version has stored a lower bound while no leader answered") {
    CHECK(commit(40, {}, byte_offset{1000}) == cluster::error_code::none);
    CHECK(stored().offset == byte_offset{1000});
  }
  SECTION("the log ended before the record") {
    CHECK(commit(40) == cluster::error_code::none);
    describe();
    answer_as_leader(0, 20);
    CHECK(stored().offset == byte_offset{2000});
  }
  CHECK(commit(40) == cluster::error_code::none);
  CHECK(stored().offset == wire::unplaced_offset);
  describe();
  answer_as_leader();
  for (int repetition = 0; repetition < 2; ++repetition) {
    CHECK(commit(40) == cluster::error_code::none);
    CHECK(stored().offset == byte_offset{4000});
  }
}

TEST_CASE_METHOD(placing_node, "an epoch that does not fit the log is dropped with the placing") {
  const auto is_kept = [this](std::uint64_t record, std::uint32_t epoch) {
    CHECK(commit(record, epoch) == cluster::error_code::none);
    describe();
    answer_as_leader();
    const auto told = described().leader_epoch;
    CHECK(stored().leader_epoch == told);
    return told == epoch;
  };
  CHECK(is_kept(42, 1));
  CHECK_FALSE(is_kept(42, 3));
  CHECK(is_kept(50, 1));
  CHECK(is_kept(50, 3));
  CHECK_FALSE(is_kept(51, 1));
  CHECK_FALSE(is_kept(0, 0));
}

TEST_CASE_METHOD(placing_node, "a member of LWP gets a partition only with the committed place") {
  CHECK(commit(42) == cluster::error_code::none);
  post(wire::command::join_group, encode(testing::group_node::request_of("a", 1)));
  refuse_as_leader();
  const auto joined = testing::group_node::status(node.answers.at(0));
  REQUIRE(joined.assigned.size() == 1);
  CHECK(joined.assigned[0].at.partition == 1);

  post(wire::command::heartbeat_group,
       encode(wire::heartbeat_group_request{
           "readers", joined.member, joined.generation, {joined.assigned[0].at}}));
  answer_as_leader();
  const auto status = testing::group_node::status(node.answers.at(0));
  REQUIRE(status.assigned.size() == 2);
  CHECK(status.assigned[0].committed == byte_offset{4000});
  CHECK(status.assigned[0].record_known);
}

TEST_CASE_METHOD(placing_node, "the lag is measured from the place of the committed record") {
  CHECK(commit(42) == cluster::error_code::none);
  lag_slice slice;
  std::string last;
  REQUIRE(node.core.fill(slice, last, node.now));
  bool placed = false;
  node.core.place_offsets(slice.groups, node.now, [&placed] { placed = true; });
  CHECK_FALSE(placed);
  answer_as_leader();
  CHECK(placed);
  CHECK(slice.groups.at(0).description.partitions.at(0).committed == byte_offset{4000});
}

TEST_CASE("a coordinator stores no unplaced offset before the upgrade is finished") {
  placing_node older{runtime::unplaced_offsets_level - 1};
  CHECK(older.commit(42) == cluster::error_code::coordinator_load_in_progress);
  CHECK(older.disk.entries.empty());
}

} // namespace lance::actors
