#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <memory>

#include <CLI/CLI.hpp>

#include "client/admin/admin.hpp"
#include "client/admin/retention.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/place_notice.hpp"
#include "client/cli/output/tee_copies.hpp"
#include "client/cli/servers/policy_difference.hpp"
#include "client/consumer/consumer.hpp"
#include "client/records/text.hpp"
#include "runtime/clock.hpp"
#include "runtime/shell_word.hpp"
#include "wire/kept_groups.hpp"

namespace lance::client::cli {

namespace {

// The groups that read a source do not read its target, whose retention would wait for ever.
wire::topic_policy for_target(wire::topic_policy policy) {
  std::erase_if(policy.settings,
                [](const auto& each) { return each.name == wire::keep_for_setting; });
  return policy;
}

struct tee_options {
  std::string topic;
  std::optional<std::uint32_t> partition;
  std::string to;
  std::string key_prefix;
  std::string sample = "100%";
  std::string offset = "earliest";
  std::string ids;
};

// `0.01`, `1%`; at least one of a million.
std::optional<std::uint32_t> parse_sample(const std::string& text) {
  char* end = nullptr;
  auto part = std::strtod(text.c_str(), &end);
  const std::string_view rest{end};
  if (text.empty() || end == text.c_str() || (!rest.empty() && rest != "%"))
    return std::nullopt;
  part = std::round((rest.empty() ? part : part / 100) * wire::tee_sample_all);
  if (!(part >= 1 && part <= wire::tee_sample_all))
    return std::nullopt;
  return static_cast<std::uint32_t>(part);
}

CLI::Validator is_sample() {
  return {[](std::string& text) {
            return parse_sample(text) ? std::string{}
                                      : "'" + text + "' is not a share, such as 0.01 or 1%";
          },
          ""};
}

CLI::Validator is_target() {
  return {[](std::string& text) {
            return wire::parse_tee_target(text) ? std::string{}
                                                : "'" + text +
                                                      "' is not a target: use a topic, "
                                                      "lance://HOST:PORT/TOPIC, tcp://HOST:PORT, "
                                                      "http://HOST/PATH or https://HOST/PATH";
          },
          ""};
}

// The server gets the prefix as JSON.
CLI::Validator is_utf8() {
  return {[](std::string& text) {
            return valid_utf8(as_bytes(text)) ? std::string{} : std::string{"must be UTF-8 text"};
          },
          ""};
}

void tell(context& shared, std::vector<wire::tee_info> tees) {
  if (shared.json)
    for (const auto& tee : tees)
      shared.io.out.put(wire::encode(tee) + "\n");
  else
    for (const auto& copy : copies_of(std::move(tees)))
      shared.io.out.put(to_text(copy));
}

outcome<byte_offset> find(context& shared, const std::string& place, const std::string& topic,
                          std::uint32_t partition) {
  consumer reader{{.connection = shared.connection()}};
  const auto start = *parse_start(place, runtime::real_clock{}.wall_ns());
  if (const auto found = reader.subscribe(topic, start, partition); !found)
    return tl::unexpected{found.error()};
  return reader.position();
}

// --- commands ------------------------------------------------------------------------------------

// A target that is meant as an archive must not lose records unnoticed, so the notice has the
// command that keeps them.
void tell_what_target_got(context& shared, const std::string& name,
                          const wire::topic_info& source) {
  const auto& policy = source.policy;
  std::string keeping;
  if (wire::has_retention(policy.settings) && policy.max_age_secs.value_or(0) != 0)
    keeping += " --max-age 0";
  if (wire::has_retention(policy.settings) && policy.max_bytes.value_or(0) != 0)
    keeping += " --max-bytes 0";
  if (policy.compact.value_or(false))
    keeping += " --no-compact";
  const auto topic = "topic '" + name + "' has the ";
  if (!keeping.empty())
    shared.notice(topic + "retention of '" + source.name + "' (" + limit_text(policy) +
                  "); this keeps all its records: " +
                  runtime::lnc_command("topic set", name, keeping.substr(1)));
  std::string settings;
  const auto copied = for_target(policy);
  for (const auto& each : copied.settings)
    settings += (settings.empty() ? "" : ", ") + each.name + "=" + each.value;
  if (!settings.empty())
    shared.notice(topic + "settings of '" + source.name + "': " + settings);
}

// A new target keeps and deletes records as its source does. Replicas, mode and durability are the
// servers' defaults.
outcome<> create_target(context& shared, admin& server, const std::string& name,
                        const wire::topic_description& source) {
  if (auto shown = require_settings(source.topic); !shown) {
    shared.notice("a target that exists needs no settings of its source: " +
                  runtime::lnc_command("topic create", name,
                                       "--partitions " + std::to_string(source.partitions.size())));
    return shown;
  }
  const auto original = for_target(source.topic.policy);
  const wire::topic_policy policy{.partitions =
                                      static_cast<std::uint32_t>(source.partitions.size()),
                                  .max_age_secs = original.max_age_secs,
                                  .max_bytes = original.max_bytes,
                                  .settings = original.settings,
                                  .compact = original.compact.value_or(false)};
  const auto made = server.create_topic(name, policy);
  if (!made && made.error().code != errc::topic_exists)
    return tl::unexpected{made.error()};
  if (!made)
    return {};
  shared.notice("created topic '" + name + "'");
  tell_what_target_got(shared, name, source.topic);
  return {};
}

// As lnc produce does with a topic that is missing, which becomes like the source. One that exists
// gets the partitions that it lacks. Those of other clusters are made there.
outcome<> prepare_target(context& shared, admin& server, const std::string& to,
                         const wire::topic_description& source, std::uint32_t needed) {
  const auto target = *wire::parse_tee_target(to);
  if (target.kind != wire::tee_kind::topic)
    return {};
  wire::topic_info present;
  const auto there = server.partitions(target.topic, present);
  if (!there && there.error().code != errc::topic_not_found)
    return tl::unexpected{there.error()};
  if (!there)
    return create_target(shared, server, target.topic, source);
  if (source.topic.settings_hidden || present.settings_hidden)
    shared.notice("the settings of '" + source.topic.name + "' and '" + target.topic +
                  "' are not compared, because an ACL denies DescribeConfigs");
  else if (const auto text =
               compare_policies(for_target(source.topic.policy), for_target(present.policy)).all();
           !text.empty())
    shared.notice("topic '" + target.topic + "' has other settings than '" + source.topic.name +
                  "': " + text + "; 'lnc topic set' changes them");
  if (there->size() >= needed)
    return {};
  const wire::topic_policy policy{.partitions = needed};
  const auto added = show_count(needed - there->size(), "partition");
  if (const auto grown = server.set_topic(target.topic, policy))
    shared.notice("added " + added + " to topic '" + target.topic + "'");
  else // the tee waits for them
    shared.notice("topic '" + target.topic + "' lacks " + added +
                  ", and they could not be added: " + to_text(grown.error()));
  return {};
}

// Before anything is changed. Tees of topics that this user may not see are not counted.
outcome<> find_room(admin& server, std::size_t partitions) {
  const auto all = server.list_tees();
  if (!all || !all->limit || all->tees.size() + partitions <= *all->limit)
    return {};
  return refuse(errc::invalid_request,
                "this takes " + show_count(partitions, "tee") + ", one for each partition, but " +
                    std::to_string(all->tees.size()) + " of the " + std::to_string(*all->limit) +
                    " that a cluster can run are in use: delete others (lnc tee list), or copy "
                    "only some partitions (--partition)",
                server.node());
}

// One for each partition, unless one is named: all of them, or none.
exit_code create(context& shared, const tee_options& options) {
  admin server{shared.connection()};
  const auto topic = server.describe_topic(options.topic);
  if (!topic)
    return shared.give_up(topic.error());
  std::vector<std::uint32_t> partitions;
  for (const auto& each : topic->partitions)
    if (each.partition == options.partition.value_or(each.partition))
      partitions.push_back(each.partition);
  if (partitions.empty())
    return shared.give_up(refuse(errc::topic_not_found, "topic '" + options.topic +
                                                            "' has no partition " +
                                                            std::to_string(*options.partition))
                              .value());
  if (const auto room = find_room(server, partitions.size()); !room)
    return shared.give_up(room.error());
  if (const auto ready = prepare_target(shared, server, options.to, *topic,
                                        *std::ranges::max_element(partitions) + 1);
      !ready)
    return shared.give_up(ready.error());
  std::vector<wire::tee_info> begun;
  const auto give_up = [&](const failure& why) {
    for (const auto& each : begun) // a copy of some partitions is not what was asked for
      (void)server.delete_tee({options.topic, each.id});
    if (!begun.empty())
      shared.notice("deleted the tees that this command had already created");
    return shared.give_up(why);
  };
  tell_of_bytes(shared, "--offset", options.offset);
  for (const auto partition : partitions) {
    const auto offset = find(shared, options.offset, options.topic, partition);
    if (!offset)
      return give_up(offset.error());
    auto made = server.create_tee({options.topic, partition, options.to, options.key_prefix,
                                   *parse_sample(options.sample), *offset});
    if (!made)
      return give_up(made.error());
    begun.push_back(std::move(*made));
  }
  tell(shared, std::move(begun));
  return exit_code::done;
}

exit_code list(context& shared, const tee_options& options) {
  auto all = admin{shared.connection()}.list_tees(options.topic);
  if (!all)
    return shared.give_up(all.error());
  tell(shared, std::move(all->tees));
  return exit_code::done;
}

// --- those that are named ------------------------------------------------------------------------

// All that the user named, or none: a word about each that is missing.
outcome<std::vector<wire::tee_info>> find(admin& server, const std::vector<std::uint32_t>& ids) {
  auto all = server.list_tees();
  if (!all)
    return tl::unexpected{all.error()};
  std::vector<wire::tee_info> found;
  std::vector<std::uint32_t> missing;
  for (const auto id : ids) {
    const auto tee = std::ranges::find(all->tees, id, &wire::tee_info::id);
    if (tee == all->tees.end())
      missing.push_back(id);
    else
      found.push_back(*tee);
  }
  if (!missing.empty())
    return refuse(errc::unknown_member, "there is no tee " + show_ids(missing), server.node());
  return found;
}

// Does the same with each, and tells what they are then.
template <class Deed>
exit_code change_each(context& shared, const tee_options& options, Deed deed) {
  admin server{shared.connection()};
  const auto named = find(server, *parse_ids(options.ids));
  if (!named)
    return shared.give_up(named.error());
  std::vector<wire::tee_info> changed;
  std::optional<failure> why;
  for (const auto& tee : *named)
    if (auto done = deed(server, tee)) {
      changed.push_back(std::move(*done));
    } else {
      why = done.error();
      break;
    }
  tell(shared, std::move(changed));
  return why ? shared.give_up(*why) : exit_code::done;
}

exit_code set_paused(context& shared, const tee_options& options, bool paused) {
  return change_each(shared, options, [paused](admin& server, const wire::tee_info& tee) {
    return server.change_tee({tee.topic, tee.id, paused, {}});
  });
}

exit_code pause(context& shared, const tee_options& options) {
  return set_paused(shared, options, true);
}

exit_code resume(context& shared, const tee_options& options) {
  return set_paused(shared, options, false);
}

std::string position_of(const wire::tee_info& tee) {
  return "the position of tee " + std::to_string(tee.id) + " (" + tee.topic + "/" +
         std::to_string(tee.partition) + " to " + tee.to + "), offset " +
         std::to_string(tee.offset.value);
}

exit_code rewind(context& shared, const tee_options& options) {
  tell_of_bytes(shared, "--to", options.offset);
  return change_each(shared, options,
                     [&](admin& server, const wire::tee_info& tee) -> outcome<wire::tee_info> {
                       const auto offset = find(shared, options.offset, tee.topic, tee.partition);
                       if (!offset)
                         return tl::unexpected{offset.error()};
                       warn_of_loss(shared, position_of(tee));
                       return server.change_tee({tee.topic, tee.id, {}, *offset});
                     });
}

// Who names one tee of several that copy a topic together hears that the others continue.
void tell_of_others(context& shared, const std::vector<wire::tee_info>& before,
                    const std::vector<std::uint32_t>& deleted) {
  const auto is_deleted = [&](std::uint32_t id) { return std::ranges::binary_search(deleted, id); };
  for (const auto& copy : copies_of(before)) {
    auto left = ids_of(copy);
    if (std::erase_if(left, is_deleted) > 0 && !left.empty())
      shared.notice("the other partitions of topic '" + copy.front().topic +
                    "' are still copied, by tee " + show_ids(left));
  }
}

exit_code remove(context& shared, const tee_options& options) {
  admin server{shared.connection()};
  const auto ids = *parse_ids(options.ids);
  const auto named = find(server, ids);
  if (!named)
    return shared.give_up(named.error());
  const auto before = server.list_tees();
  for (const auto& tee : *named) {
    warn_of_loss(shared, position_of(tee));
    if (const auto gone = server.delete_tee({tee.topic, tee.id}); !gone)
      return shared.give_up(gone.error());
    if (shared.json)
      shared.io.out.put("{\"deleted\":" + std::to_string(tee.id) + "}\n");
  }
  if (!shared.json)
    shared.io.out.put("deleted tee " + show_ids(ids) + "\n");
  if (before)
    tell_of_others(shared, before->tees, ids);
  return exit_code::done;
}

// --- words ---------------------------------------------------------------------------------------

using tee_deed = exit_code (*)(context&, const tee_options&);

std::shared_ptr<tee_options> add(CLI::App& to, context& shared, const char* name, const char* help,
                                 tee_deed deed, CLI::App*& command) {
  auto options = std::make_shared<tee_options>();
  command = to.add_subcommand(name, help);
  command->callback([&shared, options, deed] {
    shared.action = [&shared, options, deed] { return deed(shared, *options); };
  });
  return options;
}

std::shared_ptr<tee_options> add_for_one(CLI::App& to, context& shared, const char* name,
                                         const char* help, tee_deed deed, CLI::App*& command) {
  auto options = add(to, shared, name, help, deed, command);
  command
      ->add_option("id", options->ids, "number of the tee, as 'lnc tee list' shows it: 3 or 3-14")
      ->required()
      ->check(CLI::Validator{[](std::string& text) {
                               return parse_ids(text)
                                          ? std::string{}
                                          : "'" + text +
                                                "' is not the number of a tee, such as 3 "
                                                "or 3-14";
                             },
                             ""});
  return options;
}

void add_offset(CLI::App& command, const char* name, std::string& offset, const char* help) {
  command.add_option(name, offset, help)
      ->type_name("POSITION")
      ->check(is_start())
      ->capture_default_str();
}

} // namespace

void add_tee(CLI::App& app, context& shared) {
  auto* tee = app.add_subcommand("tee", "copy topics to other topics, clusters and services");
  tee->require_subcommand(1);
  CLI::App* command = nullptr;

  auto options = add(*tee, shared, "create", "start copying a topic", create, command);
  command->add_option("topic", options->topic, "topic to copy")->required()->check(names_a_topic());
  command
      ->add_option("--to", options->to,
                   "target: a topic, lance://HOST:PORT/TOPIC, tcp://HOST:PORT, http(s)://HOST/PATH")
      ->required()
      ->type_name("URL")
      ->check(is_target());
  command->add_option("--partition", options->partition, "copy only this partition");
  command
      ->add_option("--filter", options->key_prefix,
                   "copy only records whose key starts with this text")
      ->type_name("PREFIX")
      ->check(is_utf8());
  command
      ->add_option("--sample", options->sample,
                   "copy only this share of the records, such as 0.01 or 1%")
      ->type_name("SHARE")
      ->check(is_sample())
      ->capture_default_str();
  add_offset(*command, "--offset", options->offset, "start position");

  options =
      add(*tee, shared, "list", "list tees with their position and last error", list, command);
  command->add_option("topic", options->topic, "list only the tees of this topic")
      ->check(names_a_topic());

  add_for_one(*tee, shared, "pause", "pause copying", pause, command);
  add_for_one(*tee, shared, "resume", "resume copying at the position where it was paused", resume,
              command);
  options = add_for_one(*tee, shared, "rewind", "continue copying from another position", rewind,
                        command);
  add_offset(*command, "--to", options->offset, "new position");
  add_for_one(*tee, shared, "delete", "delete a tee; records that it copied are kept", remove,
              command);
}

} // namespace lance::client::cli
