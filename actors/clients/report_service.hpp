// Makes the reports that GetNodeReports asks of this node. Providers run on threads of the service,
// away from the lanes. The threads start on demand and end when they have been idle for a while.
// Any thread may call the service.
#pragma once

#include <array>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>

#include "actors/auth/gate.hpp"
#include "wire/node_reports.hpp"

namespace lance::actors {

struct report_call {
  std::string_view query; ///< The query comes from a client, and has not been validated.
  const caller& who;
  const authorizer& rights;
  const visible_names& visible;
};

/// A provider returns the body of its report, of at most wire::report_body_bytes_max. The gate has
/// only admitted the caller, so the provider checks rights and hides names. It may block briefly,
/// and runs on several threads at once. Errors: not_authorized, invalid_request, or any other.
using report_provider = std::function<result<std::string>(const report_call& call)>;

class report_service {
 public:
  /// The node's id is left to the receiver of the report.
  using completion = std::function<void(wire::node_report)>;

  explicit report_service(const access_source& access) : access_(access) {}
  ~report_service() { stop(); }
  report_service(const report_service&) = delete;
  report_service& operator=(const report_service&) = delete;

  /// The provider must stay usable until stop() has returned.
  void provide(std::string kind, report_provider provider);
  /// Calls `done` once, on any thread, unless the service stops first. Without `who` the report
  /// shows everything. The function does not block.
  void submit(const wire::node_reports_request& request, std::shared_ptr<const caller> who,
              completion done);
  /// Drops the reports that wait, and blocks until the running providers have returned.
  void stop();

  static constexpr std::size_t waiting_max = 256;

 private:
  struct job {
    const report_provider* provider = nullptr;
    std::string query;
    std::shared_ptr<const caller> who;
    std::chrono::steady_clock::time_point deadline;
    completion done;
  };
  struct worker {
    std::thread thread;
    bool running = false;
  };

  void start_worker();
  void work(worker& self);
  [[nodiscard]] wire::node_report run(const job& what) const;

  const access_source& access_;
  std::mutex guard_;
  std::condition_variable changed_;
  std::map<std::string, report_provider, std::less<>> providers_;
  std::deque<job> waiting_;
  std::array<worker, 3> workers_;
  std::size_t idle_ = 0;
  bool stopped_ = false;
};

} // namespace lance::actors
