#include "actors/metadata/metadata_mirrors.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "actors/auth/gate.hpp"
#include "actors/messages/group_logs.hpp"
#include "actors/messages/node_call_messages.hpp"
#include "actors/metadata/metadata_cluster.hpp"
#include "actors/metadata/metadata_tees.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "cluster/mirror/mirrors_shapes.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "runtime/released_formats.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t mirror_page_topics_max = 500;
/// A page ends when its rows have this size in bytes. Their JSON is about four times as long.
constexpr std::size_t mirror_page_bytes = 256 * KiB;
constexpr std::size_t held_creations_max = 1'000;
/// The source's answer that it lacks a name is trusted for this time.
constexpr std::uint64_t absent_name_lasts_ns = 2 * s_in_ns;

// Returns a function that logs what the entry is about to change.
std::function<void()> mirror_event_of(const cluster::mirror::mirrors& table,
                                      const cluster::mirror::mirror_entry& entry) {
  using runtime::log_level;
  if (const auto* kept = std::get_if<cluster::mirror::mirror_link_kept>(&entry);
      kept != nullptr && table.find_link(kept->row.name) == nullptr)
    return [link = kept->row.name, from = kept->row.from.front()] {
      runtime::log(log_level::info, "mirror_created", {{"link", link}, {"from", from}});
    };
  if (const auto* gone = std::get_if<cluster::mirror::mirror_link_removed>(&entry))
    return [link = gone->name] {
      runtime::log(log_level::info, "mirror_deleted", {{"link", link}});
    };
  const auto* kept = std::get_if<cluster::mirror::mirror_topic_kept>(&entry);
  const auto* before = kept == nullptr ? nullptr : table.find_topic(kept->row.name);
  if (kept == nullptr ||
      (before != nullptr && before->state == kept->row.state && before->step == kept->row.step))
    return [] {};
  const auto& row = kept->row;
  return [link = row.link, topic = row.name, state = row.state, step = row.step,
          cause = row.error.cause] {
    runtime::log(log_level::info, "mirror_state_changed",
                 {{"link", link},
                  {"topic", topic},
                  {"state", wire::to_text(state)},
                  {"step", wire::to_text(step)},
                  {"cause", wire::to_text(cause)}});
  };
}

// Removes the names of topics, groups and users that the caller may not describe. What is wrong
// with them stays visible, so that `status --check` fails for this caller too.
void hide_names(wire::mirror_link_status& status, const visible_names& visible) {
  const auto hides_topic = [&](std::string_view name) { return !visible.has(name); };
  const auto hides_group = [&](std::string_view name) { return !visible.has_group(name); };
  const auto hide_patterns = [](std::vector<std::string>& patterns, const auto& hides) {
    for (auto& each : patterns)
      if (each != "*" && hides(std::string_view{each}.substr(each.starts_with('!') ? 1 : 0)))
        each = "(hidden)";
  };
  hide_patterns(status.link.topics, hides_topic);
  hide_patterns(status.link.groups, hides_group);
  auto& facts = status.facts;
  std::erase_if(status.refused_names, hides_topic);
  std::erase_if(facts.groups_waiting, hides_group);
  std::erase_if(facts.groups_split, hides_group);
  bool hides_failure = false;
  std::erase_if(facts.notes, [&](const wire::mirror_note& each) {
    const auto name = each.subject.substr(each.subject.find(' ') + 1);
    const bool is_shown = (each.subject.starts_with("topic ") && !hides_topic(name)) ||
                          (each.subject.starts_with("group ") && !hides_group(name));
    hides_failure = hides_failure || (!is_shown && (each.blocks || each.error.is_set()));
    return !is_shown;
  });
  std::erase_if(status.groups, [&](const wire::mirror_group_status& each) {
    hides_failure = hides_failure || (each.blocks && hides_group(each.name));
    return hides_group(each.name);
  });
  for (auto& each : status.groups)
    if (!each.detail.empty() && !visible.has_all_topics())
      each.detail = "the reason needs the right to describe all topics";
  if (hides_failure)
    facts.notes.push_back(
        {"link", {.detail = "something that you may not describe is not copied"}, true});
}

} // namespace

