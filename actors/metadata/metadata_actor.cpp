#include "actors/metadata/metadata_actor.hpp"

#include <algorithm>
#include <chrono>
#include <memory>

#include "actors/auth/gate.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/node_call_messages.hpp"
#include "actors/messages/position_messages.hpp"
#include "actors/messages/replies.hpp"
#include "actors/metadata/metadata_bucket.hpp"
#include "actors/metadata/metadata_cluster.hpp"
#include "actors/metadata/metadata_mirrors.hpp"
#include "actors/metadata/metadata_tees.hpp"
#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/replication_factor.hpp"
#include "cluster/metadata/topic_retention.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/security/acl_flaws.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "runtime/uuid.hpp"
#include "storage/segments/retention_grace.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/error_reply.hpp"
#include "wire/fetch_partitions.hpp"
#include "wire/kept_groups.hpp"
#include "wire/retention_rule.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::actors {

using cluster::change_kind;
using cluster::log_of;
using wire::command;

namespace {

/// Requests of clients that wait for their turn to change the table.
constexpr std::size_t changes_waiting_max = 10'000;
/// So long a list of topics waits for one that is being created.
constexpr auto unready_wait = std::chrono::seconds{1};

} // namespace

cluster::topic journal_row() {
  cluster::topic row;
  row.id = topic_id{meta_log.value};
  row.name = meta_name;
  return row;
}

metadata_actor::metadata_actor(caf::actor_config& config, const metadata_options& options,
                               journal_contents contents, storage::data_dir& home)
    : caf::event_based_actor(config), options_(options), contents_(std::move(contents)),
      directory_(home),
      machine_(contents_, {[this](const applied_entry& what) { changed(what); },
                           [this](bool leads) { cluster_->leadership_changed(leads); }}),
      journal_(meta_log, options.member.self.id, *this), news_(contents_),
      leaders_(options.member.self.id), cluster_(std::make_unique<cluster_part>(*this)),
      tees_(std::make_unique<tee_part>(*this)), mirrors_(std::make_unique<mirror_part>(*this)),
      bucket_(std::make_unique<bucket_part>(*this)) {
  journal_.attach(machine_);
}

metadata_actor::~metadata_actor() = default;

caf::behavior metadata_actor::make_behavior() {
  set_default_handler(caf::drop);
  // Whoever drops what is told to all answers with an error, which would end this actor.
  set_error_handler([](const caf::error&) {});
  return {
      [this](metadata_routes& routes) {
        routes_ = std::move(routes);
        cluster_->begin();
      },
      [this](control_request& request) { handle(request); },
      [this](const appended& what) {
        if (!what.done && what.refusal == errc::read_only)
          send(routes_.upkeep, journal_refused{});
        journal_.appended(what.cookie, what.batch, what.done, what.refusal);
      },
      [this](const log_opened& what) { resume(what.cookie, what.done, what.refusal); },
      [this](const log_deleted& what) {
        resume(what.cookie, what.done, what.done ? errc{} : errc::io_failed);
      },
      [this](const journal_state& what) { options_.journal_writable(what.writable); },
      [this](const disk_changed& what) {
        disk_full_ = what.level == storage::disk_level::stop_writes;
        mirrors_->disk_changed(what.level != storage::disk_level::ok);
      },
      [this](const log_described& what) {
        if (auto found = describing_.find(what.cookie); found != describing_.end()) {
          auto then = std::move(found->second);
          describing_.erase(found);
          then(what);
        }
      },
      [this](const describe_partitions& wanted) { describe_all(wanted); },
      [this](runtime::message_ref<read_reply>& reply) { cluster_->read(*reply); },
      [this](const log_led& what) {
        cluster_->led(what);
        tees_->look();
        mirrors_->led(what.log);
      },
      [this](const journal_settled& what) { cluster_->settled(what); },
      [this](const leadership_confirmed& what) { cluster_->confirmed(what); },
      [this](const replica_current& what) { cluster_->caught_up(what.log); },
      [this](const read_journal_on&) { cluster_->read_on(); },
      [this](const member_tick&) { cluster_->tick(); },
      [this](const groups_wanted&) { make_group_logs(); },
      [this](const leader_report& what) { cluster_->reported(what); },
      [this](const node_answers& what) {
        // Reports to the leader of `__meta` have the cookie 0.
        if (const auto reports = std::ranges::count(what.list, 0U, &node_answer::cookie))
          cluster_->reports_answered(static_cast<std::size_t>(reports));
        for (const auto& each : what.list)
          mirrors_->answered(each);
      },
      [this](const peer_link& what) { cluster_->linked(what); },
      [this](const peer_wrote& what) { cluster_->wrote(what); },
      [this](const peer_seen& what) { cluster_->seen(what); },
      [this](const peer_condition& what) { cluster_->heard(what); },
      [this](const peer_leaders& what) { cluster_->heard(what); },
      [this](const peer_relay& what) { cluster_->heard(what); },
      [this](leaders_reported& what) { cluster_->reported(std::move(what)); },
      [this](const shard_verdict& what) { cluster_->changed(what); },
      [this](const internal_log_checked& what) { cluster_->changed(what); },
      [this](const log_condition& what) { cluster_->changed(what); },
      [this](const compaction_condition& what) { cluster_->changed(what); },
      [this](const election_declined& what) { cluster_->give_up_replica(what.log); },
      [this](const log_continued& what) { cluster_->rewind_groups(what); },
      [this](const capture_tables& wanted) { bucket_->capture(wanted); },
      [this](commit_bucket_entries& wanted) { bucket_->commit(std::move(wanted)); },
      [this](const bucket_change_ended& what) { bucket_->answer(what); },
  };
}

