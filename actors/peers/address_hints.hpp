// A restarted pod has a new IP address, and DNS caches give the old one for half a minute. The
// address from which its node calls is a hint where to dial it. NAT or a proxy makes a hint wrong,
// so failed dials alternate between the hint and the name. The greeting and the certificate are
// verified against the name in both cases.
//
// The class has one owner, and keeps at most one hint for each node.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "runtime/types.hpp"

namespace lance::actors {

class address_hints {
 public:
  static constexpr std::uint64_t lifetime_ns = 60 * s_in_ns;
  /// CoreDNS in Kubernetes, and the JVM, cache an answer this long by default.
  static constexpr std::uint64_t dns_cache_ns = 30 * s_in_ns;

  /// Notes that `node`, whose configured host and port are `address`, has called from `ip`.
  void heard(node_id node, const std::string& address, const std::string& ip, std::uint64_t now_ns);
  /// Returns the host and port to dial.
  [[nodiscard]] std::string address_of(node_id node, const std::string& address,
                                       std::uint64_t now_ns) const;
  /// Notes that the node did not answer at `dialled`.
  void failed(node_id node, const std::string& dialled);

  /// Notes that `node` is linked at `ip`. A new one misleads clients too, if the host of
  /// `client_address` is the name in `address`, with or without its domain.
  void linked(node_id node, const std::string& address, const std::string& client_address,
              const std::string& ip, std::uint64_t now_ns);
  /// Returns the time until which clients may be given the node's old IP address.
  [[nodiscard]] std::uint64_t stale_until_ns(node_id node) const;

 private:
  struct hint {
    std::string address;
    std::uint64_t expires_ns = 0;
    bool preferred = true;
  };
  struct last_link {
    std::string ip;
    std::uint64_t stale_until_ns = 0;
  };
  std::map<node_id, hint> hints_;
  std::map<node_id, last_link> links_;
};

} // namespace lance::actors
