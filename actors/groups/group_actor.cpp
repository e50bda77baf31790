#include "actors/groups/group_actor.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/auth/gate.hpp"
#include "actors/journal/committed_reads.hpp"
#include "actors/messages/bucket_messages.hpp"
#include "actors/messages/messages.hpp"
#include "actors/messages/mirror_messages.hpp"
#include "actors/messages/node_call_messages.hpp"
#include "actors/messages/position_messages.hpp"
#include "actors/messages/requests.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"
#include "wire/control_json.hpp"
#include "wire/error_reply.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::actors {

using runtime::log_level;
using wire::command;

namespace {

/// Sessions end at most so much later than they should.
constexpr auto look_every = std::chrono::milliseconds{100};
/// It takes its room in small steps, as the journal does.
constexpr std::uint64_t allocate_bytes = 4 * MiB;
/// Requests wait this long for a coordinator on this node to become ready, and at most this many.
constexpr std::uint64_t early_wait_ns = 5 * s_in_ns;
constexpr std::size_t early_requests_max = 256;
/// New logs have their leaders within this time.
constexpr std::uint64_t first_election_ns = 2 * s_in_ns;

// Requests that make a cluster's first group, or come right before that.
bool may_be_first(command code) noexcept {
  return code == command::join_group || code == command::set_group_offsets ||
         code == command::set_group_positions || code == command::classic_group ||
         code == command::commit_classic_group || code == command::get_group_positions ||
         code == command::transaction_request || code == command::get_group_config ||
         code == command::set_group_config;
}

bool needs_transactions(command code) noexcept {
  return transaction_log::serves(code) || code == command::commit_in_transaction ||
         code == command::settle_offsets;
}

std::string not_ready_for(command code) {
  return std::string{transaction_log::serves(code) ? "the transaction's" : "the group's"} +
         " coordinator is not ready yet, or has just changed; try again";
}

/// Above a state machine's own cookie, a call has the number of the log and a bit for the machine.
constexpr unsigned call_cookie_bits = 48;
constexpr std::uint64_t call_of_transaction = std::uint64_t{1} << 63U;

} // namespace

group_actor::group_actor(caf::actor_config& config, const group_actor_options& options,
                         storage::data_dir& home)
    : caf::event_based_actor(config), options_(options), home_(home) {}

caf::behavior group_actor::make_behavior() {
  set_default_handler(caf::drop);
  set_error_handler([](const caf::error&) {});
  return {
      [this](coordinator_routes& routes) {
        routes_ = std::move(routes);
        delayed_send(this, look_every, coordinator_tick{});
      },
      [this](const groups_placed& what) { place(what); },
      [this](const topics_seen& what) { see(what); },
      [this](const mirrors_seen& what) { topics_.set_mirrors(what.view); },
      [this](const tables_lease& lease) { topics_.set_lease(lease); },
      [this](const leadership_confirmed& what) { confirmed(what); },
      [this](const control_request& request) { handle(request); },
      [this](const appended& what) {
        if (auto* one = find(what.log)) {
          one->log.appended(what.cookie, what.batch, what.done, what.refusal);
          run(*one);
        }
      },
      [this](node_answers& answers) { answered(answers.list); },
      [this](const log_described& what) {
        if (auto* one = find(what.log))
          one->log.segments_counted(what.done ? what.facts.segments : 0);
      },
      [this](runtime::message_ref<read_reply>& reply) { read(*reply); },
      [this](const read_groups_on& what) { read_on(what.log); },
      [this](const log_led& what) {
        auto* one = find(what.log);
        if (one == nullptr)
          return;
        one->log.led(what.in_term,
                     what.here ? std::optional{options_.settings.node} : std::nullopt);
        look(what.log);
        if (what.resigned)
          one->log.resigned();
      },
      [this](const journal_settled& what) {
        if (auto* one = find(what.log)) {
          one->log.term_began(what.in_term, what.end);
          look(what.log);
        }
      },
      [this](const log_condition& what) { // A shard reports only logs that it has set back.
        transaction_settings_.set_back_ms = clock_.wall_ns() / ms_in_ns;
        runtime::log(log_level::warning, "transactions_set_back",
                     {{"log", what.log.value},
                      {"reason", "the log continues without entries that it had"},
                      {"effect", "open transactions are aborted, and their producers fenced"}});
        if (auto* one = find(what.log)) {
          one->transactions.set_back();
          run(*one);
        }
      },
      [this](const coordinator_tick&) { tick(); },
      [this](const capture_tables& wanted) { capture(wanted); },
      [this](const find_group_positions& wanted) { find_positions(wanted); },
  };
}

