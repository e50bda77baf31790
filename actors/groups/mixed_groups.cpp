// The part of group_log that lets a running group change between Kafka's two protocols. The first
// member of the consumer protocol turns a classic group into a mixed one, and the group is classic
// again after the last one has left. Each conversion is one entry.
#include <algorithm>
#include <utility>

#include "actors/groups/consumer_protocol.hpp"
#include "actors/groups/group_log.hpp"
#include "cluster/groups/group_sizes.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

using cluster::error_code;

// -- conversions -----------------------------------------------------------------------------

void group_log::make_mixed(const control_request& join, const std::string& group,
                           std::optional<cluster::assignment_strategy> strategy) {
  const auto reject = [&](std::string_view why) {
    refuse_consumer(join.from, error_code::group_id_not_found,
                    "members of this consumer group speak Kafka's classic protocol, and " +
                        std::string{why} + ": stop them first, or set group.protocol=classic");
  };
  if (runtime::level_of(settings_.formats) < runtime::mixed_groups_level)
    return reject("the upgrade is not finished (lnc cluster upgrade --finish)");
  const auto& core = *classic_.find(group);
  if (core.row().protocol_type != consumer_protocol_type)
    return reject("they are no consumers");
  // Only a stored assignment and current topics tell which member may read which partition.
  const auto* state = table_.find(group);
  if (state == nullptr || !state->classic || !state->classic->assigned || !state->has_members() ||
      core.is_writing() || topics_.lease().status(now_ns_) != tables_status::current)
    return refuse_consumer(join.from, error_code::coordinator_load_in_progress,
                           "the classic members of the consumer group are rebalancing; try again");
  auto row = mixed_row_of(*state, core.row(), table_.next_member(), topics_);
  if (!row)
    return reject(row.error());
  row->strategy = strategy.value_or(row->strategy);
  if (!admit(group, cluster::memory_of(*row), memory_claim::newcomer))
    return refuse_consumer(join.from, error_code::group_max_size_reached, memory_.refusal());
  auto& change = conversions_[group];
  change.held.push_back(join);
  for (const auto& member : core.row().members)
    change.members.put(member);
  change.members.keep_only(*row);
  classic_.hand_over(group);
  convert(group, cluster::group_changed{*std::move(row)});
}

void group_log::look_at_mixed_groups() {
  std::vector<cluster::classic_changed> due;
  for (auto& [name, one] : led_) {
    const auto* state = table_.find(name);
    if (state == nullptr || !one.joining.empty())
      continue;
    one.classic.keep_only(state->row);
    one.drains = one.consumers.empty() && one.classic.are_all_of(state->row);
    if (one.drains && one.core.is_settled(now_ns_))
      if (auto row = one.classic.classic_row_of(state->row))
        due.push_back({name, state->row.revision + 1, *std::move(row)});
  }
  for (const auto& entry : due)
    convert(entry.group, entry);
}

// Neither kind of coordinator exists while the entry is under way. Afterwards the table says which
// one continues.
void group_log::convert(const std::string& group, const cluster::group_entry& entry) {
  led_.erase(group);
  conversions_.try_emplace(group);
  journal_.append(encode(entry), [this, group, charge = charge_](const auto& what) {
    if (charge != charge_ || !journal_.leads())
      return;
    auto change = std::exchange(conversions_[group], {});
    conversions_.erase(group);
    const auto* state = table_.find(group);
    const bool is_mixed = state != nullptr && !state->classic;
    if (is_mixed)
      lead(group, now_ns_).classic = std::move(change.members);
    classic_.resume(group);
    const bool stored = code_of(what) == error_code::none;
    if (stored)
      runtime::log(runtime::log_level::debug, "group_protocol_changed",
                   {{"group", group}, {"classic", !is_mixed}});
    for (const auto& request : change.held)
      if (stored)
        handle(request, now_ns_);
      else
        refuse(request.from, errc::forward_failed);
    pump(group, now_ns_);
  });
}

// A conversion whose outcome was unknown may be applied after the former kind of coordinator has
// resumed its work.
void group_log::follow_kind(const cluster::group_entry& applied) {
  if (const auto* classic = std::get_if<cluster::classic_changed>(&applied);
      classic != nullptr && !classic->row.members.empty()) {
    if (const auto former = led_.extract(classic->group)) {
      refuse_waiting(former.mapped());
      classic_.resume(classic->group);
    }
  } else if (const auto* mixed = std::get_if<cluster::group_changed>(&applied);
             mixed != nullptr && !mixed->row.members.empty() &&
             classic_.has_members(mixed->row.name)) {
    classic_.hand_over(mixed->row.name);
    (void)lead(mixed->row.name, now_ns_);
  }
}

bool group_log::hold_for_conversion(const control_request& request, std::string_view group) {
  constexpr std::size_t held_bytes_max = 4 * MiB; // a join and a commit of every member
  const auto at = conversions_.find(group);
  if (at == conversions_.end())
    return false;
  at->second.held_bytes += sizeof request + request.payload.size();
  if (at->second.held_bytes > held_bytes_max)
    refuse(request.from, errc::forward_failed);
  else
    at->second.held.push_back(request);
  return true;
}

// -- classic members of a mixed group --------------------------------------------------------

