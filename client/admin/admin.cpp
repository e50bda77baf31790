#include "client/admin/admin.hpp"

#include <algorithm>
#include <iterator>
#include <thread>

#include "client/net/known_cluster.hpp"
#include "runtime/released_formats.hpp"
#include "wire/error_reply.hpp"
#include "wire/topic_defaults.hpp"

namespace lance::client {

namespace {

// Names remembered; beyond that the oldest knowledge is thrown away as a whole.
constexpr std::size_t resolved_max = 10'000;

// A server that restarts refuses connections. One that takes them and closes each has a reason that
// no waiting changes: it speaks TLS, say, and we do not. About three seconds.
constexpr unsigned closings_max = 6;

// For who is not there, when a topic is looked for in other clusters.
constexpr std::chrono::milliseconds other_clusters_patience{2'000};

bool only_retention(const wire::topic_policy& policy) noexcept {
  return !policy.partitions && !policy.replicas && !policy.mode && !policy.durability &&
         policy.settings.empty() && !policy.compact;
}

wire::describe_topic_request named(const std::string& topic) {
  return topic == default_topic ? wire::describe_topic_request{{}, topic_id{0}}
                                : wire::describe_topic_request{topic, {}};
}

tl::unexpected<failure> compaction_unsupported(const std::string& node, const std::string& topic) {
  return refuse(
      errc::unsupported,
      "compaction needs format level 4: upgrade the servers, then run lnc cluster upgrade --finish",
      node, topic);
}

tl::unexpected<failure> with_topic(failure what, std::string_view topic) {
  if (what.topic.empty())
    what.topic = topic;
  return tl::unexpected{std::move(what)};
}

} // namespace

admin::admin(const connection_options& options)
    : options_(of_one_cluster(options)), until_(options.until), connector_(options_),
      backoff_(options.retry) {}

admin::one_deadline::one_deadline(admin& of) : of_(of), before_(of.until_) {
  of.until_ = deadline::earlier(of.until_, deadline::after(of.options_.request_timeout));
}

// --- topics --------------------------------------------------------------------------------------

outcome<wire::topic_info> admin::create_topic(const std::string& name,
                                              const wire::topic_policy& policy,
                                              const std::vector<wire::log_begin>& begins) {
  const one_deadline bounded{*this};
  if (!wire::valid_topic_name(name))
    return refuse(errc::invalid_name,
                  "'" + name + "' is not a topic name: " + std::string{wire::topic_name_rule}, {},
                  name);
  forget(name);
  wire::topic_change_request creation{name, policy, begins};
  const auto create = [&](bool compact) {
    creation.policy.compact = compact ? std::optional{true} : std::nullopt;
    const auto payload = wire::encode(creation);
    return ask({wire::command::create_topic_x, as_bytes(payload), wire::command::topic_response,
                effect::changes, name},
               wire::decode_topic);
  };
  auto made = create(policy.compact.value_or(wire::is_compacted(policy.settings)));
  if (!made && creation.policy.compact && lacks_compaction(made.error())) {
    if (policy.compact)
      return compaction_unsupported(node(), name);
    made = create(false); // Below format level 4, the policy is accepted and keeps every record.
  }
  if (!made && made.error().code == errc::unsupported && begins.empty() &&
      only_retention(creation.policy))
    return create_published(name, policy);
  return made;
}

outcome<wire::topic_info> admin::create_topic_with_defaults(const std::string& name,
                                                            wire::topic_policy policy) {
  const one_deadline bounded{*this};
  if (!wire::valid_topic_name(name))
    return create_topic(name, policy); // It explains the rule.
  // Only a connection tells the features. As in call(), one that was closed is tried again.
  backoff_.reset();
  for (unsigned closings = 1;; ++closings) {
    const auto ready = ensure_connected(until_);
    if (ready)
      break;
    const auto wait = backoff_.next();
    if (ready.error().code != errc::closed || !ready.error().retriable ||
        closings >= closings_max || until_.left() <= wait)
      return with_topic(ready.error(), name);
    std::this_thread::sleep_for(wait);
  }
  if (connector_.offers(wire::topic_defaults_feature))
    wire::inherit_unnamed(policy);
  return create_topic(name, policy);
}

bool admin::lacks_compaction(const failure& refusal) {
  if (refusal.code != errc::unsupported && refusal.code != errc::invalid_request)
    return false;
  const auto status = cluster_status();
  return status && status->formats < runtime::compaction_level;
}

outcome<wire::topic_info> admin::create_published(const std::string& name,
                                                  const wire::topic_policy& policy) {
  const bool limited = policy.max_age_secs || policy.max_bytes;
  const auto limits = wire::encode(wire::create_with_retention_request{
      name, {policy.max_age_secs.value_or(0), policy.max_bytes.value_or(0)}});
  return ask({limited ? wire::command::create_topic_with_retention : wire::command::create_topic,
              limited ? byte_view{limits} : as_bytes(name), wire::command::topic_response,
              effect::changes, name},
             wire::decode_topic);
}

outcome<std::vector<wire::topic_info>> admin::list_topics() {
  request what{wire::command::list_topics, {}, wire::command::topic_response};
  what.settles = false; // the topic may be in none of them
  return ask(what, wire::decode_topic_list);
}

outcome<wire::topic_info> admin::find_topic(const std::string& name) {
  auto all = list_topics();
  if (!all)
    return tl::unexpected{all.error()};
  const auto found =
      std::find_if(all->begin(), all->end(), [&](const auto& topic) { return topic.name == name; });
  if (found == all->end())
    return refuse(errc::topic_not_found, "topic '" + name + "' not found", node(), name);
  connector_.settle();
  return std::move(*found);
}

outcome<wire::topic_description> admin::describe_topic(const std::string& name) {
  const one_deadline bounded{*this};
  const auto payload = wire::encode(named(name));
  auto description = ask({wire::command::describe_topic, as_bytes(payload),
                          wire::command::topic_response, effect::none, name},
                         wire::decode_topic_description);
  if (description)
    complete(description->partitions);
  return description;
}

outcome<std::vector<log_id>> admin::partitions(const std::string& name) {
  wire::topic_policy policy;
  return partitions(name, policy);
}

outcome<std::vector<log_id>> admin::partitions(const std::string& name,
                                               wire::topic_policy& policy) {
  wire::topic_info topic;
  topic.policy = policy;
  auto logs = partitions(name, topic);
  policy = std::move(topic.policy);
  return logs;
}

outcome<std::vector<log_id>> admin::partitions(const std::string& name, wire::topic_info& topic) {
  const one_deadline bounded{*this};
  if (name == default_topic)
    return std::vector{log_id{0}};
  const auto payload = wire::encode(wire::describe_topic_request{name, {}, false});
  auto description = ask({wire::command::describe_topic, as_bytes(payload),
                          wire::command::topic_response, effect::none, name},
                         wire::decode_topic_description);
  if (!description && description.error().code == errc::unsupported) {
    auto found = find_topic(name); // v1
    if (!found)
      return tl::unexpected{found.error()};
    return std::vector{log_id{found->id.value}};
  }
  if (!description)
    return tl::unexpected{description.error()};
  topic = description->topic;
  auto& all = description->partitions;
  std::sort(all.begin(), all.end(),
            [](const auto& a, const auto& b) { return a.partition < b.partition; });
  std::vector<log_id> logs;
  for (const auto& each : all)
    if (each.partition == logs.size())
      logs.push_back(each.log);
  if (logs.empty() || logs.size() != all.size())
    return refuse(errc::bad_frame, "a partition is missing in the server's response", node(), name);
  return logs;
}

outcome<wire::topic_description> admin::unfence_topic(const std::string& name) {
  const auto payload = wire::encode(named(name));
  return ask({wire::command::unfence_topic, as_bytes(payload), wire::command::topic_response,
              effect::changes, name},
             wire::decode_topic_description);
}

outcome<wire::topic_info> admin::set_topic(const std::string& name,
                                           const wire::topic_policy& policy) {
  const one_deadline bounded{*this};
  const auto payload = wire::encode(wire::topic_change_request{name, policy});
  auto changed = ask({wire::command::set_topic, as_bytes(payload), wire::command::topic_response,
                      effect::sets, name},
                     wire::decode_topic);
  if (!changed && changed.error().code == errc::unsupported && only_retention(policy))
    return set_published(name, policy);
  if (!changed && policy.compact && lacks_compaction(changed.error()))
    return compaction_unsupported(node(), name);
  return changed;
}

outcome<wire::topic_info> admin::set_published(const std::string& name,
                                               const wire::topic_policy& policy) {
  auto topic = find_topic(name);
  if (!topic)
    return topic;
  auto& now = topic->policy;
  now.max_age_secs = policy.max_age_secs ? policy.max_age_secs : now.max_age_secs.value_or(0);
  now.max_bytes = policy.max_bytes ? policy.max_bytes : now.max_bytes.value_or(0);
  const auto payload =
      wire::encode(wire::set_retention_request{topic->id, {*now.max_age_secs, *now.max_bytes}});
  auto reply = call(
      {wire::command::set_retention, payload, wire::command::topic_response, effect::sets, name});
  if (!reply)
    return tl::unexpected{reply.error()};
  return topic;
}

outcome<> admin::delete_topic(const std::string& name) {
  const one_deadline bounded{*this};
  forget(name);
  const auto logs = partitions(name); // the first one has the topic's number
  if (!logs)
    return tl::unexpected{logs.error()};
  const auto payload = wire::encode_topic_id(topic_id{logs->front().value});
  auto reply = call(
      {wire::command::delete_topic, payload, wire::command::topic_response, effect::changes, name});
  if (!reply)
    return tl::unexpected{reply.error()};
  return {};
}

// --- names to logs -------------------------------------------------------------------------------

outcome<log_id> admin::resolve(const std::string& topic, std::uint32_t partition) {
  const one_deadline bounded{*this};
  const auto known = resolved_.find({topic, partition});
  if (known != resolved_.end())
    return known->second;
  if (topic == default_topic && partition == 0)
    return log_id{0};
  std::optional<log_id> log;
  if (partition == 0) { // its log id is the topic's id: any server can tell
    const auto found = find_topic(topic);
    if (found)
      log = log_id{found->id.value};
    else if (found.error().code != errc::topic_not_found)
      return tl::unexpected{found.error()};
  }
  if (!log) { // of a new topic the one that was asked may not have heard
    const auto logs = partitions(topic);
    if (!logs)
      return tl::unexpected{logs.error()};
    if (partition >= logs->size())
      return refuse(errc::topic_not_found,
                    "topic '" + topic + "' has no partition " + std::to_string(partition), node(),
                    topic);
    log = (*logs)[partition];
  }
  if (resolved_.size() >= resolved_max)
    resolved_.clear();
  resolved_.emplace(std::pair{topic, partition}, *log);
  return *log;
}

void admin::forget(const std::string& topic) {
  std::erase_if(resolved_, [&](const auto& known) { return known.first.first == topic; });
}

// --- offsets and servers -------------------------------------------------------------------------

outcome<wire::offset_lookup_reply> admin::lookup(log_id log, wire::lookup_kind kind,
                                                 std::uint64_t value) {
  const one_deadline bounded{*this};
  const auto payload = wire::encode(wire::offset_lookup_request{log, kind, value});
  auto found = ask({wire::command::offset_lookup, payload, wire::command::offset_reply},
                   wire::decode_offset_reply);
  if (!found && found.error().code == errc::unsupported && kind == wire::lookup_kind::latest)
    return published_end(log);
  return found;
}

outcome<wire::offset_lookup_reply> admin::published_end(log_id log) {
  const auto payload = wire::encode(wire::fetch_request{log, wire::fetch_end_query, 0});
  const auto end =
      ask({wire::command::fetch, payload, wire::command::fetch_response}, wire::decode_fetch_reply);
  if (!end)
    return tl::unexpected{end.error()};
  return wire::offset_lookup_reply{end->head.next, {}, 0};
}

outcome<wire::node_storage> admin::describe_storage() {
  return ask({wire::command::describe_storage, {}, wire::command::topic_response},
             wire::decode_node_storage);
}

outcome<wire::hello_reply> admin::hello() {
  const auto payload =
      wire::encode(wire::hello_request{"lance-client/" + std::string{library_version()}, {}});
  request what{wire::command::hello, as_bytes(payload), wire::command::topic_response};
  what.settles = false;
  return ask(what, wire::decode_hello_reply);
}

outcome<wire::cluster_status> admin::cluster_status() {
  return ask({wire::command::get_cluster_status, {}, wire::command::cluster_status_response},
             wire::decode_cluster_status);
}

outcome<wire::cluster_status> admin::finish_upgrade() {
  return ask(
      {wire::command::finish_upgrade, {}, wire::command::cluster_status_response, effect::sets},
      wire::decode_cluster_status);
}

// --- clusters ------------------------------------------------------------------------------------

outcome<wire::cluster_description> admin::describe_cluster(wire::describe_cluster_request what) {
  const one_deadline bounded{*this};
  std::optional<wire::cluster_description> whole;
  while (true) {
    const auto payload = wire::encode(what);
    auto part = ask({wire::command::describe_cluster, as_bytes(payload),
                     wire::command::topic_response, effect::none, what.topic},
                    wire::decode_cluster_description);
    if (!part && part.error().code == errc::invalid_request) // a command it does not know
      return refuse(errc::unsupported, "the server does not support cluster commands", node(),
                    what.topic);
    if (!part)
      return part;
    auto logs = std::move(part->logs);
    const bool more = part->more && !logs.empty();
    if (more && what.from && logs.back().log < *what.from)
      return refuse(errc::bad_frame, "the server repeats partitions in its response", node(),
                    what.topic);
    if (more)
      what.from = log_id{logs.back().log.value + 1};
    if (whole)
      std::move(logs.begin(), logs.end(), std::back_inserter(whole->logs));
    else
      (whole = std::move(*part))->logs = std::move(logs);
    if (!more)
      break;
  }
  whole->more = false;
  return std::move(*whole);
}

template <class T>
outcome<T> admin::change_cluster(wire::command code, const std::string& payload,
                                 std::string_view topic, result<T> (*decode)(byte_view),
                                 effect does) {
  return ask({code, as_bytes(payload), wire::command::topic_response, does, topic}, decode);
}

outcome<wire::leadership_transfer>
admin::transfer_leadership(const wire::leadership_transfer& wanted) {
  return change_cluster(wire::command::transfer_leadership, wire::encode(wanted), wanted.topic,
                        wire::decode_leadership_transferred, effect::sets);
}

outcome<wire::drain_node_reply> admin::drain_node(const wire::drain_node_request& wanted) {
  return change_cluster(wire::command::drain_node, wire::encode(wanted), {},
                        wire::decode_drain_node_reply, effect::sets);
}

outcome<wire::named_node> admin::add_node(const wire::add_node_request& wanted) {
  return change_cluster(wire::command::add_node, wire::encode(wanted), {}, wire::decode_named_node,
                        effect::sets);
}

outcome<wire::named_node> admin::remove_node(const wire::named_node& wanted) {
  return change_cluster(wire::command::remove_node, wire::encode(wanted), {},
                        wire::decode_named_node);
}

outcome<wire::cluster_log> admin::move_replicas(const wire::move_replicas_request& wanted) {
  return change_cluster(wire::command::move_replicas, wire::encode(wanted), wanted.topic,
                        wire::decode_cluster_log, effect::sets);
}

// --- tokens and rules ----------------------------------------------------------------------------

outcome<wire::access_description> admin::describe_access() {
  return ask({wire::command::describe_access, {}, wire::command::topic_response},
             wire::decode_access_description);
}

outcome<std::vector<wire::acl>> admin::describe_acls(const wire::acl_filter& filter) {
  std::vector<wire::acl> acls;
  for (wire::acl_query query{filter};; query.after = acls.back()) {
    const auto payload = wire::encode(query);
    const auto page =
        ask({wire::command::describe_access, as_bytes(payload), wire::command::topic_response},
            wire::decode_access_description);
    if (!page)
      return tl::unexpected{page.error()};
    acls.insert(acls.end(), page->acls.begin(), page->acls.end());
    if (!page->more_acls || page->acls.empty())
      return acls;
  }
}

outcome<> admin::change_access(const wire::access_change& wanted) {
  const auto payload = wire::encode(wanted);
  auto reply = call({wire::command::change_access, as_bytes(payload), wire::command::topic_response,
                     effect::changes});
  if (!reply)
    return tl::unexpected{reply.error()};
  return {};
}

// --- tees ----------------------------------------------------------------------------------------

outcome<wire::tee_info> admin::create_tee(const wire::create_tee_request& wanted) {
  return change_cluster(wire::command::create_tee, wire::encode(wanted), wanted.topic,
                        wire::decode_tee);
}

outcome<wire::tee_list> admin::list_tees(const std::string& topic) {
  const auto payload = wire::encode(wire::list_tees_request{topic});
  return ask({wire::command::list_tees, as_bytes(payload), wire::command::topic_response,
              effect::none, topic},
             wire::decode_tee_list);
}

outcome<wire::tee_info> admin::change_tee(const wire::change_tee_request& wanted) {
  return change_cluster(wire::command::change_tee, wire::encode(wanted), wanted.topic,
                        wire::decode_tee);
}

outcome<> admin::delete_tee(const wire::named_tee& wanted) {
  const auto done = change_cluster(wire::command::delete_tee, wire::encode(wanted), wanted.topic,
                                   wire::decode_named_tee);
  return done ? outcome<>{} : tl::unexpected{done.error()};
}

outcome<> admin::report_tee(const wire::tee_report& report) {
  const auto payload = wire::encode(report);
  const auto reply =
      call({wire::command::report_tee, as_bytes(payload), wire::command::topic_response});
  return reply ? outcome<>{} : tl::unexpected{reply.error()};
}

// --- one request ---------------------------------------------------------------------------------

// Of several servers, one that is cut off from the others refuses every change, and a change is not
// repeated by itself. So the way to the leader is found by a question that needs no permission.
void admin::find_leader() {
  const auto payload = wire::encode(wire::list_tees_request{"0"});
  request what{wire::command::list_tees, as_bytes(payload), wire::command::topic_response};
  what.settles = false;
  static_cast<void>(call(what));
}

// One wrong address among the servers is no reason to miss a topic that the others have. Only as
// long as nothing was done: then it is known which cluster is meant.
outcome<reply_frame> admin::ask_other_clusters(const request& what, failure why) {
  const auto first = connector_.cluster();
  std::string others;
  const auto patience = deadline::earlier(until_, deadline::after(other_clusters_patience));
  for (std::size_t tried = 1; tried < options_.servers.size() && !patience.passed(); ++tried) {
    channel_.reset();
    connector_.skip();
    if (!ensure_connected(patience) || connector_.cluster().empty() ||
        connector_.cluster() == first)
      continue;
    others += (others.empty() ? "" : ", ") + node();
    bool sent = false;
    if (auto reply = try_once(what, patience, sent))
      return reply;
  }
  if (!others.empty())
    why = {other_cluster, false, why.node, why.topic,
           "topic not found here, nor on " + others +
               ", which belongs to another cluster: use addresses of one cluster"};
  return tl::unexpected{std::move(why)};
}

outcome<reply_frame> admin::call(const request& what) {
  const one_deadline bounded{*this};
  if (what.does != effect::none && options_.servers.size() > 1) {
    const auto whole = std::exchange(until_, until_.half());
    find_leader();
    until_ = whole;
  }
  const auto until = until_;
  backoff_.reset();
  std::optional<failure> refusal; // what a server said tells more than that time ran out
  unsigned closings = 0;          // in a row
  bool doubtful = false;          // a try may have been carried out
  const auto give_up = [&](failure why) {
    if (doubtful)
      why.sentence += "; it is unknown whether the request was executed";
    return with_topic(std::move(why), what.topic);
  };
  while (true) {
    bool sent = false;
    auto reply = try_once(what, until, sent);
    if (reply)
      return reply;
    auto problem = std::move(reply.error());
    if (problem.code == errc::topic_not_found && what.settles && what.does == effect::none &&
        options_.servers.size() > 1 && !connector_.cluster().empty() &&
        options_.cluster->name().empty())
      return ask_other_clusters(what, std::move(problem));
    const bool lost = static_cast<std::uint8_t>(problem.code) >= 0x80;
    doubtful = doubtful || (lost && sent && what.does != effect::none);
    if (!lost)
      refusal = problem;
    else if (refusal && until.passed())
      return give_up(std::move(*refusal));
    if (what.does == effect::sets && problem.code == errc::outcome_unknown)
      problem.retriable = true;
    if (lost && sent && what.does == effect::changes)
      problem.retriable = false;
    // Nobody there is told at once: all servers have just been tried. A refusal by who does not
    // lead has changed nothing, and a connection that ended before the request neither.
    const bool harmless = what.does != effect::changes || problem.code == errc::not_leader || !sent;
    const bool met = sent || problem.code == errc::closed;
    closings = problem.code == errc::closed ? closings + 1 : 0;
    const bool again = met && problem.retriable && harmless && closings < closings_max;
    const auto wait = std::max<std::chrono::nanoseconds>(backoff_.next(), asked_to_wait(problem));
    if (!again || until.left() <= wait)
      return give_up(std::move(problem));
    std::this_thread::sleep_for(wait);
  }
}

outcome<reply_frame> admin::try_once(const request& what, deadline until, bool& sent) {
  if (auto ready = ensure_connected(until); !ready)
    return tl::unexpected{ready.error()};
  sent = true;
  auto reply = channel_->call(wire::control_header(what.code), what.payload, until);
  if (!reply) {
    channel_.reset();
    if (reply.error().code == errc::timed_out)
      connector_.skip(); // it may stand still
    return reply;
  }
  if (reply->is(what.reply)) {
    if (what.code != wire::command::list_topics) // which each node does by itself
      connector_.answered({});
    if (what.settles)
      connector_.settle();
    return reply;
  }
  if (!reply->is(wire::command::error_response)) {
    auto surprise = refuse(errc::bad_frame, "the server's response does not belong to this request",
                           channel_->node());
    channel_.reset();
    return surprise;
  }
  auto refused = failure_of_reply(reply->payload, channel_->node(), what.topic);
  if (refused.code == errc::not_leader) {
    connector_.prefer(wire::parse_error(as_text(reply->payload)).leader);
    channel_.reset();
  } else if (refused.code == errc::forward_failed && options_.servers.size() > 1) {
    connector_.skip(); // the way to the leader may be cut from there alone
    channel_.reset();
  } else if (connector_.answered(refused.code)) {
    channel_.reset();
  }
  return tl::unexpected{std::move(refused)};
}

outcome<> admin::ensure_connected(deadline until) {
  if (channel_ && !channel_->stale())
    return {};
  channel_.reset();
  auto fresh = connector_.connect(until);
  if (!fresh)
    return tl::unexpected{fresh.error()};
  channel_ = std::move(*fresh);
  return {};
}

} // namespace lance::client
