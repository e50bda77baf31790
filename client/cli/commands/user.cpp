// `lnc user` manages the users that the cluster stores, with passwords of their choice.
#include <memory>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/password_text.hpp"
#include "client/cli/output/losses.hpp"
#include "runtime/scram.hpp"

namespace lance::client::cli {

namespace {

struct user_words {
  std::string name;
  std::string password_file;
};

runtime::text_or_cause new_password_of(const user_words& words) {
  if (!words.password_file.empty())
    return password_in_file(words.password_file);
  const std::string otherwise = "use --from FILE, or --from - for standard input";
  auto typed = ask_for_password("New password: ", otherwise);
  if (typed && ask_for_password("New password again: ", otherwise) != typed)
    return tl::unexpected{std::string{"the two passwords differ"}};
  return typed;
}

exit_code set_user(context& shared, const user_words& words) {
  const auto password = new_password_of(words);
  if (!password)
    return shared.wrong_usage("cannot read the new password: " + password.error());
  const auto keys = runtime::make_scram_keys(as_bytes(*password));
  if (!keys) {
    shared.complain("cannot set the password: the system's random number generator failed");
    return exit_code::failed;
  }
  admin server{shared.brief()};
  // lnc logs in with SHA-256, so that password is last: a user may be changing its own.
  for (const auto hash : {runtime::scram_hash::sha_512, runtime::scram_hash::sha_256})
    if (const auto done = server.change_access(wire::changed_password{
            words.name, hash == runtime::scram_hash::sha_512, to_text(password_of(*keys, hash))});
        !done)
      return shared.give_up(done.error());
  return exit_code::done;
}

exit_code list_users(context& shared, const user_words&) {
  const auto stored = admin{shared.brief()}.describe_access();
  if (!stored)
    return shared.give_up(stored.error());
  for (const auto& each : stored->tokens) {
    const bool is_token = each.password_256 == 0 && each.password_512 == 0;
    const std::string login = is_token ? "token" : "password";
    shared.answer(nlohmann::ordered_json{{"name", each.name}, {"login", login}},
                  each.name + "  " + login);
  }
  return exit_code::done;
}

exit_code remove_user(context& shared, const user_words& words) {
  warn_of_loss(shared, "the access of clients that log in as '" + words.name + "'");
  const auto done = admin{shared.brief()}.change_access(wire::revoked_token{words.name});
  return done ? exit_code::done : shared.give_up(done.error());
}

} // namespace

void add_user(CLI::App& app, context& shared) {
  auto* user = app.add_subcommand("user", "manage the users that the cluster stores");
  user->require_subcommand(1);
  const auto words = std::make_shared<user_words>();
  const auto subcommand = [&](const char* name, const char* help,
                              exit_code (*action)(context&, const user_words&)) {
    auto* command = user->add_subcommand(name, help);
    command->callback([&shared, words, action] {
      shared.action = [&shared, words, action] { return action(shared, *words); };
    });
    return command;
  };
  auto* setting =
      subcommand("set", "create a user with a password, or change its password", set_user);
  setting->add_option("name", words->name, "name of the user, without : and =")->required();
  setting
      ->add_option("--from", words->password_file,
                   "file with the new password; - is standard input; default: ask at the terminal")
      ->type_name("FILE");
  subcommand("list", "list the users, and whether each has a password or a token", list_users);
  subcommand("remove", "remove a user; its ACLs stay", remove_user)
      ->add_option("name", words->name, "name of the user")
      ->required();
}

} // namespace lance::client::cli
