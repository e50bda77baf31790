#include "client/health/mirror_problems.hpp"

#include <algorithm>
#include <map>
#include <set>

#include "client/admin/mirrors.hpp"
#include "client/records/units.hpp"
#include "runtime/shell_word.hpp"

namespace lance::client {

namespace {

/// The alert LanceMirrorBehind has the same limit.
constexpr std::uint64_t mirror_behind_ms = 60'000;

class link_advisor {
 public:
  // A caller that may not describe the cluster gets the topics without their link.
  link_advisor(const wire::mirror_list& list, const std::string& name, std::vector<problem>& to)
      : list_(list), name_(name), to_(to) {
    for (const auto& each : list.links)
      if (each.link.name == name)
        status_ = each;
    for (const auto& each : list.topics)
      if (each.row.link == name && !each.row.deleted)
        topics_.push_back(&each);
  }

  void add_all() {
    add_source();
    add_behind();
    add_gap();
    add_diverged();
    add_refused();
    add_incomplete();
  }

 private:
  // A row's own error is that of a stopped topic or a failed operation, which lnc has reported.
  void add_source() {
    auto made = problem_of("mirror_source", name_);
    auto error = status_.facts.error;
    std::string topic;
    for (const auto* each : topics_) {
      if (!each->row.is_fetched() || !each->error.is_set() || each->error == each->row.error)
        continue;
      made.topics.names.push_back(each->row.name);
      if (!error.is_set()) {
        error = each->error;
        topic = each->row.name;
      }
    }
    if (!error.is_set())
      return;
    made.cause = as_sentence("the last attempt failed with " + mirror_error_text(error));
    // The remedy suggests a fail-over only if it gets a topic, and an own topic needs none.
    const auto awaits_source = [](const auto* each) { return !each->row.is_forked(); };
    if (topic.empty() && error.cause == wire::mirror_cause::unreachable &&
        std::ranges::any_of(topics_, awaits_source))
      topic = "TOPIC";
    made.remedy = as_sentence(wire::mirror_remedy(error.cause, name_, topic));
    if (has_moved_all(list_, name_)) {
      made.remedy += " All topics of the link are own.";
      made.commands.push_back({"If the source will not return", lnc_line("mirror delete", name_)});
    }
    to_.push_back(std::move(made));
  }

  void add_behind() {
    auto made = problem_of("mirror_behind", name_);
    // A first copy has no age yet, and is behind if it still lacks records after a minute.
    const bool settled =
        list_.now_ms - status_.link.created_ms > static_cast<std::int64_t>(mirror_behind_ms);
    std::uint64_t oldest_ms = 0;
    std::uint64_t lag = 0;
    for (const auto* each : topics_) {
      const auto age = mirror_age_ms(*each, list_.now_ms);
      const bool behind = age ? *age > mirror_behind_ms : settled && each->lag.value_or(0) > 0;
      if (!each->row.is_fetched() || !behind)
        continue;
      made.topics.names.push_back(each->row.name);
      oldest_ms = std::max(oldest_ms, age.value_or(0));
      lag += each->lag.value_or(0);
    }
    const auto& names = made.topics.names;
    if (names.empty())
      return;
    made.cause = "The copy of " + and_more(names.front(), names.size()) +
                 (oldest_ms > 0 ? " is up to " + spell_seconds(oldest_ms / 1000) + " old"
                                : " has not been complete yet") +
                 ", and lacked " + show_count(lag, "offset") +
                 " at the last contact. A fail-over would lose the newer records.";
    if (oldest_ms > 0)
      made.since_ms = static_cast<std::uint64_t>(list_.now_ms) - oldest_ms + mirror_behind_ms;
    made.remedy = "If the lag does not shrink, check the network, the quotas at the source, and "
                  "the disks here.";
    if (status_.link.rate > 0) {
      made.remedy += " The link fetches at most " + show_bytes(status_.link.rate) + " a second.";
      made.commands.push_back({"Remove the limit", lnc_line("mirror set", name_, "--rate 0")});
    }
    to_.push_back(std::move(made));
  }

  void add_gap() {
    auto made = problem_of("mirror_gap", name_);
    std::uint64_t offsets = 0;
    for (const auto* each : topics_) {
      if (!has_recent_gap(each->row, list_.now_ms))
        continue;
      made.topics.names.push_back(each->row.name);
      offsets += each->row.gap_offsets;
    }
    const auto& names = made.topics.names;
    if (names.empty())
      return;
    made.cause = "The source deleted " + show_count(offsets, "offset") + " of " +
                 and_more(names.front(), names.size()) + " before they were copied.";
    made.remedy = "Tell the readers of these topics. A longer retention at the source prevents "
                  "further gaps.";
    to_.push_back(std::move(made));
  }

