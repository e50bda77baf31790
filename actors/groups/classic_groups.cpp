#include "actors/groups/classic_groups.hpp"

#include <utility>
#include <vector>

#include "cluster/groups/group_sizes.hpp"

namespace lance::actors {

using cluster::classic_answer;
using cluster::error_code;

error_code code_of(const journal_writer::outcome& what) noexcept {
  if (what.made)
    return what.refusal == errc{} ? error_code::none : error_code::not_coordinator;
  const bool disk = what.refusal == errc::read_only || what.refusal == errc::log_fenced ||
                    what.refusal == errc::io_failed;
  return disk ? error_code::coordinator_not_available : error_code::not_coordinator;
}

void classic_groups::take_charge() {
  ++charge_;
  for (const auto& [name, group] : table_.groups())
    if (group.classic && group.has_members())
      (void)lead(name);
}

void classic_groups::give_up_charge() {
  ++charge_;
  for (auto& [name, one] : std::exchange(led_, {}))
    for (const auto& [ticket, then] : one.waiting)
      then({.ticket = ticket, .error = error_code::not_coordinator});
}

void classic_groups::tick() {
  std::vector<std::string> due;
  for (const auto& [name, one] : led_)
    if (const auto next = one.core.next_deadline_ns(); next && *next <= now_ns_)
      due.push_back(name);
  for (const auto& name : due)
    pump(name);
}

const cluster::classic_group* classic_groups::find(std::string_view group) const {
  const auto known = led_.find(group);
  return known == led_.end() ? nullptr : &known->second.core;
}

bool classic_groups::has_members(std::string_view group) const {
  const auto* core = find(group);
  return core != nullptr && !core->row().members.empty();
}

std::size_t classic_groups::uncommitted_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [name, one] : led_) {
    const auto* state = table_.find(name);
    const auto committed = state != nullptr && state->classic ? memory_of(*state->classic) : 0;
    bytes += cluster::growth(committed, one.core.memory_bytes());
  }
  return bytes;
}

bool classic_groups::release(std::string_view group) {
  const auto known = led_.find(group);
  if (known == led_.end())
    return true;
  if (!known->second.core.idle())
    return false;
  led_.erase(known);
  return true;
}

void classic_groups::hand_over(const std::string& group) {
  if (const auto before = led_.extract(group))
    for (const auto& [ticket, then] : before.mapped().waiting)
      then({.ticket = ticket, .error = error_code::rebalance_in_progress});
}

void classic_groups::resume(const std::string& group) {
  if (const auto* state = table_.find(group);
      state != nullptr && state->classic && state->has_members())
    (void)lead(group);
}

classic_groups::led_group& classic_groups::lead(const std::string& group) {
  const auto known = led_.find(group);
  if (known != led_.end())
    return known->second;
  const auto* state = table_.find(group);
  auto row = state != nullptr && state->classic ? *state->classic : cluster::classic_row{};
  const auto generation = static_cast<std::uint64_t>(row.generation);
  return led_.emplace(group, led_group{{std::move(row), options_, now_ns_}, {}, generation})
      .first->second;
}

// --- requests ------------------------------------------------------------------------------------

// A client whose member has left, or whose session has ended, has to ask for a new id.
bool classic_groups::has_stale_id(const std::string& group,
                                  const cluster::classic_join& join) const {
  const auto* core = find(group);
  return !join.member.id.empty() && (core == nullptr || core->member_of(join) == nullptr) &&
         !announced_.contains(std::hash<std::string>{}(join.member.id));
}

void classic_groups::note_answer(const classic_answer& answer) {
  constexpr std::size_t announced_max = 4'096; // clients use their id within a round trip
  const auto id = std::hash<std::string>{}(answer.member);
  if (answer.error == error_code::none)
    announced_.erase(id);
  if (answer.error != error_code::member_id_required)
    return;
  announced_.insert(id);
  announced_order_.push_back(id);
  if (announced_order_.size() > announced_max) {
    announced_.erase(announced_order_.front());
    announced_order_.pop_front();
  }
}

