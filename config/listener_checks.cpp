#include "config/listener_checks.hpp"

#include <algorithm>
#include <utility>

#include "config/peers.hpp"

namespace lance::config {

namespace {

constexpr std::size_t advertised_bytes_max = 255; // Nodes send the length in one byte.

bool is_any_interface(std::string_view address) {
  return address.starts_with("0.0.0.0:") || address.starts_with("[::]:");
}

bool have_same_port(std::string_view one, std::string_view other) {
  return !one.empty() && !one.ends_with(":0") &&
         one.substr(one.rfind(':') + 1) == other.substr(other.rfind(':') + 1);
}

bool addresses_collide(std::string_view one, std::string_view other) {
  return have_same_port(one, other) && one.starts_with('[') == other.starts_with('[') &&
         (one == other || is_any_interface(one) || is_any_interface(other));
}

class listener_check {
 public:
  listener_check(loaded& about, const listener_section& listener)
      : about_(about), values_(about.values), listener_(listener),
        table_("listener." + listener.name) {}

  void run() {
    check_name();
    check_addresses();
    // A forgotten line must not open a port without the security that the node has elsewhere.
    if (is_given("") && !is_given(".protocol") && listener_.name != name_of(listener_.protocol) &&
        (values_.auth.enabled || !values_.tls.cert.empty()))
      return reject(".protocol", "is missing on a node with TLS or authentication: write "
                                 "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
    check_sasl();
    check_tls();
  }

 private:
  [[nodiscard]] bool is_given(const char* key) const {
    return about_.listener_origins.contains(table_ + key);
  }
  void reject(const char* key, const std::string& why) {
    about_.errors.push_back(about_.placed(table_ + key) + ' ' + why);
  }
  void reject_unused(const char* key, bool is_set, const char* protocols) {
    if (is_set)
      reject(key, "has no effect with the protocol " + std::string{name_of(listener_.protocol)} +
                      ": remove it, or use " + protocols);
  }

  void check_name() {
    const auto& name = listener_.name;
    if (name.empty() || name.size() > listener_name_bytes_max ||
        name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") != std::string::npos)
      reject("", "needs a name of 1 to 64 letters, digits, _ or -");
    if (name == default_listener_name && !values_.network.bind.empty())
      reject("", "has the name of the listener of network.bind: rename it, or remove network.bind");
  }

  void check_addresses() {
    if (listener_.bind.empty() && !is_given(".bind"))
      reject(".bind", "is missing: name the address to listen on, such as \"0.0.0.0:9092\"");
    const auto& advertised = listener_.advertised;
    if (is_any_interface(advertised) || advertised.ends_with(":0"))
      reject(".advertised",
             "must be a host and a port that clients can connect to, such as localhost:9092");
    if (advertised.size() > advertised_bytes_max)
      reject(".advertised", "must have at most 255 characters");
  }

  void check_sasl() {
    const auto& mechanisms = listener_.mechanisms;
    const bool has_users = !listener_.jaas_file.empty() || !listener_.users.empty();
    if (!listener_.has_sasl()) {
      reject_unused(".mechanisms", !mechanisms.empty(), "SASL_PLAINTEXT or SASL_SSL");
      reject_unused(".jaas_file", has_users, "SASL_PLAINTEXT or SASL_SSL");
      return;
    }
    if (!values_.auth.enabled)
      reject(".protocol", "asks clients for a login: set auth.enabled = true");
    const bool has_plain =
        mechanisms.empty() ? listener_.has_tls() : std::ranges::contains(mechanisms, "PLAIN");
    if (has_users && !has_plain)
      reject(".jaas_file", "has users of PLAIN, which this listener does not offer: add \"PLAIN\" "
                           "to its mechanisms");
  }

  void check_tls() {
    const auto& secrets = listener_.secrets;
    const bool needs_ca = listener_.certificates == client_auth::requested ||
                          listener_.certificates == client_auth::required;
    if (!listener_.has_tls()) {
      constexpr const char* protocols = "SSL or SASL_SSL";
      reject_unused(".client_auth", needs_ca, protocols);
      reject_unused(".cert", !listener_.cert.empty(), protocols);
      reject_unused(".key", !listener_.key.empty(), protocols);
      reject_unused(".ca", !listener_.ca.empty(), protocols);
      reject_unused(".key_password_file", !secrets.key_password_file.empty(), protocols);
      reject_unused(".ca_password_file", !secrets.ca_password_file.empty(), protocols);
      return;
    }
    if (listener_.cert.empty() && !listener_.key.empty())
      reject(".key", "is set without its certificate: set " + table_ + ".cert");
    else if (listener_.cert.empty() && values_.tls.cert.empty())
      reject(".protocol", "needs a certificate: set " + table_ + ".cert, or tls.cert and tls.key");
    if (!listener_.ca.empty() || !values_.tls.ca.empty())
      return;
    if (needs_ca ||
        (listener_.certificates == client_auth::inherited && values_.tls.require_client_cert))
      reject(".client_auth",
             "needs the CA certificates of the clients: set " + table_ + ".ca, or tls.ca");
    else if (!secrets.ca_password_file.empty())
      reject(".ca_password_file", "is set without a trust store: set " + table_ + ".ca");
  }

  loaded& about_;
  const config& values_;
  const listener_section& listener_;
  std::string table_;
};

void check_listener_ports(loaded& about) {
  const auto& values = about.values;
  const auto plan = plan_peers(values);
  std::vector<std::pair<std::string, std::string>> taken{
      {"network.bind", values.network.bind},
      {"kafka.bind", values.kafka.bind},
      {"http.bind", values.http.bind},
      {"metrics.bind", values.metrics.bind},
      {"network.peer_bind", plan.peers.empty() ? "" : plan.bind}};
  for (const auto& each : values.listeners) {
    for (const auto& [key, address] : taken)
      if (addresses_collide(each.bind, address))
        about.errors.push_back(about.placed(each.bind_key()) + " has the same port as " + key +
                               ": give one of them another port");
    taken.emplace_back(each.bind_key(), each.bind);
    const auto is_this_port = [&](const peer_address& peer) {
      return have_same_port(peer.address, each.bind) && !have_same_port(peer.address, plan.bind);
    };
    if (!plan.peers.empty() && std::ranges::all_of(plan.peers, is_this_port))
      about.errors.push_back(about.placed("replication.peers") + " names the port of " +
                             each.bind_key() + ": name the port of network.peer_bind");
  }
}

} // namespace

void check_listeners(loaded& about) {
  const auto& values = about.values;
  for (const auto& each : values.listeners)
    listener_check{about, each}.run();
  check_listener_ports(about);
  if (listeners_of(values).size() > listeners_max)
    about.errors.push_back(about.placed("listener." + values.listeners.back().name) +
                           " is too many: a node has at most 16 listeners, with those of "
                           "network.bind and kafka.bind");
  if (!values.network.bind.empty())
    return;
  if (values.listeners.empty())
    about.errors.push_back(about.placed("network.bind") +
                           " takes an address as \"host:port\", unless there is a [listener.NAME]");
  else if (!values.network.advertised.empty())
    about.errors.push_back(about.placed("network.advertised") +
                           " belongs to network.bind, which is not set: set that too, or use "
                           "listener." +
                           values.listeners.front().name + ".advertised");
  if (values.tls.allow_plaintext && values.kafka.bind.empty())
    about.notices.push_back(about.placed("tls.allow_plaintext") +
                            " does not apply to [listener.NAME]: add a listener without TLS");
}

} // namespace lance::config
