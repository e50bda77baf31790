// Handles DescribeAcls, CreateAcls and DeleteAcls. From format level 4 on the cluster stores each
// ACL as it was given. Before that level an ACL becomes an access rule (acl_rules.hpp), so rules
// are listed and deleted as the ACLs that they amount to.
#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "actors/kafka/access_requests.hpp"
#include "actors/kafka/acl_rules.hpp"
#include "actors/kafka/handlers.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::acl;

namespace {

using acl_errors = std::map<acl, refused_command>;

constexpr std::string_view unknown_in_filter =
    "the filter has an unknown resource type, pattern type, operation or permission type";

template <class E>
std::int8_t protocol_number(E value) noexcept {
  return static_cast<std::int8_t>(value);
}

acl acl_of(const create_acls_request::acl_creation& creation) {
  return {wire::from_kafka_number<wire::acl_resource>(creation.resource_type),
          wire::from_kafka_number<wire::acl_pattern>(creation.resource_pattern_type),
          std::string{creation.resource_name},
          std::string{creation.principal},
          std::string{creation.host},
          wire::from_kafka_number<wire::acl_operation>(creation.operation),
          wire::from_kafka_number<wire::acl_permission>(creation.permission_type)};
}

/// Returns nothing for a filter with a number that Kafka does not define.
std::optional<wire::acl_filter> filter_of(const auto& from) {
  const auto text = [](std::optional<std::string_view> view) {
    return view ? std::optional{std::string{*view}} : std::nullopt;
  };
  wire::acl_filter filter{wire::from_kafka_number<wire::acl_resource>(from.resource_type_filter),
                          wire::from_kafka_number<wire::acl_pattern>(from.pattern_type_filter),
                          text(from.resource_name_filter),
                          text(from.principal_filter),
                          text(from.host_filter),
                          wire::from_kafka_number<wire::acl_operation>(from.operation),
                          wire::from_kafka_number<wire::acl_permission>(from.permission_type)};
  if (filter.resource == wire::acl_resource::unknown ||
      filter.pattern == wire::acl_pattern::unknown ||
      filter.operation == wire::acl_operation::unknown ||
      filter.permission == wire::acl_permission::unknown)
    return std::nullopt;
  return filter;
}

bool is_mirror_fence(const acl& entry) noexcept {
  return entry.permission == wire::acl_permission::deny && entry.principal == "User:*" &&
         entry.host == wire::acl_wildcard && entry.resource == wire::acl_resource::topic &&
         entry.pattern == wire::acl_pattern::literal &&
         entry.operation == wire::acl_operation::write;
}

void set_access_error(request_context& node, const refused_command& why, auto& result) {
  result.error_code = number_of(code_of_access(why.code));
  result.error_message = node.keep(why.sentence);
}

task<answered<std::vector<rule_binding>>> list_rule_bindings(request_context& node) {
  const auto access = co_await describe_access(node);
  if (!access)
    co_return tl::unexpected{access.error()};
  // A mirror learns from SECURITY_DISABLED that no ACL can fence this cluster.
  if (access->authorizer == "none")
    co_return tl::unexpected{refused_command{
        errc::unsupported, "the broker has no authorizer: auth.authorizer is \"none\""}};
  std::vector<cluster::access_rule> rules;
  for (const auto& each : access->rules)
    if (const auto rights = cluster::parse_rights(each.rights))
      rules.push_back({each.identity, *rights, each.topics});
  co_return bindings_of(rules);
}

/// Returns the stored ACLs that match. They come in pages, so that no answer holds a lane long.
task<answered<std::set<acl>>> list_stored_acls(request_context& node,
                                               const wire::acl_filter& filter) {
  std::set<acl> found;
  wire::acl_query query{filter};
  for (bool more = true; more;) {
    auto page = co_await describe_acls(node, query);
    if (!page)
      co_return tl::unexpected{page.error()};
    more = page->more_acls && !page->acls.empty();
    if (more)
      query.after = page->acls.back();
    std::ranges::move(page->acls, std::inserter(found, found.end()));
  }
  co_return found;
}

/// `Change` is wire::added_acls or wire::removed_acls.
template <class Change>
task<> change_acls(request_context& node, std::vector<acl> acls, acl_errors& errors) {
  const auto batches = wire::in_batches(acls);
  for (const auto batch : batches) {
    wire::access_change change = Change{{batch.begin(), batch.end()}};
    if (const auto done = co_await change_access(node, change); !done)
      for (const auto& each : batch)
        errors.emplace(each, done.error());
  }
}

/// Holds the rights of one identity on one pattern, and the ACLs that stand for them.
struct rule_change {
  std::uint8_t rights = 0;
  std::vector<acl> acls;
};

/// Keeps the order of the request, since the first rule of a cluster must be its author's.
class rule_changes {
 public:
  void add(const cluster::access_rule& rule, const acl& entry) {
    const auto [at, fresh] = changes_.try_emplace({rule.identity, rule.topics.front()});
    if (fresh)
      order_.push_back(at->first);
    at->second.rights = static_cast<std::uint8_t>(at->second.rights | rule.rights);
    at->second.acls.push_back(entry);
  }

