#include "actors/console/answer_cache.hpp"

#include <utility>

namespace lance::actors::console {

struct answer_cache::entry {
  std::vector<http_reply> waiting;
  std::shared_ptr<const http_answer> answer;
  std::uint64_t until_ns = ~std::uint64_t{0};
};

std::shared_ptr<answer_cache::entry> answer_cache::join(const std::string& key, http_reply reply,
                                                        std::uint64_t now_ns) {
  const std::scoped_lock lock{guard_};
  std::erase_if(entries_, [&](const auto& each) { return each.second->until_ns <= now_ns; });
  auto& found = entries_[key];
  const bool first = found == nullptr;
  if (first)
    found = std::make_shared<entry>();
  if (found->answer != nullptr)
    reply(found->answer, 0);
  else if (found->waiting.size() == waiting_max)
    reply(std::make_shared<const http_answer>(
              answer_refusal(503, "too many requests wait for this answer; try again")),
          0);
  else
    found->waiting.push_back(std::move(reply));
  return first ? found : nullptr;
}

void answer_cache::finish(entry& computed, http_answer answer, std::uint64_t until_ns) {
  const auto shared = std::make_shared<const http_answer>(std::move(answer));
  std::unique_lock lock{guard_};
  auto bytes = shared->body.size();
  for (const auto& [key, each] : entries_)
    bytes += key.size() + (each->answer != nullptr ? each->answer->body.size() : 0);
  const bool kept = shared->status == 200 && bytes <= bytes_max && entries_.size() <= answers_max;
  computed.answer = kept ? shared : nullptr;
  computed.until_ns = kept ? until_ns : 0;
  const auto waiting = std::exchange(computed.waiting, {});
  lock.unlock();
  for (const auto& reply : waiting)
    reply(shared, 0);
}

void answer_cache::clear() {
  const std::scoped_lock lock{guard_};
  entries_.clear();
}

} // namespace lance::actors::console
