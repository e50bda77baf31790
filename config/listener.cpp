#include "config/listener.hpp"

#include <array>

#include "config/config.hpp"

namespace lance::config {

namespace {

security_protocol protocol_of_shorthand(const config& values) {
  if (values.tls.cert.empty() && values.tls.key.empty())
    return values.auth.enabled ? security_protocol::sasl_plaintext : security_protocol::plaintext;
  return values.auth.enabled ? security_protocol::sasl_ssl : security_protocol::ssl;
}

void inherit_key_store(listener_section& listener, const tls_section& tls) {
  auto& secrets = listener.secrets;
  if (listener.cert.empty()) {
    listener.cert = tls.cert;
    listener.key = tls.key;
    secrets.cert_pem = tls.secrets.cert_pem;
    secrets.key_pem = tls.secrets.key_pem;
  } else if (listener.key.empty()) {
    listener.key = listener.cert;
    secrets.key_pem = secrets.cert_pem;
  }
  if (secrets.key_password_file.empty() && secrets.key_password.empty() &&
      listener.key == tls.key) {
    secrets.key_password_file = tls.secrets.key_password_file;
    secrets.key_password = tls.secrets.key_password;
  }
}

void inherit_trust_store(listener_section& listener, const tls_section& tls) {
  auto& secrets = listener.secrets;
  if (listener.ca.empty()) {
    listener.ca = tls.ca;
    secrets.ca_pem = tls.secrets.ca_pem;
  }
  if (secrets.ca_password_file.empty() && secrets.ca_password.empty() && listener.ca == tls.ca) {
    secrets.ca_password_file = tls.secrets.ca_password_file;
    secrets.ca_password = tls.secrets.ca_password;
  }
  if (listener.certificates == client_auth::inherited && tls.require_client_cert)
    listener.certificates = client_auth::required;
  else if (listener.certificates == client_auth::inherited)
    listener.certificates = listener.ca.empty() ? client_auth::none : client_auth::requested;
  if (listener.certificates == client_auth::none)
    listener.ca = secrets.ca_pem = secrets.ca_password_file = secrets.ca_password = "";
}

} // namespace

std::string listener_section::bind_key() const {
  return shorthand.empty() ? "listener." + name + ".bind" : std::string{shorthand};
}

std::string_view name_of(security_protocol protocol) noexcept {
  constexpr std::array names{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
  return names[static_cast<std::size_t>(protocol)];
}

std::vector<listener_section> listeners_of(const config& values) {
  std::vector<listener_section> all;
  if (!values.network.bind.empty())
    all.push_back({.name = std::string{default_listener_name},
                   .bind = values.network.bind,
                   .advertised = values.network.advertised,
                   .protocol = protocol_of_shorthand(values),
                   .shorthand = "network.bind"});
  all.insert(all.end(), values.listeners.begin(), values.listeners.end());
  if (!values.kafka.bind.empty())
    all.push_back({.name = all.empty() ? std::string{default_listener_name} : all.front().name,
                   .bind = values.kafka.bind,
                   .advertised = values.kafka.alone,
                   .protocol = protocol_of_shorthand(values),
                   .alone = !values.kafka.alone.empty(),
                   .shorthand = "kafka.bind"});
  for (auto& each : all)
    if (each.has_tls()) {
      inherit_key_store(each, values.tls);
      inherit_trust_store(each, values.tls);
    }
  return all;
}

} // namespace lance::config
