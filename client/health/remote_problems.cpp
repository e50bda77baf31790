#include "client/health/remote_problems.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "client/health/node_problems.hpp"
#include "client/health/restore_problems.hpp"
#include "client/records/units.hpp"
#include "runtime/shell_word.hpp"

namespace lance::client {

namespace {

using wire::remote_standing;

/// A store that restarts, or a leader election in its own cluster, is back sooner.
constexpr std::uint64_t store_fails_ms = 20'000;
constexpr std::uint64_t upload_lags_ms = 300'000;
constexpr std::uint64_t upload_blocked_ms = 60'000; ///< The limit holds if the node knows a cause.
/// The stored state may be so much older than two of its intervals.
constexpr std::uint64_t state_margin_ms = 300'000;
/// The loss of a whole bucket must not push all other problems off the list.
constexpr std::size_t unreadable_partitions_max = 10;

struct node_bucket {
  node_id node{};
  const wire::remote_report* report = nullptr;
};

std::string remote_age(std::uint64_t ms) {
  constexpr std::uint64_t minute_ms = 60'000;
  return spell_seconds((ms < 2 * minute_ms ? ms : ms - ms % minute_ms) / 1000);
}

// DeleteRecords deletes all that is older, so one command covers all segments of a partition.
problem unreadable_problem(std::vector<wire::remote_segment> segments, std::uint64_t now_ms) {
  std::ranges::sort(segments, {}, &wire::remote_segment::end);
  // Clang 14 cannot compile the subrange that std::ranges::unique returns.
  const auto same_end = [](const auto& a, const auto& b) { return a.end == b.end; };
  segments.erase(std::unique(segments.begin(), segments.end(), same_end), segments.end());
  const auto& last = segments.back();
  const bool named = !last.topic.empty();
  auto made =
      problem_of("remote_unreadable", named ? last.topic + "/" + std::to_string(last.partition)
                                            : "log " + std::to_string(last.log.value));
  made.cause = "The bucket does not return " + records_of(last) +
               (last.problem.empty() ? "" : ": " + last.problem);
  if (segments.size() > 1)
    made.cause += ". The same holds for " + show_count(segments.size() - 1, "older range") +
                  ", from record " + std::to_string(segments.front().first.value) + " on";
  made.cause = as_sentence(made.cause);
  made.remedy =
      "Consumers fail there. A replica that still has the segments uploads them again, so start "
      "all nodes first. Otherwise copy the objects from the previous store, a version or a backup "
      "of the bucket, and check its lifecycle rules. The nodes check again within 5 minutes.";
  const auto age_ms = std::ranges::max(segments, {}, &wire::remote_segment::age_ms).age_ms;
  made.since_ms = now_ms - std::min(now_ms, age_ms);
  if (!named)
    return made;
  made.topics.names = {last.topic};
  made.partitions = {{last.topic, last.partition}};
  made.reach = problem_reach::readers;
  made.commands = {{"Or accept the loss, which also deletes all older records of the partition",
                    lnc_line("topic delete-records", last.topic,
                             "--partition " + std::to_string(last.partition) + " --before " +
                                 std::to_string(last.end.value))}};
  return made;
}

// The objects may be intact in the other store, so the advice must not be to delete records.
void note_different_stores(problem& to, const cluster_symptoms& symptoms) {
  std::map<std::string, std::vector<node_id>> stores;
  for (const auto& [node, each] : symptoms.nodes)
    if (each.remote && !each.remote->url.empty())
      stores[bucket_address(*each.remote)].push_back(node);
  if (stores.size() < 2)
    return;
  std::string text;
  for (const auto& [address, nodes] : stores)
    text += (text.empty() ? "" : "; ") + address + " on " + node_words(nodes);
  to.cause += " The nodes use different addresses: " + text + ".";
  to.remedy =
      "If these are different stores, give all nodes the same section [remote]. " + to.remedy;
  to.remedy += " Delete the records only if no store has their objects.";
  to.commands.clear();
}

std::vector<problem> unreadable_problems(const cluster_symptoms& symptoms, std::uint64_t now_ms) {
  std::map<log_id, std::vector<wire::remote_segment>> logs;
  for (const auto& [node, each] : symptoms.nodes)
    for (std::size_t at = 0; each.remote && at < each.remote->unreadable.size(); ++at)
      logs[each.remote->unreadable[at].log].push_back(each.remote->unreadable[at]);
  std::vector<problem> found;
  for (auto& [log, segments] : logs)
    if (found.size() < unreadable_partitions_max)
      found.push_back(unreadable_problem(std::move(segments), now_ms));
  for (auto& each : found)
    note_different_stores(each, symptoms);
  if (logs.size() > found.size())
    found.back().cause += " At least " + show_count(logs.size() - found.size(), "more partition") +
                          " cannot be read either: see lnc remote status.";
  return found;
}

class bucket_advisor {
 public:
  bucket_advisor(const cluster_symptoms& symptoms, std::uint64_t now_ms, std::vector<problem>& to)
      : now_ms_(now_ms), to_(to) {
    static const wire::remote_report without_bucket;
    for (const auto& [node, each] : symptoms.nodes) {
      const auto* report = each.remote ? &*each.remote : &without_bucket;
      all_.push_back({node, report});
      uses_bucket_ = uses_bucket_ || report->has_tiered_topics;
      if (owner_ == nullptr && report->standing == remote_standing::owner)
        owner_ = report;
    }
    uses_bucket_ = uses_bucket_ || owner_ != nullptr;
    unexplained_ = all_;
  }

