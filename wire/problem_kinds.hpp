// The table of health has one row for each kind of problem. Nodes send the word of a kind, and
// clients take its title, severity and first command from here. The functions are pure.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

namespace lance::wire {

/// A critical problem degrades the cluster. A warning is listed and colours the console, but it
/// changes neither the word `healthy` nor an exit code, `--stop` or readiness.
enum class problem_severity : std::uint8_t { critical, warning, advice };
[[nodiscard]] constexpr std::array<std::string_view, 3> words_of(problem_severity) noexcept {
  return {"critical", "warning", "advice"};
}

/// The subject says what `@` stands for in a title, and what the concerns of a finding are.
enum class problem_subject : std::uint8_t { other, nodes, partitions, topics, transactions };

/// The operator first takes this step on the machine of the problem's node.
enum class node_step : std::uint8_t { none, start, check };

struct problem_kind {
  struct proposal {
    std::string_view label{};
    std::string_view line{}; ///< In the line, `@` stands for a name or for the id of a node.
  };

  std::string_view word{};
  std::string_view title{}; ///< The code that finds the problem may word a more exact title.
  /// A finding is critical whenever it is degraded, and otherwise at most a warning.
  problem_severity severity = problem_severity::warning;
  problem_subject subject = problem_subject::other;
  std::string_view metric{}; ///< An alert on this metric finds the problem.
  node_step on_node = node_step::none;
  proposal command{};
  std::string_view node_state{}; ///< The console shows this word as the state of the nodes.
  bool spares_readers = false;
  bool listed = false; ///< `lnc cluster health` prints the problem even if it is only advice.
};

/// Returns all rows. A node with several problems gets the `node_state` of the earliest row.
[[nodiscard]] std::span<const problem_kind> problem_kinds() noexcept;
/// Returns a row without a word for a kind that only a newer version knows.
[[nodiscard]] const problem_kind& problem_kind_of(std::string_view word) noexcept;

} // namespace lance::wire
