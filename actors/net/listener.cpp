#include "actors/net/listener.hpp"

#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstring>
#include <memory>
#include <thread>

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

namespace lance::actors {

namespace {

std::string bound_address(int descriptor) {
  sockaddr_storage address{};
  socklen_t length = sizeof address;
  char host[NI_MAXHOST] = "";
  char port[NI_MAXSERV] = "";
  if (::getsockname(descriptor, reinterpret_cast<sockaddr*>(&address), &length) != 0 ||
      ::getnameinfo(reinterpret_cast<sockaddr*>(&address), length, host, sizeof host, port,
                    sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) != 0)
    return {};
  const std::string name{host};
  return (name.find(':') != std::string::npos ? "[" + name + "]" : name) + ":" + port;
}

constexpr std::chrono::milliseconds look_again{20};

// Who may have the port: with SO_REUSEPORT on both sides two brokers could share it, and each would
// get some of the other's clients.
enum class port_use : std::uint8_t {
  alone,   ///< nobody else may listen there
  further, ///< one more beside the first of our own
};

result<int> listen_there(const addrinfo& where, port_use use, bool beside_ipv4) {
  const int descriptor =
      ::socket(where.ai_family, where.ai_socktype | SOCK_CLOEXEC, where.ai_protocol);
  if (descriptor < 0)
    return fail(errc::io_failed, errno);
  const int on = 1;
  ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (where.ai_family == AF_INET6) { // [::] serves IPv4 too, whatever net.ipv6.bindv6only says.
    const int only_ipv6 = beside_ipv4 ? 1 : 0;
    ::setsockopt(descriptor, IPPROTO_IPV6, IPV6_V6ONLY, &only_ipv6, sizeof only_ipv6);
  }
  if (use == port_use::further)
    ::setsockopt(descriptor, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (::bind(descriptor, where.ai_addr, where.ai_addrlen) == 0 &&
      ::listen(descriptor, listen_backlog) == 0)
    return descriptor;
  const int error = errno;
  ::close(descriptor);
  return fail(errc::io_failed, error);
}

using found_addresses = std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)>;

result<found_addresses> look_up(const std::string& address, std::string& explanation) {
  const auto colon = address.rfind(':');
  const auto port = colon == std::string::npos ? std::string{} : address.substr(colon + 1);
  std::uint16_t number = 0;
  const auto* end = port.data() + port.size();
  if (const auto [at, fault] = std::from_chars(port.data(), end, number);
      fault != std::errc{} || at != end) {
    explanation = "'" + address + "' is not an address: write host:port";
    return fail(errc::bad_config);
  }
  auto host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* raw = nullptr;
  if (const int error =
          ::getaddrinfo(host.empty() ? nullptr : host.c_str(), port.c_str(), &hints, &raw);
      error != 0) {
    explanation = "'" + address + "' cannot be resolved: " + ::gai_strerror(error);
    return fail(lookup_fault(error));
  }
  return found_addresses{raw, &::freeaddrinfo};
}

// [::] means all addresses of the machine. On a kernel without IPv6 those are the ones of IPv4.
std::string as_far_as_supported(const std::string& address) {
  constexpr std::string_view everywhere = "[::]:";
  if (!address.starts_with(everywhere))
    return address;
  const int probe = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (probe >= 0)
    ::close(probe);
  else if (errno == EAFNOSUPPORT)
    return "0.0.0.0:" + address.substr(everywhere.size());
  return address;
}

// The first address of a family, or null.
const addrinfo* first_of(const addrinfo& all, int family) noexcept {
  for (const auto* each = &all; each != nullptr; each = each->ai_next)
    if (each->ai_family == family)
      return each;
  return nullptr;
}

// An address with its port.
struct socket_place {
  sockaddr_storage bytes{};
  addrinfo info{};

