#include "actors/shard/mirror_requests.hpp"

#include <catch2/catch.hpp>

namespace lance::actors::mirror_requests_testing {

namespace {

mirror_requests::request request_to(wire::mirror_log_verb verb, std::uint32_t log) {
  return {.asked = {.log = log_id{log}, .verb = verb}, .state = {.end = 70}};
}

bool always_holds(const mirror_requests::request&) {
  return true;
}

} // namespace

TEST_CASE("MirrorLog: a seal waits for its commit, and for a confirmation that began after it") {
  mirror_requests requests;
  requests.add(5, request_to(wire::mirror_log_verb::seal, 1), 0);
  requests.confirmed(log_id{1}, 4, true);
  requests.confirmed(log_id{2}, 6, true);
  requests.committed(5, {});
  CHECK(requests.take_answers(1, always_holds).empty());
  requests.confirmed(log_id{1}, 7, true);
  CHECK(requests.take_answers(2, always_holds).at(0).state->end == 70);
  CHECK(requests.empty());
}

TEST_CASE("MirrorLog: a request fails with its log, or when its condition does not hold in time") {
  mirror_requests requests;
  requests.add(1, request_to(wire::mirror_log_verb::await_source, 1), 0);
  requests.add(2, request_to(wire::mirror_log_verb::inspect, 2), 0);
  requests.committed(1, {});
  requests.fail_log(log_id{2}, errc::not_leader);
  const auto never_holds = [](const auto&) { return false; };
  const auto answers = requests.take_answers(1, never_holds);
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].state.error().code == errc::not_leader);
  CHECK(requests.due_ns() == 1 + mirror_requests::poll_ns);
  CHECK(requests.take_answers(mirror_requests::patience_ns, never_holds).at(0).state.error().code ==
        errc::throttled);
}

} // namespace lance::actors::mirror_requests_testing
