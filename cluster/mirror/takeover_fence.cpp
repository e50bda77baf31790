#include "cluster/mirror/takeover_fence.hpp"

#include <algorithm>
#include <set>

namespace lance::cluster::mirror {

namespace {

std::vector<wire::acl> fences_of(const std::vector<std::string>& topics) {
  std::vector<wire::acl> fences;
  fences.reserve(topics.size());
  for (const auto& topic : topics)
    fences.push_back(fence_of(topic));
  return fences;
}

} // namespace

const call_result<std::vector<wire::acl>>& takeover_fences::acls_at(std::int32_t broker) {
  if (const auto known = acls_.find(broker); known != acls_.end())
    return known->second;
  return acls_.emplace(broker, source_.acls({.resource = wire::acl_resource::topic}, broker))
      .first->second;
}

call_result<bool> takeover_fences::exists(const std::string& topic) {
  const auto& acls = acls_at(-1);
  if (!acls)
    return tl::unexpected{acls.error()};
  if (std::ranges::find(*acls, fence_of(topic)) != acls->end())
    return true;
  const wire::acl_filter applies{
      .resource = wire::acl_resource::topic, .pattern = wire::acl_pattern::match, .name = topic};
  if (std::ranges::any_of(*acls, [&](const wire::acl& each) { return matches(applies, each); }))
    return false;
  return tl::unexpected{wire::mirror_error{
      wire::mirror_cause::no_fence,
      wire::mirror_text("the topic has no ACL at the source, so the fence would be its first one "
                        "and would lock out its readers. First add an ALLOW there: kafka-acls.sh "
                        "--add --allow-principal 'User:*' --operation All --topic " +
                        topic)}};
}

call_result<> takeover_fences::holds(const source_topic& topic) {
  std::set<std::int32_t> brokers{forwarders_.begin(), forwarders_.end()};
  for (const auto& leader : topic.partitions)
    brokers.insert(leader.broker);
  for (const auto broker : brokers) {
    const auto& acls = acls_at(broker);
    if (!acls)
      return tl::unexpected{acls.error()};
    if (std::ranges::find(*acls, fence_of(topic.name)) == acls->end())
      return tl::unexpected{wire::mirror_error{wire::mirror_cause::timed_out,
                                               "broker " + std::to_string(broker) +
                                                   " of the source does not show the fence"}};
  }
  return {};
}

call_result<> takeover_fences::create(const std::vector<std::string>& topics) {
  acls_.clear();
  return source_.create_acls(fences_of(topics));
}

call_result<> takeover_fences::lift(const std::vector<std::string>& topics) {
  acls_.clear();
  return source_.delete_acls(fences_of(topics));
}

} // namespace lance::cluster::mirror
