// The part of group_log that judges and stores what Kafka's clients commit. As in Kafka, a
// partition that is refused does not fail the other partitions of its request.
#include <algorithm>

#include "actors/groups/group_log.hpp"
#include "actors/groups/kafka_messages.hpp"
#include "cluster/groups/group_sizes.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

using cluster::error_code;

namespace {

// The table judges a member's commit once more when it applies it.
error_code code_of_commit(const journal_writer::outcome& what, bool of_member) noexcept {
  if (!of_member || !what.made || what.refusal == errc{})
    return code_of(what);
  return what.refusal == errc::fenced ? error_code::stale_member_epoch
                                      : error_code::unknown_member_id;
}

// The client's node may learn a moment before the coordinator that an upgrade is finished.
bool needs_next_level(const wire::commit_classic_group_request& asked,
                      const runtime::formats_in_use* formats) {
  return runtime::level_of(formats) < runtime::unplaced_offsets_level &&
         std::ranges::contains(asked.offsets, wire::unplaced_offset, &wire::group_offset::offset);
}

} // namespace

// The row knows a dynamic member by its member id, and a static one only by the hash of that id.
bool group_log::is_kafka_member(const cluster::group_member& member, const led_group& one) {
  if (!member.is_static)
    return member.process == process_of(member.name) ||
           member.process == classic_process_of(member.name);
  const auto is_it = [&](const auto& each) { return each.instance == member.name; };
  return std::ranges::any_of(one.consumers, is_it, &consumer_members::value_type::second) ||
         std::ranges::any_of(one.classic.known().members, is_it);
}

void group_log::commit_classic(const reply_address& to,
                               const result<wire::commit_classic_group_request>& asked,
                               const caller* who) {
  if (!asked)
    return refuse(to, asked.error().code);
  if (needs_next_level(*asked, settings_.formats))
    return reply_code(to, error_code::coordinator_load_in_progress);
  auto verdict = validate_commit(*asked);
  if (verdict.error != error_code::none)
    return reply_code(to, verdict.error);
  if (table_.find(asked->group) != nullptr)
    return store_commit(to, *asked, std::move(verdict.codes), verdict.owner, who);
  if (!admit(asked->group, cluster::group_memory_bytes, memory_claim::newcomer))
    return reply_code(to, error_code::policy_violation);
  make_group(asked->group, [this, to, asked, codes = std::move(verdict.codes)](const auto& what) {
    if (!what.made && what.refusal == errc::throttled)
      reply_code(to, error_code::policy_violation);
    else if (!what.made)
      reply_code(to, code_of(what));
    else
      store_commit(to, *asked, codes, cluster::nobody, nullptr);
  });
}

group_log::commit_verdict
group_log::validate_commit(const wire::commit_classic_group_request& asked) {
  note_reader(asked);
  if (conversions_.contains(asked.group)) // The commit has waited for its transaction.
    return {error_code::coordinator_load_in_progress};
  const auto* seat = find_seat(asked.group, asked.member);
  if (const auto* state = table_.find(asked.group); seat == nullptr && state != nullptr)
    seat = find_classic(state->row, asked.member);
  if (seat != nullptr)
    return validate_consumer(asked, *seat);
  return {has_assigned_members(asked.group) ? error_code::unknown_member_id
                                            : classic_.judge_commit(asked.group, asked),
          std::vector(asked.offsets.size(), error_code::none)};
}

// A commit in a transaction succeeds or fails as a whole. As in Kafka it need not name a member,
// and it is accepted while the leader of a classic group assigns the partitions.
error_code group_log::admit_pending(const wire::commit_classic_group_request& asked,
                                    std::size_t bytes) {
  if (needs_next_level(asked, settings_.formats))
    return error_code::coordinator_load_in_progress;
  if (!asked.member.empty() || !asked.instance.empty() ||
      static_cast<std::int32_t>(asked.generation) >= 0) {
    const auto why = validate_commit(asked).error;
    if (why != error_code::none && why != error_code::rebalance_in_progress)
      return why == error_code::stale_member_epoch ? error_code::illegal_generation : why;
  }
  const auto* group = table_.find(asked.group);
  if (const auto led = led_.find(asked.group); group != nullptr && led != led_.end())
    for (const auto& each : asked.offsets) {
      const auto* place = group->row.find(each.at);
      const auto* owner = place == nullptr ? nullptr : group->row.find(place->owner);
      if (owner != nullptr && owner->process != process_of(asked.member) &&
          owner->process != classic_process_of(asked.member) &&
          !is_kafka_member(*owner, led->second))
        return error_code::unknown_member_id;
    }
  const auto claim = group == nullptr ? memory_claim::newcomer : memory_claim::member;
  return admit(asked.group, bytes, claim) ? error_code::none : error_code::policy_violation;
}

