#include "cluster/mirror/takeover_preparation.hpp"

#include <catch2/catch.hpp>

#include "tests/cluster/mirror/copy_scene.hpp"

namespace lance::cluster::mirror::preparation_test {

using Catch::Matchers::Contains;
using wire::mirror_cause;
using wire::mirror_state;

/// The topic forwards, and its copy is current.
struct forwarding_topic {
  const std::string link = "old";
  copy_scene::source there;
  copy_scene::target here{{.acls = true}};
  transaction_import imports;
  takeover_preparation preparation{link, there, here, imports};

  forwarding_topic() {
    here.now_ns = 100 * s_in_ns;
    here.status.direct_writes.assign(2, {.checked_end = 0});
    forward_record();
  }
  void forward_record() {
    there.logs[0].write(1);
    here.status.partitions = {{.end = there.logs[0].end}, {.end = 0}};
    here.status.direct_writes[0].checked_end = there.logs[0].end;
  }
  void write_directly(bool is_marker = false) {
    forward_record();
    there.logs[0].change_last([&](auto& head) {
      head.producer = 77;
      head.control = is_marker;
    });
    here.status.direct_writes[0].direct_end = there.logs[0].end;
  }
  void order(const wire::mirror_order& options = {}, mirror_state from = mirror_state::forwarding) {
    auto row = here.row();
    ++row.revision;
    row.state = row.earlier = from;
    row.step = wire::mirror_step::quieting;
    row.order = options;
    row.ordered_ms = here.wall_ms();
    here.store(row);
  }
  /// Returns the simulated seconds after which the step has ended, or else the limit.
  int run(int limit = 60) {
    for (int seconds = 0; seconds < limit; ++seconds, here.now_ns += s_in_ns) {
      preparation.step(*here.tables());
      if (!here.row().prepares_cutover())
        return seconds;
    }
    return limit;
  }
  [[nodiscard]] bool is_sealing() const { return here.row().state == mirror_state::sealing; }
};

TEST_CASE_METHOD(forwarding_topic,
                 "cut-over preparation: watches unless the last minute was quiet") {
  there.ids = {{"sink", "CompleteCommit", 5, 2}};
  wire::mirror_order options;
  int expected = 15;
  SECTION("a quiet minute") {
    here.status.observed_ms = here.status.direct_write_ms = 30'000;
    expected = 0;
  }
  SECTION("a recent direct write") {
    here.status.observed_ms = 1;
    here.status.direct_write_ms = 50'000;
  }
  SECTION("a short observation") {
    here.status.observed_ms = 50'000;
  }
  SECTION("a short time-out") {
    options.timeout_ms = 8'000;
    expected = 4;
  }
  SECTION("force") {
    options.force = true;
    expected = 0;
  }
  order(options);
  CHECK(run() == expected);
  CHECK(is_sealing());
  CHECK(here.imported.size() == 1);
  CHECK(here.granted == std::vector<grant>{there.rules.front()});
  CHECK_FALSE(there.is_fenced());
}

TEST_CASE_METHOD(forwarding_topic, "cut-over preparation: another direct write fails it") {
  const auto state = GENERATE(mirror_state::following, mirror_state::forwarding);
  write_directly();
  order({}, state);
  REQUIRE(run(10) == 10);
  write_directly();
  CHECK(run() == 0);
  CHECK(here.row().state == state);
  CHECK(here.row().error.cause == mirror_cause::still_written);
  CHECK_THAT(here.row().error.detail, Contains("77"));
}

TEST_CASE_METHOD(forwarding_topic, "cut-over preparation: waits for the reports of forwarders") {
  order();
  run(5);
  forward_record();
  --here.status.direct_writes[0].checked_end;
  REQUIRE(run(15) == 15);
  CHECK(here.row().forwards());
  forward_record();
  run(1);
  CHECK(is_sealing());
}

TEST_CASE_METHOD(forwarding_topic, "cut-over preparation: an open transaction may still commit") {
  there.logs[0].open_from = 0;
  order();
  REQUIRE(run(20) == 20);
  write_directly(true);
  there.logs[0].open_from = -1;
  run(1);
  CHECK(is_sealing());
}

TEST_CASE_METHOD(forwarding_topic, "cut-over preparation: a failure never pauses the producers") {
  order();
  std::string reason;
  int expected = 30;
  SECTION("the copy lags") {
    here.status.partitions[0].end = 0;
    reason = "partition 0 ends at 0";
  }
  SECTION("a transaction stays open") {
    there.logs[0].open_from = 0;
    there.ids = {{"sink", "Ongoing", 5, 2, 1000, {"orders"}}};
    reason = "sink";
  }
  SECTION("the source lacks the topic") {
    there.lists_topic = false;
    reason = "does not list";
    expected = 0;
  }
  SECTION("the fence would be the first ACL") {
    there.rules.clear();
    reason = "no ACL";
    expected = 0;
  }
  CHECK(run() == expected);
  CHECK(here.row().state == mirror_state::forwarding);
  CHECK_THAT(here.row().error.detail, Contains(reason));
}

TEST_CASE("first_acl_advice: an ALLOW comes only with its condition") {
  const std::string setting = " the source has allow.everyone.if.no.acl.found=true";
  CHECK_THAT(first_acl_advice("orders", default_access::unknown),
             Catch::StartsWith("Only if" + setting) && Contains("--deny-principal"));
  CHECK_THAT(first_acl_advice("orders", default_access::allowed),
             Catch::StartsWith("Since" + setting) &&
                 Catch::EndsWith("--operation All --topic orders"));
}

} // namespace lance::cluster::mirror::preparation_test
