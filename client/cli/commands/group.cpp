#include <algorithm>
#include <memory>
#include <thread>

#include <CLI/CLI.hpp>

#include "client/cli/commands/commands.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/group_text.hpp"
#include "client/cli/output/losses.hpp"
#include "client/cli/output/place_notice.hpp"
#include "client/consumer/group_consumer.hpp"
#include "runtime/clock.hpp"

namespace lance::client::cli {

namespace {

/// Whether a member has gone.
constexpr std::chrono::milliseconds kick_look{100};

struct group_options {
  std::string name;
  std::string member;
  std::string topic;
  std::string to;
  bool create = false;
  bool dry_run = false;
  bool yes = false;
};

group_view look(lag_look& logs, wire::group_description group) {
  logs.prepare(group.partitions);
  group_view view{std::move(group), {}};
  for (const auto& one : view.group.partitions) {
    const auto lag = logs.at(one);
    view.lags.push_back(lag ? std::optional{*lag} : std::nullopt);
  }
  use_exact_offsets(view);
  return view;
}

exit_code list(context& shared) {
  groups server{shared.brief()};
  const auto all = server.list();
  if (!all)
    return shared.give_up(all.error());
  lag_look logs{shared.brief()};
  std::vector<group_lag> lags;
  for (const auto& group : *all) {
    auto told = server.describe(group.name);
    lags.push_back(told ? total_lag(look(logs, std::move(*told))) : group_lag{});
  }
  if (shared.json)
    for (std::size_t i = 0; i < all->size(); ++i)
      shared.io.out.put(printable_json(json_of((*all)[i], lags[i])));
  else
    shared.io.out.put(table(*all, lags));
  return exit_code::done;
}

exit_code describe(context& shared, const group_options& options) {
  groups server{shared.brief()};
  auto group = server.describe(options.name);
  if (!group)
    return shared.give_up(group.error());
  lag_look logs{shared.brief()};
  const auto view = look(logs, std::move(*group));
  shared.io.out.put(shared.json ? printable_json(json_of(view)) : many_lines(view));
  return exit_code::done;
}

// Which record a byte offset or a record number of this log is, as a reader of it finds it.
outcome<group_position> record_at(context& shared, const std::string& topic, log_id log,
                                  const start_position& to) {
  consumer_options options;
  options.connection = shared.brief();
  options.fetch_bytes = 1; // its batch
  options.fetch_wait = std::chrono::milliseconds{0};
  consumer reader{options};
  if (const auto begun = reader.subscribe_to(topic, log, to); !begun)
    return tl::unexpected{begun.error()};
  const auto next = reader.poll(1, options.connection.until);
  if (!next)
    return tl::unexpected{next.error()};
  if (next->empty())
    return group_position{{}, reader.position(), {}};
  return group_position{{}, next->front().offset, next->front().number};
}

// The group's new position in this log. For a topic with one partition, a record that does not
// exist yet is an error; of several partitions, some are shorter than others.
outcome<group_position> target_of(context& shared, admin& server, const std::string& topic,
                                  bool only, const wire::partition_info& of,
                                  const start_position& to) {
  const auto first = server.lookup(of.log, wire::lookup_kind::earliest);
  const auto last = first ? server.lookup(of.log, wire::lookup_kind::latest) : first;
  if (!last)
    return tl::unexpected{last.error()};
  const auto begin_of = [](const wire::offset_lookup_reply& batch) {
    return group_position{{}, batch.offset, batch.first_record};
  };
  const auto outside = [&](const std::string& place, std::uint64_t from, std::uint64_t end) {
    return refuse(errc::offset_out_of_range,
                  place + " is outside partition " + std::to_string(of.partition) + ", which has " +
                      std::to_string(from) + " to " + std::to_string(end),
                  {}, topic);
  };
  switch (to.at) {
  case start_position::kind::earliest:
    return begin_of(*first);
  case start_position::kind::latest:
    return begin_of(*last);
  case start_position::kind::time: {
    const auto found = server.lookup(of.log, wire::lookup_kind::time_ns, to.value);
    return found ? outcome<group_position>{begin_of(*found)} : tl::unexpected{found.error()};
  }
  case start_position::kind::record: {
    if (to.value < first->first_record.value) {
      shared.notice("partition " + std::to_string(of.partition) + ": record " +
                    std::to_string(to.value) + " no longer exists: the position is record " +
                    std::to_string(first->first_record.value));
      return begin_of(*first);
    }
    if (only && to.value > last->first_record.value)
      return outside("record " + std::to_string(to.value), first->first_record.value,
                     last->first_record.value);
    if (to.value >= last->first_record.value)
      return begin_of(*last);
    auto found = record_at(shared, topic, of.log, to);
    if (found && !found->record && found->next >= last->offset) // Only markers follow.
      return begin_of(*last);
    if (found && found->record && found->record->value != to.value)
      shared.notice("partition " + std::to_string(of.partition) + ": record " +
                    std::to_string(to.value) +
                    (found->record->value < to.value
                         ? " is inside a batch that is only read as a whole"
                         : " is a marker, was aborted, or was removed by compaction") +
                    ": the position is record " + std::to_string(found->record->value));
    return found;
  }
  case start_position::kind::offset:
    break;
  }
  if (to.value < first->offset.value || to.value > last->offset.value)
    return outside("offset " + std::to_string(to.value), first->offset.value, last->offset.value);
  return group_position{{}, byte_offset{to.value}, {}};
}

template <class Number>
std::string text_or_dash(const std::optional<Number>& number) {
  return number ? std::to_string(number->value) : "-";
}

// `5 -> 10`, and behind it, where they are known, the numbers of the records.
std::string move_text(const wire::group_partition_info& from, const group_position& to) {
  const bool records = from.committed_record || to.record;
  return text_or_dash(from.committed) + " -> " + std::to_string(to.next.value) +
         (records ? " (records " + text_or_dash(from.committed_record) + " -> " +
                        text_or_dash(to.record) + ")"
                  : "");
}

std::string json_of(const std::optional<record_number>& record) {
  return record ? std::to_string(record->value) : "null";
}

std::string text_of_move(const context& shared, const std::string& topic, std::uint32_t partition,
                         const wire::group_partition_info& from, const group_position& to) {
  if (!shared.json)
    return topic + "/" + std::to_string(partition) + ": " + move_text(from, to) + "\n";
  return "{\"topic\":\"" + topic + "\",\"partition\":" + std::to_string(partition) +
         ",\"from\":" + (from.committed ? std::to_string(from.committed->value) : "null") +
         ",\"from_record\":" + json_of(from.committed_record) +
         ",\"to\":" + std::to_string(to.next.value) + ",\"to_record\":" + json_of(to.record) +
         "}\n";
}

// Whether the group's last commit came from a Kafka client. Servers do not know that of commits
// from before format level 4; but only Kafka's clients form classic groups or commit leader epochs.
bool counts_records(const wire::group_description& group) {
  if (!group.committer.empty())
    return group.committer == "kafka";
  return !group.protocol_type.empty() ||
         std::ranges::any_of(group.partitions,
                             [](const auto& each) { return each.leader_epoch.has_value(); });
}

// The moves are shown when they are made. Many partitions take several requests.
exit_code reset(context& shared, const group_options& options) {
  const auto to = parse_start(options.to, runtime::real_clock{}.wall_ns());
  admin server{shared.brief()};
  groups coordinator{shared.brief()};
  const auto topic = server.describe_topic(options.topic);
  if (!topic)
    return shared.give_up(topic.error());
  const auto group = coordinator.describe(options.name);
  const bool missing = !group && group.error().code == errc::unknown_member;
  if (!group && !(missing && options.create)) {
    const auto end = shared.give_up(group.error());
    if (missing)
      shared.notice("--create creates the consumer group");
    return end;
  }
  const bool of_kafka = group && counts_records(*group);
  if (of_kafka && is_bare_number(options.to))
    return shared.wrong_usage("--to " + options.to + " is ambiguous: consumer group '" +
                              options.name + "' was last committed by a Kafka client, whose " +
                              "offsets count records, while lnc's count bytes. Use --to record:" +
                              options.to + " for Kafka's offset, or --to byte:" + options.to);
  tell_of_bytes(shared, "--to", options.to);
  wire::set_group_offsets_request moves{options.name, {}};
  std::uint64_t replaced = 0; // offsets
  std::uint64_t skipped = 0;  // records
  std::vector<std::string> texts;
  for (const auto& one : topic->partitions) {
    auto target = target_of(shared, server, options.topic, topic->partitions.size() == 1, one, *to);
    if (target && !target->record && of_kafka) // its clients continue at a record number
      target = record_at(shared, options.topic, one.log, *to);
    if (!target) {
      auto& why = target.error();
      if (why.code != errc::offset_out_of_range) // which names it
        why.sentence = "partition " + std::to_string(one.partition) + ": " + why.sentence;
      why.topic = options.topic;
      const auto end = shared.give_up(why);
      shared.complain("no offset was changed");
      return end;
    }
    wire::group_partition_info from;
    if (group)
      for (const auto& known : group->partitions)
        if (known.log == one.log)
          from = known;
    replaced += from.committed ? 1 : 0;
    if (from.committed_record && target->record > from.committed_record)
      skipped += target->record->value - from.committed_record->value;
    moves.offsets.push_back(
        {{topic->topic.id, one.partition}, target->next, target->record, {}, {}});
    texts.push_back(text_of_move(shared, options.topic, one.partition, from, *target));
  }
  if (replaced > 0 && !options.dry_run)
    warn_of_loss(shared, "the previous offsets of consumer group '" + options.name + "' in " +
                             show_count(replaced, "partition") +
                             (skipped == 0 ? "" : "; it skips " + show_count(skipped, "record")));
  for (std::size_t made = 0; made < texts.size();) {
    const auto count = std::min(texts.size() - made, wire::group_offsets_max);
    const auto first = moves.offsets.begin() + static_cast<std::ptrdiff_t>(made);
    const wire::set_group_offsets_request part{options.name,
                                               {first, first + static_cast<std::ptrdiff_t>(count)}};
    if (const auto done = options.dry_run ? outcome<>{} : coordinator.set_offsets(part); !done) {
      const auto end = shared.give_up(done.error());
      shared.complain(made == 0 ? "no offset was changed" : "only the offsets above were changed");
      return end;
    }
    for (const auto behind = made + count; made < behind; ++made)
      shared.io.out.put(texts[made]);
  }
  return exit_code::done;
}

// The member hears of it with its next heartbeat, commits, and lets go: until then it is in.
exit_code kick(context& shared, const group_options& options) {
  groups coordinator{shared.connection()};
  bool of_kafka = false;
  const auto number_of = [&]() -> outcome<std::uint64_t> { // 0: there is none
    const auto told = coordinator.describe(options.name);
    of_kafka = told && !told->protocol_type.empty();
    if (!told && told.error().code == errc::unknown_member)
      return 0;
    if (!told)
      return tl::unexpected{told.error()};
    const auto at =
        std::ranges::find(told->members, options.member, &wire::group_member_info::name);
    return at == told->members.end() ? 0 : at->number;
  };
  const auto before = number_of();
  if (!before)
    return shared.give_up(before.error());
  if (const auto gone = coordinator.remove_member({options.name, options.member}); !gone)
    return shared.give_up(gone.error());
  auto now = before;
  for (const auto until = deadline::after(shared.patience());
       now == before && *before != 0 && !until.passed(); now = number_of())
    std::this_thread::sleep_for(kick_look);
  if (!now) {
    shared.notice("cannot see whether " + options.member +
                  " has released its partitions: " + to_text(now.error()));
  } else if (*now != 0 && now == before) {
    shared.notice(options.member +
                  " has not released its partitions yet; other members get them when its "
                  "session times out");
  } else if (*now != 0) {
    shared.complain(options.member + " has joined again: its program was restarted, or the server "
                                     "has version 0.1, which allows it; stop the program");
    return exit_code::failed;
  }
  if (of_kafka)
    shared.notice("clients of Kafka's protocol join again at once, under another name: stop the "
                  "program to keep it out");
  shared.answer("{}", "sent " + options.member + " away");
  return exit_code::done;
}

void warn_of_lost_offsets(const context& shared, const std::string& group) {
  const auto told = groups{impatient(shared)}.describe(group);
  if (!told)
    return;
  const auto committed = std::ranges::count_if(
      told->partitions, [](const auto& each) { return each.committed.has_value(); });
  warn_of_loss(shared, "the offsets of consumer group '" + group + "' in " +
                           show_count(static_cast<std::uint64_t>(committed), "partition"));
}

exit_code remove(context& shared, const group_options& options) {
  if (options.yes || shared.io.input_is_terminal())
    warn_of_lost_offsets(shared, options.name);
  if (!shared.confirmed("consumer group '" + options.name + "' and its offsets", options.yes))
    return exit_code::failed;
  if (const auto gone = groups{shared.connection()}.remove(options.name); !gone)
    return shared.give_up(gone.error());
  shared.answer("{}", "deleted " + options.name);
  return exit_code::done;
}

using group_deed = exit_code (*)(context&, const group_options&);

std::shared_ptr<group_options> add_deed(CLI::App& command, context& shared, group_deed deed) {
  auto options = std::make_shared<group_options>();
  command.add_option("name", options->name, "name of the consumer group")->required();
  command.callback([&shared, options, deed] {
    shared.action = [&shared, options, deed] { return deed(shared, *options); };
  });
  return options;
}

} // namespace

void add_group(CLI::App& app, context& shared) {
  auto* group = app.add_subcommand("group", "manage consumer groups: members, offsets and lag");
  group->require_subcommand(1);

  auto* listed = group->add_subcommand("list", "list all consumer groups with their lag");
  listed->callback([&shared] { shared.action = [&shared] { return list(shared); }; });

  (void)add_deed(
      *group->add_subcommand("describe", "show members, partitions, lag, and causes of rebalances"),
      shared, describe);

  auto* moved =
      group->add_subcommand("reset", "reset a group's committed offsets (stop its members first)");
  auto options = add_deed(*moved, shared, reset);
  add_topic_option(*moved, options->topic);
  moved
      ->add_option("--to", options->to,
                   "new position: earliest, latest, record:N (Kafka's offset), byte:N, @TIME")
      ->type_name("POSITION")
      ->required()
      ->check(is_start());
  moved->add_flag("--dry-run", options->dry_run, "show the new offsets, but do not commit them");
  moved->add_flag("--create", options->create, "create the consumer group if it does not exist");

  auto* kicked = group->add_subcommand(
      "kick", "remove a member from its group: it stops reading, others get its partitions");
  options = add_deed(*kicked, shared, kick);
  kicked->add_option("member", options->member, "name of the member")->required();

  auto* deleted =
      group->add_subcommand("delete", "delete a consumer group without members, and its offsets");
  options = add_deed(*deleted, shared, remove);
  deleted->add_flag("-y,--yes", options->yes, "do not ask for confirmation");
}

} // namespace lance::client::cli
