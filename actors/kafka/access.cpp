// Permissions and quotas by Kafka's tools. They are LANCE's own rules (acl_rules.hpp) and quotas
// (quota_entities.hpp), which the cluster stores for all nodes.
#include <algorithm>
#include <map>
#include <utility>

#include "actors/kafka/acl_rules.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/quota_entities.hpp"
#include "cluster/security/credentials.hpp"
#include "runtime/scram.hpp"
#include "wire/access_commands.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

namespace {

error_code code_of_access(errc why) noexcept {
  switch (why) {
  case errc::unsupported: // authentication is disabled
    return error_code::security_disabled;
  case errc::invalid_name:
  case errc::throttled:
    return error_code::invalid_request;
  default:
    return wire::kafka::code_of(why, subject::cluster);
  }
}

task<answered<wire::access_description>> describe(request_context& host) {
  return ask_for(host, command::describe_access, {}, wire::decode_access_description);
}

/// What the rules grant.
task<answered<std::vector<acl_binding>>> list_bindings(request_context& host) {
  const auto access = co_await describe(host);
  if (!access)
    co_return tl::unexpected{access.error()};
  std::vector<cluster::access_rule> rules;
  for (const auto& each : access->rules)
    if (const auto rights = cluster::parse_rights(each.rights))
      rules.push_back({each.identity, *rights, each.topics});
  co_return bindings_of(rules);
}

task<answered<bool>> change(request_context& host, wire::access_change what) {
  const auto done = co_await host.ask(command::change_access, bytes_of(wire::encode(what)));
  if (!done)
    co_return tl::unexpected{done.error()};
  co_return true;
}

wire::rule_facts facts_of(const cluster::access_rule& rule) {
  return {rule.identity, cluster::text_of_rights(rule.rights), rule.topics};
}

/// Of Kafka's messages, which have the same fields for one filter.
acl_filter filter_of(const auto& request) {
  return {request.resource_type_filter, request.resource_name_filter, request.pattern_type_filter,
          request.principal_filter,     request.host_filter,          request.operation,
          request.permission_type};
}

} // namespace

task<describe_acls_response> handle_describe_acls(request_context& host,
                                                  const describe_acls_request& request) {
  describe_acls_response answer;
  const auto bindings = co_await list_bindings(host);
  if (!bindings) {
    answer.error_code = number_of(code_of_access(bindings.error().code));
    answer.error_message = host.keep(bindings.error().sentence);
    co_return answer;
  }
  std::map<std::tuple<acl_resource, acl_pattern, std::string>, std::size_t> places;
  for (const auto& each : *bindings) {
    if (!matches(filter_of(request), each))
      continue;
    const auto [at, fresh] =
        places.try_emplace({each.resource, each.pattern, each.name}, answer.resources.size());
    if (fresh)
      answer.resources.push_back({.resource_type = static_cast<std::int8_t>(each.resource),
                                  .resource_name = host.keep(each.name),
                                  .pattern_type = static_cast<std::int8_t>(each.pattern)});
    answer.resources[at->second].acls.push_back(
        {.principal = host.keep(each.principal),
         .host = every_host,
         .operation = static_cast<std::int8_t>(each.operation),
         .permission_type = static_cast<std::int8_t>(acl_permission::allow)});
  }
  co_return answer;
}

task<create_acls_response> handle_create_acls(request_context& host,
                                              const create_acls_request& request) {
  create_acls_response answer;
  answer.results.resize(request.creations.size());
  const auto refuse = [&](std::size_t at, error_code why, std::string sentence) {
    answer.results[at] = {number_of(why), host.keep(std::move(sentence))};
  };
  const auto known = co_await list_bindings(host);
  if (!known) {
    for (std::size_t at = 0; at < request.creations.size(); ++at)
      refuse(at, code_of_access(known.error().code), known.error().sentence);
    co_return answer;
  }
  // What is granted on one name becomes one rule.
  struct addition {
    cluster::access_rule rule;
    std::vector<std::size_t> of;
  };
  std::vector<addition> additions;
  for (std::size_t at = 0; at < request.creations.size(); ++at) {
    const auto& each = request.creations[at];
    std::string_view why;
    const auto rule = rule_of({.resource = static_cast<acl_resource>(each.resource_type),
                               .name = each.resource_name,
                               .pattern = static_cast<acl_pattern>(each.resource_pattern_type),
                               .principal = each.principal,
                               .host = each.host,
                               .operation = static_cast<acl_operation>(each.operation),
                               .permission = static_cast<acl_permission>(each.permission_type)},
                              why);
    if (!rule) {
      refuse(at, error_code::invalid_request, std::string{why});
      continue;
    }
    std::uint8_t has = 0;
    for (const auto& binding : *known)
      if (binding.rule.identity == rule->identity && binding.rule.topics == rule->topics)
        has = static_cast<std::uint8_t>(has | binding.rule.rights);
    if ((rule->rights & ~has) == 0)
      continue; // it is granted already
    const auto same = std::ranges::find_if(additions, [&](const addition& one) {
      return one.rule.identity == rule->identity && one.rule.topics == rule->topics;
    });
    if (same == additions.end()) {
      additions.push_back({*rule, {at}});
    } else {
      same->rule.rights = static_cast<std::uint8_t>(same->rule.rights | rule->rights);
      same->of.push_back(at);
    }
  }
  for (const auto& each : additions) {
    wire::access_change allowed = facts_of(each.rule);
    const auto done = co_await change(host, std::move(allowed));
    if (!done)
      for (const auto at : each.of)
        refuse(at, code_of_access(done.error().code), done.error().sentence);
  }
  co_return answer;
}

