// A problem tells the person on call what is wrong, since when, who is hit and which command
// helps. docs/api/now.md explains the members. The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/types.hpp"
#include "wire/acknowledgements.hpp"
#include "wire/finding.hpp"
#include "wire/problem_kinds.hpp"
#include "wire/recent_changes.hpp"
#include "wire/symptoms.hpp"

namespace lance::client {

using wire::problem_severity;
using wire::suggested_command;

struct affected_names {
  std::vector<std::string> names{};
  std::size_t total = 0; ///< The count includes the names that the list leaves out.

  /// Removes repeated names, counts the others, and keeps the first ten.
  void shorten();
  static void layout(auto& self, auto& io) {
    io("names", self.names);
    io("total", self.total);
  }
};

/// The reach says who is hit by a problem, besides those that the problem names.
enum class problem_reach : std::uint8_t {
  named,
  readers,      ///< The readers of the problem's topics are hit.
  writers,      ///< The writers of the problem's topics are hit, or all if it has none.
  topic_users,  ///< The readers and writers of the problem's topics are hit, or all if it has none.
  node_writers, ///< The clients that write through the problem's nodes are hit.
};

struct problem {
  std::string kind{};
  problem_severity severity = problem_severity::warning;
  std::string title{}; ///< The title is a short clause that begins with a common word.
  std::string cause{};
  std::string remedy{};
  std::vector<suggested_command> commands{};
  std::optional<std::uint64_t> since_ms{};
  std::vector<node_id> nodes{};
  affected_names topics{};
  affected_names groups{};
  affected_names clients{};
  problem_reach reach = problem_reach::named;
  std::vector<wire::concerned_partition> partitions{};
  std::string subject{}; ///< Without a subject, the id has the first names that the problem has.
  std::string id{};
  std::optional<wire::acknowledgement> acknowledged{};
  std::vector<wire::recent_change> changes{}; ///< These came just before, and may be unrelated.

  /// An acknowledged warning leaves the console green. A critical problem always counts.
  [[nodiscard]] bool is_urgent() const noexcept {
    return severity == problem_severity::critical ||
           (severity == problem_severity::warning && !acknowledged);
  }
  static void layout(auto& self, auto& io) {
    io("kind", self.kind);
    io("id", self.id);
    io("acknowledged", self.acknowledged);
    io("severity", self.severity);
    io("title", self.title);
    io("cause", self.cause);
    io("remedy", self.remedy);
    io("commands", self.commands);
    io("since_ms", self.since_ms);
    io("nodes", self.nodes);
    io("partitions", self.partitions, {.sparse = true});
    io("topics", self.topics);
    io("groups", self.groups);
    io("clients", self.clients);
    io("changes", self.changes);
  }
};

/// Returns a problem with the title, severity and command of the kind's row (problem_kinds.hpp).
[[nodiscard]] problem problem_of(std::string_view kind, const std::string& subject);
/// Returns the row's title, with `subject` in place of `@`.
[[nodiscard]] std::string title_of(const wire::problem_kind& row, const std::string& subject);
/// Returns the row's command, with the quoted name in place of `@`.
[[nodiscard]] suggested_command command_of(const wire::problem_kind& row, std::string_view name);
/// Returns the text with a capital letter, unless it begins with a command.
[[nodiscard]] std::string capitalized(std::string text);
/// Does the same, and ends a text that is not empty with a full stop.
[[nodiscard]] std::string as_sentence(const std::string& text);

/// Removes each command that is not safe to paste, and says so in the remedy. The texts lose their
/// control characters, because they may quote commands too. Every problem passes this function
/// before it is shown, so its author only has to quote names, as lnc_line() does.
void make_safe_to_paste(problem& shown);

/// Returns `lnc VERB NAME OPTIONS`, with the name quoted, and behind `--` if it looks like an
/// option.
[[nodiscard]] std::string lnc_line(std::string_view verb, std::string_view name,
                                   const std::string& options = {});
/// Returns `-t TOPIC`, in a form that also works if the topic looks like an option.
[[nodiscard]] std::string topic_option(std::string_view topic);
/// Returns the first name, followed by `and 2 more` if `count` says so.
[[nodiscard]] std::string and_more(const std::string& first, std::size_t count);

} // namespace lance::client
