#include "actors/mirror/link_thread.hpp"

#include <algorithm>
#include <cerrno>
#include <system_error>
#include <utility>

#include "actors/net/own_node.hpp"

namespace lance::actors::mirror {

namespace {

/// The limit is longer than the five seconds for which a log holds a request.
constexpr std::chrono::milliseconds link_timeout{15'000};

// client::wakeup ends the process if it gets no file descriptor, so this check runs first.
const link_means& link_checked(const link_means& means) {
  constexpr std::size_t descriptors = 16;
  if (!descriptors_left(descriptors))
    throw std::system_error{EMFILE, std::generic_category()};
  return means; // NOLINT(bugprone-return-const-ref-from-parameter): the caller copies it at once.
}

client::connection_options link_options(client::dialer dial, const std::atomic<bool>& stopped) {
  auto options = to_own_node(std::move(dial), link_timeout);
  options.until = client::deadline::never().or_when(stopped);
  return options;
}

} // namespace

link_thread::link_thread(const wire::mirror_link& link, const link_means& means)
    : shared_(link_checked(means)), means_{ending_with_thread(means.source.dial),
                                           means.source.credentials_dir, means.source.timeout,
                                           means.source.has_targets},
      source_(make_kafka_source(link, means_)),
      target_(means.node, *means.view, link_options(ending_with_thread(means.inner), stopped_)) {}

link_thread::~link_thread() {
  stop();
  if (thread_.joinable())
    thread_.join();
}

client::dialer link_thread::ending_with_thread(client::dialer dial) {
  return ending(
      [this, dial = std::move(dial)](const client::endpoint& where, client::deadline until) {
        return dial(where,
                    client::deadline::earlier(until, client::deadline::never().or_when(stopped_)));
      },
      stopping_, stopped_);
}

void link_thread::start(std::function<void(link_thread&)> work) {
  thread_ = std::thread{[this, work = std::move(work)] {
    work(*this);
    ended_.store(true);
    shared_.on_end();
  }};
}

void link_thread::stop() noexcept {
  stopped_.store(true);
  stopping_.wake();
  nudge();
}

void link_thread::nudge() noexcept {
  {
    const std::lock_guard lock{guard_};
    is_nudged_ = true;
  }
  nudged_.notify_all();
  source_->wake();
}

void link_thread::rest_until(std::uint64_t steady_ns) {
  const auto rest_ns = std::min(client::deadline::at_ns(steady_ns).left_ns(), s_in_ns);
  std::unique_lock lock{guard_};
  nudged_.wait_for(lock, std::chrono::nanoseconds{rest_ns},
                   [this] { return is_nudged_ || is_stopped(); });
  is_nudged_ = false;
}

} // namespace lance::actors::mirror
