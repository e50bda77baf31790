#include "client/cli/output/remote_text.hpp"

#include <algorithm>

#include "client/cli/output/json_text.hpp"
#include "client/cli/output/table.hpp"
#include "client/health/remote_problems.hpp"
#include "wire/json_layout.hpp"

namespace lance::client::cli {

namespace {

std::string show_remote_age(std::uint64_t ms) {
  return show_seconds(ms / 1000);
}

void add_bucket_facts(fact_lines& to, const std::vector<wire::remote_report>& reports) {
  using report = wire::remote_report;
  auto best = std::ranges::find(reports, wire::remote_standing::owner, &report::standing);
  if (best == reports.end())
    best = std::ranges::find_if(reports, [](const report& each) { return !each.url.empty(); });
  if (best == reports.end())
    return to.add("bucket", "none: no node has the section [remote]");
  std::uint64_t bytes = 0;
  std::uint64_t kept = 0;
  std::optional<std::uint64_t> state_age_ms;
  for (const auto& each : reports) {
    bytes += each.remote_bytes;
    kept = std::max(kept, each.kept_folders);
    state_age_ms = std::max(state_age_ms, each.state_age_ms);
  }
  to.add("bucket", bucket_address(*best));
  to.add("owner", best->owner.empty() ? "-" : best->owner);
  to.add("history", best->history);
  to.add("remote parts", show_bytes(bytes));
  to.add("stored state", state_age_ms ? show_remote_age(*state_age_ms) + " old" : "-");
  if (kept > 0)
    to.add("kept", show_count(kept, "folder") + ", until lnc remote give-up");
}

std::string show_listing(const wire::remote_report& report) {
  if (report.unlisted_replicas > 0)
    return std::to_string(report.unlisted_replicas) + " pending";
  return report.listing_age_ms ? show_remote_age(*report.listing_age_ms) + " ago" : "-";
}

void add_different_addresses(fact_lines& to, const std::vector<remote_node_report>& nodes) {
  const remote_node_report* first = nullptr;
  std::string address;
  for (const auto& each : nodes) {
    if (!each.report || each.report->url.empty())
      continue;
    const auto own = bucket_address(*each.report);
    if (first == nullptr) {
      first = &each;
      address = own;
    } else if (own != address) {
      auto line = "node " + std::to_string(each.node.value) + ": uses " + own;
      to.add_line(
          line.append(", but node " + std::to_string(first->node.value) + " uses " + address));
    }
  }
}

std::string remote_node_table(const std::vector<remote_node_report>& nodes) {
  using report = const wire::remote_report&;
  using row = remote_node_report;
  const auto of = [](std::string (*cell)(report)) {
    return [cell](const row& one) {
      return one.report && !one.report->url.empty() ? cell(*one.report) : "-";
    };
  };
  return table_of<row>(
      nodes, {{"NODE", &row::node},
              {"STANDING",
               [](const row& one) {
                 return one.report ? wire::to_text(one.report->standing) : "no_answer";
               }},
              {"REMOTE", of([](report one) { return show_bytes(one.remote_bytes); })},
              {"BACKLOG", of([](report one) { return show_bytes(one.backlog_bytes); })},
              {"SEGMENTS", of([](report one) { return std::to_string(one.backlog_segments); })},
              {"CACHE", of([](report one) { return show_bytes(one.cache_bytes); })},
              {"LAST-SUCCESS", of([](report one) {
                 return one.answer_age_ms ? show_remote_age(*one.answer_age_ms) + " ago" : "never";
               })},
              {"LISTED", of(show_listing)}});
}

void add_node_problems(fact_lines& to, const std::string& node, const wire::remote_report& report) {
  const auto with_cause = [](const wire::remote_segment& segment) {
    return client::records_of(segment) + (segment.problem.empty() ? "" : ": " + segment.problem);
  };
  if (const auto& failure = report.failure)
    to.add_line(
        node +
        (failure->lasts_ms
             ? "requests have failed for " + show_remote_age(*failure->lasts_ms + failure->age_ms)
             : "a request last failed " + show_remote_age(failure->age_ms) + " ago") +
        ": " + failure->answer);
  if (const auto& oldest = report.oldest_waiting)
    to.add_line(node + "waiting for " + show_remote_age(oldest->age_ms) + ": " +
                with_cause(*oldest));
  if (report.disk_full_secs && report.failure && report.failure->lasts_ms)
    to.add_line(node + "the disk is full in " + show_seconds(*report.disk_full_secs));
  if (report.missing_objects > 0)
    to.add_line(node + "the bucket lacks " + show_count(report.missing_objects, "object"));
  for (const auto& each : report.unreadable)
    to.add_line(node + "unreadable: " + with_cause(each));
}

/// A value is absent if no replica that has answered knows it.
struct remote_part_row {
  std::uint32_t partition = 0;
  std::optional<std::uint64_t> first{};
  std::optional<std::uint64_t> local_first{};
  std::optional<std::uint64_t> uploaded_end{};
  std::optional<std::uint64_t> end{};
  std::optional<std::uint64_t> remote_segments{};
  std::optional<std::uint64_t> remote_bytes{};
  std::optional<std::uint64_t> local_bytes{};
  static void layout(auto& self, auto& io) {
    io("partition", self.partition);
    io("first_record", self.first);
    io("local_first_record", self.local_first);
    io("uploaded_end_record", self.uploaded_end);
    io("end_record", self.end);
    io("remote_segments", self.remote_segments);
    io("remote_bytes", self.remote_bytes);
    io("local_bytes", self.local_bytes);
  }
};

struct remote_part_list {
  std::string topic{};
  std::vector<remote_part_row> partitions{};
  static void layout(auto& self, auto& io) {
    io("topic", self.topic);
    io("partitions", self.partitions);
  }
};

remote_part_list remote_parts_of(const wire::topic_description& topic) {
  remote_part_list list{topic.topic.name};
  for (const auto& each : topic.partitions) {
    auto& row = list.partitions.emplace_back();
    row.partition = each.partition;
    if (wire::has_known_ends(each)) {
      row.first = each.first_record.value;
      row.end = each.first_record.value + each.records + each.missing_records;
    }
    if (!each.remote)
      continue;
    row.local_first = each.remote->local_first.value;
    if (const auto& uploaded = each.remote->uploaded_end)
      row.uploaded_end = uploaded->value;
    row.remote_segments = each.remote->segments;
    row.remote_bytes = each.remote->bytes;
    row.local_bytes = each.bytes;
  }
  return list;
}

} // namespace

std::string remote_status_text(const std::vector<remote_node_report>& nodes) {
  std::vector<wire::remote_report> reports;
  fact_lines problems{0};
  for (const auto& each : nodes) {
    const auto node = "node " + std::to_string(each.node.value) + ": ";
    if (!each.report) {
      problems.add_line(node + each.error);
      continue;
    }
    reports.push_back(*each.report);
    add_node_problems(problems, node, *each.report);
  }
  add_different_addresses(problems, nodes);
  fact_lines facts{14};
  if (!reports.empty())
    add_bucket_facts(facts, reports);
  return facts.take() + remote_node_table(nodes) + problems.take();
}

std::string remote_parts_text(const wire::topic_description& topic) {
  using row = remote_part_row;
  return table_of<row>(remote_parts_of(topic).partitions,
                       {{"PARTITION", &row::partition},
                        {"START", &row::first, show_record},
                        {"LOCAL-START", &row::local_first, show_record},
                        {"UPLOADED-END", &row::uploaded_end, show_record},
                        {"END", &row::end, show_record},
                        {"REMOTE", &row::remote_bytes, show_bytes},
                        {"LOCAL", &row::local_bytes, show_bytes}});
}

std::string remote_parts_json(const wire::topic_description& topic) {
  return wire::to_json(remote_parts_of(topic));
}

} // namespace lance::client::cli
