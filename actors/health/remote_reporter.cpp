#include "actors/health/remote_reporter.hpp"

#include <algorithm>
#include <utility>

#include "client/records/units.hpp"
#include "runtime/clock.hpp"
#include "runtime/shell_word.hpp"

namespace lance::actors {

namespace {

/// The forecast warns so long before the disk is full, when it has said so for a minute.
constexpr std::uint64_t disk_warning_secs = 900;
constexpr std::uint64_t disk_warning_after_ms = 60'000;

/// Health waits 1.5 s for a report.
constexpr std::chrono::milliseconds remote_names_patience{500};
constexpr std::chrono::seconds remote_partitions_patience{3};
/// A list of all replicas costs their shards some time, so unknown logs ask for it only so often.
constexpr std::uint64_t remote_names_pause_ms = 2'000;

std::uint64_t remote_clock_ms() {
  return runtime::real_clock{}.steady_ns() / ms_in_ns;
}

// Returns for how long the node has not freed its disk, as far as it knows, or else 0.
std::uint64_t hindered_ms(const wire::remote_report& report) noexcept {
  const auto& failure = report.failure;
  return std::max({failure && failure->lasts_ms ? *failure->lasts_ms + failure->age_ms : 0,
                   report.oldest_waiting ? report.oldest_waiting->age_ms : 0,
                   report.standing != wire::remote_standing::owner ? report.standing_ms : 0});
}

// `ends` has the end of the blocking records for each partition.
wire::warning warning_of_front(const std::string& topic, bool is_compacted,
                               const std::map<std::uint32_t, record_number>& ends) {
  constexpr std::size_t commands_max = 4;
  const auto oldest = "The oldest records of " + client::show_count(ends.size(), "partition");
  wire::warning made{.subject = topic, .topics = {topic}};
  made.kind = is_compacted ? "offload_waits" : "compaction_waits";
  made.cause = oldest + (is_compacted ? " were compacted, and cannot move to the bucket. No later "
                                        "segment leaves the disk before them."
                                      : " are only in the bucket, and cannot be compacted. No "
                                        "later record is compacted before they are deleted.");
  made.remedy = "The wait ends when retention or you delete these records. They may be the newest "
                "values of their keys: to keep them, copy the topic into a new one instead. A "
                "mirrored topic accepts the commands only after its cut-over.";
  if (!is_compacted) // As in Kafka, DeleteRecords is refused for cleanup.policy=compact.
    made.commands.push_back(
        {"Allow deletions until you are done; the topic's retention then applies too",
         runtime::lnc_command("topic set", topic, "--setting cleanup.policy=compact,delete")});
  for (const auto& [partition, end] : ends)
    if (made.commands.size() < commands_max)
      made.commands.push_back({"Only if they are no longer needed, delete them for good",
                               runtime::lnc_command("topic delete-records", topic,
                                                    "--partition " + std::to_string(partition) +
                                                        " --before " + std::to_string(end.value))});
  return made;
}

} // namespace

remote_reporter::remote_reporter(const remote_board& board,
                                 const runtime::metrics_registry& metrics, double stop_writes,
                                 std::uint64_t state_s, replica_source replicas)
    : board_(board), metrics_(metrics), stop_writes_(stop_writes), state_s_(state_s),
      ask_replicas_(std::move(replicas)) {}

std::optional<std::uint64_t> remote_reporter::room_bytes() const {
  const auto total = metrics_.value(runtime::gauge::disk_total_bytes);
  if (total == 0) // The node has not looked at its disk yet.
    return std::nullopt;
  const auto room = metrics_.value(runtime::gauge::disk_free_bytes) - total * (1 - stop_writes_);
  return static_cast<std::uint64_t>(std::max(room, 0.0));
}

void remote_reporter::sample() {
  const std::lock_guard lock{disk_mutex_};
  const auto room = room_bytes();
  if (!room)
    return;
  const auto now_ms = remote_clock_ms();
  disk_.sample(now_ms, *room);
  // The growth must go on: a file that was copied once fills nothing.
  full_in_secs_ = disk_.secs_left(now_ms, *room, 30'000).value_or(UINT64_MAX);
  if (full_in_secs_ > disk_warning_secs || metrics_.value(runtime::gauge::disk_watermark) > 0)
    fills_since_ms_.reset();
  else if (!fills_since_ms_)
    fills_since_ms_ = now_ms;
}

// The id of a log never returns, so a name that is known stays right.
void remote_reporter::add_name(wire::remote_segment& to, const visible_names& visible) {
  const std::lock_guard lock{names_mutex_};
  if (!names_.contains(to.log)) {
    const bool asks = !replicas_.valid() && remote_clock_ms() >= replicas_due_ms_;
    if (asks) {
      replicas_due_ms_ = remote_clock_ms() + remote_names_pause_ms;
      replicas_ = ask_replicas_();
    }
    const auto patience = asks ? remote_names_patience : std::chrono::milliseconds{0};
    if (replicas_.valid() && replicas_.wait_for(patience) == std::future_status::ready) {
      names_.clear();
      for (auto& each : replicas_.get())
        names_[each.facts.log] = {std::move(each.topic), each.facts.partition};
    }
  }
  const auto known = names_.find(to.log);
  if (known == names_.end() || !visible.has(known->second.topic)) {
    to = {.log = to.log, .age_ms = to.age_ms};
    return;
  }
  to.topic = known->second.topic;
  to.partition = known->second.partition;
}

wire::remote_report remote_reporter::shown_report(const report_call& call) {
  auto made = board_.report(runtime::real_clock{}.steady_ns());
  if (made.standing == wire::remote_standing::no_bucket)
    return made;
  made.state_s = state_s_;
  if (const auto room = room_bytes()) {
    const std::lock_guard lock{disk_mutex_};
    const auto window_ms = hindered_ms(made);
    made.disk_full_secs = disk_.secs_left(remote_clock_ms(), *room,
                                          window_ms > 0 ? window_ms : disk_forecast::kept_ms);
  }
  if (made.oldest_waiting)
    add_name(*made.oldest_waiting, call.visible);
  for (auto& each : made.unreadable)
    add_name(each, call.visible);
  if (call.rights.has(cluster::rights::describe_cluster))
    return made;
  made.url = made.endpoint = made.owner = {};
  if (made.failure) {
    made.failure->answer = "the store's answer needs the right to describe the cluster";
    made.failure->remedy.clear();
  }
  return made;
}

std::optional<wire::remote_report> remote_reporter::symptoms(const report_call& call) {
  auto made = shown_report(call);
  if (made.standing == wire::remote_standing::no_bucket && !made.has_tiered_topics)
    return std::nullopt;
  return made;
}

void remote_reporter::add_warnings(const report_call& call, node_id self,
                                   std::vector<wire::warning>& to) {
  std::map<std::pair<std::string, bool>, std::map<std::uint32_t, record_number>> topics;
  for (const auto& each : board_.blocking_fronts()) {
    wire::remote_segment named{.log = each.log};
    add_name(named, call.visible);
    if (!named.topic.empty())
      topics[{named.topic, each.is_compacted}][named.partition] = each.end;
  }
  for (const auto& [key, ends] : topics)
    to.push_back(warning_of_front(key.first, key.second, ends));
  const std::lock_guard lock{disk_mutex_};
  if (const auto age_ms = fills_since_ms_ ? remote_clock_ms() - *fills_since_ms_ : 0;
      age_ms >= disk_warning_after_ms)
    to.push_back({.kind = "disk_fills",
                  .cause = "At the present growth, the node rejects producers in " +
                           client::show_seconds(full_in_secs_) + ".",
                  .remedy = "Find out whether topics or other files fill the disk, or enlarge it.",
                  .age_ms = age_ms,
                  .nodes = {self}});
}

result<std::string> remote_reporter::report_partitions(std::string_view topic) const {
  auto replicas = ask_replicas_();
  if (!replicas.valid() ||
      replicas.wait_for(remote_partitions_patience) != std::future_status::ready)
    return fail(errc::timed_out);
  wire::remote_report made;
  for (const auto& each : replicas.get())
    if (each.topic == topic && each.leads && each.facts.remote)
      made.partitions.push_back({each.facts.partition, each.facts.bytes, *each.facts.remote});
  return encode(made);
}

result<std::string> remote_reporter::report(const report_call& call) {
  if (call.query.empty() ? !call.rights.has(cluster::rights::describe_cluster)
                         : !call.visible.has(call.query))
    return fail(errc::not_authorized);
  return call.query.empty() ? encode(shown_report(call)) : report_partitions(call.query);
}

} // namespace lance::actors
