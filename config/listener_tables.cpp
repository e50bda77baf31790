#include "config/listener_tables.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

#include "config/kafka/jaas.hpp"
#include "config/service_variable.hpp"
#include "runtime/check.hpp"
#include "runtime/nearest.hpp"

namespace lance::config {

namespace {

// These keys address the first listener of a configuration; see config_with().
constexpr std::array listener_keys{
    key{.section = "listener",
        .name = "bind",
        .is = kind::address,
        .at = [](config& c) -> field { return &c.listeners[0].bind; },
        .comment = "Address to listen on; port 0: a free port."},
    key{.section = "listener",
        .name = "advertised",
        .is = kind::address,
        .at = [](config& c) -> field { return &c.listeners[0].advertised; },
        .comment = "Address that clients of this listener get; empty: bind, or for 0.0.0.0 this "
                   "node's host.",
        .may_be_empty = true},
    key{.section = "listener",
        .name = "protocol",
        .is = kind::choice,
        .at = [](config& c) -> field { return choice(c.listeners[0].protocol); },
        .comment = "What clients must use: TLS (SSL), a login (SASL), both, or neither.",
        .words = "PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL"},
    key{.section = "listener",
        .name = "alone",
        .is = kind::boolean,
        .at = [](config& c) -> field { return &c.listeners[0].alone; },
        .comment = "Show Kafka's clients only this address, for a tunnel or a load balancer."},
    key{.section = "listener",
        .name = "mechanisms",
        .is = kind::word_list,
        .at = [](config& c) -> field { return &c.listeners[0].mechanisms; },
        .comment = "SASL mechanisms; empty: SCRAM, and with TLS all of them.",
        .words = "PLAIN|SCRAM-SHA-256|SCRAM-SHA-512|OAUTHBEARER"},
    key{.section = "listener",
        .name = "jaas_file",
        .is = kind::path,
        .at = [](config& c) -> field { return &c.listeners[0].jaas_file; },
        .comment =
            "JAAS file with users of PLAIN, which the node reads at its start; empty: none."},
    key{.section = "listener",
        .name = "client_auth",
        .is = kind::choice,
        .at = [](config& c) -> field { return choice(c.listeners[0].certificates); },
        .comment =
            "Whether clients show a certificate; auto: ca and tls.require_client_cert decide.",
        .words = "auto|none|requested|required"},
    key{.section = "listener",
        .name = "cert",
        .is = kind::path,
        .at = [](config& c) -> field { return &c.listeners[0].cert; },
        .comment = "Certificate chain, PEM or PKCS#12; empty: tls.cert and tls.key."},
    key{.section = "listener",
        .name = "key",
        .is = kind::path,
        .at = [](config& c) -> field { return &c.listeners[0].key; },
        .comment = "Private key of cert; empty: it is in the file of cert."},
    key{.section = "listener",
        .name = "ca",
        .is = kind::path,
        .at = [](config& c) -> field { return &c.listeners[0].ca; },
        .comment = "CA certificates that verify clients, PEM or PKCS#12; empty: tls.ca."},
    key{.section = "listener",
        .name = "key_password_file",
        .is = kind::path,
        .at = [](config& c) -> field { return &c.listeners[0].secrets.key_password_file; },
        .comment = "File with the password of cert and key."},
    key{.section = "listener",
        .name = "ca_password_file",
        .is = kind::path,
        .at = [](config& c) -> field { return &c.listeners[0].secrets.ca_password_file; },
        .comment = "File with the password of ca."},
};

config config_with(listener_section listener) {
  config values;
  values.listeners.push_back(std::move(listener));
  return values;
}

std::string capitalized_name(std::string_view name) {
  std::string text{name};
  for (auto& each : text)
    each = static_cast<char>(std::toupper(static_cast<unsigned char>(each)));
  return text;
}

std::string name_in_variables(std::string_view name) {
  auto text = capitalized_name(name);
  std::ranges::replace(text, '-', '_');
  return text;
}

std::string advice_on_listener_key(std::string_view name) {
  std::vector<std::string> names;
  std::string list;
  names.reserve(listener_keys.size());
  for (const auto& each : listener_keys)
    list += (list.empty() ? "" : ", ") + names.emplace_back(each.name);
  const auto near = runtime::nearest(name, names);
  return near.empty() ? "; the keys are " + list : "; did you mean " + near + '?';
}

} // namespace

listener_section* listener_reader::open(std::string_view name, const origin& from) {
  auto& all = to_.values.listeners;
  for (auto& each : all)
    if (name_in_variables(each.name) == name_in_variables(name)) {
      const auto first = to_.listener_origins.find("listener." + each.name);
      if (from.from != source::file || first == to_.listener_origins.end() ||
          first->second.name != from.name)
        return &each;
      to_.errors.push_back(from.place() + ": listener." + each.name +
                           " has two tables, whose names differ only in case or in - and _");
      return nullptr;
    }
  if (all.size() > listeners_max) // check_listeners() reports the first one too many.
    return nullptr;
  auto& added = all.emplace_back();
  added.name = capitalized_name(name);
  for (const auto each :
       {security_protocol::ssl, security_protocol::sasl_plaintext, security_protocol::sasl_ssl})
    if (added.name == name_of(each))
      added.protocol = each;
  to_.listener_origins["listener." + added.name] = from;
  return &added;
}

void listener_reader::set(listener_section& listener, std::string_view name, raw_value value,
                          const origin& from) {
  const auto path = "listener." + listener.name + '.' + std::string{name};
  const auto place = from.place() + ": " + path + ' ';
  const auto* const found = std::ranges::find(listener_keys, name, &key::name);
  if (found == listener_keys.end())
    return to_.errors.push_back(place + "is not a key" + advice_on_listener_key(name));
  to_.listener_origins[path] = from;
  auto* const text = std::get_if<std::string>(&value);
  if (text != nullptr && name == "protocol")
    *text = capitalized_name(*text);
  if (text != nullptr && found->is == kind::path) {
    auto reading = read_path(*text, around_);
    if (!reading.refusal.empty())
      return to_.errors.push_back(place + reading.refusal);
    if (!reading.notice.empty())
      to_.notices.push_back(place + reading.notice);
    *text = std::move(reading.path);
  }
  auto changed = config_with(listener);
  const auto complaint = assign(*found, changed, value, from.from != source::file);
  if (!complaint.empty())
    return to_.errors.push_back(place + complaint);
  listener = std::move(changed.listeners.front());
  drop_inline_pem(listener.secrets, name);
  if (name == "jaas_file")
    listener.users.clear();
}

bool listener_reader::read_variable(const std::string& variable, const std::string& text) {
  constexpr std::string_view prefix = "LANCE_LISTENER_";
  // Kubernetes appends the name of a port to _SERVICE_PORT_, and that name may equal a key.
  if (!variable.starts_with(prefix) || variable.find("_SERVICE_PORT_") != std::string::npos)
    return false;
  const auto rest = std::string_view{variable}.substr(prefix.size());
  const origin from{source::environment, 0, variable};
  for (const auto& each : listener_keys) // No key ends with another key.
    if (const auto suffix = '_' + capitalized_name(each.name); rest.ends_with(suffix)) {
      if (auto* const listener = open(rest.substr(0, rest.size() - suffix.size()), from))
        set(*listener, each.name, text, from);
      return true;
    }
  if (is_service_variable(variable, text))
    return false;
  to_.errors.push_back(variable + ": write LANCE_LISTENER_<NAME>_<KEY>" +
                       advice_on_listener_key(rest));
  return true;
}

void listener_reader::finish() {
  const auto bind = find_key("network.bind");
  LANCE_CHECK(bind.has_value());
  if (!to_.values.listeners.empty() && to_.origins[*bind].from == source::preset)
    to_.values.network.bind.clear();
  for (auto& each : to_.values.listeners) {
    if (each.jaas_file.empty() || !each.has_sasl() || !each.users.empty())
      continue;
    if (auto users = read_jaas_users(each.jaas_file, each.name))
      each.users = std::move(*users);
    else
      to_.errors.push_back(to_.placed("listener." + each.name + ".jaas_file") + ": " +
                           users.error());
  }
}

void drop_inline_pem(store_secrets& secrets, std::string_view key) {
  if (key == "cert")
    secrets.cert_pem.clear();
  else if (key == "key")
    secrets.key_pem.clear();
  else if (key == "ca")
    secrets.ca_pem.clear();
}

std::string unprinted_secrets(const store_secrets& secrets) {
  std::string text;
  const auto add = [&](bool omitted, const std::string& what, const char* name) {
    if (omitted)
      text += "# Not printed: " + what + ". Save it in a file, and set " + name + " to its path.\n";
  };
  add(!secrets.key_password.empty() && secrets.key_password_file.empty(),
      "the password of the key store", "key_password_file");
  add(!secrets.ca_password.empty() && secrets.ca_password_file.empty(),
      "the password of the trust store", "ca_password_file");
  add(!secrets.cert_pem.empty(), "the inline certificate", "cert");
  add(!secrets.key_pem.empty(), "the inline private key", "key");
  add(!secrets.ca_pem.empty(), "the inline trust store", "ca");
  return text;
}

std::string listeners_toml(const loaded& from) {
  const auto presets = config_with({});
  std::string text;
  for (const auto& listener : from.values.listeners) {
    const auto values = config_with(listener);
    text += "\n[listener." + listener.name + "]\n" + unprinted_secrets(listener.secrets);
    if (!listener.users.empty() && listener.jaas_file.empty())
      text += "# Not printed: the users of PLAIN. Save them in the section KafkaServer of a JAAS "
              "file, and set jaas_file to its path.\n";
    for (const auto& each : listener_keys) {
      const std::string name{each.name};
      if (same(each, values, presets) && name != "protocol")
        continue;
      text += name + " = " + to_toml(each, values);
      const auto found = from.listener_origins.find("listener." + listener.name + '.' + name);
      // Only the translation of Kafka's configuration adds listeners without a recorded origin.
      text += "  # " +
              (found != from.listener_origins.end() ? found->second.place()
               : from.listener_origins.contains("listener." + listener.name)
                   ? "default"
                   : "Kafka's configuration") +
              '\n';
    }
  }
  return text;
}

std::string example_listener_toml() {
  const auto example = config_with({.bind = "0.0.0.0:9094",
                                    .advertised = "lance.example.com:9094",
                                    .protocol = security_protocol::sasl_ssl});
  std::string text = "\n# Listeners: further ports for clients, each with a name and its own "
                     "security. In the environment:\n# LANCE_LISTENER_<NAME>_<KEY>. Remove "
                     "network.bind to open only these ports.\n# [listener.EXTERNAL]\n";
  for (const auto& each : listener_keys)
    text += "# " + explained(each) + "# " + std::string{each.name} + " = " +
            to_toml(each, example) + '\n';
  return text;
}

} // namespace lance::config
