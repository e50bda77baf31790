#include "actors/ops/http_loop.hpp"

#include <algorithm>
#include <cerrno>
#include <exception>
#include <map>
#include <mutex>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/net/socket_ends.hpp"
#include "actors/ops/http_origin.hpp"
#include "actors/ops/http_socket.hpp"
#include "runtime/background_thread.hpp"
#include "runtime/check.hpp"
#include "runtime/clock.hpp"
#include "runtime/types.hpp"

namespace lance::actors {

namespace {

/// Two answers may take a while at a time: a scrape, and one for a person with curl.
constexpr std::size_t slow_answers_max = 2;
/// A request must be complete this long after its first byte.
constexpr std::uint64_t request_limit_ns = 3 * s_in_ns;
constexpr std::uint64_t first_request_limit_ns = 10 * s_in_ns;
/// Load balancers keep an idle connection for up to ten minutes, and take one that ends under their
/// request for a failed probe.
constexpr std::uint64_t next_request_limit_ns = 630 * s_in_ns;
/// A client that takes nothing of its answer for so long is cut off.
constexpr std::uint64_t reply_limit_ns = 10 * s_in_ns;
/// The client gets this time to read the last answer, which a close over unread bytes would drop.
constexpr std::uint64_t parting_limit_ns = 1 * s_in_ns;
/// No slow answer begins while so many bytes wait for their readers.
constexpr std::size_t unsent_bytes_max = 128 * MiB;
/// The second loop refuses long answers while so many bytes wait for their readers.
constexpr std::size_t second_unsent_bytes_max = 32 * MiB;
constexpr std::size_t short_answer_bytes = 16 * KiB;
/// A loop without descriptors waits so long for the process to close some.
constexpr std::uint64_t accept_again_ns = 50 * ms_in_ns;

std::uint64_t http_now_ns() noexcept {
  return runtime::real_clock{}.steady_ns();
}

runtime::descriptor spare_descriptor() noexcept {
  return runtime::descriptor{::open("/dev/null", O_RDONLY | O_CLOEXEC)};
}

} // namespace

enum class http_phase : std::uint8_t { reading, answering, sending, parting };

struct due_http_answer {
  std::shared_ptr<const http_answer> answer;
  std::uint64_t not_before_ns = 0;
};

struct http_loop::connection {
  explicit connection(int descriptor) noexcept : socket(descriptor) {}

  http_socket socket;
  std::uint64_t number = 0; ///< The loop never uses a number twice.
  http_phase now = http_phase::reading;
  http_peer peer;
  bool may_begin_tls = false;
  bool asked_before = false;
  bool keeps = false;
  bool wants_body = true;
  http_reader reader;
  due_http_answer due;
  std::string out;
  std::size_t sent = 0;
  std::uint64_t since_ns = 0; ///< The phase began, or last made progress, at this time.

  [[nodiscard]] std::uint64_t deadline_ns() const noexcept {
    switch (now) {
    case http_phase::reading:
      return since_ns + (reader.begun() ? request_limit_ns
                         : asked_before ? next_request_limit_ns
                                        : first_request_limit_ns);
    case http_phase::answering: // A provider's time is not the client's fault.
      return due.answer ? due.not_before_ns : ~std::uint64_t{0};
    case http_phase::sending:
      return since_ns + reply_limit_ns;
    default:
      return since_ns + parting_limit_ns;
    }
  }

  /// The loop reads nothing behind a request that is being answered, so TCP pushes back.
  [[nodiscard]] short events() const noexcept {
    if (now == http_phase::answering)
      return 0;
    return now == http_phase::sending || socket.has_unsent() ? POLLOUT : POLLIN;
  }
};

/// Other threads reach the loop through its mailbox, which may outlive the loop.
struct http_loop::mailbox {
  const runtime::descriptor event{::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)};
  std::mutex guard;
  std::map<std::uint64_t, due_http_answer> answers; ///< The key is the connection's number.
  std::list<connection> adopted;
  bool stopping = false;