void group_actor::tick() {
  delayed_send(this, look_every, coordinator_tick{});
  look_at_topics();
  set_expiry();
  for (const auto& one : logs_) {
    one->log.tick(clock_.steady_ns());
    one->core.start_reset_marks();
  }
  look_at_early();
  look_at_lags();
  send_calls();
  if (const auto now_ns = clock_.steady_ns(); now_ns >= report_due_ns_) {
    report_due_ns_ = now_ns + s_in_ns;
    for (const auto& one : logs_)
      one->transactions.report(*options_.watch);
    options_.watch->publish(*options_.metrics);
    note_shares(now_ns);
  }
}

void group_actor::on_exit() {
  routes_ = {};
  logs_.clear();
}

group_actor::open_group_log* group_actor::find(log_id log) {
  const auto number = log.value - cluster::internal_logs;
  return is_group_log(log) && number < logs_.size() ? logs_[number].get() : nullptr;
}

// -- the logs --------------------------------------------------------------------------------

void group_actor::place(const groups_placed& what) {
  logs_known_ = true;
  transaction_settings_.logs = std::max(1U, static_cast<std::uint32_t>(what.starts.size()));
  transaction_settings_.cluster = what.cluster;
  if (logs_.empty())
    first_placed_ns_ = clock_.steady_ns();
  for (std::uint32_t number = 0; number < what.starts.size(); ++number) {
    const auto log = group_log_at(number);
    const bool fresh = number == logs_.size();
    if (fresh) {
      auto settings = options_.settings;
      settings.formats = &home_.formats();
      settings.access = options_.access;
      logs_.push_back(std::make_unique<open_group_log>(log, settings, *this));
      send(routes_.ingestion[shard_of(log)], log_absent{log});
    }
    open(number, what);
    if (what.starts[number] > batch_number{1})
      send(routes_.storage[shard_of(log)], drop_before{log, what.starts[number]});
    if (fresh)
      read_on(log); // until it is open it is not to be read, and asked again
  }
}

// Opened, or told of other members.
void group_actor::open(std::uint32_t number, const groups_placed& what) {
  const auto log = group_log_at(number);
  open_log wanted{{}, nullptr, 0, what.group};
  // Each log has another leader, as far as there are nodes.
  auto& nodes = wanted.group.wanted;
  const auto begin = nodes.begin();
  std::rotate(begin, begin + static_cast<std::ptrdiff_t>(number % what.leaders),
              begin + static_cast<std::ptrdiff_t>(what.leaders));
  auto& told = *logs_[number];
  if (nodes == told.wanted && wanted.group.mute == told.mute)
    return;
  told.wanted = nodes;
  told.mute = wanted.group.mute;
  wanted.policy.replicated = has_others(wanted.group);
  wanted.policy.log = log;
  wanted.policy.directory = home_.log_directory(groups_name, number);
  wanted.policy.direct = options_.direct;
  wanted.policy.linger_ns = options_.linger_ns;
  wanted.policy.allocate_bytes = allocate_bytes;
  send(routes_.storage[shard_of(log)], std::move(wanted));
}

void group_actor::read_on(log_id log) {
  auto* one = find(log);
  if (one == nullptr || one->log.progress().state() == cluster::tables_state::blocked)
    return;
  auto request = options_.reads->take();
  if (!request) {
    delayed_send(this, internal_read_pause, read_groups_on{log});
    return;
  }
  request_entries(one->log, *request, clock_.steady_ns());
  options_.reads->send(routes_.storage[shard_of(log)], std::move(request), context());
}

