#include "actors/ops/remote_metrics.hpp"

#include <catch2/catch.hpp>

namespace lance::actors {

TEST_CASE("remote_board: failures last from the first to the last, and a success ends them") {
  remote_board board;
  board.set_bucket("s3://b", {}, 0);
  const auto note = [&](remote_request kind, remote_outcome outcome, std::uint64_t at_s) {
    board.note_request(kind, outcome, "answer", {}, at_s * s_in_ns);
  };
  const auto lasts_ms = [&](std::uint64_t at_s) {
    return board.report(at_s * s_in_ns).failure.value().lasts_ms;
  };
  note(remote_request::list, remote_outcome::failed, 1);
  CHECK(lasts_ms(100) == 0U);
  note(remote_request::put, remote_outcome::refused, 100);
  note(remote_request::put, remote_outcome::refused, 130);
  note(remote_request::get, remote_outcome::ok, 131); // A read proves no permission to write.
  CHECK(lasts_ms(140) == 30'000U);
  CHECK_FALSE(lasts_ms(1'000)); // No course has retried the request.
  note(remote_request::put, remote_outcome::ok, 141);
  CHECK_FALSE(lasts_ms(142));

  note(remote_request::put, remote_outcome::failed, 200);
  note(remote_request::head, remote_outcome::ok, 201);
  CHECK_FALSE(lasts_ms(202));                             // The outage seems to be over.
  note(remote_request::put, remote_outcome::failed, 230); // The store is full.
  note(remote_request::head, remote_outcome::ok, 231);
  CHECK(lasts_ms(232) == 30'000U);
}

TEST_CASE("remote_metrics: only a node with a bucket has samples, and they cover all shards") {
  using Catch::Matchers::Contains;
  remote_board board;
  CHECK_THAT(remote_metrics_text(board, 0), !Contains("\nlance_"));
  board.set_tiered_topics(true);
  CHECK_THAT(remote_metrics_text(board, 0), Contains("\nlance_remote_writable 0\n"));

  board.set_bucket("s3://b", {}, 0);
  board.set_standing(wire::remote_standing::owner, {}, 1, 0);
  board.set_shard(0, {.backlog_bytes = 3, .oldest_waiting = noted_segment{{}, 20 * s_in_ns}});
  board.set_shard(1, {.backlog_bytes = 4, .oldest_waiting = noted_segment{{}, 10 * s_in_ns}});
  board.note_request(remote_request::remove, remote_outcome::ok, {}, {}, 0);
  CHECK_THAT(remote_metrics_text(board, 100 * s_in_ns),
             Contains("\nlance_remote_backlog_bytes 7\n") &&
                 Contains("\nlance_remote_backlog_age_seconds 90\n") &&
                 Contains("{request=\"delete\",outcome=\"ok\"} 1\n") &&
                 Contains("\nlance_remote_writable 1\n") && !Contains("writable 0"));
}

} // namespace lance::actors
