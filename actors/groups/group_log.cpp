#include "actors/groups/group_log.hpp"

#include <algorithm>

#include "actors/groups/consumer_protocol.hpp"
#include "actors/groups/group_answers.hpp"
#include "cluster/groups/group_sizes.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

using cluster::group_entry;
using wire::command;

namespace {

/// In which a node of a cluster hears of a topic that another one made.
constexpr std::uint64_t topic_wait_ns = 1 * s_in_ns;

/// A group that nobody reads for, and that has no offsets, is kept for so long: for whoever looks
/// at what has just happened in it.
constexpr std::uint64_t unused_ns = 10 * s_in_ns;

std::string_view sentence_of(errc code) noexcept {
  switch (code) {
  case errc::unknown_member:
    return "unknown member: its session expired, or it was removed from the consumer group; join "
           "again";
  case errc::fenced:
    return "fenced: another member has replaced this one, or now reads the partition";
  case errc::rebalancing:
    return "the group is rebalancing; try again";
  case errc::throttled:
    return "a limit of consumer groups is reached: 1,000 members and 400,000 subscribed topics in "
           "a "
           "group; 10,000 groups, 1,000,000 offsets and 64 MiB of their metadata in each internal "
           "log (groups.partitions)";
  case errc::invalid_name:
    return "names of consumer groups and members are text of 1 to 255 bytes without control "
           "characters";
  case errc::not_leader:
  case errc::forward_failed:
    return "the group's coordinator has changed; try again";
  case errc::invalid_request:
    return "the request is invalid, or not possible in the consumer group's current state";
  case errc::topic_not_found:
    return "topic not found";
  default:
    return {};
  }
}

/// Of entries, requests and names that only newer builds read.
constexpr const char* upgrade_first =
    "consumer groups of Kafka's clients, and names with spaces or letters outside of ASCII, need "
    "the new formats: finish the upgrade first (lnc cluster upgrade --finish)";

bool asked_for_kafka(command code) noexcept {
  return code == command::get_group_positions || code == command::classic_group ||
         code == command::commit_classic_group || code == command::delete_group_positions;
}

} // namespace

group_log::group_log(internal_log& log, const group_settings& settings, group_log_host& host,
                     const topic_directory& topics)
    : settings_(settings), host_(host), topics_(topics), journal_(log),
      classic_(table_, journal_,
               {.first_wait_ms = settings.initial_rebalance_delay_ms,
                .takeover_grace_ns = cluster::takeover_grace_for(settings.election_ns)},
               now_ns_, [this](const auto& group, const auto& what) { rebalanced(group, what); }),
      transactional_(
          table_, journal_,
          {[this](const auto& to, command code, byte_view payload) {
             host_.reply(to, code, payload);
           },
           [this](node_call call) { host_.call_coordinator(journal_.id(), std::move(call)); },
           [this](const auto& asked, std::size_t bytes) { return admit_pending(asked, bytes); }}),
      places_(table_, journal_, topics,
              [this](node_call call) { host_.call_coordinator(journal_.id(), std::move(call)); }),
      memory_(settings.memory) {
  journal_.attach(*this);
}

// -- the log ---------------------------------------------------------------------------------