void group_actor::read(read_reply& reply) {
  auto* one = find(reply.log);
  if (one == nullptr)
    return;
  // A batch that a repair has given up is no damage for the shard, but this reader never passes it.
  if (!reply.done && reply.refusal == errc::corrupt && reply.damaged_end > reply.damaged)
    send(routes_.metadata, log_condition{reply.log, "corrupt"});
  const auto any = apply_entries(one->log, reply, clock_.steady_ns());
  look(reply.log);
  if (!any)
    runtime::log(log_level::error, "group_entry_unsupported",
                 {{"log", reply.log.value},
                  {"offset", one->log.progress().position().value},
                  {"error", lance::describe(any.error().code)},
                  {"remedy", "__groups contains an entry of a newer version: upgrade this node"}});
  else if (*any)
    read_on(reply.log);
  else
    delayed_send(this, internal_read_pause, read_groups_on{reply.log});
}

// Whether this node coordinates the log's groups now.
void group_actor::look(log_id log) {
  auto& one = *find(log);
  one.log.complete(); // Only the leader serves from these tables, once it has read its whole log.
  const bool changed = one.log.check_leadership(clock_.steady_ns());
  run(one);
  if (!changed)
    return;
  one.core.start_gaps();
  one.core.start_reset_marks();
  runtime::log(log_level::info, "group_coordination_changed",
               {{"coordinator", one.log.leads()},
                {"log", log.value},
                {"term", one.log.progress().current_term().value}});
  if (one.log.leads())
    return;
  for (const auto& each : one.reads.abandon())
    if (const auto* request = std::get_if<control_request>(&each))
      refuse_unconfirmed(*request);
}

void group_actor::capture(const capture_tables& wanted) {
  const auto* one = find(wanted.log);
  if (one == nullptr || !one->log.leads())
    return wanted.reply(std::nullopt);
  const auto& progress = one->log.progress();
  cluster::remote::captured_tables found{progress.current_term(), progress.position()};
  if (found.position >= wanted.from)
    found.entries = one->log.table_entries();
  wanted.reply(std::move(found));
}

void group_actor::find_positions(const find_group_positions& wanted) const {
  group_positions found{logs_.size() >= wanted.group_logs};
  for (const auto& one : logs_) {
    found.is_complete = found.is_complete && one->log.has_caught_up();
    for (const auto& [name, group] : one->core.table().groups())
      if (const auto at = group.offsets.find(wanted.at);
          at != group.offsets.end() && !at->second.is_negative())
        found.groups.push_back({name, at->second, group.has_members()});
    for (const auto& [id, open] : one->transactions.table().open())
      if (const auto& row = *open.row;
          row.is_ongoing() && std::ranges::binary_search(row.partitions, wanted.log))
        found.transactions.push_back({row.id, row.begin_ms});
  }
  wanted.reply(std::move(found));
}

void group_actor::write_entry(log_id log, std::uint64_t cookie, std::vector<std::byte> entry) {
  send(routes_.ingestion[shard_of(log)], append_entry{log, cookie, std::move(entry)});
}

void group_actor::count_segments(log_id log) {
  send(routes_.storage[shard_of(log)], describe_log{log, caf::actor_cast<caf::actor>(this), 0});
}

void group_actor::snapshot_written(log_id log, batch_number first) {
  send(routes_.storage[shard_of(log)], drop_before{log, first, true});
}

// -- calls to other logs ---------------------------------------------------------------------

void group_actor::call_coordinator(log_id log, node_call call) {
  call.cookie |= std::uint64_t{log.value - cluster::internal_logs} << call_cookie_bits;
  calls_.push_back(std::move(call));
}

void group_actor::call_for_transaction(log_id log, node_call call) {
  call.cookie |= call_of_transaction;
  call_coordinator(log, std::move(call));
}

void group_actor::answered(std::vector<node_answer>& answers) {
  std::vector<open_group_log*> affected;
  for (auto& each : answers) {
    const bool of_transaction = (each.cookie & call_of_transaction) != 0;
    auto& one = *logs_.at((each.cookie & ~call_of_transaction) >> call_cookie_bits);
    each.cookie &= (std::uint64_t{1} << call_cookie_bits) - 1;
    if (of_transaction)
      one.transactions.answered(each);
    else
      one.core.answered(each, clock_.steady_ns());
    if (std::ranges::find(affected, &one) == affected.end())
      affected.push_back(&one);
  }
  for (auto* one : affected)
    run(*one);
}

