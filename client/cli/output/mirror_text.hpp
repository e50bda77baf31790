// These functions put mirrors into the words of `lnc mirror`. Each line is safe for a terminal,
// although the source chooses some of its text. The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <string>

#include "wire/mirror_commands.hpp"

namespace lance::client::cli {

/// Returns `2025-01-31T12:03:07.412Z`, or `-` for the time 0.
[[nodiscard]] std::string show_mirror_time(std::int64_t unix_ms);
/// Returns the state, and the step in brackets: `sealing (draining)`.
[[nodiscard]] std::string show_mirror_state(const wire::mirror_topic& row);

/// Returns a table with one line for each link.
[[nodiscard]] std::string mirror_link_table(const wire::mirror_list& list);
/// Returns each link with its topics, their errors, and the partitions that the list has.
[[nodiscard]] std::string mirror_status_text(const wire::mirror_list& list);
/// Returns the line that `lnc topic describe` adds for a mirrored topic.
[[nodiscard]] std::string mirror_topic_line(const wire::mirror_topic_status& topic,
                                            std::int64_t now_ms);
/// Returns the forks of the topics that have some, and the transactions that a fail-over aborted.
[[nodiscard]] std::string mirror_fork_text(const wire::mirror_list& list);
/// Returns what a fail-over of the topic would lose, or an empty text for a forked topic.
[[nodiscard]] std::string mirror_failover_loss(const wire::mirror_topic_status& topic);

/// Returns a note and its remedy in one line, without a line end.
[[nodiscard]] std::string mirror_note_line(const wire::mirror_note& note, const std::string& link);
[[nodiscard]] std::string mirror_survey_text(const wire::mirror_survey& survey,
                                             const std::string& link);

/// Returns the list as one line of JSON, in which each topic with an error has `remedy`.
[[nodiscard]] std::string mirror_list_json(const wire::mirror_list& list);

} // namespace lance::client::cli
