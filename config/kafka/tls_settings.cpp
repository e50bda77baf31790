// Translates the settings ssl.*. The node opens the stores later, and tells their types by content.
#include <algorithm>

#include "config/kafka/steps.hpp"
#include "runtime/comma_list.hpp"
#include "runtime/tls.hpp"

namespace lance::config::kafka {

namespace {

// Stands in place of a path. No such file exists, so a printed translation fails to load.
std::string inline_store_name(const std::string& setting) {
  return "(the value of " + setting + ')';
}

void check_store_type(translation& to, const std::string& name) {
  if (!is_one_of(upper_case(to.settings.take(name)), {"", "PEM", "PKCS12", "JKS", "JCEKS"}))
    to.settings.reject(name, "must be PEM or PKCS12: export the store in one of these formats");
}

void take_password(translation& to, const listener_section& listener, const std::string& name,
                   std::string& password, std::string& file) {
  const auto value = to.settings.take(scoped(to, listener, name));
  const auto path = to.settings.take(name + ".file");
  if (!password.empty() || !file.empty())
    return;
  password = value;
  file = value.empty() ? path : "";
}

// Returns the setting that has a store, as a path or inline. A listener's own setting wins.
std::string store_setting(const translation& in, const listener_section& listener,
                          const std::string& content, const std::string& location) {
  const auto prefix = prefix_of(listener);
  return in.settings.first_of({prefix + content, prefix + location, content, location});
}

void take_key_store(translation& to, listener_section& listener) {
  auto& settings = to.settings;
  auto& secrets = listener.secrets;
  const auto type = scoped(to, listener, "ssl.keystore.type");
  check_store_type(to, type);
  const auto name = store_setting(to, listener, "ssl.keystore.key", "ssl.keystore.location");
  if (!settings.has(name))
    return;
  if (name.ends_with(".location")) {
    listener.cert = listener.key = settings.take(name);
    if (name == "ssl.keystore.location" && settings.has("ssl.keystore.key.file"))
      listener.key = settings.take("ssl.keystore.key.file");
  } else {
    const auto chain = scoped(to, listener, "ssl.keystore.certificate.chain");
    if (!settings.has(chain))
      settings.reject(name, "needs ssl.keystore.certificate.chain");
    listener.cert = inline_store_name(chain);
    listener.key = inline_store_name(name);
    secrets.cert_pem = settings.take(chain);
    secrets.key_pem = settings.take(name);
  }
  if (secrets.key_pem.empty() && upper_case(settings.peek(type)) != "PEM")
    take_password(to, listener, "ssl.keystore.password", secrets.key_password,
                  secrets.key_password_file);
  take_password(to, listener, "ssl.key.password", secrets.key_password, secrets.key_password_file);
}

void take_trust_store(translation& to, listener_section& listener) {
  auto& secrets = listener.secrets;
  check_store_type(to, scoped(to, listener, "ssl.truststore.type"));
  const auto name =
      store_setting(to, listener, "ssl.truststore.certificates", "ssl.truststore.location");
  if (!name.ends_with(".location")) {
    listener.ca = inline_store_name(name);
    secrets.ca_pem = to.settings.take(name);
  } else if (to.settings.has(name)) {
    listener.ca = to.settings.take(name);
    take_password(to, listener, "ssl.truststore.password", secrets.ca_password,
                  secrets.ca_password_file);
  }
}

client_auth take_client_auth(broker_settings& settings, const listener_section& listener) {
  auto name = settings.first_of({dotted("tls." + listener.name + ".client.auth"), // Bitnami's
                                 prefix_of(listener) + "ssl.client.auth"});
  // As in Kafka, the broker-wide setting does not apply to SASL_SSL.
  if (!settings.has(name) && !listener.has_sasl())
    name = "ssl.client.auth";
  const auto value = lower_case(settings.take(name));
  if (value == "required")
    return client_auth::required;
  if (value == "requested")
    return client_auth::requested;
  if (!is_one_of(value, {"", "none"}))
    settings.reject(name, "must be required, requested or none");
  return client_auth::none;
}

void secure_client_listener(translation& to, const loaded& own, listener_section& listener) {
  const auto is_missing = [&](const std::string& value, const std::string& key) {
    return value.empty() && !is_set(own, "tls." + key) &&
           !own.listener_origins.contains("listener." + listener.name + '.' + key);
  };
  take_key_store(to, listener);
  if (is_missing(listener.cert, "cert"))
    to.settings.reject("ssl.keystore.location", "is missing, but " + listener.name +
                                                    " uses TLS: name a PKCS#12 or PEM file");
  listener.certificates = take_client_auth(to.settings, listener);
  if (own.values.tls.require_client_cert)
    listener.certificates = client_auth::required;
  if (listener.certificates == client_auth::none)
    return;
  take_trust_store(to, listener);
  if (is_missing(listener.ca, "ca"))
    to.settings.reject("ssl.truststore.location",
                       "is missing, but " + listener.name +
                           " asks clients for certificates: name the store of their CA");
}

void secure_peers(translation& to, const loaded& own, listener_section listener) {
  const std::string cause = "listener.security.protocol.map";
  to.set("cluster.insecure", "false", cause);
  if (!own.values.tls.cert.empty() && !own.values.tls.ca.empty())
    return;
  take_key_store(to, listener);
  take_trust_store(to, listener);
  if (listener.cert.empty() || listener.ca.empty())
    return to.settings.reject(listener.cert.empty() ? "ssl.keystore.location"
                                                    : "ssl.truststore.location",
                              "is missing: " + listener.name +
                                  " asks for TLS, so the nodes use mutual TLS, which needs "
                                  "a key store and a trust store");
  to.set("tls.cert", listener.cert, scoped(to, listener, "ssl.keystore.location"));
  to.set("tls.key", listener.key, scoped(to, listener, "ssl.keystore.location"));
  to.set("tls.ca", listener.ca, scoped(to, listener, "ssl.truststore.location"));
  to.peer_secrets = listener.secrets;
  if (listener.has_sasl())
    to.settings.note(cause, "asks for a login between the nodes, which is not used: they "
                            "authenticate each other by their certificates");
}

void leave_peers_open(translation& to, const loaded& own, const node_listeners& nodes) {
  const std::string cause = "listener.security.protocol.map";
  if (nodes.controller.has_sasl() && !own.values.cluster.insecure)
    return to.settings.reject(
        cause, "asks for a login on the controller's listener, but nodes authenticate only by "
               "certificates: use SSL there, or PLAINTEXT if no other machine can reach that port");
  to.set("cluster.insecure", "true", cause);
  if (nodes.inter_broker.has_sasl())
    to.settings.note(cause, "leaves the inter-broker login unused. Warning: the nodes replicate on "
                            "the controller's listener, where any machine can act as a node; use "
                            "SSL there");
}

// Returns the name of a setting that LANCE has once, but Kafka for each listener.
std::string take_shared(translation& to, const std::vector<listener_section>& listeners,
                        const std::string& name) {
  auto first = scoped(to, listeners.front(), name);
  for (const auto& each : listeners)
    if (to.settings.take(scoped(to, each, name)) != to.settings.peek(first))
      to.settings.reject(name, "differs between listeners: set one value for all of them");
  return first;
}

// Kafka has one list of cipher suites, and LANCE one for each version of TLS.
struct suite_lists {
  std::string of_1_2;
  std::string of_1_3;
  bool suits_own_clients = false; ///< lnc and the peers offer one of the suites of TLS 1.2.
};

std::optional<suite_lists> split_suites(const std::string& suites) {
  suite_lists lists;
  const auto offered = ':' + std::string{runtime::tls_default_ciphers} + ':';
  for (const auto& each : runtime::comma_list(suites)) {
    if (each == "TLS_EMPTY_RENEGOTIATION_INFO_SCSV") // Java lists this signal as a suite.
      continue;
    const auto name = runtime::openssl_suite_name(each);
    if (!name)
      return std::nullopt;
    auto& list = each.find("_WITH_") != std::string::npos ? lists.of_1_2 : lists.of_1_3;
    list += (list.empty() ? "" : ":") + *name;
    lists.suits_own_clients |= offered.find(':' + *name + ':') != std::string::npos;
  }
  return lists;
}

void report_unshared_suites(broker_settings& settings, const std::string& suites,
                            bool peers_use_tls) {
  const std::string cure = ": add one of TLS 1.3, or one with ECDHE and either GCM or ChaCha20";
  if (peers_use_tls)
    settings.reject(suites, "has no suite that the nodes offer each other" + cure);
  else
    settings.note(suites, "has no suite that lnc offers. Warning: lnc cannot use TLS" + cure);
}

// As in Kafka, a version without a suite is off.
void translate_versions(translation& to, const loaded& own, const std::string& versions,
                        const std::string& suites, bool peers_use_tls) {
  auto& settings = to.settings;
  const auto is_enabled = [&](std::string_view version) {
    return !settings.has(versions) || contains_any(settings.peek(versions), {version});
  };
  if (!is_enabled("TLSv1.2") && !is_enabled("TLSv1.3"))
    return settings.reject(versions, "must include TLSv1.2 or TLSv1.3");
  const auto& tls = own.values.tls;
  const bool takes_suites =
      settings.has(suites) && (tls.ciphers.empty() || tls.ciphersuites.empty());
  const auto lists = takes_suites ? split_suites(settings.peek(suites)) : suite_lists{};
  if (!lists)
    return settings.reject(suites, "has a suite that OpenSSL does not know: use the names "
                                   "that `openssl ciphers -stdname` prints first");
  const bool has_1_2 = is_enabled("TLSv1.2") && !(takes_suites && lists->of_1_2.empty());
  const bool has_1_3 = is_enabled("TLSv1.3") && !(takes_suites && lists->of_1_3.empty());
  if (!has_1_2 && !has_1_3)
    return settings.reject(suites, "has no suite for a version in ssl.enabled.protocols");
  if (!has_1_2)
    to.set("tls.min_version", "1.3", is_enabled("TLSv1.2") ? suites : versions);
  else if (takes_suites)
    to.set("tls.ciphers", lists->of_1_2, suites);
  if (!has_1_3 && tls.min_version != tls_version::tls_1_3) {
    to.set("tls.ciphersuites", std::string{runtime::tls_no_suites},
           is_enabled("TLSv1.3") ? suites : versions);
    if (takes_suites && !lists->suits_own_clients && tls.ciphers.empty() &&
        tls.ciphersuites.empty())
      report_unshared_suites(settings, suites, peers_use_tls);
  } else if (!lists->of_1_3.empty()) {
    to.set("tls.ciphersuites", lists->of_1_3, suites);
  }
}

void translate_shared_tls(translation& to, const loaded& own,
                          std::vector<listener_section> listeners, bool peers_use_tls) {
  const auto versions = take_shared(to, listeners, "ssl.enabled.protocols");
  translate_versions(to, own, versions, take_shared(to, listeners, "ssl.cipher.suites"),
                     peers_use_tls);
  std::erase_if(listeners, [](const listener_section& each) {
    return each.has_sasl() || (each.certificates != client_auth::requested &&
                               each.certificates != client_auth::required);
  });
  if (!listeners.empty())
    to.copy(take_shared(to, listeners, "ssl.principal.mapping.rules"), "tls.principal_rules");
}

} // namespace

void translate_tls(translation& to, const loaded& own, const node_listeners& nodes,
                   bool in_cluster) {
  std::vector<listener_section> with_tls;
  for (auto& each : to.listeners)
    if (each.has_tls()) {
      secure_client_listener(to, own, each);
      with_tls.push_back(each);
    }
  const auto& of_peers = nodes.controller.has_tls() ? nodes.controller : nodes.inter_broker;
  const bool peers_use_tls = in_cluster && of_peers.has_tls();
  if (peers_use_tls) {
    secure_peers(to, own, of_peers);
    with_tls.push_back(of_peers);
  } else if (in_cluster) {
    leave_peers_open(to, own, nodes);
  }
  to.uses_tls = !with_tls.empty();
  if (to.uses_tls)
    translate_shared_tls(to, own, std::move(with_tls), peers_use_tls);
}

} // namespace lance::config::kafka
