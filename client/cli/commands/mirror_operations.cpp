// The operations of `lnc mirror` change the state of topics: forward, cutover, failover, return and
// recopy. The cluster carries them out, and `lnc` only waits for their end.
#include <algorithm>
#include <iterator>

#include "client/cli/commands/mirror.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/mirror_text.hpp"
#include "client/cli/servers/mirror_wait.hpp"
#include "runtime/shell_word.hpp"
#include "runtime/uuid.hpp"
#include "wire/kept_groups.hpp"

namespace lance::client::cli {

namespace {

using wire::mirror_verb;

/// The losses of further topics are only counted, so that the question stays on the screen.
constexpr std::size_t mirror_losses_shown_max = 20;

exit_code end_mirror_dry_run(const context& shared, const wire::mirror_survey& survey) {
  const bool blocked = std::ranges::any_of(survey.notes, &wire::mirror_note::blocks);
  shared.notice(blocked ? "the command would fail; nothing was changed" : "nothing was changed");
  return blocked ? exit_code::failed : exit_code::done;
}

class mirror_operation {
 public:
  mirror_operation(context& shared, mirror_verb verb, const mirror_options& options)
      : shared_(shared), verb_(verb), options_(options), server_(shared.connection()) {}

  exit_code run() {
    const auto selected = find_link(server_, {.link = options_.link, .topics = options_.topics});
    if (!selected)
      return shared_.give_up(selected.error());
    if (verb_ == mirror_verb::give_back) {
      const auto plan = plan_return(*selected);
      if (!plan)
        return shared_.give_up(plan.error());
      if (options_.dry_run)
        return show_plan(*plan);
      if (!accepts(*plan))
        return exit_code::failed;
    }
    if (verb_ == mirror_verb::cutover || verb_ == mirror_verb::failover)
      name_differences(*selected);
    if ((verb_ == mirror_verb::forward && !can_forward()) || !confirm(*selected))
      return exit_code::failed;
    const auto changed = change_mirror(server_, {.verb = verb_,
                                                 .link = {.name = options_.link},
                                                 .topics = options_.topics,
                                                 .order = options_.order});
    return changed ? await(changed->topics) : shared_.give_up(changed.error());
  }

 private:
  // The cluster repeats the checks, and then names what blocks. Only losses are the operator's
  // choice.
  bool accepts(const wire::mirror_survey& plan) {
    bool has_loss = false;
    for (const auto& each : plan.notes)
      if (!each.blocks) {
        shared_.notice(mirror_note_line(each, options_.link));
      } else if (each.subject == "loss") {
        shared_.complain(mirror_note_line(each, options_.link));
        has_loss = true;
      }
    if (has_loss)
      shared_.complain("no topic was changed; --force accepts these losses");
    return !has_loss;
  }

  // A source that does not respond is no reason to refuse, and neither is an older server.
  bool can_forward() {
    auto servers = shared_.connection();
    servers.until = deadline::after(std::chrono::seconds{5});
    admin brief{servers};
    const auto plan = survey_mirror(brief, {.question = wire::mirror_question::forward_plan,
                                            .link = {.name = options_.link},
                                            .names = options_.topics});
    if (!plan || plan->notes.empty())
      return true;
    for (const auto& each : plan->notes)
      shared_.complain(mirror_note_line(each, options_.link));
    shared_.complain("no topic was changed; '!TOPIC' leaves one out");
    return false;
  }

  void name_differences(const wire::mirror_list& selected) const {
    for (const auto& status : selected.links) {
      for (const auto& each : status.groups)
        if (each.state != wire::mirror_group_state::waiting)
          shared_.notice(printable_in_line("group " + each.name + ": " + each.detail));
      for (const auto& each : status.facts.notes)
        if (each.blocks)
          shared_.notice(mirror_note_line(each, options_.link));
      if (lance::uuid_of(status.link.source_cluster))
        shared_.notice(
            "LWP's byte offsets are not the same here. This converts one that an "
            "application has stored: " +
            runtime::lnc_command("mirror translate", {options_.link, "TOPIC", "OFFSET"}));
    }
  }

