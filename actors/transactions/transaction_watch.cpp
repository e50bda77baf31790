#include "actors/transactions/transaction_watch.hpp"

#include <algorithm>
#include <utility>

#include "cluster/transactions/id_families.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t habit_families_max = 4'096;
constexpr std::size_t reported_habits_max = 1'000;
/// A long transaction that has not repeated within this time is forgotten.
constexpr std::uint64_t longest_commit_kept_ms = 6 * 3'600'000;

void keep_oldest(wire::held_transaction& oldest, std::string_view id, std::uint64_t age_ms) {
  const auto age_secs = age_ms / 1000;
  if (++oldest.count > 1 && age_secs <= oldest.age_secs)
    return;
  oldest.id = id;
  oldest.age_secs = age_secs;
}

} // namespace

void transaction_watch::note(std::string_view id, bool decided, std::uint64_t age_ms) {
  ++round_.open;
  round_.oldest_ms = std::max(round_.oldest_ms, age_ms);
  if (!decided) {
    if (age_ms < patience_ms)
      return;
    keep_oldest(round_.long_open, id, age_ms);
    if (const auto known = longest_.find(cluster::family_of_id(id));
        known != longest_.end() && round_.habits.size() < reported_habits_max)
      round_.habits.push_back({std::string{id}, known->second.age_ms});
    return;
  }
  // A lower age than before belongs to the producer's next transaction.
  const auto before = decided_before_.find(id);
  const auto since_ms = before == decided_before_.end() ? age_ms : std::min(before->second, age_ms);
  round_.decided.emplace(id, since_ms);
  if (age_ms - since_ms >= patience_ms)
    keep_oldest(round_.stuck, id, age_ms);
}

void transaction_watch::note_commit(std::string_view id, std::uint64_t age_ms,
                                    std::uint64_t now_ms) {
  const auto family = cluster::family_of_id(id);
  // The keys are hashes, so the next one is a random choice.
  if (longest_.size() == habit_families_max && !longest_.contains(family)) {
    const auto next = longest_.upper_bound(family);
    longest_.erase(next == longest_.end() ? longest_.begin() : next);
  }
  auto& longest = longest_[family];
  if (now_ms - longest.at_ms > longest_commit_kept_ms || age_ms > longest.age_ms)
    longest.age_ms = age_ms;
  if (2 * age_ms >= longest.age_ms)
    longest.at_ms = now_ms;
}

void transaction_watch::publish(runtime::metric_set& metrics) {
  auto ended = std::exchange(round_, round{});
  decided_before_ = std::move(ended.decided);
  metrics.set(runtime::gauge::transactions_open, static_cast<double>(ended.open));
  metrics.set(runtime::gauge::transaction_oldest_age, static_cast<double>(ended.oldest_ms) / 1000);
  auto& worst = ended.stuck.count > 0 ? ended.stuck : ended.long_open;
  const std::lock_guard lock{mutex_};
  habits_ = std::move(ended.habits);
  held_ = worst.count > 0 ? std::optional{std::move(worst)} : std::nullopt;
}

std::optional<wire::held_transaction> transaction_watch::held() const {
  const std::lock_guard lock{mutex_};
  return held_;
}

std::vector<wire::transaction_habit> transaction_watch::habits() const {
  const std::lock_guard lock{mutex_};
  return habits_;
}

} // namespace lance::actors