task<delete_acls_response> handle_delete_acls(request_context& host,
                                              const delete_acls_request& request) {
  delete_acls_response answer;
  const auto known = co_await list_bindings(host);
  for (const auto& filter : request.filters) {
    auto& result = answer.filter_results.emplace_back();
    if (!known) {
      result.error_code = number_of(code_of_access(known.error().code));
      result.error_message = host.keep(known.error().sentence);
      continue;
    }
    std::map<std::pair<std::string, std::vector<std::string>>, std::uint8_t> gone;
    for (const auto& each : *known)
      if (matches(filter_of(filter), each)) {
        auto& rights = gone[{each.rule.identity, each.rule.topics}];
        rights = static_cast<std::uint8_t>(rights | each.rule.rights);
      }
    for (const auto& [of, rights] : gone) {
      // Not within co_await: GCC 12 destroys such temporaries twice.
      const cluster::access_rule rule{of.first, rights, of.second};
      wire::access_change withdrawal = wire::withdrawn_rights{facts_of(rule)};
      const auto done = co_await change(host, std::move(withdrawal));
      // Another filter of the request may have removed the same right.
      const bool removed = done || done.error().code == errc::unknown_member;
      for (const auto& each : *known) {
        if (!matches(filter_of(filter), each) || each.rule.identity != of.first ||
            each.rule.topics != of.second)
          continue;
        auto& one = result.matching_acls.emplace_back();
        one = {.resource_type = static_cast<std::int8_t>(each.resource),
               .resource_name = host.keep(each.name),
               .pattern_type = static_cast<std::int8_t>(each.pattern),
               .principal = host.keep(each.principal),
               .host = every_host,
               .operation = static_cast<std::int8_t>(each.operation),
               .permission_type = static_cast<std::int8_t>(acl_permission::allow)};
        if (!removed) {
          one.error_code = number_of(code_of_access(done.error().code));
          one.error_message = host.keep(done.error().sentence);
        }
      }
    }
  }
  co_return answer;
}

// -- quotas ----------------------------------------------------------------------------------

task<describe_client_quotas_response>
handle_describe_client_quotas(request_context& host,
                              const describe_client_quotas_request& request) {
  describe_client_quotas_response answer;
  const auto refuse = [&](error_code why, std::string_view sentence) {
    answer.error_code = number_of(why);
    answer.error_message = sentence;
    answer.entries.reset();
  };
  if (const auto why = why_no_filter(request); !why.empty()) {
    refuse(error_code::invalid_request, why);
    co_return answer;
  }
  const auto access = co_await describe(host);
  if (!access) {
    refuse(code_of_access(access.error().code), host.keep(access.error().sentence));
    co_return answer;
  }
  for (const auto& each : access->quotas) {
    const auto entity = entity_of(each.identity);
    if (entity.empty() || !matches(request, entity))
      continue;
    auto& entry = answer.entries->emplace_back();
    for (const auto& [type, name] : entity)
      entry.entity.push_back({type, name ? std::optional{host.keep(*name)} : std::nullopt});
    for (const auto& [name, rate] : quota_keys)
      if (each.*rate)
        entry.values.push_back({name, static_cast<double>(*(each.*rate))});
  }
  co_return answer;
}

task<alter_client_quotas_response>
handle_alter_client_quotas(request_context& host, const alter_client_quotas_request& request) {
  alter_client_quotas_response answer;
  const auto access = co_await describe(host);
  std::map<std::string, wire::quota_facts> stored;
  if (access)
    for (const auto& each : access->quotas)
      stored[each.identity] = each;
  for (const auto& each : request.entries) {
    auto& result = answer.entries.emplace_back();
    for (const auto& entity : each.entity)
      result.entity.push_back({entity.entity_type, entity.entity_name});
    if (!access) {
      result.error_code = number_of(code_of_access(access.error().code));
      result.error_message = host.keep(access.error().sentence);
      continue;
    }
    const auto subject = subject_of(each);
    if (!subject) {
      result.error_code = number_of(error_code::invalid_request);
      result.error_message = subject.error();
      continue;
    }
    auto& before = stored.try_emplace(*subject, wire::quota_facts{*subject}).first->second;
    const auto wanted = altered(before, each);
    if (request.validate_only || wanted == before)
      continue;
    wire::access_change quota = wanted;
    if (const auto done = co_await change(host, std::move(quota)); !done) {
      result.error_code = number_of(code_of_access(done.error().code));
      result.error_message = host.keep(done.error().sentence);
    } else {
      before = wanted;
    }
  }
  co_return answer;
}

