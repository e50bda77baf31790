#include "actors/kafka/quota_entities.hpp"

#include <catch2/catch.hpp>

namespace lance::actors::kafka {
namespace {

constexpr std::optional<std::string_view> by_default;

quota_change change_of(std::vector<quota_change::entity_data> entity) {
  return {.entity = std::move(entity), .ops = {{.key = "producer_byte_rate", .value = 100}}};
}

} // namespace

TEST_CASE("kafka quotas: an entity becomes a subject, and the same entity again", "[kafka]") {
  const std::pair<quota_change, std::string_view> rows[] = {
      {change_of({{"user", "shop"}}), "token:shop"},
      {change_of({{"user", by_default}}), "*"},
      {change_of({{"client-id", "a b*"}}), "client:a%20b%2A"},
      {change_of({{"user", "a client:b"}}), "token:a%20client:b"},
      {change_of({{"client-id", by_default}}), "client:*"},
      {change_of({{"client-id", "web"}, {"user", "cert:a/b"}}), "cert:a/b client:web"},
      {change_of({{"user", by_default}, {"client-id", by_default}}), "* client:*"}};
  for (const auto& [change, subject] : rows) {
    CHECK(subject_of(change).value() == subject);
    const auto entity = entity_of(subject);
    REQUIRE(entity.size() == change.entity.size());
    for (const auto& [type, name] : change.entity)
      CHECK((entity.at(type) == name));
  }
}

TEST_CASE("kafka quotas: what cannot be stored is refused", "[kafka]") {
  const std::string too_long(256, 'x');
  for (const auto& change : {change_of({}), change_of({{"ip", "127.0.0.1"}}),
                             change_of({{"client-id", ""}}), change_of({{"client-id", too_long}}),
                             change_of({{"user", ""}}), change_of({{"user", "a"}, {"user", "b"}})})
    CHECK_FALSE(subject_of(change).has_value());
  auto change = change_of({{"client-id", "web"}});
  change.ops[0].value = 0;
  CHECK_FALSE(subject_of(change).has_value());
  change.ops[0] = {.key = "request_percentage", .value = 5};
  CHECK_FALSE(subject_of(change).has_value());
}

TEST_CASE("kafka quotas: a strict filter names all types of an entity", "[kafka]") {
  wire::kafka::describe_client_quotas_request filter{.components = {{"client-id", 0, "web"}}};
  CHECK(why_no_filter(filter).empty());
  CHECK(matches(filter, entity_of("token:shop client:web")));
  CHECK_FALSE(matches(filter, entity_of("client:*")));
  CHECK_FALSE(matches(filter, entity_of("token:shop")));
  filter.strict = true;
  CHECK(matches(filter, entity_of("client:web")));
  CHECK_FALSE(matches(filter, entity_of("token:shop client:web")));
  filter.components.push_back({"client-id", 2, std::nullopt});
  CHECK_FALSE(why_no_filter(filter).empty());
}

} // namespace lance::actors::kafka