bool metadata_actor::mirror_part::handle(const control_request& request) {
  const auto& to = request.from;
  const byte_view payload{request.payload};
  // A cluster below the level has no mirrors, which is the answer for tools that only look.
  const auto with = [&](const auto& asked, auto&& then) {
    if (!asked)
      actor_.refuse(to, asked.error().code, "invalid request: see Mirrors in wire/protocol.md");
    else if (request.code != wire::command::describe_mirrors &&
             actor_.directory_.formats().level() < runtime::mirrors_level)
      actor_.refuse(to, errc::unsupported,
                    "nodes of the previous version cannot run mirrors: finish the upgrade first "
                    "(lnc cluster upgrade --finish)");
    else
      then(*asked);
    return true;
  };
  switch (request.code) {
  case wire::command::change_mirror:
    return with(wire::decode_change_mirror(payload),
                [&](const auto& asked) { change(request, asked); });
  case wire::command::describe_mirrors:
    return with(wire::decode_describe_mirrors(payload),
                [&](const auto& asked) { describe(request, asked); });
  case wire::command::ask_mirror:
    return with(wire::decode_ask_mirror(payload), [&](const auto& asked) { ask(request, asked); });
  case wire::command::report_mirror:
    return with(wire::decode_mirror_call<wire::mirror_report>(payload), [&](const auto& report) {
      reports_.take(report, actor_.contents_.mirrors, actor_.contents_.topics,
                    actor_.clock_.steady_ns());
      actor_.reply(to, wire::command::topic_response, {});
    });
  case wire::command::update_mirror:
    return with(wire::decode_mirror_call<wire::mirror_update>(payload), [&](const auto& asked) {
      actor_.in_turn(to, [this, update = std::make_shared<running_update>(
                                    running_update{to, asked})] { begin_update(update); });
    });
  default:
    return false;
  }
}

void metadata_actor::mirror_part::write(const reply_address& to,
                                        const std::vector<cluster::mirror::mirror_entry>& entries,
                                        std::function<void()> then) {
  if (entries.empty())
    return then();
  struct gathered {
    std::size_t left;
    std::function<void()> then;
    journal_writer::outcome worst{.made = true};
  };
  const auto all = std::make_shared<gathered>(gathered{entries.size(), std::move(then)});
  for (const auto& entry : entries)
    actor_.turns_.write(
        actor_.journal_, encode(entry),
        [this, to, all, tell = mirror_event_of(actor_.contents_.mirrors, entry)](const auto& what) {
          if (what.made && what.refusal == errc{})
            tell();
          else if (all->worst.made)
            all->worst = what;
          if (--all->left > 0)
            return;
          publish();
          if (!all->worst.made)
            actor_.refuse(to, all->worst.refusal, "the change could not be saved");
          else if (all->worst.refusal == errc::throttled)
            actor_.refuse(to, errc::too_large,
                          "a link keeps at most 1,000,000 ACLs and users, and as many offsets");
          else if (all->worst.refusal != errc{})
            actor_.refuse(to, errc::fenced,
                          "conflict: the mirror was changed by another request; try again");
          else
            all->then();
        });
}

// -- operators -------------------------------------------------------------------------------

void metadata_actor::mirror_part::change(const control_request& request,
                                         wire::change_mirror_request asked) {
  actor_.in_turn(request.from, [this, to = request.from, asked = std::move(asked)] {
    const auto& tables = actor_.contents_;
    const auto planned = tables.mirrors.plan_change(
        asked, tables.topics, static_cast<std::int64_t>(actor_.clock_.wall_ns() / ms_in_ns),
        actor_.directory_.formats().level());
    if (!planned)
      return actor_.refuse(to, planned.error().code, planned.error().sentence);
    if (asked.verb == wire::mirror_verb::create || asked.verb == wire::mirror_verb::set)
      if (const auto why = why_access_is_not_copied(asked.link); !why.empty())
        return actor_.refuse(to, errc::invalid_request, why);
    write(to, planned->entries,
          [this, to, answer = wire::encode(planned->answer)] { actor_.reply_json(to, answer); });
  });
}

