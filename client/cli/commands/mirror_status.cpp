// `lnc mirror status` shows the links and their topics, and can wait until they have caught up.
#include <algorithm>
#include <thread>

#include "client/cli/commands/mirror.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/output/mirror_text.hpp"
#include "client/cli/servers/mirror_wait.hpp"

namespace lance::client::cli {

namespace {

/// Producers wait during a cut-over, so a script should learn of its end soon.
constexpr std::chrono::milliseconds mirror_poll_interval{100};

// Names the selected topics of the source that a link cannot create here. Such a topic has no row,
// and only a note of its link tells of it. Returns true if there is one.
bool complain_of_uncopied(const context& shared, const wire::mirror_list& list,
                          const mirror_catch_up& catch_up) {
  constexpr std::string_view of_topic = "topic ";
  bool any = false;
  for (const auto& status : list.links)
    for (const auto& note : status.facts.notes) {
      if (!note.error.is_set() || !note.subject.starts_with(of_topic))
        continue;
      const auto name = note.subject.substr(of_topic.size());
      const auto is_its_row = [&](const wire::mirror_topic_status& each) {
        return each.row.name == name && each.row.link == status.link.name;
      };
      if (!catch_up.selects({.name = name}) || std::ranges::any_of(list.topics, is_its_row))
        continue;
      shared.complain("not copied: " + mirror_note_line(note, status.link.name));
      any = true;
    }
  return any;
}

// The wait lists all topics of the links, because only the source knows which of them exist.
exit_code await_mirrors(context& shared, admin& server, const mirror_options& options) {
  const wire::describe_mirrors_request asked{.link = options.link};
  const auto first = find_link(server, asked);
  if (!first)
    return shared.give_up(first.error());
  if (first->links.empty() &&
      std::ranges::any_of(first->topics, [](const auto& each) { return !each.row.link.empty(); }))
    return shared.give_up(
        trouble{exit_code::refused, "--wait needs the right to describe the cluster"});
  // A refresh only shortens the wait for the next round, so its failure does not matter.
  for (const auto& each : first->links)
    static_cast<void>(survey_mirror(
        server, {.question = wire::mirror_question::refresh, .link = {.name = each.link.name}}));

  mirror_catch_up catch_up{first->now_ms, options.topics, options.check};
  const auto is_stopped = [&](const wire::mirror_topic_status& topic) {
    return catch_up.selects(topic.row) && needs_operator(topic.row);
  };
  std::string pending;
  const auto last =
      watch_mirrors(shared, server, asked, std::chrono::milliseconds{options.order.timeout_ms},
                    [&](const wire::mirror_list& list) {
                      pending = catch_up.pending(list);
                      return pending.empty() || std::ranges::any_of(list.topics, is_stopped);
                    });
  if (!last)
    return shared.give_up(last.error());
  auto end = exit_code::done;
  for (const auto& each : last->topics)
    if (is_stopped(each)) {
      complain_of_mirror(shared, each);
      end = exit_code::failed;
    }
  if (pending.empty() && complain_of_uncopied(shared, *last, catch_up))
    end = exit_code::failed;
  else if (pending.empty() && last->topics.empty() && !last->links.empty())
    shared.complain("no topic of the source matches --topics so far: see lnc mirror list");
  if (end != exit_code::done || pending.empty())
    return end;
  shared.complain(printable_in_line(
      (interrupted() ? "interrupted while waiting for " : "timed out while waiting for ") +
      pending));
  return exit_code::unavailable;
}

} // namespace

outcome<wire::mirror_list> find_link(admin& server, const wire::describe_mirrors_request& asked) {
  auto list = describe_mirrors(server, asked);
  if (!list)
    return list;
  if (!asked.link.empty() && list->links.empty() && list->topics.empty())
    return refuse(errc::unknown_member,
                  "there is no link '" + asked.link + "' that you may see: see lnc mirror list",
                  server.node());
  for (const auto& pattern : asked.topics) {
    const auto fits = [&](const auto& each) {
      return wire::matches_patterns({&pattern, 1}, each.row.name);
    };
    if (!pattern.starts_with('!') && std::ranges::none_of(list->topics, fits))
      return refuse(errc::topic_not_found,
                    "link '" + asked.link + "' has no topic '" + pattern +
                        "': see lnc mirror status",
                    server.node());
  }
  return list;
}

outcome<wire::mirror_list>
watch_mirrors(context& shared, admin& server, const wire::describe_mirrors_request& asked,
              std::chrono::nanoseconds limit,
              const std::function<bool(const wire::mirror_list&)>& ended) {
  watch_for_interrupts();
  const auto until = deadline::after(limit);
  for (auto silent_until = deadline::after(shared.patience());;) {
    auto list = describe_mirrors(server, asked);
    if (list)
      silent_until = deadline::after(shared.patience());
    const bool over =
        list ? ended(*list)
             : exit_code_of(list.error()) != exit_code::unavailable || silent_until.passed();
    if (over || until.passed() || interrupted())
      return list;
    std::this_thread::sleep_for(mirror_poll_interval);
  }
}

void complain_of_mirror(const context& shared, const wire::mirror_topic_status& topic) {
  const auto state = "topic '" + topic.row.name + "' is " + show_mirror_state(topic.row);
  // The row says why an operation has failed, or why the topic is stopped.
  const auto& row = topic.row;
  const auto& why = row.error.is_set() ? row.error : topic.error;
  if (!why.is_set())
    return shared.complain(printable_in_line(state));
  shared.complain(printable_in_line(state + ": " + mirror_error_text(why)));
  shared.complain(printable_in_line("  " + wire::mirror_remedy(why.cause, row.link, row.name)));
}

exit_code show_mirror_status(context& shared, const mirror_options& options) {
  admin server{shared.connection()};
  if (const auto upgraded =
          options.check ? require_migration_level(server, "--check") : outcome<>{};
      !upgraded)
    return shared.give_up(upgraded.error());
  const auto end =
      options.wait || options.check ? await_mirrors(shared, server, options) : exit_code::done;
  if (end == exit_code::not_found || end == exit_code::refused)
    return end;
  const auto list = find_link(server, {.link = options.link,
                                       .topics = options.topics,
                                       .partitions = options.partitions,
                                       .groups = true});
  if (!list) // A wait that has failed has named its cause.
    return end == exit_code::done ? shared.give_up(list.error()) : end;
  if (list->links.empty() && list->topics.empty())
    shared.notice("there are no mirrors: see 'lnc mirror create -h'");
  shared.io.out.put(shared.json ? mirror_list_json(*list) : mirror_status_text(*list));
  if (!options.check)
    return end;
  auto broken = broken_promises(*list, options.topics);
  if (list->links.empty() || list->topics.empty())
    broken.emplace_back("no link copies a topic");
  for (const auto& each : broken)
    shared.complain(printable_in_line("check failed: " + each));
  return broken.empty() ? end : exit_code::failed;
}

} // namespace lance::client::cli
