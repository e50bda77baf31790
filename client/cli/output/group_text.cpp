#include "client/cli/output/group_text.hpp"

#include <algorithm>

#include "client/cli/input/units.hpp"
#include "client/cli/output/table.hpp"

namespace lance::client::cli {

namespace {

std::string records_text(const group_lag& lag) {
  return lag.records ? std::to_string(*lag.records) : "?";
}

std::string age_text(const group_lag& lag) {
  return lag.bytes == 0 ? "-" : show_seconds(lag.age_ns / s_in_ns);
}

// COMMITTED and END are bytes, as they always were; the last columns have the same as records.
std::string counted_in(const wire::group_description& group) {
  std::size_t all = 0;
  std::size_t records = 0;
  for (const auto& one : group.partitions) {
    all += one.committed ? 1 : 0;
    records += one.committed_record ? 1 : 0;
  }
  if (records == all)
    return all == 0 ? "none committed" : "in bytes, committed with record numbers";
  return records == 0 ? "in bytes, committed without record numbers"
                      : "in bytes, " + std::to_string(records) + " of " + std::to_string(all) +
                            " committed with record numbers";
}

std::string reader_of(const wire::group_partition_info& one) {
  if (one.owner == one.target)
    return one.owner.empty() ? "-" : one.owner;
  return (one.owner.empty() ? "-" : one.owner) + " -> " + (one.target.empty() ? "-" : one.target);
}

std::string cause_of(const wire::group_rebalance& last) {
  return last.cause + (last.member.empty() ? "" : " (" + last.member + ")");
}

std::string stability_of(const wire::group_summary& group) {
  return group.rebalancing ? "rebalancing" : group.members == 0 ? "empty" : "stable";
}

// Kafka's clients get their ids from the server; people know the client id and the address.
std::string line_of(const wire::group_member_info& member) {
  auto line = "  " + member.name + (member.is_static ? " (static)" : "");
  if (!member.client.empty())
    line += " client " + member.client;
  if (!member.host.empty())
    line += " from " + member.host;
  return line;
}

struct partition_row : wire::group_partition_info {
  std::optional<group_lag> lag = std::nullopt; ///< none: the log could not be asked
};
struct group_row : wire::group_summary {
  group_lag lag = {};
};

// The number of the next record to be produced, as far as it is known.
std::optional<std::uint64_t> end_record_of(const partition_row& one) {
  if (!one.committed_record || !one.lag || !one.lag->records)
    return std::nullopt;
  return one.committed_record->value + *one.lag->records;
}

auto of_lag(std::string (*show)(const group_lag&)) {
  return [show](const partition_row& one) { return one.lag ? show(*one.lag) : "?"; };
}

auto committed_text(const char* unit) {
  return [unit](const partition_row& one) -> std::string {
    if (!one.committed)
      return "-";
    return one.unplaced ? "?" : unit + std::to_string(one.committed->value);
  };
}

std::string end_text(const group_lag& lag) {
  return std::to_string(lag.end.value);
}

std::string table_of_partitions(const group_view& view, bool records_first) {
  std::vector<partition_row> rows;
  for (std::size_t at = 0; at < view.group.partitions.size(); ++at)
    rows.push_back(
        {view.group.partitions[at], at < view.lags.size() ? view.lags[at] : std::nullopt});
  using row = partition_row;
  const auto as_record = [](record_number number) { return show_record(number.value); };
  const auto end_of = [](const row& one) {
    return one.lag ? std::optional{one.lag->end_record} : std::nullopt;
  };
  if (records_first)
    return table_of<row>(rows, {{"TOPIC", &row::topic},
                                {"PARTITION", &row::partition},
                                {"COMMITTED", &row::committed_record, as_record},
                                {"END", end_of, as_record},
                                {"LAG", of_lag(records_text)},
                                {"BEHIND", of_lag(age_text)},
                                {"MEMBER", reader_of},
                                {"COMMITTED-BYTE", committed_text("byte:")}});
  return table_of<row>(rows, {{"TOPIC", &row::topic},
                              {"PARTITION", &row::partition},
                              {"COMMITTED", committed_text("")},
                              {"END", of_lag(end_text)},
                              {"LAG", of_lag(records_text)},
                              {"BEHIND", of_lag(age_text)},
                              {"MEMBER", reader_of},
                              {"NEXT-RECORD", &row::committed_record},
                              {"END-RECORD", end_record_of}});
}

std::string line_of(const wire::group_gap& gap) {
  return "  " + show_time(gap.time_ms / 1000) + "  " + gap.topic + "/" +
         std::to_string(gap.partition) + "  " + show_record(gap.first_record) + " to " +
         show_record(gap.end_record - 1) + "  " + show_count(gap.records, "record") +
         (gap.merged ? " of these, " : ", ") + printable_in_line(wire::text_of(gap));
}

std::string line_of(const wire::group_event& event) {
  return "  " + show_time(event.time_ms / 1000) + "  " +
         printable_in_line(text_of(event) + (event.by.empty() ? "" : "; by " + event.by) +
                           (event.undo.empty() ? "" : "; to undo it: " + event.undo));
}

} // namespace

std::string many_lines(const group_view& view, bool records_first) {
  const auto& group = view.group;
  fact_lines lines{13};
  lines.add("group", group.name);
  lines.add("coordinator", "node " + std::to_string(group.coordinator.value));
  lines.add("generation", group.generation);
  if (group.state.empty()) {
    lines.add("strategy", group.strategy);
    lines.add("reset", group.reset);
  } else { // its members assign the partitions, and know where to begin
    lines.add("type", "classic");
    lines.add("state", group.state);
    lines.add("protocol",
              group.protocol_type + (group.protocol.empty() ? "" : ", ") + group.protocol);
  }
  if (const auto ms = group.consumer_session_timeout_ms; ms != 0)
    lines.add("setting", "consumer.session.timeout.ms=" + std::to_string(ms));
  if (const auto ms = group.consumer_heartbeat_interval_ms; ms != 0)
    lines.add("setting", "consumer.heartbeat.interval.ms=" + std::to_string(ms));
  lines.add("members", group.members.size());
  for (const auto& member : group.members)
    lines.add_line(line_of(member));
  if (const auto unrest = unrest_of(group); !unrest.empty())
    lines.add("restless", unrest);
  else if (!group.recent.empty())
    lines.add("last change", cause_of(group.recent.back()));
  if (group.missed_records > 0)
    lines.add("gaps", show_count(group.missed_records, "record") +
                          " passed over, including any markers, aborted and compacted records");
  for (const auto& gap : group.gaps)
    lines.add_line(line_of(gap));
  if (!group.events.empty())
    lines.add("events", group.events.size());
  for (const auto& event : group.events)
    lines.add_line(line_of(event));
  if (group.partitions.empty())
    return lines.take();
  if (!records_first)
    lines.add("offsets", counted_in(group));
  return lines.take() + table_of_partitions(view, records_first);
}

std::string table(const std::vector<wire::group_summary>& groups,
                  const std::vector<group_lag>& lags) {
  if (groups.empty())
    return {};
  std::vector<group_row> rows;
  for (std::size_t at = 0; at < groups.size(); ++at)
    rows.push_back({groups[at], lags[at]});
  using row = group_row;
  return table_of<row>(rows, {{"GROUP", &row::name},
                              {"MEMBERS", &row::members},
                              {"PARTITIONS", &row::partitions},
                              {"LAG", &row::lag, records_text},
                              {"BEHIND", &row::lag, age_text},
                              {"STATE", stability_of}});
}

} // namespace lance::client::cli