// The coordinator of transactions acts once on all that a message has brought.
void group_actor::run(open_group_log& one) {
  one.transactions.run();
  send_calls();
}

void group_actor::send_calls() {
  if (!calls_.empty())
    send(routes_.networks.back(),
         node_calls{caf::actor_cast<caf::actor>(this), std::exchange(calls_, {})});
}

// -- topics ----------------------------------------------------------------------------------

void group_actor::see(const topics_seen& what) {
  topics_.take(what);
  partitions_.invalidate();
  topics_changed_ = true;
}

// At most once per tick: a start tells many.
void group_actor::look_at_topics() {
  if (!std::exchange(topics_changed_, false))
    return;
  for (const auto& one : logs_)
    one->core.look_at_topics(clock_.steady_ns());
}

void group_actor::look_at_lags() {
  const auto checks = options_.lags->take_checks();
  const auto entries = options_.lags->take_entries();
  for (const auto& one : logs_) {
    one->core.start_gaps();
    one->core.note_checks(checks);
    one->core.note_findings(entries);
  }
  if (lag_searches_ > 0 || !options_.lags->rested())
    return;
  auto& slice = lag_slice_;
  slice.confirms_ends = home_.formats().level() < runtime::kafka_reads_level;
  std::vector<std::pair<group_log*, std::size_t>> ends; // The groups of each log end here.
  for (; lag_log_ < logs_.size(); ++lag_log_, lag_group_.clear()) {
    auto& one = *logs_[lag_log_];
    if (!one.log.leads())
      continue;
    const bool has_all = one.core.fill(slice, lag_group_, clock_.steady_ns());
    ends.emplace_back(&one.core, slice.groups.size());
    if (!has_all)
      break;
  }
  slice.last = lag_log_ == logs_.size();
  if (slice.last)
    lag_log_ = 0;
  const auto end_search = [this] {
    if (--lag_searches_ == 0)
      options_.lags->look(std::exchange(lag_slice_, {}));
  };
  lag_searches_ = ends.size() + 1; // The slice must not leave during the loop.
  std::size_t begin = 0;
  for (const auto& [core, end] : ends) {
    core->place_offsets(std::span{slice.groups}.subspan(begin, end - begin), clock_.steady_ns(),
                        end_search);
    begin = end;
  }
  end_search();
}

// -- requests --------------------------------------------------------------------------------

void group_actor::handle(const control_request& request) {
  if (!logs_known_)
    return refuse(request.from, errc::forward_failed,
                  "this node has started and does not know the consumer groups yet; try again");
  if (logs_.empty() && !may_be_first(request.code) &&
      topics_.lease().status(clock_.steady_ns()) != tables_status::current)
    return refuse(request.from, errc::forward_failed,
                  "this node cannot tell whether there are consumer groups, because its metadata "
                  "may be out of date; try again");
  if (request.code == command::list_groups)
    return list(request);
  if (request.code == command::mirror_groups)
    return take_mirrored(request);
  if (needs_transactions(request.code) && home_.formats().level() < runtime::transactions_level)
    return refuse(request.from, errc::unsupported,
                  "transactions need the new formats: finish the upgrade first (lnc cluster "
                  "upgrade --finish)");
  if (request.code != command::list_transactions && request.code != command::join_transaction)
    if (const auto name = wire::group_of(request.payload); !name)
      return refuse(request.from, name.error().code,
                    transaction_log::serves(request.code)
                        ? "the request does not begin with a transactional id"
                        : "the request does not begin with the name of a consumer group");
  if (logs_.empty())
    return handle_without_logs(request);
  auto* one = log_for(request);
  if (one == nullptr)
    return refuse(request.from, errc::invalid_request,
                  "the request names no internal log that exists");
  if (!one->log.leads())
    return refuse_or_hold(request, not_ready_for(request.code));
  if (needs_confirmation(*one, request)) {
    one->reads.add(request);
    return confirm(one->log.id());
  }
  serve(*one, request);
  run(*one);
}