  // Each step takes the nodes that it explains, so a cause precedes its consequences.
  void add_all() {
    add_kept_folders();
    add_not_configured();
    add_store_fails();
    add_read_only();
    add_uploads_lag();
    add_state_old();
  }

 private:
  // Returns the nodes with the greatest value first. A node without a value is not taken.
  std::vector<node_bucket> take(const auto& value_of) {
    std::vector<node_bucket> taken;
    for (const auto& each : std::exchange(unexplained_, {}))
      (value_of(*each.report).has_value() ? taken : unexplained_).push_back(each);
    std::ranges::stable_sort(taken, std::greater{},
                             [&](const auto& each) { return value_of(*each.report); });
    return taken;
  }

  static std::optional<std::uint64_t> age_if(bool holds, std::uint64_t age_ms) {
    return holds ? std::optional{age_ms} : std::nullopt;
  }

  problem& add(problem made, const std::vector<node_bucket>& nodes, std::uint64_t age_ms) {
    for (const auto& each : nodes)
      made.nodes.push_back(each.node);
    std::ranges::sort(made.nodes);
    made.title = title_of(wire::problem_kind_of(made.kind), node_words(made.nodes));
    if (age_ms > 0)
      made.since_ms = now_ms_ - std::min(now_ms_, age_ms);
    return to_.emplace_back(std::move(made));
  }

  // The followers of a waiting segment keep it too, so the disks of all nodes count.
  [[nodiscard]] std::string consequences(const std::vector<node_bucket>& nodes) const {
    std::uint64_t bytes = 0;
    const wire::remote_segment* oldest = nullptr;
    for (const auto& each : nodes) {
      const auto& waiting = each.report->oldest_waiting;
      bytes += each.report->backlog_bytes;
      if (waiting && (oldest == nullptr || waiting->age_ms > oldest->age_ms))
        oldest = &*waiting;
    }
    std::string text;
    if (oldest != nullptr)
      text = " The backlog is " + show_bytes(bytes) + ", and " + records_of(*oldest) +
             (oldest->topic.empty() ? " has" : " have") + " waited longest, for " +
             remote_age(oldest->age_ms) + ".";
    const node_bucket* first = nullptr;
    for (const auto& each : all_)
      if (const auto& secs = each.report->disk_full_secs;
          secs && (first == nullptr || secs < first->report->disk_full_secs))
        first = &each;
    if (first == nullptr)
      return text + " No disk is filling up at present.";
    const auto secs = *first->report->disk_full_secs;
    const auto disk = "disk of " + node_words({first->node}) + " is full";
    if (secs == 0)
      return text + " The " + disk + ".";
    const auto time = show_time(now_ms_ / 1000 + secs);
    return text + " At the present growth, the " + disk + " on " + time.substr(0, 10) + " at " +
           time.substr(11, 5) + " UTC, in " + remote_age(secs * 1000) + ".";
  }