result<errc> group_log::apply(byte_view entry, std::uint64_t now_ns) {
  now_ns_ = now_ns;
  const auto decoded = cluster::decode_group(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  const auto taken = journal_.leads() ? apply_and_log_gaps(*decoded) : table_.apply(*decoded);
  if (!journal_.leads())
    count_memory();
  else if (const auto* expired = std::get_if<cluster::groups_expired>(&*decoded))
    log_expiry(expired->groups);
  else if (const auto* discarded = std::get_if<cluster::groups_discarded>(&*decoded);
           discarded != nullptr && discarded->cause == wire::group_event_kind::expired)
    log_expiry(discarded->groups);
  else if (const auto* noted = std::get_if<cluster::event_noted>(&*decoded))
    announce_event(*noted);
  else if (taken)
    follow_kind(*decoded);
  return taken ? errc{} : taken.error().code;
}

std::vector<std::byte> group_log::bytes_of(group_entry entry) const {
  return encode(runtime::level_of(settings_.formats) < 2 ? in_first_format(std::move(entry))
                                                         : entry);
}

bool group_log::has_extensions() const noexcept {
  return runtime::level_of(settings_.formats) >= runtime::group_extensions_level;
}

std::vector<std::vector<std::byte>> group_log::snapshot() const {
  return table_.snapshot(runtime::level_of(settings_.formats) < 2);
}

void group_log::start_reset_marks() {
  if (!journal_.leads() || table_.tracks_resets() || starts_reset_marks_ ||
      runtime::level_of(settings_.formats) < runtime::recovery_level)
    return;
  starts_reset_marks_ = true;
  journal_.append(bytes_of(cluster::resets_tracked{}),
                  [this](const auto&) { starts_reset_marks_ = false; });
}

// -- coordinating ----------------------------------------------------------------------------

void group_log::became_leader(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  ++charge_;
  note_former_readers();
  writing_bytes_ = 0;
  expiry_entries_ = 0;
  expiry_.take_charge(now_ns);
  for (const auto& [name, group] : table_.groups())
    if (!group.row.members.empty())
      (void)lead(name, now_ns);
  classic_.take_charge();
  count_memory();
  memory_.note_stored();
  look_at_topics(now_ns); // hands over what the last coordinator left to be
}

void group_log::lost_leadership() {
  decltype(led_) before;
  before.swap(led_);
  for (const auto& [name, one] : before)
    refuse_waiting(one);
  for (const auto& each : std::exchange(early_, {}))
    refuse(each.request.from, errc::forward_failed);
  for (const auto& [name, change] : std::exchange(conversions_, {}))
    for (const auto& request : change.held)
      refuse(request.from, errc::forward_failed);
  classic_.give_up_charge();
  transactional_.lost_leadership();
  places_.lost_leadership();
  forgetting_.clear();
  unused_since_ns_.clear();
  committed_by_kafka_.clear();
  count_memory();
}

group_log::led_group& group_log::lead(const std::string& group, std::uint64_t now_ns) {
  const auto known = led_.find(group);
  if (known != led_.end())
    return known->second;
  const cluster::group_options options{.takeover_grace_ns =
                                           cluster::takeover_grace_for(settings_.election_ns)};
  auto& one =
      led_.emplace(group, led_group{{table_, group, options, now_ns}, {}, {}, {}, 0}).first->second;
  std::vector<topic_id> topics;
  if (const auto* state = table_.find(group); state != nullptr) {
    for (const auto& member : state->row.members)
      topics.insert(topics.end(), member.topics.begin(), member.topics.end());
    for (const auto& place : state->row.places)
      topics.push_back(place.at.topic);
  }
  tell_topics(one, topics);
  return one;
}

void group_log::tell_topics(led_group& one, std::span<const topic_id> more) {
  one.topics.insert(more.begin(), more.end());
  for (const auto id : std::set<topic_id>{one.topics})
    if (const auto now = topics_.successor_of(id))
      one.topics.insert(*now);
  one.core.set_topics(topics_.of(one.topics));
}

void group_log::pump(const std::string& group, std::uint64_t now_ns) {
  const auto known = led_.find(group);
  if (known == led_.end())
    return;
  const auto entry = known->second.core.plan(now_ns);
  if (!entry)
    return;
  const auto joined_bytes =
      std::holds_alternative<cluster::group_changed>(*entry) ? known->second.joining_bytes : 0;
  journal_.append(
      bytes_of(*entry), [this, group, joined_bytes, charge = charge_](const auto& what) {
        if (charge != charge_ || !journal_.leads())
          return;
        if (const auto led = led_.find(group); led != led_.end())
          led->second.joining_bytes -= std::min(led->second.joining_bytes, joined_bytes);
        planned_is_settled(group, what);
      });
}

void group_log::planned_is_settled(const std::string& group, const journal_writer::outcome& what) {
  const auto known = led_.find(group);
  if (known == led_.end())
    return;
  auto& one = known->second;
  if (!what.made || what.refusal != errc{}) {
    // Whether it will be there is unknown. Who begins anew sees what is.
    refuse_waiting(one, what.made ? errc::forward_failed : what.refusal);
    auto consumers = std::move(one.consumers);
    led_.erase(known);
    if (table_.find(group) != nullptr)
      lead(group, now_ns_).consumers = std::move(consumers);
    return;
  }
  one.core.settled(now_ns_);
  if (const auto& recent = one.core.recent();
      !recent.empty() && recent.back().generation != one.generation) {
    one.generation = recent.back().generation;
    rebalanced(group, recent.back());
  }
  answer_joined(group, one);
  answer_left(group, one);
  if (one.joining.empty())
    one.classic.keep_only(context_of(group, one).row);
  pump(group, now_ns_);
}

void group_log::rebalanced(const std::string& group, const cluster::rebalance_event& what) {
  past_subscriptions_.note(table_.find(group), topics_, now_ns_);
  // A consumer that crashes at once joins and leaves between two calls of forget_unused_groups().
  if (const auto unused = unused_since_ns_.find(group); unused != unused_since_ns_.end())
    unused->second = now_ns_;
  resume_from_events(group);
  host_.rebalanced(group, what);
}

// A full or failed disk is temporary, too: members wait for it, and get the reason.
void group_log::refuse_waiting(const led_group& one, errc why) {
  const bool disk = why == errc::read_only || why == errc::log_fenced || why == errc::io_failed;
  for (const auto* waiting : {&one.joining, &one.leaving})
    for (const auto& each : *waiting)
      if (disk)
        host_.refuse(each.to, errc::forward_failed,
                     "the consumer group cannot be changed, because its coordinator cannot write: "
                     "the disk is full, or has failed; see the server's log");
      else
        refuse(each.to, errc::forward_failed);
}

void group_log::answer_joined(const std::string& group, led_group& one) {
  const auto* state = table_.find(group);
  std::vector<waiting_member> later;
  for (const auto& each : std::exchange(one.joining, {}))
    if (const auto status = one.core.status_of(each.number)) {
      if (each.answer)
        each.answer();
      else if (each.consumer.empty())
        reply_status(each.to, group, each.number, *status, {});
      else
        welcome_consumer(each.to, group, one, each.consumer);
    } else if (state == nullptr || each.number >= state->row.next_member) {
      later.push_back(each);
    } else {
      refuse(each.to, errc::rebalancing); // somebody of the same name came after it
    }
  one.joining.insert(one.joining.end(), later.begin(), later.end());
}

void group_log::answer_left(const std::string& group, led_group& one) {
  const auto* state = table_.find(group);
  std::erase_if(one.leaving, [&](const auto& each) {
    if (state != nullptr && state->row.find(each.number) != nullptr)
      return false;
    if (each.answer)
      each.answer();
    else if (each.consumer.empty())
      host_.reply(each.to, command::topic_response, as_bytes("{}"));
    else
      host_.reply(each.to, command::group_reply,
                  response_of({.member_id = each.consumer, .epoch = -1}));
    return true;
  });
}

void group_log::look_at_topics(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  ++topics_version_;
  if (!journal_.leads())
    return;
  std::vector<std::string> names;
  for (auto& [name, one] : led_) {
    tell_topics(one, {});
    follow_topics(name, one);
    names.push_back(name);
  }
  for (const auto& name : names)
    pump(name, now_ns);
  look_at_early();
  forget_deleted_topics();
}

void group_log::look_at_early() {
  for (const auto& each : std::exchange(early_, {}))
    join(each.request, now_ns_, each.until_ns);
}

void group_log::forget_deleted_topics() {
  std::set<topic_id> gone;
  for (const auto& [name, group] : table_.groups()) {
    auto topics = committed_topics(group);
    for (const auto at : group.pending.partitions())
      topics.push_back(at.topic);
    for (const auto& [at, start] : group.gaps.starts())
      if (topics.empty() || topics.back() != at.topic)
        topics.push_back(at.topic);
    for (const auto topic : topics)
      if (topics_.deleted(topic) && !forgetting_.contains(topic))
        gone.insert(topic);
  }
  for (const auto topic : gone) {
    forgetting_.insert(topic);
    journal_.append(encode(removal_of(topic)),
                    [this, topic](const auto&) { forgetting_.erase(topic); });
  }
}

// Consumers with a name made up at each start would fill the table.
void group_log::forget_unused_groups() {
  past_subscriptions_.expire(now_ns_);
  std::erase_if(unused_since_ns_, [&](const auto& one) {
    const auto* known = table_.find(one.first);
    return known == nullptr || !known->unused();
  });
  std::erase_if(committed_by_kafka_,
                [&](const auto& name) { return table_.find(name) == nullptr; });
  for (const auto& [name, group] : table_.groups())
    if (group.unused())
      unused_since_ns_.try_emplace(name, now_ns_);
  for (auto& [name, since_ns] : unused_since_ns_) {
    if (is_wanted(name) || now_ns_ - since_ns < unused_ns)
      continue;
    since_ns = now_ns_; // tried again if it does not work
    if (!table_.plan_remove(name) || !classic_.release(name))
      continue;
    led_.erase(name);
    journal_.append(encode(removal_of({name}, wire::group_event_kind::unused)), [](const auto&) {});
  }
}

void group_log::tick(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  std::vector<std::string> due;
  for (auto& [name, one] : led_) {
    const bool batch = one.batch_due && now_ns >= one.batch_until_ns;
    if (batch)
      seat_batch(name, one);
    if (const auto next = one.core.next_deadline_ns(); batch || (next && *next <= now_ns))
      due.push_back(name);
  }
  for (const auto& name : due)
    pump(name, now_ns);
  classic_.tick();
  places_.tick(now_ns);
  look_at_early();
  if (now_ns >= look_at_unused_ns_) {
    look_at_unused_ns_ = now_ns + s_in_ns;
    forget_silent_consumers();
    look_at_mixed_groups();
    forget_unused_groups();
    expire_groups();
    transactional_.check_old_offsets(now_ns);
    count_memory();
  } else if (memory_.has_estimates()) {
    count_memory();
  }
}

// -- requests --------------------------------------------------------------------------------

void group_log::handle(const control_request& request, std::uint64_t now_ns) {
  now_ns_ = now_ns;
  const auto& to = request.from;
  const byte_view payload{request.payload};
  const auto group = wire::group_of(payload);
  if (!group)
    return refuse(to, group.error().code);
  if (runtime::level_of(settings_.formats) < runtime::kafka_level &&
      (asked_for_kafka(request.code) || !wire::plain_group_name(*group)))
    return host_.refuse(to, errc::unsupported, upgrade_first);
  if (hold_for_conversion(request, *group) || hold_for_mirror(request, *group))
    return;
  switch (request.code) {
  case command::join_group:
    return join(request, now_ns, now_ns + topic_wait_ns);
  case command::heartbeat_group:
    return heartbeat(to, payload, now_ns);
  case command::commit_group:
    return commit(to, wire::decode_commit_group(payload), now_ns);
  case command::commit_group_positions:
    return commit(to, wire::decode_commit_group_positions(payload), now_ns);
  case command::leave_group:
    return leave(to, payload, now_ns);
  case command::describe_group:
    return describe(request, std::string{*group}, now_ns);
  case command::set_group_offsets:
    return set_offsets(to, wire::decode_set_group_offsets(payload), request.who.get());
  case command::set_group_positions:
    if (const auto asked = wire::decode_set_group_positions(payload);
        asked && table_.find(*group) == nullptr) {
      if (!admit(*group, cluster::group_memory_bytes, memory_claim::newcomer))
        return host_.refuse(to, errc::throttled, memory_.refusal());
      return make_group(asked->group, [this, to, asked, who = request.who](const auto& what) {
        if (!what.made && what.refusal == errc::throttled)
          refuse(to, what.refusal);
        else if (!what.made)
          host_.refuse(to, what.refusal, "the consumer group could not be saved");
        else
          set_offsets(to, asked, who.get()); // another one may have made it meanwhile
      });
    } else {
      return set_offsets(to, asked, request.who.get());
    }
  case command::delete_group:
    return remove(to, std::string{*group}, request.who.get());
  case command::remove_group_member:
    return send_away(to, payload, now_ns);
  case command::classic_group:
    return handle_classic(request);
  case command::get_group_config:
  case command::set_group_config:
    return configure(request);
  case command::commit_classic_group:
    return commit_classic(to, wire::decode_commit_classic_group(payload), request.who.get());
  case command::get_group_positions:
    return tell_positions(request);
  case command::delete_group_positions:
    return delete_positions(to, payload, request.who.get());
  case command::commit_in_transaction:
  case command::settle_offsets:
    if (const auto served = transactional_.handle(request); !served)
      refuse(to, served.error().code);
    return;
  default:
    return refuse(to, errc::invalid_request);
  }
}

void group_log::answered(const node_answer& answer, std::uint64_t now_ns) {
  now_ns_ = now_ns;
  if (!places_.answered(answer))
    transactional_.answered(answer);
}

void group_log::refuse(const reply_address& to, errc code) {
  // Another coordinator may answer by now.
  host_.refuse(to, code == errc::not_leader ? errc::forward_failed : code,
               std::string{sentence_of(code)});
}

// A member begins a partition at the committed place in bytes. While no leader tells that place,
// the member is not told of the partition, which it could not read either.
void group_log::reply_status(const reply_address& to, const std::string& group,
                             member_number member, const cluster::heartbeat_reply& status,
                             std::span<const wire::group_partition> owned) {
  const auto& state = *table_.find(group);
  auto told = status_of(state, member, status, topics_, settings_.heartbeat_ms);
  std::set<wire::group_partition> unplaced;
  for (const auto& each : told.assigned)
    if (each.committed && state.offsets.at(each.at).unplaced)
      unplaced.insert(each.at);
  for (const auto at : owned)
    unplaced.erase(at);
  if (unplaced.empty())
    return host_.reply(to, command::group_status, encode(told));
  places_.find({&group, 1}, now_ns_, [this, to, told, unplaced](auto found) mutable {
    for (const auto& [log, place] : found.front())
      unplaced.erase(place.at);
    std::erase_if(told.assigned, [&](const auto& each) { return unplaced.contains(each.at); });
    for (auto& each : told.assigned)
      if (const auto known = found.front().find(each.log); known != found.front().end())
        each.committed = known->second.offset;
    host_.reply(to, command::group_status, encode(told));
  });
}

void group_log::join(const control_request& request, std::uint64_t now_ns,
                     std::uint64_t wait_until_ns) {
  const auto& to = request.from;
  const auto asked = wire::decode_join_group(request.payload);
  if (!asked)
    return refuse(to, asked.error().code);
  if (runtime::level_of(settings_.formats) < runtime::kafka_level &&
      !wire::plain_group_name(asked->member))
    return host_.refuse(to, errc::unsupported, upgrade_first);
  if (hold_for_conversion(request, asked->group)) // It may have waited for a topic.
    return;
  if (classic_.has_members(asked->group))
    return host_.refuse(to, errc::invalid_request,
                        "Kafka's clients are members of this consumer group: stop them first, or "
                        "join another group");
  std::vector<topic_id> topics;
  for (const auto& name : asked->topics) {
    const auto id = topics_.find(name);
    if (!id && now_ns < wait_until_ns)
      return early_.push_back({request, wait_until_ns});
    if (!id && topics_.lease().status(now_ns) != tables_status::current)
      return host_.refuse(to, errc::forward_failed,
                          "the coordinator cannot tell whether topic '" + name +
                              "' exists, because its metadata may be out of date; try again");
    if (!id)
      return host_.refuse(to, errc::topic_not_found, "Topic '" + name + "' not found");
    topics.push_back(*id);
  }
  if (!classic_.release(asked->group)) // its last member is leaving
    return refuse(to, errc::rebalancing);
  auto& one = lead(asked->group, now_ns);
  const auto admitted_before = one.joining_bytes;
  if (!admit_member(asked->group, one, asked->member, topics))
    return host_.refuse(to, errc::throttled, memory_.refusal());
  tell_topics(one, topics);
  cluster::join_request wanted;
  wanted.member = asked->member;
  wanted.process = asked->process;
  wanted.again = asked->again;
  wanted.is_static = asked->is_static;
  wanted.session_timeout_ms =
      asked->session_timeout_ms == 0 ? settings_.session_timeout_ms : asked->session_timeout_ms;
  wanted.topics = topics;
  wanted.strategy = asked->strategy;
  wanted.reset = asked->reset;
  const auto number = one.core.join(wanted);
  if (!number)
    one.joining_bytes = admitted_before;
  if (!number && one.core.is_barred(asked->process))
    return host_.refuse(to, errc::fenced,
                        "an operator removed this member from the consumer group (lnc group kick); "
                        "restart the program to join again");
  if (!number)
    return refuse(to, number.error().code);
  one.joining.push_back({*number, to});
  pump(asked->group, now_ns);
}

void group_log::heartbeat(const reply_address& to, byte_view payload, std::uint64_t now_ns) {
  const auto asked = wire::decode_heartbeat_group(payload);
  if (!asked)
    return refuse(to, asked.error().code);
  const auto known = led_.find(asked->group);
  if (known == led_.end())
    return refuse(to, errc::unknown_member);
  const member_number member{asked->member};
  const auto status = known->second.core.heartbeat(member, asked->generation, asked->owned, now_ns);
  if (!status)
    return refuse(to, status.error().code);
  reply_status(to, asked->group, member, *status, asked->owned);
  pump(asked->group, now_ns);
}

// Appends what was planned and answers when it is applied.
void group_log::append(const reply_address& to, result<group_entry> planned) {
  if (!planned)
    return refuse(to, planned.error().code);
  write_counted(*std::move(planned), [this, to](const journal_writer::outcome& what) {
    if (!what.made)
      host_.refuse(to, what.refusal, "the change of the consumer group could not be saved");
    else if (what.refusal != errc{})
      refuse(to, what.refusal);
    else
      host_.reply(to, command::topic_response, as_bytes("{}"));
  });
}

void group_log::append_offsets(const reply_address& to, const std::string& group,
                               result<group_entry> planned, memory_claim claim) {
  if (planned && !admit(group, growth_by(*planned), claim))
    return host_.refuse(to, errc::throttled, memory_.refusal());
  if (planned && std::holds_alternative<cluster::group_offsets_committed>(*planned))
    note_committer(group, cluster::committer_kind::lwp);
  append(to, std::move(planned));
}

void group_log::commit(const reply_address& to, const result<wire::commit_group_request>& asked,
                       std::uint64_t now_ns) {
  if (!asked)
    return refuse(to, asked.error().code);
  const auto known = led_.find(asked->group);
  if (known == led_.end())
    return refuse(to, errc::unknown_member);
  append_offsets(to, asked->group,
                 known->second.core.plan_commit(member_number{asked->member}, asked->generation,
                                                offsets_of(asked->offsets), now_ns),
                 memory_claim::member);
}

void group_log::leave(const reply_address& to, byte_view payload, std::uint64_t now_ns) {
  const auto asked = wire::decode_leave_group(payload);
  if (!asked)
    return refuse(to, asked.error().code);
  const auto known = led_.find(asked->group);
  if (known == led_.end())
    return refuse(to, errc::unknown_member);
  const member_number member{asked->member};
  if (const auto gone = known->second.core.leave(member, now_ns); !gone)
    return refuse(to, gone.error().code);
  if (table_.find(asked->group)->row.find(member)->is_static) // its place stays
    host_.reply(to, command::topic_response, as_bytes("{}"));
  else
    known->second.leaving.push_back({member, to});
  pump(asked->group, now_ns);
}

void group_log::send_away(const reply_address& to, byte_view payload, std::uint64_t now_ns) {
  const auto asked = wire::decode_remove_group_member(payload);
  if (!asked)
    return refuse(to, asked.error().code);
  if (classic_.has_members(asked->group))
    return send_classic_away(to, *asked);
  const auto known = led_.find(asked->group);
  const auto gone = known == led_.end() ? result<>{fail(errc::unknown_member)}
                                        : known->second.core.remove(asked->member, now_ns);
  if (!gone)
    return host_.refuse(to, gone.error().code, "the consumer group has no member with this name");
  host_.reply(to, command::topic_response, as_bytes("{}"));
  pump(asked->group, now_ns);
}

// Of an operator who says where a group is to begin before its first member comes, or of a consumer
// that assigns itself. `then` also hears when another one has made it meanwhile.
void group_log::make_group(const std::string& group, journal_writer::continuation then) {
  if (table_.groups().size() >= cluster::groups_max)
    return then({false, errc::throttled});
  cluster::group_row row;
  row.name = group;
  row.revision = 1;
  row.next_member = table_.next_member();
  journal_.append(encode(group_entry{cluster::group_changed{std::move(row)}}), std::move(then));
}

void group_log::set_offsets(const reply_address& to,
                            const result<wire::set_group_offsets_request>& asked,
                            const caller* who) {
  if (!asked)
    return refuse(to, asked.error().code);
  if (table_.find(asked->group) == nullptr)
    return host_.refuse(to, errc::unknown_member, no_such_group(asked->group));
  auto planned = table_.plan_set_offsets(asked->group, offsets_of(asked->offsets));
  if (!planned && planned.error().code == errc::invalid_request)
    return host_.refuse(to, errc::invalid_request,
                        "members of the consumer group read some of these partitions and would "
                        "overwrite the offsets: stop them first");
  append_offsets(to, asked->group, as_reset(std::move(planned), who), memory_claim::newcomer);
}

void group_log::remove(const reply_address& to, const std::string& group, const caller* who) {
  const auto* state = table_.find(group);
  if (state == nullptr)
    return host_.refuse(to, errc::unknown_member, no_such_group(group));
  const auto known = led_.find(group);
  const bool joined = known != led_.end() && !known->second.joining.empty();
  if (joined || state->has_members() || !classic_.release(group))
    return host_.refuse(
        to, errc::invalid_request,
        "the consumer group has members: stop them first, or remove them with lnc group kick");
  led_.erase(group);
  append(to, removal_of({group}, wire::group_event_kind::deleted, who));
}

void group_log::describe(const control_request& request, const std::string& group,
                         std::uint64_t now_ns) {
  const auto& to = request.from;
  const auto* state = table_.find(group);
  const visible_names visible{settings_.access, request.who.get()};
  const bool with_former = request.payload.size() == 1 + group.size() + 1 &&
                           request.payload.back() == wire::describe_former_offsets;
  if (state == nullptr) {
    wire::group_description gone{.name = group, .coordinator = settings_.node};
    list_events(gone, visible, with_former);
    if (gone.events.empty())
      return host_.refuse(to, errc::unknown_member, no_such_group(group));
    if (!with_former)
      return host_.refuse(to, errc::unknown_member,
                          no_such_group(group) + ": it " + text_of(gone.events.front()));
    return host_.reply(to, command::topic_response, as_bytes(encode(gone)));
  }
  auto description = described(*state, unread_partitions::listed, now_ns);
  std::erase_if(description.partitions, [&](const auto& each) { return !visible.has(each.topic); });
  list_gaps(description, state->gaps, visible);
  list_events(description, visible, with_former);
  places_.find({&group, 1}, now_ns, [this, to, told = std::move(description)](auto found) mutable {
    if (!journal_.leads()) // The search was cut short.
      return refuse(to, errc::forward_failed);
    put_places(told, found.front());
    host_.reply(to, command::topic_response, as_bytes(encode(told)));
  });
}

wire::group_description group_log::described(const cluster::group_table::group_state& group,
                                             unread_partitions unread, std::uint64_t now_ns) const {
  const auto* classic = classic_.find(group.row.name);
  auto told = description_of(group, classic, topics_, unread);
  told.coordinator = settings_.node;
  const auto config = table_.config_of(group.row.name);
  told.consumer_session_timeout_ms = config.session_timeout_ms;
  told.consumer_heartbeat_interval_ms = config.heartbeat_interval_ms;
  if (committed_by_kafka_.contains(group.row.name))
    told.committer = "kafka";
  const std::deque<cluster::rebalance_event>* recent = nullptr;
  if (classic != nullptr) {
    recent = &classic->recent();
  } else if (const auto known = led_.find(group.row.name); known != led_.end()) {
    recent = &known->second.core.recent();
    for (const auto& [id, consumer] : known->second.consumers)
      if (const auto at = std::ranges::find(told.members, consumer.number.value,
                                            &wire::group_member_info::number);
          at != told.members.end()) {
        at->client = consumer.client;
        at->host = consumer.host;
        at->poll_interval_ms = consumer.rebalance_timeout_ms;
      }
    for (const auto& member : known->second.classic.known().members)
      if (const auto at = std::ranges::find(told.members, member.instance.value_or(member.id),
                                            &wire::group_member_info::name);
          at != told.members.end()) {
        at->client = member.client;
        at->host = member.host;
        at->poll_interval_ms = member.rebalance_timeout_ms;
      }
  }
  if (recent != nullptr)
    for (const auto& one : *recent)
      told.recent.push_back({(now_ns - std::min(now_ns, one.at_ns)) / ms_in_ns, one.generation,
                             std::string{cluster::name_of(one.cause)}, one.member});
  return told;
}

bool group_log::fill(lag_slice& slice, std::string& last_group, std::uint64_t now_ns) const {
  const auto& groups = table_.groups();
  for (auto at = groups.upper_bound(last_group); at != groups.end(); ++at) {
    if (slice.full())
      return false;
    lag_slice::group one{described(at->second, unread_partitions::left_out, now_ns),
                         at->second.offsets.empty() ? past_subscriptions_.topics_of(at->first)
                                                    : committed_topics(at->second)};
    add_gaps(one, at->second);
    one.habits = at->second.habits;
    slice.add(std::move(one), topics_);
    last_group = at->first;
  }
  add_events(slice);
  return true;
}

void group_log::place_offsets(std::span<lag_slice::group> groups, std::uint64_t now_ns,
                              std::function<void()> then) {
  std::vector<std::string> names;
  names.reserve(groups.size());
  for (const auto& each : groups)
    names.push_back(each.description.name);
  places_.find(names, now_ns, [groups, done = std::move(then)](auto found) {
    for (std::size_t i = 0; i < groups.size(); ++i)
      put_places(groups[i].description, found[i]);
    done();
  });
}

std::vector<wire::group_summary> group_log::list() const {
  std::vector<wire::group_summary> all;
  for (const auto& [name, group] : table_.groups())
    all.push_back(summary_of(group, classic_.find(name)));
  return all;
}

// -- Kafka's clients -------------------------------------------------------------------------

bool group_log::has_assigned_members(const std::string& group) const {
  const auto* state = table_.find(group);
  const auto known = led_.find(group);
  return (state != nullptr && !state->row.members.empty()) ||
         (known != led_.end() && !known->second.joining.empty());
}

void group_log::reply_code(const reply_address& to, cluster::error_code code) {
  host_.reply(to, command::group_reply, wire::encode_kafka_code(static_cast<std::int16_t>(code)));
}

void group_log::handle_classic(const control_request& sent) {
  const auto& to = sent.from;
  const auto asked = wire::decode_classic_group(sent.payload);
  if (!asked)
    return refuse(to, asked.error().code);
  if (speaks_consumer_protocol(*asked))
    return handle_consumer(sent, *asked);
  auto request = read_classic(*asked);
  if (!request)
    return refuse(to, request.error().code);
  const auto& group = asked->group;
  const auto form = form_of(*asked);
  if (std::holds_alternative<classic_describe>(*request))
    return host_.reply(
        to, command::group_reply,
        describe_response(form.version, group, table_.find(group), classic_.find(group), topics_));
  auto* join = std::get_if<cluster::classic_join>(&*request);
  if (join != nullptr)
    join->new_id = new_member_id(asked->client, random_digits());
  if (has_assigned_members(group))
    return handle_mixed(to, group, form, *std::move(request));
  if (join != nullptr)
    led_.erase(group); // it has no members
  if (!admit_classic(group, *request))
    return host_.reply(to, command::group_reply,
                       response_of(form, {.error = cluster::error_code::group_max_size_reached}));
  classic_.ask(group, *std::move(request), [this, to, form](const auto& answer) {
    host_.reply(to, command::group_reply, response_of(form, answer));
  });
}

void group_log::tell_positions(const control_request& request) {
  const auto& to = request.from;
  const auto asked = wire::decode_get_group_positions(request.payload);
  if (!asked)
    return refuse(to, asked.error().code);
  // A client takes a missing offset for "no commit". Its node has checked the topics that it names,
  // so one that is hidden here may be newer than this node's tables, or its permission may be.
  const visible_names visible{settings_.access, request.who.get()};
  const bool sees_all = visible.has_all_topics();
  const auto is_hidden = [&](topic_id id) {
    return !sees_all && !visible.has(topics_.name_of(id));
  };
  std::set<topic_id> doubtful;
  for (const auto& at : asked->partitions)
    doubtful.insert(at.topic);
  if (const auto* state = table_.find(asked->group); state != nullptr && doubtful.empty())
    for (const auto id : committed_topics(*state))
      if (topics_.find(id) == nullptr)
        doubtful.insert(id);
  for (const auto id : doubtful)
    if (!topics_.deleted(id) && is_hidden(id))
      return host_.refuse(to, errc::log_opening,
                          "the group's coordinator does not know one of the topics, or no "
                          "permission to describe it; try again");
  wire::group_positions told;
  const auto add = [&](const cluster::partition_offset& one) {
    told.offsets.push_back({one.at, one.unplaced ? wire::unplaced_offset : one.offset, one.record,
                            one.leader_epoch, one.metadata});
  };
  if (const auto* state = table_.find(asked->group); state != nullptr) {
    std::set<wire::group_partition> seen; // An offset's metadata may be far longer than its name.
    for (const auto& at : asked->partitions)
      if (const auto known = state->offsets.find(at);
          known != state->offsets.end() && seen.insert(at).second)
        add(known->second);
    if (asked->partitions.empty())
      for (const auto& [at, offset] : state->offsets)
        add(offset);
  }
  if (asked->require_stable)
    transactional_.mark_unstable(*asked, told);
  std::erase_if(told.unstable, [&](const auto& each) { return is_hidden(each.topic); });
  std::erase_if(told.offsets, [&](const auto& each) { return is_hidden(each.at.topic); });
  host_.reply(to, command::group_reply, encode(told));
}

// Whether a member that is there now subscribed to the topic, or may have.
bool group_log::reads(const cluster::group_table::group_state& group, topic_id topic) const {
  if (!group.classic)
    return std::ranges::any_of(group.row.members, [&](const cluster::group_member& member) {
      return std::ranges::binary_search(member.topics, topic);
    });
  const auto* led = classic_.find(group.row.name);
  const auto& row = led == nullptr ? *group.classic : led->row();
  const auto name = topics_.name_of(topic);
  return std::ranges::any_of(row.members, [&](const cluster::classic_member& member) {
    if (row.protocol_type != consumer_protocol_type || member.protocols.empty())
      return true;
    const auto wanted = subscribed_topics(member.protocols.front().metadata);
    return std::ranges::find(wanted, name) != wanted.end();
  });
}

void group_log::delete_positions(const reply_address& to, byte_view payload, const caller* who) {
  const auto asked = wire::decode_get_group_positions(payload);
  if (!asked)
    return refuse(to, asked.error().code);
  const auto* state = table_.find(asked->group);
  if (state == nullptr)
    return host_.refuse(to, errc::unknown_member, no_such_group(asked->group));
  if (std::ranges::any_of(asked->partitions,
                          [&](const auto& at) { return reads(*state, at.topic); }))
    return host_.refuse(to, errc::invalid_request,
                        "members of the consumer group read the topic: stop them first");
  auto planned = table_.plan_forget(asked->group, asked->partitions);
  if (planned)
    note_offset_deletion(*asked, who);
  append(to, std::move(planned));
}

// Its client hears that it is unknown, and may join again: Kafka's protocol has no other way.
void group_log::send_classic_away(const reply_address& to,
                                  const wire::remove_group_member_request& asked) {
  cluster::classic_leave leave;
  leave.members.push_back({asked.member, std::nullopt});
  leave.cause = cluster::rebalance_cause::member_removed;
  const auto* known = classic_.find(asked.group)->row().find(asked.member);
  if (known != nullptr)
    leave.members.front().instance = known->instance;
  classic_.ask(asked.group, std::move(leave), [this, to](const cluster::classic_answer& answer) {
    using cluster::error_code;
    if (answer.error != error_code::none)
      refuse(to, errc::forward_failed);
    else if (answer.left.front().error != error_code::none)
      host_.refuse(to, errc::unknown_member, "the consumer group has no member with this name");
    else
      host_.reply(to, command::topic_response, as_bytes("{}"));
  });
}

} // namespace lance::actors
