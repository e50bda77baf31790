// The commands of `lnc`. Each adds its words and options below `app`, and sets context::action when
// it is the one named.
#pragma once

#include <array>

#include "client/cli/output/context.hpp"

namespace CLI {
class App;
}

namespace lance::client::cli {

using add_command = void (*)(CLI::App& app, context& shared);

void add_produce(CLI::App& app, context& shared);
void add_consume(CLI::App& app, context& shared);
void add_topic(CLI::App& app, context& shared);
void add_group(CLI::App& app, context& shared);
void add_transaction(CLI::App& app, context& shared);
void add_client(CLI::App& app, context& shared);
void add_cluster(CLI::App& app, context& shared);
void add_tee(CLI::App& app, context& shared);
void add_mirror(CLI::App& app, context& shared);
void add_remote(CLI::App& app, context& shared);
void add_user(CLI::App& app, context& shared);
void add_quota(CLI::App& app, context& shared);
void add_apply(CLI::App& app, context& shared);
void add_bench(CLI::App& app, context& shared);
void add_export(CLI::App& app, context& shared);
void add_import(CLI::App& app, context& shared);
void add_backup(CLI::App& app, context& shared);
void add_restore(CLI::App& app, context& shared);
void add_context(CLI::App& app, context& shared);
void add_login(CLI::App& app, context& shared);
void add_support(CLI::App& app, context& shared);
void add_demo(CLI::App& app, context& shared);
void add_completion(CLI::App& app, context& shared);

/// In the order help lists them.
inline constexpr std::array online_commands{
    add_produce, add_consume, add_topic,   add_group,  add_transaction, add_client,
    add_cluster, add_tee,     add_mirror,  add_remote, add_user,        add_quota,
    add_apply,   add_bench,   add_export,  add_import, add_backup,      add_restore,
    add_context, add_login,   add_support, add_demo};

} // namespace lance::client::cli
