// The rig runs tasks with a clock, workers and a store that move only when a test says so.
#pragma once

#include <deque>
#include <utility>

#include "cluster/remote/object_store.hpp"

namespace lance::cluster::testing {

struct task_rig final : runtime::task_workers, remote::object_store {
  void submit(runtime::work_class /*kind*/, runtime::blocking_job& job) override {
    jobs.push_back(&job);
  }
  void withdraw(runtime::blocking_job& job) override { std::erase(jobs, &job); }
  void start(remote::store_request request,
             std::function<void(remote::store_outcome)> done) override {
    requests.emplace_back(std::move(request), std::move(done));
  }

  void pass(std::uint64_t duration_ns) {
    clock.advance_ns(duration_ns);
    loop.turn();
  }
  void run_job() {
    auto* const job = jobs.at(0);
    jobs.pop_front();
    job->run();
    job->finish();
    loop.turn();
  }
  void respond(remote::store_outcome outcome) {
    const auto done = std::move(requests.at(0).second);
    requests.pop_front();
    done(std::move(outcome));
    loop.turn();
  }

  runtime::manual_clock clock;
  std::deque<runtime::blocking_job*> jobs;
  std::deque<std::pair<remote::store_request, std::function<void(remote::store_outcome)>>> requests;
  runtime::task_scheduler loop{clock, *this};
  runtime::task_group tasks{loop};
};

} // namespace lance::cluster::testing