void metadata_actor::on_exit() {
  routes_ = {};
  waiting_.clear();
  awaited_.clear();
  describing_.clear();
  turns_ = {};
  vanishing_.clear();
  unplaced_.clear();
  made_soon_.clear();
  journal_.abandon();
}

// The journal has no retention: snapshots replace its old entries.
storage::log_policy metadata_actor::journal_policy() const {
  storage::log_policy policy;
  policy.log = meta_log;
  policy.directory = directory_.log_directory(meta_name, 0);
  policy.level = durability::fsync;
  policy.direct = options_.direct;
  policy.linger_ns = options_.linger_ns;
  policy.allocate_bytes = journal_allocate_bytes;
  policy.read_whole = true;
  return policy;
}

bool metadata_actor::may_use_bucket() const {
  return options_.remote.has_bucket && directory_.formats().level() >= runtime::remote_level;
}

storage::retention_policy metadata_actor::retention_of(const cluster::topic& row) const {
  return cluster::log_retention_of(row.policy, options_.retention, follows_source(row.name));
}

bool metadata_actor::follows_source(std::string_view topic) const {
  const auto* mirror = contents_.mirrors.find_topic(topic);
  return mirror != nullptr && !mirror->deleted && !mirror->is_forked();
}

std::string_view metadata_actor::default_retention_rule() const {
  const auto founded = lance::uuid_of(cluster_uuid());
  const bool is_new =
      founded && runtime::level_of_directory(version_of(*founded)) >= runtime::retention_rule_level;
  return options_.retention_rule.empty() && is_new ? wire::at_least_rule : options_.retention_rule;
}

void metadata_actor::tell_name(topic_id id, const std::string& name) {
  for (const auto& network : routes_.networks)
    send(network, topic_named{id, name});
}

void metadata_actor::tell_placed(log_id log, const std::vector<node_id>& replicas) {
  leaders_.placed(log, replicas);
  for (const auto& network : routes_.networks) // the forwarder is the last of them
    send(network, log_placed{log, replicas});
}

std::uint64_t metadata_actor::remember(continuation then) {
  waiting_.emplace(next_cookie_, std::move(then));
  return next_cookie_++;
}

void metadata_actor::resume(std::uint64_t cookie, bool made, errc refusal) {
  if (auto found = waiting_.find(cookie); found != waiting_.end()) {
    auto then = std::move(found->second);
    waiting_.erase(found);
    then(made, refusal);
  }
}