  // An adoption by such a node would take the bucket away from the others.
  void add_not_configured() {
    const auto nodes = take([&](const wire::remote_report& each) {
      const bool elsewhere =
          owner_ != nullptr && each.standing != remote_standing::owner &&
          (each.url != owner_->url ||
           (each.endpoint != owner_->endpoint && each.standing == remote_standing::missing));
      return age_if(uses_bucket_ && (each.standing == remote_standing::no_bucket || elsewhere), 0);
    });
    if (nodes.empty())
      return;
    auto& made = add(problem_of("remote_not_configured", {}), nodes, 0);
    const auto& first = *nodes.front().report;
    made.cause = capitalized(node_words({nodes.front().node})) +
                 (first.standing == remote_standing::no_bucket ? " has no section [remote]"
                                                               : " has " + bucket_address(first)) +
                 (owner_ == nullptr     ? ", but topics are tiered"
                  : owner_->url.empty() ? ", but other nodes use a bucket"
                                        : ", but other nodes use " + bucket_address(*owner_)) +
                 ". The node uploads nothing, frees no disk space, and cannot read the records in "
                 "the bucket.";
    made.remedy = "Give all nodes the same section [remote], and restart those that change.";
  }

  void add_store_fails() {
    const auto nodes = take([](const wire::remote_report& each) {
      const auto lasts_ms = each.failure ? each.failure->lasts_ms.value_or(0) : 0;
      return age_if(lasts_ms >= store_fails_ms, lasts_ms);
    });
    if (nodes.empty())
      return;
    const auto& failure = *nodes.front().report->failure;
    const auto age_ms = *failure.lasts_ms + failure.age_ms;
    auto& made = add(problem_of("remote_store_fails", {}), nodes, age_ms);
    made.cause =
        as_sentence("requests have failed for " + remote_age(age_ms) + ": " + failure.answer) +
        consequences(nodes);
    made.remedy =
        (failure.remedy.empty() ? "Check the store, the network to it, and the section [remote]."
                                : as_sentence(failure.remedy)) +
        " The nodes retry automatically. Producers and readers of local records do not "
        "wait for the store.";
    made.commands.push_back(
        {"On " + node_words({nodes.front().node}) + ", try the bucket", "lance doctor"});
  }

  void add_read_only() {
    const auto nodes = take([](const wire::remote_report& each) {
      return age_if(each.standing > remote_standing::owner, each.standing_ms);
    });
    if (nodes.empty())
      return;
    const auto& first = *nodes.front().report;
    auto& made = add(problem_of("remote_read_only", {}), nodes, first.standing_ms);
    const auto bucket = first.url.empty() ? std::string{"the bucket"} : first.url;
    if (first.standing == remote_standing::foreign)
      made.cause =
          "Another cluster has written to " + bucket +
          (first.owner.empty() ? "." : ": the object owner has the uuid " + first.owner + ".");
    else if (first.standing == remote_standing::missing)
      made.cause = "The object owner is missing in " + bucket + ".";
    else if (first.standing == remote_standing::restored)
      made.cause = "The cluster was made by lance new-cluster, and has not adopted " + bucket + ".";
    else
      made.cause =
          capitalized(node_words({nodes.front().node})) + " runs in a copy of a data directory.";
    made.cause +=
        " Nothing is uploaded or deleted, and no disk space is freed." + consequences(nodes);
    advise_read_only(made, first);
  }