// A group of LWP's members alone takes none. The row does not tell the protocol of a static member.
bool group_log::takes_classic_members(const std::string& group, const led_group& one) const {
  const auto* state = table_.find(group);
  const auto may_be_kafka = [&](const cluster::group_member& each) {
    return each.is_static || is_kafka_member(each, one);
  };
  return runtime::level_of(settings_.formats) >= runtime::mixed_groups_level &&
         (!one.consumers.empty() || !one.classic.known().members.empty() ||
          (state != nullptr && std::ranges::any_of(state->row.members, may_be_kafka)));
}

mixed_members::context group_log::context_of(const std::string& group, led_group& one) const {
  static const cluster::group_row none{};
  const auto* state = table_.find(group);
  return {one.core, state == nullptr ? none : state->row, topics_, now_ns_};
}

void group_log::reply_classic(const reply_address& to, const classic_form& form,
                              const cluster::classic_answer& answer) {
  classic_.note_answer(answer);
  host_.reply(to, wire::command::group_reply, response_of(form, answer));
}

void group_log::handle_mixed(const reply_address& to, const std::string& group,
                             const classic_form& form, classic_request request) {
  auto& one = lead(group, now_ns_);
  if (auto* join = std::get_if<cluster::classic_join>(&request)) {
    const auto id = join->member.id;
    if (const auto why = join_mixed(to, group, form, std::move(*join)); why != error_code::none)
      reply_classic(to, form, {.error = why, .member = id});
  } else if (const auto* sync = std::get_if<cluster::classic_sync>(&request)) {
    reply_classic(to, form, one.classic.sync(context_of(group, one), *sync));
  } else if (const auto* beat = std::get_if<classic_heartbeat>(&request)) {
    reply_classic(to, form,
                  {.error = one.classic.heartbeat(context_of(group, one), *beat, one.drains)});
  } else if (const auto* leave = std::get_if<cluster::classic_leave>(&request)) {
    remove_consumers(to, group, form, *leave);
  }
  pump(group, now_ns_);
}

error_code group_log::validate_mixed(const std::string& group, const cluster::classic_join& join) {
  auto& one = lead(group, now_ns_);
  const auto context = context_of(group, one);
  const auto& member = join.member;
  if (!takes_classic_members(group, one) || join.protocol_type != consumer_protocol_type)
    return error_code::inconsistent_group_protocol;
  if (const auto why = validate_join(one.classic.known(), {}, join); why != error_code::none)
    return why;
  if (!owned_partitions(member.protocols.front().metadata))
    return error_code::inconsistent_group_protocol;
  if (member.instance && !wire::valid_group_name(*member.instance))
    return error_code::invalid_request;
  if (member.id.empty())
    return error_code::none;
  const auto* seat = context.row.find(member.instance.value_or(member.id));
  if (seat == nullptr)
    return member.instance || classic_.has_stale_id(group, join) ? error_code::unknown_member_id
                                                                 : error_code::none;
  if (seat->process == classic_process_of(member.id))
    return error_code::none;
  return member.instance ? error_code::fenced_instance_id : error_code::unknown_member_id;
}

// The caller answers with an error, and plans the entry. Without an error the join is answered
// here.
error_code group_log::join_mixed(const reply_address& to, const std::string& group,
                                 const classic_form& form, cluster::classic_join join) {
  if (const auto why = validate_mixed(group, join); why != error_code::none)
    return why;
  auto& one = lead(group, now_ns_);
  auto& member = join.member;
  const bool again = !member.id.empty();
  if (!again && join.announces_id && !member.instance) {
    reply_classic(to, form, {.error = error_code::member_id_required, .member = join.new_id});
    return error_code::none;
  }
  if (!again)
    member.id = std::move(join.new_id);
  const auto* seat = find_classic(context_of(group, one).row, member.id);
  const auto* before = one.classic.known().find(member.id);
  const auto bytes = cluster::growth(before == nullptr ? 0 : cluster::memory_of(*before),
                                     cluster::memory_of(member));
  if (!admit(group, bytes, seat == nullptr ? memory_claim::newcomer : memory_claim::member))
    return error_code::group_max_size_reached;
  const auto answer = [this, to, group, form, id = member.id] {
    auto& led = lead(group, now_ns_);
    reply_classic(to, form, led.classic.joined(context_of(group, led), id));
  };
  const auto topics = topics_of(member, topics_);
  const auto name = member.instance.value_or(member.id);
  // A waiting join may replace this member, or change its topics. Then the core has to decide.
  const bool is_awaited = std::ranges::contains(one.joining, name, &waiting_member::consumer);
  if (seat != nullptr && !is_awaited && seat->topics == topics &&
      seat->session_timeout_ms == member.session_timeout_ms) {
    one.classic.put(std::move(member));
    answer();
    return error_code::none;
  }
  const auto admitted_before = one.joining_bytes;
  if (!admit_member(group, one, name, topics))
    return error_code::group_max_size_reached;
  tell_topics(one, topics);
  const auto number =
      one.core.join({name, classic_process_of(member.id), again, member.instance.has_value(),
                     member.session_timeout_ms, topics, std::nullopt, std::nullopt});
  if (!number) {
    one.joining_bytes = admitted_before;
    if (number.error().code != errc::fenced)
      return error_code::group_max_size_reached;
    return member.instance ? error_code::fenced_instance_id : error_code::unknown_member_id;
  }
  std::erase_if(one.consumers, [&](const auto& each) { return each.second.instance == name; });
  one.classic.put(std::move(member));
  one.joining.push_back({*number, to, name, answer});
  return error_code::none;
}

} // namespace lance::actors
