#include <mutex>

#include "tests/client/cli/lnc_test.hpp"
#include "wire/batch_commands.hpp"
#include "wire/bucket_commands.hpp"
#include "wire/byte_layout.hpp"
#include "wire/node_reports.hpp"
#include "wire/remote_report.hpp"

namespace lance::client::cli::testing {

namespace {

/// Node 1 answers with `report`, and node 2 is down. The topic `orders` has the records 5 to 99.
struct bucket_script {
  wire::remote_report report{.standing = wire::remote_standing::owner, .url = "s3://b/shop"};
  wire::bucket_changed answer{.url = "s3://b/shop", .previous_owner = "other"};
  std::vector<wire::bucket_action> changes{};
  wire::topic_info topic{.name = "orders"};
  std::size_t deletions = 0;

  run_result run(std::vector<std::string> words) {
    std::mutex lock;
    const fake_server server{[&](peer& from, int) {
      while (const auto asked = from.read()) {
        const std::lock_guard guard{lock};
        serve(from, *asked);
      }
    }};
    return lnc_to(server, std::move(words));
  }

  void serve(peer& to, const seen_frame& asked) {
    if (asked.command() == command::get_node_reports) {
      const wire::node_reports reports{{{node_id{1}, wire::report_status::ok, encode(report)},
                                        {node_id{2}, wire::report_status::unreachable, "down"}}};
      to.reply(command::node_reports, wire::to_bytes(reports));
    } else if (asked.command() == command::change_bucket) {
      if (const auto wanted = wire::decode_change_bucket(asked.payload).value(); !wanted.dry_run)
        changes.push_back(wanted.action);
      to.reply(command::topic_response, wire::encode(answer));
    } else if (asked.command() == command::describe_topic) {
      const wire::topic_description orders{
          topic, {{.records = 95, .first_record = record_number{5}, .state = "open"}}};
      to.reply(command::topic_response, wire::encode(orders));
    } else if (asked.command() == command::set_topic) {
      to.reply(command::topic_response, wire::encode_topic(topic, wire::topic_form::extended));
    } else if (asked.command() == command::delete_records) {
      ++deletions;
      to.reply(command::offset_reply, wire::encode(wire::offset_lookup_reply{}));
    } else {
      to.refuse("Invalid client command");
    }
  }
};

} // namespace

TEST_CASE("lnc remote status: shows the store's answer as text, and a node that is down") {
  bucket_script script;
  script.report.failure = {.answer = "403 \x1b[2J", .lasts_ms = 60'000};
  const auto shown = script.run({"remote", "status"});
  REQUIRE(shown.code == exit_code::done);
  CHECK_THAT(shown.out, Catch::Contains("s3://b/shop") && Catch::Contains("node 2: down") &&
                            Catch::Contains("node 1: requests have failed for 1m: 403") &&
                            !Catch::Contains("\x1b"));
  const auto nodes = nlohmann::json::parse(script.run({"remote", "status", "--json"}).out)["nodes"];
  CHECK(nodes.at(0).at("report").at("standing") == "owner");
  CHECK(nodes.at(1).at("error") == "down");
}

TEST_CASE("lnc remote status TOPIC: takes the parts of a partition from its leader") {
  bucket_script script;
  script.report.partitions = {{0, 700, {record_number{60}, 2, 9'000, record_number{80}}}};
  const auto shown = script.run({"remote", "status", "orders", "--json"});
  CHECK(nlohmann::json::parse(shown.out).at("partitions").at(0) == nlohmann::json::parse(R"({
    "partition": 0, "first_record": 5, "local_first_record": 60, "uploaded_end_record": 80,
    "end_record": 100, "remote_segments": 2, "remote_bytes": 9000, "local_bytes": 700})"));
}

TEST_CASE("lnc remote adopt and give-up: change nothing without consent") {
  bucket_script script;
  CHECK_THAT(script.run({"remote", "give-up", "--yes"}).out, Catch::Contains("nothing is kept"));
  script.answer.kept_folders = 2;
  for (const auto* verb : {"adopt", "give-up"}) {
    CHECK(script.run({"remote", verb}).code == exit_code::failed);
    CHECK(script.run({"remote", verb, "--dry-run"}).code == exit_code::done);
  }
  CHECK(script.changes.empty());
  CHECK_THAT(script.run({"remote", "adopt", "--yes"}).errors,
             Catch::Contains("belongs to the cluster other"));
  CHECK(script.run({"remote", "give-up", "--yes"}).code == exit_code::done);
  CHECK(script.changes == std::vector{wire::bucket_action::adopt, wire::bucket_action::give_up});
}

TEST_CASE("lnc topic delete-records: deletes only with consent, and within the partition") {
  bucket_script script;
  const auto run = [&](const char* partition, const char* before, const char* flag) {
    return script.run(
        {"topic", "delete-records", "orders", "--partition", partition, "--before", before, flag});
  };
  CHECK(run("1", "10", "--yes").code == exit_code::not_found);
  CHECK_THAT(run("0", "101", "--yes").errors, Catch::Contains("behind the end of orders/0"));
  CHECK(run("0", "10", "--quiet").code == exit_code::failed);
  CHECK(run("0", "5", "--yes").code == exit_code::done);
  CHECK(script.deletions == 0);
  CHECK(run("0", "10", "--yes").out == "deleted 5 records; orders/0 begins at record:10\n");
  CHECK(script.deletions == 1);

  script.topic.policy.settings = {{"cleanup.policy", "compact"}};
  CHECK_THAT(run("0", "10", "--yes").errors, Catch::Contains("cleanup.policy=compact"));
  script.topic = {.name = "orders", .settings_hidden = true};
  CHECK_THAT(run("0", "10", "--yes").errors, Catch::Contains("an ACL denies DescribeConfigs"));
  CHECK(script.deletions == 1);
}

TEST_CASE("lnc topic set: names both causes of a deletion without a grace") {
  bucket_script script;
  script.topic.deletes = wire::pending_deletion{.records = 95, .bytes = 4096, .in_secs = 0};
  CHECK_THAT(script.run({"topic", "set", "orders", "--max-age", "1h"}).errors,
             Catch::Contains("the disk is nearly full or retention.grace_s is 0"));
}

} // namespace lance::client::cli::testing
