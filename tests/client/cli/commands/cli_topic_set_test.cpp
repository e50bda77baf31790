#include <map>

#include "tests/client/cli/lnc_test.hpp"
#include "wire/cluster_commands.hpp"

namespace lance::client::cli::testing {

namespace {

// Three nodes, whose topics have one replica at first. New ones are complete after some looks at
// the topic; until then a policy that needs them is saved, and refused for the moment.
class growing_server {
 public:
  struct kept {
    std::size_t voters = 1;
    std::string refusal{}; ///< of every change
  };

  explicit growing_server(std::map<std::string, kept> topics)
      : topics_(std::move(topics)), server_([this](peer& from, int) { serve(from); }) {}

  run_result lnc(std::vector<std::string> words, const std::string& timeout = "10s") {
    words.insert(words.begin(), {"-s", to_text(server_.where()), "--timeout", timeout});
    return client::testing::lnc(std::move(words));
  }
  std::size_t voters(const std::string& topic) {
    const std::lock_guard guard{lock_};
    return topics_.at(topic).voters;
  }
  bool stuck = false; ///< no replica is ever complete

 private:
  void serve(peer& from) {
    while (const auto seen = from.read()) {
      const std::lock_guard guard{lock_};
      const byte_view payload{seen->payload};
      switch (seen->command()) {
      case command::list_topics: {
        std::vector<wire::topic_info> rows;
        rows.reserve(topics_.size());
        for (const auto& [name, topic] : topics_)
          rows.push_back({.id = topic_id{7}, .name = name});
        from.reply(command::topic_response, wire::encode_topic_list(rows));
        break;
      }
      case command::set_topic:
        set(from, *wire::decode_set_topic(payload));
        break;
      case command::describe_cluster:
        from.reply(command::topic_response,
                   describe(wire::decode_describe_cluster(payload)->topic));
        break;
      case command::describe_topic:
        from.reply(command::topic_response,
                   wire::encode(description_of(wire::decode_describe_topic(payload)->name)));
        break;
      default:
        from.refuse("INVALID_REQUEST: what?");
      }
    }
  }

  void set(peer& from, const wire::topic_change_request& asked) {
    const auto& topic = topics_.at(asked.name);
    if (!topic.refusal.empty())
      return from.refuse(topic.refusal);
    auto& policy = policies_[asked.name];
    policy.replicas = asked.policy.replicas ? asked.policy.replicas : policy.replicas;
    policy.mode = asked.policy.mode ? asked.policy.mode : policy.mode;
    if (topic.voters < wire::voters_needed(policy.replicas.value_or(1)))
      return from.refuse("FORWARD_FAILED: the topic is changed, try again to wait");
    from.reply(command::topic_response,
               wire::encode_topic({.id = topic_id{7}, .name = asked.name, .policy = policy},
                                  wire::topic_form::extended));
  }

  std::string describe(const std::string& only) {
    wire::cluster_description told;
    for (auto& [name, topic] : topics_) {
      if (!only.empty() && only != name)
        continue;
      const auto& policy = policies_[name];
      auto& log = told.logs.emplace_back();
      log.topic = name;
      log.log = log_id{7};
      log.mode = policy.mode.value_or(ack_mode::l1);
      log.replicas_wanted = policy.replicas.value_or(1);
      log.replicas = {node_id{1}, node_id{2}, node_id{3}};
      log.replicas.resize(log.replicas_wanted, node_id{9});
      log.voters = log.replicas;
      log.voters.resize(std::min(topic.voters, log.voters.size()), node_id{9});
      topic.voters += stuck ? 0 : 1;
    }
    return wire::encode(told);
  }

  wire::topic_description description_of(const std::string& name) {
    wire::topic_description told{{.id = topic_id{7}, .name = name, .policy = policies_[name]}, {}};
    told.partitions.push_back({.log = log_id{7}, .state = "open", .replicas = {node_id{1}}});
    return told;
  }