  void add_uploads_lag() {
    const auto nodes = take([](const wire::remote_report& each) {
      const auto age_ms = each.oldest_waiting ? each.oldest_waiting->age_ms : 0;
      const bool blocked = age_ms >= upload_blocked_ms && !each.oldest_waiting->problem.empty();
      return age_if(blocked || age_ms >= upload_lags_ms, age_ms);
    });
    if (nodes.empty())
      return;
    const auto& first = *nodes.front().report;
    const auto& oldest = *first.oldest_waiting;
    auto& made = add(problem_of("remote_uploads_lag", {}), nodes, oldest.age_ms);
    const bool fails = first.failure && first.failure->age_ms < oldest.age_ms;
    const auto failure = fails ? as_sentence("some requests fail: " + first.failure->answer) : "";
    if (!oldest.problem.empty())
      made.cause =
          as_sentence("an upload is held up: " + oldest.problem) + (fails ? " " : "") + failure;
    else
      made.cause = fails ? failure : "The store answers, but the uploads have not caught up.";
    made.cause += consequences(nodes);
    made.remedy = "A topic that has just become tiered needs time for its old segments. If the "
                  "backlog does not shrink, check the bandwidth to the store and its limits.";
    if (!oldest.topic.empty())
      made.topics.names = {oldest.topic};
  }

  void add_state_old() {
    const auto nodes = take([](const wire::remote_report& each) {
      const auto age_ms = each.state_age_ms.value_or(0);
      return age_if(each.standing == remote_standing::owner &&
                        age_ms > state_margin_ms + 2 * each.state_s * 1000,
                    age_ms);
    });
    if (nodes.empty())
      return;
    const auto& first = *nodes.front().report;
    auto& made = add(problem_of("remote_state_old", {}), nodes, *first.state_age_ms);
    made.cause = "A restore would lack the changes of topics, users or offsets of the last " +
                 remote_age(*first.state_age_ms) + ", and the deletion of objects may wait.";
    if (first.failure && first.failure->age_ms < *first.state_age_ms)
      made.cause += " " + as_sentence("some requests fail: " + first.failure->answer);
    made.remedy = "Check that the credentials of the node may list and write below state/. "
                  "lnc remote status shows the last request that has failed.";
  }

  void add_kept_folders() {
    std::uint64_t count = 0;
    for (const auto& each : all_)
      count = std::max(count, each.report->kept_folders);
    if (count == 0)
      return;
    auto& made = to_.emplace_back(problem_of("remote_folders_kept", {}));
    made.cause = "A restore or an adoption has left objects in " + show_count(count, "folder") +
                 " that belong to no partition of this cluster.";
    made.remedy = "They may hold the only copy of some records. When these are not needed, delete "
                  "them with lnc remote give-up.";
  }

  const std::uint64_t now_ms_;
  std::vector<problem>& to_;
  std::vector<node_bucket> all_;
  std::vector<node_bucket> unexplained_;
  const wire::remote_report* owner_ = nullptr; ///< The report is that of a node that may write.
  bool uses_bucket_ = false;
};

} // namespace

std::string bucket_address(const wire::remote_report& report) {
  return report.url + (report.endpoint.empty() ? "" : " at " + report.endpoint);
}

std::string records_of(const wire::remote_segment& segment) {
  if (segment.topic.empty())
    return "a segment of log " + std::to_string(segment.log.value);
  const auto partition = segment.topic + "/" + std::to_string(segment.partition);
  if (segment.end <= segment.first)
    return "the markers before record " + std::to_string(segment.end.value) + " of " + partition;
  return "records " + std::to_string(segment.first.value) + " to " +
         std::to_string(segment.end.value - 1) + " of " + partition;
}

std::vector<wire::finding> unreadable_objects(const cluster_symptoms& symptoms) {
  std::vector<wire::finding> found;
  for (auto& each : unreadable_problems(symptoms, 0)) {
    make_safe_to_paste(each);
    for (const auto& [label, command] : each.commands)
      each.remedy.append(" ").append(label).append(": ").append(command);
    found.push_back({.kind = each.kind,
                     .problem = each.cause,
                     .remedy = each.remedy,
                     .concerns = {each.subject},
                     .partitions = each.partitions});
  }
  return found;
}

std::vector<problem> remote_problems(const cluster_symptoms& symptoms, std::uint64_t now_ms) {
  auto found = unreadable_problems(symptoms, now_ms);
  bucket_advisor{symptoms, now_ms, found}.add_all();
  return found;
}

} // namespace lance::client
