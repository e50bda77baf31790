#include "config/kafka/image_variables.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <utility>

#include "config/service_variable.hpp"
#include "runtime/comma_list.hpp"
#include "runtime/java_properties.hpp"
#include "runtime/saved_text.hpp"

namespace lance::config::kafka {

namespace {

using name_pairs = std::initializer_list<std::pair<std::string, std::string>>;

// In the order in which the JVM gets them: a later option wins.
constexpr auto java_variables = std::to_array<std::string_view>(
    {"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
     "KAFKA_JMX_OPTS", "KAFKA_LOG4J_OPTS", "KAFKA_OPTS", "EXTRA_ARGS", "_JAVA_OPTIONS"});

std::string variable_of(const load_request& request, std::string_view wanted) {
  for (const auto& [name, value] : request.environment)
    if (name == wanted)
      return std::string{runtime::plain_value(value)};
  return {};
}

// The images write each value into a properties file, so Java decodes its backslashes.
void add_variable(const std::string& variable, const std::string& name, std::string_view text,
                  broker_settings& to) {
  const bool is_password = contains_any(name, {"password"});
  std::string line = "value=";
  for (const char each : is_password ? runtime::trimmed(text) : runtime::plain_value(text))
    if (each == '\n' && !line.ends_with('\\'))
      line += "\\n";
    else if (each != '\r')
      line += each;
  const auto decoded = runtime::parse_java_properties(line);
  auto& setting = to.all[name] = {.from = {source::kafka, 0, variable}};
  if (decoded && decoded->size() == 1)
    setting.value = runtime::trimmed(decoded->begin()->second.value);
  else
    to.reject(name, R"(has a malformed escape: write a backslash as \\)");
}

void add_default(const std::string& name, const std::string& value, broker_settings& to) {
  if (!to.has(name) && !value.empty())
    to.all[name] = {value, {source::kafka, 0, "the image's default of " + name}, true};
}

void apply_aliases(broker_settings& to) {
  for (const std::string name :
       {"client.users", "client.passwords", "inter.broker.user", "inter.broker.password",
        "certificate.password", "kraft.cluster.id", "tls.client.auth"}) {
    const auto file = name + ".file";
    if (!to.has(file))
      continue;
    if (const auto text = runtime::read_saved_file(to.take(file)))
      to.all[name] = {std::string{runtime::trimmed(*text)}, to.origin_of(file)};
    else
      to.reject(file, "cannot be read: " + text.error());
  }
  for (const auto& [alias, name] : name_pairs{{"logs.dirs", "log.dirs"},
                                              {"segment.bytes", "log.segment.bytes"},
                                              {"max.message.bytes", "message.max.bytes"},
                                              {"port.number", "port"},
                                              {"broker.user", "client.users"},
                                              {"broker.password", "client.passwords"},
                                              {"kraft.cluster.id", "cluster.id"}})
    if (to.has(alias) && !to.has(name))
      to.all[name] = {to.take(alias), to.origin_of(alias)};
}

// The scripts of Apache and Confluent prefer these variables if a listener's name ends with SSL.
void apply_secrets_folder(broker_settings& to) {
  const bool preferred = contains_any(to.peek("advertised.listeners"), {"SSL://"});
  for (const auto& [file, name] :
       name_pairs{{"ssl.keystore.filename", "ssl.keystore.location"},
                  {"ssl.truststore.filename", "ssl.truststore.location"},
                  {"ssl.key.credentials", "ssl.key.password"},
                  {"ssl.keystore.credentials", "ssl.keystore.password"},
                  {"ssl.truststore.credentials", "ssl.truststore.password"}}) {
    const auto value = to.take(file);
    if (value.empty() || (to.has(name) && !preferred))
      continue;
    to.all.erase(name);
    to.all[name.ends_with("password") ? name + ".file" : name] = {"/etc/kafka/secrets/" + value,
                                                                  to.origin_of(file)};
  }
}

std::string mounted_for_bitnami(const std::string& name) {
  for (const auto* folder :
       {"/bitnami/kafka/config/", "/opt/bitnami/kafka/config/", "/opt/bitnami/kafka/conf/"})
    if (std::error_code fault; std::filesystem::exists(folder + name, fault))
      return folder + name;
  return {};
}

void apply_bitnami_defaults(broker_settings& to) {
  add_default("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512", to);
  add_default(jaas_file_setting, mounted_for_bitnami("kafka_jaas.conf"), to);
  if (to.has("tls.client.auth"))
    to.all["ssl.client.auth"] = {to.take("tls.client.auth"), to.origin_of("tls.client.auth")};
  add_default("ssl.client.auth", "required", to);
  for (const auto* name : {"ssl.key.password", "ssl.keystore.password", "ssl.truststore.password"})
    add_default(name, to.take("certificate.password"), to);
  const std::string type = upper_case(to.take("tls.type")) == "PEM" ? "pem" : "jks";
  if (!to.has("ssl.keystore.location") && !to.has("ssl.keystore.key")) {
    add_default("ssl.keystore.location", mounted_for_bitnami("certs/kafka.keystore." + type), to);
    if (type == "pem")
      add_default("ssl.keystore.key.file", mounted_for_bitnami("certs/kafka.keystore.key"), to);
  }
  if (to.has("ssl.truststore.certificates"))
    return;
  add_default("ssl.truststore.location", to.take("tls.truststore.file"), to);
  add_default("ssl.truststore.location", mounted_for_bitnami("certs/kafka.truststore." + type), to);
}

void derive_listeners(broker_settings& to) {
  const auto advertised = runtime::comma_list(to.peek("advertised.listeners"));
  // Bitnami's image leaves Kafka's default listener in place.
  if (to.has("listeners") || advertised.empty() || to.origin_of("advertised.listeners").line != 0 ||
      (to.of_bitnami && advertised.size() == 1 && advertised[0].starts_with("PLAINTEXT:")))
    return;
  std::string listeners;
  for (const auto& each : advertised)
    listeners += each.substr(0, each.find(':')) + "://:" + each.substr(each.rfind(':') + 1) + ',';
  to.all["listeners"] = {listeners, to.origin_of("advertised.listeners")};
}

void reject_commands(broker_settings& to) {
  const std::string why = "needs a shell command, which LANCE does not run: ";
  for (const auto& [name, setting] : to.all)
    if (contains_any(setting.value, {"_{HOSTNAME_COMMAND}", "_{PORT_COMMAND}"}))
      to.reject(name, why + "replace _{..._COMMAND} with its result");
  const auto id = to.first_of({"broker.id", "node.id"});
  for (const auto& [command, name] :
       name_pairs{{"hostname.command",
                   to.first_of({"advertised.host.name", "listeners", "advertised.listeners"})},
                  {"broker.id.command", id},
                  {"node.id.command", id},
                  {"rack.command", "broker.rack"},
                  {"controller.quorum.voters.command", "controller.quorum.voters"}})
    if (to.has(command) && !to.has(name)) {
      auto variable = upper_case(name);
      std::ranges::replace(variable, '.', '_');
      to.reject(command, (why + "set KAFKA_").append(variable));
    }
  if (to.has("custom.init.script"))
    to.reject("custom.init.script", why + "run it before lance, and remove this variable");
}

void apply_format_arguments(broker_settings& to) {
  const std::string name = "storage.format.args";
  const auto arguments = to.take(name);
  if (contains_any(arguments, {"--add-scram", "-S "}))
    to.reject(name, "creates users of SCRAM: remove them, and use lnc user after the start");
  for (const std::string_view flag : {"--initial-controllers", "-I"})
    if (const auto at = (' ' + arguments).find(' ' + std::string{flag}); at != std::string::npos) {
      const auto begin =
          std::min(arguments.find_first_not_of(" =\"'", at + flag.size()), arguments.size());
      to.all["initial.controllers"] = {
          arguments.substr(begin, arguments.find_first_of(" \"'", begin) - begin),
          to.origin_of(name)};
    }
}

bool may_restrict_tls(std::string_view option) {
  if (starts_with_any(option, {"-Dcom.sun.net.ssl.", "-Dcom.sun.security.", "-Docsp.",
                               "-Dcom.redhat.fips", "-Dorg.bouncycastle.fips."}))
    return !option.ends_with("=false");
  return starts_with_any(option, {"-Djdk.tls.", "-Djdk.certpath.", "-Djdk.security.",
                                  "-Djdk.disabled.", "-Dsun.security.ssl."}) &&
         !option.starts_with("-Djdk.tls.client.");
}

// report_remaining() judges the settings java.*, because it knows whether the node uses TLS.
void add_java_option(const std::string& variable, const std::string& option, broker_settings& to) {
  const auto name = option.substr(0, option.find('='));
  const auto value =
      option.substr(std::min(option.find_first_not_of('=', name.size()), option.size()));
  const auto named = variable + ": " + name;
  if (name == std::string{"-D"} + jaas_file_setting)
    to.all[jaas_file_setting] = {
        value.substr(value.starts_with("file:") ? 5 : 0), {source::kafka, 0, variable}, true};
  else if (is_one_of(name, {"-Djava.security.properties", "-Djava.security.policy"}) ||
           (name == "-Djava.security.manager" && !is_one_of(value, {"allow", "disallow"})))
    to.errors.push_back(named + " sets rules of Java's security that LANCE cannot honour: remove "
                                "it, and use the keys of [tls] and [auth]");
  else if (starts_with_any(name, {"@", "-XX:VMOptionsFile"}))
    to.errors.push_back(
        variable +
        " names a file of Java options, which LANCE does not read: write the options themselves");
  else if (may_restrict_tls(option))
    to.all["java.tls.option." + std::to_string(to.all.size())] = {"set", {source::kafka, 0, named}};
  else if (!option.empty())
    to.all["java.options." + variable] = {"set",
                                          {source::kafka, 0, "the JVM's options in " + variable}};
}

} // namespace

void read_java_options(const load_request& request, broker_settings& to) {
  for (const auto variable : java_variables) {
    std::string option;
    for (const char each : variable_of(request, variable) + ' ')
      if (each == ' ' || each == '\t' || each == '\r' || each == '\n')
        add_java_option(std::string{variable}, std::exchange(option, {}), to);
      else if (each != '"' && each != '\'')
        option += each;
  }
}

void read_image_variables(const load_request& request, broker_settings& to) {
  // A later prefix wins.
  for (const std::string_view prefix : {"", "KAFKA_", "KAFKA_CFG_"})
    for (const auto& [variable, text] : request.environment) {
      const bool matches =
          prefix.empty()
              ? is_one_of(variable, {"CLUSTER_ID", "ALLOW_PLAINTEXT_LISTENER", "HOSTNAME_COMMAND",
                                     "BROKER_ID_COMMAND", "RACK_COMMAND", "CUSTOM_INIT_SCRIPT",
                                     "STORAGE_FORMAT_ARGS"})
              : variable.starts_with(prefix) && !variable.substr(prefix.size()).starts_with("CFG_");
      if (!matches || is_service_variable(variable, text) ||
          std::ranges::contains(java_variables, std::string_view{variable}))
        continue;
      const auto name = dotted(variable.substr(prefix.size()));
      // If these are empty, they keep records or withdraw permissions.
      if (runtime::plain_value(text).empty() &&
          !is_one_of(name, {"log.cleanup.policy", "super.users", "allow.everyone.if.no.acl.found"}))
        continue;
      add_variable(variable, name, text, to);
      // Files for other images often have a stray KAFKA_CFG_ variable, so not each one counts.
      to.of_bitnami |= starts_with_any(
          variable, {"KAFKA_CFG_LISTENER", "KAFKA_CFG_ADVERTISED_LISTENERS", "KAFKA_CLIENT_USERS",
                     "KAFKA_CFG_ZOOKEEPER_CONNECT", "KAFKA_CFG_PROCESS_ROLES", "KAFKA_BROKER_USER",
                     "KAFKA_CERTIFICATE_PASSWORD", "KAFKA_TLS_TYPE", "KAFKA_TLS_CLIENT_AUTH"});
    }
  apply_aliases(to);
  apply_secrets_folder(to);
  apply_format_arguments(to);
  if (to.of_bitnami)
    apply_bitnami_defaults(to);
  derive_listeners(to);
  reject_commands(to);
  if (to.has("create.topics"))
    to.note("create.topics", "is read only by LANCE's image: use lnc topic create");
}

std::string unread_variables_notice(const load_request& request) {
  for (const auto& [name, value] : request.environment)
    if (!is_service_variable(name, value) &&
        starts_with_any(name, {"KAFKA_CFG_", "KAFKA_LISTENER", "KAFKA_ADVERTISED_", "KAFKA_NODE_ID",
                               "KAFKA_BROKER_ID", "KAFKA_PROCESS_ROLES", "KAFKA_CONTROLLER_",
                               "KAFKA_ZOOKEEPER_CONNECT", "KAFKA_LOG_DIRS", "KAFKA_LOG_RETENTION_",
                               "KAFKA_AUTHORIZER_", "KAFKA_NUM_PARTITIONS", "KAFKA_AUTO_CREATE_"}))
      return name + ": the variables of a Kafka broker are ignored without --kafka-env";
  return {};
}

} // namespace lance::config::kafka