  std::mutex lock_;
  std::map<std::string, kept> topics_;
  std::map<std::string, wire::topic_policy> policies_;
  fake_server server_;
};

bool mentions(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

const std::vector<std::string> three_replicas{"topic", "set",    "orders", "--replicas",
                                              "3",     "--mode", "L2"};

} // namespace

TEST_CASE("topic set ends when enough new replicas are complete") {
  growing_server there{{{"orders", {}}}};
  const auto told = there.lnc(three_replicas);
  INFO(told.errors);
  CHECK(told.code == exit_code::done);
  CHECK(told.out == "changed orders (id 7): L2, keeps everything, 3 replicas\n");
  CHECK(told.errors.empty());
  CHECK(there.voters("orders") >= 2);
  // What needs no more replicas waits for none.
  CHECK(there.lnc({"topic", "set", "orders", "--replicas", "1"}).code == exit_code::done);
}

TEST_CASE("topic set --no-wait says that the replicas follow") {
  growing_server there{{{"orders", {}}}};
  there.stuck = true;
  auto words = three_replicas;
  words.emplace_back("--no-wait");
  const auto told = there.lnc(words);
  CHECK(told.code == exit_code::done);
  CHECK(told.out == "changed orders (id 7): L2, keeps everything, 3 replicas wanted\n");
  CHECK(mentions(told.errors, "completed in the background"));
  words.emplace_back("--json");
  CHECK(nlohmann::json::parse(there.lnc(words).out)["replicas"] == 3);
}

TEST_CASE("replicas that do not come are waited for as long as --timeout says") {
  growing_server there{{{"orders", {}}, {"payments", {}}, {"visits", {}}}};
  there.stuck = true;
  const auto told =
      there.lnc({"topic", "set", "--all", "--replicas", "3", "--mode", "L2"}, "2500ms");
  CHECK(told.code == exit_code::unavailable);
  CHECK(told.out.empty());
  CHECK(mentions(told.errors, "has only 1 of 2 replicas that it needs"));
  CHECK(mentions(told.errors, "not waited for: payments and visits"));
}

TEST_CASE("all topics are changed, and one that fails hides no other") {
  growing_server there{{{"orders", {}}, {"payments", {}}, {"visits", {}}}};
  const std::vector<std::string> all{"topic", "set", "--all", "--replicas", "3"};
  const auto told = there.lnc(all);
  CHECK(told.code == exit_code::done);
  for (const auto* topic : {"orders", "payments", "visits"})
    CHECK(mentions(told.out, std::string{"changed "} + topic));

  growing_server mixed{{{"broken", {.refusal = "THROTTLED: too many changes"}},
                        {"orders", {}},
                        {"payroll", {.refusal = "NOT_AUTHORIZED: no right to change this topic"}},
                        {"wrong", {.refusal = "INVALID_REQUEST: a value is out of range"}}}};
  const auto some = mixed.lnc(all, "2500ms");
  CHECK(some.code == exit_code::failed); // they failed in different ways
  CHECK(mentions(some.out, "changed orders"));
  CHECK(mentions(some.errors, "'broken': too many changes"));
  CHECK(mentions(some.errors, "'wrong': a value is out of range"));
  CHECK(mentions(some.errors, "you may not change them: payroll"));
}

TEST_CASE("every topic that the caller may change: none is a refusal, the others are not") {
  const growing_server::kept denied{.refusal = "NOT_AUTHORIZED: no right to change this topic"};
  growing_server some{{{"orders", {}}, {"payroll", denied}}};
  const std::vector<std::string> all{"topic", "set", "--all", "--mode", "L1"};
  CHECK(some.lnc(all).code == exit_code::done);
  growing_server none{{{"payroll", denied}}};
  CHECK(none.lnc(all).code == exit_code::refused);
  CHECK(none.lnc({"topic", "set", "payroll", "--mode", "L1"}).code == exit_code::refused);
}

TEST_CASE("topic set wants one topic, or all") {
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{"topic", "set", "--mode", "L2"},
        {"topic", "set", "--all"},
        {"topic", "set", "orders", "--all", "--mode", "L2"},
        {"topic", "set", "--all", "--partitions", "3"},
        {"topic", "set", "orders", "--replicas", "10"}}) {
    const auto told = lnc(words);
    INFO(nlohmann::json(words).dump());
    CHECK(told.code == exit_code::usage);
    CHECK_FALSE(told.errors.empty());
  }
}

TEST_CASE("topics are shown with the replicas that vote beside those that are wanted") {
  growing_server there{{{"orders", {}}}};
  there.stuck = true;
  auto words = three_replicas;
  words.emplace_back("--no-wait");
  REQUIRE(there.lnc(words).code == exit_code::done);
  const auto listed = there.lnc({"topic", "list"}).out;
  CHECK(mentions(listed, "SIZE  REPLICAS  RATE\n"));
  CHECK(mentions(listed, "  1 of 3    "));
  const auto row = nlohmann::json::parse(there.lnc({"--json", "topic", "list"}).out);
  CHECK(row["replicas"] == 3);
  CHECK(row["voters"] == 1);
  const auto described = there.lnc({"topic", "describe", "orders"}).out;
  CHECK(mentions(described, "\nreplicas      1 of 3\n"));
  CHECK(mentions(described, "\n  replicas    1, moving to 1,2,3\n"));
  const auto object =
      nlohmann::json::parse(there.lnc({"--json", "topic", "describe", "orders"}).out);
  CHECK(object["partitions"][0]["voters"] == nlohmann::json::array({1}));
  CHECK(object["partitions"][0]["replicas"] == nlohmann::json::array({1}));
}

} // namespace lance::client::cli::testing
