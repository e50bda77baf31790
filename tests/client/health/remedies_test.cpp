#include <catch2/catch.hpp>

#include "client/health/client_problems.hpp"
#include "client/health/group_problems.hpp"
#include "client/health/node_problems.hpp"
#include "wire/denial_text.hpp"

using namespace lance;
using Catch::Contains;

namespace {

std::string words_of_problem(const client::problem& shown) {
  auto text = shown.title + " " + shown.cause + " " + shown.remedy;
  for (const auto& each : shown.commands)
    text += "\n" + each.command;
  return text;
}

std::string advice_on(const wire::group_symptoms& group) {
  return words_of_problem(client::group_problem(group, {}, 100'000).value());
}

} // namespace

TEST_CASE("remedies: only a suspect record is skipped, and with a copy") {
  wire::group_symptoms group{
      .name = "g", .status = wire::group_health::stopped, .stuck = {{"orders", 2, 41, 60'000}}};
  CHECK_THAT(advice_on(group), !Contains("group skip") && !Contains("group delete"));
  group.lag_ms = 2 * std::uint64_t{86'400'000};
  CHECK_THAT(advice_on(group), Contains("no longer needed: lnc group delete g"));
  group.status = wire::group_health::stuck;
  group.stuck[0].failed_attempts = 5;
  CHECK_THAT(advice_on(group), !Contains("group skip") && Contains("record:41"));
  group.stuck[0].suspect = true;
  CHECK_THAT(advice_on(group), Contains("group skip") && Contains("--copy-to orders-skipped"));
}

TEST_CASE("remedies: partitions are added only for even lag and keys that would spread") {
  wire::group_symptoms group{.name = "g",
                             .status = wire::group_health::lagging,
                             .members = 6,
                             .partitions = 6,
                             .topics = {"orders"}};
  auto& at = group.slowest.emplace();
  at = {.topic = "orders", .partition = 3, .topic_partitions = 6, .client_id = "app-3"};
  CHECK_THAT(advice_on(group), !Contains("--partitions"));
  at.keys = wire::key_sample{500, 4};
  CHECK_THAT(advice_on(group), Contains("--partitions 12"));
  SECTION("the backlog shrinks") {
    group.catching_up = true;
  }
  SECTION("each partition has one key") {
    at.keys->percent = 100;
    CHECK_THAT(advice_on(group), Contains("One key has 100 %"));
  }
  SECTION("one key fills one partition") {
    at.uneven = true;
    at.write_percent = 90;
    at.keys = wire::key_sample{500, 98, "\"big\""};
    CHECK_THAT(advice_on(group), Contains("orders/3 gets 90 %") && Contains("key \"big\""));
  }
  SECTION("one consumer is slow") {
    at.uneven = true;
    at.write_percent = 17;
    CHECK_THAT(advice_on(group), Contains("consumer app-3"));
  }
  CHECK_THAT(advice_on(group), !Contains("--partitions"));
}

TEST_CASE("remedies: a grant has only the right that was denied") {
  const auto first_command = [](const char* request, const char* resource) {
    const wire::client_report report{
        .clients = {
            {.key = {.identity = "token:a"},
             .last_error = {"TOPIC_AUTHORIZATION_FAILED", request, resource, "x", "describe"}}}};
    return client::client_problems(report, false).at(0).commands.at(0).command;
  };
  CHECK(first_command("Metadata", "topic") == "lnc acl add User:a describe topic x");
  CHECK(first_command("FindCoordinator", "group") == "lnc acl add User:a describe group x");
  CHECK(first_command("FindCoordinator", "transactional-id") ==
        "lnc acl add User:a describe transactional-id x");
}

TEST_CASE("remedies: a denial by an ACL proposes to delete the ACLs that apply, and no grant") {
  const wire::client_report report{
      .clients = {{.key = {.address = "10.0.0.1", .identity = "token:a"},
                   .last_error = {"TOPIC_AUTHORIZATION_FAILED", "Produce", "topic", "orders",
                                  "write", std::string{wire::denial_text::denied_by_acl}}}}};
  const wire::acl own{.resource = wire::acl_resource::topic,
                      .name = "orders",
                      .principal = "User:a",
                      .operation = wire::acl_operation::write,
                      .permission = wire::acl_permission::deny};
  std::vector<wire::acl> denials(6, own);
  denials[1].principal = "User:b";
  denials[2].host = "10.0.0.2";
  denials[3].operation = wire::acl_operation::read;
  denials[4].name = "order";
  denials[5].name = "ord";
  denials[5].pattern = wire::acl_pattern::prefixed;
  denials[5].operation = wire::acl_operation::all;
  const auto commands = client::client_problems(report, false, denials).at(0).commands;
  REQUIRE(commands.size() == 3);
  CHECK(commands[0].command == "lnc acl delete User:a write topic orders --deny --cluster");
  CHECK(commands[1].command == "lnc acl delete User:a all topic ord --prefixed --deny --cluster");
  CHECK_THAT(words_of_problem(client::client_problems(report, false).at(0)),
             Contains("An ACL denies") && !Contains("acl add"));
}

TEST_CASE("remedies: clients that fence each other get the cause of their code") {
  for (const auto& [code, setting] : std::map<std::string, std::string>{
           {"INCONSISTENT_GROUP_PROTOCOL", "partition.assignment.strategy"},
           {"INVALID_PRODUCER_EPOCH", "its own transactional.id"},
           {"PRODUCER_FENCED", "its own transactional.id"},
           {"FENCED_INSTANCE_ID", "its own group.instance.id"}}) {
    const wire::client_report report{
        .now_ms = 100'000,
        .clients = {{.last_error = {.code = code, .times = {9, 70'000, 99'000}}}}};
    CHECK_THAT(client::client_problems(report, false).at(0).remedy, Contains(setting));
  }
}

TEST_CASE("remedies: records are deleted only from a disk that topics fill") {
  client::cluster_symptoms seen;
  auto& disk = seen.nodes[node_id{1}].disk;
  disk = {1000 * MiB, 100 * MiB, 5'000, "/data", 800 * MiB, "logs", 200 * MiB, 1};
  const auto advice = [&] {
    return words_of_problem(client::node_problems({}, seen, 100'000).at(0));
  };
  CHECK_THAT(advice(), Contains("topic set logs --max-bytes"));
  disk.topics_bytes = 300 * MiB;
  CHECK_THAT(advice(), Contains("du -xh") && !Contains("logs"));
  disk.data_dir.clear(); // The caller sees only some topics.
  CHECK_THAT(advice(), Contains("Find out") && !Contains("logs"));
}