void metadata_actor::arrived(log_id log, bool made, errc refusal) {
  auto found = awaited_.find(log.value);
  if (found == awaited_.end())
    return;
  const auto waiting = std::move(found->second);
  awaited_.erase(found);
  for (const auto& each : waiting)
    each(made, refusal);
}

void metadata_actor::arrive_all() {
  for (const auto& [log, waiting] : std::exchange(awaited_, {}))
    for (const auto& each : waiting)
      each(true, {});
}

// -- what entries do -------------------------------------------------------------------------

void metadata_actor::changed(const applied_entry& what) {
  for (const auto log : what.logs)
    placed(log);
  if (what.topic && what.topic->kind == change_kind::deleted)
    unplaceable(what.topic->row.id, errc::topic_not_found);
  cluster_->applied(what);
  if (std::ranges::any_of(what.logs, is_group_log))
    place_groups();
  if (what.tees || !what.logs.empty())
    tees_->look();
}

// Other clients see a topic when it takes records: not before its logs are open and led.
void metadata_actor::being_made(const cluster::topic& row) {
  made_soon_.try_emplace(row.id);
  await_all(row, [this, id = row.id](bool, errc) { made(id); });
}

void metadata_actor::made(topic_id id) {
  const auto waiting = made_soon_.extract(id);
  if (!waiting.empty())
    for (const auto& each : waiting.mapped())
      each();
}

bool metadata_actor::takes_records(const cluster::topic& row) {
  if (!made_soon_.contains(row.id))
    return true;
  // Only who leads the metadata hears when logs elsewhere are led.
  if (!cluster_->reaches_all(row))
    return false;
  made(row.id);
  return true;
}

// -- the journal -----------------------------------------------------------------------------

void metadata_actor::write_entry(log_id log, std::uint64_t cookie, std::vector<std::byte> entry) {
  send(routes_.ingestion[shard_of(log)], append_entry{log, cookie, std::move(entry)});
}

void metadata_actor::count_segments(log_id log) {
  ask_for(log, [this](const log_described& what) {
    journal_.segments_counted(what.done ? what.facts.segments : 0);
  });
}

void metadata_actor::snapshot_written(log_id, batch_number first) {
  cluster_->compacted(first);
}

// -- replies ---------------------------------------------------------------------------------

void metadata_actor::reply(const reply_address& to, command code, byte_view payload) {
  if (to.network == reply_address::nobody)
    return;
  control_reply answer;
  answer.to = to;
  answer.code = code;
  answer.payload.assign(payload.begin(), payload.end());
  send(routes_.networks[to.network], std::move(answer));
}

void metadata_actor::reply_json(const reply_address& to, const std::string& json) {
  reply(to, command::topic_response, as_bytes(json));
}

void metadata_actor::refuse(const reply_address& to, errc code, const std::string& sentence) {
  if (code == errc::topic_not_found && cluster_->tables() != tables_status::current)
    return refuse(to, errc::forward_failed,
                  "this node cannot tell whether the topic exists, because its metadata may be out "
                  "of date; try again");
  reply(to, command::error_response, as_bytes(wire::error_text(code, sentence)));
}

// -- requests --------------------------------------------------------------------------------

