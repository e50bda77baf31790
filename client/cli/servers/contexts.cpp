#include "client/cli/servers/contexts.hpp"

#include <algorithm>
#include <filesystem>

#include <CLI/CLI.hpp>
#include <sys/stat.h>
#include <unistd.h>

#include "client/cli/servers/password_login.hpp"
#include "client/cli/servers/saved_contexts.hpp"
#include "client/cli/servers/saved_login.hpp"
#include "runtime/saved_text.hpp"

namespace lance::client::cli {

namespace {

CLI::Option* option_of(CLI::App& app, std::string_view key) {
  return app.get_option("--" + std::string{key});
}

// On the command line: a variable alone does not count.
bool is_given(CLI::App& app, std::string_view key) {
  return std::ranges::contains(app.parse_order(), option_of(app, key));
}

// --- variables beside a context ------------------------------------------------------------------

bool mean_the_same(const CLI::Option& option, const std::string& one, const std::string& other) {
  namespace files = std::filesystem;
  if (option.get_type_name() == "FILE")
    return files::absolute(one).lexically_normal() == files::absolute(other).lexically_normal();
  const auto servers = parse_endpoints(one);
  const auto others = parse_endpoints(other);
  return one == other || (servers && others && *servers == *others);
}

// Each value that a variable replaces, and what is left out because LANCE_SERVER names the servers.
void tell_of_variables(CLI::App& app, const context& shared, const saved_context& saved) {
  const bool servers_named = option_of(app, "server")->count() > 0 && !is_given(app, "server");
  std::string unused;
  for (const auto& each : saved.options) {
    const auto& option = *option_of(app, each.key);
    if (option.count() == 0 && servers_named && each.key != "timeout")
      unused += (unused.empty() ? "" : ", ") + each.key;
    if (option.count() == 0 || is_given(app, each.key))
      continue;
    if (const auto& value = option.results().front(); !mean_the_same(option, value, each.value))
      shared.notice("lnc uses " + value + " (" + option.get_envname() + "), not the " + each.key +
                    " of context '" + saved.name + "', " + each.value);
  }
  if (!unused.empty())
    shared.notice("because LANCE_SERVER is set, lnc does not use these options of context '" +
                  saved.name + "': " + unused);
}

// --- without a context ---------------------------------------------------------------------------

// It has no contexts of ours, whether or not it can be read.
bool is_home_of_another_user() {
  struct stat facts {};
  return environment("XDG_CONFIG_HOME").empty() &&
         ::stat(environment("HOME").c_str(), &facts) == 0 && facts.st_uid != ::geteuid();
}

// The file cannot be read, or not as a whole. A command that was to use a context must not go to
// other servers; the others need none.
tried<> do_without(const context& shared, const trouble& why) {
  const auto text = runtime::read_saved_file(path_of_contexts());
  if (!shared.saved_as.empty() || (text && !current_in(*text).empty()))
    return tl::unexpected{why};
  if (!is_home_of_another_user())
    shared.notice(why.what + "; lnc continues without contexts, with " + shared.servers);
  return {};
}

// Fills the global options that are not given from the context in use, if there is one.
tried<> use_context(CLI::App& app, context& shared) {
  if (is_given(app, "server"))
    return {};
  const auto found = read_contexts();
  const bool by_flag = !shared.saved_as.empty();
  if (!by_flag && found)
    warn_of_variables(app, shared, found->table);
  if (option_of(app, "server")->count() > 0) {
    shared.chosen_by = "LANCE_SERVER";
    return {};
  }
  if (!by_flag)
    shared.saved_as = environment("LANCE_CONTEXT");
  if (!found)
    return do_without(shared, found.error());
  if (shared.saved_as.empty())
    shared.saved_as = found->table.current;
  if (shared.saved_as.empty())
    return {};
  const auto* saved = found->table.find(shared.saved_as);
  if (saved == nullptr)
    return tl::unexpected{no_such_context(found->table, shared.saved_as)};
  shared.chosen_by = "context " + shared.saved_as;
  for (const auto& each : saved->options) {
    auto* option = option_of(app, each.key);
    if (option->count() > 0)
      continue;
    try {
      option->add_result(each.value);
      option->run_callback();
    } catch (const CLI::Error& why) {
      return gives_up(exit_code::failed,
                      found->path + ": line " + std::to_string(each.line) + ": " + why.what());
    }
  }
  return {};
}

// The first call shows a missing file or a login that has ended before the command begins.
tried<> use_token_source(context& shared, token_function source) {
  if (const auto token = source(); !token)
    return tl::unexpected{trouble_of_login(token.error())};
  shared.token_source = std::move(source);
  return {};
}

} // namespace

bool names_context(const std::vector<std::string>& words) {
  return std::ranges::any_of(words, [](const std::string& word) {
    return word == "--context" || word.starts_with("--context=");
  });
}

void ignore_environment(CLI::App& app) {
  for (const auto key : context_keys)
    option_of(app, key)->envname({});
}

void warn_of_variables(CLI::App& app, const context& shared, const context_table& table) {
  const auto chosen = environment("LANCE_CONTEXT");
  const bool other = !chosen.empty() && !table.current.empty() && chosen != table.current;
  if (other && option_of(app, "server")->count() == 0)
    shared.notice("lnc uses context '" + chosen + "' (LANCE_CONTEXT), not '" + table.current + "'");
  if (const auto* saved = table.find(chosen.empty() ? table.current : chosen))
    tell_of_variables(app, shared, *saved);
}

tried<> choose_servers(CLI::App& app, context& shared) {
  // A flag comes before a variable, and a variable before the context.
  const auto rank_of = [&app](std::string_view key) {
    return is_given(app, key) ? 2 : option_of(app, key)->count() > 0 ? 1 : 0;
  };
  const int user_rank = rank_of("user");
  const int token_rank = rank_of("token-file");
  if (auto used = use_context(app, shared); !used)
    return used;
  // A saved login comes before the context's own user or token file.
  if (user_rank == 0 && token_rank == 0 && !is_given(app, "password-file") &&
      !shared.saved_as.empty() && has_saved_login(shared.saved_as)) {
    shared.user.clear();
    shared.token_file.clear();
    return use_token_source(shared, token_of_saved_login(shared.saved_as, shared.servers));
  }
  if (!shared.user.empty() && !shared.token_file.empty()) {
    if (user_rank == token_rank)
      return gives_up(exit_code::usage,
                      "use either --user (LANCE_USER) or --token-file (LANCE_TOKEN_FILE)");
    (user_rank > token_rank ? shared.token_file : shared.user).clear();
  }
  if (!shared.user.empty())
    return use_password(shared);
  if (is_given(app, "password-file"))
    return gives_up(exit_code::usage, "--password-file needs --user");
  if (shared.token_file.empty())
    return {};
  return use_token_source(shared, token_from_file(shared.token_file));
}

tried<> choose_without_login(CLI::App& app, context& shared) {
  return use_context(app, shared);
}

tried<> log_out_of(const context& shared, const std::string& context_name) {
  const auto warning = end_saved_login(context_name);
  if (!warning)
    return tl::unexpected{trouble_of_login(warning.error())};
  if (*warning)
    shared.complain(**warning);
  return {};
}

trouble trouble_of_login(const failure& what) {
  return {exit_code_of(what), what.sentence};
}

} // namespace lance::client::cli
