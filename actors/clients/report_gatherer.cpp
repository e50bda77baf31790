#include "actors/clients/report_gatherer.hpp"

#include <algorithm>
#include <utility>

#include "wire/byte_layout.hpp"

namespace lance::actors {

std::optional<std::uint64_t> report_gatherer::open(const reply_address& client,
                                                   std::set<node_id> nodes,
                                                   std::uint64_t deadline_ns) {
  if (open_.size() >= open_max)
    return std::nullopt;
  open_.emplace(next_, request{client, std::move(nodes), deadline_ns});
  return next_++;
}

std::optional<control_reply> report_gatherer::add(std::uint64_t number, wire::node_report report) {
  const auto found = open_.find(number);
  if (found == open_.end() || found->second.awaited.erase(report.node) == 0)
    return std::nullopt;
  auto& to = found->second;
  if (const auto bytes = report.body.size();
      to.bytes + bytes <= reply_bytes_max && held_bytes_ + bytes <= held_bytes_max) {
    to.bytes += bytes;
    held_bytes_ += bytes;
    to.reports.nodes.push_back(std::move(report));
  } else {
    to.reports.nodes.push_back({report.node, wire::report_status::unavailable,
                                "the reports of the nodes are too large together: ask for less"});
  }
  if (!to.awaited.empty())
    return std::nullopt;
  return finish(found);
}

std::vector<control_reply> report_gatherer::expire(std::uint64_t now_ns) {
  std::vector<control_reply> replies;
  for (auto next = open_.begin(); next != open_.end();)
    if (const auto each = next++; each->second.deadline_ns <= now_ns)
      replies.push_back(finish(each));
  return replies;
}

std::optional<std::uint64_t> report_gatherer::next_deadline_ns() const noexcept {
  std::optional<std::uint64_t> earliest;
  for (const auto& [number, each] : open_)
    earliest = std::min(earliest.value_or(each.deadline_ns), each.deadline_ns);
  return earliest;
}

control_reply report_gatherer::finish(requests::iterator which) {
  auto done = std::move(open_.extract(which).mapped());
  held_bytes_ -= done.bytes;
  for (const auto node : done.awaited)
    done.reports.nodes.push_back(
        {node, wire::report_status::timed_out, "the node has not answered in time"});
  std::ranges::sort(done.reports.nodes, {}, &wire::node_report::node);
  return {.to = done.client,
          .code = wire::command::node_reports,
          .payload = wire::to_bytes(done.reports)};
}

} // namespace lance::actors
