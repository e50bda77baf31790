// The first page of the console still answers when its own node does not.
#include <catch2/catch.hpp>

#include "actors/console/route.hpp"

namespace lance::actors::console {

TEST_CASE("now: a node that does not answer in time is a problem, and other failures are errors") {
  const auto answer_after = [](errc failure) {
    request asked;
    asked.node.dial =
        [failure](const client::endpoint&,
                  client::deadline) -> client::outcome<std::unique_ptr<client::transport>> {
      return client::refuse(failure, "the node does not answer");
    };
    return now_routes().front().handler(asked);
  };
  const auto answer = answer_after(errc::timed_out);
  REQUIRE(answer);
  CHECK(answer->status == 200);
  const auto body = json::parse(answer->body);
  CHECK(body.at("state") == "unknown");
  CHECK(body.at("healthy") == false);
  CHECK(body.at("nodes").empty());
  REQUIRE(body.at("problems").size() == 1);
  CHECK(body.at("problems").at(0).at("id") == "stalled");
  CHECK(body.at("problems").at(0).at("severity") == "critical");
  CHECK_FALSE(answer_after(errc::io_failed));
}

} // namespace lance::actors::console
