// `lnc context`: saves servers under a name, and chooses among them.
#include <algorithm>
#include <filesystem>
#include <memory>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/commands/commands.hpp"
#include "client/cli/input/plain_file.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/json_text.hpp"
#include "client/cli/servers/client_token.hpp"
#include "client/cli/servers/contexts.hpp"
#include "client/cli/servers/saved_contexts.hpp"
#include "client/cli/servers/saved_login.hpp"
#include "runtime/shell_word.hpp"
#include "runtime/user_file.hpp"

namespace lance::client::cli {

namespace {

namespace files = std::filesystem;

// `change` gets what is in the file now, and returns the new text; empty: it has told why not.
template <class Change>
exit_code change_file(context& shared, Change change) {
  const auto path = path_of_contexts();
  const auto fail = [&](const std::string& why) {
    shared.complain(path + ": " + why);
    return exit_code::failed;
  };
  if (path.empty()) {
    shared.complain("cannot save contexts: neither HOME nor XDG_CONFIG_HOME is set");
    return exit_code::failed;
  }
  std::error_code fault;
  files::create_directories(files::path{path}.parent_path(), fault);
  if (fault)
    return fail("cannot create the directory: " + fault.message());
  const auto held = runtime::user_file_lock::take(path, true);
  if (!held)
    return fail(describe_error(held.error()));
  const auto now = read_contexts();
  if (!now)
    return shared.give_up(now.error());
  std::string text;
  if (const auto end = change(*now, text); end != exit_code::done)
    return end;
  const auto written = replace_private_file(path, text);
  return written ? exit_code::done : fail(describe_error(written.error()));
}

// The options of this command line and its environment, so that they mean the same elsewhere.
saved_context given_options(CLI::App& app, const std::string& name) {
  saved_context given{name, {}};
  for (const auto key : context_keys) {
    const auto* option = app.get_option("--" + std::string{key});
    if (option->count() == 0)
      continue;
    auto value = option->results().front();
    if (option->get_type_name() == "FILE")
      value = files::absolute(value).lexically_normal().string();
    given.options.push_back({std::string{key}, value});
  }
  return given;
}

bool same_options(const saved_context& one, const saved_context& other) {
  return std::ranges::is_permutation(one.options, other.options, [](const auto& a, const auto& b) {
    return a.key == b.key && a.value == b.value;
  });
}

// So that it can be saved again.
void tell_of_lost(const context& shared, const saved_context& gone) {
  std::string options;
  for (const auto& each : gone.options)
    options += " --" + each.key + (each.key == "tls" ? "" : " " + runtime::shell_word(each.value));
  shared.notice("will be lost: context '" + gone.name + "':" + options);
}

exit_code save_context(CLI::App& app, context& shared, const std::string& name) {
  if (!valid_context_name(name))
    return shared.wrong_usage("'" + name +
                              "' is not a name: use 1 to 64 characters of A-Z a-z 0-9 - _ .");
  const auto given = given_options(app, name);
  if (given.value_of("server").empty())
    return shared.wrong_usage("context save: name the servers with --server or LANCE_SERVER");
  if (!shared.token_file.empty())
    if (const auto token = read_token(shared.token_file); !token)
      return shared.give_up(token.error());
  const auto end = change_file(shared, [&](const saved_contexts& now, std::string& text) {
    if (const auto* before = now.table.find(name);
        before != nullptr && !same_options(*before, given))
      tell_of_lost(shared, *before);
    text = with_context(now.text, given);
    const auto again = parse_contexts(text);
    const auto* kept = again ? again->find(name) : nullptr;
    const auto same = [&](const context_option& one) {
      return kept != nullptr && kept->value_of(one.key) == one.value;
    };
    for (const auto& one : given.options)
      if (!same(one))
        return shared.wrong_usage("--" + one.key + ": '" + one.value +
                                  "' cannot be saved: rename the file");
    return exit_code::done;
  });
  if (end == exit_code::done)
    shared.notice("saved context '" + name + "': use it with --context " + name +
                  ", or for all commands with 'lnc context use " + name + "'");
  return end;
}

exit_code choose_context(CLI::App& app, context& shared, const std::string& name, bool none) {
  if (name.empty() != none)
    return shared.wrong_usage("context use: give a NAME, or --none for no context");
  return change_file(shared, [&](const saved_contexts& now, std::string& text) {
    if (!none && now.table.find(name) == nullptr)
      return shared.give_up(no_such_context(now.table, name));
    text = with_current(now.text, name);
    warn_of_variables(app, shared, {name, now.table.contexts});
    return exit_code::done;
  });
}

exit_code delete_context(context& shared, const std::string& name) {
  return change_file(shared, [&](const saved_contexts& now, std::string& text) {
    const auto* gone = now.table.find(name);
    if (gone == nullptr)
      return shared.give_up(no_such_context(now.table, name));
    if (has_saved_login(name))
      if (const auto ended = log_out_of(shared, name); !ended)
        return shared.give_up(ended.error());
    tell_of_lost(shared, *gone);
    if (now.table.current == name)
      shared.notice("no context is in use then: commands that name no servers use " +
                    std::string{default_server});
    text = without_context(now.table.current == name ? with_current(now.text, {}) : now.text, name);
    return exit_code::done;
  });
}

exit_code list_contexts(CLI::App& app, context& shared) {
  const auto found = read_contexts();
  if (!found)
    return shared.give_up(found.error());
  const auto& table = found->table;
  warn_of_variables(app, shared, table);
  std::size_t width = 0;
  for (const auto& each : table.contexts)
    width = std::max(width, each.name.size());
  for (const auto& each : table.contexts) {
    const bool current = each.name == table.current;
    if (shared.json) {
      nlohmann::ordered_json object{{"name", each.name}, {"current", current}};
      for (const auto& option : each.options) {
        auto member = option.key;
        std::ranges::replace(member, '-', '_');
        object[member] = option.value;
      }
      shared.io.out.put(json_text(object) + "\n");
    } else {
      shared.io.out.put(printable((current ? "* " : "  ") + each.name +
                                  std::string(width - each.name.size() + 2, ' ') +
                                  std::string{each.value_of("server")} + "\n"));
    }
  }
  if (table.contexts.empty())
    shared.notice("there are no contexts: save one with 'lnc context save NAME --server HOST'");
  return exit_code::done;
}

} // namespace

void add_context(CLI::App& app, context& shared) {
  auto* command = app.add_subcommand("context", "save servers under a name, and choose among them");
  command->require_subcommand(1);
  const auto name = std::make_shared<std::string>();
  const auto add = [&](const char* word, const char* help, bool named, const auto& deed) {
    auto* added = command->add_subcommand(word, help);
    if (named)
      added->add_option("name", *name, "name of the context")->required();
    added->callback([&shared, deed] {
      shared.action = deed;
      shared.offline = true;
    });
    return added;
  };
  add("list", "list the contexts; * marks the current one", false,
      [&app, &shared] { return list_contexts(app, shared); });
  add("save", "save the servers, certificates, token file and timeout of this command line", true,
      [&app, &shared, name] { return save_context(app, shared, *name); });
  const auto none = std::make_shared<bool>(false);
  auto* chosen =
      add("use", "use a context for all commands that name no servers", false,
          [&app, &shared, name, none] { return choose_context(app, shared, *name, *none); });
  chosen->add_option("name", *name, "name of the context");
  chosen->add_flag("--none", *none, "use no context");
  add("delete", "delete a context", true,
      [&shared, name] { return delete_context(shared, *name); });
}

} // namespace lance::client::cli
