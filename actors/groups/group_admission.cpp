// The part of group_log that keeps the state of groups within the node's memory for them.
#include <algorithm>

#include "actors/groups/group_log.hpp"
#include "cluster/groups/group_sizes.hpp"

namespace lance::actors {

bool group_log::admit(std::string_view group, std::size_t bytes, memory_claim claim) {
  if (memory_.admit(bytes, claim))
    return true;
  // Estimates include requests that were refused later, for other reasons.
  if (memory_.has_estimates()) {
    count_memory();
    if (memory_.admit(bytes, claim))
      return true;
  }
  memory_.log_refusal(group, bytes, now_ns_);
  return false;
}

// A member whose partitions LANCE assigns joins under this name.
bool group_log::admit_member(const std::string& group, led_group& one, std::string_view name,
                             std::span<const topic_id> topics) {
  const auto* state = table_.find(group);
  const auto* before = state == nullptr ? nullptr : state->row.find(name);
  std::size_t bytes = state == nullptr ? cluster::group_memory_bytes : 0;
  bytes += before == nullptr ? cluster::member_memory_bytes : 0;
  for (const auto id : topics) {
    if (before != nullptr && std::ranges::binary_search(before->topics, id))
      continue;
    bytes += cluster::subscription_memory_bytes;
    const bool placed = state != nullptr && state->row.find({id, 0}) != nullptr;
    const bool admitted = one.joining_bytes > 0 && one.topics.contains(id);
    if (const auto* topic = topics_.find(id); topic != nullptr && !placed && !admitted)
      bytes += topic->logs.size() * cluster::place_memory_bytes;
  }
  if (!admit(group, bytes, before == nullptr ? memory_claim::newcomer : memory_claim::member))
    return false;
  one.joining_bytes += bytes;
  return true;
}

bool group_log::admit_classic(const std::string& group, const classic_request& request) {
  const auto* core = classic_.find(group);
  if (const auto* sync = std::get_if<cluster::classic_sync>(&request)) {
    if (core == nullptr || core->now() == cluster::classic_group::phase::stable)
      return true; // the assignments are not taken
    std::size_t bytes = 0;
    for (const auto& [id, given] : sync->assignments)
      bytes += cluster::classic_copies * given.size();
    return admit(group, bytes, memory_claim::member);
  }
  const auto* join = std::get_if<cluster::classic_join>(&request);
  if (join == nullptr)
    return true;
  const auto bytes = cluster::memory_of(join->member);
  if (const auto* before = core == nullptr ? nullptr : core->member_of(*join); before != nullptr) {
    const auto replaced =
        cluster::memory_of(*before) - cluster::classic_copies * before->assignment.size();
    return admit(group, cluster::growth(replaced, bytes), memory_claim::member);
  }
  return admit(group, bytes + (core == nullptr ? cluster::group_memory_bytes : 0),
               memory_claim::newcomer);
}

std::size_t group_log::growth_by(const cluster::group_entry& entry) const {
  return std::visit(
      [this](const auto& each) {
        std::size_t bytes = 0;
        if constexpr (requires { each.offsets; })
          for (const auto& offset : each.offsets)
            bytes += table_.growth_by(each.group, offset);
        return bytes;
      },
      entry);
}

// Appends an entry. The memory that its offsets will take counts from now on.
void group_log::write_counted(cluster::group_entry entry, journal_writer::continuation then) {
  const auto bytes = growth_by(entry);
  const auto mark = mark_after(entry);
  writing_bytes_ += bytes;
  journal_.append(bytes_of(std::move(entry)),
                  [this, bytes, charge = charge_, then = std::move(then)](const auto& what) {
                    writing_bytes_ -= charge == charge_ ? bytes : 0;
                    then(what);
                  });
  if (mark)
    write_expiry(*mark);
}

void group_log::count_memory() {
  constexpr std::size_t set_node_bytes = 48;
  auto bytes = table_.memory_bytes();
  if (journal_.leads())
    bytes += writing_bytes_ + transactional_.writing_bytes() + classic_.uncommitted_bytes();
  for (const auto& [name, one] : led_) {
    bytes += sizeof one + one.joining_bytes + one.topics.size() * set_node_bytes;
    bytes += one.classic.memory_bytes();
    for (const auto& event : one.core.recent())
      bytes += sizeof event + event.member.size();
    for (const auto& [id, member] : one.consumers)
      bytes += id.size() + memory_of(member);
  }
  memory_.count(bytes);
}

} // namespace lance::actors
