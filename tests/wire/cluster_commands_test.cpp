#include "wire/cluster_commands.hpp"

#include <catch2/catch.hpp>

#include "random.hpp"
#include "tests/wire/fault_of.hpp"
#include "vectors.hpp"

namespace lance::wire {
namespace {

using test::buffer;
using test::exact_copy;
using test::from_hex;
using test::random_source;

cluster_log orders() {
  return {.topic = "orders",
          .partition = 1,
          .log = log_id{7},
          .mode = ack_mode::l2,
          .leader = node_id{2},
          .current_term = term{5},
          .replicas = {node_id{2}, node_id{3}, node_id{4}},
          .voters = {node_id{1}, node_id{2}, node_id{3}},
          .learners = {node_id{4}},
          .end = byte_offset{4096},
          .lag = {{node_id{1}, 0, false}, {node_id{3}, 12, true}}};
}

constexpr std::string_view orders_text =
    R"({"end":4096,"lag":[{"batches":0,"evicted":false,"node":1},)"
    R"({"batches":12,"evicted":true,"node":3}],"leader":2,"learners":[4],"log":7,"mode":"L2",)"
    R"("partition":1,"replicas":[2,3,4],"term":5,"topic":"orders","voters":[1,2,3]})";

cluster_description three_nodes() {
  return {.name = "lance",
          .uuid = "7f1c",
          .leader = node_id{1},
          .current_term = term{3},
          .nodes = {{.id = node_id{1},
                     .state = node_state::draining,
                     .connected = true,
                     .client = "10.0.0.1:1992",
                     .peer = "10.0.0.1:1993",
                     .rack = "a",
                     .replicas = 4,
                     .leads = 2}},
          .logs = {orders()},
          .more = true};
}

logs_report golden_report() {
  return {node_id{2},
          {{.log = log_id{7},
            .current_term = term{5},
            .end = byte_offset{4096},
            .drop_before = batch_number{9},
            .voters = {node_id{2}, node_id{3}},
            .learners = {node_id{4}},
            .lag = {{node_id{3}, 12, true}}}}};
}

} // namespace

TEST_CASE("a cluster's description has its golden bytes") {
  const auto text = encode(three_nodes());
  CHECK(text == R"({"leader":1,"logs":[)" + std::string{orders_text} +
                    R"(],"more":true,"name":"lance","nodes":[{"client":"10.0.0.1:1992",)"
                    R"("connected":true,"id":1,"leads":2,"peer":"10.0.0.1:1993","rack":"a",)"
                    R"("replicas":4,"state":"draining"}],"term":3,"uuid":"7f1c"})");
  CHECK(decode_cluster_description(as_bytes(text)) == three_nodes());

  auto headless = three_nodes();
  headless.leader.reset();
  headless.more = false;
  headless.logs[0].leader.reset();
  CHECK(encode(headless).find(R"("leader":null)") != std::string::npos);
  CHECK(encode(headless).find("more") == std::string::npos);
  CHECK(decode_cluster_description(as_bytes(encode(headless))) == headless);
}

TEST_CASE("what is wanted stands beside what there is, where the server tells it") {
  auto told = three_nodes();
  told.nodes[0].votes = 0;
  told.logs[0].replicas_wanted = 5;
  told.logs[0].damaged = {node_id{3}};
  const auto text = encode(told);
  CHECK(text.find(R"("replicas":[2,3,4],"replicas_wanted":5,)") != std::string::npos);
  CHECK(text.find(R"({"damaged":[3],"end":)") != std::string::npos);
  CHECK(text.find(R"("state":"draining","votes":0})") != std::string::npos);
  CHECK(decode_cluster_description(as_bytes(text)) == told);
  CHECK(fault_of(decode_cluster_description, R"({"logs":[{"replicas_wanted":-1}]})") ==
        errc::invalid_request);
}

TEST_CASE("as many voters are needed as acknowledge on a majority of the replicas") {
  for (std::uint32_t replicas = 1; replicas <= topic_replicas_max; ++replicas) {
    const auto disks = [](std::uint32_t voters) { return voters / 2 + 1; };
    CHECK(disks(voters_needed(replicas)) == disks(replicas));
    CHECK((replicas == 1 || disks(voters_needed(replicas) - 1) < disks(replicas)));
  }
  CHECK(voters_needed(0) == 1); // an older server does not say
}

TEST_CASE("replies may say more, and nothing wrong") {
  CHECK(decode_cluster_description(as_bytes(R"({"mood":"good"})")) == cluster_description{});
  CHECK(decode_cluster_log(as_bytes("{}")) == cluster_log{});
  for (const auto* bad :
       {R"({"nodes":[{"state":"asleep"}]})", R"({"nodes":[1]})", R"({"logs":[{"mode":"L9"}]})",
        R"({"logs":[{"voters":[70000]}]})", R"({"logs":[{"lag":[{"evicted":1}]}]})",
        R"({"leader":"1"})", R"({"logs":[{"voters":[1,2,3,4,5,6,7,8,9,10]}]})", "[]"})
    CHECK(fault_of(decode_cluster_description, bad) == errc::invalid_request);
}

TEST_CASE("describing a cluster asks for all of it, or a part") {
  CHECK(decode_describe_cluster({}) == describe_cluster_request{});
  CHECK(encode(describe_cluster_request{}) == "{}");
  const describe_cluster_request nodes_only{.logs = false};
  CHECK(encode(nodes_only) == R"({"logs":false})");
  CHECK(decode_describe_cluster(as_bytes(encode(nodes_only))) == nodes_only);
  const describe_cluster_request one{.topic = "orders", .from = log_id{8}};
  CHECK(encode(one) == R"({"from":8,"topic":"orders"})");
  CHECK(decode_describe_cluster(as_bytes(encode(one))) == one);
  CHECK(fault_of(decode_describe_cluster, R"({"topic":"a b"})") == errc::invalid_name);
  CHECK(fault_of(decode_describe_cluster, R"({"to":8})") == errc::invalid_request);
  CHECK(fault_of(decode_describe_cluster, std::string(json_request_bytes_max + 1, ' ')) ==
        errc::too_large);
}

TEST_CASE("changes of a cluster have their golden bytes") {
  const leadership_transfer transfer{"orders", 1, node_id{3}};
  CHECK(encode(transfer) == R"({"node":3,"partition":1,"topic":"orders"})");
  CHECK(decode_transfer_leadership(as_bytes(encode(transfer))) == transfer);
  CHECK(decode_leadership_transferred(as_bytes(encode(transfer))) == transfer);

  const drain_node_request drain{node_id{3}, true};
  CHECK(encode(drain) == R"({"node":3,"undo":true})");
  CHECK(decode_drain_node(as_bytes(encode(drain))) == drain);
  CHECK(decode_drain_node(as_bytes(R"({"node":3})")) == drain_node_request{node_id{3}, false});
  const drain_node_reply draining{node_id{3}, node_state::draining, 5};
  CHECK(encode(draining) == R"({"node":3,"replicas_left":5,"state":"draining"})");
  CHECK(decode_drain_node_reply(as_bytes(encode(draining))) == draining);

  const add_node_request add{node_id{4}, "lance-4.example:1993"};
  CHECK(encode(add) == R"({"node":4,"peer":"lance-4.example:1993"})");
  CHECK(decode_add_node(as_bytes(encode(add))) == add);
  CHECK(encode(named_node{node_id{4}}) == R"({"node":4})");
  CHECK(decode_remove_node(as_bytes(R"({"node":4})")) == named_node{node_id{4}});
  CHECK(decode_named_node(as_bytes(R"({"node":4,"since":1})")) == named_node{node_id{4}});

  const move_replicas_request move{"orders", 0, {node_id{3}, node_id{1}}};
  CHECK(encode(move) == R"({"partition":0,"replicas":[3,1],"topic":"orders"})");
  CHECK(decode_move_replicas(as_bytes(encode(move))) == move);
  const move_replicas_request without{"orders", 0, {node_id{3}}, {node_id{2}}};
  CHECK(encode(without) == R"({"lost":[2],"partition":0,"replicas":[3],"topic":"orders"})");
  CHECK(decode_move_replicas(as_bytes(encode(without))) == without);
  CHECK(encode(orders()) == orders_text);
  CHECK(decode_cluster_log(as_bytes(orders_text)) == orders());
}

TEST_CASE("a change that lacks something, or says too much, is refused") {
  for (const auto* bad :
       {R"({"topic":"orders"})", R"({"topic":"orders","node":null})",
        R"({"topic":"orders","node":65536})", R"({"topic":"orders","node":1,"now":true})"})
    CHECK(fault_of(decode_transfer_leadership, bad) == errc::invalid_request);
  CHECK(fault_of(decode_transfer_leadership, R"({"topic":"a/b","node":1})") == errc::invalid_name);
  for (const auto* bad : {"{}", R"({"node":1,"undo":"no"})", R"({"node":1,"force":true})"})
    CHECK(fault_of(decode_drain_node, bad) == errc::invalid_request);
  for (const auto* bad : {"{}", R"({"node":-1})", R"({"node":1,"force":true})"})
    CHECK(fault_of(decode_remove_node, bad) == errc::invalid_request);
  for (const auto* bad :
       {R"({"topic":"orders"})", R"({"topic":"orders","replicas":[]})",
        R"({"topic":"orders","replicas":[1,2,1]})", R"({"topic":"orders","replicas":["1"]})",
        R"({"topic":"orders","replicas":[1],"lost":[2,2]})",
        R"({"topic":"orders","replicas":[1,2,3,4,5,6,7,8,9,10]})"})
    CHECK(fault_of(decode_move_replicas, bad) == errc::invalid_request);
  CHECK(fault_of(decode_move_replicas, R"({"topic":"","replicas":[1]})") == errc::invalid_name);
}

TEST_CASE("the address of a new node names a host and a port") {
  const auto judged = [](const std::string& address) {
    return decode_add_node(as_bytes(encode(add_node_request{node_id{4}, address}))).has_value();
  };
  for (const auto* good : {"h:1", "10.0.0.4:65535", "[::1]:1993"})
    CHECK(judged(good));
  for (const auto* bad : {"", "h", ":1993", "h:", "h:0", "h:65536", "h:+1", "h:1x", "h h:1"})
    CHECK_FALSE(judged(bad));
  CHECK(judged(std::string(node_address_bytes_max - 2, 'h') + ":1"));
  CHECK_FALSE(judged(std::string(node_address_bytes_max - 1, 'h') + ":1"));
}

TEST_CASE("a report of logs has its golden bytes") {
  const auto golden = from_hex("0200000001000000"
                               "07000000050000000000000000100000000000000900000000000000"
                               "02010100"
                               "020003000400030001000c00000000000000");
  CHECK(encode(golden_report()) == golden);
  CHECK(decode_report_logs(golden) == golden_report());
  for (const auto mode : {ack_mode::l1, ack_mode::l2}) {
    auto known = golden_report();
    known.logs[0].mode = mode;
    const auto bytes = encode(known);
    CHECK(bytes[39] == static_cast<std::byte>(mode == ack_mode::l1 ? 1 : 2));
    CHECK(decode_report_logs(bytes) == known);
  }
  const logs_report none{node_id{2}, {}, {}};
  CHECK(decode_report_logs(encode(none)) == none);
  const logs_report damaged{node_id{2}, {}, {log_id{7}, log_id{9}}};
  CHECK(encode(damaged) == from_hex("02000200000000000700000009000000"));
  CHECK(decode_report_logs(encode(damaged)) == damaged);
}

TEST_CASE("ReportLogs: uploaded ends follow the starts, and only if there is one") {
  logs_report report{.node = node_id{2}, .starts = {{log_id{7}}}};
  const auto released = "02000000000000000100000007000000" + std::string(32, '0');
  const std::string end = "05000000000000000900000000000000";
  CHECK(encode(report) == from_hex(released));
  report.starts[0].uploaded = {batch_number{5}, record_number{9}};
  CHECK(encode(report) == from_hex(released + "01000000" + end));
  CHECK(decode_report_logs(encode(report)) == report);
  CHECK_FALSE(decode_report_logs(from_hex(released + "02000000" + end + end)));
}

TEST_CASE("a report fits exactly, and within its bounds") {
  const auto golden = encode(golden_report());
  for (std::size_t size = 0; size < golden.size(); ++size)
    CHECK_FALSE(decode_report_logs(byte_view{golden}.first(size)));
  const auto with = [&](std::size_t at, unsigned value) {
    auto bytes = golden;
    bytes[at] = static_cast<std::byte>(value);
    return decode_report_logs(bytes).has_value();
  };
  CHECK(with(8, 8)); // another log
  CHECK_FALSE(with(2, 1));
  CHECK_FALSE(with(4, 2));
  CHECK_FALSE(with(7, 0xff)); // four thousand million logs, of which none is there
  CHECK_FALSE(with(36, 10));  // voters
  CHECK_FALSE(with(39, 3));   // mode
  CHECK_FALSE(with(48, 2));   // evicted, or not
  auto longer = golden;
  longer.emplace_back();
  CHECK_FALSE(decode_report_logs(longer));

  logs_report full{node_id{1}, std::vector<log_report>(reported_logs_max),
                   std::vector<log_id>(reported_logs_max)};
  CHECK(decode_report_logs(encode(full)) == full);
  auto longest = full;
  for (auto& each : longest.logs) {
    each.voters.resize(topic_replicas_max);
    each.learners.resize(topic_replicas_max);
    each.lag.resize(2 * topic_replicas_max);
  }
  CHECK(encode(longest).size() <= json_request_bytes_max); // else nobody would take it
  full.damaged.clear();
  auto bytes = encode(full);
  store_le(bytes.data() + 4, static_cast<std::uint32_t>(reported_logs_max + 1));
  bytes.resize(bytes.size() + 32);
  CHECK_FALSE(decode_report_logs(bytes));
}

TEST_CASE("random and mutated reports are decoded or refused") {
  random_source random{"cluster commands"};
  const auto description = encode(three_nodes());
  for (int round = 0; round < 5'000; ++round) {
    auto report = encode(golden_report());
    random.mutate(report);
    const exact_copy binary{report};
    if (const auto read = decode_report_logs(binary.view()))
      REQUIRE(decode_report_logs(encode(*read)) == read);
    const auto source = as_bytes(description);
    buffer text(source.begin(), source.end());
    random.mutate(text);
    const exact_copy json_text{text};
    if (const auto read = decode_cluster_description(json_text.view()))
      REQUIRE(decode_cluster_description(as_bytes(encode(*read))) == read);
  }
}

} // namespace lance::wire
