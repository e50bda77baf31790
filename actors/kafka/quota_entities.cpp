#include "actors/kafka/quota_entities.hpp"

#include <algorithm>
#include <cmath>
#include <set>

#include "cluster/security/acl_table.hpp"
#include "cluster/security/quota.hpp"

namespace lance::actors::kafka {

namespace {

constexpr std::string_view user_entity = "user";
constexpr std::string_view client_entity = "client-id";
constexpr std::string_view address_entity = "ip";
/// Kafka's quotas name users without it.
constexpr std::string_view principal_prefix = "User:";

enum class quota_match : std::int8_t { exact = 0, unnamed = 1, any = 2 };

} // namespace

quota_entity entity_of(std::string_view subject) {
  quota_entity entity;
  const auto parts = cluster::quota_subject::parse(subject);
  if (!parts)
    return entity;
  if (parts->identity == cluster::every_identity)
    entity[user_entity] = std::nullopt;
  else if (!parts->identity.empty())
    entity[user_entity] = cluster::principal_of(parts->identity).substr(principal_prefix.size());
  if (parts->by_client)
    entity[client_entity] = parts->client_id;
  return entity;
}

std::string_view why_no_filter(const wire::kafka::describe_client_quotas_request& filter) {
  std::set<std::string_view> types;
  for (const auto& each : filter.components) {
    const auto type = each.entity_type;
    const auto how = static_cast<quota_match>(each.match_type);
    if (type != user_entity && type != client_entity && type != address_entity)
      return "the types of entities are user, client-id and ip";
    if (!types.insert(type).second)
      return "the filter names a type of entity twice";
    if (how < quota_match::exact || how > quota_match::any ||
        (how == quota_match::exact && !each.match))
      return "a filter matches a name that it gives, the default, or any name";
  }
  return {};
}

bool matches(const wire::kafka::describe_client_quotas_request& filter,
             const quota_entity& entity) {
  if (filter.strict && filter.components.size() != entity.size())
    return false;
  return std::ranges::all_of(filter.components, [&](const auto& each) {
    const auto found = entity.find(each.entity_type);
    const auto how = static_cast<quota_match>(each.match_type);
    return found != entity.end() &&
           (how == quota_match::any ||
            (how == quota_match::exact ? found->second == each.match : !found->second));
  });
}

tl::expected<std::string, std::string_view> subject_of(const quota_change& change) {
  using refused = tl::unexpected<std::string_view>;
  cluster::quota_subject subject;
  for (const auto& [type, name] : change.entity) {
    if (type == user_entity && subject.identity.empty()) {
      subject.identity =
          name ? cluster::identity_of(std::string{principal_prefix}.append(*name)).value()
               : std::string{cluster::every_identity};
    } else if (type == client_entity && !subject.by_client) {
      subject.by_client = true;
      subject.client_id = name;
    } else {
      return refused{"LANCE has quotas of a user, a client id or both, and none of addresses"};
    }
  }
  if (cluster::quota_subject::parse(subject.text()) != subject)
    return refused{"a quota needs a user, which is the name of a token or cert:NAME, or a client "
                   "id of 1 to 255 bytes"};
  for (const auto& op : change.ops) {
    if (std::ranges::find(quota_keys, op.key, &quota_key::name) == quota_keys.end())
      return refused{"the quotas are producer_byte_rate and consumer_byte_rate"};
    if (!op.remove && !(op.value >= 1 && op.value < 1e19))
      return refused{"a quota is at least one byte per second, and below 10^19"};
  }
  return subject.text();
}

wire::quota_facts altered(wire::quota_facts quota, const quota_change& change) {
  for (const auto& op : change.ops) {
    auto& rate = quota.*std::ranges::find(quota_keys, op.key, &quota_key::name)->rate;
    rate.reset();
    if (!op.remove)
      rate = static_cast<std::uint64_t>(std::round(op.value));
  }
  return quota;
}

} // namespace lance::actors::kafka
