#include "actors/console/provenance.hpp"

#include <algorithm>

#include "actors/ops/http_origin.hpp"
#include "runtime/comma_list.hpp"
#include "runtime/ip_address.hpp"

namespace lance::actors::console {

namespace {

bool is_loopback_address(std::string_view address) noexcept {
  return runtime::address_matches("127.0.0.0/8", address) ||
         runtime::address_matches("::1", address);
}

/// Each proxy appends to such a field, so the first value describes the browser's request.
std::string first_forwarded(const http_message& asked, std::string_view name) {
  const auto values = runtime::comma_list(asked.field(name));
  return values.empty() ? std::string{} : http_lower_case(values.front());
}

// Many proxies forward the host without its port. The browser's own verdict covers the port then.
bool only_lacks_port(const http_message& asked, std::string_view host) {
  const auto scheme = asked.origin.find("://");
  return asked.fetch_site == "same-origin" && scheme != std::string::npos &&
         host_in(std::string_view{asked.origin}.substr(scheme + 3)) == host;
}

// The HTTP port verifies certificates with tls.ca, which may be meant only for the nodes.
bool has_users_of_common_ca(const config::config& values) {
  return std::ranges::any_of(config::listeners_of(values), [&](const auto& each) {
    return !each.shorthand.empty() ||
           (each.protocol == config::security_protocol::ssl && each.ca == values.tls.ca &&
            each.secrets.ca_pem == values.tls.secrets.ca_pem);
  });
}

} // namespace

provenance_rules::provenance_rules(const config::config& values, std::string machine_name)
    : proxies_(runtime::comma_list(values.console.trusted_proxies)),
      hosts_(runtime::comma_list(http_lower_case(values.console.hosts))),
      machine_name_(std::move(machine_name)),
      certificates_are_users_(has_users_of_common_ca(values)) {
  for (const auto* own : {&values.network.advertised, &values.network.bind, &values.http.bind})
    hosts_.push_back(http_lower_case(host_in(*own)));
  for (const auto& each : values.listeners)
    for (const auto* own : {&each.advertised, &each.bind})
      hosts_.push_back(http_lower_case(host_in(*own)));
  for (const std::string_view peer : values.replication.peers)
    hosts_.push_back(http_lower_case(host_in(peer.substr(peer.find('@') + 1))));
  for (auto& each : hosts_)
    if (each.ends_with('.'))
      each.pop_back();
}

bool provenance_rules::trusts(std::string_view address) const {
  return std::ranges::any_of(
      proxies_, [&](const auto& each) { return runtime::address_matches(each, address); });
}

bool provenance_rules::knows(std::string_view authority) const {
  if (!to_foreign_host(authority, machine_name_))
    return true;
  auto host = http_lower_case(host_in(authority));
  if (host.ends_with('.'))
    host.pop_back();
  return std::ranges::any_of(hosts_, [&](std::string_view each) {
    return each.starts_with("*.") ? host.ends_with(each.substr(1)) : host == each;
  });
}

// A client can put any addresses at the front of X-Forwarded-For, so the list is read from its end,
// and only as long as a trusted proxy has written it.
void provenance_rules::follow_proxies(const http_message& asked, provenance& from) const {
  auto hops = runtime::comma_list(asked.field("X-Forwarded-For"));
  const auto real_address = asked.field("X-Real-IP");
  from.local = from.local && !hops.empty() && asked.field("Forwarded").empty() &&
               (real_address.empty() || is_loopback_address(real_address));
  for (; !hops.empty() && trusts(from.address); hops.pop_back()) {
    const auto hop = host_in(hops.back());
    if (!runtime::address_matches(hop, hop))
      break;
    from.address = hop.substr(0, hop.find('%'));
    from.local = from.local && is_loopback_address(hop);
  }
  from.local = from.local && hops.empty();
  if (const auto scheme = first_forwarded(asked, "X-Forwarded-Proto"); !scheme.empty())
    from.encrypted = scheme == "https";
}

provenance provenance_rules::judge(const http_message& asked, const http_peer& peer) const {
  provenance from{.address = peer.address,
                  .proxied = asked.shows_proxy() || asked.version_1_0, // No browser sends 1.0.
                  .encrypted = peer.encrypted,
                  .local = peer.on_this_machine};
  auto host = asked.host;
  if (!from.proxied) {
    if (certificates_are_users_) {
      from.certificate_names = peer.certificate_names;
      from.certificate_subject = peer.certificate_subject;
      from.has_empty_subject = peer.has_empty_subject;
    }
  } else if (trusts(peer.address)) {
    follow_proxies(asked, from);
    if (auto forwarded = first_forwarded(asked, "X-Forwarded-Host"); !forwarded.empty())
      host = std::move(forwarded);
  } else {
    from.local = false;
  }
  // A page can set X-Forwarded-Host but not Host, so both names have to be known.
  for (const auto& name : {asked.host, host})
    if (!knows(name)) {
      from.unknown_host = host_in(name);
      from.local = false;
    }
  from.foreign_page =
      from_foreign_page({.host = host, .origin = asked.origin, .fetch_site = asked.fetch_site}) &&
      !(from.proxied && only_lacks_port(asked, host));
  return from;
}

} // namespace lance::actors::console
