#include "client/cli/output/mirror_text.hpp"

#include <algorithm>
#include <map>
#include <span>
#include <vector>

#include "client/admin/mirrors.hpp"
#include "client/cli/output/json_text.hpp"
#include "client/cli/output/table.hpp"
#include "runtime/shell_word.hpp"
#include "wire/json_layout.hpp"

namespace lance::client::cli {

namespace {

using mirror_cells = std::vector<std::vector<std::string>>;
using mirror_rows = std::vector<const wire::mirror_topic_status*>;

std::string mirror_table(mirror_cells lines) {
  for (auto& line : lines)
    for (auto& cell : line)
      cell = printable_in_line(cell);
  return lines.size() > 1 ? aligned(lines) : std::string{};
}

std::string mirror_names(std::span<const std::string> names) {
  std::string text;
  for (const auto& each : names)
    text += (text.empty() ? "" : ",") + each;
  return text.empty() ? "-" : text;
}

std::string mirror_offset(std::int64_t offset) {
  return offset < 0 ? "-" : std::to_string(offset);
}

std::string mirror_age(std::optional<std::uint64_t> ms) {
  if (!ms)
    return "-";
  return *ms < 10'000 ? std::to_string(*ms) + "ms" : show_seconds(*ms / 1000);
}

mirror_rows mirror_rows_of(const wire::mirror_list& list, std::string_view link) {
  mirror_rows rows;
  for (const auto& each : list.topics)
    if (each.row.link == link)
      rows.push_back(&each);
  return rows;
}

std::string mirror_link_lines(const wire::mirror_link_status& status) {
  const auto& link = status.link;
  const auto& facts = status.facts;
  fact_lines lines{13};
  lines.add("link", link.name);
  lines.add("from", mirror_names(link.from) +
                        (link.source_cluster.empty() ? "" : ", cluster " + link.source_cluster));
  if (!link.credentials.empty())
    lines.add("credentials", link.credentials);
  lines.add("topics", mirror_names(link.topics));
  if (!link.groups.empty())
    lines.add("groups", mirror_names(link.groups) + ": " + std::to_string(facts.groups_copied) +
                            " copied, " + std::to_string(facts.groups_own) + " own");
  if (link.acls || link.users)
    lines.add("access", std::string{!link.users ? "ACLs"
                                    : link.acls ? "ACLs and users"
                                                : "users"} +
                            ", last copied " + show_mirror_time(facts.access_ms));
  if (link.rate > 0)
    lines.add("rate", show_bytes(link.rate) + "/s");
  if (link.since_ms > 0)
    lines.add("since", show_mirror_time(link.since_ms));
  if (!facts.groups_waiting.empty())
    lines.add("waiting", "clients wait here for the groups " + mirror_names(facts.groups_waiting));
  if (!facts.groups_split.empty())
    lines.add("split",
              "own groups have members at the source: " + mirror_names(facts.groups_split));
  if (!status.refused_names.empty())
    lines.add("refused",
              "clients tried to create the topics " + mirror_names(status.refused_names));
  if (facts.error.is_set()) {
    lines.add("trouble", mirror_error_text(facts.error));
    lines.add("remedy", wire::mirror_remedy(facts.error.cause, link.name, {}));
  }
  for (const auto& each : facts.notes)
    lines.add("note", mirror_note_line(each, link.name));
  return lines.take();
}

std::string mirror_remarks(const wire::mirror_topic_status& topic) {
  const auto& row = topic.row;
  std::string text;
  const auto say = [&](const std::string& remark) {
    text += printable_in_line(row.name + ": " + remark) + "\n";
  };
  const auto explain = [&](const char* label, const wire::mirror_error& error) {
    say(label + mirror_error_text(error));
    text += "  " + printable_in_line(wire::mirror_remedy(error.cause, row.link, row.name)) + "\n";
  };
  const bool has_failed = row.error.is_set() && (row.is_fetched() || row.is_forked());
  if (topic.error.is_set() && (!has_failed || topic.error != row.error))
    explain("", topic.error);
  if (has_failed)
    explain("the last operation failed with ", row.error);
  if (row.state == wire::mirror_state::stopped && row.forwards())
    say("producers here still write to the source");
  for (const auto& gap : row.gaps)
    say("the source deleted offsets " + std::to_string(gap.from) + " to " +
        std::to_string(gap.to - 1) + " of partition " + std::to_string(gap.partition) +
        " before they were copied, at " + show_mirror_time(gap.at_ms));
  if (row.gaps.size() >= wire::mirror_notes_max)
    say("all gaps together have " + show_count(row.gap_offsets, "offset"));
  for (const auto& each : row.left_out)
    say("left out " + each);
  if (topic.beyond_fork > 0)
    say("the source has " + show_count(topic.beyond_fork, "offset") +
        " beyond the fork: " + runtime::lnc_command("mirror missing", {row.link, row.name}));
  if (topic.jumped > 0)
    say("producers have lost " + show_count(topic.jumped, "acknowledged record") +
        " in the fail-over");
  return text;
}

std::string age_since(std::int64_t then_ms, std::int64_t now_ms) {
  return then_ms <= 0 ? "-"
                      : mirror_age(static_cast<std::uint64_t>(std::max(now_ms, then_ms) - then_ms));
}

std::string last_direct_write(const wire::mirror_topic_status& topic, std::int64_t now_ms) {
  if (topic.direct_write_ms > 0)
    return age_since(topic.direct_write_ms, now_ms) + " ago";
  return topic.observed_ms > 0 && topic.row.is_fetched()
             ? "none in " + age_since(topic.observed_ms, now_ms)
             : "-";
}

std::string mirror_group_lines(const wire::mirror_link_status& status, std::int64_t now_ms) {
  mirror_cells groups{{"GROUP", "STATE", "AGE"}};
  std::string remarks;
  for (const auto& each : status.groups) {
    groups.push_back(
        {each.name, std::string{wire::to_text(each.state)},
         age_since(each.state == wire::mirror_group_state::own ? 0 : each.copied_ms, now_ms)});
    if (!each.detail.empty())
      remarks += printable_in_line("group " + each.name + ": " + each.detail) + "\n";
  }
  if (status.more_groups > 0)
    remarks += show_count(status.more_groups, "more group") + " are not listed\n";
  if (status.groups.empty())
    return {};
  return "\n" + mirror_table(std::move(groups)) + (remarks.empty() ? "" : "\n" + remarks);
}

std::string mirror_topic_lines(const mirror_rows& rows, std::int64_t now_ms) {
  mirror_cells topics{
      {"TOPIC", "STATE", "PARTITIONS", "LAG", "AGE", "COMPLETE UP TO", "DIRECT WRITE"}};
  mirror_cells partitions{{"PARTITION", "END", "SOURCE END", "COMPLETE UP TO", "TROUBLE"}};
  std::string remarks;
  for (const auto* each : rows) {
    const auto& row = each->row;
    const auto age = mirror_age_ms(*each, now_ms);
    topics.push_back({row.name, show_mirror_state(row), std::to_string(each->partition_count),
                      each->lag && !row.is_forked() ? std::to_string(*each->lag) : "-",
                      mirror_age(age), show_mirror_time(age ? each->complete_ms : 0),
                      last_direct_write(*each, now_ms)});
    remarks += mirror_remarks(*each);
    if (row.is_forked())
      continue;
    for (const auto& part : each->partitions)
      partitions.push_back({row.name + "/" + std::to_string(part.partition),
                            mirror_offset(part.end), mirror_offset(part.source_end),
                            show_mirror_time(part.complete_ms),
                            part.error.is_set() ? mirror_error_text(part.error) : "-"});
  }
  std::string text;
  for (const auto& block :
       {mirror_table(std::move(topics)), mirror_table(std::move(partitions)), remarks})
    if (!block.empty())
      text += "\n" + block;
  return text;
}

} // namespace

std::string show_mirror_time(std::int64_t unix_ms) {
  if (unix_ms <= 0)
    return "-";
  auto text = show_time(static_cast<std::uint64_t>(unix_ms / 1000));
  if (text.ends_with('Z'))
    text.insert(text.size() - 1, "." + std::to_string(1000 + unix_ms % 1000).substr(1));
  return text;
}

std::string show_mirror_state(const wire::mirror_topic& row) {
  if (row.deleted && row.step == wire::mirror_step::none)
    return "deleted";
  std::string text{wire::to_text(row.state)};
  if (row.step != wire::mirror_step::none)
    text += " (" + std::string{wire::to_text(row.step)} + ")";
  return text;
}

std::string mirror_link_table(const wire::mirror_list& list) {
  mirror_cells lines{{"LINK", "FROM", "PATTERNS", "TOPICS", "AGE", "TROUBLE"}};
  for (const auto& each : list.links) {
    std::map<std::string, std::size_t> states;
    std::optional<std::uint64_t> oldest;
    auto cause = each.facts.error.cause;
    for (const auto* topic : mirror_rows_of(list, each.link.name)) {
      ++states[topic->row.deleted ? "deleted" : std::string{wire::to_text(topic->row.state)}];
      oldest = std::max(oldest, mirror_age_ms(*topic, list.now_ms));
      if (cause == wire::mirror_cause::none)
        cause = topic->error.cause;
    }
    std::string counts;
    for (const auto& [state, count] : states)
      counts += (counts.empty() ? "" : ", ") + std::to_string(count) + " " + state;
    lines.push_back({each.link.name, mirror_names(each.link.from), mirror_names(each.link.topics),
                     counts.empty() ? "-" : counts, mirror_age(oldest),
                     cause == wire::mirror_cause::none ? "-" : std::string{wire::to_text(cause)}});
  }
  return mirror_table(std::move(lines));
}

std::string mirror_status_text(const wire::mirror_list& list) {
  // A topic can lack its link: the link was deleted, or the caller may not see it.
  std::map<std::string, std::string> heads;
  for (const auto& each : list.topics)
    heads[each.row.link] =
        "link         " + (each.row.link.empty() ? "(deleted)" : printable_in_line(each.row.link)) +
        "\n";
  std::map<std::string, std::string> groups;
  for (const auto& each : list.links) {
    heads[each.link.name] = mirror_link_lines(each);
    groups[each.link.name] = mirror_group_lines(each, list.now_ms);
  }
  std::string text;
  for (const auto& [link, head] : heads)
    text += (text.empty() ? "" : "\n") + head +
            mirror_topic_lines(mirror_rows_of(list, link), list.now_ms) + groups[link];
  if (const auto forks = mirror_fork_text(list); !forks.empty())
    text += "\n" + forks;
  return text;
}

std::string mirror_topic_line(const wire::mirror_topic_status& topic, std::int64_t now_ms) {
  auto text = "mirror of link '" + topic.row.link + "': " + show_mirror_state(topic.row);
  if (mirror_age_ms(topic, now_ms))
    text += ", complete up to " + show_mirror_time(topic.complete_ms);
  if (topic.error.is_set())
    text += "; " + mirror_error_text(topic.error);
  return printable_in_line(text) + "\n";
}

std::string mirror_fork_text(const wire::mirror_list& list) {
  mirror_cells forks{{"PARTITION", "FORK", "SOURCE END", "COMPLETE UP TO"}};
  std::string aborted;
  for (const auto& each : list.topics) {
    const auto& row = each.row;
    if (!row.is_forked() || row.partitions.empty())
      continue;
    for (std::size_t at = 0; at < row.partitions.size(); ++at) {
      const auto& fork = row.partitions[at];
      forks.push_back({row.name + "/" + std::to_string(at), mirror_offset(fork.fork),
                       mirror_offset(fork.source_end), show_mirror_time(fork.complete_ms)});
    }
    const auto name = printable_in_line(row.name);
    for (const auto& open : row.aborted)
      aborted += name + "/" + std::to_string(open.partition) +
                 ": aborted the transaction of producer " + std::to_string(open.producer) +
                 " from offset " + std::to_string(open.first_offset) + "\n";
    if (row.aborted_count > row.aborted.size())
      aborted += name + ": aborted " +
                 show_count(row.aborted_count - row.aborted.size(), "more transaction") + "\n";
  }
  if (!aborted.empty())
    aborted += "These transactions may be committed in other partitions.\n";
  return mirror_table(std::move(forks)) + aborted;
}

std::string mirror_failover_loss(const wire::mirror_topic_status& topic) {
  if (topic.row.is_forked() || topic.row.deleted)
    return {};
  return printable_in_line(
      "the open transactions of topic '" + topic.row.name + "', and the records that it lacks" +
      (topic.lag ? " (" + show_count(*topic.lag, "offset") + " at the last contact)" : "") +
      (topic.complete_ms > 0 ? "; it is complete up to " + show_mirror_time(topic.complete_ms)
                             : "; it is not known to have been complete"));
}

std::string mirror_note_line(const wire::mirror_note& note, const std::string& link) {
  constexpr std::string_view of_topic = "topic ";
  auto text = (note.subject.empty() ? "" : note.subject + ": ") + mirror_error_text(note.error);
  const auto topic = note.subject.starts_with(of_topic) ? note.subject.substr(of_topic.size()) : "";
  if (note.error.is_set()) {
    if (text.ends_with('.'))
      text.pop_back();
    text += "; " +
            wire::mirror_remedy(note.error.cause, link, wire::valid_topic_name(topic) ? topic : "");
  }
  return printable_in_line(text);
}

std::string mirror_survey_text(const wire::mirror_survey& survey, const std::string& link) {
  mirror_cells topics{{"TOPIC", "PARTITIONS", "SIZE"}};
  for (const auto& each : survey.topics)
    topics.push_back(
        {each.name, std::to_string(each.partitions), each.bytes ? show_bytes(*each.bytes) : "-"});
  auto text = mirror_table(std::move(topics)) + show_count(survey.topics.size(), "topic") + ", " +
              show_count(survey.groups, "group") + ", " + show_count(survey.acls, "ACL");
  if (!survey.source_cluster.empty())
    text += " in the cluster " + printable_in_line(survey.source_cluster);
  text += "\n";
  for (const auto& each : survey.notes)
    text += (each.blocks ? "blocks: " : "note: ") + mirror_note_line(each, link) + "\n";
  return text;
}

std::string mirror_list_json(const wire::mirror_list& list) {
  auto object = wire::json_writer::value_of(list);
  for (std::size_t at = 0; at < list.topics.size(); ++at)
    if (list.topics[at].error.is_set())
      object["topics"][at]["remedy"] = mirror_topic_remedy(list.topics[at]);
  return json_text(object) + "\n";
}

} // namespace lance::client::cli
