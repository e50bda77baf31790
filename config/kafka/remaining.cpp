// Sorts the settings that no step has translated. One whose name suggests security or retention
// stops the start unless it is known to be harmless, so that a misspelt or future setting does too.
#include <algorithm>

#include "config/kafka/steps.hpp"

namespace lance::config::kafka {

namespace {

constexpr std::size_t listed_settings_max = 60; // Keeps the notice readable.

bool is_harmless(const std::string& name, const std::string& value) {
  // These configure the JVM, or connections that Kafka opens and LANCE does not.
  if (starts_with_any(name, {"zookeeper.", "jmx.", "log4j", "confluent.metrics.", "rest.",
                             "confluent.license.", "producer.", "consumer.", "metadata.max."}) ||
      contains_any(name, {"sasl.mechanism", "sasl.login.", "sasl.client.", "sasl.kerberos.",
                          "quota.window.", "retention.check.interval"}) ||
      ends_with_any(name, {"endpoint.identification.algorithm", "manager.algorithm", "ssl.protocol",
                           "secure.random.implementation", "security.protocol", "sasl.username",
                           "sasl.password", "topic.replicas", "replication.factor"}))
    return true;
  // These are translated wherever they have an effect in Kafka.
  if (ends_with_any(name,
                    {"store.location", "store.type", ".password", ".password.file", "keystore.key",
                     "certificate.chain", "truststore.certificates", "client.auth",
                     "ssl.enabled.protocols", "ssl.cipher.suites", "principal.mapping.rules",
                     "sasl.enabled.mechanisms", "sasl.jaas.config"}) ||
      is_one_of(name, {"super.users", "allow.everyone.if.no.acl.found",
                       "security.inter.broker.protocol", "listener.security.protocol.map"}))
    return true;
  return is_one_of(value,
                   {"org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder",
                    "org.apache.kafka.common.security.plain.internals.PlainServerCallbackHandler"});
}

// Returns what the operator can do, or an empty text if the node may start without the setting.
std::string_view cure_for(const std::string& name, const std::string& value, const translation& in,
                          const loaded& own) {
  const auto has_word = [&](words all) { return contains_any('.' + name + '.', all); };
  const bool uses_sasl = std::ranges::any_of(in.listeners, &listener_section::has_sasl);
  if (name.starts_with("java.tls.option."))
    return in.uses_tls ? "remove it, and restrict TLS with the keys of [tls]" : "";
  if ((name == "log.cleaner.enable" && lower_case(value) != "true") ||
      (name == "log.cleaner.threads" && whole_number(value) < 1))
    return "remove it, and use cleanup.policy=delete for topics that must not be compacted";
  if (is_one_of(name, {"remote.log.storage.system.enable", "confluent.tier.enable"}) &&
      lower_case(value) != "false" && !own.values.remote.enabled())
    return "name the bucket of tiered storage with LANCE_REMOTE_URL, or remove it";
  if (name.ends_with("connections.max.reauth.ms"))
    return value == "0" || !uses_sasl ? "" : "remove it: a login with a password does not expire";
  if (has_word({".max.connection"}))
    return value == "2147483647" ? "" : "use max.connections or LANCE_QUOTA_CONNECTIONS instead";
  if (has_word({".quota."}))
    return "remove it, and use lnc quota";
  if (has_word({".oauthbearer."}) && uses_sasl)
    return "remove it, and describe the identity provider as [[auth.issuer]] in a lance.toml";
  const bool protects = (uses_sasl && has_word({".sasl.", ".jaas."})) ||
                        (in.uses_tls && has_word({".ssl."})) ||
                        has_word({".security.", ".authori", ".acl.", ".principal.", ".super.",
                                  ".delegation.", ".policy.class.", ".fips.", ".log.retention",
                                  ".log.cleanup.polic", ".offsets.retention"});
  if (!protects)
    return "";
  return has_word({".class."}) ? "remove it, because no Java classes are loaded"
                               : "correct its name, or remove it";
}

// In place of an empty value, the default of these could delete records or admit clients.
bool needs_value(const std::string& name) {
  return starts_with_any(name, {"log.retention.", "log.local.retention.", "log.cleaner.",
                                "log.roll.", "log.message.timestamp."}) ||
         is_one_of(name, {"listeners", "log.dirs", "log.dir", "offsets.retention.minutes",
                          "delete.topic.enable", "auto.create.topics.enable"}) ||
         name.ends_with("ssl.client.auth") || name.ends_with(".sasl.enabled.mechanisms");
}

std::string ignored_name(const broker_settings& settings, const std::string& name) {
  if (const auto of_broker = broker_name_of(name); !of_broker.empty())
    return name + " (a broker's name for it is " + of_broker + ')';
  const auto subject = settings.subject(name);
  return subject == settings.origin_of(name).name ? subject : name;
}

} // namespace

void report_remaining(translation& to, const loaded& own) {
  auto& settings = to.settings;
  std::string list;
  std::size_t count = 0;
  for (const auto& [name, setting] : settings.all) {
    if (setting.value.empty() && setting.from.line != 0 && needs_value(name))
      settings.reject(name, "is empty: give it a value, or remove the line");
    if (setting.used || setting.value.empty())
      continue;
    const auto cure =
        is_harmless(name, setting.value) ? "" : cure_for(dotted(name), setting.value, to, own);
    if (!cure.empty()) {
      settings.reject(name, "is a setting of security or retention that LANCE cannot honour: " +
                                std::string{cure});
    } else if (++count <= listed_settings_max) {
      list += (list.empty() ? "" : ", ") + ignored_name(settings, name);
    }
  }
  if (count > listed_settings_max)
    list += " and " + std::to_string(count - listed_settings_max) + " more";
  const bool is_alone = own.values.replication.peers.empty() &&
                        !std::ranges::contains(to.keys, "replication.peers", &translated_key::path);
  if (count > 0)
    settings.notices.push_back(
        list + ": ignored, these settings of Kafka have no effect here" +
        (is_alone && settings.has("zookeeper.connect")
             ? ". This is a single node: it joins no brokers through ZooKeeper"
             : ""));
}

} // namespace lance::config::kafka
