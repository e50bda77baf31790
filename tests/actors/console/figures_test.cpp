// The console orders lists, measures partitions and explains rights without a node.
#include <catch2/catch.hpp>

#include "actors/auth/access_explanation.hpp"
#include "actors/console/list_order.hpp"
#include "actors/console/partition_rates.hpp"

namespace lance::actors::console {

namespace {

std::vector<std::size_t> positions_on_page(const list_order& order, std::uint64_t offset,
                                           std::uint64_t limit) {
  const auto page = order.page(offset, limit);
  return {page.begin(), page.end()};
}

} // namespace

TEST_CASE("list order: unknown cells come last in both directions, and ties keep their order") {
  const std::vector<json> rows{json::object(), json{{"n", 10}}, json{{"n", 9}}, json{{"n", 10}}};
  const std::vector columns{member_column(rows, "n")};
  using positions = std::vector<std::size_t>;
  CHECK(positions_on_page(*list_order::of("n", 4, columns), 0, 9) == positions{2, 1, 3, 0});
  CHECK(positions_on_page(*list_order::of("-n", 4, columns), 1, 9) == positions{3, 2, 0});
  CHECK(positions_on_page(*list_order::of("", 4, columns), 5, 9).empty());
  CHECK(list_order::of("m", 4, columns).error().code == errc::invalid_request);
}

TEST_CASE("list order: an outlier is found among all rows, and only above the least value") {
  std::vector<json> rows(1'000, json{{"n", 0}});
  rows[5]["n"] = 20;
  CHECK(list_order::of("", rows.size(), {member_column(rows, "n", 100)})->outliers().empty());
  rows[6]["n"] = 200;
  rows[777]["n"] = 5'000;
  const auto order = list_order::of("", rows.size(), {member_column(rows, "n", 100)});
  CHECK(order->outliers().at("n") == 1);
  CHECK(order->marked(777, rows[777]).at("outlier_in").at(0) == "n");
  CHECK_FALSE(order->marked(6, rows[6]).contains("outlier_in"));
}

TEST_CASE("partition rates: a rate needs two recent ends of the same topic") {
  using end = partition_rates::log_end;
  partition_rates meter;
  CHECK_FALSE(meter.measure({1, 1}, {end{0, 0}, std::nullopt}, 500 * s_in_ns)[0]);
  const auto rates = meter.measure({1, 1}, {end{50, 500}, end{1, 1}, end{1, 1}}, 505 * s_in_ns);
  CHECK(rates[0].value().records_per_s == Approx(10));
  CHECK(rates[0].value().bytes_per_s == Approx(100));
  CHECK_FALSE(rates[1]);
  CHECK_FALSE(rates[2]);
  CHECK_FALSE(meter.measure({1, 2}, {end{60, 600}}, 506 * s_in_ns)[0]);
  CHECK_FALSE(meter.measure({1, 1}, {end{70, 700}}, 900 * s_in_ns)[0]);
  CHECK(meter.measure({1, 1}, {end{70, 700}}, 902 * s_in_ns)[0].value().records_per_s == Approx(0));
}

TEST_CASE("access explanation: names the rule, the DENY or the host that decides") {
  access_book book;
  book.enabled = true;
  const caller shop{{"token:shop"}, false, "10.0.0.1"};
  const auto cause = [&](const cluster::needed_right& right) {
    return explain_access(book, shop, right, "orders").cause;
  };
  CHECK(cause(cluster::rights::write_topic) == access_cause::no_rules);

  std::string why;
  const cluster::access_rule rule{"token:shop", 1, {"ord*"}};
  REQUIRE(book.rules.emplace().add(rule, why));
  REQUIRE(book.rules->add({"token:shop", 1, {"other"}}, why));
  CHECK(explain_access(book, shop, cluster::rights::write_topic, "orders").rules ==
        std::vector{rule});
  CHECK(cause(cluster::rights::read_topic) == access_cause::not_granted);

  const std::vector<wire::acl> acls{
      {wire::acl_resource::topic, wire::acl_pattern::prefixed, "o", "User:*", "10.0.0.0/8",
       wire::acl_operation::write, wire::acl_permission::deny},
      {wire::acl_resource::topic, wire::acl_pattern::literal, "orders", "User:shop", "10.0.0.2",
       wire::acl_operation::read, wire::acl_permission::allow}};
  REQUIRE(book.acls.add(acls));
  const auto denied = explain_access(book, shop, cluster::rights::write_topic, "orders");
  CHECK_FALSE(denied.allowed);
  CHECK(denied.acls == std::vector{acls[0]});
  CHECK(cause(cluster::rights::read_topic) == access_cause::other_host);
}

} // namespace lance::actors::console
