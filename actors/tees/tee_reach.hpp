// Where tees may send to. Whoever administers a topic names its tees' targets, and the node
// connects to them in its own name: so it could be made to speak to what only it can reach. The
// operator names the hosts (`tee.targets`); where he names none, public addresses are open, and
// loopback, link-local and private ones are not.
//
// A judgement is made on the address that is connected to, at each connection: a name may point
// elsewhere by then. Pure but for judged_dialer(); any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/net/connector.hpp"

namespace lance::actors {

/// An IPv6 address; an IPv4 one as ::ffff:a.b.c.d.
using wide_address = std::array<std::uint8_t, 16>;

/// Nothing where it is none. IPv6 without brackets; IPv4 addresses that travel within IPv6 ones
/// (mapped, compatible, NAT64, 6to4) come out as themselves.
[[nodiscard]] std::optional<wide_address> read_address(std::string_view text);

/// Reached from anywhere, and not a place within this machine or its networks.
[[nodiscard]] bool is_public(const wide_address& address) noexcept;

class tee_reach {
 public:
  /// `list`: hosts, addresses and networks (10.0.0.0/8), separated by commas; empty: what is
  /// public. Nothing, and a sentence in `wrong`, where it cannot be read.
  /// Errors name the keys of `section`, which is `tee` or `mirror`.
  [[nodiscard]] static std::optional<tee_reach> parse(std::string_view list, std::string& wrong,
                                                      std::string_view section = "tee");

  [[nodiscard]] const std::string& section() const noexcept { return section_; }

  /// The operator named some.
  [[nodiscard]] bool listed() const noexcept { return !names_.empty() || !networks_.empty(); }
  /// Whether a tee to `host` (as its target names it) may connect to this address.
  [[nodiscard]] bool allows(std::string_view host, const wide_address& address) const noexcept;
  /// What can be said before anything is looked up: false for an address, or `localhost`, that is
  /// not allowed, and for a name that cannot be where only names were listed.
  [[nodiscard]] bool may_allow(std::string_view host) const noexcept;

 private:
  struct network {
    wide_address address{};
    unsigned bits = 128;
  };
  std::string section_ = "tee";
  std::vector<std::string> names_;
  std::vector<network> networks_;
};

/// Connections of `through` to the addresses that are allowed, and to no others.
[[nodiscard]] client::dialer judged_dialer(tee_reach reach, client::dialer through);

} // namespace lance::actors