bool group_actor::needs_confirmation(const open_group_log& one, const control_request& request) {
  if (!confirmed_reads::renews_session(request))
    return confirmed_reads::reads_table(request) && !one.reads.is_confirmed(request);
  const auto election_ns = options_.settings.election_ns;
  return election_ns != 0 && !one.reads.is_recent(clock_.steady_ns(), election_ns);
}

void group_actor::handle_without_logs(const control_request& request) {
  if (request.code == command::list_transactions || request.code == command::describe_transaction)
    return reply(request.from, command::transaction_reply,
                 wire::to_bytes(wire::transaction_list{}));
  if (request.code == command::abort_transaction)
    return reply(request.from, command::transaction_reply,
                 wire::to_bytes(wire::transaction_reply{
                     .error = wire::kafka::error_code::transactional_id_not_found}));
  // A partition may have an open transaction whose logs were lost. Only a coordinator can end it.
  if (!may_be_first(request.code) && !needs_transactions(request.code))
    return refuse(request.from, errc::unknown_member, "there are no consumer groups");
  send(routes_.metadata, groups_wanted{});
  // A single node leads the logs in a moment, and librdkafka pauses for 3 s after a refused join.
  const bool is_alone = options_.settings.election_ns == 0;
  refuse_or_hold(request, "the internal logs of consumer groups are being created; try again",
                 is_alone && request.code == command::classic_group);
}

group_actor::open_group_log* group_actor::log_for(const control_request& request) {
  const auto log = log_of(wire::control_header(request.code), request.payload,
                          static_cast<std::uint32_t>(logs_.size()));
  return log ? find(*log) : nullptr;
}

void group_actor::serve(open_group_log& one, const control_request& request) {
  if (transaction_log::serves(request.code))
    one.transactions.handle(request);
  else if (request.code == command::list_groups)
    list_groups_of(one.core, request);
  else if (request.code == command::mirror_groups)
    one.core.change_mirrored(
        request.from, *wire::decode_mirror_call<wire::mirror_groups_request>(request.payload),
        clock_.steady_ns());
  else
    one.core.handle(request, clock_.steady_ns());
}

void group_actor::confirm_for_transaction(log_id log, std::uint64_t cookie) {
  find(log)->reads.add(cookie);
  confirm(log);
}

void group_actor::confirm(log_id log) {
  if (const auto cookie = find(log)->reads.ask(clock_.steady_ns()))
    send(routes_.storage[shard_of(log)], confirm_leadership{log, *cookie});
}

void group_actor::confirmed(const leadership_confirmed& what) {
  auto* one = find(what.log);
  if (one == nullptr)
    return;
  for (const auto& each : one->reads.answered(what.cookie, what.leads))
    if (const auto* cookie = std::get_if<std::uint64_t>(&each))
      one->transactions.confirmed(*cookie, what.leads);
    else if (what.leads && one->log.leads())
      serve(*one, std::get<control_request>(each));
    else
      refuse_unconfirmed(std::get<control_request>(each));
  if (one->log.leads() && one->reads.is_recent(clock_.steady_ns(), options_.settings.election_ns))
    for (const auto& each : one->reads.take_renewals())
      serve(*one, each);
  run(*one);
  confirm(what.log);
}

// The client retries after either code, and its node then asks the new coordinator.
void group_actor::refuse_unconfirmed(const control_request& request) {
  refuse(request.from,
         request.code == command::get_group_positions ? errc::log_opening : errc::forward_failed,
         "the group's coordinator has changed; try again");
}

// librdkafka never repeats an OffsetFetch that the coordinator it knows has answered with
// NOT_COORDINATOR, so a consumer with assign() would not start. Such a request waits instead, and
// so does a transactional producer, which would otherwise pause before it retries.
void group_actor::refuse_or_hold(const control_request& request, const std::string& sentence,
                                 bool holds) {
  if ((!holds && request.code != command::get_group_positions &&
       request.code != command::transaction_request) ||
      early_.size() >= early_requests_max || request.payload.size() > wire::json_request_bytes_max)
    return refuse(request.from, errc::forward_failed, sentence);
  early_.push_back({request, clock_.steady_ns()});
}