  outcome<wire::mirror_survey> plan_return(const wire::mirror_list& selected) {
    wire::mirror_survey plan;
    for (const auto& each : selected.topics) {
      if (!options_.dry_run && each.row.state != wire::mirror_state::own)
        continue;
      auto part = survey_mirror(server_, {.question = wire::mirror_question::return_plan,
                                          .link = {.name = options_.link},
                                          .topic = each.row.name,
                                          .renumber = options_.order.renumber});
      if (!part)
        return part;
      plan.source_cluster = part->source_cluster;
      plan.groups += part->groups;
      std::ranges::move(part->topics, std::back_inserter(plan.topics));
      std::ranges::move(part->notes, std::back_inserter(plan.notes));
    }
    for (auto& each : plan.notes)
      each.blocks = each.blocks && !(options_.order.force && each.subject == "loss");
    return plan;
  }

  // The table and the counts of a survey describe a new link, so the text has only the notes.
  exit_code show_plan(const wire::mirror_survey& plan) {
    if (shared_.json)
      return show_mirror_survey(shared_, plan, options_.link);
    for (const auto& each : plan.notes)
      shared_.io.out.put((each.blocks ? "blocks: " : "note: ") +
                         mirror_note_line(each, options_.link) + "\n");
    return end_mirror_dry_run(shared_, plan);
  }

  // The new copy of a topic has only what the source knows of.
  void warn_of_own_setup(const std::string& name) const {
    admin server{impatient(shared_)};
    if (const auto found = server.list_tees(name); found && !found->tees.empty())
      warn_of_loss(shared_, "the tees of topic '" + name + "': create them again afterwards");
    if (const auto found = server.describe_topic(name);
        found && !wire::kept_groups(found->topic.policy.settings).empty())
      warn_of_loss(shared_, "--keep-for of topic '" + name + "': set it again afterwards");
  }

  void warn_of(const wire::mirror_topic_status& topic) const {
    const auto& name = topic.row.name;
    if (verb_ != mirror_verb::failover)
      warn_of_own_setup(name);
    if (verb_ == mirror_verb::recopy)
      warn_of_lost_topic(shared_, name);
    else if (verb_ == mirror_verb::give_back)
      warn_of_loss(shared_, "the offsets of topic '" + name +
                                "' beyond the fork: its committed records are renumbered, and "
                                "offsets that applications keep outside of groups become wrong");
    else if (const auto loss = mirror_failover_loss(topic); !loss.empty())
      warn_of_loss(shared_, loss);
  }

  [[nodiscard]] bool confirm(const wire::mirror_list& selected) const {
    if (verb_ != mirror_verb::failover && verb_ != mirror_verb::recopy && !options_.order.renumber)
      return true;
    const auto count = selected.topics.size();
    for (std::size_t at = 0; at < std::min(count, mirror_losses_shown_max); ++at)
      warn_of(selected.topics[at]);
    if (count > mirror_losses_shown_max)
      warn_of_loss(shared_,
                   "the same of " + show_count(count - mirror_losses_shown_max, "more topic"));
    if (options_.yes)
      return true;
    const auto word =
        std::string{wire::to_text(verb_)} + (options_.order.renumber ? " --renumber" : "");
    if (shared_.io.input_is_terminal())
      return shared_.asks("Run " + word + " for " + show_count(count, "topic"));
    shared_.complain("mirror " + word + " needs --yes when the input is not a terminal");
    return false;
  }

