#include "actors/ops/http.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <condition_variable>
#include <csignal>
#include <deque>
#include <exception>
#include <functional>
#include <list>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/net/listener.hpp"
#include "actors/ops/http_origin.hpp"
#include "actors/ops/http_reader.hpp"
#include "runtime/check.hpp"
#include "runtime/clock.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

namespace {

/// Connections of a port at a time: load balancers keep a few each.
constexpr std::size_t http_connections_max = 256;
/// Answers that may take a while, at a time: a scrape, and a person with curl.
constexpr int slow_answers_max = 2;
/// A request is whole this long after the connection began or the previous one was answered, once
/// some of it is there.
constexpr std::uint64_t request_limit_ns = 3 * s_in_ns;
/// A connection that never asked anything; and one between two requests. Load balancers keep theirs
/// for up to ten minutes, and take one that ends under their request for a failed probe.
constexpr std::uint64_t first_request_limit_ns = 10 * s_in_ns;
constexpr std::uint64_t next_request_limit_ns = 630 * s_in_ns;
/// A client that takes nothing of its answer for so long is cut off.
constexpr std::uint64_t reply_limit_ns = 10 * s_in_ns;
/// After the last answer the client may read it in peace: closing over bytes that nobody read would
/// take it back.
constexpr std::uint64_t parting_limit_ns = 1 * s_in_ns;
/// Answers that wait for their readers. Beyond it no slow one is begun.
constexpr std::size_t unsent_bytes_max = 128 * MiB;
/// Out of descriptors: others may give some back meanwhile.
constexpr int accept_again_ms = 50;

// Deadlines of real sockets: no test needs another clock here.
std::uint64_t http_now_ns() noexcept {
  return runtime::real_clock{}.steady_ns();
}

const char* reason_of(int status) {
  switch (status) {
  case 200:
    return "OK";
  case 401:
    return "Unauthorized";
  case 403:
    return "Forbidden";
  case 404:
    return "Not Found";
  case 405:
    return "Method Not Allowed";
  case 408:
    return "Request Timeout";
  case 431:
    return "Request Header Fields Too Large";
  case 503:
    return "Service Unavailable";
  case 505:
    return "HTTP Version Not Supported";
  default:
    return status < 500 ? "Bad Request" : "Internal Server Error";
  }
}

std::string response_text(const http_answer& answer, bool keep, bool with_body) {
  std::string text = "HTTP/1.1 " + std::to_string(answer.status) + " " + reason_of(answer.status);
  text.append("\r\nContent-Type: ").append(answer.content_type);
  text.append("\r\nContent-Length: ").append(std::to_string(answer.body.size()));
  text.append("\r\nCache-Control: no-store\r\nConnection: ").append(keep ? "keep-alive" : "close");
  if (answer.status == 405)
    text.append("\r\nAllow: GET, HEAD");
  if (answer.status == 401)
    text.append("\r\nWWW-Authenticate: Bearer");
  text.append("\r\n\r\n");
  if (with_body)
    text.append(answer.body);
  return text;
}

using name_getter = int (*)(int, sockaddr*, socklen_t*);

std::string numeric_host(int socket, name_getter get) {
  sockaddr_storage address{};
  socklen_t length = sizeof address;
  char host[NI_MAXHOST] = "";
  auto* any = reinterpret_cast<sockaddr*>(&address);
  if (get(socket, any, &length) != 0 ||
      ::getnameinfo(any, length, host, sizeof host, nullptr, 0, NI_NUMERICHOST) != 0)
    return {};
  return host;
}

std::string host_name_here() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? std::string{name.data()}
                                                          : std::string{};
}

struct http_peer {
  std::string address;
  bool on_this_machine = false;
};

struct http_connection {
  enum class phase : std::uint8_t { reading, answering, sending, parting };

  std::uint64_t number = 0; ///< never used again
  int socket = -1;
  phase now = phase::reading;
  http_peer peer;
  bool asked_before = false;
  bool keeps = false;
  http_reader reader;
  std::string out;
  std::size_t sent = 0;
  std::uint64_t since_ns = 0; ///< the present phase, or the last progress in it

  [[nodiscard]] std::uint64_t limit_ns() const noexcept {
    switch (now) {
    case phase::reading:
      return reader.begun() ? request_limit_ns
             : asked_before ? next_request_limit_ns
                            : first_request_limit_ns;
    case phase::answering:
      return ~std::uint64_t{0}; // a provider's time is not the client's fault
    case phase::sending:
      return reply_limit_ns;
    default:
      return parting_limit_ns;
    }
  }
};

} // namespace

// --- one port ----------------------------------------------------------------------------------

class http_server::port {
 public:
  using answerer = std::function<http_answer(const http_request& request)>;

