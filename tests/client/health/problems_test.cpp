#include <catch2/catch.hpp>

#include "client/health/client_problems.hpp"
#include "client/health/group_problems.hpp"
#include "client/health/node_problems.hpp"

using namespace lance;

TEST_CASE("problems: a group is held only by a transaction that began before it stopped") {
  wire::group_symptoms group{
      .name = "-a b", .status = wire::group_health::stuck, .stuck = {{"orders", 2, 41, 60'000}}};
  group.stuck[0].suspect = true;
  std::vector<wire::transaction_info> open{{.id = "pay", .age_ms = 20'000, .groups = {"-a b"}}};
  CHECK(client::group_problem(group, open, 100'000)->commands.at(1).command ==
        "lnc group skip -t orders --partition 2 --record 41 --kick --copy-to orders-skipped -- '-a "
        "b'");
  open[0].age_ms = 62'000;
  CHECK(client::group_problem(group, open, 100'000)->kind == "group_held");
}

TEST_CASE("problems: a transaction warns when it is overdue, and is aborted only if silent") {
  const auto verdict = [](std::uint64_t age_s, std::optional<std::uint64_t> usual_ms,
                          std::optional<std::uint64_t> silent_ms) {
    const auto found = client::transaction_problem({.id = "pay", .age_ms = age_s * 1000}, 1'000'000,
                                                   usual_ms, silent_ms);
    return std::string{wire::to_text(found.severity)} +
           (found.commands.back().command == "lnc transaction abort pay" ? ", abort" : "");
  };
  CHECK(verdict(50, 30'000, 50'000) == "advice");
  CHECK(verdict(61, 30'000, 1'000) == "warning");
  CHECK(verdict(61, 30'000, 60'000) == "warning, abort");
  CHECK(verdict(600, {}, 1'000) == "advice"); // The first checkpoint is still to come.
  CHECK(verdict(600, {}, {}) == "warning");
  CHECK(verdict(71, {}, 70'000) == "warning, abort");
}

TEST_CASE("problems: no command is proposed for a name that a terminal would obey") {
  const wire::group_symptoms group{.name = "g\x15touch x #",
                                   .status = wire::group_health::stopped,
                                   .stuck = {{"orders", 2, 41, 60'000}}};
  const auto found = client::group_problem(group, {}, 100'000).value();
  REQUIRE(found.commands.size() == 1);
  CHECK(found.commands[0].label == "Read the record");
  CHECK((found.title + found.cause + found.remedy).find('\x15') == std::string::npos);
  CHECK_THAT(found.remedy, Catch::Contains("No command is proposed"));
}

TEST_CASE("problems: slow acknowledgements are blamed on the follower with the slow disk") {
  client::cluster_findings found;
  found.cluster.emplace().nodes = {
      {.id = node_id{2}, .peer = "lance-1.peers.shop.svc.cluster.local:1993"}};
  client::cluster_symptoms seen;
  seen.nodes[node_id{1}].acks = {20'000, 300'000, 400'000, 500, 900, 290'000};
  CHECK_THAT(client::node_problems(found, seen, 100'000).at(0).cause,
             Catch::Contains("for other replicas"));
  seen.nodes[node_id{2}].acks.disk_us = 200'000;
  const auto slow = client::node_problems(found, seen, 100'000).at(0);
  CHECK_THAT(slow.cause, Catch::Contains("the disk of node 2 is slow"));
  CHECK(slow.commands.at(0).command == "kubectl exec lance-1 -n shop -- lance doctor");
  CHECK(slow.since_ms == 80'000U);
  found.findings = {{.kind = "node_offline", .problem = "a"},
                    {.kind = "replica_lags", .problem = "b"}};
  const auto cause = client::node_problems(found, seen, 100'000).at(1);
  CHECK((cause.kind == "slow_acks" && cause.severity == client::problem_severity::critical));
}

TEST_CASE("problems: too few replicas warn while a node is drained") {
  client::cluster_findings found{.findings = {{"few_replicas", "fewer replicas", "", false}}};
  found.cluster.emplace().nodes = {{.id = node_id{3}}};
  CHECK(client::node_problems(found, {}, 0).at(0).severity == client::problem_severity::advice);
  found.cluster->nodes[0].state = wire::node_state::draining;
  const auto drained = client::node_problems(found, {}, 0).at(0);
  CHECK(drained.severity == client::problem_severity::warning);
  CHECK(drained.commands.at(0).command == "lnc cluster drain 3 --undo");
}

TEST_CASE("problems: more replicas are proposed only for a topic that lnc can change") {
  client::cluster_findings found{.status = {.node_count = 3},
                                 .findings = {{"two_replicas", "two", "", false, 2, {"0", "a"}}}};
  CHECK_THAT(client::node_problems(found, {}, 0).at(0).commands.at(0).command,
             Catch::StartsWith("lnc topic set a "));
}

TEST_CASE("problems: a full disk proposes no deletion of records that a group waits for") {
  client::cluster_symptoms seen;
  auto& disk = seen.nodes[node_id{1}].disk;
  disk.low_for_ms = disk.largest_partitions = 1;
  disk.total_bytes = disk.topics_bytes = disk.largest_bytes = 400 * MiB;
  disk.largest_topic = "orders";
  CHECK_THAT(client::node_problems({}, seen, 9).at(0).commands.at(0).command,
             Catch::Contains("--max-bytes"));
  seen.groups["billing"] = {.topics = {"orders"}, .lag_ms = 60'000};
  const auto found = client::node_problems({}, seen, 9).at(0);
  CHECK_THAT(found.cause, Catch::Contains("Group billing has not read"));
  CHECK(found.commands.size() == 1);
}

TEST_CASE("problems: a finding of a newer server keeps its words, and gets a command") {
  const auto found =
      client::node_problems({.findings = {{"moon", "full moon: tonight", "wait"}}}, {}, 0);
  CHECK(found.at(0).title == "Full moon");
  CHECK(found.at(0).commands.at(0).command == "lnc cluster status");
}

TEST_CASE("problems: passing errors of clients are left out, and floods are bounded") {
  wire::client_report report{.now_ms = 100'000};
  const wire::occurrences burst{9, 98'000, 99'000};
  report.refusals = {{.reason = "tls_plaintext", .times = burst},
                     {.client_id = "console", .reason = "wrong_password", .times = burst}};
  report.clients = {{.throttled = burst, .last_error = {.code = "NOT_LEADER", .times = burst}}};
  CHECK(client::client_problems(report, false).empty());
  report.clients[0].last_error.times.first_ms = 70'000;
  CHECK(client::client_problems(report, false).at(0).kind == "client_fails");
  CHECK(client::client_problems(report, true).empty());
  for (int user = 0; user < 100; ++user)
    report.refusals.push_back(
        {.user = std::to_string(user), .reason = "unknown_user", .times = burst});
  CHECK(client::client_problems(report, true).size() == 5);
}

TEST_CASE("problems: a client does not fail because leaders change, or a group is new") {
  wire::client_report report{.now_ms = 100'000};
  auto& error = report.clients.emplace_back().last_error;
  error = {.code = "LEADER_NOT_AVAILABLE", .times = {4, 80'000, 99'000}};
  CHECK(client::client_problems(report, false).empty());
  error.times = {50, 50'000, 99'000};
  CHECK(client::client_problems(report, false).at(0).kind == "client_fails");
  error.times = {30, 0, 99'000}; // Six leaders change every 20 s.
  CHECK(client::client_problems(report, false).empty());
  error.times = {50, 50'000, 99'000};
  error.code = "UNKNOWN_MEMBER";
  error.request = "describe_group";
  CHECK(client::client_problems(report, false).empty());
}

TEST_CASE("problems: a denied client cannot have a right on all groups suggested") {
  const wire::client_report report{
      .clients = {
          {.key = {.identity = "token:a"},
           .last_error = {"GROUP_AUTHORIZATION_FAILED", "JoinGroup", "group", "*", "read"}}}};
  CHECK(client::client_problems(report, false).at(0).commands.at(0).command ==
        "lnc acl list --cluster");
}

TEST_CASE("symptoms: a report with any changed byte is rejected, or can be shown") {
  const auto intact = encode(wire::node_symptoms{
      .groups =
          {{.name = "g", .status = wire::group_health::stuck, .stuck = {{"t"}}, .stuck_count = 1}},
      .disk = {.low_for_ms = 1, .largest_topic = "t", .largest_partitions = 1},
      .certificate = wire::certificate_symptoms{"f", true, 5}});
  CHECK(encode(wire::decode_node_symptoms(as_bytes(intact)).value()) == intact);
  for (std::size_t at = 0; at < intact.size(); ++at)
    for (const char other : {'0', '9', '"'})
      if (const auto read =
              wire::decode_node_symptoms(as_bytes(std::string{intact}.replace(at, 1, 1, other)))) {
        auto found = client::node_problems({}, {.nodes = {{node_id{1}, *read}}}, 100'000);
        for (const auto& group : read->groups)
          if (const auto one = client::group_problem(group, {}, 100'000))
            found.push_back(*one);
        for (const auto& each : found)
          REQUIRE_FALSE(each.commands.empty());
      }
}
