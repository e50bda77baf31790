#include "actors/remote/remote_thread.hpp"

#include <algorithm>
#include <array>
#include <chrono>

#include "actors/remote/folder_store.hpp"
#include "actors/remote/s3_store.hpp"
#include "config/bucket.hpp"
#include "runtime/background_thread.hpp"
#include "runtime/check.hpp"

namespace lance::actors {

namespace {

/// The loop turns at least so often, and then retries workers that could not start.
constexpr std::uint64_t remote_sleep_ns_max = 10 * s_in_ns;

// Keys also come from listings. An empty key would name the bucket, and dots would leave the
// prefix.
bool stays_below_prefix(const cluster::store_request& request) {
  const auto path =
      '/' + (request.verb == cluster::store_verb::list ? request.query.prefix + "*" : request.key);
  return path.size() > 1 && path.find("//") == path.npos && path.find("/.") == path.npos &&
         path.find('\0') == path.npos;
}

std::string name_of_request(const cluster::store_request& request) {
  constexpr std::array verbs{"HEAD", "GET", "PUT", "DELETE", "LIST"};
  return std::string{verbs[static_cast<std::size_t>(request.verb)]} + ' ' +
         (request.verb == cluster::store_verb::list ? request.query.prefix + '*' : request.key);
}

} // namespace

struct remote_thread::open_request final : runtime::blocking_job {
  explicit open_request(remote_thread& of) : owner(of) {}

  void run() override {
    if (owner.stopping_)
      return;
    outcome = stays_below_prefix(request)
                  ? owner.store_->perform(request, answer, owner.stopping_)
                  : store_fails(cluster::store_fault::local,
                                "a part of the key is empty or begins with a dot");
    request.content = {}; // Closing a file that was deleted meanwhile can block.
  }

  void finish() override {
    if (outcome) {
      done(std::move(answer));
    } else {
      auto& failure = outcome.error();
      failure.sentence = cluster::shown_store_text(name_of_request(request)) + ": " +
                         cluster::shown_store_text(failure.sentence, 500);
      failure.remedy = cluster::shown_store_text(failure.remedy, 500);
      failure.code = cluster::shown_store_text(failure.code, 64);
      done(tl::unexpected{std::move(failure)});
    }
    owner.requests_.erase(place);
  }

  remote_thread& owner;
  std::list<open_request>::iterator place;
  cluster::store_request request;
  std::function<void(cluster::store_outcome)> done;
  cluster::store_answer answer;
  store_result outcome = store_fails(cluster::store_fault::unreachable, "the node stops");
};

tl::expected<std::unique_ptr<remote_thread>, std::string>
remote_thread::open(const config::remote_section& remote) {
  const auto place = config::parse_bucket_url(remote.url);
  LANCE_CHECK(place.has_value());
  if (!runtime::md5::available())
    return tl::unexpected{std::string{"this OpenSSL has no MD5, with which the store verifies "
                                      "uploads: install an OpenSSL with its default provider"}};
  if (!place->folder.empty())
    return std::make_unique<remote_thread>(make_folder_store(place->folder));
  auto store = make_s3_store(remote, *place);
  if (!store)
    return tl::unexpected{store.error()};
  return std::make_unique<remote_thread>(*std::move(store));
}

remote_thread::remote_thread(std::unique_ptr<blocking_store> store)
    : store_(std::move(store)), workers_([this] { wake(); }), loop_(clock_, workers_) {}

remote_thread::~remote_thread() {
  stop();
}

void remote_thread::start() {
  thread_ = std::thread{[this] {
    runtime::block_thread_signals();
    runtime::become_background_thread("lance-remote");
    serve([this] { return stopping_.load(); });
  }};
}

void remote_thread::post(std::function<void()> step) {
  {
    const std::lock_guard lock{mutex_};
    if (stopping_)
      return;
    posted_.push_back(std::move(step));
  }
  wake();
}

void remote_thread::wake() {
  {
    const std::lock_guard lock{mutex_};
    woken_ = true;
  }
  wanted_.notify_one();
}

void remote_thread::stop() {
  stopping_ = true;
  wake();
  if (thread_.joinable())
    thread_.join();
  std::vector<std::function<void()>> dropped; // Their destructors may post.
  const std::lock_guard lock{mutex_};
  dropped.swap(posted_);
}

void remote_thread::start(cluster::store_request request,
                          std::function<void(cluster::store_outcome)> done) {
  auto& added = requests_.emplace_back(*this);
  added.place = std::prev(requests_.end());
  added.request = std::move(request);
  added.done = std::move(done);
  // The body is never moved while it grows. It also comes from this thread's heap, so that the
  // heaps of many workers do not each keep megabytes of freed bodies.
  if (added.request.offset)
    added.answer.bytes.reserve(added.request.length);
  workers_.submit(added.request.kind, added);
}

void remote_thread::serve(const std::function<bool()>& ended) {
  while (!ended()) {
    const auto now_ns = clock_.steady_ns();
    const auto due_ns = std::clamp(loop_.next_turn_ns(), now_ns, now_ns + remote_sleep_ns_max);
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
      loop_.turn();
  }
}

} // namespace lance::actors
