#include "actors/shard/retention_holds.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace lance::actors {

std::size_t segments_given_up(std::size_t held, storage::disk_level disk) noexcept {
  if (disk == storage::disk_level::ok)
    return 0;
  return disk == storage::disk_level::warn ? (held + 7) / 8 : held;
}

std::shared_ptr<retention_holds::hold>
retention_holds::add(std::shared_ptr<const kept_partition> kept) {
  if (kept == nullptr)
    return nullptr;
  auto made = std::make_shared<hold>(hold{.kept = std::move(kept)});
  const std::lock_guard lock{mutex_};
  holds_.push_back(made);
  added_.notify_one();
  return made;
}

kept_position retention_holds::position_in(const kept_partition& kept, std::uint64_t now_ns) const {
  const std::lock_guard lock{mutex_};
  return slowest_in(kept, now_ns);
}

kept_position retention_holds::slowest_in(const kept_partition& kept, std::uint64_t now_ns) const {
  constexpr auto most = std::numeric_limits<std::uint64_t>::max();
  kept_position slowest{.offset = byte_offset{most}, .record = record_number{most}};
  for (const auto& group : kept.groups) {
    auto cause = hold_cause::unknown;
    std::pair<byte_offset, record_number> place{};
    if (const auto known = answers_.find(group);
        known != answers_.end() && now_ns < known->second.asked_ns + answer_kept_ns) {
      const auto& offsets = known->second.offsets;
      const auto found = offsets.find({kept.topic, kept.partition});
      cause = found == offsets.end() ? hold_cause::no_offset : hold_cause::behind;
      if (found != offsets.end())
        place = found->second;
    }
    if (slowest.group.empty() || cause > slowest.cause || place.second < slowest.record) {
      slowest.group = group;
      slowest.cause = std::max(slowest.cause, cause);
    }
    slowest.offset = std::min(slowest.offset, place.first);
    slowest.record = std::min(slowest.record, place.second);
  }
  return slowest;
}

bool retention_holds::has_low_disk(std::span<const node_id> nodes, std::uint64_t now_ns) const {
  const std::lock_guard lock{mutex_};
  return now_ns < disks_asked_ns_ + answer_kept_ns &&
         std::ranges::find_first_of(nodes, low_disks_) != nodes.end();
}

std::optional<record_number> retention_holds::low_local_start(const kept_partition& kept,
                                                              std::uint64_t now_ns) const {
  const std::lock_guard lock{mutex_};
  const auto found = low_local_starts_.find({kept.topic, kept.partition});
  if (found == low_local_starts_.end() || now_ns >= disks_asked_ns_ + answer_kept_ns)
    return std::nullopt;
  return found->second;
}

void retention_holds::note_resident(hold& which, std::optional<record_number> local_start) {
  const std::lock_guard lock{mutex_};
  which.local_start = local_start;
}

void retention_holds::note_held(hold& which, std::uint64_t bytes, std::uint64_t now_ns) {
  const std::lock_guard lock{mutex_};
  if (which.bytes == 0)
    which.since_ns = now_ns;
  which.bytes = bytes;
}

void retention_holds::note_abandoned(const std::string& topic, const std::string& group,
                                     std::uint64_t now_ns) {
  const std::lock_guard lock{mutex_};
  std::erase_if(abandoned_, [&](const auto& each) {
    return now_ns >= each.second.last_ns + abandoned_kept_ns;
  });
  auto& row = abandoned_.try_emplace(topic, abandoned_hold{.topic = topic, .first_ns = now_ns})
                  .first->second;
  row.group = group;
  row.last_ns = now_ns;
}

void retention_holds::await_holds(const std::stop_token& stop) {
  std::unique_lock lock{mutex_};
  added_.wait(lock, stop, [this] { return !holds_.empty(); });
}

retention_holds::questions retention_holds::open_questions() {
  const std::lock_guard lock{mutex_};
  std::erase_if(holds_, [](const auto& each) { return each.expired(); });
  questions open;
  for (const auto& each : holds_)
    if (const auto one = each.lock()) {
      open.any_held = open.any_held || one->bytes > 0;
      for (const auto& group : one->kept->groups)
        open.groups[group].push_back({one->kept->topic, one->kept->partition});
    }
  std::erase_if(answers_, [&](const auto& each) { return !open.groups.contains(each.first); });
  return open;
}

// A commit may name only a place in bytes, or only a record. The missing one then limits nothing:
// wire::unplaced_offset is the greatest offset.
void retention_holds::note_offsets(const std::string& group,
                                   std::span<const wire::group_offset> offsets,
                                   std::uint64_t asked_ns) {
  constexpr record_number any_record{std::numeric_limits<std::uint64_t>::max()};
  answer fresh{.asked_ns = asked_ns};
  for (const auto& each : offsets)
    if (each.record || each.offset != wire::unplaced_offset)
      fresh.offsets[each.at] = {each.offset, each.record.value_or(any_record)};
  const std::lock_guard lock{mutex_};
  std::swap(answers_[group], fresh);
}

void retention_holds::note_low_disks(std::vector<node_id> nodes, std::uint64_t asked_ns,
                                     std::span<const wire::resident_partition> resident) {
  std::map<wire::group_partition, record_number> starts;
  for (const auto& each : resident) {
    auto& lowest = starts.try_emplace({each.topic, each.partition}, each.local_start).first->second;
    lowest = std::min(lowest, each.local_start);
  }
  const std::lock_guard lock{mutex_};
  low_disks_ = std::move(nodes);
  std::swap(low_local_starts_, starts);
  disks_asked_ns_ = asked_ns;
}

// A partition leaves the list when its expired segments are deleted, so all get their turn.
std::vector<wire::resident_partition> retention_holds::resident_partitions() const {
  constexpr std::size_t reported_max = 1'000;
  std::vector<wire::resident_partition> found;
  const std::lock_guard lock{mutex_};
  for (const auto& each : holds_)
    if (const auto one = each.lock(); one && one->local_start && found.size() < reported_max)
      found.push_back({one->kept->topic, one->kept->partition, *one->local_start});
  return found;
}

std::vector<held_topic> retention_holds::held_topics(std::uint64_t now_ns) const {
  std::map<topic_id, held_topic> topics;
  const std::lock_guard lock{mutex_};
  for (const auto& each : holds_) {
    const auto one = each.lock();
    if (one == nullptr || one->bytes == 0)
      continue;
    auto slowest = slowest_in(*one->kept, now_ns);
    auto& row = topics[one->kept->topic];
    if (row.partitions++ == 0 || slowest.cause > row.cause) {
      row.topic = one->kept->topic_name;
      row.group = std::move(slowest.group);
      row.cause = slowest.cause;
    }
    row.bytes += one->bytes;
    row.age_ns = std::max(row.age_ns, now_ns - std::min(now_ns, one->since_ns));
  }
  std::vector<held_topic> rows;
  rows.reserve(topics.size());
  for (auto& [id, row] : topics)
    rows.push_back(std::move(row));
  return rows;
}

std::vector<abandoned_hold> retention_holds::abandoned_holds(std::uint64_t now_ns) const {
  std::vector<abandoned_hold> rows;
  const std::lock_guard lock{mutex_};
  for (const auto& [topic, row] : abandoned_)
    if (now_ns < row.last_ns + abandoned_kept_ns)
      rows.push_back(row);
  return rows;
}

} // namespace lance::actors
