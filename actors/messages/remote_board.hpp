// The shards and the thread `lance-remote` write here what they know of tiered storage. The report
// `remote`, health and the metrics `lance_remote_*` are made from the board. The node has one
// board, and any thread may call it: each call holds one mutex briefly. Times are steady ones.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/types.hpp"
#include "wire/remote_report.hpp"

namespace lance::actors {

enum class remote_request : std::uint8_t { put, get, head, list, remove };
[[nodiscard]] constexpr std::array<std::string_view, 5> words_of(remote_request) noexcept {
  return {"put", "get", "head", "list", "delete"};
}

enum class remote_outcome : std::uint8_t {
  ok,      ///< The store has answered, perhaps that the object does not exist.
  refused, ///< The store has rejected the request, or the node has no credentials.
  failed,  ///< The store has not answered, or has answered with an error of its own.
};
[[nodiscard]] constexpr std::array<std::string_view, 3> words_of(remote_outcome) noexcept {
  return {"ok", "refused", "failed"};
}

enum class remote_counter : std::uint8_t {
  sent_bytes,
  received_bytes,
  uploaded_segments,
  offloaded_segments,
  loaded_pieces,
  deleted_objects,
  count_,
};

/// A shard leaves `topic`, `partition` and `age_ms` of the segment empty.
struct noted_segment {
  wire::remote_segment segment{};
  std::uint64_t since_ns = 0;
};

/// A log begins either with compacted files or with remote segments. Those from an earlier setting
/// keep the topic's present setting from working, until they are deleted.
struct blocking_front {
  log_id log{};
  record_number end{};
  bool is_compacted = false;
};

struct remote_shard_figures {
  // The first members cover the logs that the shard leads.
  std::uint64_t remote_bytes = 0;
  std::uint64_t backlog_segments = 0; ///< A segment that waits for its copy lag does not count.
  std::uint64_t backlog_bytes = 0;
  std::optional<noted_segment> oldest_waiting{}; ///< The segment has been due since `since_ns`.
  // The remaining members cover all replicas of the shard.
  /// Records whose objects an audit or a read has found missing or corrupted, at most
  /// `unreadable_max` ranges. A range stays until its objects are back, or its records are deleted.
  std::vector<noted_segment> unreadable{};
  std::uint64_t missing_objects = 0;
  std::uint64_t unlisted_replicas = 0;
  std::optional<std::uint64_t> oldest_listing_ns{};
  std::vector<blocking_front> blocking{}; ///< Of leaders and followers.

  static constexpr std::size_t unreadable_max = 64;
};

struct bucket_access {
  std::optional<bool> reads{};  ///< See wire::node_condition::reads_bucket.
  std::uint64_t failing_ns = 0; ///< Time in which no read has succeeded.
};

class remote_board {
 public:
  /// The node calls the function at its start, if it has a bucket. The standing is then `unknown`.
  void set_bucket(std::string url, std::string endpoint, std::uint64_t now_ns);
  /// `owner` is the uuid in the object `owner`, or empty.
  void set_standing(wire::remote_standing standing, std::string owner, std::uint64_t history,
                    std::uint64_t now_ns);
  /// `answer` and `remedy` describe a request that was not `ok`, and must have no secret.
  void note_request(remote_request request, remote_outcome outcome, std::string_view answer,
                    std::string_view remedy, std::uint64_t now_ns);
  void add(remote_counter which, std::uint64_t amount = 1);
  void set_shard(std::uint16_t shard, remote_shard_figures figures);
  void set_cache_bytes(std::uint64_t bytes);
  /// The leader of an internal log notes when the bucket last had all of its state: after each
  /// upload, and after each look that found no change. A new leader notes the present. A node that
  /// no longer leads the log notes no time.
  void set_state_stored(log_id log, std::optional<std::uint64_t> at_ns);
  /// A node that does not lead `__meta` notes 0.
  void set_kept_folders(std::uint64_t count);
  void set_tiered_topics(bool any);

  /// The report has no names of topics, and no forecast for the disk.
  [[nodiscard]] wire::remote_report report(std::uint64_t now_ns) const;

  [[nodiscard]] std::vector<blocking_front> blocking_fronts() const;
  [[nodiscard]] bucket_access access(std::uint64_t now_ns) const;

  struct totals {
    std::array<std::array<std::uint64_t, 3>, 5> requests{}; ///< The indexes are request, outcome.
    std::array<std::uint64_t, static_cast<std::size_t>(remote_counter::count_)> counters{};
  };
  [[nodiscard]] totals counted() const;

 private:
  /// All requests of one kind have failed from `first_ns` to `last_ns`.
  struct failure_streak {
    std::uint64_t first_ns = 0;
    std::uint64_t last_ns = 0;
    remote_outcome outcome = remote_outcome::ok; ///< The value is `ok` once the streak has ended.
    std::string answer{};
    std::string remedy{};
  };

  [[nodiscard]] std::optional<wire::failed_store_request> worst_failure(std::uint64_t now_ns) const;

  mutable std::mutex guard_;
  wire::remote_report fixed_; ///< The report has the members that do not depend on the time.
  std::uint64_t standing_ns_ = 0;
  std::optional<std::uint64_t> answered_ns_;
  std::map<remote_request, failure_streak> failures_;
  std::map<std::uint16_t, remote_shard_figures> shards_;
  std::map<log_id, std::uint64_t> states_ns_;
  totals totals_;
};

} // namespace lance::actors
