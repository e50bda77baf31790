// The part of group_log that serves members which speak Kafka's consumer protocol: each request is
// a heartbeat, with which a member also joins, subscribes and leaves.
#include <algorithm>

#include "actors/auth/gate.hpp"
#include "actors/groups/group_answers.hpp"
#include "actors/groups/group_log.hpp"
#include "actors/groups/kafka_messages.hpp"
#include "cluster/groups/group_sizes.hpp"

namespace lance::actors {

using cluster::error_code;
using wire::command;
using wire::kafka::consumer_group_describe_request;
using wire::kafka::consumer_group_heartbeat_request;

namespace {

constexpr std::int32_t joins = 0;
constexpr std::int32_t leaves = -1;
constexpr std::int32_t restarts = -2;

/// From this size on a group collects joins that follow each other closely. Each entry has the
/// whole row, so one entry for each member would cost the square of their number.
constexpr std::size_t batching_members_min = 32;
constexpr std::uint64_t batch_min_ns = 100 * ms_in_ns;
constexpr std::uint64_t batch_ns_per_member = 500 * us_in_ns;

/// A changed permission on a topic reaches the members with a pattern within this time.
constexpr std::uint64_t rematch_ns = 15 * s_in_ns;

// No topic can have a longer name, so those are not kept.
std::vector<std::string> sorted_names(const std::vector<std::string_view>& told) {
  std::vector<std::string> names;
  for (const auto name : told)
    if (name.size() <= wire::group_name_bytes_max)
      names.emplace_back(name);
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  return names;
}

// Of what a member says that it reads, only the partitions that the row gives to its name matter.
void report_held(consumer_member& member, const std::string& id,
                 const cluster::group_table::group_state* state,
                 const consumer_group_heartbeat_request& told) {
  if (!told.topic_partitions)
    return;
  const auto* seat = state == nullptr ? nullptr : state->row.find(member.instance.value_or(id));
  auto partitions = partitions_of(told);
  std::erase_if(partitions, [&](cluster::topic_partition at) {
    const auto* place = seat == nullptr ? nullptr : state->row.find(at);
    return place == nullptr || place->owner != seat->number;
  });
  member.held.report(partitions);
}

// The member may have reported a release to the previous coordinator only. Or it has missed the
// response that assigned a partition, and so sees no change when it loses that partition. A member
// that is only slow to take its assignment looks the same, and gets a session's time for that.
bool owes_report(const consumer_member& member, std::span<const cluster::topic_partition> revoked,
                 std::uint64_t now_ns, std::uint32_t session_timeout_ms) {
  if (!member.held.has_report())
    return true;
  const bool has_waited = now_ns + member.rebalance_timeout_ms * ms_in_ns >=
                          member.release_by_ns + session_timeout_ms * ms_in_ns;
  return has_waited &&
         std::ranges::any_of(revoked, [&](auto each) { return member.held.is_assumed(each); });
}

bool matches_pending(const consumer_member& member) noexcept {
  return member.pattern && member.matches_version == 0;
}

std::string too_many_topics(std::size_t topics_max) {
  return "a member of a consumer group reads at most " + std::to_string(topics_max) + " topics" +
         (topics_max < cluster::member_topics_max
              ? " until the upgrade is finished (lnc cluster upgrade --finish)"
              : "");
}

void hear(consumer_member& member, const wire::classic_group_request& asked,
          const consumer_group_heartbeat_request& told, std::uint64_t now_ns) {
  member.client = asked.client;
  member.host = asked.host;
  member.heard_ns = now_ns;
  member.restarts = false;
  if (told.rebalance_timeout_ms >= 0)
    member.rebalance_timeout_ms = static_cast<std::uint32_t>(told.rebalance_timeout_ms);
  if (told.instance_id && told.member_epoch == joins) // It is the member's name in the row.
    member.instance = *told.instance_id;
}

} // namespace

void group_log::handle_consumer(const control_request& request,
                                const wire::classic_group_request& asked) {
  const auto& to = request.from;
  const auto& group = asked.group;
  if (asked.key == consumer_group_describe_request::api.key) {
    const auto known = led_.find(group);
    const auto* state = table_.find(group);
    const auto in_version = static_cast<std::int16_t>(asked.version > 0);
    return host_.reply(to, command::group_reply,
                       known == led_.end()
                           ? describe_consumers(group, state, {}, {}, topics_, in_version)
                           : describe_consumers(group, state, known->second.consumers,
                                                known->second.classic.known(), topics_,
                                                in_version));
  }
  const auto told = kafka_message<consumer_group_heartbeat_request>(asked);
  if (!told)
    return refuse(to, told.error().code);
  const auto topics_max =
      has_extensions() ? cluster::member_topics_max : cluster::narrow_member_topics_max;
  if (told->subscribed_topic_names && told->subscribed_topic_names->size() > topics_max)
    return refuse_consumer(to, error_code::invalid_request, too_many_topics(topics_max));
  if (told->instance_id && told->instance_id->size() > wire::group_name_bytes_max)
    return refuse_consumer(to, error_code::invalid_request,
                           "a group.instance.id has at most 255 bytes");
  if (!has_extensions() && !told->subscribed_topic_regex.value_or("").empty())
    return refuse(to, errc::not_leader); // this node is about to hear that the upgrade is finished
  if (told->member_epoch == joins)
    return join_consumer(request, asked, *told);
  if (told->member_epoch > joins)
    return hear_consumer(to, asked, *told, request.who.get());
  if (told->member_epoch == leaves || told->member_epoch == restarts)
    return release_consumer(to, asked, *told);
  refuse_consumer(to, error_code::invalid_request, "there is no such member epoch");
}

void group_log::refuse_consumer(const reply_address& to, error_code why,
                                std::string_view sentence) {
  host_.reply(to, command::group_reply, refusal_of(why, sentence));
}

const cluster::group_member* group_log::find_seat(std::string_view group,
                                                  std::string_view member_id) const {
  const auto* known = table_.find(group);
  return known == nullptr || member_id.empty() ? nullptr : find_consumer(known->row, member_id);
}

// -- subscriptions ---------------------------------------------------------------------------

// Takes the names and the pattern that a heartbeat has; an empty pattern ends the previous one.
// Returns false after it has refused the request, and then the member is unchanged.
bool group_log::subscribe_consumer(const reply_address& to, const std::string& group,
                                   led_group& one, consumer_member& member,
                                   const consumer_group_heartbeat_request& told, bool& changed) {
  const std::string_view before = member.pattern ? member.pattern->text() : std::string_view{};
  const auto text = told.subscribed_topic_regex.value_or(before);
  if (!told.subscribed_topic_names && text == before)
    return true;
  auto names =
      told.subscribed_topic_names ? sorted_names(*told.subscribed_topic_names) : member.names;
  auto pattern = text == before ? member.pattern : nullptr;
  auto bytes = cluster::growth(memory_of_names(member.names), memory_of_names(names));
  if (!pattern && !text.empty()) {
    const auto same = std::ranges::find_if(one.consumers, [&](const auto& each) {
      return each.second.pattern && each.second.pattern->text() == text;
    });
    if (same != one.consumers.end()) {
      pattern = same->second.pattern;
    } else if (const auto fault = topic_pattern::fault_of(text)) {
      refuse_consumer(to, error_code::invalid_regular_expression,
                      "the pattern of topics is no regular expression of RE2: " +
                          (wire::is_utf8(as_bytes(*fault)) ? *fault : "invalid text"));
      return false;
    } else {
      pattern = std::make_shared<topic_pattern>(std::string{text});
      bytes += pattern->memory_bytes();
    }
    bytes += topics_.names().size() * sizeof(topic_id); // at most so many match
  }
  const bool is_new = member.epoch == 0 && member.number == cluster::nobody;
  if (!admit(group, bytes + (is_new ? sizeof member : 0),
             is_new && !member.restarts ? memory_claim::newcomer : memory_claim::member)) {
    refuse_consumer(to, error_code::group_max_size_reached, memory_.refusal());
    return false;
  }
  changed = names != member.names || pattern != member.pattern;
  member.names = std::move(names);
  if (pattern != member.pattern)
    member.matches_version = 0;
  if (!pattern)
    member.matches = {};
  member.pattern = std::move(pattern);
  return true;
}

// Brings the member's matches up to date, with the permissions of the client that sent the
// heartbeat. Returns whether they have changed, or are known for the first time.
bool group_log::match_pattern(consumer_member& member, const caller* who) {
  if (!member.pattern)
    return false;
  member.pattern->advance(topics_, topics_version_);
  const auto version = member.pattern->version();
  if (version == 0 ||
      (version == member.matches_version && now_ns_ - member.matched_ns < rematch_ns))
    return false;
  const visible_names visible{settings_.access, who};
  std::vector<topic_id> matches;
  for (const auto id : member.pattern->matches())
    if (const auto* topic = topics_.find(id); topic != nullptr && visible.has(topic->name))
      matches.push_back(id);
  const bool changed = member.matches_version == 0 || matches != member.matches;
  member.matches = std::move(matches);
  member.matches_version = version;
  member.matched_ns = now_ns_;
  return changed;
}

// -- joining ---------------------------------------------------------------------------------

void group_log::join_consumer(const control_request& request,
                              const wire::classic_group_request& asked,
                              const consumer_group_heartbeat_request& told) {
  const auto& to = request.from;
  const auto& group = asked.group;
  const auto id = told.member_id.empty() ? random_digits() : std::string{told.member_id};
  const auto strategy = strategy_of(told.server_assignor);
  if ((!told.subscribed_topic_names && !told.subscribed_topic_regex) ||
      !wire::valid_group_name(id) ||
      (told.instance_id && !wire::valid_group_name(*told.instance_id)))
    return refuse_consumer(to, error_code::invalid_request,
                           "a member joins with its topics, and its ids are text of up to 255 "
                           "bytes without control characters");
  if (!strategy)
    return refuse_consumer(to, error_code::unsupported_assignor,
                           "the assignors are uniform and range");
  if (classic_.has_members(group))
    return make_mixed(request, group, *strategy);
  if (!classic_.release(group)) // its last member is leaving
    return refuse(to, errc::rebalancing);
  if (!led_.contains(group) && led_.size() >= cluster::groups_max)
    return refuse(to, errc::throttled);
  auto& one = lead(group, now_ns_);
  const auto* state = table_.find(group);
  const bool has_place =
      state != nullptr && state->row.find(told.instance_id.value_or(id)) != nullptr;
  consumer_member joining;
  joining.restarts = has_place;
  if (bool changed = false; !subscribe_consumer(to, group, one, joining, told, changed))
    return;
  if (told.instance_id)
    for (auto at = one.consumers.begin(); at != one.consumers.end(); ++at) {
      if (at->first == id || at->second.instance != told.instance_id)
        continue;
      if (!at->second.restarts && find_seat(group, at->first) != nullptr)
        return refuse_consumer(to, error_code::unreleased_instance_id,
                               "another member has this group.instance.id: it has to stop first, "
                               "or its session to end");
      one.consumers.erase(at);
      break;
    }
  if (!one.consumers.contains(id) && one.consumers.size() >= cluster::group_members_max)
    return refuse(to, errc::throttled);
  auto& member = one.consumers[id];
  member = std::move(joining);
  member.rebalance_timeout_ms = session_timeout_of(group);
  hear(member, asked, told, now_ns_);
  report_held(member, id, state, told);
  (void)match_pattern(member, request.who.get());
  if (has_place || !is_batching(group, one))
    return seat_consumer(group, one, id, *strategy, &to);
  member.awaits_seat = one.batch_due = true;
  reply_consumer(to, group, one, id, true);
}

bool group_log::is_batching(const std::string& group, const led_group& one) const {
  const auto* state = table_.find(group);
  return state != nullptr && state->row.members.size() >= batching_members_min &&
         (now_ns_ < one.batch_until_ns || one.batch_due);
}

// The caller plans the entry.
void group_log::seat_batch(const std::string& group, led_group& one) {
  one.batch_due = false;
  for (auto& [id, member] : one.consumers)
    if (member.awaits_seat)
      seat_consumer(group, one, id, std::nullopt, nullptr);
}

// It joins, or joins again because it reads other topics now, and so keeps its place. `to` gets the
// response; null: no one waits for it, and the caller plans the entry.
void group_log::seat_consumer(const std::string& group, led_group& one, const std::string& id,
                              std::optional<cluster::assignment_strategy> strategy,
                              const reply_address* to) {
  auto& member = one.consumers.at(id);
  member.awaits_seat = member.seat_refused = false;
  const auto topics = topics_of(member, topics_);
  if (topics.empty())
    return unseat_consumer(group, one, id, to);
  const auto reject = [&](error_code why, const std::string& sentence) {
    member.seat_refused = true;
    if (to != nullptr)
      refuse_consumer(*to, why, sentence);
  };
  if (topics.size() > cluster::member_topics_max)
    return reject(error_code::invalid_request, too_many_topics(cluster::member_topics_max));
  const std::string_view name = member.instance ? *member.instance : id;
  const auto admitted_before = one.joining_bytes;
  if (!admit_member(group, one, name, topics))
    return reject(error_code::group_max_size_reached, memory_.refusal());
  member.stops = false;
  const auto* state = table_.find(group);
  const bool first = (state == nullptr || state->row.members.empty()) && one.joining.empty();
  tell_topics(one, topics);
  cluster::join_request wanted;
  wanted.member = name;
  wanted.process = process_of(id);
  wanted.is_static = member.instance.has_value();
  wanted.session_timeout_ms = session_timeout_of(group);
  wanted.topics = topics;
  if (first) // else the group has one
    wanted.strategy = strategy;
  // Kafka's clients have their own reset policy, and with any other the coordinator would store
  // offsets for them. `lnc consume` can join, too. Only a choice of native members stays.
  if (first && (state == nullptr || state->row.generation == 0 || state->classic))
    wanted.reset = cluster::reset_policy::earliest;
  const auto number = one.core.join(wanted);
  if (!number) {
    one.joining_bytes = admitted_before;
    member.seat_refused = true;
  }
  if (!number && to == nullptr)
    return;
  if (!number && one.core.is_barred(wanted.process))
    return refuse_consumer(*to, error_code::invalid_request,
                           "an operator removed this member from the consumer group (lnc group "
                           "kick); restart the program to join again");
  if (!number)
    return refuse(*to, number.error().code);
  member.number = *number;
  one.batch_until_ns = now_ns_ + std::max(batch_min_ns, one.consumers.size() * batch_ns_per_member);
  if (to == nullptr)
    return;
  one.joining.push_back({*number, *to, id});
  pump(group, now_ns_);
}

// It is in the group's row now. What it had under its name before, and reads no more, is free.
void group_log::welcome_consumer(const reply_address& to, const std::string& group, led_group& one,
                                 const std::string& id) {
  const auto known = one.consumers.find(id);
  if (const auto* seat = find_seat(group, id); seat != nullptr && known != one.consumers.end())
    (void)one.core.heartbeat(seat->number, table_.find(group)->row.generation,
                             known->second.held.all(), now_ns_);
  reply_consumer(to, group, one, id, true);
}

// None of its topics exists, and the row has no such members. It leaves when it reads nothing more.
void group_log::unseat_consumer(const std::string& group, led_group& one, const std::string& id,
                                const reply_address* to) {
  auto& member = one.consumers.at(id);
  const auto* seat = find_seat(group, id);
  const auto held = member.held.all();
  member.stops = seat != nullptr && !held.empty();
  if (member.stops) {
    (void)one.core.heartbeat(seat->number, table_.find(group)->row.generation, held, now_ns_);
  } else {
    if (seat != nullptr)
      (void)one.core.leave(seat->number, now_ns_, true);
    member.number = cluster::nobody;
  }
  if (to == nullptr)
    return;
  reply_consumer(*to, group, one, id, true);
  pump(group, now_ns_);
}

// -- heartbeats ------------------------------------------------------------------------------

// Another node coordinated the group when this member joined: the row has all that is known of it.
consumer_member& group_log::adopt_consumer(const std::string& group, led_group& one,
                                           const std::string& id) {
  const auto& row = table_.find(group)->row;
  const auto& seat = *find_seat(group, id);
  std::vector<cluster::topic_partition> owned;
  for (const auto& place : row.places)
    if (place.owner == seat.number)
      owned.push_back(place.at);
  auto& member = one.consumers[id];
  member.held = cluster::held_partitions{owned};
  member.number = seat.number;
  member.epoch = static_cast<std::uint32_t>(row.generation);
  member.rebalance_timeout_ms = usual_rebalance_timeout_ms;
  member.subscription_requests = 2;
  if (seat.is_static)
    member.instance = seat.name;
  for (const auto topic : seat.topics)
    if (const auto* known = topics_.find(topic); known != nullptr)
      member.names.push_back(known->name);
  std::ranges::sort(member.names);
  return member;
}

void group_log::hear_consumer(const reply_address& to, const wire::classic_group_request& asked,
                              const consumer_group_heartbeat_request& told, const caller* who) {
  const auto& group = asked.group;
  const std::string id{told.member_id};
  const auto unknown = [&] {
    refuse_consumer(to, error_code::unknown_member_id,
                    "unknown member: its session expired, or it was removed from the consumer "
                    "group; join again");
  };
  const auto led = led_.find(group);
  if (led == led_.end())
    return unknown();
  auto& one = led->second;
  const auto* seat = find_seat(group, id);
  const auto known = one.consumers.find(id);
  if (known == one.consumers.end() && seat == nullptr)
    return unknown();
  auto& member = known == one.consumers.end() ? adopt_consumer(group, one, id) : known->second;
  if (seat == nullptr && member.number != cluster::nobody) {
    const auto joining = one.core.heartbeat(member.number, 0, {}, now_ns_);
    if (joining || joining.error().code != errc::rebalancing) {
      one.consumers.erase(id);
      return unknown();
    }
    if (member.epoch == 0) // its join is not answered yet
      return refuse(to, errc::rebalancing);
  }
  hear(member, asked, told, now_ns_);
  report_held(member, id, table_.find(group), told);
  bool changed = false;
  if (!subscribe_consumer(to, group, one, member, told, changed))
    return;
  if (told.rebalance_timeout_ms >= 0 && (told.subscribed_topic_names || member.pattern)) {
    // The names that were taken from the row are the matches of the pattern.
    if (std::exchange(member.subscription_requests, 0) > 0 && !told.subscribed_topic_names)
      member.names.clear();
  }
  if (member.subscription_requests > 0 && seat != nullptr) {
    // Java's consumer says everything again after any error, librdkafka after it has looked for the
    // coordinator. Other clients keep the topics that the row has.
    (void)one.core.heartbeat(seat->number, table_.find(group)->row.generation, member.held.all(),
                             now_ns_);
    return refuse_consumer(to,
                           --member.subscription_requests > 0
                               ? error_code::coordinator_load_in_progress
                               : error_code::coordinator_not_available,
                           "the coordinator of the consumer group has changed; try again");
  }
  changed = match_pattern(member, who) || changed;
  if (member.stops || member.seat_refused)
    return seat_consumer(group, one, id, std::nullopt, &to);
  // A subscription that is repeated after an error may be known here, and yet not be in the row.
  const bool repeated =
      seat != nullptr && (told.subscribed_topic_names || told.subscribed_topic_regex);
  if ((changed || repeated) && !matches_pending(member)) {
    const auto topics = topics_of(member, topics_);
    if (seat == nullptr || seat->topics != topics) {
      if (topics.empty() || !is_batching(group, one))
        return seat_consumer(group, one, id, std::nullopt, &to);
      member.awaits_seat = true;
    }
  }
  // A changed session timeout enters the row without a rebalance.
  if (seat != nullptr && seat->number == member.number && !matches_pending(member) &&
      seat->session_timeout_ms != session_timeout_of(group))
    member.awaits_seat = true;
  one.batch_due = one.batch_due || member.awaits_seat;
  if (seat == nullptr) // none of its topics exists, or it waits for the next batch
    return reply_consumer(to, group, one, id, false);

  const auto generation = table_.find(group)->row.generation;
  if (static_cast<std::uint64_t>(told.member_epoch) > generation)
    return refuse(to, errc::not_leader); // it has heard a newer coordinator
  const auto held = member.held.all();
  const auto before = one.core.status_of(seat->number);
  const bool loses = before && std::ranges::any_of(before->revoke, [&](const auto& each) {
                       return std::ranges::binary_search(held, each);
                     });
  if (!loses)
    member.release_by_ns = 0;
  else if (member.release_by_ns == 0)
    member.release_by_ns = now_ns_ + member.rebalance_timeout_ms * ms_in_ns;
  else if (now_ns_ >= member.release_by_ns)
    return refuse_consumer(to, error_code::fenced_member_epoch,
                           "the member did not stop reading a partition that another one is to "
                           "read within its max.poll.interval.ms");
  if (const auto status = one.core.heartbeat(seat->number, generation, held, now_ns_); !status) {
    if (status.error().code == errc::unknown_member) {
      one.consumers.erase(id);
      return unknown();
    }
    return refuse(to, status.error().code);
  }
  // Clients repeat their report after this error. Every other response is a usual one, and carries
  // the assignment.
  const bool lacks_report =
      loses && owes_report(member, before->revoke, now_ns_, seat->session_timeout_ms);
  if (std::exchange(member.report_due, false) && lacks_report)
    return refuse_consumer(to, error_code::coordinator_not_available,
                           "the coordinator of the consumer group has to hear which partitions "
                           "the member reads; try again");
  member.report_due = lacks_report;
  const bool whole = told.subscribed_topic_names && told.topic_partitions;
  reply_consumer(to, group, one, id, whole);
  if (before && !before->revoke.empty() && is_batching(group, one))
    one.batch_due = true;
  else
    pump(group, now_ns_);
}

// `whole`: with its partitions, also when they are those of the last response.
void group_log::reply_consumer(const reply_address& to, const std::string& group, led_group& one,
                               const std::string& id, bool whole) {
  const auto known = one.consumers.find(id);
  if (known == one.consumers.end()) // it has left meanwhile
    return refuse(to, errc::rebalancing);
  auto& member = known->second;
  const auto* seat = find_seat(group, id);
  auto status = seat == nullptr ? result<cluster::heartbeat_reply>{cluster::heartbeat_reply{}}
                                : one.core.status_of(seat->number);
  consumer_status told{.member_id = id};
  const auto config = effective(table_.config_of(group));
  const auto session_ms = seat == nullptr ? config.session_timeout_ms : seat->session_timeout_ms;
  const bool is_matching = matches_pending(member) && status->assigned.empty();
  told.heartbeat_ms = config.heartbeat_interval_ms;
  if (is_matching || session_ms < config.session_timeout_ms)
    told.heartbeat_ms = consumer_heartbeat_ms(is_matching, told.heartbeat_ms, session_ms);
  // 0 is for members that join.
  if (member.stops || member.number == cluster::nobody) // also while the row still has it
    status->assigned.clear();
  told.epoch = static_cast<std::int32_t>(std::max<std::uint64_t>(status->generation, 1));
  member.epoch = static_cast<std::uint32_t>(told.epoch);
  if (member.held.assign(status->assigned) || whole)
    told.assigned = status->assigned;
  host_.reply(to, command::group_reply, response_of(told));
}

// -- leaving ---------------------------------------------------------------------------------

void group_log::release_consumer(const reply_address& to, const wire::classic_group_request& asked,
                                 const consumer_group_heartbeat_request& told) {
  const auto done = [&] {
    host_.reply(to, command::group_reply,
                response_of({.member_id = told.member_id, .epoch = told.member_epoch}));
  };
  const auto led = led_.find(asked.group);
  if (led == led_.end())
    return done(); // it has left
  auto& one = led->second;
  const auto at = one.consumers.find(told.member_id);
  const auto* seat = find_seat(asked.group, told.member_id);
  if (told.member_epoch == restarts && seat != nullptr && seat->is_static) {
    if (at != one.consumers.end())
      at->second.restarts = true;
    return done();
  }
  if (at != one.consumers.end())
    one.consumers.erase(at);
  if (seat == nullptr || !one.core.leave(seat->number, now_ns_, true))
    return done();
  one.leaving.push_back({seat->number, to, std::string{told.member_id}});
  pump(asked.group, now_ns_);
}

// Kafka's tools remove static members with LeaveGroup, whichever protocol these speak.
// The classic members of a mixed group leave with it too. The caller plans the entry.
void group_log::remove_consumers(const reply_address& to, const std::string& group,
                                 const classic_form& form, const cluster::classic_leave& leave) {
  auto& one = lead(group, now_ns_);
  cluster::classic_answer answer;
  auto last = cluster::nobody;
  for (const auto& who : leave.members) {
    const auto at = std::ranges::find_if(one.consumers, [&](const auto& each) {
      return who.instance ? each.second.instance == who.instance : each.first == who.member;
    });
    const auto* state = table_.find(group);
    const auto* seat = who.instance && state != nullptr ? state->row.find(*who.instance)
                                                        : find_seat(group, who.member);
    if (seat == nullptr && !who.instance && state != nullptr)
      seat = find_classic(state->row, who.member);
    auto why = seat == nullptr || (who.instance && !seat->is_static) ? error_code::unknown_member_id
               : who.member.empty() || seat->process == process_of(who.member) ||
                       seat->process == classic_process_of(who.member)
                   ? error_code::none
                   : error_code::fenced_instance_id;
    if (why == error_code::none && !one.core.leave(seat->number, now_ns_, true))
      why = error_code::unknown_member_id;
    if (why == error_code::none && at != one.consumers.end())
      one.consumers.erase(at);
    if (why == error_code::none)
      last = seat->number;
    answer.left.push_back({who, why});
  }
  if (last == cluster::nobody)
    return reply_classic(to, form, answer);
  one.leaving.push_back(
      {last, to, {}, [this, to, form, answer] { reply_classic(to, form, answer); }});
}

void group_log::forget_silent_consumers() {
  for (auto& [name, one] : led_)
    std::erase_if(one.consumers, [&, &group = name](const auto& each) {
      return now_ns_ - each.second.heard_ns > session_timeout_of(group) * ms_in_ns &&
             find_seat(group, each.first) == nullptr;
    });
  std::erase_if(led_, [&](const auto& each) {
    const auto& one = each.second;
    return one.consumers.empty() && one.joining.empty() && one.leaving.empty() &&
           table_.find(each.first) == nullptr;
  });
}

// Adds the topics that members named before they existed. The caller plans the entry.
void group_log::follow_topics(const std::string& group, led_group& one) {
  std::vector<std::string> due;
  for (const auto& [id, member] : one.consumers) {
    const auto topics = topics_of(member, topics_);
    const auto* seat = find_seat(group, id);
    const bool joins_now = seat == nullptr && member.number != cluster::nobody;
    if (!joins_now && !matches_pending(member) && !topics.empty() &&
        (seat == nullptr || !std::ranges::includes(seat->topics, topics)))
      due.push_back(id);
  }
  for (const auto& id : due)
    seat_consumer(group, one, id, std::nullopt, nullptr);
}

} // namespace lance::actors