  exit_code await(const std::vector<std::string>& names) {
    const auto has_ended = [](const wire::mirror_topic_status& topic) {
      return topic.row.step == wire::mirror_step::none;
    };
    const auto is_named = [&](const wire::mirror_topic_status& topic) {
      return std::ranges::find(names, topic.row.name) != names.end();
    };
    wire::describe_mirrors_request asked{.link = options_.link, .topics = options_.topics};
    // The cluster needs some time to undo an operation that has timed out.
    const auto limit = std::chrono::milliseconds{options_.order.timeout_ms} + shared_.patience();
    auto list = watch_mirrors(shared_, server_, asked, limit, [&](const wire::mirror_list& now) {
      return std::ranges::all_of(
          now.topics, [&](const auto& each) { return has_ended(each) || !is_named(each); });
    });
    asked.partitions = true;
    if (list)
      list = watch_mirrors(shared_, server_, asked, shared_.patience(),
                           [](const wire::mirror_list&) { return true; });
    if (!list) {
      const auto end = shared_.give_up(list.error());
      shared_.complain("the operation continues in the cluster: see lnc mirror status");
      return end;
    }
    std::erase_if(list->topics, [&](const auto& each) { return !is_named(each); });
    const auto end = report(*list);
    if (std::ranges::all_of(list->topics, has_ended))
      return list->topics.size() == names.size()
                 ? end
                 : shared_.give_up(trouble{exit_code::failed,
                                           "a topic has left the link meanwhile: "
                                           "see lnc mirror status"});
    shared_.complain("the operation continues in the cluster: see lnc mirror status");
    return exit_code::unavailable;
  }

  exit_code report(const wire::mirror_list& list) {
    auto end = exit_code::done;
    for (const auto& each : list.topics)
      if (!has_mirror_goal(verb_, each.row)) {
        if (each.row.step == wire::mirror_step::none)
          shared_.complain("mirror " + std::string{wire::to_text(verb_)} + " failed for topic '" +
                           printable_in_line(each.row.name) + "'");
        complain_of_mirror(shared_, each);
        end = exit_code::failed;
      } else if (!shared_.json) {
        shared_.io.out.put(printable_in_line(each.row.name) + ": " + show_mirror_state(each.row) +
                           "\n");
      }
    if (shared_.json)
      shared_.io.out.put(mirror_list_json(list));
    else if (verb_ == mirror_verb::cutover || verb_ == mirror_verb::failover)
      shared_.io.out.put(mirror_fork_text(list));
    if (end == exit_code::done && verb_ == mirror_verb::failover)
      shared_.notice("when the source answers again, lnc mirror missing prints the records that "
                     "a topic lacks");
    if (end == exit_code::done && verb_ == mirror_verb::give_back)
      shared_.notice("restart the applications with the address of the source. A consumer group "
                     "that still runs here needs lnc mirror rollback after its stop");
    return end;
  }

  context& shared_;
  const mirror_verb verb_;
  const mirror_options& options_;
  admin server_;
};

} // namespace

exit_code show_mirror_survey(context& shared, const wire::mirror_survey& survey,
                             const std::string& link) {
  shared.io.out.put(shared.json ? printable_json(wire::encode(survey)) + "\n"
                                : mirror_survey_text(survey, link));
  return end_mirror_dry_run(shared, survey);
}

exit_code roll_back_groups(context& shared, const mirror_options& options) {
  admin server{shared.connection()};
  if (const auto upgraded = require_migration_level(server, "a rollback"); !upgraded)
    return shared.give_up(upgraded.error());
  wire::mirror_survey all;
  for (const auto& group : options.groups) { // Each request has its own time limit.
    auto done = survey_mirror(server, {.question = wire::mirror_question::rollback,
                                       .link = {.name = options.link},
                                       .names = {group}});
    if (!done)
      return shared.give_up(done.error());
    all.source_cluster = done->source_cluster;
    all.groups += done->groups;
    for (auto& each : done->notes) {
      if (each.blocks)
        shared.complain("not rolled back: " + mirror_note_line(each, options.link));
      else if (!shared.json)
        shared.io.out.put(mirror_note_line(each, options.link) + "\n");
      all.notes.push_back(std::move(each));
    }
  }
  if (shared.json)
    shared.io.out.put(printable_json(wire::encode(all)) + "\n");
  return all.groups == options.groups.size() ? exit_code::done : exit_code::failed;
}

exit_code operate_mirror(context& shared, wire::mirror_verb verb, const mirror_options& options) {
  return mirror_operation{shared, verb, options}.run();
}

} // namespace lance::client::cli
