// A connection streams a response with runs, and the test plays the shard.
#include "actors/net/run_window.hpp"

#include "tests/actors/net/connection_bench.hpp"

namespace lance::actors::run_window_test {
namespace {

/// The response is "<012|345>", in which each digit is a run.
struct response_plan {
  response_plan() {
    for (std::size_t i = 0; i < runs.size(); ++i) {
      runs[i] = {1 + i / 3, {.permit = std::make_shared<int>()}};
      digits[i] = as_bytes(std::string_view{"012345"}.substr(i, 1));
    }
  }
  [[nodiscard]] run_response loaded(std::size_t number) const {
    return {{}, number, std::span{digits}.subspan(number, 1), owner, true};
  }
  [[nodiscard]] long held_buffers() const { return owner.use_count() - 1; }

  std::array<byte_view, 3> others{as_bytes("<"), as_bytes("|"), as_bytes(">")};
  std::array<placed_run, 6> runs;
  std::array<byte_view, 6> digits;
  std::shared_ptr<const void> owner = std::make_shared<int>();
};

struct streaming : response_plan {
  streaming() {
    test::bytes request(wire::frame_header_bytes);
    wire::encode_frame(wire::control_header(wire::command::hello), test::connection_bench::sums, {},
                       request);
    bench.feed(request);
    bench.client.body().stream(others, runs);
    bench.client.send_body();
    bench.run();
  }
  void load(std::initializer_list<std::size_t> numbers) {
    for (const auto number : numbers) {
      bench.client.take(loaded(number));
      bench.run();
    }
  }
  void refuse(std::size_t number, errc code) {
    bench.client.take({{}, number, fail(code)});
    bench.run();
  }
  /// Returns the numbers of the new requests. A star marks one with the response's permit.
  std::string requested() {
    std::string text;
    for (const auto& each : std::exchange(bench.run_requests, {}))
      text += std::to_string(each.number) + (each.permit != nullptr ? "*" : "");
    return text;
  }
  [[nodiscard]] std::string sent() const { return std::string{as_text(bench.out)}; }

  test::connection_bench bench;
};

} // namespace

TEST_CASE("runs leave in the order of the plan, however they are loaded") {
  streaming response;
  response.bench.client.client.zero_copy_send = GENERATE(false, true);
  CHECK(response.requested() == "0*123");
  response.load({3, 1});
  CHECK(response.sent().empty());
  response.load({0});
  CHECK(response.sent() == "<01");
  CHECK(response.requested() == "45");
  response.load({5, 4, 2});
  CHECK(response.sent() == "<012|345>");
  CHECK(response.bench.replies == 1);
  CHECK(response.held_buffers() == 0);
}

TEST_CASE("a declined run is requested again in its turn, with the response's permit") {
  streaming response;
  CHECK(response.requested() == "0*123");
  response.refuse(1, errc::throttled);
  CHECK(response.requested().empty());
  response.load({0});
  CHECK(response.requested() == "1*4");
  response.load({1});
  response.refuse(2, errc::throttled);
  CHECK(response.requested() == "52*");
  response.load({2, 3, 4, 5});
  CHECK(response.sent() == "<012|345>");
}

TEST_CASE("a failed run closes the connection, and no later run leaves") {
  streaming response;
  response.load({0, 2});
  response.refuse(1, errc::corrupt);
  response.load({3});
  CHECK(response.bench.client.free());
  CHECK(response.sent() == "<0");
  CHECK(response.held_buffers() == 0);
}

TEST_CASE("a stalled consumer keeps one run, and gets the others when it resumes") {
  streaming response;
  auto& bench = response.bench;
  bench.stuck = true;
  response.load({0, 1, 2, 3});
  CHECK(response.held_buffers() == 4);
  bench.now += 2 * s_in_ns;
  CHECK_FALSE(bench.client.sweep(bench.now, 0, {}));
  CHECK(response.held_buffers() == 1);
  bench.stuck = false;
  bench.run();
  response.load({1, 2, 3, 4, 5});
  CHECK(response.sent() == "<012|345>");
}

TEST_CASE("the kernel may keep only the bytes of a run that has its own permit") {
  const response_plan plan;
  long_reply reply;
  reply.stream(plan.others, plan.runs);
  REQUIRE(reply.window()->next_request().has_value());
  auto run = plan.loaded(0);
  run.has_own_permit = GENERATE(false, true);
  REQUIRE(reply.window()->take(run));
  reply.refill(true);
  CHECK(reply.unsent().size() == 1);
  CHECK(reply.lasting_owner() == nullptr);
  reply.refill(true);
  CHECK((reply.lasting_owner() == plan.owner) == run.has_own_permit);
}

} // namespace lance::actors::run_window_test
