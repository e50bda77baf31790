#include "client/cli/commands/acls.hpp"

#include <memory>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/admin/clients.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/acl_warning.hpp"
#include "cluster/security/acl_words.hpp"
#include "wire/json_layout.hpp"

namespace lance::client::cli {

namespace {

struct acl_options {
  wire::acl entry;
  std::string operation;
  std::string resource;
  bool prefixed = false;
  bool deny = false;
};

/// Leaves out `unknown` and `any`, which no ACL has.
template <class E>
CLI::IsMember is_acl_word() {
  const auto words = words_of(E{});
  return CLI::IsMember{std::vector<std::string>{words.begin() + 2, words.end()}};
}

exit_code change_acl(context& shared, const acl_options& options, bool add) {
  auto entry = options.entry;
  entry.operation = *wire::parse_word<wire::acl_operation>(options.operation);
  entry.resource = *wire::parse_word<wire::acl_resource>(options.resource);
  entry.pattern = options.prefixed ? wire::acl_pattern::prefixed : wire::acl_pattern::literal;
  entry.permission = options.deny ? wire::acl_permission::deny : wire::acl_permission::allow;
  if (const auto why = why_invalid(entry); !why.empty())
    return shared.wrong_usage(std::string{why});
  admin cluster{shared.brief()};
  if (!add) {
    const auto stored =
        cluster.describe_acls({entry.resource, entry.pattern, entry.name, entry.principal,
                               entry.host, entry.operation, entry.permission});
    if (!stored)
      return shared.give_up(stored.error());
    if (stored->empty()) {
      shared.complain("there is no such ACL: see lnc acl list --cluster");
      return exit_code::not_found;
    }
  }
  const auto done = add ? cluster.change_access(wire::added_acls{{entry}})
                        : cluster.change_access(wire::removed_acls{{entry}});
  if (done && add)
    for (const auto& warning : {warning_of(entry), warning_of_principal(cluster, entry),
                                warning_of_group_denial(cluster, entry)})
      if (!warning.empty())
        shared.complain(printable_in_line("warning: " + warning));
  return done ? exit_code::done : shared.give_up(done.error());
}

void add_acl_change(CLI::App& acl, context& shared, const char* name, const char* help, bool add) {
  const auto options = std::make_shared<acl_options>();
  auto* command = acl.add_subcommand(name, help);
  command
      ->add_option("principal", options->entry.principal,
                   "User:NAME, Group:NAME, or User:* for all")
      ->required();
  command->add_option("operation", options->operation, "operation, as Kafka defines it")
      ->required()
      ->check(is_acl_word<wire::acl_operation>());
  command->add_option("resource", options->resource, "type of the resource")
      ->required()
      ->check(is_acl_word<wire::acl_resource>());
  command
      ->add_option("name", options->entry.name,
                   "name of the resource, or * for all; that of the cluster is kafka-cluster")
      ->required();
  command->add_flag("--prefixed", options->prefixed, "match all names that begin with the name");
  command->add_flag("--deny", options->deny, "deny the operation, whatever else allows it");
  command->add_option("--host", options->entry.host, "address of the client; default: all")
      ->type_name("ADDRESS");
  command->add_flag("--cluster")->description("may be left out: only the cluster stores ACLs");
  command->callback([&shared, options, add] {
    shared.action = [&shared, options, add] { return change_acl(shared, *options, add); };
  });
}

outcome<wire::access_decision> ask_decision(admin& servers, const wire::access_check& asked) {
  const auto payload = wire::to_json(asked);
  return servers.ask(
      {wire::command::describe_access, as_bytes(payload), wire::command::topic_response},
      wire::reply_from_json<wire::access_decision>);
}

void explain_decision(context& shared, const wire::access_decision& decision) {
  if (decision.cause == "groups_unknown")
    shared.notice(
        "the token does not tell its groups, so each DENY for its issuer's groups applies: "
        "check the issuer's scopes, groups_claim and groups_separator");
  else
    shared.notice(printable_in_line("cause: " + decision.cause));
  for (const auto& each : decision.acls)
    shared.notice(printable_in_line("ACL " + cluster::acl_arguments(each)));
}

} // namespace

void add_acl_changes(CLI::App& acl, context& shared) {
  add_acl_change(acl, shared, "add", "add an ACL to the cluster", true);
  add_acl_change(acl, shared, "delete", "delete an ACL from the cluster", false);
}

std::optional<exit_code> print_decision(context& shared, wire::access_check asked) {
  admin servers{shared.brief()};
  auto decision = ask_decision(servers, asked);
  if (decision && decision->has_groups && asked.groups.empty()) {
    const auto latest = latest_client_of(servers, asked.identity, asked.address);
    if (!latest)
      return shared.give_up(latest.error());
    if (const auto& seen = *latest) {
      asked.groups = seen->groups;
      std::string names;
      for (const auto& each : asked.groups)
        names += ' ' + each;
      shared.notice(printable_in_line("groups of the user's latest client, at " +
                                      seen->key.address + ":" + (names.empty() ? " none" : names)));
      decision = ask_decision(servers, asked);
    } else {
      shared.complain("warning: no recent client of this user is known, so its groups are not "
                      "counted: name them with --member-of");
    }
  }
  if (!decision)
    return shared.give_up(decision.error());
  if (decision->cause.empty())
    return std::nullopt;
  shared.answer(nlohmann::ordered_json{{"allowed", decision->allowed},
                                       {"cause", decision->cause},
                                       {"acls", wire::json_writer::value_of(decision->acls)},
                                       {"groups", asked.groups}},
                decision->allowed ? "allowed" : "denied");
  explain_decision(shared, *decision);
  return decision->allowed ? exit_code::done : exit_code::refused;
}

exit_code list_acls(context& shared) {
  const auto acls = admin{shared.brief()}.describe_acls();
  if (!acls)
    return shared.give_up(acls.error());
  for (const auto& each : *acls) {
    const nlohmann::ordered_json line{
        {"principal", each.principal},           {"operation", to_text(each.operation)},
        {"resource", to_text(each.resource)},    {"name", each.name},
        {"pattern", to_text(each.pattern)},      {"host", each.host},
        {"permission", to_text(each.permission)}};
    shared.answer(line, printable_in_line(cluster::acl_arguments(each)));
  }
  return exit_code::done;
}

} // namespace lance::client::cli
