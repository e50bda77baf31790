#include "actors/transactions/transaction_watch.hpp"

#include <algorithm>
#include <utility>

namespace lance::actors {

namespace {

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
    if (age_ms >= patience_ms)
      keep_oldest(round_.long_open, id, age_ms);
    return;
  }
  // A lower age than before belongs to the producer's next transaction.
  const auto before = decided_before_.find(id);
  const auto since_ms = before == decided_before_.end() ? age_ms : std::min(before->second, age_ms);
  round_.decided.emplace(id, since_ms);
  if (age_ms - since_ms >= patience_ms)
    keep_oldest(round_.stuck, id, age_ms);
}

void transaction_watch::publish(runtime::metric_set& metrics) {
  auto ended = std::exchange(round_, round{});
  decided_before_ = std::move(ended.decided);
  metrics.set(runtime::gauge::transactions_open, static_cast<double>(ended.open));
  metrics.set(runtime::gauge::transaction_oldest_age, static_cast<double>(ended.oldest_ms) / 1000);
  auto& worst = ended.stuck.count > 0 ? ended.stuck : ended.long_open;
  const std::lock_guard lock{mutex_};
  held_.reset();
  if (worst.count > 0)
    held_ = std::move(worst);
}

std::optional<wire::held_transaction> transaction_watch::held() const {
  const std::lock_guard lock{mutex_};
  return held_;
}

} // namespace lance::actors
