#include "actors/groups/group_memory.hpp"

#include <algorithm>
#include <utility>

#include "runtime/log.hpp"

namespace lance::actors {

bool group_memory::admit(std::uint64_t bytes, memory_claim claim) noexcept {
  if (share_ == nullptr || bytes == 0)
    return true;
  const auto kept = claim == memory_claim::newcomer ? share_->limit() / 8 : 0;
  const auto margin = std::max(stored_ / 8, std::min<std::uint64_t>(stored_, 1 * MiB));
  const bool as_stored = claim == memory_claim::member && taken_ + bytes <= stored_ + margin;
  if (!as_stored && share_->used() + bytes + kept > share_->limit())
    return false;
  share_->take(bytes);
  taken_ += bytes;
  has_estimates_ = true;
  return true;
}

void group_memory::count(std::uint64_t bytes) noexcept {
  has_estimates_ = false;
  const auto before = std::exchange(taken_, bytes);
  if (share_ != nullptr && bytes > before)
    share_->take(bytes - before);
  else if (share_ != nullptr)
    share_->give_back(before - bytes);
}

std::string group_memory::refusal() const {
  return "consumer groups have used up their memory on the coordinator, " +
         std::to_string(share_->limit() / KiB) +
         " KiB: delete unused groups (lnc group delete), or raise node.memory_bytes";
}

void group_memory::log_refusal(std::string_view group, std::uint64_t bytes, std::uint64_t now_ns) {
  if (const auto permit = events_.take(now_ns))
    runtime::log(runtime::log_level::warning, "group_memory_exhausted",
                 {{"group", group},
                  {"wanted_bytes", bytes},
                  {"used_bytes", share_->used()},
                  {"limit_bytes", share_->limit()},
                  {"held_back", permit->held_back},
                  {"remedy", "delete unused consumer groups, or raise node.memory_bytes"}});
}

} // namespace lance::actors
