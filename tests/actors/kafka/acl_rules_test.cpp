#include "actors/kafka/acl_rules.hpp"

#include <algorithm>

#include <catch2/catch.hpp>

using namespace lance;
using namespace lance::actors::kafka;
using cluster::access_rule;
using cluster::identity_of;
using cluster::principal_of;
using wire::acl_filter;
using wire::acl_operation;
using wire::acl_pattern;
using wire::acl_permission;
using wire::acl_resource;

namespace {

wire::acl on_topic(std::string_view name, acl_operation operation,
                   acl_pattern pattern = acl_pattern::literal) {
  return {acl_resource::topic,  pattern, std::string{name}, "User:shop", "*", operation,
          acl_permission::allow};
}

std::string text_of(const wire::acl& wanted) {
  const auto rule = rule_of(wanted);
  if (!rule)
    return "none";
  return rule->identity + " " + cluster::text_of_rights(rule->rights) + " " + rule->topics.front();
}

} // namespace

TEST_CASE("kafka acls: what Kafka's tools grant is a rule, and is listed as it was granted") {
  CHECK(text_of(on_topic("orders", acl_operation::read)) == "token:shop consume orders");
  CHECK(text_of(on_topic("orders", acl_operation::write)) == "token:shop produce orders");
  CHECK(text_of(on_topic("eu.", acl_operation::create, acl_pattern::prefixed)) ==
        "token:shop create eu.*");
  CHECK(text_of(on_topic("*", acl_operation::describe)) == "token:shop describe *");
  CHECK(text_of(on_topic("orders", acl_operation::all)) ==
        "token:shop produce,consume,admin orders");

  for (const auto resource : {acl_resource::topic, acl_resource::group, acl_resource::cluster})
    for (int number = 2; number <= 12; ++number)
      for (const auto pattern : {acl_pattern::literal, acl_pattern::prefixed}) {
        auto wanted = on_topic("a,b", static_cast<acl_operation>(number), pattern);
        wanted.resource = resource;
        if (resource == acl_resource::cluster)
          wanted.name = wire::acl_cluster_name;
        const auto rule = rule_of(wanted);
        if (!rule || rule->rights == 0)
          continue;
        INFO(static_cast<int>(resource) << " " << number);
        CHECK(std::ranges::any_of(bindings_of({*rule}), [&](const rule_binding& binding) {
          const auto& each = binding.acl;
          return each.resource == resource && each.name == wanted.name &&
                 (each.pattern == pattern || resource == acl_resource::cluster) &&
                 static_cast<int>(each.operation) == number;
        }));
      }
}

TEST_CASE("kafka acls: what no rule can say has none") {
  auto wanted = on_topic("orders", acl_operation::read);
  wanted.permission = acl_permission::deny;
  CHECK(text_of(wanted) == "none");
  wanted = on_topic("orders", acl_operation::read);
  wanted.host = "10.0.0.1";
  CHECK(text_of(wanted) == "none");
  wanted = on_topic("orders", acl_operation::read);
  wanted.principal = "Group:x";
  CHECK(text_of(wanted) == "none");
  wanted = on_topic("readers", acl_operation::remove);
  wanted.resource = acl_resource::group;
  CHECK(text_of(wanted) == "none");
}

TEST_CASE("kafka acls: who gets all topics does not get the cluster with them") {
  for (const auto operation : {acl_operation::all, acl_operation::remove, acl_operation::alter})
    CHECK(text_of(on_topic("*", operation)) == "none");
  CHECK(text_of(on_topic("*", acl_operation::write)) == "token:shop produce *");
  CHECK(text_of(on_topic("*", acl_operation::remove, acl_pattern::prefixed)) ==
        "token:shop admin \\**"); // names that begin with an asterisk
}

TEST_CASE("kafka acls: filters find bindings by name, prefix and principal") {
  const std::vector<access_rule> rules{
      {"token:shop", static_cast<std::uint8_t>(cluster::right::consume), {"orders*"}},
      {"*", static_cast<std::uint8_t>(cluster::right::produce), {"*"}},
      {"cert:a.example", static_cast<std::uint8_t>(cluster::right::group), {"readers"}}};
  const auto all = bindings_of(rules);
  const auto count = [&](const acl_filter& filter) {
    return std::ranges::count_if(all, [&](const auto& each) { return matches(filter, each.acl); });
  };
  CHECK(count({}) == 4); // the right on a group is READ and ALL
  CHECK(count({.principal = "User:shop"}) == 1);
  CHECK(count({.principal = "User:cert:a.example"}) == 2);
  CHECK(count({.resource = acl_resource::topic, .name = "orders"}) ==
        1); // the prefix; any type of pattern
  CHECK(count({acl_resource::topic, acl_pattern::literal, "orders"}) == 0);
  CHECK(count({acl_resource::topic, acl_pattern::match, "orders-eu"}) == 2);
  CHECK(count({.operation = acl_operation::write}) == 1);
  CHECK(count({.permission = acl_permission::deny}) == 0);
  CHECK(identity_of(principal_of("token:ANONYMOUS")).value() == "token:ANONYMOUS");
  CHECK(identity_of(principal_of("anonymous")).value() == "anonymous");
}
