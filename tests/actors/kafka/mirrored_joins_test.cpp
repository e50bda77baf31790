// The clients of a consumer group that waits for its mirror see few errors, and count as healthy.
#include "actors/messages/mirror_view.hpp"
#include "tests/actors/kafka/kafka_bench.hpp"

namespace lance::actors::kafka::mirrored_joins_testing {

namespace {

constexpr auto loading = number_of(error_code::coordinator_load_in_progress);

struct joining_client : kafka_bench {
  joining_client(std::string_view group, std::int32_t timeout_ms) {
    auto tables = std::make_shared<cluster::mirror::mirror_tables>();
    wire::mirror_link link{.name = "old", .revision = 1};
    link.groups = {"copied"};
    REQUIRE(tables->table.apply(cluster::mirror::mirror_link_kept{link}));
    it.topics.set_mirrors(
        std::make_shared<const mirror_view>(tables, std::make_shared<mirror_board>()));
    it.client.client.descriptor = -1; // poll() ignores it, so the client has not hung up.
    send(wire::kafka::join_group_request{.group_id = group, .rebalance_timeout_ms = timeout_ms}, 5);
  }

  void coordinator_answers(std::int16_t code) {
    REQUIRE(it.requests.size() == 1);
    kafka_bytes body;
    wire::kafka::writer{body, 5, false}(wire::kafka::join_group_response{.error_code = code});
    it.answer(std::exchange(it.requests, {}).front(), as_text(body));
    it.run();
  }

  std::int16_t error() { return hear<wire::kafka::join_group_response>(5).error_code; }
};

} // namespace

TEST_CASE("JoinGroup: waits until a mirror releases the group", "[kafka]") {
  joining_client member{"copied", 60'000};
  member.coordinator_answers(loading);
  CHECK(member.it.out.empty());
  member.coordinator_answers(0);
  CHECK(member.error() == 0);
}

TEST_CASE("JoinGroup: the wait for a mirror is bounded, and is no client error", "[kafka]") {
  const auto timeout_ms = GENERATE(6'000, 300'000);
  joining_client member{"copied", timeout_ms};
  const auto began_ns = member.it.now;
  for (int attempt = 0; attempt < 1000 && member.it.out.empty(); ++attempt)
    member.coordinator_answers(loading);
  CHECK(member.error() == loading);
  CHECK((member.it.now - began_ns) / s_in_ns == (timeout_ms == 6'000 ? 3U : 20U));
  CHECK_FALSE(member.it.client.client.activity.error);
}

TEST_CASE("JoinGroup: a group that no link selects gets its error at once", "[kafka]") {
  joining_client member{"other", 60'000};
  member.coordinator_answers(loading);
  CHECK(member.error() == loading);
  CHECK(member.it.client.client.activity.error);
}

} // namespace lance::actors::kafka::mirrored_joins_testing