  void wake() const noexcept { ::eventfd_write(event.get(), 1); }
};

http_loop::http_loop(http_loop_options options)
    : options_(std::move(options)), machine_(host_name_here()), mail_(std::make_shared<mailbox>()),
      workers_(slow_answers_max, options_.connections_max, nullptr) {
  LANCE_CHECK(mail_->event.get() >= 0, errno);
}

http_loop::http_loop(http_loop_options options, const listening_socket& listener)
    : http_loop(std::move(options)) {
  address_ = listener.address;
  listener_ = runtime::descriptor{listener.descriptor};
  spare_ = spare_descriptor();
  ::fcntl(listener_.get(), F_SETFL, ::fcntl(listener_.get(), F_GETFL) | O_NONBLOCK);
  workers_.start_all();
  thread_ = start_http_thread([this] { run(); });
  LANCE_CHECK(thread_.joinable());
}

http_loop::~http_loop() {
  {
    const std::scoped_lock lock{mail_->guard};
    mail_->stopping = true;
  }
  mail_->wake();
  if (thread_.joinable())
    thread_.join();
}

void http_loop::run() {
  std::vector<pollfd> watched;
  while (true) {
    const bool accepts = !std::exchange(out_of_descriptors_, false);
    watched.assign({{mail_->event.get(), POLLIN, 0}, {accepts ? listener_.get() : -1, POLLIN, 0}});
    auto now_ns = http_now_ns();
    auto until_ns = now_ns + (accepts ? 3600 * s_in_ns : accept_again_ns);
    for (const auto& each : connections_) {
      until_ns = std::clamp(each.deadline_ns(), now_ns, until_ns);
      watched.push_back({each.socket.descriptor(), each.events(), 0});
    }
    ::poll(watched.data(), watched.size(), static_cast<int>((until_ns - now_ns) / ms_in_ns + 1));
    auto polled = watched.begin() + 2;
    for (auto& each : connections_)
      if ((polled++)->revents != 0)
        on_event(each);
    if (!take_mail())
      return;
    now_ns = http_now_ns();
    for (auto& each : connections_)
      if (each.socket.open() && now_ns >= each.deadline_ns())
        on_time(each);
    if (watched[1].revents != 0)
      accept_some();
    connections_.remove_if([](const connection& each) { return !each.socket.open(); });
    workers_.pause(unsent_bytes_ > unsent_bytes_max);
    if (listener_ && !spare_)
      spare_ = spare_descriptor();
  }
}

// Returns false when the loop has to end.
bool http_loop::take_mail() {
  eventfd_t wakes = 0;
  if (::eventfd_read(mail_->event.get(), &wakes) != 0)
    return true;
  std::unique_lock lock{mail_->guard};
  if (mail_->stopping)
    return false;
  const auto answers = std::exchange(mail_->answers, {});
  auto adopted = std::exchange(mail_->adopted, {});
  lock.unlock();
  for (auto& each : connections_)
    if (const auto found = answers.find(each.number); found != answers.end())
      each.due = found->second;
  for (auto& each : adopted)
    begin(std::move(each));
  return true;
}

// -- new connections -------------------------------------------------------------------------

void http_loop::accept_some() {
  const auto accept_one = [this] {
    return ::accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
  };
  // A flood must not keep the open connections waiting. The next round accepts the rest.
  for (int i = 0; i < 64; ++i) {
    int socket = accept_one();
    if (socket < 0 && (errno == EMFILE || errno == ENFILE)) {
      // Clients of the broker may have taken all descriptors: it is still alive, and can say so.
      if (std::exchange(spare_, {}) || make_room())
        socket = accept_one();
      out_of_descriptors_ = socket < 0;
    }
    if (socket < 0)
      return;
    connection fresh{socket};
    fresh.peer.address = peer_end(socket).host;
    fresh.peer.on_this_machine =
        is_this_machine(fresh.peer.address, own_end(socket).host, address_);
    fresh.may_begin_tls = options_.tls != nullptr;
    begin(std::move(fresh));
  }
}

