#include "cluster/groups/group_coordinator.hpp"

#include <algorithm>

#include "cluster/groups/assignor.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

using runtime::plant;
using runtime::planted;

namespace {

/// Each has been told, or ended, long before so many more were removed.
constexpr std::size_t barred_max = 1'000;

} // namespace

group_coordinator::group_coordinator(const group_table& table, std::string group,
                                     const group_options& options, std::uint64_t now_ns)
    : table_(table), group_(std::move(group)), options_(options),
      only_one_from_ns_(now_ns + options.takeover_grace_ns),
      next_member_(row() == nullptr || table.find(group_)->classic ? table.next_member()
                                                                   : row()->next_member) {
  open_sessions(now_ns, options_.takeover_grace_ns);
  // The previous coordinator was removing this member for an operator.
  if (const auto* known = row();
      known != nullptr && known->cause == rebalance_cause::member_removed)
    (void)remove(known->cause_member, now_ns);
}

// As it is applied.
const group_row* group_coordinator::row() const noexcept {
  const auto* of = table_.find(group_);
  return of == nullptr ? nullptr : &of->row;
}

// As it will be when what is under way is applied.
const group_row* group_coordinator::newest() const noexcept {
  return planned_ ? &*planned_ : row();
}

// Who has this name, or will have it.
const group_member* group_coordinator::holder_of(std::string_view name) const noexcept {
  for (auto one = joining_.rbegin(); one != joining_.rend(); ++one)
    if (one->member.name == name)
      return &one->member;
  const auto* known = newest();
  return known == nullptr ? nullptr : known->find(name);
}

bool group_coordinator::alive(member_number member, std::uint64_t now_ns) const noexcept {
  const auto at = sessions_.find(member);
  return at != sessions_.end() && !at->second.ended(now_ns);
}

// Opens a session for each member that has none, and drops those of former members. A process that
// has joined again keeps the takeover grace: until it hears its new number, the previous
// coordinator may still renew the old one.
void group_coordinator::open_sessions(std::uint64_t now_ns, std::uint64_t grace_ns) {
  const auto* known = row();
  std::map<std::uint64_t, std::uint64_t> former_deadlines_ns; // by process
  std::erase_if(sessions_, [&](const auto& one) {
    const bool is_gone = known == nullptr || known->find(one.first) == nullptr;
    if (is_gone)
      former_deadlines_ns[one.second.process] = one.second.deadline_ns;
    return is_gone;
  });
  if (known == nullptr)
    return;
  for (const auto& member : known->members) {
    const auto timeout_ns = member.session_timeout_ms * ms_in_ns;
    const auto first_ns =
        grace_ns > 0 && planted(plant::session_cut_short) ? timeout_ns / 4 : timeout_ns;
    auto deadline_ns = now_ns + first_ns + grace_ns;
    if (const auto former = former_deadlines_ns.find(member.process);
        former != former_deadlines_ns.end())
      deadline_ns = std::max(deadline_ns, std::min(former->second, only_one_from_ns_ + timeout_ns));
    sessions_.try_emplace(member.number, session{member.process, timeout_ns, deadline_ns});
  }
}

void group_coordinator::set_topics(known_topics topics) {
  topics_ = std::move(topics);
  look_again_ = true;
}

result<member_number> group_coordinator::join(const join_request& request) {
  if (request.member.empty() || request.member.size() > group_name_bytes_max)
    return fail(errc::invalid_name);
  std::vector<topic_id> topics{request.topics.begin(), request.topics.end()};
  std::ranges::sort(topics);
  topics.erase(std::ranges::unique(topics).begin(), topics.end());
  if (topics.empty() || topics.size() > member_topics_max ||
      request.session_timeout_ms < options_.session_timeout_min_ms ||
      request.session_timeout_ms > options_.session_timeout_max_ms)
    return fail(errc::invalid_request);

  const auto* holder = holder_of(request.member);
  if (is_barred(request.process))
    return fail(errc::fenced);
  if (request.again && holder != nullptr && holder->process != request.process)
    return fail(errc::fenced);
  const auto* known = newest();
  const auto members = (known == nullptr ? 0 : known->members.size()) + joining_.size();
  if ((holder == nullptr && members >= group_members_max) ||
      (known == nullptr && table_.groups().size() >= groups_max))
    return fail(errc::throttled);

  auto subscriptions = topics.size();
  if (known != nullptr)
    for (const auto& member : known->members)
      subscriptions += member.topics.size();
  for (const auto& one : joining_)
    subscriptions += one.added_topics;
  const auto* seated = known == nullptr ? nullptr : known->find(request.member);
  const auto replaced = seated == nullptr ? 0 : std::min(seated->topics.size(), topics.size());
  if (subscriptions - replaced > group_subscriptions_max)
    return fail(errc::throttled);
  const auto added_topics = topics.size() - replaced;

  const group_row fresh{};
  const auto& settings = known == nullptr ? fresh : *known;
  auto strategy = joining_.empty() ? settings.strategy : joining_.front().strategy;
  auto reset = joining_.empty() ? settings.reset : joining_.front().reset;
  if (members > 0 &&
      (request.strategy.value_or(strategy) != strategy || request.reset.value_or(reset) != reset))
    return fail(errc::invalid_request);
  strategy = request.strategy.value_or(strategy);
  reset = request.reset.value_or(reset);

  const auto number = next_member_;
  next_member_ = member_number{number.value + 1};
  joining_.push_back({{number, request.process, request.is_static, request.session_timeout_ms,
                       std::string{request.member}, std::move(topics)},
                      strategy,
                      reset,
                      added_topics});
  return number;
}

