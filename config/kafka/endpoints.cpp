// Translates listeners, advertised.listeners and listener.security.protocol.map.
#include <algorithm>

#include "config/kafka/steps.hpp"
#include "runtime/comma_list.hpp"

namespace lance::config::kafka {

namespace {

struct endpoint {
  std::string name;
  std::string host; ///< Empty for all interfaces.
  std::string port;
};

std::optional<endpoint> parse_endpoint(const std::string& text) {
  const auto scheme = text.find("://");
  const auto colon = text.rfind(':');
  if (scheme == std::string::npos || scheme == 0 || colon == scheme)
    return std::nullopt;
  const auto port = whole_number(text.substr(colon + 1)).value_or(-1);
  auto host = text.substr(scheme + 3, colon - scheme - 3);
  if (host.starts_with('[') && host.ends_with(']'))
    host = host.substr(1, host.size() - 2);
  const auto name = upper_case(text.substr(0, scheme));
  if (port < 0 || port > 65535 ||
      lower_case(name + host).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-._:%") !=
          std::string::npos)
    return std::nullopt;
  return endpoint{name, contains_any(host, {":"}) ? '[' + host + ']' : host, std::to_string(port)};
}

std::vector<endpoint> take_endpoints(broker_settings& settings, const std::string& name) {
  std::vector<endpoint> all;
  const auto entries = runtime::comma_list(settings.take(name));
  if (entries.size() > listeners_max + 1) {
    settings.reject(name, "has too many entries: a node has at most 16 listeners for clients");
    return all;
  }
  for (const auto& each : entries) {
    const auto parsed = parse_endpoint(each);
    if (!parsed)
      settings.reject(name, "must be a list of NAME://HOST:PORT, without quotes or a comment");
    else if (std::ranges::contains(all, parsed->name, &endpoint::name))
      settings.reject(name, "has the listener " + parsed->name + " twice: rename one");
    else
      all.push_back(*parsed);
  }
  return all;
}

// Before version 3, Kafka also took the one listener as a host and a port.
void apply_host_and_port(broker_settings& settings) {
  const auto port = settings.has("port") ? settings.peek("port") : "9092";
  if (!settings.has("listeners")) {
    settings.take("port");
    settings.all["listeners"] = {"PLAINTEXT://" + settings.take("host.name") + ':' + port,
                                 settings.origin_of(settings.first_of({"port", "host.name"}))};
  }
  const auto name = settings.first_of({"advertised.host.name", "advertised.port"});
  if (settings.has("advertised.listeners") || !settings.has(name))
    return;
  settings.all["advertised.listeners"] = {
      "PLAINTEXT://" + settings.take("advertised.host.name") + ':' +
          (settings.has("advertised.port") ? settings.take("advertised.port") : port),
      settings.origin_of(name)};
}

security_protocol take_protocol(broker_settings& settings, const std::string& listener,
                                bool of_controller) {
  using enum security_protocol;
  const std::string name = "listener.security.protocol.map";
  auto map = upper_case(settings.take(name));
  std::erase_if(map, [](char each) { return each == ' ' || each == '\t'; });
  auto word = listener;
  for (const auto& each : runtime::comma_list(map))
    if (each.starts_with(listener + ':'))
      word = each.substr(listener.size() + 1);
  for (const auto each : {plaintext, ssl, sasl_plaintext, sasl_ssl})
    if (word == name_of(each))
      return each;
  // Kafka assumes PLAINTEXT for a controller only on a broker without any security.
  if (!of_controller || word != listener ||
      contains_any(map + upper_case(settings.peek("listeners")), {"SSL", "SASL"}))
    settings.reject(name, "needs an entry " + listener +
                              ":PROTOCOL, with PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL");
  return plaintext;
}

// An empty result leaves the address to the node.
std::string advertised_address(const endpoint& bound, const std::vector<endpoint>& advertised,
                               const std::string& host, bool in_cluster) {
  const auto found = std::ranges::find(advertised, bound.name, &endpoint::name);
  auto address = found == advertised.end() ? bound : *found;
  if (found == advertised.end() && is_one_of(address.host, {"0.0.0.0", "[::]"}))
    address.host.clear();
  if (address.host.empty() && !(in_cluster && address.port == bound.port))
    address.host = host;
  return address.host.empty() || address.port == "0" ? "" : address.host + ':' + address.port;
}

// Kafka has no such ports, so its listeners may have taken their defaults.
void yield_default_ports(translation& to, const loaded& own, const std::vector<endpoint>& bound) {
  for (const auto& each : bound)
    for (const auto& [path, address] : {std::pair{"http.bind", own.values.http.bind},
                                        std::pair{"metrics.bind", own.values.metrics.bind}})
      if (!is_set(own, path) && address.ends_with(':' + each.port)) {
        to.set(path, "", "listeners");
        to.settings.note("listeners", std::string{"has the default port of "} + path +
                                          ", which stays closed until you set that key");
      }
}

listener_section take_inter_broker_listener(translation& to) {
  const auto name =
      to.settings.first_of({"inter.broker.listener.name", "security.inter.broker.protocol"});
  const auto wanted = to.settings.has(name) ? upper_case(to.settings.take(name)) : "PLAINTEXT";
  const auto found = std::ranges::find(to.listeners, wanted, &listener_section::name);
  if (found != to.listeners.end())
    return *found;
  if (wanted != "PLAINTEXT")
    to.settings.reject(name, "must name one of the listeners for clients");
  return {};
}

} // namespace

node_listeners translate_listeners(translation& to, const loaded& own, const load_request& request,
                                   bool in_cluster) {
  auto& settings = to.settings;
  const bool has_address =
      settings.has(settings.first_of({"listeners", "advertised.listeners", "port", "host.name",
                                      "advertised.host.name", "advertised.port"}));
  const bool has_own_address = is_set(own, "network.bind") ||
                               std::ranges::any_of(own.values.listeners, [](const auto& each) {
                                 return !each.bind.empty();
                               });
  if (!has_address && has_own_address && !in_cluster)
    return {};
  // Without settings, Apache's image serves the clients on its host through a published port.
  const bool for_localhost =
      !has_address && request.kafka_file.empty() && !settings.of_bitnami &&
      !settings.has(settings.first_of({"zookeeper.connect", "allow.plaintext.listener"}));
  apply_host_and_port(settings);
  const auto earlier_errors = settings.errors.size();
  const auto bound = take_endpoints(settings, "listeners");
  const auto advertised = take_endpoints(settings, "advertised.listeners");
  if (settings.errors.size() > earlier_errors)
    return {};
  auto controllers = runtime::comma_list(upper_case(settings.take("controller.listener.names")));
  if (controllers.empty() && !std::ranges::contains(advertised, "CONTROLLER", &endpoint::name))
    controllers.emplace_back("CONTROLLER");

  node_listeners nodes;
  for (const auto& each : bound) {
    const bool of_controller = std::ranges::contains(controllers, each.name);
    if (of_controller && (!in_cluster || each.name != controllers.front()))
      continue;
    auto& listener = of_controller ? nodes.controller : to.listeners.emplace_back();
    listener = {.name = each.name,
                .bind = (each.host.empty() ? "0.0.0.0" : each.host) + ':' + each.port,
                .advertised = advertised_address(
                    each, advertised, for_localhost ? "localhost" : request.host, in_cluster),
                .protocol = take_protocol(settings, each.name, of_controller)};
    const auto table = "listener." + each.name;
    to.listener_origins[table + ".bind"] = settings.origin_of("listeners");
    to.listener_origins[table + ".advertised"] = settings.origin_of("advertised.listeners");
    to.listener_origins[table + ".protocol"] =
        settings.origin_of(settings.first_of({"listener.security.protocol.map", "listeners"}));
  }
  for (const auto& each : advertised)
    if (!std::ranges::contains(bound, each.name, &endpoint::name))
      settings.reject("advertised.listeners", "has " + each.name + ": add it to listeners");
  if (to.listeners.empty())
    settings.reject("listeners", "has no listener for clients: add one");
  if (in_cluster && nodes.controller.name.empty())
    settings.reject("controller.listener.names",
                    "must name the one of the listeners on which the nodes talk to each other");
  else if (in_cluster)
    to.set("network.peer_bind", nodes.controller.bind, "listeners");
  yield_default_ports(to, own, bound);
  nodes.inter_broker = take_inter_broker_listener(to);
  return nodes;
}

} // namespace lance::config::kafka