void classic_groups::ask(const std::string& group, classic_request request,
                         const continuation& then) {
  if (const auto* join = std::get_if<cluster::classic_join>(&request);
      join != nullptr && has_stale_id(group, *join))
    return then({.error = error_code::unknown_member_id, .member = join->member.id});
  if (!led_.contains(group) && led_.size() >= cluster::groups_max)
    return then({.error = error_code::group_max_size_reached});
  auto& one = lead(group);
  if (const auto* beat = std::get_if<classic_heartbeat>(&request)) {
    then({.error = one.core.heartbeat(beat->member, beat->instance, beat->generation, now_ns_)});
    return pump(group);
  }
  const auto ticket = ++last_ticket_;
  one.waiting.emplace(ticket, then);
  if (auto* join = std::get_if<cluster::classic_join>(&request)) {
    join->ticket = ticket;
    one.core.join(std::move(*join), now_ns_);
  } else if (auto* sync = std::get_if<cluster::classic_sync>(&request)) {
    sync->ticket = ticket;
    one.core.sync(std::move(*sync), now_ns_);
  } else if (auto* leave = std::get_if<cluster::classic_leave>(&request)) {
    leave->ticket = ticket;
    one.core.leave(std::move(*leave), now_ns_);
  }
  pump(group);
}

error_code classic_groups::judge_commit(const std::string& group,
                                        const wire::commit_classic_group_request& asked) {
  const auto generation = static_cast<std::int32_t>(asked.generation);
  // A group is made for a consumer that assigns itself, for no other.
  if (!led_.contains(group) && table_.find(group) == nullptr)
    return generation < 0 ? error_code::none : error_code::illegal_generation;
  auto& core = lead(group).core;
  const auto instance = asked.instance.empty() ? std::nullopt : std::optional{asked.instance};
  const auto why = core.judge_commit(asked.member, instance, generation);
  if (why == error_code::none)
    core.heard(asked.member, now_ns_);
  pump(group);
  return why;
}

// --- the loop of a core --------------------------------------------------------------------------

void classic_groups::pump(const std::string& group) {
  const auto known = led_.find(group);
  if (known == led_.end())
    return;
  auto row = known->second.core.plan(now_ns_);
  // The last member's LeaveGroup waits for the entry, so that its client can then delete the group.
  if (const auto& core = known->second.core; !core.is_writing() || !core.row().members.empty())
    give_answers(known->second);
  if (row)
    return write(group, *std::move(row));
  const auto* state = table_.find(group);
  if (known->second.core.idle() && (state == nullptr || !state->classic))
    led_.erase(known); // its clients have been refused
}

void classic_groups::give_answers(led_group& one) {
  for (const auto& answer : one.core.take_answers()) {
    note_answer(answer);
    if (const auto waits = one.waiting.extract(answer.ticket))
      waits.mapped()(answer);
  }
}

void classic_groups::write(const std::string& group, cluster::classic_row row) {
  const auto entry = table_.plan_classic(group, std::move(row));
  if (!entry)
    return begin_anew(group, entry.error().code == errc::throttled
                                 ? error_code::group_max_size_reached
                                 : error_code::not_coordinator);
  journal_.append(encode(*entry), [this, group, charge = charge_](const auto& what) {
    if (charge == charge_)
      written(group, what);
  });
}

void classic_groups::written(const std::string& group, const journal_writer::outcome& what) {
  const auto known = led_.find(group);
  if (known == led_.end())
    return;
  if (const auto why = code_of(what); why != error_code::none)
    return begin_anew(group, why);
  auto& one = known->second;
  one.core.settled(now_ns_);
  if (const auto& recent = one.core.recent();
      !recent.empty() && recent.back().generation != one.generation) {
    one.generation = recent.back().generation;
    rebalanced_(group, recent.back());
  }
  pump(group);
}

// With what the table has. All that wait ask again.
void classic_groups::begin_anew(const std::string& group, error_code why) {
  auto before = led_.extract(group);
  resume(group);
  for (const auto& [ticket, then] : before.mapped().waiting)
    then({.ticket = ticket, .error = why});
}

} // namespace lance::actors
