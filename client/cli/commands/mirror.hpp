// The files of `lnc mirror` share these options and commands. mirror.cpp has the words and the
// commands for links, and the other files are named after theirs. Each command blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/admin/mirrors.hpp"
#include "client/cli/output/context.hpp"
#include "client/schemas/registry.hpp"

namespace CLI {
class App;
} // namespace CLI

namespace lance::client::cli {

struct mirror_options {
  std::string link;
  std::vector<std::string> topics; ///< Each text is a name or a pattern.
  wire::mirror_order order;        ///< The order's time-out also bounds `status --wait`.
  bool yes = false;
  bool dry_run = false;
  bool undo = false;
  bool partitions = false;
  bool wait = false;
  bool check = false;
  std::vector<std::string> groups;
};

struct missing_options {
  std::string link;
  std::string topic;
  std::optional<std::uint32_t> partition;
  std::optional<std::uint64_t> count;
  std::optional<std::string> format;
  bool hex = false;
  bool raw = false;
  bool decode = false;
  schemas::registry_options registry;
};

// The next functions are in mirror_status.cpp.

/// Describes a link that must exist, and topics of which each name or pattern must select one.
[[nodiscard]] outcome<wire::mirror_list> find_link(admin& server,
                                                   const wire::describe_mirrors_request& asked);
/// Asks until `ended` accepts an answer, and returns the last answer, also after `limit` or an
/// interrupt. The servers may be unavailable for --timeout, as during an election.
[[nodiscard]] outcome<wire::mirror_list>
watch_mirrors(context& shared, admin& server, const wire::describe_mirrors_request& asked,
              std::chrono::nanoseconds limit,
              const std::function<bool(const wire::mirror_list&)>& ended);
/// Prints the topic's state, error and remedy on stderr.
void complain_of_mirror(const context& shared, const wire::mirror_topic_status& topic);
[[nodiscard]] exit_code show_mirror_status(context& shared, const mirror_options& options);

// The next functions are in mirror_operations.cpp.

/// Prints the result of --dry-run. The command fails if a note blocks.
[[nodiscard]] exit_code show_mirror_survey(context& shared, const wire::mirror_survey& survey,
                                           const std::string& link);
/// Runs one of the verbs from `forward` on, and waits for its end.
[[nodiscard]] exit_code operate_mirror(context& shared, wire::mirror_verb verb,
                                       const mirror_options& options);

[[nodiscard]] exit_code roll_back_groups(context& shared, const mirror_options& options);

// The next function is in mirror_translate.cpp.
void add_mirror_translate(CLI::App& mirror, context& shared);

// The next function is in mirror_missing.cpp.

[[nodiscard]] exit_code print_missing(context& shared, const missing_options& options);

} // namespace lance::client::cli
