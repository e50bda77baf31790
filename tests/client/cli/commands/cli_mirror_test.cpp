#include <mutex>

#include "client/cli/output/mirror_text.hpp"
#include "client/cli/servers/mirror_wait.hpp"
#include "tests/client/cli/lnc_test.hpp"
#include "tests/client/record_batches.hpp"

namespace lance::client::cli::testing {

namespace {

wire::mirror_list following_orders() {
  return {.now_ms = 10'000,
          .links = {{.link = {.name = "old", .revision = 7, .from = {"k:1"}, .topics = {"o*"}}}},
          .topics = {{.row = {.name = "orders", .link = "old"},
                      .partition_count = 1,
                      .lag = 5,
                      .complete_ms = 9'500}}};
}

/// The script says what the server answers. The server lists `before` until the first change. The
/// server then shows the topic in a step once, and lists `after` from then on.
struct mirror_script {
  wire::mirror_list before = following_orders();
  wire::mirror_list after = following_orders();
  wire::mirror_survey survey{};
  std::vector<wire::missing_page> pages{};
  std::vector<wire::change_mirror_request> changes{};
  std::size_t lists_after_change = 0;
  bool loses_first_outcome = false;
  bool knows_groups = true;

  run_result run(std::vector<std::string> words) {
    std::mutex lock;
    const fake_server server{[&](peer& from, int) {
      while (const auto asked = from.read()) {
        const std::lock_guard guard{lock};
        answer(from, *asked);
      }
    }};
    words.insert(words.begin(), "mirror");
    return lnc_to(server, std::move(words));
  }

  void answer(peer& to, const seen_frame& asked) {
    if (asked.command() == command::change_mirror) {
      changes.push_back(wire::decode_change_mirror(asked.payload).value());
      if (loses_first_outcome && changes.size() == 1)
        to.refuse("OUTCOME_UNKNOWN: the change could not be saved");
      else
        to.reply(command::topic_response, wire::encode(wire::mirror_changed{{"orders"}}));
    } else if (asked.command() == command::describe_mirrors) {
      if (!knows_groups && wire::decode_describe_mirrors(asked.payload).value().groups)
        return to.refuse("INVALID_REQUEST: unknown field");
      auto list = changes.empty() ? before : after;
      if (!changes.empty() && lists_after_change++ == 0)
        list.topics[0].row.step = wire::mirror_step::draining;
      to.reply(command::topic_response, wire::encode(list));
    } else if (asked.command() != command::ask_mirror) {
      to.refuse("Invalid client command");
    } else if (wire::decode_ask_mirror(asked.payload).value().partition > 0) {
      to.refuse("INVALID_REQUEST: link old has no partition 1 of orders");
    } else if (pages.empty()) {
      to.reply(command::topic_response, wire::encode(survey));
    } else {
      to.reply(command::topic_response, wire::encode(pages.front()));
      pages.erase(pages.begin());
    }
  }
};

} // namespace

TEST_CASE("lnc mirror create: sends the link, unless a note blocks or it is a dry run") {
  mirror_script script;
  std::vector<std::string> words{"create", "old",    "--from", "a:1,b:2", "--topics",
                                 "o*,!ox", "--acls", "--rate", "1KiB"};
  SECTION("nothing blocks") {
    REQUIRE(script.run(words).code == exit_code::done);
    CHECK(script.changes.at(0).link == wire::mirror_link{.name = "old",
                                                         .from = {"a:1", "b:2"},
                                                         .topics = {"o*", "!ox"},
                                                         .acls = true,
                                                         .rate = 1024});
  }
  SECTION("a note blocks") {
    script.survey.notes = {{"acls", {wire::mirror_cause::not_authorized, "denied"}, true}};
    const auto refused = script.run(words);
    CHECK(refused.code == exit_code::failed);
    CHECK_THAT(refused.errors, Catch::Contains("acls: not_authorized: denied"));
    CHECK(script.changes.empty());
  }
  SECTION("a dry run") {
    words.emplace_back("--dry-run");
    CHECK(script.run(words).code == exit_code::done);
    CHECK(script.changes.empty());
  }
}

TEST_CASE("lnc mirror set: keeps the revision and what the command does not name") {
  mirror_script script;
  script.before.links[0].link.acls = true;
  REQUIRE(script.run({"set", "old", "--no-acls", "--groups", "g"}).code == exit_code::done);
  auto expected = following_orders().links[0].link;
  expected.groups = {"g"};
  CHECK(script.changes.at(0).link == expected);
}

TEST_CASE("lnc mirror delete: refuses a topic that is not own before it warns of the loss") {
  mirror_script script;
  const auto refused = script.run({"delete", "old", "--yes"});
  CHECK(refused.code == exit_code::failed);
  CHECK_THAT(refused.errors, Catch::Contains("lnc mirror cutover old '*'"));
  CHECK_THAT(refused.errors, !Catch::Contains("the way back"));
  CHECK(script.changes.empty());
}

TEST_CASE("lnc mirror cutover: waits for the last step, and succeeds only with an own topic") {
  mirror_script script;
  auto& topic = script.after.topics[0];
  SECTION("the topic becomes own") {
    topic.row.state = wire::mirror_state::own;
    const auto done =
        script.run({"cutover", "old", "orders", "--fence", "none", "--timeout", "2m"});
    CHECK(done.code == exit_code::done);
    CHECK(done.out == "orders: own\n");
    CHECK(script.changes.at(0).order == wire::mirror_order{.fence = false, .timeout_ms = 120'000});
  }
  SECTION("the outcome of the first request is unknown") {
    topic.row.state = wire::mirror_state::own;
    script.loses_first_outcome = true;
    CHECK(script.run({"cutover", "old", "orders"}).code == exit_code::done);
    CHECK(script.changes.size() == 2);
  }
  SECTION("the cut-over is undone") {
    topic.error = {wire::mirror_cause::still_written, "producer 4"};
    const auto failed = script.run({"cutover", "old", "orders", "--json"});
    CHECK(failed.code == exit_code::failed);
    CHECK_THAT(failed.errors, Catch::Contains("mirror cutover failed for topic 'orders'"));
    CHECK_THAT(failed.errors, Catch::Contains("still_written: producer 4"));
    CHECK(nlohmann::json::parse(failed.out)["topics"][0].contains("remedy"));
  }
  SECTION("the link lacks the topic") {
    CHECK(script.run({"cutover", "old", "others"}).code == exit_code::not_found);
    CHECK(script.changes.empty());
  }
}

TEST_CASE("lnc mirror forward: --undo asks to follow") {
  mirror_script script;
  CHECK(script.run({"forward", "old", "orders", "--undo"}).code == exit_code::done);
  CHECK(script.changes.at(0).verb == wire::mirror_verb::follow);
}

TEST_CASE("lnc mirror failover: says what is lost, and needs --yes without a terminal") {
  mirror_script script;
  const auto refused = script.run({"failover", "old", "orders"});
  CHECK(refused.code == exit_code::failed);
  CHECK_THAT(refused.errors, Catch::Contains("complete up to 1970-01-01T00:00:09.500Z"));
  CHECK(script.changes.empty());
}

TEST_CASE("lnc mirror missing: prints all pages with the source's offsets") {
  using client::testing::kafka_payload;
  const auto batch = [](std::int64_t base, const std::string& value) {
    auto bytes = kafka_payload({{.value = value}});
    auto head = wire::kafka::read_batch_head(bytes.data());
    head.base_offset = base;
    wire::kafka::write_batch_head(bytes.data(), head);
    return bytes;
  };
  mirror_script script;
  script.pages = {{41, 43, batch(40, "a")}, {43, 99, batch(42, "b")}};
  SECTION("the batches are intact") {
    const auto printed = script.run({"missing", "old", "orders", "--format", "%o=%s"});
    CHECK(printed.code == exit_code::done);
    CHECK(printed.out == "40=a\n42=b\n");
  }
  SECTION("a batch is cut") {
    script.pages[1].batches.pop_back();
    CHECK(script.run({"missing", "old", "orders"}).code == exit_code::damaged);
  }
}

TEST_CASE("lnc mirror status: the source's text stays within its line") {
  auto list = following_orders();
  list.topics[0].error = {wire::mirror_cause::bad_answer, "a\nb\x1b[2J"};
  const auto text = mirror_status_text(list);
  CHECK_THAT(text, Catch::Contains("orders: bad_answer: a\\x0ab\\x1b[2J\n"));
  CHECK_THAT(text, Catch::Contains("500ms"));
}

TEST_CASE("lnc mirror status --wait: offsets of groups must be copied after the records") {
  auto list = following_orders();
  list.links[0].link.groups = {"*"};
  auto& facts = list.links[0].facts;
  mirror_catch_up wait{10'000, {}};
  CHECK_THAT(wait.pending(list), Catch::StartsWith("the topics"));
  facts.topics_ms = facts.groups_ms = 10'000;
  CHECK_THAT(wait.pending(list), Catch::StartsWith("the records"));
  list.now_ms = 12'000;
  list.topics[0].complete_ms = 11'000;
  CHECK_THAT(wait.pending(list), Catch::StartsWith("the groups"));
  list.now_ms = 13'000;
  facts.groups_ms = 12'000;
  CHECK(wait.pending(list).empty());
}

TEST_CASE("lnc mirror forward: changes nothing if the source would refuse the records") {
  mirror_script script;
  script.survey.notes = {{"topic orders", {wire::mirror_cause::not_authorized, "no Write"}, true}};
  const auto refused = script.run({"forward", "old", "orders"});
  CHECK(refused.code == exit_code::failed);
  CHECK_THAT(refused.errors, Catch::Contains("no Write"));
  CHECK(script.changes.empty());
}

TEST_CASE("lnc mirror status: works with a server that cannot list groups") {
  mirror_script script;
  script.knows_groups = false;
  CHECK_THAT(script.run({"status"}).out, Catch::Contains("orders"));
}

TEST_CASE("lnc mirror status: shows the groups and the last direct write") {
  mirror_script script;
  script.before.links[0].groups = {
      {"billing", wire::mirror_group_state::waiting, 9'300, "it has members"}};
  script.before.topics[0].direct_write_ms = 9'800;
  CHECK_THAT(script.run({"status"}).out, Catch::Contains("700ms") && Catch::Contains("200ms ago") &&
                                             Catch::Contains("group billing: it has members\n"));
}

TEST_CASE("lnc mirror status --check: names each violation, and no remark") {
  auto list = following_orders();
  auto& link = list.links[0];
  auto& topic = list.topics[0];
  const wire::mirror_error denied{wire::mirror_cause::not_authorized, "denied"};
  list.now_ms = 100'000'000;
  link.facts.notes = {{"acls", {.detail = "revoked"}}, {"topic other", denied}};
  link.groups = {{"billing", wire::mirror_group_state::waiting, 1, "it has members"}};
  topic.error = topic.row.error = {wire::mirror_cause::still_written, "an earlier cut-over"};
  topic.row.gaps = {{.to = 5, .at_ms = 1}};
  std::vector<std::string> patterns{"orders"};
  REQUIRE(broken_promises(list, patterns).empty());

  std::string subject = "topic orders";
  SECTION("the link fails") {
    link.facts.error = denied;
    subject = "link old";
  }
  SECTION("a note blocks") {
    link.facts.notes[0].blocks = true;
    subject = "acls";
  }
  SECTION("a group blocks") {
    link.groups[0].blocks = true;
    subject = "group billing";
  }
  SECTION("a topic is not copied") {
    patterns.clear();
    subject = "topic other";
  }
  SECTION("the forwarder fails") {
    topic.error = denied;
  }
  SECTION("the topic is stopped") {
    topic.row.state = wire::mirror_state::stopped;
  }
  SECTION("a recent gap") {
    topic.row.gaps[0].at_ms = list.now_ms - 1;
  }
  SECTION("records beyond the fork") {
    topic.beyond_fork = 1;
  }
  const auto broken = broken_promises(list, patterns);
  REQUIRE(broken.size() == 1);
  CHECK_THAT(broken[0], Catch::StartsWith(subject + ": "));
}

} // namespace lance::client::cli::testing
