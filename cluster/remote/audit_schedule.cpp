#include "cluster/remote/audit_schedule.hpp"

#include <algorithm>

#include "runtime/log.hpp"

namespace lance::cluster::remote {

namespace {

constexpr std::uint64_t first_audit_retry_ns = 2 * s_in_ns;
/// With a lost bucket, 1,000 replicas then send about four listings per second.
constexpr std::uint64_t audit_retry_max_ns = 300 * s_in_ns;
constexpr std::uint64_t requested_audit_pause_ns = 10 * s_in_ns;

} // namespace

bool audit_schedule::begin(std::uint64_t now_ns) noexcept {
  if (now_ns < due_ns())
    return false;
  is_running_ = true;
  return true;
}

void audit_schedule::request() noexcept {
  due_ns_ = std::min(due_ns_, finished_ns_ + requested_audit_pause_ns);
}

void audit_schedule::finish(const segment_outcome& outcome, std::uint64_t now_ns) {
  is_running_ = false;
  finished_ns_ = now_ns;
  if (!outcome.is_incomplete && outcome.missing.empty())
    retries_.reset();
  else if (!retries_)
    retries_.emplace(first_audit_retry_ns, audit_retry_max_ns, now_ns);
  due_ns_ = now_ns + (retries_ ? retries_->next_ns() : audit_interval_ns);
  if (outcome.is_incomplete)
    return;

  const bool was_intact = missing_.empty();
  missing_ = outcome.missing;
  const auto unconfirmed = std::erase_if(
      missing_, [this](const missing_range& each) { return each.begin.number >= suspected_end_; });
  suspected_end_ = outcome.missing.empty() ? batch_number{} : outcome.missing.back().end.number;
  if (unconfirmed == 0)
    listed_ns_ = now_ns;
  if (!was_intact || missing_.empty())
    return;
  missing_since_ns_ = now_ns;
  runtime::log(runtime::log_level::error, "remote_objects_missed",
               {{"folder", storage::remote::folder_of_log(outcome.log)},
                {"first_record", missing_.front().begin.record.value},
                {"end_record", missing_.back().end.record.value}});
}

} // namespace lance::cluster::remote
