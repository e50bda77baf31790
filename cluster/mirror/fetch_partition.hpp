// The parts of fetcher share these types: the cursor of one partition, and the context of the
// fetcher. The fetcher's thread owns them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/mirror/fetch_history.hpp"
#include "cluster/mirror/fetcher.hpp"
#include "runtime/backoff.hpp"

namespace lance::cluster::mirror {

struct fetch_moment {
  std::uint64_t steady_ns = 0;
  std::int64_t wall_ms = 0;
};

/// The pause doubles with each failure in a row, from 50 ms to 1.6 s.
struct fetch_backoff {
  std::uint64_t until_ns = 0;
  std::optional<runtime::backoff> delays{};
  void fail(std::uint64_t now_ns) noexcept;
  [[nodiscard]] std::uint64_t failures() const noexcept { return delays ? delays->failures() : 0; }
};

/// An append in flight, which the target has not acknowledged yet.
struct fetch_append {
  std::int64_t end = 0;
  std::uint64_t bytes = 0;
  fetch_moment completes{}; ///< The copy is complete up to this time once the append is committed.
};

/// The source's high watermark was `end` for the Fetch sent at `sent`. The copy is complete up to
/// that time once it has reached `end`.
struct fetch_goal {
  std::int64_t end = 0;
  fetch_moment sent{};
};

/// A review fetches the open transactions of the log again, to learn their outcomes
/// (fetch_markers.hpp). The review ends when `next` has reached the cursor.
struct fetch_review {
  enum class finding : std::uint8_t { nothing, committed, unchanged };
  struct transaction {
    std::int64_t producer = -1;
    std::int64_t first_offset = -1;
    finding found = finding::nothing;
  };

  std::int64_t next = 0;
  std::vector<transaction> open{};
};

/// The fetch position of a partition, valid for one term of its log. A closed log has no cursor.
struct fetch_cursor {
  term in_term{};
  std::int64_t start = 0;          ///< Log start offset of the copy.
  std::int64_t next = 0;           ///< Log end offset after all appends in flight.
  std::optional<copied_tail> tail; ///< Empty until the tail has been read.
  std::int64_t floor = 0;          ///< The source's log start offset, or that of `--since`.
  /// Earlier leaders of the source may have acknowledged the records below this offset.
  std::int64_t inherited_end = 0;
  std::int64_t blank_end = 0; ///< The log has only blank batches below this offset.
  bool knows_floor = false;
  bool out_of_range = false;
  bool may_have_open = true; ///< The log may have an open transaction.
  std::optional<fetch_review> review;
  std::optional<fetch_goal> goal;

  /// The next Fetch begins with the last copied batch, to see whether the source still has it.
  bool compares_tail = false;

  [[nodiscard]] std::int64_t fetch_offset() const noexcept {
    if (compares_tail)
      return tail->end - 1;
    const bool reviews = review && std::max(review->next, floor) < next;
    return std::max(reviews ? review->next : next, floor);
  }
};

/// A fatal error of a partition. It stops the topic once the appends in flight have completed.
struct fetch_failure {
  wire::mirror_error error{};
  std::int64_t parted = -1;
};

struct fetch_partition {
  fetched_log shown{};
  std::int32_t epoch_base = 0; ///< Detects a recopy, which may reuse the log id.
  bool is_wanted = true;
  std::optional<fetch_cursor> cursor;
  std::optional<source_leader> leader;
  bool is_checked = false; ///< The leader has confirmed the tail since the last new connection.
  std::optional<std::int32_t> asked_broker; ///< Broker with a Fetch in flight for the partition.
  std::deque<fetch_append> appends;
  std::uint64_t append_bytes = 0;
  std::int64_t began_ms = 0;  ///< The copy has missed no tombstone or marker before this time.
  unsigned bad_responses = 0; ///< Consecutive corrupted or malformed responses.
  fetch_backoff pause;
  std::optional<fetch_failure> failure;

  [[nodiscard]] source_partition at() const { return {shown.topic, shown.progress.partition}; }
  [[nodiscard]] bool is_due(std::uint64_t now_ns) const noexcept {
    return is_wanted && !failure && pause.until_ns <= now_ns;
  }
  /// Forgets the cursor, so that the log is opened again.
  void close() noexcept;
  void complete(fetch_moment sent) noexcept;
};
using fetch_partitions = std::vector<fetch_partition*>;

struct fetch_context {
  std::string link;
  source_cluster& source;
  target_cluster& target;
  std::shared_ptr<const mirror_tables> tables{};
  fetch_totals totals{};
  std::vector<fetch_event> events{};
  /// Cached progress reports of partition leaders, by topic. New tables or leaderships clear it.
  std::map<std::string, std::vector<wire::mirror_progress>> reported{};

  /// A wanted partition always has its row, its topic and its link in `tables`.
  [[nodiscard]] const wire::mirror_topic& row_of(const fetch_partition& part) const;
  [[nodiscard]] const mirrored_topic& topic_of(const fetch_partition& part) const;
  [[nodiscard]] const wire::mirror_link& link_row() const;

  /// Backs off, and reports the error in the partition's status.
  void pause(fetch_partition& part, wire::mirror_error error);
  /// Backs off after an error that a leader election can cause. Reports it only if it persists.
  void retry(fetch_partition& part, wire::mirror_error error);
  /// Closes the log after this cluster has rejected a request, and retries.
  void reopen(fetch_partition& part, errc code);
  void note(fetch_event event);
};

/// Returns an error whose message begins with the partition number.
[[nodiscard]] wire::mirror_error error_of(const fetch_partition& part, wire::mirror_cause cause,
                                          const std::string& detail);

} // namespace lance::cluster::mirror