  task<> apply(request_context& node, bool withdraw, acl_errors& errors) const {
    for (const auto& key : order_) {
      const auto& each = changes_.at(key);
      wire::rule_facts rule{key.first, cluster::text_of_rights(each.rights), {}};
      rule.topics.push_back(key.second);
      wire::access_change change = rule;
      if (withdraw)
        change = wire::withdrawn_rights{std::move(rule)};
      const auto done = co_await change_access(node, change);
      // Another client may have withdrawn the same rights meanwhile.
      if (!done && done.error().code != errc::unknown_member)
        for (const auto& entry : each.acls)
          errors.emplace(entry, done.error());
    }
  }

 private:
  using identity_and_pattern = std::pair<std::string, std::string>;
  std::map<identity_and_pattern, rule_change> changes_;
  std::vector<identity_and_pattern> order_;
};

task<> create_as_rules(request_context& node, std::vector<acl> acls, acl_errors& errors) {
  const auto known = co_await list_rule_bindings(node);
  std::map<std::pair<std::string, std::string>, std::uint8_t> granted;
  if (known)
    for (const auto& each : *known) {
      auto& rights = granted[{each.rule.identity, each.rule.topics.front()}];
      rights = static_cast<std::uint8_t>(rights | each.rule.rights);
    }
  rule_changes additions;
  for (const auto& each : acls) {
    const auto rule = rule_of(each);
    if (!known)
      errors.emplace(each, known.error());
    else if (!rule)
      errors.emplace(each, refused_command{errc::invalid_request,
                                           "nodes of the previous version cannot store this ACL: "
                                           "run lnc cluster upgrade --finish"});
    else if ((rule->rights & ~granted[{rule->identity, rule->topics.front()}]) != 0)
      additions.add(*rule, each);
  }
  co_await additions.apply(node, false, errors);
}

} // namespace

task<describe_acls_response> handle_describe_acls(request_context& node,
                                                  const describe_acls_request& request) {
  describe_acls_response response;
  const auto filter = filter_of(request);
  if (!filter) {
    response.error_code = number_of(error_code::invalid_request);
    response.error_message = unknown_in_filter;
    co_return response;
  }
  const auto bindings = co_await list_rule_bindings(node);
  if (!bindings) {
    set_access_error(node, bindings.error(), response);
    co_return response;
  }
  auto acls = co_await list_stored_acls(node, *filter);
  if (!acls) {
    set_access_error(node, acls.error(), response);
    co_return response;
  }
  for (const auto& each : *bindings)
    if (matches(*filter, each.acl))
      acls->insert(each.acl);
  const acl* previous = nullptr;
  for (const auto& each : *acls) {
    co_await node.share_lane(each.name.size() + each.principal.size());
    // The list comes from the leader of `__meta`. A mirror that sees its fence in this node's
    // answer concludes that this node refuses writes, so the node first has to apply the fence
    // itself.
    if (is_mirror_fence(each)) {
      const auto error = co_await node.wait_for_fence(each.name);
      if (error != error_code::none) {
        response.resources.clear();
        response.error_code = number_of(error);
        response.error_message = error == error_code::security_disabled
                                     ? "this node has no authorizer, unlike the controller"
                                     : "this node has not applied the latest ACLs yet; try again";
        co_return response;
      }
    }
    if (previous == nullptr || std::tie(previous->resource, previous->pattern, previous->name) !=
                                   std::tie(each.resource, each.pattern, each.name))
      response.resources.push_back({.resource_type = protocol_number(each.resource),
                                    .resource_name = node.keep(each.name),
                                    .pattern_type = protocol_number(each.pattern)});
    response.resources.back().acls.push_back({.principal = node.keep(each.principal),
                                              .host = node.keep(each.host),
                                              .operation = protocol_number(each.operation),
                                              .permission_type = protocol_number(each.permission)});
    previous = &each;
  }
  co_await clear_in_turns(node, *acls);
  co_return response;
}

