// These rules say how an operator's command (a verb) changes a row of the table of mirrors, which
// transitions a task may write, and what clients may do with the topic. design.md has the states.
//
// The functions are pure. Those that return a reason return an empty string for a valid request.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/mirror/mirrors.hpp"

namespace lance::cluster::mirror {

[[nodiscard]] bool is_in_recopy(const wire::mirror_topic& row) noexcept;
/// A return that renumbers saves offsets already before its recopy.
[[nodiscard]] bool has_saved_offsets(const wire::mirror_topic& row) noexcept;

/// Returns why the link cannot be stored.
[[nodiscard]] std::string flaw_of_link(const wire::mirror_link& link);
/// Returns a refusal if another link of the table may select one of the link's consumer groups, or
/// an empty text. Only one link copies a group, so the offsets in the other's topics would be lost.
[[nodiscard]] std::string flaw_beside_links(const mirrors& table, const wire::mirror_link& link);

/// Returns the row after an operator's command, or nothing if the command is already complete or in
/// progress. The error is a message for the operator. `exists` says whether a topic has that name.
[[nodiscard]] tl::expected<std::optional<wire::mirror_topic>, std::string>
row_after_verb(const wire::mirror_topic& row, const wire::change_mirror_request& asked, bool exists,
               std::int64_t now_ms);

/// Returns the row of a topic whose copy cannot continue. A topic that forwards keeps doing so.
[[nodiscard]] wire::mirror_topic stopped_row(wire::mirror_topic row, const wire::mirror_error& why);
/// Returns whether a task may make the transition between these states and steps.
[[nodiscard]] bool may_follow(const wire::mirror_topic& before,
                              const wire::mirror_topic& after) noexcept;

/// Returns the rows that `lance new-cluster` writes. Its tables may be stale, and a second node may
/// start a new cluster too. So links only read their sources until the operator's next command.
[[nodiscard]] std::vector<mirror_entry> plan_reading_only(const mirrors& table);

enum class mirror_creation : std::uint8_t {
  free,
  ask_source, ///< The topic may be created if the source does not have it.
  wait,       ///< The link is about to create the topic.
};
struct mirror_claim {
  mirror_creation what = mirror_creation::free;
  std::string link{};
};
/// Decides whether a client may create a topic that does not exist here.
[[nodiscard]] mirror_claim claim_on(const mirrors& table, std::string_view topic);

[[nodiscard]] std::string why_not_deleted(const mirrors& table, std::string_view topic);
/// Returns why a client may not change the topic. Replicas, mode, durability and local settings
/// belong to this cluster, and may always change.
[[nodiscard]] std::string why_not_changed(const mirrors& table, const topic& current,
                                          const wire::topic_policy& changes);

} // namespace lance::cluster::mirror
