#include "cluster/mirror/takeover_fence.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "cluster/mirror/takeover_source.hpp"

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

// The DENY for a user that does not exist changes no decision of a source that denies by default.
std::string first_acl_advice(const std::string& topic, default_access usual) {
  auto text = std::string{usual == default_access::allowed ? "Since" : "Only if"} +
              " the source has allow.everyone.if.no.acl.found=true, a first ACL locks the topic's "
              "clients out, and this keeps the rights that everyone has: kafka-acls.sh --add "
              "--allow-principal 'User:*' --operation All --topic " +
              topic;
  if (usual == default_access::unknown)
    text += " ; otherwise that would open the topic, and an ACL without effect is enough: "
            "kafka-acls.sh --add --deny-principal User:lance-no-user --operation Write --topic " +
            topic;
  return text;
}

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
  if (!default_)
    default_ = source_.access_without_acls();
  if (*default_ == default_access::denied)
    return false;
  return failed_with(wire::mirror_cause::no_fence,
                     "the topic has no ACL at the source, so the fence would be its first one. " +
                         first_acl_advice(topic, *default_));
}

call_result<> takeover_fences::is_possible(const source_topic& topic) {
  if (lacks_epochs(topic))
    return failed_with(wire::mirror_cause::no_fence,
                       "the source sends no leader epochs, as a LANCE behind one address does, so "
                       "no fence is certain: stop its producers, and use --fence none");
  return exists(topic.name).map([](bool) {});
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
