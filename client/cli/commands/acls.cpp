#include "client/cli/commands/acls.hpp"

#include <memory>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/acl_text.hpp"
#include "client/cli/output/acl_warning.hpp"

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
    for (const auto& warning : {warning_of(entry), warning_of_principal(cluster, entry)})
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

} // namespace

void add_acl_changes(CLI::App& acl, context& shared) {
  add_acl_change(acl, shared, "add", "add an ACL to the cluster", true);
  add_acl_change(acl, shared, "delete", "delete an ACL from the cluster", false);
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
    shared.answer(line, printable_in_line(acl_arguments(each)));
  }
  return exit_code::done;
}

} // namespace lance::client::cli