  socket_place(const addrinfo& like, std::uint16_t port_as_sent) : info(like) {
    std::memcpy(&bytes, like.ai_addr, like.ai_addrlen);
    info.ai_addr = reinterpret_cast<sockaddr*>(&bytes);
    if (like.ai_family == AF_INET6)
      reinterpret_cast<sockaddr_in6&>(bytes).sin6_port = port_as_sent;
    else
      reinterpret_cast<sockaddr_in&>(bytes).sin_port = port_as_sent;
  }
  socket_place(const socket_place&) = delete;
  socket_place& operator=(const socket_place&) = delete;
};

std::uint16_t port_of(int descriptor) noexcept { // as it is sent
  sockaddr_storage bound{};
  socklen_t length = sizeof bound;
  ::getsockname(descriptor, reinterpret_cast<sockaddr*>(&bound), &length);
  return bound.ss_family == AF_INET6 ? reinterpret_cast<sockaddr_in6&>(bound).sin6_port
                                     : reinterpret_cast<sockaddr_in&>(bound).sin_port;
}

void close_all(const std::vector<int>& descriptors) noexcept {
  for (const int each : descriptors)
    ::close(each);
}

// Shares the port of the socket among `count` in all. False: no other process may use the port.
result<bool> share_port(const addrinfo& where, std::size_t count, bool beside_ipv4,
                        std::vector<int>& sockets) {
  while (sockets.size() < count) {
    const auto further = listen_there(where, port_use::further, beside_ipv4);
    if (!further && further.error().system == EADDRINUSE)
      return false;
    if (!further)
      return tl::unexpected{further.error()};
    sockets.push_back(*further);
  }
  return true;
}

// `count` sockets on one port. The first one listens before it shares: so the kernel refuses it
// where another process listens, even one that would share the port. Linux looks at SO_REUSEPORT
// when the next socket binds (inet_bind_conflict), so it may be set late. Others hold by socket(7),
// which wants it before bind(); gVisor is one. There the first one proves that the port is free,
// and makes room for sockets that share it from the start.
result<std::vector<int>> listen_together(const addrinfo& where, std::size_t count,
                                         bool beside_ipv4 = false) {
  const auto first = listen_there(where, port_use::alone, beside_ipv4);
  if (!first)
    return tl::unexpected{first.error()};
  std::vector<int> sockets{*first};
  if (count < 2)
    return sockets;
  const int on = 1;
  ::setsockopt(*first, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  const socket_place same{where, port_of(*first)};
  auto shared = share_port(same.info, count, beside_ipv4, sockets);
  if (shared && !*shared) {
    close_all(sockets);
    sockets.clear();
    shared = share_port(same.info, count, beside_ipv4, sockets);
  }
  if (shared && *shared)
    return sockets;
  close_all(sockets);
  return shared ? fail(errc::io_failed, EADDRINUSE)
                : result<std::vector<int>>{tl::unexpected{shared.error()}};
}

// IPv4 first, since its address is the one that is shown; then the same port of the other family. A
// machine without IPv6 has names for it all the same.
result<std::vector<listening_socket>> listen_at(const addrinfo& found, std::size_t count,
                                                address_families wanted) {
  const auto* four = first_of(found, AF_INET);
  const auto* six = first_of(found, AF_INET6);
  const auto sockets = listen_together(four != nullptr ? *four : found, count);
  if (!sockets)
    return tl::unexpected{sockets.error()};
  std::vector<listening_socket> all;
  for (const int each : *sockets)
    all.push_back({each, bound_address(sockets->front()), -1});
  if (wanted == address_families::one || four == nullptr || six == nullptr)
    return all;
  const socket_place same{*six, port_of(sockets->front())};
  const auto others = listen_together(same.info, count, true);
  if (!others && others.error().system == EADDRINUSE) {
    close_all(*sockets);
    return tl::unexpected{others.error()};
  }
  for (std::size_t i = 0; others && i < all.size(); ++i)
    all[i].other_family = (*others)[i];
  return all;
}

} // namespace

errc lookup_fault(int code) noexcept {
  return code == EAI_NONAME || code == EAI_SERVICE ? errc::bad_config : errc::io_failed;
}

result<listening_socket> listen_on(const std::string& address, std::string& explanation) {
  auto one = listen_on(address, 1, explanation);
  if (!one)
    return tl::unexpected{one.error()};
  return std::move(one->front());
}

result<std::vector<listening_socket>> listen_on(const std::string& address, std::size_t count,
                                                std::string& explanation,
                                                std::chrono::milliseconds patience,
                                                address_families wanted) {
  const auto found = look_up(as_far_as_supported(address), explanation);
  if (!found)
    return tl::unexpected{found.error()};
  if (address.starts_with(':')) // all of this machine's, which is 0.0.0.0 as it always was
    wanted = address_families::one;
  const auto until = std::chrono::steady_clock::now() + patience;
  auto sockets = listen_at(**found, count, wanted);
  while (!sockets && sockets.error().system == EADDRINUSE &&
         std::chrono::steady_clock::now() < until) {
    std::this_thread::sleep_for(look_again);
    sockets = listen_at(**found, count, wanted);
  }
  if (sockets)
    return sockets;
  const int error = sockets.error().system;
  explanation =
      "cannot listen on " + address + ": " + std::strerror(error) +
      (error == EADDRINUSE ? " (is another broker running? port 0 takes a free one)" : "");
  return fail(errc::io_failed, error);
}

} // namespace lance::actors
