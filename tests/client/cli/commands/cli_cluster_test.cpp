#include "client/cli/output/cluster_text.hpp"
#include "client/cli/output/progress.hpp"
#include "tests/client/cli/lnc_test.hpp"
#include "wire/cluster_commands.hpp"

namespace lance::client::cli::testing {

namespace {

wire::cluster_log log_of(std::uint32_t partition, std::vector<node_id> on) {
  return {.topic = "orders",
          .partition = partition,
          .log = log_id{7 + partition},
          .leader = on.front(),
          .replicas = on,
          .voters = on};
}

// A cluster of two nodes and two logs, told a log at a time. Whatever is asked to move is on its
// way for two looks, and then there.
class cluster_server {
 public:
  cluster_server() : server_([this](peer& from, int) { serve(from); }) {
    cluster_.name = "lance";
    cluster_.uuid = "7f1c";
    cluster_.nodes = {{.id = node_id{1}, .connected = true, .client = "a:1992", .replicas = 2},
                      {.id = node_id{2}, .peer = "b:1993", .rack = "r", .replicas = 2}};
    cluster_.logs = {log_of(0, {node_id{1}, node_id{2}}), log_of(1, {node_id{2}, node_id{1}})};
  }

  run_result lnc(std::vector<std::string> words) { return lnc_to(server_, std::move(words)); }
  std::string asked() {
    const std::lock_guard guard{lock_};
    return asked_;
  }
  [[nodiscard]] std::string address() const { return to_text(server_.where()); }
  wire::cluster_description cluster_;
  bool disk_full = false;
  bool alone = false;
  std::uint32_t formats = 1; ///< The cluster writes this level.
  std::uint32_t newest = 1;  ///< The node that answers knows this level.
  bool older = false;        ///< a server from before these commands
  /// What a server that judges has found.
  std::optional<std::vector<wire::finding>> findings;
  int findings_end_at_look = 0; ///< 0: they last.
  std::atomic<bool> loses_move = false;

 private:
  void serve(peer& from) {
    while (const auto seen = from.read()) {
      const std::lock_guard guard{lock_};
      const auto answer = [&](const auto& reply) {
        asked_ = seen->text();
        from.reply(command::topic_response, wire::encode(reply));
      };
      const byte_view payload{seen->payload};
      if (older && seen->command() != command::get_cluster_status) {
        from.refuse("INVALID_REQUEST: Invalid client command");
        continue;
      }
      switch (seen->command()) {
      case command::finish_upgrade:
        formats = newest;
        [[fallthrough]];
      case command::get_cluster_status: {
        wire::cluster_status status{.node = node_id{1},
                                    .node_count = 2,
                                    .healthy_nodes = 2,
                                    .quorum_available = true,
                                    .standalone = alone,
                                    .disk_full = disk_full,
                                    .findings = findings};
        status.formats = formats;
        status.newest_formats = newest;
        from.reply(command::cluster_status_response, wire::encode(status));
        break;
      }
      case command::describe_cluster:
        from.reply(command::topic_response, describe(*wire::decode_describe_cluster(payload)));
        break;
      case command::transfer_leadership:
        answer(*wire::decode_transfer_leadership(payload));
        break;
      case command::drain_node: {
        const auto wanted = *wire::decode_drain_node(payload);
        answer(wire::drain_node_reply{
            wanted.node, wanted.undo ? wire::node_state::active : wire::node_state::draining, 2});
        break;
      }
      case command::add_node:
        answer(wire::named_node{wire::decode_add_node(payload)->node});
        break;
      case command::remove_node:
        from.refuse("INVALID_REQUEST: node 2 has 2 replicas");
        break;
      case command::move_replicas:
        cluster_.logs[0].replicas = wire::decode_move_replicas(payload)->replicas;
        answer(cluster_.logs[0]);
        break;
      default:
        from.refuse("UNSUPPORTED: what?");
      }
    }
  }

