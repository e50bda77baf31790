#include "actors/history/differences.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "client/records/units.hpp"
#include "wire/remote_settings.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::actors::history {

namespace {

using named_values = std::map<std::string, std::string>;

// Calls `differs` with the key and both values. A value that is missing is null.
template <class Map>
void each_difference(const Map& before, const Map& now, const auto& differs) {
  const typename Map::mapped_type* const missing = nullptr;
  for (const auto& [key, value] : now)
    if (const auto old = before.find(key); old == before.end())
      differs(key, missing, &value);
    else if (old->second != value)
      differs(key, &old->second, &value);
  for (const auto& [key, value] : before)
    if (!now.contains(key))
      differs(key, &value, missing);
}

std::string from_to(const std::string& name, const std::string* before, const std::string* now) {
  const auto shown = [](const std::string* value) -> std::string {
    constexpr std::size_t bytes_max = 80;
    if (value == nullptr)
      return "the default";
    return value->size() > bytes_max ? value->substr(0, bytes_max) + "..." : *value;
  };
  return name + " changed from " + shown(before) + " to " + shown(now);
}

named_values values_of_policy(const cluster::topic_policy& policy) {
  named_values values{{"partitions", std::to_string(policy.partitions)},
                      {"replicas", std::to_string(policy.replicas)},
                      {"mode", std::string{wire::to_text(policy.mode)}},
                      {"durability", std::string{wire::to_text(policy.level)}}};
  if (const auto& limits = policy.limits) {
    values["retention time"] =
        limits->max_age_secs == 0 ? "unlimited" : client::show_seconds(limits->max_age_secs);
    if (limits->max_bytes != 0)
      values["retention size"] = client::show_bytes(limits->max_bytes);
  }
  for (const auto& [name, value] : policy.settings)
    if (name != wire::retention_ms_setting && name != wire::retention_bytes_setting &&
        name != wire::remote_ended_setting && name != wire::inherited_setting)
      values[name] = value;
  return values;
}

named_values values_of_config(std::string_view text) {
  named_values values;
  std::string section;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find('\n'));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (line.starts_with('[')) {
      section = line.substr(1, line.size() - 2);
    } else if (const auto equals = line.find(" = "); equals != std::string_view::npos) {
      const auto value = line.substr(equals + 3);
      values[section + '.' + std::string{line.substr(0, equals)}] =
          value.substr(0, value.rfind("  # "));
    }
  }
  return values;
}

std::map<std::string, cluster::token_row> tokens_by_name(const cluster::security& rights) {
  std::map<std::string, cluster::token_row> tokens;
  for (const auto& each : rights.tokens().rows())
    tokens.emplace(each.name, each);
  return tokens;
}

auto rules_by_identity(const cluster::security& rights) {
  std::map<std::string, std::vector<cluster::access_rule>> rules;
  for (const auto& each : rights.rules().rules())
    rules[each.identity].push_back(each);
  return rules;
}

std::string library_of(const wire::client_key& key) {
  if (key.library.empty())
    return key.protocol == wire::spoken_protocol::kafka ? "Kafka's protocol" : "LWP";
  return key.version.empty() ? key.library : key.library + ' ' + key.version;
}

std::string client_title(const wire::client_key& key) {
  return (key.client_id.empty() ? "A client" : "Client " + key.client_id) +
         (key.identity.empty() ? "" : " (" + key.identity + ')') + " at " + key.address;
}

// Removes each crowd of clients that differ only in their ids, and returns its title and library.
named_values take_crowds(std::vector<wire::client_key>& clients) {
  constexpr std::size_t crowd_min = 3;
  const auto without_id = [](wire::client_key key) {
    key.client_id.clear();
    return key;
  };
  std::map<wire::client_key, std::size_t> counts;
  for (const auto& each : clients)
    ++counts[without_id(each)];
  std::erase_if(clients, [&](const auto& each) { return counts[without_id(each)] >= crowd_min; });
  named_values crowds;
  for (const auto& [key, count] : counts)
    if (count >= crowd_min)
      crowds[std::to_string(count) + " clients" +
             (key.identity.empty() ? "" : " (" + key.identity + ')') + " at " + key.address] =
          library_of(key);
  return crowds;
}

} // namespace

std::string node_title(node_id node) {
  return "Node " + std::to_string(node.value);
}

std::string partition_count(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " partition" : " partitions");
}

std::string version_text(std::string_view version, std::string_view commit) {
  return std::string{version} + (commit.empty() ? "" : " (" + std::string{commit} + ')');
}

change version_change(node_id node, const std::string& before, const std::string& now) {
  return {change_kind::version, change_scope::nodes,
          node_title(node) + ": " + from_to("version", &before, &now)};
}

change event_change(const std::string& group, const wire::group_event& event) {
  auto text = "Group " + group + " " + wire::text_of(event);
  if (const auto undo = ". To undo it: " + event.undo;
      !event.undo.empty() && !event.undoes && text.size() + undo.size() <= change_text_bytes_max)
    text += undo;
  return {.kind = change_kind::group,
          .scope = change_scope::group,
          .text = std::move(text),
          .topic = group,
          .by = event.by};
}

