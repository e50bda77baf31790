#include "actors/remote/scheduler_thread.hpp"

#include <algorithm>
#include <array>
#include <chrono>

#include "actors/remote/folder_store.hpp"
#include "actors/remote/s3_store.hpp"
#include "config/bucket.hpp"
#include "runtime/background_thread.hpp"
#include "runtime/check.hpp"

namespace lance::actors::remote {

namespace {

/// Maximum sleep, after which workers that failed to start are retried.
constexpr std::uint64_t remote_sleep_ns_max = 10 * s_in_ns;

// Keys from listings are untrusted: an empty one addresses the bucket, and dots escape the prefix.
bool stays_below_prefix(const cluster::remote::store_request& request) {
  const auto path =
      '/' + (request.verb == cluster::remote::store_verb::list ? request.query.prefix + "*"
                                                               : request.key);
  return path.size() > 1 && path.find("//") == path.npos && path.find("/.") == path.npos &&
         path.find('\0') == path.npos;
}

std::string name_of_request(const cluster::remote::store_request& request) {
  constexpr std::array verbs{"HEAD", "GET", "PUT", "DELETE", "LIST"};
  return std::string{verbs[static_cast<std::size_t>(request.verb)]} + ' ' +
         (request.verb == cluster::remote::store_verb::list ? request.query.prefix + '*'
                                                            : request.key);
}

} // namespace

struct scheduler_thread::open_request final : runtime::blocking_job {
  explicit open_request(scheduler_thread& of) : owner(of) {}

  void run() override {
    if (owner.stopping_)
      return;
    outcome = stays_below_prefix(request)
                  ? owner.store_->perform(request, response, owner.stopping_)
                  : store_fails(cluster::remote::store_fault::local,
                                "a part of the key is empty or begins with a dot");
    request.content = {}; // Closing a file that was deleted meanwhile can block.
  }

  void finish() override {
    if (outcome) {
      done(std::move(response));
    } else {
      auto& failure = outcome.error();
      failure.sentence = cluster::remote::shown_store_text(name_of_request(request)) + ": " +
                         cluster::remote::shown_store_text(failure.sentence, 500);
      failure.remedy = cluster::remote::shown_store_text(failure.remedy, 500);
      failure.code = cluster::remote::shown_store_text(failure.code, 64);
      done(tl::unexpected{std::move(failure)});
    }
    owner.requests_.erase(place);
  }

  scheduler_thread& owner;
  std::list<open_request>::iterator place;
  cluster::remote::store_request request;
  std::function<void(cluster::remote::store_outcome)> done;
  cluster::remote::store_response response;
  store_result outcome = store_fails(cluster::remote::store_fault::unreachable, "the node stops");
};

tl::expected<std::unique_ptr<scheduler_thread>, std::string>
scheduler_thread::open(const config::remote_section& remote) {
  const auto place = config::parse_bucket_url(remote.url);
  LANCE_CHECK(place.has_value());
  if (!runtime::md5::available())
    return tl::unexpected{std::string{"this OpenSSL has no MD5, with which the store verifies "
                                      "uploads: install an OpenSSL with its default provider"}};
  if (!place->folder.empty())
    return std::make_unique<scheduler_thread>(make_folder_store(place->folder));
  auto store = make_s3_store(remote, *place);
  if (!store)
    return tl::unexpected{store.error()};
  return std::make_unique<scheduler_thread>(*std::move(store));
}

scheduler_thread::scheduler_thread(std::unique_ptr<blocking_store> store)
    : store_(std::move(store)), workers_([this] { wake(); }), scheduler_(clock_, workers_) {}

scheduler_thread::~scheduler_thread() {
  stop();
}

void scheduler_thread::start() {
  thread_ = std::thread{[this] {
    runtime::block_thread_signals();
    runtime::become_background_thread("lance-remote");
    serve([this] { return stopping_.load(); });
  }};
}

void scheduler_thread::post(std::function<void()> step) {
  {
    const std::lock_guard lock{mutex_};
    if (stopping_)
      return;
    posted_.push_back(std::move(step));
  }
  wake();
}

void scheduler_thread::wake() {
  {
    const std::lock_guard lock{mutex_};
    woken_ = true;
  }
  wanted_.notify_one();
}

void scheduler_thread::stop() {
  stopping_ = true;
  wake();
  if (thread_.joinable())
    thread_.join();
  std::vector<std::function<void()>> dropped; // Their destructors may post.
  const std::lock_guard lock{mutex_};
  dropped.swap(posted_);
}

void scheduler_thread::start(cluster::remote::store_request request,
                             std::function<void(cluster::remote::store_outcome)> done) {
  auto& added = requests_.emplace_back(*this);
  added.place = std::prev(requests_.end());
  added.request = std::move(request);
  added.done = std::move(done);
  // Reserving here avoids reallocation. It also uses this thread's malloc arena, so that the arenas
  // of many workers do not each retain megabytes of freed bodies.
  if (added.request.offset) {
    added.response.bytes = std::move(added.request.buffer);
    added.response.bytes.clear();
    added.response.bytes.reserve(added.request.length);
  }
  workers_.submit(added.request.kind, added);
}

void scheduler_thread::serve(const std::function<bool()>& ended) {
  while (!ended()) {
    const auto now_ns = clock_.steady_ns();
    const auto due_ns = std::clamp(scheduler_.next_turn_ns(), now_ns, now_ns + remote_sleep_ns_max);
    std::vector<std::function<void()>> steps;
    {
      std::unique_lock lock{mutex_};
      if (due_ns > now_ns)
        wanted_.wait_for(lock, std::chrono::nanoseconds{due_ns - now_ns}, [&] { return woken_; });
      woken_ = false;
      steps.swap(posted_);
    }
    for (const auto& step : steps)
      step();
    workers_.deliver();
    if (!stopping_)
      scheduler_.turn();
  }
}

} // namespace lance::actors::remote
