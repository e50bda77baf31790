#include <future>

#include <catch2/catch.hpp>

#include "actors/clients/report_gatherer.hpp"
#include "actors/clients/report_service.hpp"
#include "wire/byte_layout.hpp"

namespace lance::actors {
namespace {

using wire::report_status;

std::vector<report_status> statuses_in(const control_reply& reply) {
  const auto reports = wire::from_bytes<wire::node_reports>(reply.payload);
  std::vector<report_status> statuses;
  for (const auto& each : reports.value().nodes)
    statuses.push_back(each.status);
  return statuses;
}

std::future<wire::node_report> submit_report(report_service& to, const std::string& kind,
                                             const caller* who = nullptr) {
  auto done = std::make_shared<std::promise<wire::node_report>>();
  auto report = done->get_future();
  to.submit({.kind = kind, .timeout_ms = 600'000},
            who != nullptr ? std::make_shared<const caller>(*who) : nullptr,
            [done](wire::node_report made) { done->set_value(std::move(made)); });
  return report;
}

} // namespace

TEST_CASE("report_gatherer: names a silent node at the deadline, and drops its late report") {
  report_gatherer gatherer;
  const auto number = *gatherer.open({}, {node_id{1}, node_id{2}}, 100);
  CHECK_FALSE(gatherer.add(number, {node_id{2}}));
  CHECK(gatherer.expire(99).empty());
  CHECK(gatherer.next_deadline_ns() == 100);
  CHECK(statuses_in(gatherer.expire(100).at(0)) ==
        std::vector{report_status::timed_out, report_status::ok});
  CHECK_FALSE(gatherer.add(number, {node_id{1}}));
  CHECK_FALSE(gatherer.next_deadline_ns());
}

TEST_CASE("report_gatherer: bounds a reply and the open requests") {
  report_gatherer gatherer;
  const std::set nodes{node_id{1}, node_id{2}, node_id{3}, node_id{4}};
  for (int round = 0; round < 4; ++round) { // Each round needs the memory of the earlier ones.
    const auto number = *gatherer.open({}, nodes, 100);
    std::optional<control_reply> reply;
    for (const auto node : nodes)
      reply = gatherer.add(number, {node, {}, std::string(wire::report_body_bytes_max, 'x')});
    CHECK(statuses_in(reply.value()) == std::vector{report_status::ok, report_status::ok,
                                                    report_status::ok, report_status::unavailable});
  }
  for (std::size_t open = 0; open < report_gatherer::open_max; ++open)
    REQUIRE(gatherer.open({}, nodes, 100));
  CHECK_FALSE(gatherer.open({}, nodes, 100));
}

TEST_CASE("report_service: a slow provider holds up no other, and the queue is bounded") {
  const access_source access;
  report_service service{access};
  std::promise<void> release;
  service.provide("slow", [released = release.get_future().share()](const report_call&) {
    released.wait();
    return std::string{"late"};
  });
  service.provide("quick", [](const report_call& call) { return call.who.name(); });
  auto first = submit_report(service, "slow");
  CHECK(submit_report(service, "quick").get().body == "this node");
  CHECK(submit_report(service, "other").get().status == report_status::unsupported);
  std::vector<std::future<wire::node_report>> flood;
  flood.reserve(report_service::waiting_max + 10);
  for (std::size_t count = 0; count < report_service::waiting_max + 10; ++count)
    flood.push_back(submit_report(service, "slow"));
  release.set_value();
  CHECK(first.get().body == "late");
  CHECK(std::ranges::count_if(flood, [](auto& each) {
          return each.get().status == report_status::unavailable;
        }) >= 8);
  service.stop();
  CHECK(submit_report(service, "quick").get().status == report_status::unavailable);
}

TEST_CASE("report_service: runs no provider for a stranger, or before the rules are known") {
  access_source access;
  access_book files;
  files.enabled = true;
  access.replace(files);
  report_service service{access};
  service.provide("name", [](const report_call& call) { return call.who.name(); });
  const caller stranger;
  const caller known{{"token:a"}};
  CHECK(submit_report(service, "name", &stranger).get().status == report_status::not_authorized);
  CHECK(submit_report(service, "name", &known).get().body == "token:a");
  access.keep(std::nullopt);
  CHECK(submit_report(service, "name", &known).get().status == report_status::unavailable);
}

} // namespace lance::actors