// Without rules every known client may do everything. The first copied ACL would end that, and
// would lock the administrator out. With rules, the gate has found the caller's own one.
std::string
metadata_actor::mirror_part::why_access_is_not_copied(const wire::mirror_link& link) const {
  const auto* known = actor_.contents_.mirrors.find_link(link.name);
  const bool acls = link.acls && (known == nullptr || !known->acls);
  const bool users = link.users && (known == nullptr || !known->users);
  const auto book = actor_.options_.access == nullptr ? nullptr : actor_.options_.access->current();
  if ((acls || users) && (book == nullptr || !book->enabled))
    return std::string{acls ? "--acls" : "--users"} +
           " needs authentication: set auth.enabled = true on each node";
  if ((acls || users) && book->allows_everything())
    return acls ? "--acls has no effect with auth.authorizer = \"none\": set another one first"
                : "";
  if (acls && !book->rules)
    return "--acls would lock you out, because this cluster has no rules yet: give yourself the "
           "right admin on all topics first (lnc acl)";
  if (users && !book->rules)
    return "--users would make each copied user an administrator, because this cluster has no "
           "rules yet: give yourself the right admin on all topics first (lnc acl)";
  return {};
}

bool metadata_actor::mirror_part::caller_has(const control_request& request,
                                             const cluster::needed_right& right,
                                             std::string_view name) const {
  if (actor_.options_.access == nullptr || request.who == nullptr)
    return true;
  const auto book = actor_.options_.access->current();
  return !book->enabled || authorizer{*book, *request.who}.has(right, name);
}

void metadata_actor::mirror_part::describe(const control_request& request,
                                           const wire::describe_mirrors_request& asked) {
  const auto& table = actor_.contents_.mirrors;
  const auto visible = visible_names::in_cluster_lists(actor_.options_.access, request.who.get());
  const bool sees_links = caller_has(request, cluster::rights::describe_cluster);
  if (!asked.link.empty() && sees_links && table.find_link(asked.link) == nullptr) {
    const auto refusal = cluster::mirror::unknown_link(asked.link);
    return actor_.refuse(request.from, refusal.code, refusal.sentence);
  }
  const auto is_asked = [&](const std::string& link) {
    return asked.link.empty() || asked.link == link;
  };
  wire::mirror_list list;
  list.now_ms = static_cast<std::int64_t>(actor_.clock_.wall_ns() / ms_in_ns);
  for (const auto& [name, link] : table.links())
    if (sees_links && is_asked(name))
      list.links.push_back(reports_.status_of(*link, asked.groups && asked.after.empty()));
  const bool sees_names = caller_has(request, cluster::rights::describe_access);
  if (!sees_names)
    for (auto& each : list.links)
      hide_names(each, visible);
  // Below this level the nodes do not report what they forward, and it would seem written directly.
  const bool knows_writes = actor_.directory_.formats().level() >= runtime::migration_level;
  std::size_t bytes = 0;
  for (auto at = table.topics().upper_bound(asked.after); at != table.topics().end(); ++at) {
    const auto& row = *at->second;
    if (!is_asked(row.link) || !visible.has(row.name) ||
        (!asked.topics.empty() && !wire::matches_patterns(asked.topics, row.name)))
      continue;
    list.more = list.topics.size() == mirror_page_topics_max || bytes >= mirror_page_bytes;
    if (list.more)
      break;
    auto status = reports_.status_of(row, actor_.contents_.topics, asked.partitions,
                                     actor_.clock_.steady_ns(), knows_writes ? list.now_ms : 0);
    if (!visible.has_settings(row.name))
      status.row.left_out.clear();
    if (!sees_names) {
      status.row.order.abort_transactions.clear();
      for (auto* each : {&status.row.error, &status.error})
        if (each->cause == wire::mirror_cause::open_transactions)
          each->detail.clear();
    }
    if (!sees_links) { // The sentences name the source's brokers.
      status.row.error.detail.clear();
      status.error.detail.clear();
      for (auto& each : status.partitions)
        each.error.detail.clear();
    }
    bytes += wire::size_in_bytes(status.row) + wire::size_in_bytes(status.partitions);
    list.topics.push_back(std::move(status));
  }
  actor_.reply_json(request.from, wire::encode(list));
}

