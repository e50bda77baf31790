#include "actors/groups/lag_gaps.hpp"

#include <algorithm>
#include <optional>
#include <set>

namespace lance::actors {

namespace {

/// Remembers what the leaders have said, since many groups have the same question.
class leader_answers {
 public:
  explicit leader_answers(client::admin& server) : server_(server) {}

  /// Returns false if the leader does not answer.
  bool complete(cluster::gap_check& check, log_id log, std::uint64_t known_end) {
    const std::pair key{log, check.sample.lowest};
    auto known = answers_.find(key);
    if (known == answers_.end()) {
      const auto told = lookup(log, wire::lookup_kind::deletions, key.second);
      if (!told)
        return false;
      known = answers_.emplace(key, *told).first;
    }
    const auto& told = known->second;
    check.deleted = told.deleted_end().value;
    check.passed = (told.offset.value & wire::deletion_passed) != 0;
    check.unwatched = (told.offset.value & wire::deletion_unwatched) != 0;
    check.lost = (told.offset.value & wire::deletion_lost) != 0;
    check.set_back = told.first_record.value < known_end;
    check.beyond = !check.set_back && told.first_record.value < check.sample.position;
    if (check.set_back || check.beyond)
      check.end = told.first_record.value;
    return true;
  }

  /// Returns null if the leader does not answer.
  const std::vector<wire::sent_range>* sent(log_id log) {
    if (const auto known = sent_.find(log); known != sent_.end())
      return &known->second;
    std::vector<wire::sent_range> ranges;
    while (ranges.empty() || ranges.back().first != ranges.back().end) {
      const auto told = ranges.size() > wire::sent_ranges_max
                            ? std::nullopt
                            : lookup(log, wire::lookup_kind::sent, ranges.size());
      if (!told)
        return nullptr;
      ranges.push_back(wire::sent_range::of(*told));
    }
    return &(sent_[log] = std::move(ranges));
  }

  /// Takes the markers, aborted records and compacted ones off the front of each unsent range that
  /// is still in the log. A range that has nothing else is no gap.
  void skip_markers(cluster::gap_check& check, log_id log, client::lag_look& lags) {
    const cluster::gap_range kept{std::max(check.sample.lowest, check.start),
                                  check.sample.position};
    for (const auto& [first, end] : cluster::without(kept, check.read)) {
      const auto lag = lags.at({.log = log,
                                .committed = byte_offset{},
                                .committed_record = record_number{first},
                                .unplaced = true});
      if (!lag || lag->skipped > 0 || !lag->next_record || lag->next_record->value <= first)
        continue;
      // A read also passes over the records that are deleted meanwhile.
      const auto start = lookup(log, wire::lookup_kind::earliest, 0);
      if (start && start->first_record.value <= first)
        cluster::add_read(check, {first, std::min(end, lag->next_record->value)});
    }
  }

 private:
  /// Each leader that does not answer delays the look by seconds.
  static constexpr std::size_t silent_logs_max = 3;

  std::optional<wire::offset_lookup_reply> lookup(log_id log, wire::lookup_kind kind,
                                                  std::uint64_t value) {
    if (silent_.contains(log) || silent_.size() == silent_logs_max)
      return std::nullopt;
    const auto told = server_.lookup(log, kind, value);
    if (told)
      return *told;
    silent_.insert(log);
    return std::nullopt;
  }

