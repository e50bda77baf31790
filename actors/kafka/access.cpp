// Handles the requests of Kafka's tools for quotas (quota_entities.hpp) and for users with
// passwords. The cluster stores both for all nodes.
#include <algorithm>
#include <map>
#include <utility>

#include "actors/kafka/access_requests.hpp"
#include "actors/kafka/handlers.hpp"
#include "actors/kafka/quota_entities.hpp"
#include "cluster/security/credentials.hpp"
#include "runtime/scram.hpp"
#include "wire/access_commands.hpp"

namespace lance::actors::kafka {

using namespace wire::kafka;
using wire::command;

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

task<answered<wire::access_description>> describe_access(request_context& node) {
  return ask_for(node, command::describe_access, {}, wire::decode_access_description);
}

task<answered<wire::access_description>> describe_acls(request_context& node,
                                                       const wire::acl_query& query) {
  return ask_for(node, command::describe_access, bytes_of(encode(query)),
                 wire::decode_access_description);
}

task<command_answer> change_access(request_context& node, const wire::access_change& change) {
  return node.ask(command::change_access, bytes_of(wire::encode(change)));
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
  const auto access = co_await describe_access(host);
  if (!access) {
    refuse(code_of_access(access.error().code), host.keep(access.error().sentence));
    co_return answer;
  }
  for (const auto& each : access->quotas) {
    co_await host.share_lane();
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
  const auto access = co_await describe_access(host);
  std::map<std::string, wire::quota_facts> stored;
  if (access)
    for (const auto& each : access->quotas)
      stored[each.identity] = each;
  for (const auto& each : request.entries) {
    co_await host.share_lane(entry_work_bytes * (1 + each.entity.size() + each.ops.size()));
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
    if (const auto done = co_await change_access(host, quota); !done) {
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
task<std::map<std::string_view, password_change>>
password_changes(request_context& host, const alter_user_scram_credentials_request& request) {
  std::map<std::string_view, password_change> all;
  const auto add = [&](std::string_view user, std::int8_t mechanism) -> password_change& {
    const auto [at, fresh] = all.try_emplace(user);
    auto& one = at->second;
    if (!fresh)
      one = {{}, error_code::duplicate_resource, "change one password of a user in each request"};
    else if (mechanism != with_sha_256 && mechanism != with_sha_512)
      one = {{}, error_code::unsupported_sasl_mechanism, "use SCRAM-SHA-256 or SCRAM-SHA-512"};
    else if (!cluster::valid_user_name(user))
      one = {{}, error_code::unacceptable_credential, cluster::user_name_rule};
    else
      one.wanted = {std::string{user}, mechanism == with_sha_512};
    return one;
  };
  for (const auto& each : request.deletions) {
    co_await host.share_lane();
    add(each.name, each.mechanism);
  }
  for (const auto& each : request.upsertions) {
    co_await host.share_lane();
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
             "password of 1 byte up to the length of the hash"};
  }
  co_return all;
}

} // namespace

task<alter_user_scram_credentials_response>
handle_alter_user_scram_credentials(request_context& host,
                                    const alter_user_scram_credentials_request& request) {
  alter_user_scram_credentials_response answer;
  const auto changes = co_await password_changes(host, request);
  for (const auto& [user, each] : changes) {
    co_await host.share_lane();
    auto& result = answer.results.emplace_back();
    result = {user, number_of(each.error), each.why};
    if (each.error != error_code::none)
      continue;
    wire::access_change wanted = each.wanted;
    const auto done = co_await change_access(host, wanted);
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
  const auto access = co_await describe_access(host);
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
      co_await host.share_lane(entry_work_bytes + access->tokens.size());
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