  port(listening_socket listener, answerer answer);
  ~port();
  port(const port&) = delete;
  port& operator=(const port&) = delete;

  [[nodiscard]] const std::string& address_text() const noexcept { return listener_.address; }

 private:
  using connection = http_connection;
  using phase = http_connection::phase;
  struct job {
    std::uint64_t connection = 0;
    http_peer peer;
    http_message asked;
    std::string answer;
  };

  void run();
  void accept_some();
  bool make_room();
  void read_some(connection& from);
  void go_on(connection& with);
  void send_some(connection& to);
  void reply(connection& to, std::string text);
  void end(connection& which);
  void take_answers();
  void put_out_the_late(std::uint64_t now_ns);
  void answer_slow_ones();
  [[nodiscard]] std::string answer(const http_message& asked, const http_peer& peer) const;
  void wake() const noexcept;

  const listening_socket listener_;
  const answerer answer_;
  const std::string machine_ = host_name_here();
  const int wake_event_;
  int spare_ = -1; ///< a descriptor for the probe that comes when there is no other
  std::list<connection> connections_; // the loop's, as all above
  std::uint64_t numbers_ = 0;
  std::size_t unsent_bytes_ = 0;
  bool out_of_descriptors_ = false;

  std::mutex guard_; ///< of what follows
  std::condition_variable work_;
  std::deque<job> asked_;
  std::vector<job> answered_;
  bool too_much_unsent_ = false;
  bool stopping_ = false;

  std::vector<std::thread> threads_; // last: they use all others
};