void metadata_actor::handle(control_request& request) {
  const auto& to = request.from;
  const byte_view payload{request.payload};
  if (cluster_->handle(request) || tees_->handle(request) || mirrors_->handle(request) ||
      bucket_->handle(request))
    return;
  const auto bad = [&](errc code, const char* sentence) { refuse(to, code, sentence); };
  switch (request.code) {
  case command::create_topic: {
    if (payload.empty())
      return bad(errc::invalid_name, "Topic name required");
    return create(to, {std::string{as_text(payload)}}, wire::topic_form::published);
  }
  case command::create_topic_with_retention: {
    const auto asked = wire::decode_create_with_retention(payload);
    if (!asked && asked.error().code == errc::invalid_name)
      return refuse(to, errc::invalid_name,
                    "Invalid data: the topic name breaks the rule: " +
                        std::string{wire::topic_name_rule});
    if (!asked)
      return bad(asked.error().code, "Invalid create topic payload");
    wire::topic_policy policy;
    policy.max_age_secs = asked->limits.max_age_secs;
    policy.max_bytes = asked->limits.max_bytes;
    return create(to, {std::string{asked->name}, policy}, wire::topic_form::flat);
  }
  case command::create_topic_x: {
    auto asked = wire::decode_create_topic_x(payload);
    if (!asked)
      return bad(asked.error().code, "invalid request: see CreateTopicX (31) in wire/protocol.md");
    return create(to, std::move(*asked), wire::topic_form::extended);
  }
  case command::delete_topic: {
    const auto asked = wire::decode_topic_id(payload);
    return asked ? remove(to, *asked) : bad(errc::invalid_request, "Invalid payload length");
  }
  case command::get_topic: {
    const auto asked = wire::decode_topic_id(payload);
    if (!asked)
      return bad(errc::invalid_request, "Invalid payload length");
    const auto* found = contents_.topics.find(*asked);
    if (found == nullptr)
      return bad(errc::topic_not_found, "Topic not found");
    const auto info = info_for(request.who.get(), *found);
    return reply_json(to, wire::encode_topic(info, wire::topic_form::published));
  }
  case command::list_topics: {
    const auto unready = std::ranges::find_if(contents_.topics.topics(), [this](const auto& each) {
      return !takes_records(each.second);
    });
    if (unready != contents_.topics.topics().end())
      return list_soon(unready->first, request);
    return list_topics(request);
  }
  case command::set_retention: {
    const auto asked = wire::decode_set_retention(payload);
    if (!asked)
      return bad(errc::invalid_request, "Invalid set retention payload");
    wire::topic_policy members;
    members.max_age_secs = asked->limits.max_age_secs;
    // The request always has both limits. A client that changes only the age repeats the size,
    // which must not turn a lower bound into an upper limit.
    const auto* found = contents_.topics.find(asked->topic);
    if (found == nullptr || !wire::keeps_at_least(found->policy.settings) ||
        found->policy.limits.value_or(wire::retention{}).max_bytes != asked->limits.max_bytes)
      members.max_bytes = asked->limits.max_bytes;
    return set_policy(request, asked->topic, {.policy = members},
                      [this, to, set = *asked](const cluster::topic&) {
                        reply_json(to, wire::encode_retention_set(set));
                      });
  }
  case command::set_topic: {
    const auto asked = wire::decode_set_topic(payload);
    if (!asked)
      return bad(asked.error().code, "invalid request: see SetTopic (33) in wire/protocol.md");
    const auto* found = contents_.topics.find(asked->name);
    if (found == nullptr)
      return refuse(to, errc::topic_not_found, "Topic " + in_quotes(asked->name) + " not found");
    return set_policy(
        request, found->id, *asked,
        [this, to, who = request.who, before = retention_of(*found),
         groups = wire::kept_groups(found->policy.settings)](const cluster::topic& row) {
          const bool releases =
              retention_of(row).limited() &&
              wire::releases_group(groups, wire::kept_groups(row.policy.settings));
          tell_changed(to, who.get(), row,
                       releases || storage::shortens(before, retention_of(row)));
          tees_->grow_targets(who, row.id);
        });
  }
  case command::describe_topic: {
    const auto asked = wire::decode_describe_topic(payload);
    return asked
               ? describe(request, *asked)
               : bad(errc::invalid_request, "the request must name a topic by \"name\" or \"id\"");
  }
  case command::unfence_topic: {
    const auto asked = wire::decode_describe_topic(payload);
    return asked
               ? unfence(request, *asked)
               : bad(errc::invalid_request, "the request must name a topic by \"name\" or \"id\"");
  }
  case command::get_cluster_status: {
    const auto visible = visible_names::in_cluster_lists(options_.access, request.who.get());
    const auto& health = cluster_->judged(visible.has_all_topics());
    auto now = status();
    now.findings = cluster::findings_for(
        health, [&](std::string_view id) { return visible.has_transaction(id); });
    if (const auto answer = health.stops.find(now.node); now.standalone)
      now.stop = answer->second;
    return reply(to, command::cluster_status_response, as_bytes(wire::encode(now)));
  }
  case command::subscribe: {
    const auto asked = wire::decode_subscribe(payload);
    return asked ? subscribe(to, *asked) : bad(errc::invalid_request, "Invalid subscribe payload");
  }
  case command::unsubscribe: {
    const auto asked = wire::decode_unsubscribe(payload);
    if (!asked)
      return bad(errc::invalid_request, "Invalid unsubscribe payload");
    contents_.offsets.unsubscribe(asked->log, asked->consumer_id);
    control_reply answer;
    answer.to = to;
    answer.ack_frame = true;
    answer.ack_id = asked->consumer_id;
    send(routes_.networks[to.network], std::move(answer));
    return;
  }
  case command::commit_offset: {
    const auto asked = wire::decode_commit_offset(payload);
    return asked ? commit(to, *asked) : bad(errc::invalid_request, "Invalid commit offset payload");
  }
  case command::hello: {
    const auto asked = wire::decode_hello(payload);
    if (!asked)
      return bad(asked.error().code, "invalid request: see Hello (30) in wire/protocol.md");
    wire::hello_reply answer;
    answer.server = "lance";
    answer.node = options_.node;
    answer.version = options_.version;
    answer.features = {"topics", "offset_lookup", "fetch_batches", "idempotence",
                       "fetch_partitions"};
    if (directory_.formats().level() >= runtime::kafka_level)
      answer.features.emplace_back("record_batches");
    if (directory_.formats().level() >= runtime::compaction_level)
      answer.features.emplace_back(wire::compaction_feature);
    if (directory_.formats().level() >= runtime::topic_settings_level)
      answer.features.emplace_back(wire::copied_batches_feature);
    if (directory_.formats().level() >= runtime::idle_fetches_level)
      answer.features.emplace_back(wire::idle_fetches_feature);
    if (directory_.formats().level() >= runtime::mirrors_level)
      answer.features.emplace_back(wire::mirrors_feature);
    if (directory_.formats().level() >= runtime::inherited_settings_level &&
        !options_.topic_defaults.empty())
      answer.features.emplace_back(wire::topic_defaults_feature);
    if (may_use_bucket())
      answer.features.emplace_back(wire::remote_feature);
    if (options_.access != nullptr && options_.access->current()->kafka_principals)
      answer.features.emplace_back(cluster::kafka_principals_feature);
    answer.backend = options_.backend;
    answer.http = options_.http;
    answer.flush_us = static_cast<std::uint32_t>(options_.flush_ns() / us_in_ns);
    answer.max_frame_bytes = options_.max_frame_bytes;
    answer.cluster = cluster_uuid();
    answer.logs = origins_of(asked->logs);
    answer.leaders = cluster_->leaders_of(asked->logs);
    return reply_json(to, wire::encode(answer));
  }
  case command::finish_upgrade:
    if (const auto raised = directory_.set_formats(runtime::newest_formats); !raised)
      return bad(raised.error().code, "node.json could not be written; nothing was changed");
    return reply(to, command::cluster_status_response, as_bytes(wire::encode(status())));
  case command::describe_storage:
    return describe_storage(request);
  case command::describe_access:
    return describe_access(request);
  case command::change_access:
    return change_access(request);
  case command::describe_cluster:
  case command::transfer_leadership:
  case command::drain_node:
  case command::add_node:
  case command::remove_node:
  case command::move_replicas:
    return bad(errc::unsupported,
               "this is a single node: give it an address for other nodes (replication.peers) and "
               "restart it to add nodes");
  default:
    return bad(errc::invalid_request, "Invalid client command");
  }
}