  std::string describe(const wire::describe_cluster_request& wanted) {
    if (++looks_ == findings_end_at_look)
      findings->clear();
    if (loses_move)
      cluster_.logs[0].replicas = cluster_.logs[0].voters;
    if (looks_ >= 3) {
      cluster_.logs[0].voters = cluster_.logs[0].replicas;
      cluster_.nodes[1].replicas = 0;
    } else if (looks_ == 2) {
      cluster_.nodes[1].replicas = 1;
    }
    auto told = cluster_;
    told.findings = findings;
    told.logs.clear();
    for (const auto& log : cluster_.logs)
      if (wanted.logs && log.log >= wanted.from.value_or(log_id{})) {
        told.more = !told.logs.empty();
        if (told.more)
          break;
        told.logs.push_back(log);
      }
    return wire::encode(told);
  }

  std::mutex lock_;
  std::string asked_;
  int looks_ = 0;
  fake_server server_;
};

bool has(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}

} // namespace

TEST_CASE("health of a cluster: leaders that are about to report raise no alarm") {
  const auto code_with = [](std::uint64_t age_secs, bool with_offline_node) {
    cluster_server there;
    there.findings = {{.kind = "no_leader", .problem = "no leader", .age_secs = age_secs}};
    if (with_offline_node)
      there.findings->push_back({.kind = "node_offline", .problem = "offline", .age_secs = 0});
    there.findings_end_at_look = 2;
    return there.lnc({"cluster", "health"}).code;
  };
  CHECK(code_with(0, false) == exit_code::done);
  CHECK(code_with(0, true) != exit_code::done);
  CHECK(code_with(10, false) != exit_code::done);
}

TEST_CASE("status of a cluster: what the node says, and what the leader knows") {
  cluster_server there;
  there.cluster_.nodes[1].connected = true;
  const auto healthy = there.lnc({"cluster", "status"});
  CHECK(healthy.code == exit_code::done);
  CHECK(healthy.out.starts_with("two replicas: orders takes no records while"));
  CHECK(has(healthy.out, "\n\nnode      1\n"));
  CHECK(has(healthy.out, "nodes     2 of 2 healthy"));
  CHECK(has(healthy.out, "cluster   lance (7f1c)"));
  CHECK(has(healthy.out, "logs      2, all well\n"));
  there.cluster_.logs[1].leader.reset();
  const auto told = there.lnc({"cluster", "status"}).out;
  CHECK(told.starts_with("no leader: orders/1\n"));
  CHECK(has(told, "\n\nnode      1\n"));
  CHECK(has(told, "logs      2, 1 to look at:\n  orders/1: no leader\n"));
  const auto object = nlohmann::json::parse(there.lnc({"--json", "cluster", "status"}).out);
  CHECK(object["node_count"] == 2);
  CHECK(object["cluster"]["logs"].size() == 2);
  REQUIRE(object["problems"].size() == 2);
  CHECK(object["problems"][0]["kind"] == "no_leader");
  CHECK(object["problems"][1]["kind"] == "two_replicas");
}

TEST_CASE("the logs of a cluster in a line, and those to look at") {
  wire::cluster_description cluster;
  cluster.nodes.resize(2);
  cluster.logs = {log_of(0, {node_id{1}})};
  auto& log = cluster.logs[0];
  CHECK(has(many_lines(cluster), "logs      1, all well\n"));
  CHECK(has(many_lines(cluster, true), "logs      1\n")); // something else is wrong
  log.replicas_wanted = 3;
  CHECK(has(many_lines(cluster), "logs      1, 1 to look at\n"));
  log.replicas = {node_id{1}, node_id{2}};
  CHECK(has(many_lines(cluster), "1 to look at:\n  orders/0: on nodes 1, moving to 1,2\n"));
  log.replicas = {node_id{1}};
  cluster.nodes.resize(1);
  CHECK(has(many_lines(cluster), "logs      1, all on one node\n"));
  log.leader.reset();
  CHECK(has(many_lines(cluster), "logs      1, 1 to look at:\n  orders/0: no leader\n"));
}

TEST_CASE("health is told by exit code, as the server finds it") {
  cluster_server there;
  there.findings.emplace();
  const auto healthy = there.lnc({"cluster", "health"});
  CHECK(healthy.code == exit_code::done);
  CHECK(healthy.out == "healthy: 2 nodes\n");
  there.findings = {{.kind = "one_disk", .problem = "a", .remedy = "b", .degraded = false}};
  CHECK(there.lnc({"cluster", "health"}).code == exit_code::done);
  CHECK(there.lnc({"cluster", "health"}).out == "healthy: 2 nodes\na\n  b\n");

  there.findings->push_back(
      {.kind = "moon_phase", .problem = "full\x1b[2J moon", .remedy = "wait"});
  const auto degraded = there.lnc({"cluster", "health"});
  CHECK(degraded.code == exit_code::failed);
  CHECK(degraded.out == "degraded\nfull\\x1b[2J moon\n  wait\na\n  b\n");
  const auto told = nlohmann::json::parse(there.lnc({"--json", "cluster", "health"}).out);
  CHECK(told["healthy"] == false);
  CHECK(told["findings"].size() == 2);
  CHECK(told["findings"][1]["kind"] == "moon_phase");
  CHECK_FALSE(has(there.lnc({"cluster", "status"}).out, "all well"));
}

TEST_CASE("whether a node may be stopped is told by exit code") {
  cluster_server there;
  there.findings.emplace();
  there.cluster_.nodes[0].stop.emplace();
  there.cluster_.nodes[1].stop = {false, {{.kind = "needed", .problem = "no", .remedy = "wait"}}};
  const auto may = there.lnc({"cluster", "health", "--stop", "1"});
  CHECK(may.code == exit_code::done);
  CHECK(may.out == "yes: node 1 may be stopped\n");
  const auto not_now = there.lnc({"cluster", "health", "--stop", "2"});
  CHECK(not_now.code == exit_code::failed);
  CHECK(not_now.out == "no: node 2 must not be stopped now\nno\n  wait\n");
  const auto told =
      nlohmann::json::parse(there.lnc({"--json", "cluster", "health", "--stop", "2"}).out);
  CHECK((told["node"] == 2 && told["may_stop"] == false && told["findings"].size() == 1));
  const auto stranger = there.lnc({"cluster", "health", "--stop", "3"});
  CHECK(stranger.code == exit_code::usage);
  CHECK(has(stranger.errors, "there is no node 3, only nodes 1,2"));
  CHECK(there.lnc({"cluster", "health", "--stop", "x"}).code == exit_code::usage);
}

TEST_CASE("servers that do not judge are judged here, and what they do not tell is said") {
  cluster_server there;
  there.cluster_.nodes[1].connected = true;
  CHECK(there.lnc({"cluster", "health"}).code == exit_code::done);
  const auto may = there.lnc({"cluster", "health", "--stop", "1"});
  CHECK(may.code == exit_code::done);
  CHECK(has(may.out, "an older version leads the cluster"));
  there.cluster_.nodes[1].connected = false;
  there.cluster_.nodes[1].state = wire::node_state::lost;
  CHECK(there.lnc({"cluster", "health"}).code == exit_code::failed);
}

TEST_CASE("no server that answers is another exit code than a degraded cluster") {
  const auto dead = fake_server{[](peer&, int) {}}.where(); // it ends at once
  const auto told = lnc({"--server", to_text(dead), "--timeout", "200ms", "cluster", "health"});
  CHECK(told.code == exit_code::unavailable);
  CHECK(told.out.empty());
}

TEST_CASE("names from a server cannot steer a terminal") {
  cluster_server there;
  there.cluster_.name = "lance\x1b]0;gotcha\x07";
  there.cluster_.nodes[1].rack = "\xc2\x9b"
                                 "2Jr\xc3\xa4"
                                 "ck";
  const auto told = there.lnc({"cluster", "status"}).out;
  CHECK(has(told, "cluster   lance\\x1b]0;gotcha\\x07 (7f1c)\n"));
  const auto nodes = there.lnc({"cluster", "nodes"}).out;
  CHECK(has(nodes, "\\xc2\\x9b2Jr\xc3\xa4"
                   "ck\n"));
}

TEST_CASE("each node is asked itself whether its disk is full") {
  cluster_server asked;
  cluster_server other;
  other.disk_full = true;
  asked.cluster_.nodes[1].connected = true;
  asked.cluster_.nodes[1].client = other.address();
  CHECK(asked.lnc({"cluster", "status"}).out.starts_with("disk full: node 2 is read-only"));
}

TEST_CASE("status of a lone node asks nobody else") {
  cluster_server there;
  there.alone = true;
  const auto told = there.lnc({"cluster", "status"});
  CHECK(has(told.out, "standalone"));
  CHECK_FALSE(has(told.out, "logs"));
  CHECK(told.errors.empty());
}

TEST_CASE("a server that knows no such commands is asked for what it can tell") {
  cluster_server there;
  there.older = true;
  const auto told = there.lnc({"cluster", "status"});
  CHECK(told.code == exit_code::done);
  CHECK(has(told.out, "nodes     2 of 2 healthy"));
  CHECK(told.errors.empty());
  const auto nodes = there.lnc({"cluster", "nodes"});
  CHECK(nodes.code == exit_code::failed);
  CHECK(has(nodes.errors, "does not support cluster commands"));
}

TEST_CASE("nodes as a table and as objects") {
  cluster_server there;
  const auto told = there.lnc({"cluster", "nodes"}).out;
  CHECK(told == "NODE  STATE   LINK  LEADS  REPLICAS  CLIENTS  PEERS   RACK  VERSION\n"
                "1     active  up    0      2         a:1992\n"
                "2     active  down  0      2                  b:1993  r\n");
  const auto lines = cluster_server{}.lnc({"--json", "cluster", "nodes"}).out;
  CHECK(std::count(lines.begin(), lines.end(), '\n') == 2);
  CHECK(nlohmann::json::parse(lines.substr(0, lines.find('\n')))["client"] == "a:1992");
}

TEST_CASE("each node is shown with the version and the commit that it runs") {
  const std::vector<wire::cluster_node> nodes{
      {.id = node_id{1}, .rack = "r", .condition = {{.version = "0.3.0", .commit = "ab4d1c9e12"}}},
      {.id = node_id{2}, .condition = {{.version = "0.1.0"}}},
      {.id = node_id{3}}};
  const auto told = table(nodes);
  CHECK(has(told, "  r     0.3.0 (ab4d1c9e12)\n"));
  CHECK(has(told, "  -     0.1.0\n"));
  CHECK(has(told, "\n3     active  down  0      0\n"));
}

TEST_CASE("nodes are told by the replicas that vote, not by those that shall be there") {
  const std::vector<wire::cluster_node> nodes{{.id = node_id{1}, .replicas = 4, .votes = 4},
                                              {.id = node_id{2}, .replicas = 4, .votes = 1}};
  const auto told = table(nodes);
  CHECK(has(told, "\n1     active  down  0      4\n"));
  CHECK(has(told, "\n2     active  down  0      1 of 4"));
}

TEST_CASE("changes are asked for as they were typed") {
  cluster_server there;
  CHECK(there.lnc({"cluster", "transfer", "orders/1", "2"}).out ==
        "orders/1: leadership moves to node 2\n");
  CHECK(there.asked() == R"({"node":2,"partition":1,"topic":"orders"})");
  CHECK(there.lnc({"--json", "cluster", "transfer", "orders", "2"}).out ==
        R"({"node":2,"partition":0,"topic":"orders"})"
        "\n");
  CHECK(there.lnc({"cluster", "drain", "2"}).out == "node 2 is draining, 2 replicas left\n");
  CHECK(there.asked() == R"({"node":2,"undo":false})");
  CHECK(there.lnc({"cluster", "drain", "2", "--undo"}).out == "node 2 is active\n");
  CHECK(there.asked() == R"({"node":2,"undo":true})");
  CHECK(there.lnc({"cluster", "add", "4", "d:1993"}).out == "added node 4\n");
  CHECK(there.asked() == R"({"node":4,"peer":"d:1993"})");
  CHECK(there.lnc({"cluster", "move", "orders/0", "2,3"}).out ==
        "orders/0: leader 1, replicas 2,3\n");
  CHECK(there.asked() == R"({"partition":0,"replicas":[2,3],"topic":"orders"})");
  there.formats = there.newest = 6; // An older controller would reject the further member.
  (void)there.lnc({"cluster", "move", "orders/0", "2,3"});
  CHECK(there.asked() == R"({"partition":0,"replicas":[2,3],"resize":true,"topic":"orders"})");
  (void)there.lnc({"cluster", "move", "orders/0", "03", "--lost", "01,02"}); // nothing is octal
  CHECK(there.asked() == R"({"lost":[1,2],"partition":0,"replicas":[3],"topic":"orders"})");
  (void)there.lnc({"cluster", "move", "orders/0", "3", "--lost", "1,2"});
  CHECK(there.asked() == R"({"lost":[1,2],"partition":0,"replicas":[3],"topic":"orders"})");
  const auto refused = there.lnc({"cluster", "remove", "2"});
  CHECK(refused.code == exit_code::failed);
  CHECK(has(refused.errors, "node 2 has 2 replicas"));
}

TEST_CASE("waiting ends when nothing is left to do") {
  cluster_server drained;
  CHECK(drained.lnc({"cluster", "drain", "2", "--wait"}).out ==
        "node 2 is draining, 0 replicas left\n");
  CHECK(drained.cluster_.nodes[1].replicas == 0);
  cluster_server moved;
  const auto told = moved.lnc({"--json", "cluster", "move", "orders/0", "2,3", "--wait"});
  CHECK(told.code == exit_code::done);
  CHECK(nlohmann::json::parse(told.out)["voters"] == nlohmann::json::array({2, 3}));

  cluster_server forgetful;
  forgetful.loses_move = true;
  const auto lost = forgetful.lnc({"cluster", "move", "orders/0", "2,4", "--wait"});
  CHECK(lost.code == exit_code::failed);
  CHECK(has(lost.errors, ", not on 2,4: "));
}

TEST_CASE("words that cannot be meant are refused here") {
  for (const std::vector<std::string>& words :
       {std::vector<std::string>{"cluster", "transfer", "a/b", "2"},
        {"cluster", "drain", "x"},
        {"cluster", "drain", "70000"},
        {"cluster", "drain", "1", "--undo", "--wait"},
        {"cluster", "move", "a/0"},
        {"cluster", "add", "4"}})
    CHECK(lnc(words).code == exit_code::usage);
}

TEST_CASE("how far a move has come") {
  auto log = log_of(0, {node_id{1}, node_id{2}, node_id{3}});
  CHECK(state_of_move(log, 0) == move_state{3, 3});
  CHECK(trouble_of(log).empty());
  log.replicas = {node_id{3}, node_id{4}};
  const auto spare = spare_copies(log);
  CHECK(spare == 2);
  CHECK(state_of_move(log, spare) == move_state{1, 4});
  log.voters = {node_id{1}, node_id{3}, node_id{4}};
  CHECK(state_of_move(log, spare) == move_state{3, 4});
  CHECK(trouble_of(log) == "on nodes 1,3,4, moving to 3,4");
  log.voters = log.replicas;
  CHECK(state_of_move(log, spare).complete());
  log.lag = {{node_id{4}, 12, true}, {node_id{3}, 5, false}};
  CHECK(trouble_of(log) == "node 4 lags by 12 batches");
  CHECK(progress_line("moving", 1, 4, progress_of::things).ends_with(" 25% 1 of 4"));
}

TEST_CASE("lnc cluster upgrade: a node of the previous version does not call it finished") {
  cluster_server given;
  given.formats = given.newest = 4;
  given.cluster_.nodes[0].formats = 4;
  given.cluster_.nodes[1].formats = 5;
  const auto shown = given.lnc({"cluster", "upgrade"});
  CHECK_THAT(shown.out, Catch::StartsWith("not finished: formats up to 4"));
  CHECK_THAT(shown.out, Catch::Contains("node 1 still runs an older version"));
  const auto refused = given.lnc({"cluster", "upgrade", "--finish"});
  CHECK(refused.code != exit_code::done);
  CHECK_THAT(refused.errors, Catch::Contains("node 1 runs an older version"));
}

TEST_CASE("lnc cluster upgrade --finish: tells of write-ahead logs only when they begin") {
  const auto from = GENERATE(3U, 4U);
  cluster_server given;
  given.formats = from;
  given.newest = given.cluster_.nodes[0].formats = given.cluster_.nodes[1].formats = 5;
  const auto finished = given.lnc({"cluster", "upgrade", "--finish"});
  CHECK(finished.code == exit_code::done);
  CHECK((finished.errors.find("write-ahead log") != std::string::npos) == (from == 3));
}

} // namespace lance::client::cli::testing
