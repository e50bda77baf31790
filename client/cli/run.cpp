#include "client/cli/run.hpp"

#include <algorithm>
#include <memory>

#include <CLI/CLI.hpp>

#include "client/admin/admin.hpp"
#include "client/cli/input/number_checks.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/servers/contexts.hpp"
#include "runtime/nearest.hpp"

namespace lance::client::cli {

namespace {

std::string check_servers(const std::string& text) {
  const auto parsed = parse_endpoints(text);
  return parsed ? std::string{} : parsed.error().sentence;
}

std::string check_timeout(const std::string& text) {
  const auto ns = parse_duration_ns(text);
  constexpr std::uint64_t longest = 24 * 3'600 * s_in_ns;
  const bool good = ns && *ns >= ms_in_ns && *ns <= longest;
  return good ? std::string{}
              : "'" + text + "' is not a duration from 1ms to 24h, such as 500ms or 30s";
}

void add_globals(CLI::App& app, context& shared) {
  auto* server =
      app.add_option("-s,--server", shared.servers,
                     "server addresses, HOST:PORT[,...]; lnc uses the first that answers")
          ->envname("LANCE_SERVER")
          ->type_name("HOST:PORT")
          ->check(CLI::Validator{[](std::string& text) { return check_servers(text); }, ""})
          ->capture_default_str();
  app.add_option("--context", shared.saved_as,
                 "use the servers, certificates and token that 'lnc context save' saved under this "
                 "name; default: LANCE_CONTEXT, or the current context")
      ->type_name("NAME")
      ->excludes(server);
  app.add_flag("--tls", shared.tls, "use TLS; verify the server with the system's CA certificates");
  const auto file = [&app](const char* flag, std::string& into, const char* variable,
                           const char* help) {
    app.add_option(flag, into, help)->envname(variable)->type_name("FILE");
  };
  file("--tls-ca", shared.security.ca, "LANCE_TLS_CA",
       "use TLS; verify the server with these CA certificates (PEM)");
  file("--tls-cert", shared.security.cert, "LANCE_TLS_CERT",
       "use TLS; present this client certificate (PEM)");
  file("--tls-key", shared.security.key, "LANCE_TLS_KEY", "private key of --tls-cert (PEM)");
  app.add_option("--tls-server-name", shared.security.server_name,
                 "name in the server's certificate, if it differs from the host in --server")
      ->type_name("NAME");
  file("--token-file", shared.token_file, "LANCE_TOKEN_FILE",
       "authenticate with the token in this file");
  app.add_option("--user", shared.user, "log in as this user, with its password")
      ->envname("LANCE_USER")
      ->type_name("NAME");
  file("--password-file", shared.password_file, "LANCE_PASSWORD_FILE",
       "file with the password of --user; default: LANCE_PASSWORD, or ask at the terminal");
  app.add_option("--timeout", shared.timeout, "how long to wait for an answer")
      ->type_name("TIME")
      ->check(CLI::Validator{[](std::string& text) { return check_timeout(text); }, ""})
      ->capture_default_str();
  app.add_flag("--json", shared.json, "machine-readable output, one object per line");
  app.add_flag("-q,--quiet", shared.quiet, "no notices on stderr");
  app.set_version_flag("-V,--version", "lnc " + std::string{library_version()});
}

// The flag or command that may have been meant by a word which is none; else empty.
std::string meant_by(const std::string& word, const CLI::App& command, const CLI::App& all) {
  std::vector<std::string> known;
  if (word.starts_with('-')) {
    for (const auto* from : {&command, &all})
      for (const auto* option : from->get_options())
        for (const auto& name : option->get_lnames())
          known.push_back("--" + name);
  } else {
    for (const auto* one : command.get_subcommands([](const CLI::App*) { return true; }))
      known.push_back(one->get_name());
  }
  const auto flag = word.substr(0, word.find('='));
  const auto meant = runtime::nearest(flag, known);
  return meant == flag ? std::string{} : meant;
}

// Help and version are answers; the rest is a mistake in the words.
exit_code tell(const CLI::App& app, const CLI::ParseError& why, console& io) {
  if (why.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success)) {
    const bool version = dynamic_cast<const CLI::CallForVersion*>(&why) != nullptr;
    const bool all = dynamic_cast<const CLI::CallForAllHelp*>(&why) != nullptr;
    const auto mode = all ? CLI::AppFormatMode::All : CLI::AppFormatMode::Normal;
    io.out.put(version ? std::string{why.what()} + "\n" : app.help("", mode));
    return exit_code::done;
  }
  const CLI::App* deepest = &app;
  while (!deepest->get_subcommands().empty())
    deepest = deepest->get_subcommands().front();
  if (deepest->get_require_subcommand_min() > 0 && app.remaining(true).empty()) {
    io.errors.put(app.help()); // of the commands that could have been named
    return exit_code::usage;
  }
  std::string mistake = why.what();
  // A misspelt command is first missed, and only then unexpected.
  const bool missed = dynamic_cast<const CLI::RequiredError*>(&why) != nullptr &&
                      deepest->get_require_subcommand_min() > 0;
  const auto strange = app.remaining(true);
  if (dynamic_cast<const CLI::ExtrasError*>(&why) != nullptr) // which names them in reverse
    mistake = std::string{"unexpected argument"} + (strange.size() > 1 ? "s: " : ": ") +
              CLI::detail::join(strange, " ");
  if (missed && !strange.empty() && !strange.front().starts_with('-'))
    mistake = "'" + strange.front() + "' is not a command";
  for (const auto& word : strange)
    if (const auto meant = meant_by(word, *deepest, app); !meant.empty()) {
      mistake += "; did you mean " + meant + "?";
      break;
    }
  io.errors.put("lnc: " + mistake + "\nTry 'lnc -h' or 'lnc COMMAND -h'.\n");
  return exit_code::usage;
}

} // namespace

exit_code run(std::vector<std::string> words, console& io, std::span<const add_command> offline) {
  context shared{io};
  CLI::App app{
      "The command-line tool of LANCE: produce and consume records, manage topics and clusters.",
      "lnc"};
  app.require_subcommand(1);
  app.fallthrough(); // global options may stand behind the command
  app.footer(
      "Global options, such as --server and --json, may also follow the command.\n"
      "Exit codes: 0 done, 1 failed, 2 wrong usage, 3 not found, 4 authentication failed or "
      "permission denied, 5 unavailable (a retry may help), 6 retention removed records before "
      "they were read (with --strict: saved), 10 damaged data.");
  add_globals(app, shared);
  for (const auto add : online_commands)
    add(app, shared);
  for (const auto add : offline)
    add(app, shared);
  add_completion(app, shared);
  check_numbers(app);

  if (names_context(words))
    ignore_environment(app);
  std::reverse(words.begin(), words.end()); // as CLI11 takes them
  try {
    app.parse(std::move(words));
  } catch (const CLI::ParseError& why) {
    return tell(app, why, io);
  }
  if (!shared.offline)
    if (const auto chosen = choose_servers(app, shared); !chosen)
      return shared.give_up(chosen.error());
  auto end = shared.action();
  if (!io.out.flush() && end == exit_code::done) {
    shared.complain("the output could not be written");
    end = exit_code::failed;
  }
  return end;
}

} // namespace lance::client::cli
