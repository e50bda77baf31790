// The routes preview and make changes (docs/api/changes.md). The planners for consumer groups and
// nodes are here, and those for topics in topic_changes.cpp and record_sending.cpp.
#include <algorithm>
#include <array>

#include "actors/console/change_plan.hpp"
#include "client/consumer/record_skip.hpp"
#include "client/records/units.hpp"
#include "runtime/clock.hpp"

namespace lance::actors::console {

namespace {

json offset_moves_json(std::span<const client::offset_move> moves) {
  const auto number = [](std::optional<record_number> record) {
    return record ? json(record->value) : json{};
  };
  auto rows = json::array();
  for (const auto& [from, to] : moves)
    rows.push_back({{"partition", to.at.partition},
                    {"from_record", number(from.committed_record)},
                    {"to_record", number(to.record)}});
  return rows;
}

// Reads the parameters of a reset, and adds them to the command.
client::reset_request requested_reset(parameters& given, command_words& command) {
  client::reset_request wanted{.topic = given.topic("topic")};
  add_option(command, "--topic", wanted.topic);
  std::string list;
  for (const auto& each : given.member("partitions", json::value_t::array)) {
    if (each.is_number_unsigned() && each.get<std::uint64_t>() < wire::topic_partitions_max)
      wanted.partitions.push_back(each.get<std::uint32_t>());
    else
      given.reject("partitions", "a list of numbers of partitions");
    list += (list.empty() ? "" : ",") + each.dump();
  }
  if (!list.empty())
    add_option(command, "--partition", list);
  // A bare number counts bytes in lnc and records in Kafka, so the console takes none.
  const auto parse_place = [](std::string_view text) {
    const bool bare = text.find_first_not_of("0123456789") == text.npos;
    return bare ? std::nullopt : client::parse_start(text, runtime::real_clock{}.wall_ns());
  };
  const auto to = given.parsed("to", parse_place, "earliest, latest, record:N, byte:N or @TIME");
  wanted.shift = given.parsed("shift", client::parse_shift, "a number of records such as 1 or -10");
  if (to.has_value() == wanted.shift.has_value())
    given.reject("to", "given, or 'shift' instead of it");
  wanted.to = to.value_or(wanted.to);
  add_option(command, to ? "--to" : "--shift", given.text(to ? "to" : "shift").value_or(""));
  return wanted;
}

planned_change plan_group_reset(const request& asked, parameters& given) {
  change_plan plan{.command = {"group", "reset"}};
  const auto name = given.required("group");
  const auto wanted = requested_reset(given, plan.command);
  if (const auto wrong = given.error())
    return *wrong;
  const auto group = client::groups{asked.node}.describe(name);
  if (!group)
    return tl::unexpected{group.error()};
  auto reset = client::plan_reset(asked.node, *group, wanted);
  if (!reset)
    return tl::unexpected{reset.error()};
  plan.command = with_name(plan.command, name);
  plan.description = "Moves consumer group '" + name + "' in " +
                     client::show_count(reset->moves.size(), "partition") + " of topic '" +
                     wanted.topic + "'.";
  if (const auto count = reset->skipped_records(); count > 0)
    plan.warnings.push_back("The group skips " + client::show_count(count, "record") + ".");
  if (const auto count = reset->repeated_records(); count > 0)
    plan.warnings.push_back("The group reads " + client::show_count(count, "record") + " again.");
  const auto shown = std::min<std::size_t>(reset->notices.size(), 5);
  for (const auto& each : std::span{reset->notices}.first(shown))
    plan.warnings.push_back("In " + each + ".");
  if (const auto rest = reset->notices.size() - shown; rest > 0)
    plan.warnings.push_back("The position is not the requested one in " +
                            client::show_count(rest, "more partition") + ".");
  const auto members = client::blocking_members(*group, reset->moves);
  if (!members.empty())
    plan.refusal = bad_request(client::running_group_text(*group)).value();
  plan.details = {{"moves", offset_moves_json(reset->moves)}, {"members", members}};
  plan.carry_out = [&asked, name, moves = std::move(reset->moves)](change_plan&) {
    client::groups coordinator{asked.node};
    std::size_t made = 0;
    auto done = client::commit_moves(coordinator, name, moves, made);
    if (!done && made > 0)
      done.error().sentence +=
          "; the first " + client::show_count(made, "partition") + " were moved";
    return done;
  };
  return plan;
}

planned_change plan_group_skip(const request& asked, parameters& given) {
  const client::skip_request wanted{
      .group = given.required("group"),
      .topic = given.topic("topic"),
      .partition = static_cast<std::uint32_t>(
          given.required_number("partition", wire::topic_partitions_max - 1)),
      .record =
          record_number{given.required_number("record", std::numeric_limits<std::int64_t>::max())},
      .copy_to = given.text("copy_to").value_or("").empty() ? "" : given.topic("copy_to"),
      .kick = given.flag("kick").value_or(false)};
  if (const auto wrong = given.error())
    return *wrong;
  auto skip = client::plan_skip(asked.node, wanted);
  if (!skip)
    return tl::unexpected{skip.error()};
  const auto partition = std::to_string(wanted.partition);
  const auto number = std::to_string(wanted.record.value);
  change_plan plan{
      .description = "Moves consumer group '" + wanted.group + "' past record " + number +
                     " in partition " + partition + " of topic '" + wanted.topic + "'.",
      .warnings = {"The group does not process this record, which stays in its topic."},
      .command = {"group", "skip"},
      .details = {{"moves", offset_moves_json({&skip->move, 1})}, {"members", skip->members}}};
  add_option(plan.command, "--topic", wanted.topic);
  add_option(plan.command, "--partition", partition);
  add_option(plan.command, "--record", number);
  if (!wanted.copy_to.empty()) {
    add_option(plan.command, "--copy-to", wanted.copy_to);
    plan.description += " First copies the record to topic '" + wanted.copy_to +
                        "', and creates that topic if it is missing.";
  }
  if (wanted.kick)
    plan.command.emplace_back("--kick");
  if (wanted.kick && !skip->members.empty())
    plan.warnings.push_back("The group loses " +
                            client::show_count(skip->members.size(), "member") +
                            ". Kafka's clients join again and repeat what they have not committed. "
                            "LWP clients end with an error.");
  plan.command = with_name(plan.command, wanted.group);
  if (!skip->refusal.empty())
    plan.refusal = bad_request(skip->refusal).value();
  plan.carry_out = [&asked, wanted, found = std::move(*skip)](change_plan&) {
    return client::skip_record(asked.node, wanted, found);
  };
  return plan;
}

void warn_of_drain(change_plan& plan, const wire::cluster_description& cluster, node_id drained) {
  const auto others =
      static_cast<std::size_t>(std::ranges::count_if(cluster.nodes, [&](const auto& each) {
        return each.id != drained && each.state == wire::node_state::active;
      }));
  const auto short_of_nodes =
      static_cast<std::uint64_t>(std::ranges::count_if(cluster.logs, [&](const auto& each) {
        return each.replicas.size() > others && std::ranges::contains(each.replicas, drained);
      }));
  if (others == 0)
    plan.warnings.emplace_back("No other node is active, so no replica can move.");
  else if (short_of_nodes > 0)
    plan.warnings.push_back("With " + client::show_count(others, "other active node") + ", " +
                            client::show_count(short_of_nodes, "partition") +
                            " will have fewer replicas than now. Add a node first to keep them.");
}

planned_change plan_node_drain(const request& asked, parameters& given) {
  const wire::drain_node_request wanted{node_id{static_cast<std::uint16_t>(given.required_number(
                                            "node", std::numeric_limits<std::uint16_t>::max()))},
                                        given.flag("undo").value_or(false)};
  if (const auto wrong = given.error())
    return *wrong;
  const auto cluster = client::admin{asked.node}.describe_cluster();
  if (!cluster)
    return tl::unexpected{cluster.error()};
  const auto id = std::to_string(wanted.node.value);
  const auto node = std::ranges::find(cluster->nodes, wanted.node, &wire::cluster_node::id);
  if (node == cluster->nodes.end())
    return client::refuse(errc::unknown_member, "the cluster has no node " + id);
  change_plan plan{.command = {"cluster", "drain", id}};
  if (wanted.undo) {
    plan.command.emplace_back("--undo");
    plan.description = "Stops draining node " + id + ", so that it may get partitions again.";
  } else {
    plan.description = "Moves " + client::show_count(node->replicas, "replica") + " and " +
                       client::show_count(node->leads, "leadership") + " off node " + id +
                       " in the background. The node keeps running, and gets no new partitions.";
    warn_of_drain(plan, *cluster, wanted.node);
  }
  plan.carry_out = [&asked, wanted](change_plan&) {
    return client::admin{asked.node}.drain_node(wanted).map([](const auto&) {});
  };
  return plan;
}

response preview_or_change(const request& asked,
                           planned_change (*planner)(const request&, parameters&)) {
  parameters given{asked};
  const bool dry_run = given.flag("dry_run").value_or(false);
  auto plan = planner(asked, given);
  if (!plan)
    return tl::unexpected{plan.error()};
  if (!dry_run) {
    if (plan->refusal)
      return tl::unexpected{*plan->refusal};
    if (const auto done = plan->carry_out(*plan); !done)
      return tl::unexpected{done.error()};
  }
  auto body = std::move(plan->details);
  body.update({{"done", !dry_run},
               {"description", plan->description},
               {"warnings", plan->warnings},
               {"command", asked.command(plan->command)}});
  if (plan->refusal)
    body["refusal"] = plan->refusal->sentence;
  return json_answer(std::move(body));
}

template <auto Planner>
constexpr route change_route(std::string_view path) {
  return {path, route_kind::change,
          [](const request& asked) { return preview_or_change(asked, Planner); }};
}

} // namespace

std::span<const route> change_routes() {
  static constexpr std::array routes{
      change_route<plan_topic_creation>("/api/topic/create"),
      change_route<plan_topic_settings>("/api/topic/set"),
      change_route<plan_topic_deletion>("/api/topic/delete"),
      change_route<plan_record_sending>("/api/topic/send"),
      change_route<plan_group_reset>("/api/group/reset"),
      change_route<plan_group_skip>("/api/group/skip"),
      change_route<plan_acknowledgement>("/api/problems/acknowledge"),
      change_route<plan_node_drain>("/api/node/drain")};
  return routes;
}

} // namespace lance::actors::console