void metadata_actor::list_topics(const control_request& request) {
  const visible_names visible{options_.access, request.who.get()};
  std::vector<wire::topic_info> rows;
  for (const auto& [id, row] : contents_.topics.topics())
    if (takes_records(row) && visible.has(row.name))
      rows.push_back(info_for(request.who.get(), row));
  reply_json(request.from, wire::encode_topic_list(rows));
}

// Who has just heard that a topic exists finds it in the list, also through a node that learns a
// little later that its logs are led.
void metadata_actor::list_soon(topic_id unready, const control_request& request) {
  const auto list = [this, request, done = std::make_shared<bool>(false)] {
    if (!std::exchange(*done, true))
      list_topics(request);
  };
  made_soon_[unready].push_back(list);
  delayed_send(this, unready_wait,
               log_opened{{}, remember([list](bool, errc) { list(); }), true, {}});
}

void metadata_actor::create(const reply_address& to, wire::topic_change_request asked,
                            wire::topic_form form) {
  // The directory bears the name: the deleted topic's must be out of the way before.
  if (auto found = vanishing_.find(asked.name); found != vanishing_.end()) {
    if (found->second.stuck)
      return refuse(
          to, errc::io_failed,
          "the data of a deleted topic with this name cannot be removed; see the server's log");
    if (found->second.waiting.size() >= changes_waiting_max)
      return refuse(to, errc::throttled, "too many topic changes are pending; try again");
    found->second.waiting.push_back([this, to, asked, form] { create(to, asked, form); });
    return;
  }
  if (disk_full_)
    return refuse(to, errc::read_only,
                  "the disk is too full for another topic: delete a topic, or reduce the retention "
                  "of topics");
  in_turn(to, [this, to, asked = std::move(asked), form] {
    if (!vanishing_.contains(asked.name))
      return plan_creation(to, asked, form);
    create(to, asked, form); // deleted while this waited for its turn
  });
}

