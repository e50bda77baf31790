#include "cluster/mirror/return_task.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "cluster/mirror/recopy.hpp"
#include "cluster/mirror/return_job.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t return_idle_ns = 200 * ms_in_ns;
/// Pause before a retry reads the source's log end. A batch with an unknown outcome arrives by
/// then.
constexpr std::uint64_t return_retry_ns = 2 * s_in_ns;
constexpr std::uint64_t return_restore_ns = 1 * s_in_ns;
/// An operation fails when it has made no progress for this time.
constexpr std::uint64_t return_stall_ns = 60 * s_in_ns;
/// Each return queues batches, so further topics wait for their turn.
constexpr std::size_t return_jobs_max = 4;

bool may_retry(wire::mirror_cause cause) noexcept {
  using wire::mirror_cause;
  return cause == mirror_cause::unreachable || cause == mirror_cause::throttled ||
         cause == mirror_cause::not_authorized || cause == mirror_cause::corrupt_batch ||
         cause == mirror_cause::local_failure;
}

bool has_timed_out(const wire::mirror_topic& row, std::int64_t now_ms) noexcept {
  return now_ms - row.ordered_ms > static_cast<std::int64_t>(row.order.timeout_ms);
}

struct topic_return {
  std::uint64_t revision = 0; ///< The row's revision at the start, or the last that the job stored.
  std::uint64_t due_ns = 0;
  std::uint64_t progress = 0;
  std::uint64_t progress_ns = 0; ///< The task has last made progress at this time.
  std::unique_ptr<return_job> job{};
  wire::mirror_error failure{}; ///< The return has failed, but its row does not say so yet.
};

} // namespace

struct return_task::state {
  std::uint64_t give_back(topic_return& task);
  std::uint64_t recopy(topic_return& task, const wire::mirror_topic& row);

  std::string link;
  source_cluster& source;
  target_cluster& target;
  std::map<std::string, topic_return, std::less<>> tasks{};
};

// Both functions return the pause before the task's next step.
std::uint64_t return_task::state::give_back(topic_return& task) {
  auto& job = *task.job;
  if (!task.failure.is_set()) {
    const auto pause = job.step();
    task.revision = job.row().revision;
    const auto now_ns = target.steady_ns();
    if (std::exchange(task.progress, job.progress()) != job.progress())
      task.progress_ns = now_ns;
    if (job.row().state != wire::mirror_state::returning)
      return 0;
    const auto& why = pause ? job.obstacle() : pause.error();
    const bool is_late =
        now_ns - task.progress_ns > return_stall_ns || has_timed_out(job.row(), target.wall_ms());
    if (!is_late && (pause || may_retry(why.cause)))
      return pause.value_or(return_retry_ns);
    task.failure = why.is_set() ? why
                                : wire::mirror_error{wire::mirror_cause::timed_out,
                                                     "the return has not ended within its "
                                                     "--timeout; the next one resumes it"};
  }
  const auto stored = job.fail(task.failure);
  task.revision = job.row().revision;
  return stored ? 0 : return_retry_ns;
}

std::uint64_t return_task::state::recopy(topic_return& task, const wire::mirror_topic& row) {
  const bool has_stalled = target.steady_ns() - task.progress_ns > return_stall_ns;
  if (row.step == wire::mirror_step::restoring) {
    const auto done = recopy_restore(row, source, target, has_stalled);
    if (done || done.error().cause == wire::mirror_cause::local_failure)
      task.progress_ns = target.steady_ns();
    return return_restore_ns;
  }
  const bool saves = row.step == wire::mirror_step::saving;
  const auto done = saves ? recopy_save(row, source, target) : recopy_replace(row, source, target);
  if (done)
    return return_retry_ns; // The pause ends early when the tables have the new row.
  auto next = row;
  next.error = done.error();
  // Only `saving` can be abandoned. In `replacing` the topic may be deleted already, and leaving
  // the recopy would drop the saved offsets.
  if (saves &&
      (has_stalled || !may_retry(done.error().cause) || has_timed_out(row, target.wall_ms())))
    next.step = wire::mirror_step::none;
  else if (!has_stalled)
    return return_retry_ns;
  if (next != row && store_next_row(target, next))
    task.revision = row.revision + 1;
  return return_retry_ns;
}

return_task::return_task(std::string link, source_cluster& source, target_cluster& target)
    : state_(std::make_unique<state>(state{std::move(link), source, target})) {}

return_task::~return_task() = default;

std::uint64_t return_task::step() {
  auto& own = *state_;
  const auto tables = own.target.tables();
  const auto& rows = tables->table.topics();
  const auto has_work = [&](const wire::mirror_topic& row) {
    return row.link == own.link && row.step >= wire::mirror_step::sending;
  };
  std::erase_if(own.tasks, [&](const auto& each) {
    const auto row = rows.find(each.first);
    return row == rows.end() || !has_work(*row->second) ||
           row->second->revision > each.second.revision;
  });
  auto jobs = static_cast<std::size_t>(std::ranges::count_if(
      own.tasks, [](const auto& each) { return each.second.job != nullptr; }));
  auto next_ns = own.target.steady_ns() + return_idle_ns;
  for (const auto& [name, row] : rows) {
    if (!has_work(*row))
      continue;
    auto known = own.tasks.find(name);
    if (known == own.tasks.end()) {
      topic_return task{.revision = row->revision, .progress_ns = own.target.steady_ns()};
      if (row->state == wire::mirror_state::returning) {
        const auto topic = tables->topics.find(name);
        // A topic whose writers are held does not wait for its turn.
        if (topic == tables->topics.end() ||
            (jobs >= return_jobs_max && row->step == wire::mirror_step::sending))
          continue;
        task.job = std::make_unique<return_job>(*row, topic->second.logs, own.source, own.target);
        ++jobs;
      }
      known = own.tasks.emplace(name, std::move(task)).first;
    }
    auto& task = known->second;
    if (task.job != nullptr && task.job->row().state != wire::mirror_state::returning) {
      if (row->revision == task.revision) // The job's last row has started a recopy.
        own.tasks.erase(known);
      continue;
    }
    if (own.target.steady_ns() >= task.due_ns) {
      const auto pause = task.job != nullptr ? own.give_back(task) : own.recopy(task, *row);
      task.due_ns = own.target.steady_ns() + pause;
    }
    next_ns = std::min(next_ns, task.due_ns);
  }
  return next_ns;
}

} // namespace lance::cluster::mirror
