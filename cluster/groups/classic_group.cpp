#include "cluster/groups/classic_group.hpp"

#include <algorithm>
#include <limits>
#include <set>
#include <utility>

#include "cluster/groups/group_sizes.hpp"
#include "wire/kafka/codec.hpp"

namespace lance::cluster {

namespace {

/// Beside its texts, in an entry.
constexpr std::size_t member_bytes = 32;
constexpr std::size_t protocol_bytes = 8;

std::uint64_t session_ns(const classic_member& member) noexcept {
  return member.session_timeout_ms * ms_in_ns;
}

bool knows(const classic_member& member, std::string_view protocol) noexcept {
  return std::ranges::find(member.protocols, protocol, &classic_protocol::name) !=
         member.protocols.end();
}

std::size_t bytes_of(const classic_member& member) noexcept {
  auto bytes = member_bytes + member.id.size() + member.client.size() + member.host.size() +
               member.instance.value_or("").size();
  for (const auto& each : member.protocols)
    bytes += protocol_bytes + each.name.size() + each.metadata.size();
  return bytes;
}

// An entry has no room for longer ones.
bool is_name(std::string_view text) noexcept {
  return text.size() <= group_name_bytes_max;
}

// Of those that all members know the one that most of them prefer.
std::string chosen_protocol(const std::vector<classic_member>& members) {
  const auto common = [&](const classic_protocol& one) {
    return std::ranges::all_of(members,
                               [&](const auto& member) { return knows(member, one.name); });
  };
  std::map<std::string_view, std::size_t> votes;
  std::string_view best;
  for (const auto& member : members)
    if (const auto vote = std::ranges::find_if(member.protocols, common);
        vote != member.protocols.end() && ++votes[vote->name] > votes[best])
      best = vote->name;
  return std::string{best};
}

// Reads the topics with which a consumer's metadata begins. Nothing: it has another form.
std::optional<std::set<std::string_view>> topics_in(std::string_view metadata) {
  wire::kafka::reader io{as_bytes(metadata), 0, false};
  std::int16_t version = 0;
  std::vector<std::string_view> topics;
  io(version);
  io(topics);
  if (io.failed())
    return std::nullopt;
  return std::set<std::string_view>{topics.begin(), topics.end()};
}

// Whether a restarted static member can work with the assignment of its previous process. Its
// metadata cannot be compared as a whole: assignors put the generation and the owned partitions
// into it, which a new process does not have.
bool keeps_assignment(const classic_row& row, const classic_member& before,
                      const classic_join& request) {
  const auto& protocols = request.member.protocols;
  const auto was = std::ranges::find(before.protocols, row.protocol, &classic_protocol::name);
  const auto is = std::ranges::find(protocols, row.protocol, &classic_protocol::name);
  if (request.protocol_type != row.protocol_type || was == before.protocols.end() ||
      is == protocols.end())
    return false;
  if (row.protocol_type != "consumer" || was->metadata == is->metadata)
    return true;
  const auto topics = topics_in(is->metadata);
  return topics && topics == topics_in(was->metadata);
}

} // namespace

classic_group::classic_group(classic_row row, const classic_options& options, std::uint64_t now_ns)
    : options_(options), row_(std::move(row)) {
  for (const auto& member : row_.members)
    sessions_[member.id].deadline_ns = now_ns + session_ns(member) + options_.takeover_grace_ns;
  if (row_.members.empty())
    phase_ = phase::empty;
  else if (row_.assigned)
    phase_ = phase::stable;
  else // its leader may have sent the assignment to the previous coordinator
    begin_rebalance(now_ns);
}

// --- requests ------------------------------------------------------------------------------------

void classic_group::join(classic_join request, std::uint64_t now_ns) {
  if (planned_)
    held_.emplace_back(std::move(request));
  else
    handle(std::move(request), now_ns);
}

void classic_group::sync(classic_sync request, std::uint64_t now_ns) {
  if (planned_)
    held_.emplace_back(std::move(request));
  else
    handle(std::move(request), now_ns);
}

void classic_group::leave(classic_leave request, std::uint64_t now_ns) {
  if (planned_)
    held_.emplace_back(std::move(request));
  else
    handle(std::move(request), now_ns);
}

error_code classic_group::heartbeat(std::string_view member,
                                    const std::optional<std::string>& instance,
                                    std::int32_t generation, std::uint64_t now_ns) {
  if (const auto why = judge_member(member, instance); why != error_code::none)
    return why;
  if (generation != row_.generation)
    return error_code::illegal_generation;
  heard(member, now_ns);
  return phase_ == phase::joining ? error_code::rebalance_in_progress : error_code::none;
}

void classic_group::heard(std::string_view member, std::uint64_t now_ns) {
  if (const auto* known = find(member); known != nullptr)
    sessions_[known->id].deadline_ns = now_ns + session_ns(*known);
}

error_code classic_group::judge_commit(std::string_view member,
                                       const std::optional<std::string>& instance,
                                       std::int32_t generation) const noexcept {
  if (generation < 0 && row_.members.empty())
    return error_code::none;
  if (const auto why = judge_member(member, instance); why != error_code::none)
    return why;
  if (generation != row_.generation)
    return error_code::illegal_generation;
  // Until the leader has assigned, no member owns a partition. Before that, members finish their
  // work.
  return phase_ == phase::assigning ? error_code::rebalance_in_progress : error_code::none;
}

std::size_t classic_group::memory_bytes() const noexcept {
  auto bytes = memory_of(row_);
  for (const auto& event : recent_)
    bytes += sizeof event + event.member.size();
  for (const auto& each : held_)
    if (const auto* join = std::get_if<classic_join>(&each))
      bytes += memory_of(join->member);
    else if (const auto* sync = std::get_if<classic_sync>(&each))
      for (const auto& [id, given] : sync->assignments)
        bytes += classic_copies * given.size();
  return bytes;
}

const classic_member* classic_group::member_of(const classic_join& request) const noexcept {
  const auto& asks = request.member;
  const auto at = std::ranges::find_if(row_.members, [&](const classic_member& each) {
    return each.id == asks.id || (asks.instance && each.instance == asks.instance);
  });
  return at == row_.members.end() ? nullptr : &*at;
}

classic_member* classic_group::find(std::string_view member) noexcept {
  const auto at = std::ranges::find(row_.members, member, &classic_member::id);
  return at == row_.members.end() ? nullptr : &*at;
}

classic_member* classic_group::holder_of(const std::optional<std::string>& instance) noexcept {
  const auto at = std::ranges::find(row_.members, instance, &classic_member::instance);
  return !instance || at == row_.members.end() ? nullptr : &*at;
}

error_code classic_group::judge_member(std::string_view member,
                                       const std::optional<std::string>& instance) const noexcept {
  if (instance) {
    const auto holder = std::ranges::find(row_.members, instance, &classic_member::instance);
    if (holder == row_.members.end())
      return error_code::unknown_member_id;
    return holder->id == member ? error_code::none : error_code::fenced_instance_id;
  }
  return row_.find(member) == nullptr ? error_code::unknown_member_id : error_code::none;
}

error_code validate_join(const classic_row& row, const classic_options& options,
                         const classic_join& request) {
  const auto& asks = request.member;
  if (asks.session_timeout_ms < options.session_timeout_min_ms ||
      asks.session_timeout_ms > options.session_timeout_max_ms)
    return error_code::invalid_session_timeout;
  if (request.protocol_type.empty() || !is_name(request.protocol_type) || asks.protocols.empty() ||
      asks.protocols.size() > classic_protocols_max ||
      !std::ranges::all_of(asks.protocols, is_name, &classic_protocol::name))
    return error_code::inconsistent_group_protocol;
  if (!is_name(asks.instance.value_or("")) || !is_name(asks.client) || !is_name(asks.host))
    return error_code::invalid_request;
  // Its own place does not count: it may have other protocols now.
  std::vector<const classic_member*> others;
  auto bytes = bytes_of(asks);
  for (const auto& each : row.members)
    if (each.id != asks.id && (!asks.instance || each.instance != asks.instance)) {
      others.push_back(&each);
      bytes += bytes_of(each);
    }
  if (bytes > options.bytes_max || others.size() >= options.members_max)
    return error_code::group_max_size_reached;
  const auto known_to_others = [&](const classic_protocol& one) {
    return std::ranges::all_of(others, [&](const auto* each) { return knows(*each, one.name); });
  };
  if (!others.empty() && (request.protocol_type != row.protocol_type ||
                          std::ranges::none_of(asks.protocols, known_to_others)))
    return error_code::inconsistent_group_protocol;
  return error_code::none;
}

void classic_group::handle(classic_join&& request, std::uint64_t now_ns) {
  if (const auto why = validate_join(row_, options_, request); why != error_code::none)
    return refuse(request.ticket, why);
  const auto& asks = request.member;
  if (auto* holder = holder_of(asks.instance); holder != nullptr) {
    if (asks.id.empty())
      return take_place(*holder, std::move(request), now_ns);
    if (asks.id != holder->id)
      return refuse(request.ticket, error_code::fenced_instance_id);
  }
  if (auto* known = find(asks.id); known != nullptr && !asks.id.empty())
    return join_again(*known, std::move(request), now_ns);
  if (asks.id.empty() && request.announces_id && !asks.instance) {
    answers_.push_back({.ticket = request.ticket,
                        .error = error_code::member_id_required,
                        .member = std::move(request.new_id)});
    return;
  }
  // The owner remembers the announced ids, and refuses others before they come here.
  if (!asks.id.empty() &&
      (!request.announces_id || asks.instance || !wire::valid_group_name(asks.id)))
    return refuse(request.ticket, error_code::unknown_member_id);
  add(std::move(request), now_ns);
}

void classic_group::add(classic_join&& request, std::uint64_t now_ns) {
  const bool first = row_.members.empty();
  auto& member = row_.members.emplace_back(std::move(request.member));
  if (member.id.empty())
    member.id = std::move(request.new_id);
  row_.protocol_type = std::move(request.protocol_type);
  const auto joined = member; // the rebalance looks at all members
  note(rebalance_cause::member_joined, joined.id, now_ns);
  if (phase_ != phase::joining)
    begin_rebalance(now_ns);
  if (first || now_ns < company_ns_)
    company_ns_ = std::min(now_ns + options_.first_wait_ms * ms_in_ns, wait_until_ns_);
  wait_for_others(joined, request.ticket, now_ns);
}

void classic_group::join_again(classic_member& known, classic_join&& request,
                               std::uint64_t now_ns) {
  const bool same = known.protocols == request.member.protocols;
  // Its answer was lost, or it asks whether anything has changed. The leader asks when it wants to
  // assign once more.
  if (same &&
      (phase_ == phase::assigning || (phase_ == phase::stable && known.id != row_.leader))) {
    heard(known.id, now_ns);
    return answer_join(request.ticket, known);
  }
  if (phase_ != phase::joining)
    note(same ? rebalance_cause::partitions_changed : rebalance_cause::subscription_changed,
         known.id, now_ns);
  auto given = std::move(known.assignment);
  known = std::move(request.member);
  known.assignment = std::move(given);
  const auto joined = known;
  if (phase_ != phase::joining)
    begin_rebalance(now_ns);
  wait_for_others(joined, request.ticket, now_ns);
}

// A static member has restarted: the new process gets the place of the previous one, which is
// fenced.
void classic_group::take_place(classic_member& of, classic_join&& request, std::uint64_t now_ns) {
  const auto previous = of.id;
  const bool same = keeps_assignment(row_, of, request);
  row_.protocol_type = std::move(request.protocol_type); // only a sole member can change it
  auto its = sessions_.extract(previous);
  refuse(its.mapped().joining, error_code::fenced_instance_id);
  refuse(its.mapped().syncing, error_code::fenced_instance_id);
  its.key() = request.new_id;
  sessions_.insert(std::move(its));
  auto given = std::move(of.assignment);
  of = std::move(request.member);
  of.id = std::move(request.new_id);
  of.assignment = std::move(given);
  if (row_.leader == previous)
    row_.leader = of.id;
  const auto joined = of;
  if (phase_ == phase::stable && same && chosen_protocol(row_.members) == row_.protocol) {
    row_changed_ = true; // it is answered when every coordinator would know its id
  } else if (phase_ != phase::joining) {
    note(same ? rebalance_cause::member_joined : rebalance_cause::subscription_changed, joined.id,
         now_ns);
    begin_rebalance(now_ns);
  }
  wait_for_others(joined, request.ticket, now_ns);
}

void classic_group::wait_for_others(const classic_member& member, group_ticket ticket,
                                    std::uint64_t now_ns) {
  auto& its = sessions_[member.id];
  refuse(its.joining, error_code::rebalance_in_progress);
  its.joining = ticket;
  its.deadline_ns = now_ns + session_ns(member);
}

void classic_group::handle(classic_sync&& request, std::uint64_t now_ns) {
  auto why = judge_member(request.member, request.instance);
  if (why == error_code::none && request.generation != row_.generation)
    why = error_code::illegal_generation;
  if (why == error_code::none &&
      (request.protocol_type.value_or(row_.protocol_type) != row_.protocol_type ||
       request.protocol.value_or(row_.protocol) != row_.protocol))
    why = error_code::inconsistent_group_protocol;
  if (why == error_code::none && phase_ == phase::joining)
    why = error_code::rebalance_in_progress;
  if (why != error_code::none)
    return refuse(request.ticket, why);
  const auto& member = *find(request.member);
  auto& its = sessions_[member.id];
  its.deadline_ns = now_ns + session_ns(member);
  if (phase_ == phase::stable)
    return answer_sync(request.ticket, member);
  if (member.id == row_.leader) {
    std::size_t bytes = 0;
    for (const auto& [id, given] : request.assignments)
      bytes += id.size() + given.size();
    if (bytes > options_.bytes_max)
      return refuse(request.ticket, error_code::group_max_size_reached);
    for (auto& each : row_.members)
      each.assignment = std::move(request.assignments[each.id]);
    row_.assigned = row_changed_ = true;
  }
  refuse(its.syncing, error_code::rebalance_in_progress);
  its.syncing = request.ticket;
}

void classic_group::handle(classic_leave&& request, std::uint64_t now_ns) {
  classic_answer answer{.ticket = request.ticket};
  for (auto& who : request.members) {
    auto member = who.member;
    // Tools name a static member by its instance alone.
    if (const auto* holder = holder_of(who.instance); holder != nullptr && member.empty())
      member = holder->id;
    const auto why = judge_member(member, who.instance);
    if (why == error_code::none)
      drop(member, request.cause, now_ns);
    answer.left.push_back({std::move(who), why});
  }
  answers_.push_back(std::move(answer));
}

// --- time ----------------------------------------------------------------------------------------

void classic_group::begin_rebalance(std::uint64_t now_ns) {
  std::uint32_t longest_ms = 0;
  for (const auto& member : row_.members)
    longest_ms = std::max(longest_ms, member.rebalance_timeout_ms);
  for (auto& [id, its] : sessions_)
    refuse(its.syncing, error_code::rebalance_in_progress);
  phase_ = phase::joining;
  row_changed_ = false;
  company_ns_ = now_ns;
  wait_until_ns_ = now_ns + longest_ms * ms_in_ns;
}

void classic_group::note(rebalance_cause why, const std::string& member, std::uint64_t now_ns) {
  if (causes_.size() < recent_rebalances_max)
    causes_.push_back({now_ns, 0, why, member});
}

// A generation has begun.
void classic_group::keep_causes(std::uint64_t now_ns) {
  if (causes_.empty()) // the previous coordinator knew it
    note(rebalance_cause::none, {}, now_ns);
  for (auto& each : std::exchange(causes_, {})) {
    each.generation = static_cast<std::uint64_t>(row_.generation);
    recent_.push_back(std::move(each));
    if (recent_.size() > recent_rebalances_max)
      recent_.pop_front();
  }
}

void classic_group::drop(const std::string& member, rebalance_cause why, std::uint64_t now_ns) {
  note(why, member, now_ns);
  if (const auto at = sessions_.find(member); at != sessions_.end()) {
    refuse(at->second.joining, error_code::unknown_member_id);
    refuse(at->second.syncing, error_code::unknown_member_id);
    sessions_.erase(at);
  }
  std::erase_if(row_.members, [&](const auto& each) { return each.id == member; });
  if (phase_ != phase::joining)
    begin_rebalance(now_ns);
}

void classic_group::end_sessions(std::uint64_t now_ns) {
  std::vector<std::string> ended;
  for (const auto& [id, its] : sessions_) {
    const bool waits = its.joining || its.syncing;
    const bool late = phase_ == phase::assigning && now_ns >= wait_until_ns_ && !its.syncing;
    if (late || (!waits && now_ns >= its.deadline_ns))
      ended.push_back(id);
  }
  for (const auto& id : ended)
    drop(id, rebalance_cause::session_ended, now_ns);
}

bool classic_group::all_joined() const noexcept {
  return std::ranges::all_of(sessions_,
                             [](const auto& each) { return each.second.joining.has_value(); });
}

std::optional<std::uint64_t> classic_group::next_deadline_ns() const noexcept {
  if (planned_)
    return std::nullopt;
  std::optional<std::uint64_t> next;
  const auto add = [&](std::uint64_t at_ns) { next = std::min(next.value_or(at_ns), at_ns); };
  for (const auto& [id, its] : sessions_)
    if (!its.joining && !its.syncing)
      add(its.deadline_ns);
  if (phase_ == phase::joining)
    add(all_joined() ? company_ns_ : wait_until_ns_);
  if (phase_ == phase::assigning)
    add(wait_until_ns_);
  return next;
}

// Nothing: all that are left are static members, none of which has joined yet.
std::optional<classic_row> classic_group::next_generation() const {
  auto next = row_;
  const auto joined = [&](const classic_member& each) {
    return sessions_.at(each.id).joining.has_value();
  };
  std::erase_if(next.members,
                [&](const auto& each) { return !joined(each) && !each.instance.has_value(); });
  const auto first = std::ranges::find_if(next.members, joined);
  if (first == next.members.end() && !next.members.empty())
    return std::nullopt;
  if (const auto* leads = next.find(next.leader); leads == nullptr || !joined(*leads))
    next.leader = next.members.empty() ? std::string{} : first->id;
  next.generation =
      next.generation == std::numeric_limits<std::int32_t>::max() ? 1 : next.generation + 1;
  next.protocol = chosen_protocol(next.members);
  next.assigned = next.members.empty();
  for (auto& each : next.members)
    each.assignment.clear();
  return next;
}

std::optional<classic_row> classic_group::plan(std::uint64_t now_ns) {
  if (planned_)
    return std::nullopt;
  end_sessions(now_ns);
  if (phase_ == phase::joining &&
      (now_ns >= wait_until_ns_ || (all_joined() && now_ns >= company_ns_))) {
    planned_ = next_generation();
    if (!planned_)
      begin_rebalance(now_ns);
  } else if (phase_ != phase::joining && row_changed_) {
    planned_ = row_;
  }
  return planned_;
}

void classic_group::settled(std::uint64_t now_ns) {
  if (!planned_)
    return;
  row_ = *std::move(planned_);
  planned_.reset();
  row_changed_ = false;
  std::erase_if(sessions_, [&](const auto& each) { return row_.find(each.first) == nullptr; });
  if (phase_ == phase::joining) {
    phase_ = row_.members.empty() ? phase::empty : phase::assigning;
    keep_causes(now_ns);
    std::uint32_t longest_ms = 0;
    for (const auto& member : row_.members)
      longest_ms = std::max(longest_ms, member.rebalance_timeout_ms);
    wait_until_ns_ = now_ns + longest_ms * ms_in_ns;
  } else if (row_.assigned) {
    phase_ = phase::stable;
  }
  for (const auto& member : row_.members) {
    auto& its = sessions_[member.id];
    if (its.joining) {
      answer_join(*its.joining, member);
      its.deadline_ns = now_ns + session_ns(member);
      its.joining.reset();
    }
    if (its.syncing && phase_ == phase::stable) {
      answer_sync(*its.syncing, member);
      its.deadline_ns = now_ns + session_ns(member);
      its.syncing.reset();
    }
  }
  for (auto held = std::exchange(held_, {}); auto& each : held)
    std::visit([&](auto& request) { handle(std::move(request), now_ns); }, each);
}

// --- answers -------------------------------------------------------------------------------------

std::vector<classic_answer> classic_group::take_answers() {
  return std::exchange(answers_, {});
}

void classic_group::answer_join(group_ticket to, const classic_member& member) {
  const bool leads = member.id == row_.leader;
  answers_.push_back({.ticket = to,
                      .generation = row_.generation,
                      .member = member.id,
                      .leader = row_.leader,
                      .protocol_type = row_.protocol_type,
                      .protocol = row_.protocol,
                      .everyone = leads ? row_.members : std::vector<classic_member>{},
                      .skip_assignment = leads && phase_ == phase::stable});
}

void classic_group::answer_sync(group_ticket to, const classic_member& member) {
  answers_.push_back({.ticket = to,
                      .generation = row_.generation,
                      .member = member.id,
                      .protocol_type = row_.protocol_type,
                      .protocol = row_.protocol,
                      .assignment = member.assignment});
}

void classic_group::refuse(group_ticket to, error_code why) {
  answers_.push_back({.ticket = to, .error = why});
}

void classic_group::refuse(std::optional<group_ticket>& waiting, error_code why) {
  if (waiting)
    refuse(*waiting, why);
  waiting.reset();
}

} // namespace lance::cluster
