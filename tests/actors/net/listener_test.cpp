#include "actors/net/listener.hpp"

#include <cerrno>
#include <chrono>
#include <thread>

#include <arpa/inet.h>
#include <catch2/catch.hpp>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

using namespace lance;
using namespace lance::actors;
using namespace std::chrono_literals;

namespace {

// A kernel that looks at SO_REUSEPORT in bind() only, as gVisor's does.
bool late_sharing_ignored = false;
// The flag simulates a kernel that was started with ipv6.disable=1.
thread_local bool ipv6_missing = false;

void close_all(const std::vector<listening_socket>& sockets) {
  for (const auto& each : sockets)
    ::close(each.descriptor);
}

int connect_to(const std::string& address) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  to.sin_port =
      htons(static_cast<std::uint16_t>(std::stoi(address.substr(address.rfind(':') + 1))));
  const int socket = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  CHECK(::connect(socket, reinterpret_cast<const sockaddr*>(&to), sizeof to) == 0);
  return socket;
}

} // namespace

// In front of the C library's.
extern "C" int setsockopt(int socket, int level, int name, const void* value,
                          socklen_t size) noexcept {
  sockaddr_in bound{};
  socklen_t length = sizeof bound;
  const bool late = late_sharing_ignored && level == SOL_SOCKET && name == SO_REUSEPORT &&
                    ::getsockname(socket, reinterpret_cast<sockaddr*>(&bound), &length) == 0 &&
                    bound.sin_port != 0;
  return late ? 0 : static_cast<int>(::syscall(SYS_setsockopt, socket, level, name, value, size));
}

// This function hides that of the C library, too.
extern "C" int socket(int family, int type, int protocol) noexcept {
  if (ipv6_missing && family == AF_INET6) {
    errno = EAFNOSUPPORT;
    return -1;
  }
  return static_cast<int>(::syscall(SYS_socket, family, type, protocol));
}

TEST_CASE("the wildcard address of IPv6 serves IPv4, also on a kernel without IPv6", "[listener]") {
  const bool missing = GENERATE(false, true);
  std::string explanation;
  ipv6_missing = missing;
  const auto sockets = listen_on("[::]:0", 2, explanation, 1s, address_families::all);
  ipv6_missing = false;
  REQUIRE(sockets);
  if (missing)
    CHECK(sockets->front().address.starts_with("0.0.0.0:"));
  ::close(connect_to(sockets->front().address));
  close_all(*sockets);
}

TEST_CASE("a port that somebody is just leaving is waited for, one that is kept is not for ever",
          "[listener]") {
  std::string explanation;
  const auto first = listen_on("127.0.0.1:0", explanation);
  REQUIRE(first);
  SECTION("left") {
    std::thread leaving{[descriptor = first->descriptor] {
      std::this_thread::sleep_for(std::chrono::milliseconds{200});
      ::close(descriptor);
    }};
    const auto second = listen_on(first->address, explanation);
    leaving.join();
    REQUIRE(second);
    CHECK(second->address == first->address);
    ::close(second->descriptor);
  }
  SECTION("kept") {
    const auto second = listen_on(first->address, explanation);
    REQUIRE_FALSE(second);
    CHECK(second.error() == error{errc::io_failed, EADDRINUSE});
    CHECK(explanation.find("is another broker running?") != std::string::npos);
    ::close(first->descriptor);
  }
}

TEST_CASE("an address that is none is refused with a sentence", "[listener]") {
  std::string explanation;
  for (const auto* text :
       {"here", "127.0.0.1:", "127.0.0.1:65536", "127.0.0.1:-1", "127.0.0.1:1x"}) {
    const auto found = listen_on(text, explanation);
    REQUIRE_FALSE(found);
    CHECK(found.error().code == errc::bad_config);
    CHECK(explanation.find("write host:port") != std::string::npos);
  }
}