changes policy_changes(const std::string& topic, const cluster::topic_policy& before,
                       const cluster::topic_policy& now) {
  changes found;
  each_difference(values_of_policy(before), values_of_policy(now),
                  [&](const std::string& name, const auto* old, const auto* value) {
                    found.push_back({change_kind::setting, change_scope::topic_settings,
                                     "Topic " + topic + ": " + from_to(name, old, value), topic});
                  });
  return found;
}

changes access_changes(const cluster::security& before, const cluster::security& now) {
  changes found;
  const auto add = [&](std::string text) {
    found.push_back({change_kind::setting, change_scope::access, std::move(text)});
  };
  const auto adds = [&](const char* what) {
    return [&add, what](const std::string& name, const auto* old, const auto* value) {
      add(what + name +
          (old == nullptr     ? " was created"
           : value == nullptr ? " was deleted"
                              : " was changed"));
    };
  };
  if (before.tokens().rows() != now.tokens().rows())
    each_difference(tokens_by_name(before), tokens_by_name(now), adds("The token or user "));
  if (before.rules().rules() != now.rules().rules())
    each_difference(rules_by_identity(before), rules_by_identity(now), adds("A rule for "));
  each_difference(before.quotas(), now.quotas(), adds("The quota of "));
  // One entry either adds ACLs or removes them.
  if (before.acls().size() != now.acls().size())
    add("The number of ACLs changed from " + std::to_string(before.acls().size()) + " to " +
        std::to_string(now.acls().size()));
  return found;
}

changes member_changes(const std::map<node_id, cluster::node_row>& before,
                       const std::map<node_id, cluster::node_row>& now) {
  changes found;
  each_difference(before, now, [&](node_id id, const auto* old, const auto* row) {
    const auto add = [&](const std::string& text) {
      found.push_back({change_kind::node, change_scope::nodes, node_title(id) + text});
    };
    if (old == nullptr || row == nullptr)
      return add(old == nullptr ? " was added to the cluster" : " was removed from the cluster");
    if (old->state != row->state)
      add(row->state == cluster::node_state::draining ? " began to drain" : " no longer drains");
    if (!old->client.empty() && old->client != row->client)
      add(": " + from_to("the address for clients", &old->client, &row->client));
  });
  return found;
}

changes config_changes(node_id node, std::string_view before, std::string_view now,
                       const std::function<std::string(std::string_view)>& author_of_key) {
  changes found;
  each_difference(values_of_config(before), values_of_config(now),
                  [&](const std::string& key, const auto* old, const auto* value) {
                    if (old != nullptr && value != nullptr)
                      found.push_back({.kind = change_kind::setting,
                                       .scope = change_scope::config,
                                       .text = node_title(node) + ": " + from_to(key, old, value),
                                       .by = author_of_key ? author_of_key(key) : std::string{}});
                  });
  return found;
}

changes client_changes(node_id node, std::span<const wire::client_key> before,
                       std::span<const wire::client_key> now) {
  constexpr std::size_t named_max = 20;
  std::vector<wire::client_key> came;
  std::vector<wire::client_key> left;
  std::ranges::set_difference(now, before, std::back_inserter(came));
  std::ranges::set_difference(before, now, std::back_inserter(left));
  changes found;
  const auto add = [&](std::string text) {
    found.push_back({change_kind::client, change_scope::clients, std::move(text)});
  };
  const auto here = "node " + std::to_string(node.value);
  const auto arrivals = came.size();
  const auto departures = left.size();
  for (const auto& [title, library] : take_crowds(came))
    if (found.size() < named_max)
      add(title + " connected with " + library);
  for (const auto& [title, library] : take_crowds(left))
    if (found.size() < 2 * named_max)
      add(title + " disconnected from " + here);
  const bool crowds_left_out = found.size() >= named_max;
  for (const auto& key : std::span{came}.first(std::min(came.size(), named_max))) {
    const auto previous = std::ranges::find_if(left, [&](const wire::client_key& old) {
      return std::tie(old.client_id, old.address, old.identity, old.library) ==
                 std::tie(key.client_id, key.address, key.identity, key.library) &&
             old.version != key.version;
    });
    if (previous == left.end()) {
      add(client_title(key) + " connected with " + library_of(key));
      continue;
    }
    add(client_title(key) + " changed from " + library_of(*previous) + " to " + library_of(key));
    left.erase(previous);
  }
  for (const auto& key : std::span{left}.first(std::min(left.size(), named_max)))
    add(client_title(key) + " disconnected from " + here);
  if (came.size() > named_max || (crowds_left_out && arrivals > 0))
    add(std::to_string(arrivals) + " clients in all connected to " + here);
  if (left.size() > named_max || (crowds_left_out && departures > 0))
    add(std::to_string(departures) + " clients in all disconnected from " + here);
  return found;
}

} // namespace lance::actors::history