// -- tokens ----------------------------------------------------------------------------------

namespace {

// Kafka's numbers of the mechanisms.
constexpr std::int8_t with_sha_256 = 1;
constexpr std::int8_t with_sha_512 = 2;

bool uses_scram(const wire::token_facts& token) noexcept {
  return token.scram_iterations != 0 || token.password_256 != 0 || token.password_512 != 0;
}

/// What a request wants of one user, or why it is refused.
struct password_change {
  wire::changed_password wanted{};
  error_code error = error_code::none;
  std::string_view why{};
};

/// As in Kafka, a request changes each user once.
std::map<std::string_view, password_change>
password_changes(const alter_user_scram_credentials_request& request) {
  std::map<std::string_view, password_change> all;
  const auto add = [&](std::string_view user, std::int8_t mechanism) -> password_change& {
    const auto [at, fresh] = all.try_emplace(user);
    auto& one = at->second;
    if (!fresh)
      one = {{}, error_code::duplicate_resource, "change one password of a user in each request"};
    else if (mechanism != with_sha_256 && mechanism != with_sha_512)
      one = {{}, error_code::unsupported_sasl_mechanism, "use SCRAM-SHA-256 or SCRAM-SHA-512"};
    else if (!cluster::credentials{}.add({.name = std::string{user}}))
      one = {{},
             error_code::unacceptable_credential,
             "the name of a user has 1 to 64 characters of A-Z a-z 0-9 - _ ."};
    else
      one.wanted = {std::string{user}, mechanism == with_sha_512};
    return one;
  };
  for (const auto& each : request.deletions)
    add(each.name, each.mechanism);
  for (const auto& each : request.upsertions) {
    auto& one = add(each.name, each.mechanism);
    const auto password = runtime::make_scram_password(
        one.wanted.sha512 ? runtime::scram_hash::sha_512 : runtime::scram_hash::sha_256,
        static_cast<std::uint32_t>(each.iterations), each.salt, each.salted_password);
    if (password)
      one.wanted.keys = to_text(*password);
    else if (one.error == error_code::none)
      one = {{},
             error_code::unacceptable_credential,
             "a password needs 4096 to 16384 iterations, a salt of 1 to 255 bytes, and a salted "
             "password as long as the hash"};
  }
  return all;
}

} // namespace

task<alter_user_scram_credentials_response>
handle_alter_user_scram_credentials(request_context& host,
                                    const alter_user_scram_credentials_request& request) {
  alter_user_scram_credentials_response answer;
  const auto changes = password_changes(request);
  for (const auto& [user, each] : changes) {
    auto& result = answer.results.emplace_back();
    result = {user, number_of(each.error), each.why};
    if (each.error != error_code::none)
      continue;
    wire::access_change wanted = each.wanted;
    const auto done = co_await change(host, std::move(wanted));
    if (done) {
      result.error_message.reset();
      continue;
    }
    const auto why = done.error().code;
    result.error_code = number_of(why == errc::unknown_member ? error_code::resource_not_found
                                  : why == errc::topic_exists ? error_code::unacceptable_credential
                                                              : code_of_access(why));
    result.error_message = why == errc::unknown_member
                               ? std::string_view{"the user has no such password"}
                               : host.keep(done.error().sentence);
  }
  co_return answer;
}

task<describe_user_scram_credentials_response>
handle_describe_user_scram_credentials(request_context& host,
                                       const describe_user_scram_credentials_request& request) {
  describe_user_scram_credentials_response answer;
  const auto access = co_await describe(host);
  if (!access) {
    answer.error_code = number_of(code_of_access(access.error().code));
    answer.error_message = host.keep(access.error().sentence);
    co_return answer;
  }
  const auto add = [&](const wire::token_facts& token) {
    auto& result = answer.results.emplace_back();
    result.user = host.keep(token.name);
    for (const auto& [mechanism, of_password] :
         {std::pair{with_sha_256, token.password_256}, std::pair{with_sha_512, token.password_512}})
      if (const auto iterations = std::max(token.scram_iterations, of_password); iterations != 0)
        result.credential_infos.push_back({mechanism, static_cast<std::int32_t>(iterations)});
  };
  const bool all = !request.users || request.users->empty();
  if (all)
    for (const auto& each : access->tokens)
      if (uses_scram(each))
        add(each);
  if (!all)
    for (const auto& user : *request.users) {
      const auto known = std::ranges::find(access->tokens, user.name, &wire::token_facts::name);
      if (known != access->tokens.end() && uses_scram(*known)) {
        add(*known);
        continue;
      }
      auto& unknown = answer.results.emplace_back();
      unknown.user = user.name;
      unknown.error_code = number_of(error_code::resource_not_found);
      unknown.error_message = "the cluster stores no token of this name with keys for SCRAM";
    }
  co_return answer;
}

} // namespace lance::actors::kafka
