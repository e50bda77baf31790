#include "actors/shard/transaction_checks.hpp"

#include "storage/format/producer_table.hpp"

namespace lance::actors {

namespace {

node_call call_to_check(std::uint64_t cookie, const partition_producer& key,
                        const transaction_checks::transaction& which) {
  const wire::join_transaction_request check{.producer = storage::kafka_id_of(key.producer),
                                             .epoch = static_cast<std::int16_t>(which.epoch),
                                             .kind = wire::join_kind::check,
                                             .number = which.number,
                                             .partition = key.log};
  return command_call(cookie, wire::command::join_transaction, wire::to_bytes(check));
}

} // namespace

void transaction_checks::joined(const partition_producer& key, const transaction& open,
                                std::uint64_t now_ns) {
  const auto [which, is_new] = entries_.try_emplace(key, entry{open});
  which->second.is_joined = true;
  if (is_new)
    schedule(which, now_ns + check_every_ns);
}

void transaction_checks::inherited(const partition_producer& key, const transaction& open,
                                   std::uint64_t now_ns) {
  schedule(entries_.try_emplace(key, entry{open}).first, now_ns + check_soon_ns);
}

bool transaction_checks::has_joined(const partition_producer& key) const {
  const auto found = entries_.find(key);
  return found != entries_.end() && found->second.is_joined;
}

void transaction_checks::check_now(const partition_producer& key, std::uint64_t now_ns) {
  const auto found = entries_.find(key);
  if (found != entries_.end() && found->second.cookie == 0 && found->second.due_ns > now_ns)
    schedule(found, now_ns);
}

void transaction_checks::ended(const partition_producer& key) {
  if (const auto removed = entries_.extract(key))
    due_.erase({removed.mapped().due_ns, key});
}

void transaction_checks::refused(const partition_producer& key, const transaction& last) {
  if (refused_.size() < calls_max)
    refused_[key] = last;
}

void transaction_checks::forget_log(log_id log) {
  for (auto at = entries_.lower_bound({log, 0}); at != entries_.end() && at->first.log == log;
       at = entries_.erase(at))
    due_.erase({at->second.due_ns, at->first});
}

void transaction_checks::tick(std::uint64_t now_ns, std::int64_t wall_ms,
                              std::vector<node_call>& calls) {
  while (!refused_.empty() && calls_.size() < calls_max) {
    const auto first = refused_.begin();
    last_cookie_ += 2;
    calls_.emplace(last_cookie_, first->first);
    calls.push_back(call_to_check(last_cookie_, first->first, first->second));
    refused_.erase(first);
  }
  while (due_ns() <= now_ns) {
    const auto key = due_.begin()->second;
    due_.erase(due_.begin());
    auto& due = entries_.at(key);
    last_cookie_ += 2;
    due.cookie = last_cookie_;
    calls_.emplace(due.cookie, key);
    if (due.marker) {
      calls.push_back(marker_call(due.cookie, key.log, *due.marker, term{}, wall_ms));
      continue;
    }
    calls.push_back(call_to_check(due.cookie, key, due.open));
  }
}

std::optional<transaction_checks::missing_marker>
transaction_checks::answered(const node_answer& answer, std::uint64_t now_ns) {
  const auto call = calls_.extract(answer.cookie);
  const auto which = call ? entries_.find(call.mapped()) : entries_.end();
  if (which == entries_.end() || which->second.cookie != answer.cookie)
    return std::nullopt;
  schedule(which, now_ns + check_soon_ns);
  if (!answer.payload || which->second.marker) // An appended marker would have removed the entry.
    return std::nullopt;
  const auto reply = wire::from_bytes<wire::join_transaction_reply>(*answer.payload);
  if (!reply || reply->error != wire::kafka::error_code::none)
    return std::nullopt;
  const auto marker = reply->ended;
  schedule(which, marker ? now_ns : now_ns + check_every_ns);
  if (!marker)
    return std::nullopt;
  which->second.marker = marker;
  which->second.is_joined = false;
  return missing_marker{which->first.log, *marker};
}

void transaction_checks::schedule(entry_map::iterator which, std::uint64_t at_ns) {
  which->second.cookie = 0;
  due_.erase({std::exchange(which->second.due_ns, at_ns), which->first});
  due_.emplace(at_ns, which->first);
}

} // namespace lance::actors