  void add_diverged() {
    auto made = problem_of("mirror_diverged", name_);
    std::uint64_t offsets = 0;
    for (const auto* each : topics_)
      if (each->beyond_fork > 0) {
        made.topics.names.push_back(each->row.name);
        offsets += each->beyond_fork;
      }
    made.groups.names = status_.facts.groups_split;
    const auto& topics = made.topics.names;
    const auto& groups = made.groups.names;
    if (topics.empty() && groups.empty())
      return;
    if (!topics.empty()) {
      made.cause = "The source has " + show_count(offsets, "offset") + " beyond the fork of " +
                   and_more(topics.front(), topics.size()) + ".";
      made.commands.push_back({"Print the records that are not here",
                               runtime::lnc_command("mirror missing", {name_, topics.front()})});
    }
    if (!groups.empty())
      made.cause += std::string{topics.empty() ? "" : " "} + "The own group " +
                    and_more(groups.front(), groups.size()) + " has members at the source.";
    made.remedy = "Restart the applications that still use the source with this cluster's address.";
    to_.push_back(std::move(made));
  }

  void add_refused() {
    const auto& names = status_.refused_names;
    if (names.empty())
      return;
    auto made = problem_of("mirror_name_refused", name_);
    made.topics.names = names;
    made.cause = "A client waits for the topic " + and_more(names.front(), names.size()) +
                 ". The name matches the link's patterns, so the topic is not created here "
                 "automatically.";
    made.remedy = "Create the topic at the source, and it is copied. If it belongs only here, "
                  "exclude it from the link's patterns with !NAME.";
    to_.push_back(std::move(made));
  }

  void add_incomplete() {
    auto made = problem_of("mirror_incomplete", name_);
    std::vector<std::string> remarks;
    for (const auto& each : status_.groups) {
      if (each.detail.empty() || each.state == wire::mirror_group_state::split)
        continue;
      const bool waits = each.state == wire::mirror_group_state::waiting;
      remarks.push_back("group " + each.name + (waits ? " waits here: " : ": ") + each.detail);
      made.groups.names.push_back(each.name);
    }
    for (const auto* each : topics_) {
      const auto& row = each->row;
      if (each->jumped > 0)
        remarks.push_back("the producers of " + row.name + " have lost " +
                          show_count(each->jumped, "acknowledged record") + " in the fail-over");
      if (!row.left_out.empty() && !row.is_forked())
        remarks.push_back("topic " + row.name + " lacks the setting " + row.left_out.front());
      if (each->jumped > 0 || (!row.left_out.empty() && !row.is_forked()))
        made.topics.names.push_back(row.name);
    }
    for (const auto& each : status_.facts.notes)
      remarks.push_back(each.subject + ": " + mirror_error_text(each.error));
    if (remarks.empty())
      return;
    made.cause = as_sentence(remarks.front());
    if (remarks.size() > 1)
      made.cause += " The link has " + show_count(remarks.size() - 1, "more remark") + ".";
    made.remedy = "Check that the applications do not need what is missing.";
    to_.push_back(std::move(made));
  }

  const wire::mirror_list& list_;
  const std::string& name_;
  std::vector<problem>& to_;
  wire::mirror_link_status status_;
  std::vector<const wire::mirror_topic_status*> topics_;
};

} // namespace

std::vector<wire::finding> stopped_mirrors(const wire::mirror_list& list) {
  std::map<std::pair<std::string, wire::mirror_cause>,
           std::vector<const wire::mirror_topic_status*>>
      stopped;
  for (const auto& each : list.topics)
    if (needs_operator(each.row))
      stopped[{each.row.link, each.error.cause}].push_back(&each);
  std::vector<wire::finding> found;
  found.reserve(stopped.size());
  for (const auto& [key, topics] : stopped) {
    const auto& first = *topics.front();
    auto why = mirror_error_text(first.error);
    if (why.ends_with('.'))
      why.pop_back();
    wire::finding made{
        .kind = "mirror_stopped",
        .problem = runtime::without_controls("link '" + key.first + "' has stopped copying " +
                                             and_more(first.row.name, topics.size()) + ": " + why),
        .remedy = runtime::without_controls(mirror_topic_remedy(first)),
        .count = static_cast<std::uint32_t>(topics.size())};
    for (const auto* each : topics)
      if (made.concerns.size() < wire::finding_concerns_max)
        made.concerns.push_back(each->row.name);
    found.push_back(std::move(made));
  }
  return found;
}

std::vector<problem> mirror_problems(const wire::mirror_list& list) {
  std::set<std::string> names;
  for (const auto& each : list.links)
    names.insert(each.link.name);
  for (const auto& each : list.topics)
    if (!each.row.link.empty())
      names.insert(each.row.link);
  std::vector<problem> found;
  for (const auto& name : names)
    link_advisor{list, name, found}.add_all();
  return found;
}

} // namespace lance::client