void metadata_actor::plan_creation(const reply_address& to, const wire::topic_change_request& asked,
                                   wire::topic_form form) {
  if (mirrors_->holds_creation(to, asked, form))
    return;
  const auto planned =
      cluster::plan_topic_creation(topic_facts(), asked, clock_.wall_ns() / s_in_ns);
  const auto* known = contents_.topics.find(asked.name);
  if (!planned && planned.error().code == errc::topic_exists && known != nullptr &&
      !takes_records(*known)) {
    // A client that hears that the topic exists sends records at once.
    made_soon_[known->id].push_back(
        [this, to, asked, refusal = planned.error()] { refuse_topic(to, asked, refusal); });
    return;
  }
  if (!planned)
    return refuse_topic(to, asked, planned.error());
  if (asked.validate_only) {
    auto info = cluster::info_of(std::get<cluster::topic_created>(*planned).row);
    info.id = {}; // The next topic that is created gets the planned id.
    return reply_json(to, wire::encode_topic(info, form));
  }
  change(to, *planned, asked.assignments, [this, to, form](const applied_entry& applied) {
    const auto& row = applied.topic->row;
    await_all(row, [this, to, form, row](bool opened, errc refusal) {
      if (!opened)
        return refuse(to, refusal,
                      "the topic was created, but one of its partitions could not be opened; see "
                      "the server's log");
      reply_json(to, wire::encode_topic(cluster::info_of(row), form));
    });
  });
}

wire::topic_info metadata_actor::info_for(const caller* who, const cluster::topic& row) const {
  auto info = cluster::info_of(row);
  if (!visible_names{options_.access, who}.has_settings(row.name))
    info.hide_settings();
  return info;
}

cluster::topic_facts metadata_actor::topic_facts() const {
  return {contents_.topics,
          contents_.places,
          options_.member.self.id,
          options_.member.alone,
          directory_.formats().level(),
          cluster_->room(),
          options_.remote.has_bucket,
          options_.retention,
          default_retention_rule(),
          cluster_->topic_defaults()};
}

