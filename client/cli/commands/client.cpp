// `lnc client` shows the clients of all nodes, and the logins that the nodes have refused.
#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "client/admin/clients.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/output/table.hpp"
#include "wire/json_layout.hpp"

namespace lance::client::cli {

namespace {

using wire::client_info;
using wire::client_refusal;

/// `--errors` and the notice about refusals look back so far.
constexpr std::uint32_t client_trouble_secs = 900;

struct client_list_options {
  wire::client_query query;
  bool all = false;
  bool errors = false;
};

std::string text_or_dash(const std::string& text) {
  return text.empty() ? "-" : text;
}

std::string time_ago(std::uint64_t then_ms, std::uint64_t now_ms) {
  return show_seconds((now_ms - std::min(then_ms, now_ms)) / 1'000) + " ago";
}

std::string client_nodes_cell(const std::vector<node_id>& nodes) {
  std::string cell;
  for (const auto node : nodes)
    cell += (cell.empty() ? "" : ",") + std::to_string(node.value);
  return cell;
}

std::string flow_cell(const wire::client_flow& flow) {
  std::string cell;
  for (const auto& each : flow.topics)
    cell += (cell.empty() ? "" : ",") + each.name;
  if (flow.more_topics)
    cell += cell.empty() ? "..." : ",...";
  if (flow.traffic.bytes_per_s > 0)
    cell += (cell.empty() ? "" : " ") + show_bytes(flow.traffic.bytes_per_s) + "/s";
  return text_or_dash(cell);
}

std::string client_table_text(const cluster_clients& all) {
  const auto key = [](std::string wire::client_key::*member) {
    return [member](const client_info& of) { return text_or_dash(of.key.*member); };
  };
  const auto protocol = [](const client_info& of) {
    return std::string{wire::to_text(of.key.protocol)} + (of.key.tls ? "+tls" : "");
  };
  const auto library = [](const client_info& of) {
    return text_or_dash(of.key.library) + (of.key.version.empty() ? "" : "/" + of.key.version);
  };
  const auto nodes = [&](const client_info& of) {
    return of.connections > 0 ? client_nodes_cell(of.nodes)
                              : "left " + time_ago(of.last_ms, all.now_ms);
  };
  const auto throttled = [&](const wire::occurrences& times) {
    return times.count > 0 ? time_ago(times.last_ms, all.now_ms) : "-";
  };
  const auto last_error = [&](const wire::client_error& error) {
    const auto& subject = error.name.empty() ? error.message : error.name;
    return error.times.count == 0 ? "-"
                                  : error.code + (subject.empty() ? "" : " (" + subject + ")") +
                                        " " + time_ago(error.times.last_ms, all.now_ms);
  };
  return table_of(all.clients, {{"CLIENT", key(&wire::client_key::client_id)},
                                {"ADDRESS", key(&wire::client_key::address)},
                                {"IDENTITY", key(&wire::client_key::identity)},
                                {"PROTOCOL", protocol},
                                {"LIBRARY", library},
                                {"NODES", nodes},
                                {"WRITES", &client_info::writes, flow_cell},
                                {"READS", &client_info::reads, flow_cell},
                                {"THROTTLED", &client_info::throttled, throttled},
                                {"LAST ERROR", &client_info::last_error, last_error}});
}

std::string refusal_table_text(const cluster_clients& all) {
  const auto last = [&](const auto& times) { return time_ago(times.last_ms, all.now_ms); };
  return table_of(all.refusals, {{"LAST", &client_refusal::times, last},
                                 {"COUNT", [](const client_refusal& of) { return of.times.count; }},
                                 {"ADDRESS", &client_refusal::address, text_or_dash},
                                 {"USER", &client_refusal::user, text_or_dash},
                                 {"CLIENT", &client_refusal::client_id, text_or_dash},
                                 {"NODES", &client_refusal::nodes, client_nodes_cell},
                                 {"REASON", &client_refusal::reason},
                                 {"MESSAGE", &client_refusal::message}});
}

/// Names the nodes that are missing in the list, and fails if no node has reported.
outcome<cluster_clients> ask_for_clients(context& shared, const wire::client_query& query) {
  admin servers{shared.brief()};
  auto all = list_clients(servers, query);
  if (!all)
    return all;
  for (const auto& each : all->missing)
    shared.complain("node " + std::to_string(each.node.value) + " is left out: " + each.body);
  if (all->now_ms == 0)
    return refuse(errc::forward_failed, "no node has reported its clients", servers.node());
  return all;
}

exit_code print_clients(context& shared, client_list_options options) {
  constexpr std::uint32_t topics_in_cell = 3;
  options.query.topics_max = shared.json ? wire::client_topics_max : topics_in_cell;
  options.query.troubled_secs = options.errors ? client_trouble_secs : 0;
  auto all = ask_for_clients(shared, options.query);
  if (!all)
    return shared.give_up(all.error());
  const auto disconnected = std::erase_if(all->clients, [&](const client_info& each) {
    return each.connections == 0 && !options.all && !options.errors;
  });
  if (shared.json)
    for (const auto& each : all->clients)
      shared.answer(wire::to_json(each), {});
  else
    shared.io.out.put(client_table_text(*all));
  if (all->truncated)
    shared.complain("the list is too long and was cut: name a text or a topic to search for");
  if (all->own_only)
    shared.notice("only the clients of your user are listed; an administrator sees all");
  if (disconnected > 0 && !shared.json)
    shared.notice("--all also lists " + show_count(disconnected, "disconnected client"));
  if (!all->refusals.empty() && !shared.json)
    if (const auto last_ms = all->refusals.front().times.last_ms;
        last_ms + client_trouble_secs * 1'000ULL > all->now_ms)
      shared.notice("a client was refused " + time_ago(last_ms, all->now_ms) +
                    ": see lnc client refused");
  return exit_code::done;
}

exit_code print_refusals(context& shared, const std::string& text) {
  const auto all = ask_for_clients(shared, {.text = text, .refusals_only = true});
  if (!all)
    return shared.give_up(all.error());
  if (all->own_only)
    return shared.give_up(
        refuse(errc::not_authorized,
               "refused logins need an admin rule for '*', or an ACL to describe the cluster")
            .value());
  if (shared.json)
    for (const auto& each : all->refusals)
      shared.answer(wire::to_json(each), {});
  else
    shared.io.out.put(refusal_table_text(*all));
  return exit_code::done;
}

} // namespace

void add_client(CLI::App& app, context& shared) {
  auto* command = app.add_subcommand("client", "list the clients of all nodes, and refused logins");
  command->require_subcommand(1);
  const auto options = std::make_shared<client_list_options>();

  auto* listing = command->add_subcommand(
      "list", "list connected clients with their topics, rates, throttling and last error");
  listing->add_option("text", options->query.text,
                      "part of a client id, address, user, library, topic or error code");
  listing
      ->add_option("-t,--topic", options->query.topics,
                   "only clients that write or read this topic; may be repeated")
      ->allow_extra_args(false);
  listing->add_flag("--all", options->all, "also clients that have disconnected within an hour");
  listing->add_flag("--errors", options->errors,
                    "only clients with an error or throttling within 15 minutes, connected or not");
  listing->callback([&shared, options] {
    shared.action = [&shared, options] { return print_clients(shared, *options); };
  });

  auto* refused = command->add_subcommand(
      "refused", "list the last refused logins and failed TLS handshakes with their cause");
  refused->add_option("text", options->query.text, "part of an address, user, client id or reason");
  refused->callback([&shared, options] {
    shared.action = [&shared, options] { return print_refusals(shared, options->query.text); };
  });
}

} // namespace lance::client::cli
