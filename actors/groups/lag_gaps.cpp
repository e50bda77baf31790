#include "actors/groups/lag_gaps.hpp"

#include <algorithm>
#include <optional>
#include <set>

namespace lance::actors {

namespace {

/// Remembers what the leaders have said on deletions, since many groups have the same question.
class deletion_answers {
 public:
  explicit deletion_answers(client::admin& server) : server_(server) {}

  /// Returns false if the leader does not answer.
  bool complete(cluster::gap_check& check, log_id log, std::uint64_t known_end) {
    const std::pair key{log, check.sample.lowest};
    auto known = answers_.find(key);
    if (known == answers_.end()) {
      if (silent_.contains(log) || silent_.size() == silent_logs_max)
        return false;
      const auto told = server_.lookup(log, wire::lookup_kind::deletions, key.second);
      if (!told) {
        silent_.insert(log);
        return false;
      }
      known = answers_.emplace(key, *told).first;
    }
    const auto& told = known->second;
    check.deleted = told.deleted_end().value;
    check.passed = (told.offset.value & wire::deletion_passed) != 0;
    check.unwatched = (told.offset.value & wire::deletion_unwatched) != 0;
    check.lost = (told.offset.value & wire::deletion_lost) != 0;
    check.set_back = told.first_record.value < known_end;
    if (check.set_back)
      check.end = told.first_record.value;
    return true;
  }

 private:
  /// Each leader that does not answer delays the look by seconds.
  static constexpr std::size_t silent_logs_max = 3;

  client::admin& server_;
  std::map<std::pair<log_id, std::uint64_t>, wire::offset_lookup_reply> answers_;
  std::set<log_id> silent_;
};

} // namespace

lag_gaps::lag_gaps(lag_slice& slice) {
  for (auto& each : slice.groups)
    if (!each.questions.empty())
      groups_.emplace_back(each.description.name, std::exchange(each.questions, {}));
}

void lag_gaps::note(const wire::group_partition_info& partition, const client::group_lag& lag) {
  if (partition.committed_record && lag.next_record && lag.skipped == 0)
    next_records_[{partition.log, partition.committed_record->value}] = lag.next_record->value;
}

std::vector<cluster::group_gap_check> lag_gaps::ask(client::admin& server) const {
  std::vector<cluster::group_gap_check> checks;
  std::set<log_id> asked_logs;
  for (const auto& [name, questions] : groups_)
    for (const auto& [log, question] : questions)
      asked_logs.insert(log);
  if (asked_logs.empty())
    return checks;
  const std::vector logs(asked_logs.begin(), asked_logs.end());
  const auto extents = server.extents(logs, false);
  if (!extents)
    return checks;
  deletion_answers deletions{server};
  for (const auto& [name, questions] : groups_)
    for (const auto& [log, asked] : questions) {
      const auto& extent =
          extents->at(static_cast<std::size_t>(std::ranges::lower_bound(logs, log) - logs.begin()));
      if (!extent)
        continue;
      const auto next = next_records_.find({log, asked.sample.position});
      cluster::gap_check check{.sample = asked.sample,
                               .start = extent->first.first_record.value,
                               .end = extent->last.first_record.value,
                               .next = next == next_records_.end() ? 0 : next->second};
      if (cluster::needs_deletions(asked, check) &&
          !deletions.complete(check, log, asked.known_end))
        continue;
      if (cluster::is_worth_an_entry(asked, check))
        checks.push_back({name, check});
    }
  return checks;
}

} // namespace lance::actors
