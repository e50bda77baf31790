// The kinds of harm done to a simulated cluster, and how often each was really done; beside them
// what the cluster did about it, so that a run in which nothing happens does not count.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace lance::sim {

enum class cluster_event : std::uint8_t {
  crashed,           ///< a process died
  crashed_in_output, ///< between two deeds of one output
  power_lost,        ///< all of them at once
  rolled,            ///< restarted one after the other
  left_behind,       ///< one was away until the others had dropped what it lacks
  batches_lost,      ///< that were not durable, in a crash
  letter_lost,       ///< by chance
  letter_repeated,   ///< and the copy came later
  letter_garbled,    ///< its bytes; what notices is the frame's checksum, or the batches' own
  batches_mixed_up,  ///< those of another letter beside it
  control_forged,    ///< a batch whose checksums hold, and whose payload is not what was said of it
  format_unknown,    ///< a control batch of a newer build came to an older one
  letter_cut,        ///< on a line that was cut
  partitioned,       ///< two sides
  leader_alone,      ///< cut off, for longer than an election takes
  outlived,          ///< all others died while one was cut off
  bridged,           ///< two sides and one that hears both
  cut_one_way,       ///< somebody is heard and hears nothing, or the other way round
  link_slow,         ///< much slower than the others
  link_broken,       ///< and made anew; or its other end died
  disk_slow,         ///< flushes longer than the limit of evictions
  clock_jumped,      ///< of one node, either way
  fetch_failed,      ///< a segment could not be read for a follower
  log_unfit,         ///< fenced or damaged
  letter_sent,       ///< whatever became of it
  elected,           ///< a leader
  truncated,         ///< a tail that nobody else had
  commits_lost,      ///< committed batches that a majority lost, where durability allows it
  rebased,           ///< a log that began anew
  evicted,           ///< from the fast path
  returned,          ///< to it
  members_changed,   ///< asked for and accepted
  handed_over,       ///< asked for and accepted
  trimmed,           ///< retention
  entry_read,        ///< of a journal, by one node
  summed_up,         ///< a journal, whole
  read_answered,     ///< after a round
  acknowledged,      ///< batches
  told_unknown,      ///< batches whose leader was deposed
  idle_ticks,        ///< of leaders whose followers wait longer for a beat
  cut_twice_in_lap,  ///< A log was truncated or rebased twice within a lap of its write-ahead log.
  resigned,          ///< A leader gave its log up without a successor.
  took_turn,         ///< A member got the permit for its campaign.
  topic_changed,     ///< The operator changed a setting.
  disk_low,          ///< A disk passed one of its watermarks.
  count
};

inline constexpr std::size_t cluster_event_kinds = static_cast<std::size_t>(cluster_event::count);

inline constexpr std::array<std::string_view, cluster_event_kinds> cluster_event_names{
    "crashed",          "crashed_in_output", "power_lost",     "rolled",
    "left_behind",      "batches_lost",      "letter_lost",    "letter_repeated",
    "letter_garbled",   "batches_mixed_up",  "control_forged", "format_unknown",
    "letter_cut",       "partitioned",       "leader_alone",   "outlived",
    "bridged",          "cut_one_way",       "link_slow",      "link_broken",
    "disk_slow",        "clock_jumped",      "fetch_failed",   "log_unfit",
    "letter_sent",      "elected",           "truncated",      "commits_lost",
    "rebased",          "evicted",           "returned",       "members_changed",
    "handed_over",      "trimmed",           "entry_read",     "summed_up",
    "read_answered",    "acknowledged",      "told_unknown",   "idle_ticks",
    "cut_twice_in_lap", "resigned",          "took_turn",      "topic_changed",
    "disk_low"};

static_assert(!cluster_event_names.back().empty(), "every event has a name");

class cluster_counts {
 public:
  void note(cluster_event kind, std::uint64_t times = 1) noexcept {
    counts_[static_cast<std::size_t>(kind)] += times;
  }
  [[nodiscard]] std::uint64_t of(cluster_event kind) const noexcept {
    return counts_[static_cast<std::size_t>(kind)];
  }
  void add(const cluster_counts& other) noexcept {
    for (std::size_t i = 0; i < cluster_event_kinds; ++i)
      counts_[i] += other.counts_[i];
  }

 private:
  std::array<std::uint64_t, cluster_event_kinds> counts_{};
};

} // namespace lance::sim
