// These calls of a Kafka source read and change ACLs.
#include <algorithm>

#include "actors/mirror/source_calls.hpp"

namespace lance::actors::mirror::from_kafka {

namespace {

/// Kafka's controller writes at most 10,000 records for a request.
constexpr std::size_t acls_in_request_max = 1000;
/// Limit of decoded ACLs. A response names a resource only once, but each decoded ACL copies it.
constexpr std::size_t source_acl_bytes_max = 64 * MiB;

template <class E>
std::int8_t acl_number(E value) noexcept {
  return static_cast<std::int8_t>(value);
}

std::optional<std::string_view> filter_text(const std::optional<std::string>& text) {
  return text ? std::optional<std::string_view>{*text} : std::nullopt;
}

} // namespace

call_result<std::vector<wire::acl>> read_acls(session& source, const wire::acl_filter& filter,
                                              std::int32_t broker) {
  const auto asked = exchange_of(protocol::describe_acls_request{
      acl_number(filter.resource), filter_text(filter.name), acl_number(filter.pattern),
      filter_text(filter.principal), filter_text(filter.host), acl_number(filter.operation),
      acl_number(filter.permission)});
  if (broker < 0)
    source.ask_any(asked);
  else
    source.ask(broker, asked);
  const auto response = decoded<protocol::describe_acls_response>(*asked, listed_elements_max);
  if (!response)
    return tl::unexpected{response.error()};
  if (response->error_code != 0)
    return refused_with(response->error_code, "DescribeAcls");
  std::vector<wire::acl> found;
  std::size_t bytes = 0;
  for (const auto& resource : response->resources)
    for (const auto& each : resource.acls) {
      bytes += sizeof(wire::acl) + resource.resource_name.size() + each.principal.size() +
               each.host.size();
      if (bytes > source_acl_bytes_max)
        return failed_with(mirror_cause::bad_answer, "the source has more than 64 MiB of ACLs");
      wire::acl entry{wire::from_kafka_number<wire::acl_resource>(resource.resource_type),
                      wire::from_kafka_number<wire::acl_pattern>(resource.pattern_type),
                      std::string{resource.resource_name},
                      std::string{each.principal},
                      std::string{each.host},
                      wire::from_kafka_number<wire::acl_operation>(each.operation),
                      wire::from_kafka_number<wire::acl_permission>(each.permission_type)};
      if (wire::matches(filter, entry))
        found.push_back(std::move(entry));
    }
  return found;
}

// A broker lists an authorizer setting only if its properties file has it, and hides the value. If
// it lists `super.users` but not `allow.everyone.if.no.acl.found`, it thus denies by default.
cluster::mirror::default_access read_default_access(session& source) {
  using cluster::mirror::default_access;
  constexpr std::int8_t broker_as_resource = 4;
  constexpr std::string_view allows_everyone = "allow.everyone.if.no.acl.found";
  constexpr std::string_view super_users = "super.users";
  const auto brokers = source.brokers();
  if (!brokers || brokers->empty())
    return default_access::unknown;
  const auto id = std::to_string(brokers->front());
  protocol::describe_configs_request request;
  request.resources.push_back({broker_as_resource, id, std::vector{allows_everyone, super_users}});
  const auto asked = exchange_of(std::move(request));
  source.ask(brokers->front(), asked);
  const auto response = decoded<protocol::describe_configs_response>(*asked);
  auto found = default_access::unknown;
  if (!response || response->results.empty())
    return found;
  for (const auto& each : response->results.front().configs) {
    if (each.name == allows_everyone)
      return each.value == "true"    ? default_access::allowed
             : each.value == "false" ? default_access::denied
                                     : default_access::unknown;
    if (each.name == super_users)
      found = default_access::denied;
  }
  return found;
}

call_result<> send_create_acls(session& source, std::span<const wire::acl> acls) {
  while (!acls.empty()) {
    const auto some = acls.first(std::min(acls.size(), acls_in_request_max));
    acls = acls.subspan(some.size());
    protocol::create_acls_request request;
    for (const auto& each : some)
      request.creations.push_back({acl_number(each.resource), each.name, acl_number(each.pattern),
                                   each.principal, each.host, acl_number(each.operation),
                                   acl_number(each.permission)});
    const auto asked = exchange_of(std::move(request));
    source.change(asked);
    const auto response = decoded<protocol::create_acls_response>(*asked);
    if (!response)
      return tl::unexpected{response.error()};
    if (response->results.size() != some.size())
      return unanswered("CreateAcls");
    for (const auto& each : response->results)
      if (each.error_code != 0)
        return refused_with(each.error_code, "CreateAcls");
  }
  return {};
}

call_result<> send_delete_acls(session& source, std::span<const wire::acl> acls) {
  while (!acls.empty()) {
    const auto some = acls.first(std::min(acls.size(), acls_in_request_max));
    acls = acls.subspan(some.size());
    protocol::delete_acls_request request;
    for (const auto& each : some)
      request.filters.push_back({acl_number(each.resource), each.name, acl_number(each.pattern),
                                 each.principal, each.host, acl_number(each.operation),
                                 acl_number(each.permission)});
    const auto asked = exchange_of(std::move(request));
    source.change(asked);
    const auto response = decoded<protocol::delete_acls_response>(*asked);
    if (!response)
      return tl::unexpected{response.error()};
    if (response->filter_results.size() != some.size())
      return unanswered("DeleteAcls");
    for (const auto& filter : response->filter_results) {
      if (filter.error_code != 0)
        return refused_with(filter.error_code, "DeleteAcls");
      for (const auto& each : filter.matching_acls)
        if (each.error_code != 0)
          return refused_with(each.error_code, "DeleteAcls");
    }
  }
  return {};
}

} // namespace lance::actors::mirror::from_kafka