// After log_opening the client asks again, and its node then knows which node leads the log.
void group_actor::look_at_early() {
  const auto now_ns = clock_.steady_ns();
  for (auto& each : std::exchange(early_, {})) {
    const auto* one = log_for(each.request);
    const bool elsewhere = one != nullptr && !one->log.progress().leader() &&
                           now_ns - first_placed_ns_ >= first_election_ns;
    if (one != nullptr && one->log.leads())
      handle(each.request);
    else if (elsewhere || now_ns - each.since_ns >= early_wait_ns)
      refuse(each.request.from, errc::log_opening, not_ready_for(each.request.code));
    else
      early_.push_back(std::move(each));
  }
}

void group_actor::list(const control_request& request) {
  const auto number = wire::decode_list_groups(request.payload);
  if (!number || (*number > 0 && *number >= logs_.size()))
    return refuse(request.from, errc::invalid_request,
                  "there is no internal log of consumer groups with this number");
  if (logs_.empty())
    return reply(request.from, command::topic_response,
                 as_bytes(encode(wire::group_list{.logs = 0})));
  if (!logs_[*number]->log.leads())
    return refuse(request.from, errc::forward_failed,
                  "the coordinator of these groups is not ready yet; try again");
  logs_[*number]->reads.add(request);
  confirm(group_log_at(*number));
}

// The request is served after a round that confirms the leadership, because a copy that changes
// nothing is answered without an entry.
void group_actor::take_mirrored(const control_request& request) {
  if (home_.formats().level() < runtime::mirrors_level)
    return refuse(request.from, errc::unsupported,
                  "mirrors need the new formats: finish the upgrade first (lnc cluster upgrade "
                  "--finish)");
  const auto asked = wire::decode_mirror_call<wire::mirror_groups_request>(request.payload);
  if (!asked)
    return refuse(request.from, errc::invalid_request, "the request of a mirror is malformed");
  if (logs_.empty() && asked->changes.empty())
    return reply(request.from, command::topic_response,
                 wire::encode_mirror_call(wire::mirror_groups_state{}));
  if (logs_.empty()) {
    send(routes_.metadata, groups_wanted{});
    return refuse(request.from, errc::forward_failed,
                  "the internal logs of consumer groups are being created; try again");
  }
  auto* one = find(asked->log);
  const auto is_foreign = [&](const wire::mirror_group_change& each) {
    return log_of_group(each.group, static_cast<std::uint32_t>(logs_.size())) != asked->log;
  };
  if (one == nullptr || !one->log.leads() || std::ranges::any_of(asked->changes, is_foreign))
    return refuse(request.from, errc::forward_failed, not_ready_for(request.code));
  one->reads.add(request);
  confirm(asked->log);
}

void group_actor::list_groups_of(const group_log& core, const control_request& request) {
  wire::group_list answer;
  answer.logs = static_cast<std::uint32_t>(logs_.size());
  answer.groups = core.list();
  const auto visible = visible_names::in_cluster_lists(options_.access, request.who.get());
  std::erase_if(answer.groups,
                [&](const wire::group_summary& group) { return !visible.has_group(group.name); });
  for (const auto& [name, config] : core.table().configs())
    if (visible.has_group(name))
      answer.configured.push_back(name);
  reply(request.from, command::topic_response, as_bytes(encode(answer)));
}

void group_actor::reply(const reply_address& to, command code, byte_view payload) {
  control_reply answer;
  answer.to = to;
  answer.code = code;
  answer.payload.assign(payload.begin(), payload.end());
  send(routes_.networks[to.network], std::move(answer));
}

void group_actor::refuse(const reply_address& to, errc code, const std::string& sentence) {
  reply(to, command::error_response, as_bytes(wire::error_text(code, sentence)));
}

void group_actor::event_recorded(const std::string& group, const wire::group_event& event) {
  if (options_.note_event)
    options_.note_event(group, event);
}

void group_actor::rebalanced(const std::string& group, const cluster::rebalance_event& what) {
  options_.metrics->add(runtime::counter::consumer_group_rebalances);
  runtime::log(log_level::debug, "group_rebalanced",
               {{"group", group},
                {"generation", what.generation},
                {"cause", cluster::name_of(what.cause)},
                {"member", what.member}});
}

} // namespace lance::actors