  client::admin& server_;
  std::map<log_id, std::vector<wire::sent_range>> sent_;
  std::map<std::pair<log_id, std::uint64_t>, wire::offset_lookup_reply> answers_;
  std::set<log_id> silent_;
};

// librdkafka commits nothing below an offset that it has fetched from the coordinator. So while a
// group is beyond the end, the record at which a member has last begun stands for its commit.
void follow_jump(cluster::gap_question& asked, cluster::gap_check& check,
                 const cluster::group_readers& readers, std::span<const wire::sent_range> sent) {
  auto begun = check.sample.lowest;
  for (const auto& each : sent)
    if (each.first < each.end && std::ranges::contains(readers.tags, each.reader))
      begun = std::max(begun, each.first);
  if (begun == check.sample.lowest || begun > check.end)
    return;
  asked.sample.position = check.sample.position = begun;
  check.beyond = false;
}

bool has_fetched(const lag_slice::event& reset, cluster::gap_range skipped,
                 std::span<const wire::sent_range> sent) {
  const auto address_of = [](wire::reader_tag tag) { return static_cast<std::uint32_t>(tag); };
  cluster::gap_check fetched;
  for (const auto& each : sent)
    if (std::ranges::contains(reset.committers, address_of(each.reader), address_of) &&
        !std::ranges::contains(reset.members, each.reader))
      cluster::add_read(fetched, {each.first, each.end});
  return cluster::without(skipped, fetched.read).empty();
}

} // namespace

void find_commits_among_resets(std::vector<lag_slice::event>& events, client::admin& server) {
  leader_answers leaders{server};
  for (auto& event : events) {
    if (event.skipped.empty())
      continue;
    if (std::ranges::all_of(event.skipped, [&](const auto& each) {
          const auto* sent = leaders.sent(each.first);
          return sent != nullptr && has_fetched(event, each.second, *sent);
        })) {
      event.stored.unread = 0;
      event.stored.partial = true;
    } else {
      event.stored.offsets.clear();
    }
  }
}

lag_gaps::lag_gaps(lag_slice& slice) {
  for (auto& each : slice.groups)
    if (!each.questions.empty() || !each.unstarted.empty())
      groups_.push_back({each.description.name, std::exchange(each.questions, {}),
                         std::exchange(each.readers, {}), std::exchange(each.unstarted, {}),
                         each.has_level_6});
}

void lag_gaps::note(const wire::group_partition_info& partition, const client::group_lag& lag) {
  if (partition.committed_record && lag.next_record && lag.skipped == 0)
    next_records_[{partition.log, partition.committed_record->value}] = lag.next_record->value;
}

lag_gaps::findings lag_gaps::ask(client::admin& server, client::lag_look& lags) const {
  findings found;
  std::set<log_id> asked_logs;
  for (const auto& group : groups_) {
    for (const auto& [log, question] : group.questions)
      asked_logs.insert(log);
    for (const auto& [log, start] : group.unstarted)
      asked_logs.insert(log);
  }
  if (asked_logs.empty())
    return found;
  const std::vector logs(asked_logs.begin(), asked_logs.end());
  const auto extents = server.extents(logs, false);
  if (!extents)
    return found;
  const auto extent_of = [&](log_id log) -> const auto& {
    return extents->at(
        static_cast<std::size_t>(std::ranges::lower_bound(logs, log) - logs.begin()));
  };
  leader_answers leaders{server};
  for (const auto& [name, questions, readers, unstarted, has_level_6] : groups_) {
    cluster::starts_noted starts{name, 0, {}};
    for (const auto& [log, start] : unstarted)
      if (const auto& extent = extent_of(log))
        starts.starts.push_back({start.at, extent->last.first_record.value, start.revision});
    if (!starts.starts.empty())
      found.starts.push_back(std::move(starts));
    for (auto [log, asked] : questions) {
      const auto& extent = extent_of(log);
      if (!extent)
        continue;
      const auto next = next_records_.find({log, asked.sample.position});
      cluster::gap_check check{.sample = asked.sample,
                               .start = extent->first.first_record.value,
                               .end = extent->last.first_record.value,
                               .next = next == next_records_.end() ? 0 : next->second};
      if (cluster::needs_deletions(asked, check) && !leaders.complete(check, log, asked.known_end))
        continue;
      if (check.beyond)
        found.beyond.try_emplace(name, offset_beyond_end{log, asked.sample.position, check.end});
      check.beyond = check.beyond && has_level_6;
      if (check.beyond && asked.is_new && asked.sample.may_jump)
        if (const auto* sent = leaders.sent(log))
          follow_jump(asked, check, readers, *sent);
      if (!cluster::is_worth_an_entry(asked, check))
        continue;
      if (cluster::needs_sent(asked, check)) {
        const auto* sent = leaders.sent(log);
        if (sent == nullptr)
          continue;
        cluster::trace(check, asked, readers, *sent);
        leaders.skip_markers(check, log, lags);
      }
      found.checks.push_back({name, std::move(check)});
    }
  }
  return found;
}

} // namespace lance::actors