// Kafka lets a member with its current epoch commit any partition, and programs rely on it: they
// commit one map of all that they have ever read. Only LWP's members keep their promise that no
// other member commits their partitions.
group_log::commit_verdict
group_log::validate_consumer(const wire::commit_classic_group_request& asked,
                             const cluster::group_member& seat) {
  const auto led = led_.find(asked.group);
  if (led == led_.end())
    return {error_code::not_coordinator};
  const auto& consumers = led->second.consumers;
  const auto& row = table_.find(asked.group)->row;
  const auto number = seat.number;
  const bool is_classic = seat.process == classic_process_of(asked.member);
  if (!led->second.core.alive(number, now_ns_))
    return {error_code::unknown_member_id};
  const auto member = consumers.find(asked.member);
  const auto epoch = member == consumers.end()
                         ? led->second.classic.generation_of(asked.member).value_or(row.generation)
                         : member->second.epoch;
  std::vector<error_code> codes;
  codes.reserve(asked.offsets.size());
  bool owns_all = true;
  for (const auto& each : asked.offsets) {
    const auto* place = row.find(each.at);
    const auto* owner = place == nullptr ? nullptr : row.find(place->owner);
    const bool owns = owner != nullptr && owner->number == number;
    const auto since = owns ? place->since : epoch;
    // A classic member keeps its generation until it joins again. Any other client retries with its
    // newest epoch.
    if (asked.generation > row.generation ||
        asked.generation < (is_classic ? std::min(since, epoch) : since))
      return {is_classic ? error_code::illegal_generation : error_code::stale_member_epoch};
    const bool allowed = owns || owner == nullptr || is_kafka_member(*owner, led->second);
    codes.push_back(allowed ? error_code::none : error_code::unknown_member_id);
    owns_all = owns_all && owns;
  }
  // A member whose topics change gets a new number. The table would then refuse the former one.
  const bool keeps_number = member == consumers.end() || member->second.number == number;
  return {error_code::none, std::move(codes),
          owns_all && keeps_number && !is_classic ? number : cluster::nobody};
}

// Stores the offsets whose code is none. `owner` is the member that owns all of them, if there is
// one.
void group_log::store_commit(const reply_address& to,
                             const wire::commit_classic_group_request& asked,
                             std::vector<error_code> codes, member_number owner,
                             const caller* who) {
  const auto offsets = offsets_of(asked);
  const auto plan = [&] {
    std::vector<cluster::partition_offset> taken;
    for (std::size_t i = 0; i < offsets.size(); ++i)
      if (codes[i] == error_code::none)
        taken.push_back(offsets[i]);
    return owner == cluster::nobody
               ? table_.plan_judged_commit(asked.group, taken)
               : table_.plan_commit(asked.group, owner, asked.generation, taken);
  };
  auto planned = plan();
  const auto claim = asked.member.empty() ? memory_claim::newcomer : memory_claim::member;
  if (planned ? !admit(asked.group, growth_by(*planned), claim)
              : planned.error().code == errc::throttled) {
    // Offsets that replace earlier ones need no room.
    for (std::size_t i = 0; i < offsets.size(); ++i)
      if (codes[i] == error_code::none && table_.growth_by(asked.group, offsets[i]) > 0)
        codes[i] = error_code::policy_violation;
    planned = plan();
  }
  if (!planned) { // no offset is left, or an older node has named a partition twice
    std::ranges::replace(codes, error_code::none, error_code::invalid_request);
    return reply_codes(to, codes);
  }
  if (is_reset(asked)) {
    planned = as_reset(std::move(planned), who);
    if (who != nullptr)
      committers_.note(asked.group, wire::tag_of_reader({}, who->address), now_ns_);
  }
  note_committer(asked.group, cluster::committer_kind::kafka);
  write_counted(
      *std::move(planned), [this, to, owner, judged = std::move(codes)](const auto& what) {
        auto all = judged;
        std::ranges::replace(all, error_code::none, code_of_commit(what, owner != cluster::nobody));
        reply_codes(to, all);
      });
}

// Nodes below format level 4 read one code for all offsets: they get the first error.
void group_log::reply_codes(const reply_address& to, const std::vector<error_code>& codes) {
  const auto failed =
      std::ranges::find_if(codes, [](error_code each) { return each != error_code::none; });
  const bool alike = std::ranges::adjacent_find(codes, std::not_equal_to{}) == codes.end();
  if (alike || !has_extensions())
    return reply_code(to, failed == codes.end() ? error_code::none : *failed);
  std::vector<std::byte> payload;
  for (const auto each : codes) {
    const auto bytes = wire::encode_kafka_code(kafka_number(each));
    payload.insert(payload.end(), bytes.begin(), bytes.end());
  }
  host_.reply(to, wire::command::group_reply, payload);
}

// A group that only LWP's members have ever committed to needs no entry.
void group_log::note_committer(const std::string& group, cluster::committer_kind committer) {
  using cluster::committer_kind;
  const bool by_kafka = committer == committer_kind::kafka;
  if (by_kafka && !has_extensions())
    committed_by_kafka_.insert(group);
  else
    committed_by_kafka_.erase(group);
  const auto before = table_.find(group)->committer;
  if (has_extensions() && by_kafka != (before == committer_kind::kafka))
    journal_.append(encode(cluster::group_entry{cluster::committer_changed{group, committer}}),
                    [](const auto&) {});
}

} // namespace lance::actors