result<heartbeat_reply> group_coordinator::heartbeat(member_number member, std::uint64_t generation,
                                                     std::span<const topic_partition> owned,
                                                     std::uint64_t now_ns) {
  const auto* known = row();
  if (known == nullptr || known->find(member) == nullptr) {
    const bool joins =
        std::ranges::any_of(joining_, [&](const auto& one) { return one.member.number == member; });
    return fail(joins || (planned_ && planned_->find(member) != nullptr) ? errc::rebalancing
                                                                         : errc::unknown_member);
  }
  if (generation > known->generation)
    return fail(errc::not_leader);
  // Once ended, a session stays ended: its partitions may be on their way to others.
  const auto at = sessions_.find(member);
  if (at == sessions_.end()) // somebody else led it here
    return fail(errc::not_leader);
  auto& heard = at->second;
  if ((heard.barred_ns != 0 && now_ns >= heard.barred_ns) ||
      (heard.ended(now_ns) && !planted(plant::ended_session_heard)))
    return fail(errc::unknown_member);
  // Never earlier than it was: after a change of coordinator the old one may go on answering for a
  // while, and what it said counts for the member.
  heard.deadline_ns = std::max(heard.deadline_ns, now_ns + heard.timeout_ns);

  // Within one generation nobody is given what it is to revoke. So who knows this generation and
  // does not have the partition will not begin to read it, whatever replies are still on their way.
  if (generation == known->generation || planted(plant::release_of_old_generation)) {
    std::vector<topic_partition> kept{owned.begin(), owned.end()};
    std::ranges::sort(kept);
    for (const auto& place : known->places)
      if (place.owner == member && place.target != member &&
          !std::ranges::binary_search(kept, place.at))
        released_.push_back({place.at, member, known->generation});
  }
  return status_of(member);
}

result<heartbeat_reply> group_coordinator::status_of(member_number member) {
  const auto* known = row();
  if (known == nullptr || known->find(member) == nullptr)
    return fail(errc::unknown_member);
  heartbeat_reply reply;
  reply.generation = known->generation;
  reply.cause = known->cause;
  // The entry under way gives them to another member, since this one has not heard of them.
  const auto goes = [&](topic_partition at) { return planned_ && taken_back_.contains(at); };
  for (const auto& place : known->places)
    if (place.owner == member && !goes(place.at))
      (place.target == member ? reply.assigned : reply.revoke).push_back(place.at);
    else if (place.target == member)
      reply.waits = true;
  std::erase_if(untold_, [&](const auto& each) { return each.second == member; });
  return reply;
}

result<> group_coordinator::leave(member_number member, std::uint64_t now_ns, bool for_good) {
  const auto* known = row();
  const auto* leaving = known == nullptr ? nullptr : known->find(member);
  if (leaving == nullptr || !alive(member, now_ns))
    return fail(errc::unknown_member);
  if (leaving->is_static && !for_good)
    return {};
  auto& ended = sessions_.at(member);
  ended.deadline_ns = 0;
  ended.end = rebalance_cause::member_left;
  return {};
}

result<> group_coordinator::remove(std::string_view member, std::uint64_t now_ns) {
  const auto* known = row();
  const auto* leaving = known == nullptr ? nullptr : known->find(member);
  const auto at = leaving == nullptr ? sessions_.end() : sessions_.find(leaving->number);
  if (at == sessions_.end())
    return fail(errc::unknown_member);
  auto& ended = at->second;
  if (ended.barred_ns != 0)
    return {};
  ended.barred_ns = now_ns + ended.timeout_ns / 2;
  ended.end = rebalance_cause::member_removed;
  barred_.push_back(leaving->process);
  if (barred_.size() > barred_max)
    barred_.pop_front();
  look_again_ = true;
  return {};
}

bool group_coordinator::is_barred(std::uint64_t process) const noexcept {
  return std::ranges::find(barred_, process) != barred_.end();
}

result<group_entry> group_coordinator::plan_commit(member_number member, std::uint64_t generation,
                                                   std::span<const partition_offset> offsets,
                                                   std::uint64_t now_ns) const {
  if (!alive(member, now_ns) && !planted(plant::commit_unfenced))
    return fail(errc::unknown_member);
  return table_.plan_commit(group_, member, generation, offsets);
}

std::optional<std::uint64_t> group_coordinator::next_deadline_ns() const noexcept {
  std::optional<std::uint64_t> next;
  for (const auto& [member, one] : sessions_)
    next = std::min(next.value_or(one.deadline_ns), one.deadline_ns);
  return next;
}

void group_coordinator::settled(std::uint64_t now_ns) {
  planned_.reset();
  noting_ = false;
  open_sessions(now_ns, 0);
}

} // namespace lance::cluster
