// A cut-over imports the source's transactional ids, whose commits Flink repeats from a checkpoint.
#include "tests/cluster/transactions/coordinator_bench.hpp"

namespace lance::cluster::transaction_testing {

namespace {

error_code import_into(coordinator_bench& host, std::int64_t producer, bool ended, bool committed) {
  host.core.import_row(++host.last_ticket, {"t", producer, 6, ended, committed, 60'000});
  host.core.run(host.now);
  return host.replies.at(host.last_ticket).error;
}

} // namespace

TEST_CASE("ImportTransaction: a repeated commit succeeds in both protocols") {
  const std::int64_t producer = GENERATE(0, 41);
  coordinator_bench host;
  REQUIRE(import_into(host, producer, true, true) == error_code::none);
  const transaction_reply same{.producer = producer, .epoch = 6};
  const transaction_reply previous{.producer = producer, .epoch = 5};
  CHECK(host.ask(commit_request(same, 4)).error == error_code::none);
  CHECK(host.ask(commit_request(previous, 5)).epoch == 6);
  CHECK(host.ask(commit_request(previous, 4)).error == error_code::producer_fenced);
  CHECK(host.ask(add_request(same)).error == error_code::invalid_producer_id_mapping);
  CHECK(host.ask(join_request(same, wire::join_kind::add)).error ==
        error_code::invalid_producer_id_mapping);
  CHECK(host.markers.empty());
}

TEST_CASE("ImportTransaction: a transaction that has not committed cannot commit here") {
  coordinator_bench host;
  REQUIRE(import_into(host, 41, GENERATE(false, true), false) == error_code::none);
  CHECK(host.ask(commit_request({.producer = 41, .epoch = 6}, 4)).error ==
        error_code::invalid_txn_state);
}

TEST_CASE("ImportTransaction: a new instance gets a local id, which no import replaces") {
  coordinator_bench host;
  REQUIRE(import_into(host, 41, true, true) == error_code::none);
  const auto client = host.ask(init_request());
  CHECK(client.epoch == 7);
  CHECK(wire::coordinator_of_producer(client.producer) == 3);
  REQUIRE(import_into(host, 41, true, true) == error_code::none);
  CHECK(host.ask(join_request(client, wire::join_kind::add)).error == error_code::none);
  CHECK(import_into(host, -1, true, true) == error_code::invalid_request);
}

} // namespace lance::cluster::transaction_testing
