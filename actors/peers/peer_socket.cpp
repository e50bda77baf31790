#include "actors/peers/peer_socket.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <system_error>
#include <utility>

#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "actors/peers/link_watch.hpp"
#include "runtime/check.hpp"

namespace lance::actors {

namespace {

using steady = std::chrono::steady_clock;

// Out of descriptors or memory: others may give some back meanwhile.
constexpr int accept_pause_ms = 100;

// The kernel waits at least so long for a greeted connection of the main pair, and of a shard.
constexpr std::uint64_t main_pair_stall_ns = 12 * s_in_ns;
constexpr std::uint64_t shard_pair_stall_ns = 30 * s_in_ns;

int left_ms(steady::time_point until) {
  const auto left = std::chrono::duration_cast<std::chrono::milliseconds>(until - steady::now());
  return left.count() > 0 ? static_cast<int>(left.count()) : 0;
}

// The errno of a connection that did not come about; 0 when it did.
int connect_within(int descriptor, const addrinfo& where, steady::time_point until) {
  if (::connect(descriptor, where.ai_addr, where.ai_addrlen) == 0)
    return 0;
  if (errno != EINPROGRESS)
    return errno;
  pollfd look{descriptor, POLLOUT, 0};
  int ready = 0;
  do
    ready = ::poll(&look, 1, left_ms(until));
  while (ready < 0 && errno == EINTR);
  if (ready == 0)
    return ETIMEDOUT;
  int error = 0;
  socklen_t size = sizeof error;
  ::getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size);
  return error;
}

std::pair<peer_socket_ptr, std::string> reach(const std::string& address) {
  const auto colon = address.rfind(':');
  if (colon == std::string::npos)
    return {nullptr, "invalid address: write host:port"};
  auto host = address.substr(0, colon);
  if (host.size() > 2 && host.front() == '[' && host.back() == ']')
    host = host.substr(1, host.size() - 2);
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* raw = nullptr;
  if (const int error =
          ::getaddrinfo(host.c_str(), address.substr(colon + 1).c_str(), &hints, &raw);
      error != 0)
    return {nullptr, std::string{"cannot resolve the host name: "} + ::gai_strerror(error)};
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> found{raw, &::freeaddrinfo};
  const auto until = steady::now() + std::chrono::milliseconds{dial_limit_ms};
  int last = ETIMEDOUT;
  int others = 0;
  for (const auto* each = raw; each != nullptr; each = each->ai_next)
    ++others;
  for (const auto* each = raw; each != nullptr; each = each->ai_next) {
    // A dead address leaves time for those behind it.
    const auto share = std::chrono::milliseconds{left_ms(until) / others--};
    const int descriptor =
        ::socket(each->ai_family, each->ai_socktype | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (descriptor < 0) {
      last = errno;
      continue;
    }
    auto socket = std::make_shared<peer_socket>(descriptor);
    last = connect_within(descriptor, *each, steady::now() + share);
    if (last == 0)
      return {std::move(socket), {}};
  }
  return {nullptr, std::strerror(last)};
}

} // namespace

peer_socket::peer_socket(int descriptor) noexcept : descriptor_(descriptor) {
  const auto set = [descriptor](int level, int option, int value) {
    ::setsockopt(descriptor, level, option, &value, sizeof value);
  };
  set(IPPROTO_TCP, TCP_NODELAY, 1);
  set(IPPROTO_TCP, TCP_USER_TIMEOUT, peer_stall_ms);
  set(SOL_SOCKET, SO_KEEPALIVE, 1);
  set(IPPROTO_TCP, TCP_KEEPIDLE, 2); // seconds: asked three times within peer_stall_ms
  set(IPPROTO_TCP, TCP_KEEPINTVL, 1);
  set(IPPROTO_TCP, TCP_KEEPCNT, 3);
  ::fcntl(descriptor, F_SETFL, ::fcntl(descriptor, F_GETFL) | O_NONBLOCK);
}

void outlast_link_timeout(int descriptor, std::uint64_t election_ns, bool of_shard) noexcept {
  const auto set = [descriptor](int option, int value) {
    ::setsockopt(descriptor, IPPROTO_TCP, option, &value, sizeof value);
  };
  const auto limit_ns =
      std::max(link_watch::max_timeout_ns(election_ns) + link_watch::base_timeout_ns(election_ns),
               of_shard ? shard_pair_stall_ns : main_pair_stall_ns);
  set(TCP_USER_TIMEOUT, static_cast<int>(limit_ns / ms_in_ns)); // It overrides TCP_KEEPCNT.
  if (of_shard) {
    set(TCP_KEEPIDLE, 10);
    set(TCP_KEEPINTVL, 2);
  }
}

bool has_unread(int descriptor) noexcept {
  int bytes = 0;
  return ::ioctl(descriptor, FIONREAD, &bytes) == 0 && bytes > 0;
}

peer_socket::~peer_socket() {
  if (const int mine = release(); mine >= 0)
    ::close(mine);
}

peer_socket_ptr duplicate_socket(int descriptor) {
  const int other = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  return other < 0 ? nullptr : std::make_shared<peer_socket>(other);
}

void cut(int descriptor) noexcept {
  ::shutdown(descriptor, SHUT_RDWR);
}

std::size_t send_now(int descriptor, std::span<const byte_view> pieces) noexcept {
  LANCE_CHECK(pieces.size() <= send_pieces_max, pieces.size());
  std::array<iovec, send_pieces_max> places;
  for (std::size_t i = 0; i < pieces.size(); ++i)
    places[i] = {const_cast<std::byte*>(pieces[i].data()), pieces[i].size()};
  msghdr message{};
  message.msg_iov = places.data();
  message.msg_iovlen = pieces.size();
  const auto taken = ::sendmsg(descriptor, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
  return taken > 0 ? static_cast<std::size_t>(taken) : 0;
}

std::size_t receive_now(int descriptor, byte_span into) noexcept {
  const auto got = ::recv(descriptor, into.data(), into.size(), MSG_DONTWAIT);
  return got > 0 ? static_cast<std::size_t>(got) : 0;
}

// -- accepting -------------------------------------------------------------------------------

peer_acceptor::peer_acceptor(int listener, taker take)
    : listener_(listener), end_(::eventfd(0, EFD_CLOEXEC)), take_(std::move(take)) {
  LANCE_CHECK(end_ >= 0, errno);
  ::fcntl(listener_, F_SETFL, ::fcntl(listener_, F_GETFL) | O_NONBLOCK);
}

peer_acceptor::~peer_acceptor() {
  if (thread_.joinable()) {
    const std::uint64_t one = 1;
    LANCE_CHECK(::write(end_, &one, sizeof one) == sizeof one, errno);
    thread_.join();
  }
  ::close(end_);
  ::close(listener_);
}

void peer_acceptor::begin() {
  if (!thread_.joinable())
    thread_ = std::thread{[this] { run(); }};
}

void peer_acceptor::run() {
  for (bool pause = false;;) {
    pollfd look[] = {{end_, POLLIN, 0}, {listener_, POLLIN, 0}};
    const bool many = unseen_.load(std::memory_order_relaxed) >= accepted_max;
    ::poll(look, pause || many ? 1 : 2, pause ? accept_pause_ms : many ? 1 : -1);
    if (look[0].revents != 0)
      return;
    if (many)
      continue;
    const int descriptor = ::accept4(listener_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (descriptor >= 0) {
      unseen_.fetch_add(1, std::memory_order_relaxed);
      take_(std::make_shared<peer_socket>(descriptor));
    }
    pause = descriptor < 0 && errno != EAGAIN && errno != EINTR && errno != ECONNABORTED;
  }
}

// -- dialling --------------------------------------------------------------------------------

void peer_dialler::shared::tell(std::uint64_t call, peer_socket_ptr socket, std::string failure) {
  const std::scoped_lock lock{guard};
  if (take)
    take(call, std::move(socket), std::move(failure));
}

peer_dialler::~peer_dialler() {
  const std::scoped_lock lock{shared_->guard};
  shared_->take = nullptr;
}

void peer_dialler::dial(std::uint64_t call, const std::string& address) {
  try {
    std::thread{[to = shared_, call, address] {
      auto [socket, failure] = reach(address);
      to->tell(call, std::move(socket), std::move(failure));
    }}.detach();
  } catch (const std::system_error& error) { // no thread to be had
    shared_->tell(call, nullptr, error.what());
  }
}

} // namespace lance::actors
