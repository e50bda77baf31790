#include "client/kafka/broker_pool.hpp"

#include <deque>
#include <system_error>
#include <thread>
#include <vector>

#include "client/net/connection.hpp"

namespace lance::client::kafka {

namespace {

/// While requests are open, the pool checks their time limits at this interval.
constexpr std::chrono::milliseconds pool_check_interval{100};

/// Shows a line with its unsent requests, or else the pool's wakeup, to wait_for_any().
class awaited_end final : public transport {
 public:
  awaited_end(broker_line* line, wakeup& woken) : line_(line), woken_(&woken) {}

  result<std::size_t> send(std::span<const byte_view>) override { return fail(errc::closed); }
  result<std::size_t> receive(byte_span) override { return fail(errc::closed); }
  result<readiness> wait(interest, deadline until, int wake) override {
    if (line_ != nullptr)
      return line_->stream().wait(line_->has_unsent() ? interest::both : interest::receive, until,
                                  wake);
    woken_->wait(until);
    return readiness{};
  }
  [[nodiscard]] waiting_point point() const noexcept override {
    if (line_ == nullptr)
      return {woken_->descriptor(), false};
    const auto below = line_->stream().point();
    return {below.descriptor, below.unsent || line_->has_unsent()};
  }

 private:
  broker_line* line_;
  wakeup* woken_;
};

constexpr std::chrono::seconds login_check_interval{10};

// Returns a text that differs if the credentials name another user or password.
std::string login_text(const credentials& login) {
  const auto tls = login.tls.value_or(runtime::tls_client_settings{});
  return login.user + '\0' + login.password + '\0' + tls.cert + '\0' + tls.cert_pem;
}

} // namespace

struct broker_pool::attempt {
  outcome<opened_line> opened{}; ///< The thread owns this member and `login` until it sets `done`.
  std::string login{};
  std::atomic<bool> done{false};
  std::jthread thread{};
};

struct broker_pool::connection {
  std::deque<std::shared_ptr<exchange>> waiting{};
  std::unique_ptr<attempt> opening{};
  opened_line open{};
  std::string login{}; ///< The login_text() with which `open` was opened.
  bool used = false;

  [[nodiscard]] bool has_requests() const noexcept {
    return open.line != nullptr && !open.line->is_idle();
  }
  void fail_waiting(const failure& why) {
    for (const auto& each : std::exchange(waiting, {})) {
      each->fault = why;
      each->done = true;
    }
  }
};

broker_pool::broker_pool(pool_options options)
    : options_(std::move(options)), logins_checked_until_(deadline::after(login_check_interval)) {}

broker_pool::~broker_pool() {
  closing_ = true;
  connections_.clear();
}

void broker_pool::submit(purpose use, std::int32_t broker, std::shared_ptr<exchange> asked) {
  auto& one = connections_[{use, broker}];
  if (one == nullptr)
    one = std::make_unique<connection>();
  // A broker closes idle connections, which is no reason to fail the next request.
  if (one->open.line != nullptr && one->open.line->is_idle() && !one->open.line->advance())
    one->open = {};
  one->waiting.push_back(std::move(asked));
  advance(*one);
}

void broker_pool::wait_until(const std::function<bool()>& ready, deadline until) {
  for (;;) {
    wakeup_.clear();
    renew_changed_logins();
    for (const auto& entry : connections_)
      advance(*entry.second);
    if (ready() || until.passed())
      return;
    std::vector<awaited_end> ends{{nullptr, wakeup_}};
    for (const auto& entry : connections_)
      if (entry.second->has_requests())
        ends.emplace_back(entry.second->open.line.get(), wakeup_);
    std::vector<transport*> all;
    all.reserve(ends.size());
    for (auto& each : ends)
      all.push_back(&each);
    wait_for_any(all, ends.size() == 1
                          ? until
                          : deadline::earlier(until, deadline::after(pool_check_interval)));
  }
}

void broker_pool::close_idle(const std::function<bool(std::int32_t)>& is_gone) {
  std::erase_if(connections_, [&](const auto& entry) {
    const auto& one = *entry.second;
    return one.waiting.empty() && !one.has_requests() && is_gone(entry.first.second);
  });
}

bool broker_pool::offers(wire::kafka::api_range range) const {
  return common_version(versions_, range).has_value();
}

// Credentials that cannot be read now leave the open connections alone.
void broker_pool::renew_changed_logins() {
  if (connections_.empty() || !logins_checked_until_.passed())
    return;
  logins_checked_until_ = deadline::after(login_check_interval);
  const auto login = options_.login().map(login_text);
  for (const auto& entry : connections_)
    if (login && entry.second->login != *login)
      entry.second->open.renew_at = deadline::at_ns(0);
}

void broker_pool::advance(connection& one) {
  if (one.opening != nullptr) {
    if (!one.opening->done)
      return;
    if (const auto taken = take_attempt(one); !taken)
      return one.fail_waiting(taken.error());
  }
  auto& line = one.open.line;
  // A new connection takes one request in any case, however short its session is.
  while (line != nullptr && !one.waiting.empty() && one.waiting.front()->where == line->where() &&
         !(one.used && one.open.renew_at.passed())) {
    one.waiting.front()->first_of_connection = !std::exchange(one.used, true);
    line->send(one.waiting.front());
    one.waiting.pop_front();
  }
  if (one.has_requests())
    if (const auto state = line->advance(); !state) {
      one.open = {};
      return one.fail_waiting(state.error());
    }
  if (!one.waiting.empty() && !one.has_requests())
    start_attempt(one);
}

void broker_pool::start_attempt(connection& one) {
  one.open = {};
  one.opening = std::make_unique<attempt>();
  const auto until = deadline::after(options_.timeout).or_when(closing_);
  try {
    one.opening->thread =
        std::jthread{[this, until, mine = one.opening.get(), where = one.waiting.front()->where] {
          if (const auto login = options_.login()) {
            mine->login = login_text(*login);
            mine->opened = open_line(where, *login, options_.dial, until, options_.timeout);
          } else {
            mine->opened = tl::unexpected{login.error()};
          }
          mine->done = true;
          wakeup_.wake();
        }};
  } catch (const std::system_error&) {
    one.opening.reset();
    one.fail_waiting(refuse(errc::exhausted, "this node cannot start another thread").value());
  }
}

outcome<> broker_pool::take_attempt(connection& one) {
  auto opened = std::move(one.opening->opened);
  one.login = std::move(one.opening->login);
  one.opening.reset();
  if (!opened)
    return tl::unexpected{opened.error()};
  if (options_.cluster.empty())
    options_.cluster = opened->cluster;
  if (opened->cluster != options_.cluster)
    return refuse(foreign_broker,
                  "the broker belongs to the cluster '" + opened->cluster.substr(0, 255) +
                      "', and not to '" + options_.cluster + "'",
                  to_text(opened->line->where()));
  versions_ = opened->line->versions();
  one.open = std::move(*opened);
  one.used = false;
  return {};
}

} // namespace lance::client::kafka
