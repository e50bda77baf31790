#include "actors/groups/lag_watch.hpp"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "actors/groups/lag_gaps.hpp"
#include "actors/groups/lag_tally.hpp"
#include "actors/net/own_node.hpp"
#include "runtime/thread_cpu.hpp"

namespace lance::actors {

using client::deadline;
using runtime::gauge;

namespace {

constexpr std::uint64_t rest_min_ns = 5 * s_in_ns;
/// A new gap shows in the look after the one that has found it, so that look comes sooner.
constexpr std::uint64_t rest_after_gap_ns = s_in_ns / 2;
/// Longer than any pause of the node's own.
constexpr std::chrono::milliseconds patience{2000};
/// Pages with more details than this take monitoring systems too long.
constexpr std::uint64_t detail_bytes_max = 64 * MiB;

std::vector<wire::group_partition_info> partitions_in(const lag_slice& slice) {
  std::set<log_id> logs;
  for (const auto& [id, topic] : slice.topics)
    logs.insert(topic.logs.begin(), topic.logs.end());
  for (const auto& group : slice.groups)
    for (const auto& each : group.description.partitions)
      logs.insert(each.log);
  std::vector<wire::group_partition_info> partitions;
  partitions.reserve(logs.size());
  for (const auto log : logs)
    partitions.push_back({.log = log});
  return partitions;
}

} // namespace

lag_watch::lag_watch(client::dialer own_node, lag_book& book, runtime::metric_set& metrics,
                     std::uint64_t share_bytes, const wire::retention& default_retention,
                     shortened_retentions& retentions, std::function<void()> after_look)
    : own_node_(std::move(own_node)), book_(book), metrics_(metrics),
      detail_bytes_(std::min(share_bytes / 4, detail_bytes_max)),
      after_look_(std::move(after_look)), retention_(default_retention), events_(retentions),
      thread_([this] { run(); }) {}

lag_watch::~lag_watch() {
  stopped_.store(true);
  stopping_.wake();
  news_.wake();
  thread_.join();
}

void lag_watch::look(lag_slice slice) {
  slice_ = std::move(slice);
  rested_.store(false, std::memory_order_release);
  news_.wake();
}

void lag_watch::run() {
  bool hurried = false;
  while (await_slice()) {
    const auto cpu_before_ns = runtime::thread_cpu_ns();
    const auto took_ns = look_at_all();
    // Waiting for a slow node is no work, and must not make looks rare during an incident. The
    // factor leaves room for the work of the lanes that answer this thread.
    const auto busy_ns = std::min(took_ns, 8 * (runtime::thread_cpu_ns() - cpu_before_ns));
    if (after_look_)
      after_look_();
    hurried = std::exchange(found_deletion_, false) && !hurried;
    const auto rest = deadline::at_ns(
        deadline::now_ns() + std::max(hurried ? rest_after_gap_ns : rest_min_ns, 9 * busy_ns));
    while (!stopped_.load() && !rest.passed())
      stopping_.wait(rest);
    rested_.store(true, std::memory_order_release);
  }
}

// Returns false when the watch is to stop.
bool lag_watch::await_slice() {
  for (news_.clear(); !stopped_.load() && rested(); news_.clear())
    news_.wait(deadline::never());
  return !stopped_.load();
}

void lag_watch::add_entries(auto entries) {
  const std::lock_guard lock{checks_mutex_};
  std::ranges::move(entries, std::back_inserter(entries_));
}

// Takes the slices of one look, of which the first is there. Returns the time that it worked.
std::uint64_t lag_watch::look_at_all() {
  client::lag_look logs{to_own_node(ending(own_node_, stopping_, stopped_), patience)};
  client::admin server{to_own_node(ending(own_node_, stopping_, stopped_), patience)};
  std::optional<lag_gaps> gaps;
  lag_tally tally{detail_bytes_, [&](const auto& partition) -> std::optional<client::group_lag> {
                    if (stopped_.load())
                      return std::nullopt;
                    const auto lag = logs.at(partition);
                    if (lag && gaps)
                      gaps->note(partition, *lag);
                    return lag ? std::optional{*lag} : std::nullopt;
                  }};
  std::uint64_t busy_ns = 0;
  std::vector<lag_slice::event> events;
  std::map<std::string, lag_gaps::offset_beyond_end> beyond;
  for (bool last = false; !last;) {
    const auto began = deadline::now_ns();
    last = slice_.last;
    // Asked one by one, each partition without a leader would delay the look by seconds.
    logs.prepare(partitions_in(slice_), slice_.confirms_ends);
    gaps.emplace(slice_);
    std::ranges::move(slice_.events, std::back_inserter(events));
    tally.add(std::exchange(slice_, {}));
    {
      auto found = gaps->ask(server, logs);
      for (const auto& each : found.checks)
        found_deletion_ =
            found_deletion_ || each.check.traced || each.check.start > each.check.sample.position;
      beyond.merge(found.beyond);
      add_entries(std::move(found.starts));
      const std::lock_guard lock{checks_mutex_};
      std::ranges::move(found.checks, std::back_inserter(checks_));
    }
    busy_ns += deadline::now_ns() - began;
    rested_.store(!last, std::memory_order_release);
    if (!await_slice())
      return busy_ns;
  }
  auto seen = tally.take();
  add_entries(progress_.look(seen, deadline::now_ns() / ms_in_ns));
  retention_.look(seen, server, deadline::now_ns() / ms_in_ns);
  retention_.add_beyond_end(seen, beyond, deadline::now_ns() / ms_in_ns);
  auto found = events_.look(std::move(events), seen, server, logs);
  add_entries(std::move(found.entries));
  show(seen);
  book_.keep(std::move(seen), std::move(found.warnings));
  return busy_ns;
}

void lag_watch::show(const lag_book::groups& seen) {
  std::size_t members = 0;
  std::uint64_t records = 0;
  std::uint64_t age_ns = 0;
  for (const auto& each : seen) {
    members += each.members;
    records = std::max(records, each.total.records.value_or(0));
    age_ns = std::max(age_ns, each.total.age_ns);
  }
  metrics_.set(gauge::consumer_groups, static_cast<double>(seen.size()));
  metrics_.set(gauge::consumer_group_members, static_cast<double>(members));
  metrics_.set(gauge::consumer_lag_records, static_cast<double>(records));
  metrics_.set(gauge::consumer_lag_seconds,
               static_cast<double>(age_ns) / static_cast<double>(s_in_ns));
}

} // namespace lance::actors
