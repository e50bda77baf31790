#include <algorithm>
#include <memory>

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/admin/mirrors.hpp"
#include "client/admin/remote_reports.hpp"
#include "client/admin/retention.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/commands/topic_list.hpp"
#include "client/cli/commands/topic_set.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/mirror_text.hpp"
#include "client/cli/output/retention_notice.hpp"
#include "client/cli/output/setting_notice.hpp"
#include "client/cli/output/topic_text.hpp"
#include "client/cli/servers/compaction_look.hpp"
#include "wire/compaction_settings.hpp"
#include "wire/kept_groups.hpp"

namespace lance::client::cli {

namespace {

struct topic_options {
  std::string name;
  std::optional<std::uint32_t> partitions;
  std::uint32_t more = 0;
  std::uint32_t partition = 0;
  std::uint64_t before = 0;
  std::optional<std::uint32_t> replicas;
  std::optional<std::string> mode;
  std::optional<std::string> durability;
  std::optional<std::string> max_age;
  std::optional<std::string> max_bytes;
  std::vector<std::string> settings;
  std::vector<std::string> keep_for;
  bool no_keep_for = false;
  bool compact = false;
  bool no_compact = false;
  bool yes = false;
  bool all = false;
  bool no_wait = false;
  bool table = false;
  bool in_full = false;
};

wire::topic_policy policy_of(const topic_options& options) {
  wire::topic_policy policy;
  policy.partitions = options.partitions;
  policy.replicas = options.replicas;
  if (options.mode)
    policy.mode = wire::parse_ack_mode(*options.mode);
  if (options.durability)
    policy.durability = wire::parse_durability(*options.durability);
  if (options.max_age)
    policy.max_age_secs = max_age_secs_of(*parse_duration_ns(*options.max_age));
  if (options.max_bytes)
    policy.max_bytes = parse_bytes(*options.max_bytes);
  if (options.compact || options.no_compact)
    policy.compact = options.compact;
  for (const auto& each : options.settings) {
    const auto equals = each.find('=');
    wire::set(policy.settings, each.substr(0, equals), each.substr(equals + 1));
  }
  std::string groups;
  for (const auto& each : options.keep_for)
    groups += (groups.empty() ? "" : ",") + each;
  if (!groups.empty() || options.no_keep_for)
    wire::set(policy.settings, wire::keep_for_setting, groups);
  return policy;
}

// A number without a unit may have been meant in another one.
bool has_bare_limit(const topic_options& options) {
  const auto bare = [](const std::optional<std::string>& text) {
    return text && *text != "0" && text->find_first_not_of("0123456789 ") == std::string::npos;
  };
  return bare(options.max_age) || bare(options.max_bytes);
}

exit_code tell(context& shared, const outcome<wire::topic_info>& topic, std::string_view deed) {
  if (!topic)
    return shared.give_up(topic.error());
  shared.answer(wire::encode_topic(*topic, wire::topic_form::extended),
                std::string{deed} + " " + one_line(*topic));
  return exit_code::done;
}

exit_code create(context& shared, const topic_options& options) {
  const auto policy = policy_of(options);
  // Servers accept such values for a new topic without compaction, because backups may have them.
  if (const auto flaw = wire::compaction_flaw_of({}, policy.settings); !flaw.empty())
    return tell(shared, refuse(errc::invalid_request, flaw, {}, options.name), "created");
  const auto made = admin{shared.brief()}.create_topic_with_defaults(options.name, policy);
  if (made) {
    tell_of_waiting_compaction(shared, *made);
    tell_of_settings(shared, *made, policy.settings);
  }
  if (made && has_bare_limit(options))
    shared.notice("topic '" + made->name + "': " + retention_text(made->policy));
  return tell(shared, made, "created");
}

exit_code change(context& shared, const topic_options& options) {
  const topic_change wanted{options.name, policy_of(options), !options.no_wait,
                            has_bare_limit(options)};
  if (wanted.policy == wire::topic_policy{})
    return shared.wrong_usage("topic set: nothing to change; see 'lnc topic set -h'");
  if (options.name.empty() != options.all)
    return shared.wrong_usage("topic set: name one topic, or change every topic with --all");
  if (options.all && wanted.policy.compact &&
      wanted.policy != wire::topic_policy{.compact = options.compact})
    return shared.wrong_usage(
        "topic set: with --all, --compact and --no-compact change only topics that have "
        "cleanup.policy=compact; make other changes in a second command");
  return set_topics(shared, wanted);
}

exit_code add_partitions(context& shared, const topic_options& options) {
  admin server{shared.brief()};
  const auto now = server.partitions(options.name);
  if (!now)
    return shared.give_up(now.error());
  wire::topic_policy policy;
  policy.partitions = static_cast<std::uint32_t>(now->size()) + options.more;
  if (*policy.partitions > wire::topic_partitions_max)
    return shared.wrong_usage("topic add-partitions: '" + options.name + "' has " +
                              std::to_string(now->size()) + " partitions; the maximum is " +
                              std::to_string(wire::topic_partitions_max));
  shared.notice("the new partitions cannot be removed, and keys may map to other partitions now");
  const auto grown = server.set_topic(options.name, policy);
  if (grown)
    tell_of_compaction(shared, *grown, {}, policy);
  return tell(shared, grown, "now " + std::to_string(*policy.partitions) + " partitions:");
}

// Where the replicas are, which only a cluster's leader knows; nothing from other servers.
wire::cluster_description cluster_of(admin& server, const wire::topic_description& topic) {
  if (std::ranges::all_of(topic.partitions, [](const auto& one) { return one.replicas.empty(); }))
    return {};
  const auto& name = topic.topic.name;
  auto cluster = server.describe_cluster({.topic = name == default_topic ? std::string{} : name});
  if (!cluster)
    return {};
  std::erase_if(cluster->logs, [&](const auto& log) { return log.topic != name; });
  return std::move(*cluster);
}

std::string as_json(const wire::topic_description& topic,
                    const std::vector<wire::cluster_log>& logs, const wire::mirror_list& mirror) {
  auto object = nlohmann::json::parse(wire::encode(topic));
  if (!mirror.topics.empty())
    object["mirror"] = nlohmann::json::parse(mirror_list_json(mirror))["topics"][0];
  for (auto& partition : object["partitions"])
    for (const auto& log : logs)
      if (partition["log_id"] == log.log.value)
        for (const auto voter : log.voters)
          partition["voters"].push_back(voter.value);
  return object.dump();
}

// The description is worth more than this line, so a failure only leaves the line out.
wire::mirror_list mirror_of(const context& shared, const std::string& name) {
  admin server{impatient(shared)};
  auto found = find_mirrors(server, {.topics = {name}}).value_or(wire::mirror_list{});
  std::erase_if(found.topics,
                [](const auto& each) { return each.row.link.empty() || each.row.deleted; });
  return found;
}

// They are news for a minute, and said beside the description.
void take_deletions(const context& shared, wire::topic_description& topic) {
  wire::pending_deletion all;
  for (auto& each : topic.partitions)
    if (const auto part = std::exchange(each.deletes, std::nullopt))
      all = {all.records + part->records, all.bytes + part->bytes,
             std::max(all.in_secs, part->in_secs)};
  if (all.bytes > 0)
    shared.notice("retention deletes " + show_count(all.records, "record") + " (" +
                  show_bytes(all.bytes) + ") in " + spell_seconds(all.in_secs) +
                  "; a longer retention keeps them");
}

exit_code describe(context& shared, const topic_options& options) {
  admin server{shared.brief()};
  auto topic = server.describe_topic(options.name);
  if (!topic && topic.error().code == errc::unsupported) // LWP v1: the id at least
    return tell(shared, server.find_topic(options.name), "topic");
  if (!topic)
    return shared.give_up(topic.error());
  const auto cluster = cluster_of(server, *topic);
  take_deletions(shared, *topic);
  leader_compactions{shared.brief()}.complete(*topic);
  if (uses_bucket(*topic))
    for (const auto& each : add_remote_parts(server, *topic))
      shared.notice(printable_in_line(each));
  const auto mirror =
      server.offers(wire::mirrors_feature) ? mirror_of(shared, options.name) : wire::mirror_list{};
  const bool tabular = options.table || (!options.in_full && shared.io.output_is_terminal());
  shared.io.out.put(shared.json ? printable_json(as_json(*topic, cluster.logs, mirror)) + "\n"
                                : printable(tabular ? line_per_partition(*topic, cluster)
                                                    : many_lines(*topic, cluster)));
  if (!shared.json && !mirror.topics.empty())
    shared.io.out.put(mirror_topic_line(mirror.topics.front(), mirror.now_ms));
  return exit_code::done;
}

exit_code unfence(context& shared, const topic_options& options) {
  const auto topic = admin{shared.brief()}.unfence_topic(options.name);
  if (!topic)
    return shared.give_up(topic.error());
  if (shared.json)
    shared.io.out.put(printable_json(wire::encode(*topic)) + "\n");
  else
    shared.io.out.put("unfenced " + options.name + "\n" + many_lines(*topic));
  return exit_code::done;
}

exit_code remove(context& shared, const topic_options& options) {
  if (options.yes || shared.io.input_is_terminal())
    warn_of_lost_topic(shared, options.name);
  if (!shared.confirmed("topic '" + options.name + "' and all its data", options.yes))
    return exit_code::failed;
  if (const auto deleted = admin{shared.brief()}.delete_topic(options.name); !deleted)
    return shared.give_up(deleted.error());
  shared.answer("{\"deleted\":\"" + options.name + "\"}", // a name needs no escapes
                "deleted " + options.name);
  return exit_code::done;
}

// Kafka's DeleteRecords refuses the same topics. The question to the operator has no time limit,
// so each request gets its own.
exit_code delete_first_records(context& shared, const topic_options& options) {
  admin server{shared.connection()};
  const auto topic = server.describe_topic(options.name);
  if (!topic)
    return shared.give_up(topic.error());
  const auto name = options.name + "/" + std::to_string(options.partition);
  const auto row =
      std::ranges::find(topic->partitions, options.partition, &wire::partition_info::partition);
  if (row == topic->partitions.end())
    return shared.give_up(trouble{exit_code::not_found, "there is no partition " + name});
  // The server deletes in compacted topics too, because restores and imports need that.
  if (const auto shown = require_settings(topic->topic); !shown)
    return shared.give_up(shown.error());
  const auto& settings = topic->topic.policy.settings;
  if (wire::is_compacted(settings) && !wire::has_retention(settings))
    return shared.give_up(
        trouble{exit_code::failed,
                "topic '" + options.name +
                    "' has cleanup.policy=compact, and keeps the newest record of each key"});
  if (server.offers(wire::mirrors_feature))
    for (const auto& each : mirror_of(shared, options.name).topics)
      if (!each.row.is_forked())
        return shared.give_up(
            trouble{exit_code::failed,
                    "topic '" + options.name + "' is a mirror: delete the records at its source"});
  if (!wire::has_known_ends(*row))
    return shared.give_up(trouble{exit_code::unavailable, "no leader answers for " + name});
  const auto first = row->first_record.value;
  const auto end = first + row->records + row->missing_records;
  if (options.before > end)
    return shared.wrong_usage("topic delete-records: --before lies behind the end of " + name +
                              ", which is " + std::to_string(end));
  const auto count = options.before - std::min(options.before, first);
  if (count > 0) {
    if (!shared.confirmed("the oldest " + show_count(count, "record") + " of " + name, options.yes))
      return exit_code::failed;
    if (const auto done = server.delete_records(row->log, record_number{options.before}); !done)
      return shared.give_up(done.error());
  }
  const auto begin = std::max(first, options.before);
  shared.answer(nlohmann::json{{"topic", options.name},
                               {"partition", options.partition},
                               {"first_record", begin},
                               {"deleted", count}},
                "deleted " + show_count(count, "record") + "; " + name + " begins at " +
                    show_record(begin));
  return exit_code::done;
}

std::shared_ptr<topic_options> add_name(CLI::App& command, const CLI::Validator& check) {
  auto options = std::make_shared<topic_options>();
  command.add_option("name", options->name, "topic name")->required()->check(check);
  return options;
}

void add_policy(CLI::App& command, topic_options& options) {
  command
      .add_option("--mode", options.mode,
                  "acknowledge a batch when the leader (L1) or a majority of the replicas (L2) has "
                  "stored it")
      ->check(CLI::IsMember({"L1", "L2"}, CLI::ignore_case));
  command
      .add_option(
          "--durability", options.durability,
          "a stored batch is flushed (fsync), handed to the disk (written) or in memory (memory)")
      ->check(CLI::IsMember({"fsync", "written", "memory"}));
  command.add_option("--max-age", options.max_age, "delete data older than this; 0: no limit")
      ->type_name("TIME")
      ->check(is_duration_or_zero());
  command
      .add_option("--max-bytes", options.max_bytes,
                  "delete the oldest data above this size; 0: no limit")
      ->type_name("SIZE")
      ->check(is_bytes());
  command
      .add_option("--keep-for", options.keep_for,
                  "retention waits until this consumer group has committed a record, unless a disk "
                  "is nearly full; may be given several times, and replaces the previous groups")
      ->type_name("GROUP")
      ->allow_extra_args(false) // The topic may follow.
      ->check([](const std::string& name) {
        return std::string{wire::can_keep_for(name)
                               ? ""
                               : "a name has 1 to 255 bytes, without a comma, control characters "
                                 "or blanks around it"};
      });
  command.add_flag("--compact", options.compact, "keep only the newest value of each key");
  command
      .add_option(
          "--setting", options.settings,
          "a setting with Kafka's name, such as cleanup.policy=compact; NAME= is its built-in "
          "value, NAME=inherit the brokers' default")
      ->type_name("NAME=VALUE")
      ->allow_extra_args(false) // the topic may follow
      ->check(is_setting());
}

using topic_deed = exit_code (*)(context&, const topic_options&);

void act(CLI::App& command, context& shared, std::shared_ptr<topic_options> options,
         topic_deed deed) {
  command.callback([&shared, options = std::move(options), deed] {
    shared.action = [&shared, options, deed] { return deed(shared, *options); };
  });
}

void add_set(CLI::App& topic, context& shared) {
  auto* changed = topic.add_subcommand("set", "change the policy of a topic, or of all");
  auto options = std::make_shared<topic_options>();
  auto* name = changed->add_option("name", options->name, "topic name")->check(is_topic_name());
  auto* partitions = changed
                         ->add_option("--partitions", options->partitions,
                                      "new total number of partitions; it cannot decrease")
                         ->check(CLI::Range(1U, wire::topic_partitions_max));
  changed
      ->add_option("--replicas", options->replicas,
                   "new number of replicas of each partition; waits until enough of them are "
                   "complete")
      ->check(CLI::Range(1U, wire::topic_replicas_max));
  changed
      ->add_flag("--all", options->all,
                 "change every topic that you may change; with --compact, those that got "
                 "cleanup.policy=compact with an earlier version")
      ->excludes(name)
      ->excludes(partitions); // keys would go to other partitions everywhere
  changed->add_flag("--no-wait", options->no_wait,
                    "do not wait for new replicas: they are completed in the background");
  add_policy(*changed, *options);
  changed
      ->add_flag("--no-compact", options->no_compact,
                 "stop compaction, and keep cleanup.policy as it is")
      ->excludes("--compact");
  changed->add_flag("--no-keep-for", options->no_keep_for, "retention waits for no consumer group")
      ->excludes("--keep-for");
  act(*changed, shared, std::move(options), change);
}

} // namespace

void add_topic(CLI::App& app, context& shared) {
  auto* topic = app.add_subcommand("topic", "create, list, describe, change and delete topics");
  topic->require_subcommand(1);

  auto* created = topic->add_subcommand("create", "create a topic");
  auto options = add_name(*created, is_topic_name());
  created->add_option("--partitions", options->partitions, "number of partitions")
      ->check(CLI::Range(1U, wire::topic_partitions_max));
  created->add_option("--replicas", options->replicas, "number of replicas of each partition")
      ->check(CLI::Range(1U, wire::topic_replicas_max));
  add_policy(*created, *options);
  act(*created, shared, std::move(options), create);

  auto* listed = topic->add_subcommand("list", "list all topics with partitions, size and rate");
  listed->callback([&shared] { shared.action = [&shared] { return list_topics(shared); }; });

  auto* described =
      topic->add_subcommand("describe", "show a topic's policy, partitions and offsets");
  options = add_name(*described, names_a_topic());
  described->add_flag("--table", options->table,
                      "one line for each partition; the default on a terminal");
  described
      ->add_flag("--long", options->in_full,
                 "several lines for each partition, with byte offsets; the default in a pipe")
      ->excludes("--table");
  act(*described, shared, std::move(options), describe);

  add_set(*topic, shared);

  auto* grown = topic->add_subcommand(
      "add-partitions", "add partitions to a topic; keys may then map to other partitions");
  options = add_name(*grown, is_topic_name());
  grown->add_option("count", options->more, "number of partitions to add")
      ->required()
      ->check(CLI::Range(1U, wire::topic_partitions_max - 1));
  act(*grown, shared, std::move(options), add_partitions);

  auto* unfenced =
      topic->add_subcommand("unfence", "make a topic writable again after a failed disk write");
  act(*unfenced, shared, add_name(*unfenced, names_a_topic()), unfence);

  auto* trimmed =
      topic->add_subcommand("delete-records", "delete the oldest records of a partition");
  options = add_name(*trimmed, is_topic_name());
  trimmed->add_option("--partition", options->partition, "number of the partition")->required();
  trimmed->add_option("--before", options->before, "the first record that stays: Kafka's offset")
      ->type_name("RECORD")
      ->required();
  trimmed->add_flag("-y,--yes", options->yes, "do not ask for confirmation");
  act(*trimmed, shared, std::move(options), delete_first_records);

  auto* deleted = topic->add_subcommand("delete", "delete a topic and its data");
  options = add_name(*deleted, is_topic_name());
  deleted->add_flag("-y,--yes", options->yes, "do not ask for confirmation");
  act(*deleted, shared, std::move(options), remove);
}

} // namespace lance::client::cli