http_server::port::port(listening_socket listener, answerer answer)
    : listener_(std::move(listener)), answer_(std::move(answer)),
      wake_event_(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      spare_(::open("/dev/null", O_RDONLY | O_CLOEXEC)) {
  LANCE_CHECK(wake_event_ >= 0, errno);
  ::fcntl(listener_.descriptor, F_SETFL, ::fcntl(listener_.descriptor, F_GETFL) | O_NONBLOCK);
  // The threads inherit the mask: signals are for the main thread.
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);
  threads_.emplace_back([this] { run(); });
  for (int i = 0; i < slow_answers_max; ++i)
    threads_.emplace_back([this] { answer_slow_ones(); });
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

http_server::port::~port() {
  {
    const std::lock_guard lock{guard_};
    stopping_ = true;
  }
  work_.notify_all();
  wake();
  for (auto& each : threads_)
    each.join();
  for (const auto& each : connections_)
    ::close(each.socket);
  for (const int each : {listener_.descriptor, wake_event_, spare_})
    if (each >= 0)
      ::close(each);
}

void http_server::port::wake() const noexcept {
  const std::uint64_t one = 1;
  [[maybe_unused]] const auto written = ::write(wake_event_, &one, sizeof one);
}

std::string http_server::port::answer(const http_message& asked, const http_peer& peer) const {
  const http_request request{.method = asked.method,
                             .path = asked.path,
                             .authorization = asked.authorization,
                             .body = asked.body,
                             .host = asked.host,
                             .origin = asked.origin,
                             .fetch_site = asked.fetch_site,
                             .machine = machine_,
                             .on_this_machine = peer.on_this_machine && !asked.forwarded,
                             .address = peer.address};
  const bool with_body = asked.method != "HEAD";
  try {
    return response_text(answer_(request), asked.keeps, with_body);
  } catch (const std::exception&) {
    return response_text(answer_error(500), asked.keeps, with_body);
  }
}

// --- answers that may take a while ---------------------------------------------------------------

void http_server::port::answer_slow_ones() {
  std::unique_lock lock{guard_};
  while (true) {
    work_.wait(lock, [this] { return stopping_ || (!asked_.empty() && !too_much_unsent_); });
    if (stopping_)
      return;
    auto one = std::move(asked_.front());
    asked_.pop_front();
    lock.unlock();
    one.answer = answer(one.asked, one.peer);
    lock.lock();
    answered_.push_back(std::move(one));
    wake();
  }
}

void http_server::port::take_answers() {
  std::vector<job> done;
  {
    const std::lock_guard lock{guard_};
    done.swap(answered_);
    too_much_unsent_ = unsent_bytes_ > unsent_bytes_max;
  }
  work_.notify_all();
  for (auto& each : done)
    for (auto& to : connections_)
      if (to.number == each.connection && to.socket >= 0) {
        reply(to, std::move(each.answer));
        go_on(to);
      }
}

// --- the loop ------------------------------------------------------------------------------------

void http_server::port::run() {
  std::vector<pollfd> watched;
  std::vector<connection*> watched_connections;
  while (true) {
    watched.assign(
        {{wake_event_, POLLIN, 0},
         {listener_.descriptor, static_cast<short>(out_of_descriptors_ ? 0 : POLLIN), 0}});
    watched_connections.clear();
    const auto now_ns = http_now_ns();
    std::uint64_t wait_ns = 3600 * s_in_ns;
    for (auto& each : connections_) {
      const auto limit = each.limit_ns();
      const auto passed = now_ns - each.since_ns;
      wait_ns = std::min(wait_ns, limit > passed ? limit - passed : 0);
      // Nothing is read behind a request that is being answered: TCP pushes back.
      const auto events = each.now == phase::sending     ? POLLOUT
                          : each.now == phase::answering ? 0
                                                         : POLLIN;
      watched.push_back({each.socket, static_cast<short>(events), 0});
      watched_connections.push_back(&each);
    }
    auto wait_ms = static_cast<int>(wait_ns / ms_in_ns + 1);
    if (std::exchange(out_of_descriptors_, false))
      wait_ms = std::min(wait_ms, accept_again_ms);
    ::poll(watched.data(), watched.size(), wait_ms);
    if (watched[0].revents != 0) {
      std::uint64_t count = 0;
      [[maybe_unused]] const auto drained = ::read(wake_event_, &count, sizeof count);
      const std::lock_guard lock{guard_};
      if (stopping_)
        return;
    }
    for (std::size_t i = 0; i < watched_connections.size(); ++i) {
      auto& each = *watched_connections[i];
      const auto happened = watched[i + 2].revents;
      if (happened == 0)
        continue;
      if (each.now == phase::sending)
        send_some(each);
      else if (each.now == phase::answering)
        end(each); // it hung up
      else
        read_some(each);
      go_on(each);
    }
    take_answers();
    put_out_the_late(http_now_ns());
    if (watched[1].revents != 0)
      accept_some();
    connections_.remove_if([](const connection& each) { return each.socket < 0; });
    if (spare_ < 0)
      spare_ = ::open("/dev/null", O_RDONLY | O_CLOEXEC);
  }
}

void http_server::port::accept_some() {
  // A flood must not keep the others waiting; what is left comes again.
  for (int i = 0; i < 64; ++i) {
    int socket = ::accept4(listener_.descriptor, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (socket < 0 && (errno == EMFILE || errno == ENFILE)) {
      // Clients of the broker may have taken all descriptors: it is still alive, and can say so.
      if (spare_ >= 0)
        ::close(std::exchange(spare_, -1));
      else if (!make_room())
        out_of_descriptors_ = true;
      if (!out_of_descriptors_)
        socket = ::accept4(listener_.descriptor, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
      if (socket < 0)
        out_of_descriptors_ = true;
    }
    if (socket < 0)
      return;
    const auto open = static_cast<std::size_t>(std::ranges::count_if(
        connections_, [](const connection& each) { return each.socket >= 0; }));
    if (open >= http_connections_max && !make_room()) {
      ::close(socket);
      continue;
    }
    auto& fresh = connections_.emplace_back();
    fresh.number = ++numbers_;
    fresh.socket = socket;
    fresh.peer.address = numeric_host(socket, &::getpeername);
    fresh.peer.on_this_machine = is_this_machine(
        fresh.peer.address, numeric_host(socket, &::getsockname), listener_.address);
    fresh.since_ns = http_now_ns();
    read_some(fresh); // as a rule the request is there already
    go_on(fresh);
  }
}

// The place of the connection that has been silent for longest. False: all are being answered.
bool http_server::port::make_room() {
  connection* oldest = nullptr;
  for (auto& each : connections_)
    if (each.socket >= 0 && each.now != phase::answering && each.now != phase::sending &&
        (oldest == nullptr || each.since_ns < oldest->since_ns))
      oldest = &each;
  if (oldest == nullptr)
    return false;
  end(*oldest);
  return true;
}

void http_server::port::read_some(connection& from) {
  std::array<char, 16 * KiB> room;
  const auto got = ::recv(from.socket, room.data(), room.size(), 0);
  if (got < 0 && (errno == EAGAIN || errno == EINTR))
    return;
  if (got <= 0) {
    end(from);
    return;
  }
  if (from.now == phase::parting)
    return; // nobody reads it; its time is limited
  // The clock of a request begins with its first bytes: who drips gets no more time.
  if (!from.reader.begun())
    from.since_ns = http_now_ns();
  from.reader.feed({room.data(), static_cast<std::size_t>(got)});
}

// Answers what has been asked, request after request.
void http_server::port::go_on(connection& with) {
  while (with.socket >= 0 && with.now == phase::reading) {
    switch (with.reader.look()) {
    case http_reader::progress::more:
      return;
    case http_reader::progress::wants_to_say: {
      constexpr std::string_view go_ahead = "HTTP/1.1 100 Continue\r\n\r\n";
      // Nothing else is on its way: the socket has room for it. If not, clients send all the same.
      [[maybe_unused]] const auto said =
          ::send(with.socket, go_ahead.data(), go_ahead.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
      return;
    }
    case http_reader::progress::refused:
      with.keeps = false;
      reply(with, response_text(answer_error(with.reader.refusal()), false, true));
      break;
    case http_reader::progress::whole: {
      auto asked = with.reader.take();
      with.keeps = asked.keeps;
      with.asked_before = true;
      if (answered_at_once(asked.path)) {
        reply(with, answer(asked, with.peer));
        break;
      }
      with.now = phase::answering;
      const std::lock_guard lock{guard_};
      asked_.push_back({with.number, with.peer, std::move(asked), {}});
      work_.notify_one();
      break;
    }
    }
  }
}

void http_server::port::reply(connection& to, std::string text) {
  to.now = phase::sending;
  to.out = std::move(text);
  to.sent = 0;
  to.since_ns = http_now_ns();
  unsent_bytes_ += to.out.size();
  send_some(to);
}

void http_server::port::send_some(connection& to) {
  while (to.sent < to.out.size()) {
    const auto taken = ::send(to.socket, to.out.data() + to.sent, to.out.size() - to.sent,
                              MSG_NOSIGNAL | MSG_DONTWAIT);
    if (taken < 0 && (errno == EAGAIN || errno == EINTR))
      return;
    if (taken <= 0) {
      end(to);
      return;
    }
    to.sent += static_cast<std::size_t>(taken);
    to.since_ns = http_now_ns();
  }
  unsent_bytes_ -= to.out.size();
  to.out = {};
  to.now = to.keeps ? phase::reading : phase::parting;
  if (!to.keeps)
    ::shutdown(to.socket, SHUT_WR);
}

void http_server::port::end(connection& which) {
  if (which.socket < 0)
    return;
  if (which.now == phase::sending)
    unsent_bytes_ -= which.out.size();
  if (which.now == phase::answering) { // others may take its place: the queue has to stay as short
    const std::lock_guard lock{guard_};
    std::erase_if(asked_, [&](const job& each) { return each.connection == which.number; });
  }
  which.out = {};
  ::close(std::exchange(which.socket, -1));
}

void http_server::port::put_out_the_late(std::uint64_t now_ns) {
  for (auto& each : connections_) {
    if (each.socket < 0 || now_ns - std::min(each.since_ns, now_ns) < each.limit_ns())
      continue;
    if (each.now == phase::reading && each.reader.begun()) {
      each.keeps = false;
      reply(each, response_text(answer_error(408), false, true));
    } else {
      end(each);
    }
  }
}

// --- both ports --------------------------------------------------------------------------------

http_server::http_server(health& state, http_providers providers)
    : state_(state), providers_(std::move(providers)) {}

http_server::~http_server() = default;

result<std::unique_ptr<http_server>> http_server::start(const http_addresses& addresses,
                                                        health& state, http_providers providers,
                                                        std::string& explanation) {
  LANCE_CHECK(providers.metrics_text && providers.config_text && providers.uptime_secs);
  std::unique_ptr<http_server> made{new http_server{state, std::move(providers)}};
  auto& self = *made; // its address stays, and the ports end before it
  const auto open = [&explanation, &self](std::unique_ptr<port>& into, const std::string& address,
                                          const char* key, const char* flag,
                                          port::answerer answer) -> result<> {
    if (address.empty())
      return {};
    const auto named = std::string{key} + " (" + flag + "): ";
    if (address.starts_with(':')) {
      explanation = named + "'" + address + "' is not an address: write host:port";
      return fail(errc::bad_config);
    }
    const auto listeners =
        listen_on(address, 1, explanation, taken_patience, address_families::all);
    if (!listeners) {
      explanation = named + explanation;
      return tl::unexpected{listeners.error()};
    }
    const auto& found = listeners->front();
    if (found.other_family >= 0)
      self.other_family_.push_back(
          std::make_unique<port>(listening_socket{found.other_family, found.address}, answer));
    into = std::make_unique<port>(found, std::move(answer));
    return {};
  };
  auto opened = open(made->health_port_, addresses.health, "http.bind", "--http",
                     [&self](const http_request& request) {
                       return answer_health_port(request, self.state_, self.providers_);
                     });
  if (opened)
    opened = open(made->metrics_port_, addresses.metrics, "metrics.bind", "--metrics",
                  [&self](const http_request& request) {
                    return answer_metrics_port(request, self.providers_);
                  });
  if (!opened)
    return tl::unexpected{opened.error()};
  return made;
}

std::string http_server::health_address() const {
  return health_port_ ? health_port_->address_text() : std::string{};
}

std::string http_server::metrics_address() const {
  return metrics_port_ ? metrics_port_->address_text() : std::string{};
}

} // namespace lance::actors
