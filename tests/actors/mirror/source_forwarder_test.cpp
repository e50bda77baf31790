#include "actors/mirror/source_forwarder.hpp"

#include <future>

#include <catch2/catch.hpp>

#include "tests/cluster/mirror/two_sides.hpp"

namespace lance::actors::mirror {

namespace {

std::future<cluster::mirror::source_produced> forward_one_record(source_forwarder& forwarder) {
  const auto outcome = std::make_shared<std::promise<cluster::mirror::source_produced>>();
  auto future = outcome->get_future();
  REQUIRE(forwarder.forward({"orders", 0}, cluster::two_sides::batch_with({"a"}),
                            [outcome](const auto& produced) { outcome->set_value(produced); }));
  return future;
}

} // namespace

TEST_CASE("forwarder: batches get the source's offsets in their order") {
  source_forwarder forwarder{std::make_unique<cluster::two_sides::far_side>()};
  CHECK_FALSE(forwarder.forward({"orders", 0}, {}, {}));
  forwarder.set_topics({"orders"});
  std::vector<std::future<cluster::mirror::source_produced>> outcomes(100);
  for (auto& each : outcomes)
    each = forward_one_record(forwarder);
  std::int64_t offset = 0;
  for (auto& each : outcomes)
    CHECK(each.get().offset == offset++);
  CHECK(forwarder.is_idle("orders"));
  CHECK(forwarder.forwarded_bytes() == 100 * cluster::two_sides::batch_with({"a"}).size());
  forwarder.stop();
  CHECK_FALSE(forwarder.forward({"orders", 0}, {}, {}));
}

TEST_CASE("forwarder: a fence, an unknown outcome and an absent source make the client retry") {
  auto source = std::make_unique<cluster::two_sides::far_side>();
  const int fault = GENERATE(0, 1, 2);
  source->is_fenced = fault == 0;
  source->lost_answers = fault == 1 ? 1 : 0;
  source->is_away = fault == 2;
  source_forwarder forwarder{std::move(source)};
  forwarder.set_topics({"orders"});
  CHECK(forward_one_record(forwarder).get().error == 19);
  CHECK(forwarder.forwarded_bytes() == 0);
}

} // namespace lance::actors::mirror