task<create_acls_response> handle_create_acls(request_context& node,
                                              const create_acls_request& request) {
  acl_errors errors;
  std::vector<acl> valid;
  valid.reserve(request.creations.size());
  for (const auto& each : request.creations) {
    co_await node.share_lane();
    auto entry = acl_of(each);
    if (const auto why = why_invalid(entry); !why.empty())
      errors.emplace(std::move(entry), refused_command{errc::invalid_request, std::string{why}});
    else
      valid.push_back(std::move(entry));
  }
  if (runtime::level_of(node.chosen().formats) < runtime::acl_level) {
    co_await create_as_rules(node, std::move(valid), errors);
  } else {
    // The first ACLs of a cluster have to keep their author an administrator. A request may need
    // several changes, so those on the cluster go first.
    std::ranges::stable_partition(
        valid, [](const acl& each) { return each.resource == wire::acl_resource::cluster; });
    co_await change_acls<wire::added_acls>(node, std::move(valid), errors);
  }
  create_acls_response response;
  response.results.reserve(request.creations.size());
  for (const auto& each : request.creations) {
    co_await node.share_lane();
    auto& result = response.results.emplace_back();
    if (const auto failed = errors.find(acl_of(each)); failed != errors.end())
      set_access_error(node, failed->second, result);
  }
  co_await clear_in_turns(node, errors);
  co_return response;
}

// As in Kafka, all filters see the ACLs as they were before the request.
task<delete_acls_response> handle_delete_acls(request_context& node,
                                              const delete_acls_request& request) {
  delete_acls_response response;
  response.filter_results.resize(request.filters.size());
  const auto bindings = co_await list_rule_bindings(node);
  std::vector<std::set<acl>> matched(request.filters.size());
  std::set<acl> stored;
  rule_changes withdrawals;
  std::size_t matches_left = cluster::acls_max;
  for (std::size_t at = 0; at < request.filters.size(); ++at) {
    co_await node.share_lane(entry_work_bytes * (1 + (bindings ? bindings->size() : 0)));
    const auto filter = filter_of(request.filters[at]);
    answered<std::set<acl>> found;
    if (!filter)
      found =
          tl::unexpected{refused_command{errc::invalid_request, std::string{unknown_in_filter}}};
    else if (!bindings)
      found = tl::unexpected{bindings.error()};
    else if (matches_left == 0)
      found = tl::unexpected{refused_command{
          errc::invalid_request, "the filters of one request match at most 100,000 ACLs"}};
    else
      found = co_await list_stored_acls(node, *filter);
    if (!found) {
      set_access_error(node, found.error(), response.filter_results[at]);
      continue;
    }
    for (const auto& each : *found) {
      co_await node.share_lane();
      stored.insert(each);
    }
    for (const auto& each : *bindings)
      if (matches(*filter, each.acl)) {
        withdrawals.add(each.rule, each.acl);
        found->insert(each.acl);
      }
    matches_left -= std::min(matches_left, found->size());
    matched[at] = *std::move(found);
  }
  acl_errors errors;
  std::vector<acl> removals;
  removals.reserve(stored.size());
  while (!stored.empty()) {
    co_await node.share_lane();
    removals.push_back(std::move(stored.extract(stored.begin()).value()));
  }
  co_await change_acls<wire::removed_acls>(node, std::move(removals), errors);
  co_await withdrawals.apply(node, true, errors);
  for (std::size_t at = 0; at < matched.size(); ++at)
    for (const auto& each : matched[at]) {
      co_await node.share_lane();
      auto& result = response.filter_results[at].matching_acls.emplace_back();
      result = {.resource_type = protocol_number(each.resource),
                .resource_name = node.keep(each.name),
                .pattern_type = protocol_number(each.pattern),
                .principal = node.keep(each.principal),
                .host = node.keep(each.host),
                .operation = protocol_number(each.operation),
                .permission_type = protocol_number(each.permission)};
      if (const auto failed = errors.find(each); failed != errors.end())
        set_access_error(node, failed->second, result);
    }
  for (auto& each : matched)
    for (; !each.empty(); each.erase(each.begin()))
      co_await node.share_lane();
  co_await clear_in_turns(node, errors);
  co_return response;
}

} // namespace lance::actors::kafka
