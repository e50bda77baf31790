#include "actors/shard/bucket_failover.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE(
    "bucket failover: a leader hands over only after lasting failures, to a node that reads") {
  remote_board board;
  bucket_failover failover{60 * s_in_ns};
  const auto get = [&](remote_outcome outcome, std::uint64_t second) {
    board.note_request(remote_request::get, outcome, "", "", second * s_in_ns);
    failover.set_own(board.access(second * s_in_ns));
  };
  board.set_bucket("s3://bucket", "", 0);
  const node_id reading{1}, refused{2}, older{3};
  failover.set_peer(reading, true);
  failover.set_peer(refused, false);
  failover.set_peer(older, std::nullopt);

  get(remote_outcome::ok, 1);
  CHECK(failover.avoids(refused));
  CHECK_FALSE(failover.avoids(older));

  get(remote_outcome::refused, 10);
  get(remote_outcome::refused, 99);
  CHECK_FALSE(failover.hands_over());
  CHECK_FALSE(failover.avoids(refused)); // The store itself may be down.
  get(remote_outcome::refused, 100);
  CHECK(failover.hands_over());
  CHECK(failover.is_successor(reading));
  CHECK_FALSE(failover.is_successor(refused));
  CHECK_FALSE(failover.is_successor(older));

  get(remote_outcome::ok, 101);
  CHECK_FALSE(failover.hands_over());
}

} // namespace lance::actors