void metadata_actor::mirror_part::ask(const control_request& request,
                                      const wire::ask_mirror_request& asked) {
  const auto& to = request.from;
  const bool is_open = asked.question == wire::mirror_question::has_topic &&
                       caller_has(request, cluster::rights::describe_topic, asked.topic);
  if (!is_open && !caller_has(request, cluster::rights::alter_cluster))
    return actor_.refuse(to, errc::not_authorized,
                         "permission denied: asking the source of a mirror takes the right admin "
                         "on all topics");
  if (asked.question == wire::mirror_question::rollback &&
      actor_.directory_.formats().level() < runtime::migration_level)
    return actor_.refuse(to, errc::unsupported,
                         "a rollback needs a finished upgrade: lnc cluster upgrade --finish");
  if (asked.question == wire::mirror_question::survey) {
    auto why = cluster::mirror::flaw_of_link(asked.link);
    if (why.empty())
      why = cluster::mirror::flaw_beside_links(actor_.contents_.mirrors, asked.link);
    if (why.empty())
      why = why_access_is_not_copied(asked.link);
    if (!why.empty())
      return actor_.refuse(to, errc::invalid_request, why);
    publish();
    return actor_.send(actor_.routes_.mirrors, control_request{request});
  }
  // The caller names only the link, so that it cannot send the credentials to another address.
  const auto* link = actor_.contents_.mirrors.find_link(asked.link.name);
  if (link == nullptr) {
    const auto refusal = cluster::mirror::unknown_link(asked.link.name);
    return actor_.refuse(to, refusal.code, refusal.sentence);
  }
  auto complete = asked;
  complete.link = *link;
  const auto text = wire::encode(complete);
  const auto bytes = as_bytes(text);
  auto passed = request;
  passed.payload.assign(bytes.begin(), bytes.end());
  publish();
  actor_.send(actor_.routes_.mirrors, std::move(passed));
}

// -- names that a link claims ----------------------------------------------------------------

bool metadata_actor::mirror_part::holds_creation(const reply_address& to,
                                                 const wire::topic_change_request& asked,
                                                 wire::topic_form form) {
  if (!wire::valid_topic_name(asked.name) || actor_.contents_.topics.find(asked.name) != nullptr)
    return false;
  const auto claim = cluster::mirror::claim_on(actor_.contents_.mirrors, asked.name);
  if (claim.what == cluster::mirror::mirror_creation::free)
    return false;
  held_creation held{to, asked, form, claim.link};
  if (claim.what == cluster::mirror::mirror_creation::wait) {
    refuse_creation(held, "it is about to be copied");
    return true;
  }
  if (absent_ns_.erase(asked.name) > 0)
    return false;
  if (held_.size() >= held_creations_max) {
    refuse_creation(held, "too many questions to the source are pending");
    return true;
  }
  held_.emplace(++last_cookie_, std::move(held));
  const auto question = wire::encode(wire::ask_mirror_request{
      .question = wire::mirror_question::has_topic, .link = {claim.link}, .topic = asked.name});
  std::vector<node_call> calls;
  calls.push_back(command_call(last_cookie_, wire::command::ask_mirror, as_bytes(question)));
  actor_.send(actor_.routes_.networks.back(), // The forwarder is the last network.
              node_calls{caf::actor_cast<caf::actor>(&actor_), std::move(calls)});
  return true;
}

void metadata_actor::mirror_part::answered(const node_answer& answer) {
  const auto found = held_.extract(answer.cookie);
  if (found.empty())
    return;
  const auto& held = found.mapped();
  const auto survey = answer.payload ? wire::decode_mirror_survey(*answer.payload)
                                     : result<wire::mirror_survey>{fail(errc::forward_failed)};
  if (!survey)
    return refuse_creation(held, "the source does not say whether it has this topic");
  if (!survey->topics.empty())
    return refuse_creation(held, "the source has this topic");
  absent_ns_[held.asked.name] = actor_.clock_.steady_ns();
  actor_.create(held.to, held.asked, held.form);
}

