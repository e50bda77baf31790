#include "actors/clients/report_service.hpp"

#include <algorithm>
#include <system_error>
#include <utility>

#include "runtime/background_thread.hpp"
#include "runtime/check.hpp"

namespace lance::actors {

using wire::report_status;

namespace {

/// Open pages, and nodes that copy history, ask more often, so a lane rarely starts a thread.
constexpr std::chrono::seconds report_worker_idle{12};

wire::node_report failed_report(const error& why) {
  const auto status = why.code == errc::not_authorized || why.code == errc::not_authenticated
                          ? report_status::not_authorized
                      : why.code == errc::invalid_request ? report_status::invalid
                                                          : report_status::failed;
  return {.status = status, .body = describe_error(why)};
}

} // namespace

void report_service::provide(std::string kind, report_provider provider) {
  const std::scoped_lock lock{guard_};
  const bool is_new = providers_.emplace(std::move(kind), std::move(provider)).second;
  LANCE_CHECK(is_new, providers_.size());
}

void report_service::submit(const wire::node_reports_request& request,
                            std::shared_ptr<const caller> who, completion done) {
  std::unique_lock lock{guard_};
  const auto refuse = [&](report_status status, const char* why) {
    lock.unlock();
    done({.status = status, .body = why});
  };
  const auto provider = providers_.find(request.kind);
  if (provider == providers_.end())
    return refuse(report_status::unsupported, "the node has no report of this kind");
  if (stopped_)
    return refuse(report_status::unavailable, "the node is stopping");
  if (waiting_.size() >= waiting_max)
    return refuse(report_status::unavailable, "too many reports wait on the node");
  if (waiting_.size() >= idle_)
    start_worker();
  if (std::ranges::none_of(workers_, &worker::running))
    return refuse(report_status::unavailable, "the node cannot start a thread");
  waiting_.push_back(
      {&provider->second, request.query, std::move(who),
       std::chrono::steady_clock::now() + std::chrono::milliseconds{request.timeout_ms},
       std::move(done)});
  lock.unlock();
  changed_.notify_one();
}

void report_service::start_worker() {
  const auto free = std::ranges::find(workers_, false, &worker::running);
  if (free == workers_.end())
    return;
  if (free->thread.joinable())
    free->thread.join(); // The thread has left work() already.
  try {
    free->thread = std::thread{[this, free] { work(*free); }};
    free->running = true;
  } catch (const std::system_error&) {
    free->running = false; // submit() refuses the report unless another worker runs.
  }
}

void report_service::work(worker& self) {
  runtime::become_background_thread("lance-report");
  std::unique_lock lock{guard_};
  for (;;) {
    ++idle_;
    changed_.wait_for(lock, report_worker_idle, [this] { return stopped_ || !waiting_.empty(); });
    --idle_;
    if (waiting_.empty())
      break;
    const auto next = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    next.done(run(next));
    lock.lock();
  }
  self.running = false;
}

wire::node_report report_service::run(const job& what) const {
  static const caller this_node{{"this node"}, true};
  if (std::chrono::steady_clock::now() > what.deadline)
    return {.status = report_status::timed_out, .body = "the node was busy with other reports"};
  const auto& who = what.who != nullptr ? *what.who : this_node;
  const auto book = access_.current();
  const authorizer rights{*book, who};
  if (!who.node && !rights.can_decide())
    return {.status = report_status::unavailable,
            .body = "the node is loading the cluster's users and ACLs"};
  if (book->enabled && !book->write_only && !rights.is_admitted())
    return failed_report({errc::not_authenticated});
  auto body = (*what.provider)({what.query, who, rights, visible_names{&access_, &who}});
  if (!body)
    return failed_report(body.error());
  if (body->size() > wire::report_body_bytes_max)
    return {.status = report_status::failed, .body = "the report is larger than 4 MiB"};
  return {.body = *std::move(body)};
}

void report_service::stop() {
  {
    const std::scoped_lock lock{guard_};
    stopped_ = true;
    waiting_.clear();
  }
  changed_.notify_all();
  for (auto& each : workers_)
    if (each.thread.joinable())
      each.thread.join();
}

} // namespace lance::actors
