#include "actors/shard/raft_counters.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("Raft metrics: a message counts under the name of its kind") {
  const auto kind = [](auto body) {
    return label_of(sent_counter({log_id{7}, node_id{1}, node_id{2}, term{1}, std::move(body)}));
  };
  CHECK(kind(cluster::vote_request{}) == "vote_request");
  CHECK(kind(cluster::append_reply{}) == "append_reply");
  CHECK(kind(cluster::piece_reply{}) == "piece_reply");
  CHECK(kind(cluster::read_report{}) == "read_report");
  cluster::beat heartbeat;
  CHECK(kind(heartbeat) == "heartbeat");
  heartbeat.resigns = true;
  CHECK(kind(heartbeat) == "resignation");
}

TEST_CASE("Raft metrics: a replica that ends while it leads has a cause of its own") {
  CHECK(label_of(lost_counter(cluster::step_down_cause::lost_majority)) == "lost_majority");
  CHECK(label_of(lost_counter(cluster::step_down_cause::removed)) == "removed");
  CHECK(label_of(lost_counter(std::nullopt)) == "closed");
}

} // namespace lance::actors