// Clients of both protocols retry this code, and then hear that the topic exists.
void metadata_actor::mirror_part::refuse_creation(const held_creation& held,
                                                  const std::string& why) {
  news_.board().note_refused_name(held.link, held.asked.name);
  actor_.refuse(held.to, errc::forward_failed,
                "topic " + held.asked.name + " matches the patterns of the mirror " + held.link +
                    ", and " + why + "; try again, or see lnc mirror status " + held.link);
}

// -- updates of tasks ----------------------------------------------------------------------

void metadata_actor::mirror_part::begin_update(const update_ref& update) {
  const auto& tables = actor_.contents_;
  const auto planned = tables.mirrors.plan_update(
      update->asked, tables.topics, update->answer.refused, actor_.directory_.formats().level());
  if (!planned)
    return actor_.refuse(update->to, planned.error().code, planned.error().sentence);
  update->confirmed = !planned->empty();
  write(update->to, *planned, [this, update] {
    actor_.in_turn(update->to, [this, update] { change_next_topic(update); });
  });
}

// Each topic takes a turn of its own, because a new one needs the id behind the previous one.
void metadata_actor::mirror_part::change_next_topic(const update_ref& update) {
  const auto& asked = update->asked;
  const auto& tables = actor_.contents_;
  while (update->topics_done < asked.replaced.size() + asked.shapes.size()) {
    const auto at = update->topics_done++;
    const auto* shape =
        at < asked.replaced.size() ? nullptr : &asked.shapes[at - asked.replaced.size()];
    const auto& name = shape == nullptr ? asked.replaced[at] : shape->name;
    const auto refuse = [&](wire::mirror_error why) {
      update->answer.refused.push_back({.subject = name, .error = std::move(why)});
    };
    const auto planned =
        shape == nullptr
            ? cluster::mirror::plan_replacement(tables.mirrors, tables.topics, asked.link, name)
            : cluster::mirror::plan_shape(tables.mirrors, actor_.topic_facts(), asked.link, *shape,
                                          actor_.clock_.wall_ns() / s_in_ns);
    const auto* current = tables.topics.find(name);
    if (!planned)
      refuse(planned.error());
    else if (!*planned)
      continue;
    else if (current == nullptr && actor_.disk_full_)
      refuse({wire::mirror_cause::disk_full, "the disk is too full for another topic"});
    else if (shape != nullptr && current != nullptr &&
             !actor_.tees_->grow(*current, shape->partitions))
      refuse({wire::mirror_cause::local_failure,
              "the topic has tees, and the maximum number of tees would be exceeded"});
    else
      return actor_.change(update->to, **planned, {}, [this, update](const applied_entry&) {
        update->confirmed = true;
        actor_.in_turn(update->to, [this, update] { change_next_topic(update); });
      });
  }
  // An entry without marks changes nothing, but only a node that still leads can commit it.
  std::vector<cluster::mirror::mirror_entry> round;
  if (!update->confirmed && !actor_.options_.member.alone)
    round.emplace_back(cluster::mirror::mirror_marks_changed{.link = asked.link});
  write(update->to, round, [this, update] { end_update(update); });
}

void metadata_actor::mirror_part::end_update(const update_ref& update) {
  if (!update->asked.shapes.empty())
    news_.catch_up();
  publish();
  note_running_nodes();
  for (const auto& topic : update->asked.asked)
    update->answer.standings.push_back(standing_of(update->asked.link, topic));
  actor_.reply(update->to, wire::command::topic_response, wire::encode_mirror_call(update->answer));
}