void metadata_actor::refuse_topic(const reply_address& to,
                                  const wire::topic_change_request& request,
                                  const cluster::topic_refusal& refusal) {
  if (!request.kafka_errors)
    return refuse(to, refusal.code, refusal.why);
  reply_json(to, wire::encode(wire::kafka_topic_error{
                     static_cast<std::uint16_t>(refusal.kafka_code), refusal.why}));
}

// Assigned partitions are placed only once the topic's entry is applied: a refused topic must leave
// no places behind.
void metadata_actor::change(const reply_address& to, const cluster::metadata_entry& entry,
                            std::vector<std::vector<node_id>> assignments,
                            std::function<void(const applied_entry&)> then) {
  // A placement that was planned without this entry, and follows it, would restore its factor.
  auto release = cluster::resets_factors(entry) ? cluster_->hold_placements() : [] {};
  turns_.write(journal_, cluster::encode(entry),
               [this, to, nodes = std::move(assignments), release = std::move(release),
                then = std::move(then)](const journal_writer::outcome& what) {
                 release();
                 if (!what.made)
                   return refuse(to, what.refusal, "the change could not be saved");
                 if (what.refusal != errc{})
                   return refuse(to, what.refusal,
                                 "conflict: the topic was changed by another request; try again");
                 if (!nodes.empty() && !options_.member.alone)
                   cluster_->place_assigned(machine_.last_topic_change().topic->row, nodes);
                 then(machine_.last_topic_change());
               });
}

void metadata_actor::in_turn(const reply_address& to, plan_turns::plan change) {
  if (turns_.waiting() >= changes_waiting_max)
    return refuse(to, errc::throttled, "too many changes are pending; try again");
  turns_.take(std::move(change));
}

void metadata_actor::remove(const reply_address& to, topic_id id) {
  in_turn(to, [this, to, id] {
    const auto planned = contents_.topics.plan_delete(id);
    if (!planned)
      return refuse(to, planned.error().code,
                    id.value == 0 ? "the default topic cannot be deleted"
                                  : "Topic " + std::to_string(id.value) + " not found");
    if (const auto why =
            cluster::mirror::why_not_deleted(contents_.mirrors, contents_.topics.find(id)->name);
        !why.empty())
      return refuse(to, errc::invalid_request, why);
    change(to, *planned, {}, [this, to, id](const applied_entry& applied) {
      await_gone(id, applied.logs,
                 [this, to, id](bool, errc) { reply_json(to, wire::encode_deleted(id)); });
    });
  });
}

void metadata_actor::vanished(const std::string& name, bool gone) {
  auto& entry = vanishing_[name];
  entry.stuck = entry.stuck || !gone;
  if (--entry.logs != 0)
    return;
  const auto waiting = std::move(entry.waiting);
  entry.waiting.clear();
  if (!entry.stuck)
    vanishing_.erase(name);
  for (const auto& each : waiting)
    each();
}

void metadata_actor::set_policy(const control_request& from, topic_id id,
                                wire::topic_change_request request,
                                std::function<void(const cluster::topic&)> answer) {
  const auto to = from.from;
  in_turn(to, [this, to, who = from.who, id, asked = std::move(request),
               answer = std::move(answer)] {
    const auto planned = cluster::plan_topic_change(topic_facts(), id, asked);
    if (!planned)
      return refuse_topic(to, asked, planned.error());
    const auto& before = *contents_.topics.find(id);
    if (auto why = cluster::mirror::why_not_changed(
            contents_.mirrors, before,
            cluster::with_retention_rule(topic_facts(), &before.policy, asked));
        !why.empty())
      return refuse_topic(
          to, asked,
          {errc::invalid_request, wire::kafka::error_code::policy_violation, std::move(why)});
    const auto tees_follow = [&](std::uint32_t partitions) {
      const auto any_producer = [] { return std::uint64_t{1}; };
      return asked.validate_only
                 ? contents_.tees.plan_growth(before, partitions, any_producer).has_value()
                 : tees_->grow(before, partitions);
    };
    if (asked.policy.partitions && !tees_follow(*asked.policy.partitions))
      return refuse_topic(
          to, asked,
          {errc::throttled, wire::kafka::error_code::policy_violation,
           "the topic has tees, and the maximum number of tees would be exceeded: see lnc tee "
           "list"});
    if (asked.validate_only)
      return reply_json(
          to, wire::encode_topic(info_for(who.get(), before), wire::topic_form::extended));
    change(to, *planned, asked.assignments, [this, to, answer](const applied_entry& applied) {
      const auto& [kind, row] = *applied.topic;
      if (kind == change_kind::none)
        return answer(row);
      await_all(row, [this, to, answer, row = row](bool opened, errc refusal) {
        if (!opened)
          return refuse(to, refusal,
                        "the policy was saved, but a partition of the topic is not open; see the "
                        "server's log");
        answer(row);
      });
    });
  });
}

