#include "client/cli/apply/stored_manifest.hpp"

#include "client/admin/many_questions.hpp"
#include "client/admin/retention.hpp"
#include "cluster/security/access.hpp"
#include "runtime/scram.hpp"

namespace lance::client::cli {

namespace {

manifest_topic stored_topic(const wire::topic_description& topic) {
  auto policy = topic.topic.policy;
  policy.partitions = static_cast<std::uint32_t>(topic.partitions.size());
  std::erase_if(policy.settings, [](const auto& each) {
    return each.name == wire::retention_ms_setting || each.name == wire::retention_bytes_setting;
  });
  // A topic that got its cleanup.policy below format level 4 keeps all its records.
  if (wire::is_compacted(policy.settings))
    policy.compact = policy.compact.value_or(false);
  return {.policy = std::move(policy), .inherited = topic.topic.inherited};
}

} // namespace

outcome<> read_stored_topics(const connection_options& servers, const manifest& wanted, bool all,
                             manifest& into) {
  std::vector<std::string> names;
  names.reserve(wanted.topics.size());
  for (const auto& [name, topic] : wanted.topics)
    names.push_back(name);
  // The list also reports an unreachable server or a wrong token at once.
  const auto listed = admin{servers}.list_topics();
  if (!listed)
    return tl::unexpected{listed.error()};
  for (const auto& each : *listed)
    if (all && !wanted.topics.contains(each.name))
      names.push_back(each.name);
  outcome<> described;
  const auto asked = ask_all(
      servers, names.size(), wire::command::describe_topic, wire::command::topic_response,
      [&](std::size_t at) {
        const auto request = wire::encode(wire::describe_topic_request{names[at], {}, false});
        const auto bytes = as_bytes(request);
        return std::vector<std::byte>{bytes.begin(), bytes.end()};
      },
      [&](std::size_t at, const outcome<byte_view>& reply) {
        if (!reply && reply.error().code == errc::topic_not_found)
          return;
        if (!reply) {
          described = tl::unexpected{reply.error()};
          described.error().topic = names[at];
        } else if (const auto topic = wire::decode_topic_description(*reply)) {
          if (auto shown = require_settings(topic->topic); !shown)
            described = std::move(shown);
          into.topics[names[at]] = stored_topic(*topic);
        } else {
          described = refuse(errc::bad_frame, "cannot decode the server's response", {}, names[at]);
        }
      });
  return asked ? described : asked;
}

wire::topic_policy read_usual_policy(admin& server) {
  const auto described = server.describe_cluster({.topic = std::string{default_topic}});
  if (!described || described->logs.empty() || described->logs.front().replicas_wanted == 0)
    return {};
  return {.replicas = described->logs.front().replicas_wanted,
          .mode = described->logs.front().mode};
}

outcome<std::string> read_stored_access(admin& server, manifest& into) {
  const auto access = server.describe_access();
  if (!access)
    return tl::unexpected{access.error()};
  into.incomplete.insert(access->hidden.begin(), access->hidden.end());
  for (const auto& each : access->tokens)
    into.users[each.name].is_token = each.password_256 == 0 && each.password_512 == 0;
  for (const auto& each : access->quotas)
    into.quotas[each.identity].limits = each;
  for (const auto& each : access->rules) {
    const auto rights = cluster::parse_rights(each.rights);
    if (!rights)
      return refuse(errc::unsupported, "cannot read a rule: does the server run a newer version?",
                    server.node());
    for (const auto& pattern : each.topics)
      into.rules[{each.identity, pattern}].rights |= *rights;
  }
  const auto acls = server.describe_acls();
  if (!acls)
    return tl::unexpected{acls.error()};
  for (const auto& each : *acls)
    into.acls.emplace(each, 0);
  return access->caller;
}

outcome<password_match> compare_password(admin& server, const std::string& user,
                                         const std::string& password) {
  for (const auto hash : {runtime::scram_hash::sha_256, runtime::scram_hash::sha_512}) {
    const auto ask = [&](const std::string& keys) {
      const auto query =
          wire::encode(wire::password_query{{user, hash == runtime::scram_hash::sha_512, keys}});
      return server.ask(
          {wire::command::describe_access, as_bytes(query), wire::command::topic_response},
          wire::decode_access_description);
    };
    auto reply = ask({});
    if (reply)
      if (const auto salted = runtime::scram_password_from(hash, reply->password_salt))
        reply = ask(to_text(runtime::with_secret(*salted, as_bytes(password))));
    if (!reply)
      return tl::unexpected{reply.error()};
    if (!reply->password_matches)
      return password_match::unknown;
    if (!*reply->password_matches)
      return password_match::different;
  }
  return password_match::same;
}

} // namespace lance::client::cli
