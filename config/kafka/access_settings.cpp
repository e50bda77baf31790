// Translates the settings of SASL and of the authorizer.
#include <algorithm>

#include "config/kafka/image_variables.hpp"
#include "config/kafka/jaas.hpp"
#include "config/kafka/steps.hpp"
#include "runtime/comma_list.hpp"

namespace lance::config::kafka {

namespace {

void take_mechanisms(translation& to, const loaded& own, listener_section& listener) {
  auto& settings = to.settings;
  const auto name = scoped(to, listener, "sasl.enabled.mechanisms");
  listener.mechanisms = runtime::comma_list(upper_case(settings.take(name)));
  const std::string supported =
      "must list only PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER: LANCE has no Kerberos "
      "(GSSAPI), which is Kafka's default";
  if (listener.mechanisms.empty())
    settings.reject(name, supported);
  for (const auto& each : listener.mechanisms)
    if (each == "OAUTHBEARER" && own.values.auth.issuers.empty())
      settings.reject(name, "has OAUTHBEARER: describe the identity provider as [[auth.issuer]] "
                            "in a lance.toml, and add --config");
    else if (is_one_of(each, {"SCRAM-SHA-256", "SCRAM-SHA-512"}))
      settings.note(name, "has SCRAM, which admits users that lnc user or Kafka's admin API has "
                          "created. Unlike in Kafka, each user of PLAIN or SCRAM can use both");
    else if (!is_one_of(each, {"PLAIN", "OAUTHBEARER"}))
      settings.reject(name, supported);
}

// The image's well-known default password is deliberately not supplied.
void take_bitnami_users(broker_settings& settings, listener_section& listener, bool inter_broker) {
  const auto take_list = [&](const char* name) {
    auto text = settings.take(name);
    std::ranges::replace(text, ';', ',');
    return runtime::comma_list(text);
  };
  auto names = take_list("client.users");
  const auto passwords = take_list("client.passwords");
  if (names.empty())
    names.emplace_back("user");
  if (names.size() != passwords.size())
    return settings.reject("client.users", "needs one password for each user in "
                                           "KAFKA_CLIENT_PASSWORDS: there is no default password");
  const auto add = [&](const char* setting, plain_user user) {
    if (const auto fault = fault_of(user))
      settings.reject(setting, *fault);
    listener.users.push_back(std::move(user));
  };
  for (std::size_t i = 0; i < names.size(); ++i)
    add("client.users", {names[i], passwords[i]});
  if (!inter_broker || !settings.has("inter.broker.password"))
    return;
  const auto name = settings.has("inter.broker.user") ? settings.take("inter.broker.user") : "user";
  if (!std::ranges::contains(names, name))
    add("inter.broker.user", {name, settings.take("inter.broker.password")});
}

void take_plain_users(broker_settings& settings, listener_section& listener, bool inter_broker) {
  const auto name = prefix_of(listener) + "plain.sasl.jaas.config";
  if (settings.has(name)) {
    if (auto users = parse_jaas_users(settings.take(name)))
      listener.users = std::move(*users);
    else
      settings.reject(name, users.error());
  } else if (settings.has(jaas_file_setting)) {
    listener.jaas_file = settings.take(jaas_file_setting);
  } else if (settings.of_bitnami) {
    take_bitnami_users(settings, listener, inter_broker);
  } else {
    settings.reject(name, "is missing: set it to the users of PLAIN, or name a JAAS file with "
                          "KAFKA_OPTS=-Djava.security.auth.login.config=FILE");
  }
}

void translate_authorizer(translation& to, const loaded& own, bool uses_sasl) {
  const std::string name = "authorizer.class.name";
  if (!to.settings.has(name)) {
    if (uses_sasl)
      to.set("auth.enabled", "true", "listener.security.protocol.map");
    // The absence of a setting must not switch off permissions that LANCE's own keys ask for.
    if (uses_sasl && !own.values.auth.enabled && own.values.auth.acl.empty() &&
        !is_set(own, "auth.authorizer"))
      to.set("auth.authorizer", "none", name);
    return;
  }
  if (!is_one_of(to.settings.take(name), {"org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                                          "kafka.security.authorizer.AclAuthorizer",
                                          "kafka.security.auth.SimpleAclAuthorizer"}))
    to.settings.reject(name, "names a Java class that LANCE cannot run: use "
                             "org.apache.kafka.metadata.authorizer.StandardAuthorizer and ACLs");
  to.set("auth.enabled", "true", name);
  to.set("auth.authorizer", "kafka", name);
  to.set("auth.principals", "kafka", name);
  to.copy("super.users", "auth.super_users");
  // LANCE's keys also take "yes" and "1", which Kafka reads as false here.
  const std::string open = "allow.everyone.if.no.acl.found";
  if (is_one_of(lower_case(to.settings.peek(open)), {"", "true", "false"}))
    to.copy(open, "auth.allow_if_no_acl");
  else
    to.settings.reject(open, "must be true or false");
}

} // namespace

void translate_access(translation& to, const loaded& own, const node_listeners& nodes) {
  auto& settings = to.settings;
  bool uses_sasl = false;
  bool uses_plain = false;
  for (auto& each : to.listeners) {
    if (!each.has_sasl())
      continue;
    uses_sasl = true;
    take_mechanisms(to, own, each);
    if (!std::ranges::contains(each.mechanisms, "PLAIN"))
      continue;
    uses_plain = true;
    const auto file_key = "listener." + each.name + ".jaas_file";
    if (!own.listener_origins.contains(file_key))
      take_plain_users(settings, each, each.name == nodes.inter_broker.name);
    to.listener_origins[file_key] = settings.origin_of(jaas_file_setting);
  }
  if (uses_sasl && !uses_plain && settings.has("client.passwords"))
    settings.reject("client.passwords", "defines users only for PLAIN: enable that mechanism, or "
                                        "remove the variable and create them with lnc user");
  if (is_one_of(lower_case(settings.take("allow.plaintext.listener")), {"no", "false", "0"}) &&
      !uses_sasl && !to.uses_tls)
    settings.reject("allow.plaintext.listener",
                    "forbids a broker without SASL and TLS: secure a listener, or set it to yes");
  translate_authorizer(to, own, uses_sasl);
}

} // namespace lance::config::kafka
