#include "client/cli/commands/mirror.hpp"

#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>

#include "client/cli/commands/commands.hpp"
#include "client/cli/commands/consume.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/mirror_text.hpp"
#include "client/records/text.hpp"
#include "runtime/clock.hpp"
#include "runtime/shell_word.hpp"
#include "wire/group_commands.hpp"

namespace lance::client::cli {

namespace {

/// Each option of `create` and `set` that the command line has adds one edit of the link.
struct link_options {
  std::string name;
  std::vector<std::function<void(wire::mirror_link&)>> edits;
  bool dry_run = false;
  bool yes = false;

  [[nodiscard]] wire::mirror_link applied_to(wire::mirror_link link) const {
    for (const auto& edit : edits)
      edit(link);
    return link;
  }
};

std::vector<std::string> split_mirror_list(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const auto part = text.substr(0, text.find(','));
    if (!part.empty())
      parts.emplace_back(part);
    text.remove_prefix(std::min(text.size(), part.size() + 1));
  }
  return parts;
}

std::optional<std::int64_t> parse_mirror_since(std::string_view text) {
  const auto ns =
      parse_time_ns(text.substr(text.starts_with('@') ? 1 : 0), runtime::real_clock{}.wall_ns());
  return ns ? std::optional{static_cast<std::int64_t>(*ns / ms_in_ns)} : std::nullopt;
}

CLI::Validator mirror_check(std::function<bool(const std::string&)> accepts, std::string expected) {
  return {[accepts = std::move(accepts), expected = std::move(expected)](std::string& text) {
            return accepts(text) ? std::string{}
                                 : "'" + printable_in_line(text) + "' is not " + expected;
          },
          ""};
}

CLI::Validator is_mirror_name(bool may_be_empty = false) {
  return mirror_check(
      [may_be_empty](const std::string& text) {
        return text.empty() ? may_be_empty : wire::valid_mirror_name(text);
      },
      "a name of 1 to 64 characters of A-Z a-z 0-9 - _");
}

CLI::Validator is_mirror_list(std::size_t least) {
  return mirror_check(
      [least](const std::string& text) {
        const auto count = split_mirror_list(text).size();
        return valid_utf8(as_bytes(text)) && count >= least && count <= wire::mirror_patterns_max;
      },
      "a list of " + std::to_string(least) + " to 64 texts in UTF-8, divided by commas");
}

// --- links ---------------------------------------------------------------------------------------

exit_code store_link(context& shared, admin& server, wire::mirror_verb verb,
                     const wire::mirror_link& link, const std::string& done) {
  if (const auto changed = change_mirror(server, {.verb = verb, .link = link}); !changed)
    return shared.give_up(changed.error());
  if (!shared.json) {
    shared.answer(std::string{}, done);
    return exit_code::done;
  }
  const auto list = describe_mirrors(server, {.link = link.name});
  if (!list) {
    shared.complain(done + ", but cannot describe it");
    return shared.give_up(list.error());
  }
  shared.io.out.put(mirror_list_json(*list));
  return exit_code::done;
}

exit_code create_link(context& shared, const link_options& options) {
  admin server{shared.connection()};
  const auto link = options.applied_to({.name = options.name});
  const auto survey =
      survey_mirror(server, {.question = wire::mirror_question::survey, .link = link});
  if (!survey)
    return shared.give_up(survey.error());
  // The remedies get no name of a link, because they must not suggest `lnc mirror set`.
  if (options.dry_run)
    return show_mirror_survey(shared, *survey, {});
  for (const auto& each : survey->notes)
    if (each.blocks || !shared.quiet)
      shared.complain(mirror_note_line(each, {}));
  if (std::ranges::any_of(survey->notes, &wire::mirror_note::blocks))
    return shared.give_up(trouble{exit_code::failed, "link '" + link.name + "' was not created"});
  const auto end = store_link(shared, server, wire::mirror_verb::create, link,
                              "created link " + link.name + " for " +
                                  show_count(survey->topics.size(), "topic"));
  if (end == exit_code::done)
    shared.notice("this waits until the copy is complete: " +
                  runtime::lnc_command("mirror status", link.name, "--wait"));
  return end;
}

// The returned list has the link, and all its topics.
outcome<wire::mirror_list> stored_link(admin& server, const std::string& name) {
  auto list = find_link(server, {.link = name});
  if (list && list->links.empty())
    return refuse(errc::not_authorized, "permission denied: a change of a link needs admin on *");
  return list;
}

exit_code set_link(context& shared, const link_options& options) {
  if (options.edits.empty())
    return shared.wrong_usage("mirror set: nothing to change; see 'lnc mirror set -h'");
  admin server{shared.connection()};
  const auto list = stored_link(server, options.name);
  if (!list)
    return shared.give_up(list.error());
  return store_link(shared, server, wire::mirror_verb::set,
                    options.applied_to(list->links.front().link), "changed link " + options.name);
}

exit_code delete_link(context& shared, const link_options& options) {
  admin server{shared.connection()};
  const auto list = stored_link(server, options.name);
  if (!list)
    return shared.give_up(list.error());
  // The cluster has the same rule, but its refusal would come after the warning and the question.
  // A row without partitions has no topic, and ends with its link.
  for (const auto& each : list->topics)
    if (each.partition_count > 0 && each.row.state != wire::mirror_state::own)
      return shared.give_up(trouble{
          exit_code::failed,
          "topic " + printable_in_line(each.row.name) + " is " + show_mirror_state(each.row) +
              ": take the link's topics over first, with lnc mirror cutover " + options.name +
              " '*' or lnc mirror failover " + options.name +
              " '*'. To give a copy up instead, exclude it from --topics and delete it"});
  warn_of_loss(shared, "the way back to the source of link '" + options.name +
                           "', and the list of missing records. Its topics stay, and its groups "
                           "no longer wait for the source");
  if (!shared.confirmed("link '" + options.name + "'", options.yes))
    return exit_code::failed;
  const auto deleted =
      change_mirror(server, {.verb = wire::mirror_verb::remove, .link = {.name = options.name}});
  if (!deleted)
    return shared.give_up(deleted.error());
  shared.answer("{\"deleted\":\"" + options.name + "\"}", // A name needs no escapes.
                "deleted link " + options.name);
  return exit_code::done;
}

exit_code list_links(context& shared) {
  admin server{shared.brief()};
  const auto list = describe_mirrors(server, {});
  if (!list)
    return shared.give_up(list.error());
  shared.io.out.put(shared.json ? mirror_list_json(*list) : mirror_link_table(*list));
  return exit_code::done;
}

// --- words ---------------------------------------------------------------------------------------

void on_mirror_command(CLI::App& command, context& shared, std::function<exit_code()> action) {
  command.callback([&shared, action = std::move(action)] { shared.action = action; });
}

CLI::Option* add_link_name(CLI::App& command, std::string& name) {
  return command.add_option("link", name, "name of the link")->required()->check(is_mirror_name());
}

void add_link_settings(CLI::App& command, link_options& options, bool creates) {
  using link = wire::mirror_link;
  const auto text = [&](const char* flag, const char* type, const char* help,
                        void (*edit)(link&, const std::string&)) {
    return command
        .add_option_function<std::string>(
            flag,
            [&options, edit](const std::string& value) {
              options.edits.emplace_back([edit, value](link& to) { edit(to, value); });
            },
            help)
        ->type_name(type);
  };
  const auto flag = [&](const char* name, bool link::*member, bool value, const char* help) {
    return command.add_flag_callback(
        name,
        [&options, member, value] {
          options.edits.emplace_back([member, value](link& to) { to.*member = value; });
        },
        help);
  };
  text("--from", "HOST:PORT,...", "addresses at which the source serves Kafka's clients",
       [](link& to, const std::string& value) { to.from = split_mirror_list(value); })
      ->required(creates)
      ->check(is_mirror_list(1));
  text("--topics", "PATTERN,...", "topics to copy; * is any text, and !PATTERN excludes",
       [](link& to, const std::string& value) { to.topics = split_mirror_list(value); })
      ->required(creates)
      ->check(is_mirror_list(1));
  text("--credentials", "NAME",
       "log in with the file NAME.toml or NAME.properties in each node's mirror.credentials_dir",
       [](link& to, const std::string& value) { to.credentials = value; })
      ->check(is_mirror_name(true));
  text("--groups", "PATTERN,...", "consumer groups whose offsets are copied",
       [](link& to, const std::string& value) { to.groups = split_mirror_list(value); })
      ->check(is_mirror_list(0));
  text("--rate", "SIZE", "bytes a second that all nodes together fetch; 0: no limit",
       [](link& to, const std::string& value) { to.rate = *parse_bytes(value); })
      ->check(is_bytes());
  auto* acls =
      flag("--acls", &link::acls, true, "copy ACLs of topics, groups and transactional ids");
  auto* users = flag("--users", &link::users, true, "copy users, tokens and quotas from a LANCE");
  if (creates) {
    text("--since", "TIME",
         "leave out older records, except in compacted topics: 2025-01-31T12:00:00Z, or -24h",
         [](link& to, const std::string& value) { to.since_ms = *parse_mirror_since(value); })
        ->check(mirror_check(
            [](const std::string& value) { return parse_mirror_since(value).has_value(); },
            "a time, such as 2025-01-31T12:00:00Z or -24h"));
    command.add_flag("--dry-run", options.dry_run,
                     "say what would be copied and what cannot be, and change nothing");
    return;
  }
  flag("--no-acls", &link::acls, false, "stop copying ACLs")->excludes(acls);
  flag("--no-users", &link::users, false, "stop copying users")->excludes(users);
}

void add_link_commands(CLI::App& mirror, context& shared) {
  const auto add = [&](const char* name, const char* help,
                       exit_code (*link_action)(context&, const link_options&)) {
    auto* command = mirror.add_subcommand(name, help);
    const auto options = std::make_shared<link_options>();
    add_link_name(*command, options->name);
    if (link_action != delete_link)
      add_link_settings(*command, *options, link_action == create_link);
    command->add_flag("-y,--yes", options->yes, "do not ask for confirmation");
    on_mirror_command(*command, shared,
                      [&shared, options, link_action] { return link_action(shared, *options); });
  };
  add("create", "start copying topics from Kafka or another LANCE", create_link);
  add("set", "change the addresses, patterns or rate of a link", set_link);
  add("delete", "delete a link whose topics are all own; the topics stay", delete_link);
  on_mirror_command(*mirror.add_subcommand("list", "list the links"), shared,
                    [&shared] { return list_links(shared); });
}

// Behind the command, this option hides the global one, which bounds only a single answer.
CLI::Option* add_mirror_timeout(CLI::App& command, mirror_options& options, const char* usual,
                                const char* help) {
  const auto ms_of = [](const std::string& text) {
    return parse_duration_ns(text).value_or(0) / ms_in_ns;
  };
  options.order.timeout_ms = ms_of(usual);
  return command
      .add_option_function<std::string>(
          "--timeout",
          [&options, ms_of](const std::string& text) { options.order.timeout_ms = ms_of(text); },
          help)
      ->type_name("TIME")
      ->default_str(usual)
      ->check(mirror_check(
          [ms_of](const std::string& text) {
            return ms_of(text) >= 1 && ms_of(text) <= 86'400'000;
          },
          "a duration from 1ms to 24h, such as 30s or 10m"));
}

CLI::Option* add_mirror_topics(CLI::App& command, mirror_options& options) {
  return command.add_option("topics", options.topics, "names or patterns of the link's topics")
      ->check(mirror_check(
          [](const std::string& text) { return !text.empty() && valid_utf8(as_bytes(text)); },
          "a name or a pattern of topics"));
}

void add_mirror_status(CLI::App& mirror, context& shared) {
  auto* command = mirror.add_subcommand("status", "show the state, lag and age of mirrored topics");
  const auto options = std::make_shared<mirror_options>();
  add_link_name(*command, options->link)->required(false);
  add_mirror_topics(*command, *options);
  command->add_flag("--partitions", options->partitions, "also show each partition");
  command->add_flag("--wait", options->wait,
                    "wait until all is here that the source has now: records, settings, ACLs and "
                    "offsets of groups");
  command->add_flag(
      "--check", options->check,
      "wait as --wait does, and exit with 1 if records, offsets or rights differ from "
      "the source's");
  const auto* timeout =
      add_mirror_timeout(*command, *options, "10m", "how long --wait waits; --check waits for 1m");
  on_mirror_command(*command, shared, [&shared, options, timeout] {
    if (options->check && !options->wait && timeout->count() == 0)
      options->order.timeout_ms = 60'000;
    if (!options->wait && !options->check && timeout->count() > 0)
      shared.timeout = timeout->results().front();
    return show_mirror_status(shared, *options);
  });
}

void add_cutover_options(CLI::App& command, wire::mirror_order& order) {
  command.add_flag("--with-groups", order.with_groups,
                   "also take over the consumer groups that still have members at the source");
  command
      .add_option_function<std::string>(
          "--abort-transactions",
          [&order](const std::string& ids) { order.abort_transactions = split_mirror_list(ids); },
          "abort the open transactions of these transactional ids at the source")
      ->type_name("ID,...")
      ->check(is_mirror_list(1));
  command
      .add_option_function<std::string>(
          "--fence", [&order](const std::string& kind) { order.fence = kind == "acl"; },
          "acl denies writes at the source; none is for a source without an authorizer")
      ->check(CLI::IsMember({"acl", "none"}))
      ->default_str("acl");
  command.add_flag("--force", order.force,
                   "do not watch the source for producers that still write there, which the fence "
                   "then fails; continue without transactional ids or ACLs that cannot be copied");
}

void add_mirror_operations(CLI::App& mirror, context& shared) {
  using wire::mirror_verb;
  CLI::App* command = nullptr;
  const auto add = [&](mirror_verb verb, const char* help) {
    command = mirror.add_subcommand(std::string{wire::to_text(verb)}, help);
    auto options = std::make_shared<mirror_options>();
    options->order.failover = verb == mirror_verb::failover;
    add_link_name(*command, options->link);
    add_mirror_topics(*command, *options)->required();
    command->add_flag("-y,--yes", options->yes, "do not ask for confirmation");
    on_mirror_command(*command, shared, [&shared, options, verb] {
      return operate_mirror(shared, options->undo ? mirror_verb::follow : verb, *options);
    });
    return options;
  };
  auto options =
      add(mirror_verb::forward, "accept producers here, and send their records to the source");
  command->add_flag("--undo", options->undo, "stop forwarding; producers wait again");

  options = add(mirror_verb::cutover, "fence the source, copy the rest, and take topics over");
  add_cutover_options(*command, options->order);
  add_mirror_timeout(*command, *options, "30s", "undo the cut-over after this time");

  options = add(mirror_verb::failover, "take topics over at once, without the source");
  add_mirror_timeout(*command, *options, "30s", "how long to wait for the end");

  options = add(mirror_verb::give_back, "send the new records of own topics back to the source");
  command->add_flag("--renumber", options->order.renumber,
                    "send only committed records, with new offsets, and then copy the topic again");
  command->add_flag("--force", options->order.force, "accept the losses that the dry run names");
  command->add_flag("--dry-run", options->dry_run, "say what would be sent, and change nothing");
  add_mirror_timeout(*command, *options, "10m", "undo the return after this time");

  options = add(mirror_verb::recopy, "delete stopped topics here, and copy them again");
  add_mirror_timeout(*command, *options, "10m", "how long to wait for the new topic");
}

void add_mirror_rollback(CLI::App& mirror, context& shared) {
  auto* command = mirror.add_subcommand(
      "rollback",
      "commit the offsets of stopped consumer groups at the source, to restart them there");
  const auto options = std::make_shared<mirror_options>();
  add_link_name(*command, options->link);
  command->add_option("groups", options->groups, "names of consumer groups")
      ->required()
      ->check(mirror_check([](const std::string& text) { return wire::valid_group_name(text); },
                           "a name of a consumer group"));
  on_mirror_command(*command, shared,
                    [&shared, options] { return roll_back_groups(shared, *options); });
}

void add_mirror_missing(CLI::App& mirror, context& shared) {
  auto* command = mirror.add_subcommand(
      "missing", "print the source's committed records that an own topic lacks");
  const auto options = std::make_shared<missing_options>();
  add_link_name(*command, options->link);
  command->add_option("topic", options->topic, "topic name")->required()->check(is_topic_name());
  command->add_option("--partition", options->partition, "read only this partition");
  command->add_option("-n,--count", options->count, "stop after this many records");
  command->add_option("--format", options->format, "as in lnc consume; %o is the source's offset")
      ->type_name("FORMAT");
  command->add_flag("--hex", options->hex, "print values as hexadecimal digits");
  command->add_flag("--raw", options->raw, "print values without line ends")
      ->excludes("--hex", "--format");
  add_decode_options(*command, "print Avro, Protobuf and JSON Schema as JSON; needs --registry",
                     options->decode, options->registry);
  on_mirror_command(*command, shared,
                    [&shared, options] { return print_missing(shared, *options); });
}

} // namespace

void add_mirror(CLI::App& app, context& shared) {
  auto* mirror = app.add_subcommand(
      "mirror",
      "copy topics from Kafka or another LANCE with the same offsets, and take them over");
  mirror->require_subcommand(1);
  add_link_commands(*mirror, shared);
  add_mirror_status(*mirror, shared);
  add_mirror_operations(*mirror, shared);
  add_mirror_rollback(*mirror, shared);
  add_mirror_missing(*mirror, shared);
  add_mirror_translate(*mirror, shared);
}

} // namespace lance::client::cli