wire::cluster_status metadata_actor::status() const {
  auto status = cluster_->status();
  status.disk_full = disk_full_;
  return status;
}

std::string metadata_actor::cluster_uuid() const {
  return cluster_->uuid();
}

std::vector<wire::log_origin> metadata_actor::origins_of(const std::vector<log_id>& logs) const {
  std::vector<wire::log_origin> found;
  for (const auto log : logs) {
    const auto* placed = contents_.places.find(log);
    const auto* row =
        contents_.topics.find(placed != nullptr ? placed->topic : topic_id{log.value});
    if (row != nullptr)
      found.push_back({log, row->created_at});
  }
  return found;
}

void metadata_actor::subscribe(const reply_address& to, const wire::subscribe_request& asked) {
  if (!known(asked.log))
    return refuse(to, errc::topic_not_found, "Topic not found");
  const auto finish = [this, to, asked](byte_offset end) {
    const auto start = contents_.offsets.subscribe(asked.log, asked.consumer_id, asked.start, end);
    if (!start)
      return refuse(to, start.error().code,
                    "the maximum number of subscribed consumers is reached");
    reply(to, command::subscribe_ack, wire::encode(wire::subscribe_ack{asked.consumer_id, *start}));
  };
  if (asked.start != cluster::subscribe_at_end)
    return finish(byte_offset{});
  // Only its leader knows where a log ends: who fetches there is told.
  if (!leads(asked.log))
    return finish(cluster::subscribe_at_end);
  const auto cookie = next_cookie_++;
  describing_.emplace(cookie, [finish](const log_described& what) { finish(what.facts.end); });
  send(routes_.storage[shard_of(asked.log)],
       describe_log{asked.log, caf::actor_cast<caf::actor>(this), cookie});
}

void metadata_actor::commit(const reply_address& to, const wire::commit_offset_request& asked) {
  if (!known(asked.log))
    return refuse(to, errc::topic_not_found, "Topic not found");
  auto planned = contents_.offsets.plan_commit(asked.log, asked.consumer_id, asked.offset);
  if (!planned)
    return refuse(to, planned.error().code,
                  "the maximum number of consumers with committed offsets is reached");
  journal_.append(cluster::encode(*planned), [this, to,
                                              asked](const journal_writer::outcome& what) {
    if (!what.made)
      return refuse(to, what.refusal, "the offset could not be saved");
    if (what.refusal != errc{})
      return refuse(to, what.refusal,
                    "the maximum number of consumers with committed offsets is reached");
    reply(to, command::commit_ack, wire::encode(wire::commit_ack{asked.consumer_id, asked.offset}));
  });
}

std::optional<cluster::topic> metadata_actor::find(const reply_address& to,
                                                   const wire::describe_topic_request& asked) {
  if (asked.name == meta_name)
    return journal_row();
  const auto* found =
      asked.name.empty() ? contents_.topics.find(asked.id) : contents_.topics.find(asked.name);
  if (found != nullptr)
    return *found;
  refuse(to, errc::topic_not_found,
         asked.name.empty() ? "Topic " + std::to_string(asked.id.value) + " not found"
                            : "Topic " + in_quotes(asked.name) + " not found");
  return std::nullopt;
}

} // namespace lance::actors
