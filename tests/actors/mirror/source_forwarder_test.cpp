#include "actors/mirror/source_forwarder.hpp"

#include <future>

#include <catch2/catch.hpp>

#include "actors/mirror/forwarding_log.hpp"
#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::actors::mirror {

namespace {

std::future<cluster::mirror::source_produced> forward_one_record(source_forwarder& forwarder) {
  const auto outcome = std::make_shared<std::promise<cluster::mirror::source_produced>>();
  auto future = outcome->get_future();
  REQUIRE(forwarder.forward({"orders", 0}, cluster::mirror::two_sides::batch_with({"a"}),
                            [outcome](const auto& produced) { outcome->set_value(produced); }));
  return future;
}

} // namespace

TEST_CASE("forwarder: batches get the source's offsets in their order") {
  source_forwarder forwarder{std::make_unique<cluster::mirror::two_sides::far_side>()};
  CHECK_FALSE(forwarder.forward({"orders", 0}, {}, {}));
  forwarder.set_topics({"orders"});
  std::vector<std::future<cluster::mirror::source_produced>> outcomes(100);
  for (auto& each : outcomes)
    each = forward_one_record(forwarder);
  std::int64_t offset = 0;
  for (auto& each : outcomes)
    CHECK(each.get().offset == offset++);
  CHECK(forwarder.is_idle("orders"));
  CHECK(forwarder.forwarded_bytes() == 100 * cluster::mirror::two_sides::batch_with({"a"}).size());
  CHECK(forwarder.take_outcomes().at(0).ranges == std::vector<wire::forwarded_range>{{0, 0, 100}});
  forwarder.stop();
  CHECK_FALSE(forwarder.forward({"orders", 0}, {}, {}));
}

TEST_CASE("forwarder: a fence, an unknown outcome and an absent source make the client retry") {
  auto source = std::make_unique<cluster::mirror::two_sides::far_side>();
  const int fault = GENERATE(0, 1, 2);
  source->is_fenced = fault == 0;
  source->lost_answers = fault == 1 ? 1 : 0;
  source->is_away = fault == 2;
  source_forwarder forwarder{std::move(source)};
  forwarder.set_topics({"orders"});
  CHECK(forward_one_record(forwarder).get().error == 19);
  CHECK(forwarder.forwarded_bytes() == 0);
  CHECK(forwarder.failures() == 1);
  if (fault == 0)
    CHECK_THAT(forwarder.take_outcomes().at(0).error.detail, Catch::Contains("needs Write"));
}

TEST_CASE("forwarding log: ranges keep their gaps, are bounded, and outlast a failed report") {
  forwarding_log log;
  for (std::int64_t from = 0; from < 1'000; from += 2)
    log.stored("orders", {0, from, from + 1});
  const auto taken = log.take(0);
  const auto& ranges = taken.at(0).ranges;
  REQUIRE(ranges.size() == 16);
  CHECK(ranges.front() == wire::forwarded_range{0, 0, 1});
  CHECK(ranges.back().end == 999);
  CHECK(log.take(0).empty());
  log.put_back(taken);
  CHECK(log.take(0).at(0).ranges == ranges);
}

TEST_CASE("forwarding log: an error shows once it outlasts an election, and until a success") {
  forwarding_log log;
  log.failed("orders", {wire::mirror_cause::unreachable}, s_in_ns);
  CHECK_FALSE(log.take(4 * s_in_ns).at(0).error.is_set());
  log.failed("orders", {wire::mirror_cause::unreachable}, 5 * s_in_ns);
  CHECK(log.take(5 * s_in_ns).at(0).error.is_set());
  CHECK(log.take(6 * s_in_ns).at(0).error.is_set());
  log.stored("orders", {0, 0, 1});
  CHECK_FALSE(log.take(7 * s_in_ns).at(0).error.is_set());
}

} // namespace lance::actors::mirror
