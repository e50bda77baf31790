#include "actors/metadata/report_outbox.hpp"

#include <utility>

namespace lance::actors {

void report_outbox::add(std::span<const wire::log_report> logs, std::span<const log_id> damaged,
                        std::span<const wire::start_report> starts) {
  for (const auto& each : logs)
    if (logs_.insert_or_assign(each.log, each).second)
      order_.push_back(each.log);
  damaged_.insert(damaged.begin(), damaged.end());
  for (const auto& each : starts)
    starts_[each.log] = each;
}

std::optional<wire::logs_report> report_outbox::take() {
  if (under_way_ >= under_way_max || (order_.empty() && damaged_.empty() && starts_.empty()))
    return std::nullopt;
  ++under_way_;
  wire::logs_report request{self_};
  // Starts come once a minute, so they cannot keep the other reports back for long.
  while (!starts_.empty() && request.starts.size() < wire::reported_logs_max)
    request.starts.push_back(starts_.extract(starts_.begin()).mapped());
  if (!request.starts.empty())
    return request;
  for (; !order_.empty() && request.logs.size() < wire::reported_logs_max; order_.pop_front())
    request.logs.push_back(std::move(logs_.extract(order_.front()).mapped()));
  while (!damaged_.empty() && request.damaged.size() < wire::reported_logs_max)
    request.damaged.push_back(damaged_.extract(damaged_.begin()).value());
  return request;
}

void report_outbox::clear() noexcept {
  logs_.clear();
  order_.clear();
  damaged_.clear();
  starts_.clear();
}

} // namespace lance::actors
