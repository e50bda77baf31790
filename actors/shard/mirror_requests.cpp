#include "actors/shard/mirror_requests.hpp"

#include <utility>

namespace lance::actors {

void mirror_requests::add(std::uint64_t cookie, request what, std::uint64_t now_ns) {
  const bool needs_round = what.asked.verb == wire::mirror_log_verb::seal;
  waiting_.emplace(cookie, entry{std::move(what), now_ns + patience_ns, !needs_round});
}

void mirror_requests::committed(std::uint64_t cookie, result<> outcome) {
  const auto found = waiting_.find(cookie);
  if (found == waiting_.end())
    return;
  found->second.is_committed = outcome.has_value();
  if (!outcome)
    found->second.failure = outcome.error().code;
  due_ns_ = 0;
}

void mirror_requests::confirmed(log_id log, std::uint64_t cookie, bool leads) {
  for (auto& [own_cookie, each] : waiting_) {
    if (own_cookie > cookie)
      break;
    if (each.what.asked.log != log || each.is_confirmed)
      continue;
    each.is_confirmed = leads;
    if (!leads)
      each.failure = errc::not_leader;
    due_ns_ = 0;
  }
}

void mirror_requests::fail_log(log_id log, errc why) {
  for (auto& [cookie, each] : waiting_)
    if (each.what.asked.log == log) {
      each.failure = why;
      due_ns_ = 0;
    }
}

std::vector<mirror_requests::answer>
mirror_requests::take_answers(std::uint64_t now_ns,
                              const std::function<bool(const request&)>& holds) {
  std::vector<answer> answers;
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    auto& each = at->second;
    const bool is_done =
        !each.failure && each.is_committed && each.is_confirmed && holds(each.what);
    if (!is_done && !each.failure && now_ns < each.deadline_ns) {
      ++at;
      continue;
    }
    answers.push_back({each.what.from, each.what.asked.log, std::move(each.what.state)});
    if (!is_done)
      answers.back().state = fail(each.failure.value_or(errc::throttled));
    at = waiting_.erase(at);
  }
  due_ns_ = waiting_.empty() ? 0 : now_ns + poll_ns;
  return answers;
}

} // namespace lance::actors