TEST_CASE("lanes share a port, and nobody else does, however many lanes it has", "[listener]") {
  const std::string any = GENERATE(as<std::string>{}, "127.0.0.1:0", "[::1]:0");
  CAPTURE(any);
  std::string explanation;
  const auto ours = listen_on(any, 4, explanation);
  if (!ours && any.front() == '[' && ours.error().system == EADDRNOTAVAIL)
    return; // no IPv6 here
  REQUIRE(ours);
  REQUIRE(ours->size() == 4);
  for (const auto& each : *ours)
    CHECK(each.address == ours->front().address);
  for (const std::size_t lanes : {1, 4}) {
    const auto others = listen_on(ours->front().address, lanes, explanation, 10ms);
    REQUIRE_FALSE(others);
    CHECK(others.error() == error{errc::io_failed, EADDRINUSE});
  }
  close_all(*ours);
  const auto next = listen_on(ours->front().address, 4, explanation);
  REQUIRE(next); // the port is free again
  close_all(*next);
}

TEST_CASE("lanes share a port also where sockets cannot begin to share it later", "[listener]") {
  const bool ignored = GENERATE(false, true);
  CAPTURE(ignored);
  late_sharing_ignored = ignored;
  std::string explanation;
  const auto ours = listen_on("127.0.0.1:0", 4, explanation);
  REQUIRE(ours);
  CHECK(ours->size() == 4);
  const auto others = listen_on(ours->front().address, 4, explanation, 10ms);
  late_sharing_ignored = false;
  REQUIRE_FALSE(others);
  CHECK(others.error() == error{errc::io_failed, EADDRINUSE});
  close_all(*ours);
}

TEST_CASE("the kernel spreads connections over the lanes of a port", "[listener]") {
  std::string explanation;
  const auto ours = listen_on("127.0.0.1:0", 4, explanation);
  REQUIRE(ours);
  std::vector<int> clients;
  for (int i = 0; i < 128; ++i)
    clients.push_back(connect_to(ours->front().address));
  std::size_t accepted = 0;
  for (const auto& each : *ours) {
    ::fcntl(each.descriptor, F_SETFL, O_NONBLOCK);
    std::size_t here = 0;
    for (int one = 0; (one = ::accept(each.descriptor, nullptr, nullptr)) >= 0; ++here)
      ::close(one);
    CHECK(here > 0);
    accepted += here;
  }
  CHECK(accepted == clients.size());
  for (const int each : clients)
    ::close(each);
  close_all(*ours);
}

TEST_CASE("a name with addresses of both families is listened on at both", "[listener]") {
  std::string explanation;
  const auto found = listen_on("localhost:0", explanation);
  REQUIRE(found);
  CHECK(found->address.starts_with("127.0.0.1:"));
  CHECK(found->other_family == -1); // as long as it is not asked for
  ::close(found->descriptor);

  const auto both = listen_on("localhost:0", 2, explanation, 1s, address_families::all);
  REQUIRE(both);
  for (const auto& each : *both) {
    CHECK(each.address.starts_with("127.0.0.1:"));
    if (each.other_family < 0)
      continue; // a machine without IPv6
    sockaddr_in6 six{};
    sockaddr_in four{};
    socklen_t length = sizeof six;
    REQUIRE(::getsockname(each.other_family, reinterpret_cast<sockaddr*>(&six), &length) == 0);
    length = sizeof four;
    REQUIRE(::getsockname(each.descriptor, reinterpret_cast<sockaddr*>(&four), &length) == 0);
    CHECK(six.sin6_family == AF_INET6);
    CHECK(six.sin6_port == four.sin_port);
    ::close(each.other_family);
  }
  const auto any = listen_on(":0", 1, explanation, 1s, address_families::all);
  REQUIRE(any);
  CHECK(any->front().other_family == -1);
  close_all(*any);
  close_all(*both);
}

TEST_CASE("a name server that is away is no mistake in the configuration", "[listener]") {
  CHECK(lookup_fault(EAI_AGAIN) == errc::io_failed);
  CHECK(lookup_fault(EAI_FAIL) == errc::io_failed);
  CHECK(lookup_fault(EAI_SYSTEM) == errc::io_failed);
  CHECK(lookup_fault(EAI_NONAME) == errc::bad_config);
}