// The thread of a listening loop calls this function of the second loop.
void http_loop::adopt(connection&& from_listener) {
  const std::scoped_lock lock{mail_->guard};
  if (!thread_.joinable())
    thread_ = start_http_thread([this] {
      runtime::become_background_thread("http-pages");
      run();
    });
  if (!thread_.joinable() || mail_->adopted.size() >= options_.connections_max)
    return from_listener.socket.close();
  mail_->adopted.push_back(std::move(from_listener));
  mail_->wake();
}

void http_loop::begin(connection&& fresh) {
  const auto open = static_cast<std::size_t>(std::ranges::count_if(
      connections_, [](const connection& each) { return each.socket.open(); }));
  if (open >= options_.connections_max && !make_room())
    return fresh.socket.close();
  auto& placed = connections_.emplace_back(std::move(fresh));
  placed.number = ++numbers_;
  placed.since_ns = http_now_ns();
  if (!placed.reader.begun())
    read_some(placed); // The request has usually arrived already.
  go_on(placed);
}

// Ends the connection that has been silent for longest. Returns false if all are being answered.
bool http_loop::make_room() {
  connection* oldest = nullptr;
  for (auto& each : connections_)
    if (each.socket.open() && each.now != http_phase::answering &&
        each.now != http_phase::sending && (oldest == nullptr || each.since_ns < oldest->since_ns))
      oldest = &each;
  if (oldest != nullptr)
    end(*oldest);
  return oldest != nullptr;
}

// -- requests --------------------------------------------------------------------------------

void http_loop::on_event(connection& of) {
  if (of.now == http_phase::sending)
    send_some(of);
  else if (of.events() == POLLIN)
    read_some(of);
  else if (of.now == http_phase::answering || !of.socket.send({}))
    end(of); // The client has hung up.
  go_on(of);
}

void http_loop::read_some(connection& from) {
  if (from.may_begin_tls) {
    const auto tls = from.socket.begins_with_tls();
    if (!tls)
      return;
    if (*tls && options_.second != nullptr)
      return options_.second->adopt(std::move(from));
    from.may_begin_tls = false;
    from.peer.encrypted = *tls;
    if (*tls && !from.socket.accept_tls(options_.tls->current()))
      return end(from);
  }
  const auto text = from.socket.receive();
  if (!text)
    return end(from);
  if (text->empty() || from.now == http_phase::parting)
    return;
  // The clock of a request begins with its first bytes, so a client that drips gets no more time.
  if (!from.reader.begun())
    from.since_ns = http_now_ns();
  from.reader.feed(*text);
}

// Answers what has been asked, request after request.
void http_loop::go_on(connection& with) {
  while (with.socket.open() && with.now == http_phase::reading) {
    switch (with.reader.look()) {
    case http_reader::progress::more:
      return;
    case http_reader::progress::wants_to_say:
      // The socket has room, since nothing else is on its way. Clients send after a while anyway.
      (void)with.socket.send("HTTP/1.1 100 Continue\r\n\r\n");
      return;
    case http_reader::progress::refused:
      with.keeps = false;
      reply(with, answer_error(with.reader.refusal()));
      break;
    case http_reader::progress::whole:
      route(with);
      break;
    }
  }
}

