#include "actors/tees/tee_reach.hpp"

#include <algorithm>
#include <charconv>
#include <memory>
#include <utility>

#include <arpa/inet.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

namespace lance::actors {

namespace {

constexpr wide_address mapped_prefix{0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

struct closed_range {
  wide_address address;
  unsigned bits;
};

constexpr closed_range closed_v4(std::uint8_t a, std::uint8_t b, std::uint8_t c, unsigned bits) {
  auto address = mapped_prefix;
  address[12] = a;
  address[13] = b;
  address[14] = c;
  return {address, 96 + bits};
}

// Of the registries of special addresses (IANA; RFC 6890) those that lead into this machine, its
// links or a site, and those that are nobody's.
constexpr std::array closed_ranges{
    closed_v4(0, 0, 0, 8),          // this network
    closed_v4(10, 0, 0, 8),         // private
    closed_v4(100, 64, 0, 10),      // shared by a provider's customers; used in clusters
    closed_v4(127, 0, 0, 8),        // loopback
    closed_v4(169, 254, 0, 16),     // link-local: metadata services of clouds
    closed_v4(172, 16, 0, 12),      // private
    closed_v4(192, 0, 0, 24),       // protocols
    closed_v4(192, 168, 0, 16),     // private
    closed_v4(198, 18, 0, 15),      // benchmarks
    closed_v4(224, 0, 0, 4),        // multicast
    closed_v4(240, 0, 0, 4),        // reserved, broadcast
    closed_range{{}, 127},          // ::, ::1
    closed_range{{0x01}, 64},       // discarded
    closed_range{{0xfc}, 7},        // private
    closed_range{{0xfe, 0x80}, 10}, // link-local
    closed_range{{0xfe, 0xc0}, 10}, // site-local
    closed_range{{0xff}, 8},        // multicast
    closed_range{{0x20, 0x01, 0x00, 0x00}, 32},             // Teredo: an address within
    closed_range{{0x00, 0x64, 0xff, 0x9b, 0x00, 0x01}, 48}, // a site's own NAT64
};

bool lies_in(const wide_address& address, const wide_address& network, unsigned bits) noexcept {
  const auto whole = bits / 8;
  if (!std::equal(address.begin(), address.begin() + whole, network.begin()))
    return false;
  const auto rest = bits % 8;
  return rest == 0 || ((address[whole] ^ network[whole]) >> (8 - rest)) == 0;
}

wide_address as_mapped(const std::uint8_t* four) noexcept {
  auto address = mapped_prefix;
  std::copy_n(four, 4, address.begin() + 12);
  return address;
}

// The IPv4 address that an IPv6 one leads to.
wide_address without_wrapping(const wide_address& address) noexcept {
  constexpr wide_address nat64{0x00, 0x64, 0xff, 0x9b};
  constexpr wide_address six_to_four{0x20, 0x02};
  if (lies_in(address, nat64, 96))
    return as_mapped(address.data() + 12);
  if (lies_in(address, six_to_four, 16))
    return as_mapped(address.data() + 2);
  if (lies_in(address, wide_address{}, 96) && !lies_in(address, wide_address{}, 127))
    return as_mapped(address.data() + 12);
  return address;
}

std::string host_name(std::string_view text) {
  std::string name{text};
  std::ranges::transform(name, name.begin(), [](char c) {
    return c >= 'A' && c <= 'Z' ? static_cast<char>(c + ('a' - 'A')) : c;
  });
  if (name.ends_with('.'))
    name.pop_back();
  return name;
}

std::vector<std::string_view> listed_words(std::string_view list) {
  constexpr std::string_view between = ", \t\r\n";
  std::vector<std::string_view> words;
  for (auto at = list.find_first_not_of(between); at != std::string_view::npos;
       at = list.find_first_not_of(between, at)) {
    const auto end = std::min(list.find_first_of(between, at), list.size());
    words.push_back(list.substr(at, end - at));
    at = end;
  }
  return words;
}

bool is_host_name(std::string_view text) noexcept {
  return !text.empty() && std::ranges::all_of(text, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || c == '-' || c == '_' || c == '.';
  });
}

std::string numeric_text(const addrinfo& address) {
  char host[NI_MAXHOST] = "";
  ::getnameinfo(address.ai_addr, address.ai_addrlen, host, sizeof host, nullptr, 0, NI_NUMERICHOST);
  return host;
}

} // namespace

std::optional<wide_address> read_address(std::string_view text) {
  const std::string host{text.substr(0, text.find('%'))}; // a link's zone says nothing here
  in_addr four{};
  if (::inet_pton(AF_INET, host.c_str(), &four) == 1)
    return as_mapped(reinterpret_cast<const std::uint8_t*>(&four.s_addr));
  wide_address address{};
  if (::inet_pton(AF_INET6, host.c_str(), address.data()) == 1)
    return without_wrapping(address);
  return std::nullopt;
}

bool is_public(const wide_address& address) noexcept {
  return std::ranges::none_of(closed_ranges, [&](const closed_range& each) {
    return lies_in(address, each.address, each.bits);
  });
}

std::optional<tee_reach> tee_reach::parse(std::string_view list, std::string& wrong,
                                          std::string_view section) {
  tee_reach made;
  made.section_ = section;
  for (const auto word : listed_words(list)) {
    const auto slash = word.find('/');
    auto host = word.substr(0, slash);
    if (host.starts_with('[') && host.ends_with(']'))
      host = host.substr(1, host.size() - 2);
    const auto address = read_address(host);
    const auto name = host_name(host);
    unsigned bits = 128;
    bool good = address || (slash == std::string_view::npos && is_host_name(name));
    if (address && slash != std::string_view::npos) {
      const bool v4 = host.find(':') == std::string_view::npos;
      const auto* end = word.data() + word.size();
      const auto [at, fault] = std::from_chars(word.data() + slash + 1, end, bits);
      good = fault == std::errc{} && at == end && bits <= (v4 ? 32U : 128U);
      bits += v4 ? 96 : 0;
    }
    if (!good) {
      wrong =
          made.section_ + ".targets: '" + std::string{word} +
          "' is not a host, address or network: write collector.example, 10.0.0.5 or 10.0.0.0/8";
      return std::nullopt;
    }
    if (address)
      made.networks_.push_back({*address, bits});
    else
      made.names_.push_back(name);
  }
  return made;
}

bool tee_reach::allows(std::string_view host, const wide_address& address) const noexcept {
  if (!listed())
    return is_public(address);
  return std::ranges::find(names_, host_name(host)) != names_.end() ||
         std::ranges::any_of(networks_, [&](const network& each) {
           return lies_in(address, each.address, each.bits);
         });
}

bool tee_reach::may_allow(std::string_view host) const noexcept {
  if (const auto address = read_address(host))
    return allows(host, *address);
  const auto name = host_name(host);
  if (std::ranges::find(names_, name) != names_.end())
    return true;
  if (name == "localhost" || name.ends_with(".localhost"))
    return allows(host, *read_address("127.0.0.1"));
  return names_.empty() || !networks_.empty();
}

client::dialer judged_dialer(tee_reach reach, client::dialer through) {
  return [reach = std::move(reach), through = std::move(through)](
             const client::endpoint& where,
             client::deadline until) -> client::outcome<std::unique_ptr<client::transport>> {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* raw = nullptr;
    if (const auto fault = ::getaddrinfo(where.host.c_str(), nullptr, &hints, &raw); fault != 0)
      return client::refuse(errc::io_failed,
                            std::string{"cannot resolve the host name: "} + ::gai_strerror(fault),
                            client::to_text(where));
    const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> found{raw, &::freeaddrinfo};
    std::vector<std::string> allowed;
    for (const auto* each = raw; each != nullptr; each = each->ai_next) {
      auto text = numeric_text(*each);
      if (const auto address = read_address(text); address && reach.allows(where.host, *address))
        allowed.push_back(std::move(text));
    }
    auto last = client::outcome<std::unique_ptr<client::transport>>{
        client::refuse(errc::not_authorized,
                       reach.section() + "s of this node may not send to this address: add it to " +
                           reach.section() + ".targets",
                       client::to_text(where))};
    for (const auto& text : allowed) {
      // An address that does not answer leaves time for the next one.
      last = through({text, where.port}, &text == &allowed.back() ? until : until.half());
      if (last || until.passed())
        break;
    }
    return last;
  };
}

} // namespace lance::actors
