// Servers by name: which context a command uses. `lnc context` changes them (context_commands.cpp);
// the file is described in context_file.hpp.
//
// What counts, first: flags; the environment (LANCE_SERVER, ...); the context. A context is used as
// a whole or not at all: its token never goes to servers that are named elsewhere.
#pragma once

#include <string>
#include <vector>

#include "client/cli/output/context.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

struct context_table;

/// Whether the command line has --context. Then the environment's servers, certificates and token
/// are not meant, and ignore_environment() keeps `app` from reading them. Before it parses.
[[nodiscard]] bool names_context(const std::vector<std::string>& words);
void ignore_environment(CLI::App& app);

/// Says on stderr which values of the environment are used in place of the context that was chosen
/// to be in use. Silent where both say the same, and where no context is in use.
void warn_of_variables(CLI::App& app, const context& shared, const context_table& table);

/// Before a command asks servers: fills the global options that are not given from the context in
/// use, if there is one, and reads the token. After `app` has parsed.
[[nodiscard]] tried<> choose_servers(CLI::App& app, context& shared);
/// Fills the options as choose_servers() does, but reads no token, password or saved login.
[[nodiscard]] tried<> choose_without_login(CLI::App& app, context& shared);

/// Ends the saved login of a context, and warns if its refresh token may still be valid. Blocks.
[[nodiscard]] tried<> log_out_of(const context& shared, const std::string& context_name);
/// Translates the failure of a token file, a saved login or an issuer, in which no server has a
/// part.
[[nodiscard]] trouble trouble_of_login(const failure& what);

} // namespace lance::client::cli