void http_loop::route(connection& from) {
  const auto& next = from.reader.message();
  const auto pace = pace_of(next.method, next.path);
  const bool of_site =
      pace == http_pace::no_route && options_.site != nullptr && options_.site->serves(next.path);
  if (of_site && options_.second != nullptr)
    return options_.second->adopt(std::move(from));
  auto asked = from.reader.take();
  from.keeps = asked.keeps;
  from.wants_body = asked.method != "HEAD";
  if (!std::exchange(from.asked_before, true) && from.socket.tls() &&
      from.socket.tls()->peer_is_verified()) {
    from.peer.certificate_names = from.socket.tls()->peer_identities();
    from.peer.certificate_subject = from.socket.tls()->peer_subject();
    from.peer.has_empty_subject = from.peer.certificate_subject.empty();
  }
  if (of_site)
    return options_.site->serve(std::move(asked), from.peer, await_answer(from));
  if (pace != http_pace::slow)
    return reply(from, answer(asked, from.peer));
  const auto done = await_answer(from);
  auto job = [this, asked = std::move(asked), peer = from.peer, done] {
    done(std::make_shared<const http_answer>(answer(asked, peer)), 0);
  };
  if (!workers_.submit(std::move(job), from.number))
    reply(from, answer_error(503));
}

http_reply http_loop::await_answer(connection& of) {
  of.now = http_phase::answering;
  return [mail = mail_, number = of.number](std::shared_ptr<const http_answer> made,
                                            std::uint64_t not_before_ns) {
    const std::scoped_lock lock{mail->guard};
    mail->answers[number] = {std::move(made), not_before_ns};
    mail->wake();
  };
}

http_answer http_loop::answer(const http_message& asked, const http_peer& peer) const {
  const auto agent = asked.field("user-agent"); // PowerShell calls itself Mozilla, too.
  const bool browser =
      (agent.starts_with("Mozilla/") && agent.find("PowerShell/") == std::string_view::npos) ||
      !asked.origin.empty() || !asked.fetch_site.empty();
  const http_request request{.method = asked.method,
                             .path = asked.path,
                             .authorization = asked.authorization,
                             .body = asked.body,
                             .host = asked.host,
                             .origin = asked.origin,
                             .fetch_site = asked.fetch_site,
                             .machine = machine_,
                             .on_this_machine = peer.on_this_machine && !asked.shows_proxy(),
                             .address = peer.address,
                             .from_browser = browser};
  try {
    return options_.answer(request);
  } catch (const std::exception&) {
    return answer_error(500);
  }
}

// -- answers ---------------------------------------------------------------------------------

void http_loop::reply(connection& to, const http_answer& what) {
  const bool with_body = std::exchange(to.wants_body, true);
  if (!listener_ && unsent_bytes_ > second_unsent_bytes_max &&
      what.body.size() > short_answer_bytes)
    to.out = response_text(answer_refusal(503, "too many answers wait for slow readers; try again"),
                           to.keeps, with_body);
  else
    to.out = response_text(what, to.keeps, with_body);
  to.now = http_phase::sending;
  to.sent = 0;
  to.since_ns = http_now_ns();
  unsent_bytes_ += to.out.size();
  send_some(to);
}

void http_loop::send_some(connection& to) {
  const auto taken = to.socket.send(std::string_view{to.out}.substr(to.sent));
  if (!taken)
    return end(to);
  to.sent += *taken;
  if (*taken > 0)
    to.since_ns = http_now_ns();
  if (to.sent < to.out.size() || to.socket.has_unsent())
    return;
  unsent_bytes_ -= std::exchange(to.out, {}).size();
  to.now = to.keeps ? http_phase::reading : http_phase::parting;
  if (!to.keeps)
    to.socket.end_sending();
}

void http_loop::end(connection& which) {
  unsent_bytes_ -= std::exchange(which.out, {}).size();
  if (which.now == http_phase::answering)
    workers_.cancel(which.number);
  which.socket.close();
}

void http_loop::on_time(connection& of) {
  if (of.now == http_phase::answering) {
    reply(of, *std::exchange(of.due, {}).answer);
    go_on(of);
  } else if (of.now == http_phase::reading && of.reader.begun()) {
    of.keeps = false;
    reply(of, answer_error(408));
  } else {
    end(of);
  }
}

} // namespace lance::actors
