#include "actors/transactions/transaction_watch.hpp"

#include <catch2/catch.hpp>

#include "cluster/health/judge.hpp"

namespace lance::actors {

TEST_CASE("transaction watch: names the oldest long transaction until it ends") {
  runtime::metric_set metrics;
  transaction_watch watch;
  watch.note("long", false, 10'000);
  watch.note("longest", false, 42'500);
  watch.note("short", false, 9'999);
  watch.publish(metrics);
  CHECK(watch.held() == wire::held_transaction{"longest", 42, false, 2});
  CHECK(metrics.read(runtime::gauge::transactions_open) == 3);
  CHECK(metrics.read(runtime::gauge::transaction_oldest_age) == 42.5);

  watch.publish(metrics);
  CHECK_FALSE(watch.held());
  CHECK(metrics.read(runtime::gauge::transaction_oldest_age) == 0);
}

TEST_CASE("transaction watch: a transaction is stuck by the time since its decision") {
  runtime::metric_set metrics;
  transaction_watch watch;
  const auto held_at = [&](std::uint64_t age_ms) {
    watch.note("older", false, 900'000);
    watch.note("decided", true, age_ms);
    watch.publish(metrics);
    return watch.held().value_or(wire::held_transaction{});
  };
  CHECK(held_at(60'000).id == "older");
  CHECK(held_at(69'999).id == "older");
  CHECK(held_at(70'000) == wire::held_transaction{"decided", 70, true, 1});
  CHECK(held_at(5).id == "older"); // The producer has begun its next transaction.
}

TEST_CASE("transaction watch: ids that differ in their numbers share their longest commit") {
  runtime::metric_set metrics;
  transaction_watch watch;
  const auto usual_ms = [&] {
    watch.note("sink-0-43", false, 20'000);
    watch.note("other", false, 20'000);
    watch.publish(metrics);
    REQUIRE(watch.habits().size() == 1);
    return watch.habits().front().usual_ms;
  };
  watch.note_commit("sink-0-41", 60'000, 100'000);
  watch.note_commit("sink-1-42", 500, 200'000);
  CHECK(usual_ms() == 60'000);
  watch.note_commit("sink-1-42", 500, 100'000 + 7 * 3'600'000);
  CHECK(usual_ms() == 500);
}

TEST_CASE("health: a finding has a transactional id only for a client that may see it") {
  cluster::health_facts facts;
  facts.status.standalone = facts.status.quorum_available = true;
  facts.transactions = {{"-it's", 30, false, 1}};
  CHECK_FALSE(cluster::degraded(cluster::judge(facts).findings));

  facts.transactions.push_back({"secret", 20, true, 3});
  const auto findings = cluster::findings_for(cluster::judge(facts),
                                              [](std::string_view id) { return id != "secret"; });
  REQUIRE(findings.size() >= 2);
  CHECK(findings[0].kind == "transaction_stuck");
  CHECK(findings[0].degraded);
  CHECK(findings[0].count == 3);
  CHECK_THAT(wire::encode(findings), !Catch::Contains("secret"));
  CHECK_THAT(findings[1].problem, Catch::EndsWith("open for 30 s"));
  CHECK_THAT(findings[1].remedy, !Catch::Contains("abort"));
}

} // namespace lance::actors
