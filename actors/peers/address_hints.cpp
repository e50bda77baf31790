#include "actors/peers/address_hints.hpp"

#include "actors/peers/peer_book.hpp"
#include "runtime/ip_address.hpp"

namespace lance::actors {

void address_hints::heard(node_id node, const std::string& address, const std::string& ip,
                          std::uint64_t now_ns) {
  const auto is_numeric = [](const std::string& host) {
    return runtime::address_matches(host, host);
  };
  const auto colon = address.rfind(':');
  if (colon == std::string::npos || is_numeric(host_of(address)) || !is_numeric(ip))
    return;
  const auto seen =
      (ip.find(':') == std::string::npos ? ip : '[' + ip + ']') + address.substr(colon);
  auto& known = hints_[node];
  if (known.address != seen)
    known = {seen};
  known.expires_ns = now_ns + lifetime_ns;
}

std::string address_hints::address_of(node_id node, const std::string& address,
                                      std::uint64_t now_ns) const {
  const auto found = hints_.find(node);
  const bool hinted =
      found != hints_.end() && found->second.preferred && now_ns < found->second.expires_ns;
  return hinted ? found->second.address : address;
}

void address_hints::failed(node_id node, const std::string& dialled) {
  if (const auto found = hints_.find(node); found != hints_.end())
    found->second.preferred = dialled != found->second.address;
}

void address_hints::linked(node_id node, const std::string& address,
                           const std::string& client_address, const std::string& ip,
                           std::uint64_t now_ns) {
  auto& last = links_[node];
  if (!last.ip.empty() && last.ip != ip &&
      (host_of(client_address) + '.').starts_with(host_of(address) + '.'))
    last.stale_until_ns = now_ns + dns_cache_ns;
  last.ip = ip;
}

std::uint64_t address_hints::stale_until_ns(node_id node) const {
  const auto found = links_.find(node);
  return found == links_.end() ? 0 : found->second.stale_until_ns;
}

} // namespace lance::actors