wire::mirror_standing metadata_actor::mirror_part::standing_of(const std::string& link,
                                                               const std::string& topic) const {
  const auto& tables = actor_.contents_;
  const auto* row = tables.mirrors.find_topic(topic);
  if (row == nullptr || row->link != link)
    return {.name = topic};
  std::vector<node_id> nodes{actor_.options_.node};
  for (const auto& [id, node] : tables.places.nodes())
    if (!actor_.options_.member.alone)
      nodes.push_back(id);
  std::set<node_id> holders;
  const auto* known = tables.topics.find(topic);
  if (known != nullptr)
    for (const auto& each : actor_.logs_of(*known))
      if (const auto* placed = tables.places.find(each.log))
        for (const auto node : nodes)
          if (placed->open_on(node))
            holders.insert(node);
  const std::vector<node_id> with_replica(holders.begin(), holders.end());
  auto standing = reports_.standing_of(*row, nodes, with_replica, actor_.clock_.steady_ns());
  standing.is_fetched = standing.is_fetched && known != nullptr;
  return standing;
}

void metadata_actor::mirror_part::note_running_nodes() {
  const auto now_ns = actor_.clock_.steady_ns();
  reports_.node_is_up(actor_.options_.node, now_ns);
  for (const auto& [id, node] : actor_.contents_.places.nodes())
    if (actor_.cluster_->is_up(id))
      reports_.node_is_up(id, now_ns);
}

// -- the other actors ------------------------------------------------------------------------

void metadata_actor::mirror_part::completed() {
  news_.tables_replaced();
  publish();
}

void metadata_actor::mirror_part::applied(const applied_entry& what) {
  if (news_.applied(what))
    publish();
}

void metadata_actor::mirror_part::publish() {
  if (!actor_.journal_.progress().complete())
    return;
  const auto& routes = actor_.routes_;
  mirror_duties duties{.leads_meta = actor_.cluster_->leads(),
                       .tables_current = actor_.cluster_->tables() == tables_status::current,
                       .disk_is_short = is_disk_short_};
  news_.set_formats(actor_.directory_.formats().level());
  if (auto seen = news_.next_view(duties.tables_current)) {
    const auto message = caf::make_message(std::move(*seen));
    for (const auto& each : routes.ingestion)
      actor_.send(each, message);
    for (const auto& each : routes.networks)
      actor_.send(each, message);
    actor_.send(routes.groups, message);
    actor_.send(routes.mirrors, message);
  }
  const auto* view = news_.view();
  if (view == nullptr) // The node never had a mirror.
    return;
  if (std::exchange(led_of_, view->tables()) != view->tables()) {
    led_.clear();
    for (const auto& [name, topic] : view->tables()->topics)
      for (const auto log : topic.logs)
        if (actor_.leads(log))
          led_.push_back(log);
    std::ranges::sort(led_);
  }
  duties.led = led_;
  for (std::uint32_t number = 0, count = actor_.group_logs(); number < count; ++number)
    duties.group_logs.push_back(group_log_at(number));
  if (auto news = news_.unless_told(std::move(duties)))
    actor_.send(routes.mirrors, std::move(*news));
}

void metadata_actor::mirror_part::led(log_id log) {
  if (news_.view() == nullptr || news_.view()->find(log).row == nullptr)
    return;
  const auto at = std::ranges::lower_bound(led_, log);
  const bool was_led = at != led_.end() && *at == log;
  if (was_led == actor_.leads(log))
    return;
  if (was_led)
    led_.erase(at);
  else
    led_.insert(at, log);
  publish();
}

void metadata_actor::mirror_part::disk_changed(bool is_short) {
  is_disk_short_ = is_short;
  publish();
}

void metadata_actor::mirror_part::leadership_changed() {
  reports_ = cluster::mirror::mirror_reports{actor_.clock_.steady_ns()};
}

void metadata_actor::mirror_part::tick() {
  const auto now_ns = actor_.clock_.steady_ns();
  note_running_nodes();
  reports_.prune(actor_.contents_.mirrors, actor_.contents_.topics, now_ns);
  std::erase_if(absent_ns_,
                [&](const auto& each) { return now_ns > each.second + absent_name_lasts_ns; });
  news_.catch_up();
  led_of_ = nullptr; // A replica that has moved away ends its leadership without a message.
  publish();
}

} // namespace lance::actors
