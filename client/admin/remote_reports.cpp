#include "client/admin/remote_reports.hpp"

#include <algorithm>
#include <set>

#include "client/admin/node_reports.hpp"
#include "wire/remote_settings.hpp"

namespace lance::client {

namespace {

constexpr std::uint32_t remote_partitions_wait_ms = 2'000;

tl::unexpected<failure> too_old_for_buckets(const admin& servers) {
  return refuse(errc::unsupported, "the servers are too old for tiered storage: upgrade them",
                servers.node());
}

remote_node_report read_remote_report(const wire::node_report& sent) {
  if (sent.status != wire::report_status::ok)
    return {.node = sent.node, .error = sent.body};
  auto report = wire::decode_remote_report(as_bytes(sent.body));
  if (!report)
    return {.node = sent.node, .error = "its answer is malformed"};
  return {.node = sent.node, .report = std::move(*report)};
}

} // namespace

outcome<std::vector<remote_node_report>> ask_remote_reports(admin& servers) {
  const auto sent = ask_nodes(servers, {.kind = std::string{wire::remote_report_kind}});
  if (!sent)
    return tl::unexpected{sent.error()};
  const auto count = [&](wire::report_status status) {
    return std::ranges::count(*sent, status, &wire::node_report::status);
  };
  if (count(wire::report_status::ok) == 0 && count(wire::report_status::not_authorized) > 0)
    return refuse(errc::not_authorized,
                  "the state of the bucket needs the right to describe the cluster",
                  servers.node());
  if (count(wire::report_status::ok) == 0 && count(wire::report_status::unsupported) > 0)
    return too_old_for_buckets(servers);
  std::vector<remote_node_report> reports(sent->size());
  std::ranges::transform(*sent, reports.begin(), read_remote_report);
  return reports;
}

outcome<wire::bucket_changed> change_bucket(admin& servers, const wire::bucket_change& wanted) {
  const auto payload = wire::encode(wanted);
  auto done =
      servers.ask({wire::command::change_bucket, as_bytes(payload), wire::command::topic_response,
                   wanted.dry_run ? admin::effect::none : admin::effect::changes},
                  wire::decode_bucket_changed);
  if (!done && done.error().sentence.find("Invalid client command") != std::string::npos)
    return too_old_for_buckets(servers);
  return done;
}

std::vector<std::string> add_remote_parts(admin& servers, wire::topic_description& topic) {
  std::set<node_id> leaders; // A node that runs alone names no leader, and is then asked as "all".
  for (const auto& each : topic.partitions)
    if (each.leader)
      leaders.insert(*each.leader);
  const auto sent = ask_nodes(servers, {.kind = std::string{wire::remote_report_kind},
                                        .query = topic.topic.name,
                                        .nodes = {leaders.begin(), leaders.end()},
                                        .timeout_ms = remote_partitions_wait_ms});
  if (!sent)
    return {"the leaders could not be asked for their remote parts: " + to_text(sent.error())};
  std::vector<std::string> notices;
  for (const auto& each : *sent) {
    const auto read = read_remote_report(each);
    if (!read.report) {
      notices.push_back("node " + std::to_string(each.node.value) +
                        " has not reported its remote parts: " + read.error);
      continue;
    }
    for (const auto& led : read.report->partitions) {
      const auto row =
          std::ranges::find(topic.partitions, led.partition, &wire::partition_info::partition);
      if (row == topic.partitions.end())
        continue;
      row->remote = led.remote;
      row->bytes = led.local_bytes;
    }
  }
  return notices;
}

bool uses_bucket(const wire::topic_description& topic) noexcept {
  return wire::is_tiered(topic.topic.policy.settings) ||
         std::ranges::any_of(topic.partitions,
                             [](const auto& each) { return each.remote.has_value(); });
}

} // namespace lance::client
