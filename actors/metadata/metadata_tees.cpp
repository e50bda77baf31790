#include "actors/metadata/metadata_tees.hpp"

#include <random>

#include "actors/auth/gate.hpp"
#include "actors/metadata/metadata_cluster.hpp"
#include "actors/tees/tee_course.hpp"
#include "wire/tee_commands.hpp"

namespace lance::actors {

using wire::command;

namespace {

/// A report that is older says nothing about now.
constexpr std::uint64_t report_lasts_ns = 3 * tee_silence_ns;

std::uint64_t new_producer() {
  std::random_device source;
  return std::uint64_t{source()} << 32U | source() | 1U; // 0 is nobody
}

std::string tees_full_text() {
  return "the limit of " + std::to_string(cluster::tees_max) +
         " tees is reached, and each copied partition takes one: delete others (lnc tee list)";
}

std::string why_not(errc code) {
  switch (code) {
  case errc::topic_not_found:
    return "topic or partition not found";
  case errc::unknown_member:
    return "the topic has no such tee";
  case errc::throttled:
    return tees_full_text();
  case errc::invalid_request:
    return "this would create a loop: other tees copy the target back to this topic";
  default:
    return "the tee could not be changed";
  }
}

} // namespace

bool metadata_actor::tee_part::handle(const control_request& request) {
  const auto& to = request.from;
  const byte_view payload{request.payload};
  const auto with = [&](const auto& asked, auto&& deed) {
    if (asked)
      deed(*asked);
    else
      actor_.refuse(to, asked.error().code, "invalid request: see Tee in wire/protocol.md");
    return true;
  };
  switch (request.code) {
  case command::create_tee:
    return with(wire::decode_create_tee(payload),
                [&](const auto& asked) { create(request, asked); });
  case command::list_tees:
    return with(wire::decode_list_tees(payload), [&](const auto& asked) { list(request, asked); });
  case command::change_tee:
    return with(wire::decode_change_tee(payload),
                [&](const auto& asked) { change(request, asked); });
  case command::delete_tee:
    return with(wire::decode_delete_tee(payload), [&](const auto& asked) { remove(to, asked); });
  case command::report_tee:
    return with(wire::decode_report_tee(payload), [&](const auto& report) { take(to, report); });
  default:
    return false;
  }
}

// --- what operators ask ------------------------------------------------------------------------

void metadata_actor::tee_part::create(const control_request& request,
                                      wire::create_tee_request asked) {
  const auto& to = request.from;
  if (!actor_.routes_.tees)
    return actor_.refuse(to, errc::unsupported,
                         "tees are disabled on this node: set tee.enabled = true");
  const auto& rules = actor_.options_.tees;
  const auto target = wire::parse_tee_target(asked.to);
  if (const auto refusal =
          target ? cluster::check_name_format(actor_.topic_facts(), target->topic) : std::nullopt)
    return actor_.refuse(to, refusal->code, refusal->why);
  const bool leaves = target && target->kind != wire::tee_kind::topic;
  const bool ruled = leaves && (rules.reach.listed() || !rules.clients_are_here);
  // Where the formats are those of an older program its tees go on as they did, and so do new ones,
  // unless the operator says otherwise.
  const bool judged = ruled && actor_.directory_.formats().level() >= 2;
  if ((judged || (ruled && rules.reach.listed())) && !rules.reach.may_allow(target->host))
    return actor_.refuse(to, errc::not_authorized,
                         "tees may not send to " + target->host +
                             ": add it to tee.targets on each node");
  if (leaves && request.who != nullptr && lends_token(*request.who, *target))
    return actor_.refuse(to, errc::not_authorized,
                         "tee.token_file has a token for this target: only users with the "
                         "right admin on all topics may use it (lnc acl)");
  write(
      to,
      [this, judged, asked = std::move(asked)] {
        auto planned = actor_.contents_.tees.plan_create(
            asked, actor_.contents_.topics, actor_.clock_.wall_ns() / s_in_ns, new_producer());
        if (auto* kept = planned ? std::get_if<cluster::tee_kept>(&*planned) : nullptr)
          kept->row.judged = judged;
        return planned;
      },
      {}, [this, who = request.who](const cluster::tee& made) { grow_targets(who, made.topic); });
}

// The operator's token for another service is not everybody's who administers a topic.
bool metadata_actor::tee_part::lends_token(const caller& who,
                                           const wire::tee_target& target) const {
  const auto book = actor_.options_.access->current();
  if (!book->rules || authorizer{*book, who}.has(cluster::rights::alter_cluster))
    return false;
  // One that cannot be read now goes out later.
  const auto token = tee_token(actor_.options_.tees.token_file, {target.host, target.port});
  return !token || !token->empty();
}

// The gate knows the source only. As when a tee is created, a target topic takes the right to
// write.
bool metadata_actor::tee_part::may_send_again(const caller& who, std::uint32_t id) const {
  const auto book = actor_.options_.access->current();
  const auto* row = actor_.contents_.tees.find(id);
  if (!book->enabled || !book->rules || row == nullptr)
    return true;
  const auto target = wire::parse_tee_target(row->to);
  return !target || target->kind != wire::tee_kind::topic ||
         authorizer{*book, who}.has(cluster::rights::write_topic, target->topic);
}

void metadata_actor::tee_part::change(const control_request& request,
                                      wire::change_tee_request asked) {
  if (asked.offset && request.who != nullptr && !may_send_again(*request.who, asked.id))
    return actor_.refuse(request.from, errc::not_authorized,
                         "permission denied: sending again takes the right produce on the target");
  write(request.from,
        [this, asked = std::move(asked)] {
          return actor_.contents_.tees.plan_change(asked, actor_.contents_.topics, new_producer());
        },
        {});
}

void metadata_actor::tee_part::remove(const reply_address& to, wire::named_tee asked) {
  auto answer = wire::encode(asked);
  write(
      to,
      [this, asked = std::move(asked)] {
        return actor_.contents_.tees.plan_delete(asked, actor_.contents_.topics);
      },
      std::move(answer));
}

// Whoever copies a topic within the cluster needs as many partitions there. An administrator of
// both topics need not do it by hand; without that right the tee says what is missing.
void metadata_actor::tee_part::grow_targets(const std::shared_ptr<const caller>& who,
                                            topic_id source) {
  std::map<std::string, std::uint32_t> needed; // partitions, by target
  for (const auto& [id, row] : actor_.contents_.tees.rows())
    if (const auto target = wire::parse_tee_target(row.to);
        row.topic == source && target && target->kind == wire::tee_kind::topic)
      needed[target->topic] = std::max(needed[target->topic], row.partition + 1);
  for (const auto& [name, partitions] : needed) {
    const auto* target = actor_.contents_.topics.find(name);
    if (target == nullptr || target->policy.partitions >= partitions || !may_administer(who, name))
      continue;
    control_request unanswered;
    unanswered.from.network = reply_address::nobody;
    actor_.set_policy(unanswered, target->id, {.policy = {.partitions = partitions}},
                      [this, who](const cluster::topic& grown) { grow_targets(who, grown.id); });
  }
}

bool metadata_actor::tee_part::may_administer(const std::shared_ptr<const caller>& who,
                                              std::string_view topic) const {
  if (actor_.options_.access == nullptr)
    return true;
  const auto book = actor_.options_.access->current();
  return !book->enabled || !book->rules ||
         (who != nullptr && authorizer{*book, *who}.has(cluster::rights::alter_topic, topic));
}

bool metadata_actor::tee_part::grow(const cluster::topic& now, std::uint32_t partitions) {
  const auto wanted = actor_.contents_.tees.plan_growth(now, partitions, new_producer);
  if (!wanted)
    return false;
  for (const auto& entry : *wanted)
    actor_.journal_.append(cluster::encode(entry), [](const auto&) {});
  return true;
}

// One change after the other, so that each is planned on what the one before left.
void metadata_actor::tee_part::write(const reply_address& to, row_change plan,
                                     std::string answer_of_deletion,
                                     std::function<void(const cluster::tee&)> kept_row) {
  actor_.in_turn(to, [this, to, plan = std::move(plan), gone = std::move(answer_of_deletion),
                      then = std::move(kept_row)] {
    const auto planned = plan();
    if (!planned) {
      const auto why = planned.error().code;
      return actor_.refuse(to, why == errc::throttled ? errc::invalid_request : why, why_not(why));
    }
    const auto* kept = std::get_if<cluster::tee_kept>(&*planned);
    actor_.turns_.write(
        actor_.journal_, cluster::encode(*planned),
        [this, to, gone, then, id = kept != nullptr ? kept->row.id : 0](const auto& what) {
          const auto* row = actor_.contents_.tees.find(id);
          if (!what.made)
            actor_.refuse(to, what.refusal, "the change could not be saved");
          else if (what.refusal != errc{} || (gone.empty() && row == nullptr))
            actor_.refuse(to, errc::unknown_member,
                          "conflict: the tee was changed by another request; try again");
          else
            actor_.reply_json(to, gone.empty() ? wire::encode(info_of(*row)) : gone);
          if (then && what.made && row != nullptr)
            then(*row);
        });
  });
}

void metadata_actor::tee_part::list(const control_request& request,
                                    const wire::list_tees_request& asked) {
  const visible_names visible{actor_.options_.access, request.who.get()};
  wire::tee_list answer;
  answer.cluster = actor_.cluster_uuid();
  answer.limit = static_cast<std::uint32_t>(cluster::tees_max);
  for (const auto& [id, row] : actor_.contents_.tees.rows()) {
    auto info = info_of(row);
    if ((asked.topic.empty() || info.topic == asked.topic) && visible.has(info.topic))
      answer.tees.push_back(std::move(info));
  }
  actor_.reply_json(request.from, wire::encode(answer));
}

wire::tee_info metadata_actor::tee_part::info_of(const cluster::tee& row) const {
  const auto* topic = actor_.contents_.topics.find(row.topic);
  wire::tee_info info;
  info.id = row.id;
  info.topic = topic != nullptr ? topic->name : std::string{};
  info.partition = row.partition;
  info.to = row.to;
  info.key_prefix = row.key_prefix;
  info.sample = row.sample;
  info.created_at = row.created_at;
  info.offset = row.cursor.offset;
  const auto heard = reports_.find(row.id);
  if (heard != reports_.end() && heard->second.what.producer == row.producer &&
      actor_.clock_.steady_ns() - heard->second.heard_ns < report_lasts_ns) {
    const auto& report = heard->second.what;
    info.state = report.state;
    info.problem = report.problem;
    info.node = report.node;
    info.lag_bytes = report.lag_bytes;
    info.passed_over = report.passed_over;
    if (report.state == wire::tee_state::retrying && !row.paused)
      info.retrying_secs = (actor_.clock_.steady_ns() - heard->second.state_since_ns) / s_in_ns;
  }
  if (row.paused) {
    info.state = wire::tee_state::paused;
    info.problem.clear();
    info.node.reset();
  }
  return info;
}

// --- what nodes report -------------------------------------------------------------------------

// The journal gets a cursor that has moved, and nothing else of it.
void metadata_actor::tee_part::take(const reply_address& to, const wire::tee_report& report) {
  const cluster::tee_moved moved{
      report.id, report.producer, {report.epoch, report.offset, report.sequence}};
  const auto* row = actor_.contents_.tees.find(report.id);
  if (row == nullptr || row->producer != report.producer)
    return actor_.refuse(to, errc::fenced, "the tee was replaced by another one");
  std::erase_if(reports_, [&](const auto& each) {
    return actor_.contents_.tees.find(each.first) == nullptr;
  });
  const auto now_ns = actor_.clock_.steady_ns();
  auto& heard = reports_[report.id];
  const bool same = heard.what.state == report.state && now_ns - heard.heard_ns < report_lasts_ns;
  heard = {report, now_ns, same ? heard.state_since_ns : now_ns};
  if (moved.cursor <= row->cursor) // or from a node that had not read all of the journal
    return actor_.reply_json(to, "{}");
  actor_.journal_.append(cluster::encode(moved), [this, to](const auto& what) {
    if (!what.made)
      actor_.refuse(to, what.refusal, "the position of the tee could not be saved");
    else
      actor_.reply_json(to, "{}");
  });
}

// --- what runs here ----------------------------------------------------------------------------

void metadata_actor::tee_part::look() {
  if (!actor_.routes_.tees)
    return;
  tees_to_run here;
  std::vector<cluster::tee> rows;
  for (const auto& [id, row] : actor_.contents_.tees.rows()) {
    const auto* topic = actor_.contents_.topics.find(row.topic);
    const auto log = row.paused || topic == nullptr
                         ? std::nullopt
                         : actor_.cluster_->led_log(row.topic, row.partition);
    if (!log)
      continue;
    here.list.push_back({row, topic->name, *log, actor_.options_.node});
    rows.push_back(row);
    rows.back().cursor = {};
  }
  if (rows == told_)
    return;
  told_ = std::move(rows);
  actor_.send(actor_.routes_.tees, std::move(here));
}

} // namespace lance::actors
