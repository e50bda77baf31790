// The node report `remote` says how a node stands with its bucket. With the name of a topic as its
// query, it has only `partitions`. The body is JSON, and readers ignore unknown members. The
// functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/layout.hpp"
#include "wire/remote_status.hpp"

namespace lance::wire {

inline constexpr std::string_view remote_report_kind = "remote";

/// A node writes, offloads and deletes only as `owner`. With any other standing it only reads.
enum class remote_standing : std::uint8_t {
  no_bucket, ///< The node's configuration has no section [remote].
  waiting,   ///< The upgrade to format level 5 is not finished.
  unknown,   ///< The node has not read the object `owner` yet, or the cluster has not written it.
  owner,
  foreign,  ///< The object `owner` names another cluster, or has another id.
  missing,  ///< The cluster has owned a bucket, and this bucket has no object `owner`.
  restored, ///< `lance new-cluster` has made the cluster, which has not adopted the bucket yet.
  copied,   ///< The node runs in a copy of a data directory.
};
[[nodiscard]] constexpr std::array<std::string_view, 8> words_of(remote_standing) noexcept {
  return {"no_bucket", "waiting", "unknown", "owner", "foreign", "missing", "restored", "copied"};
}

struct failed_store_request {
  std::string request{}; ///< The word is `put`, `get`, `head`, `list` or `delete`.
  std::string answer{};  ///< The text is the store's answer, or says why there was none.
  std::string remedy{};
  std::uint64_t age_ms = 0;
  /// Requests have failed for so long without a success. The value is absent once they succeed.
  std::optional<std::uint64_t> lasts_ms{};
  static void layout(auto& self, auto& io) {
    io("request", self.request);
    io("answer", self.answer);
    io("remedy", self.remedy, {.sparse = true});
    io("age_ms", self.age_ms);
    io("lasts_ms", self.lasts_ms, {.sparse = true});
  }
};

/// The records [first, end) of a partition are consecutive segments, or its compacted part.
struct remote_segment {
  log_id log{};
  std::string topic{}; ///< The name is empty if the caller may not see the topic.
  std::uint32_t partition = 0;
  record_number first{};
  record_number end{};
  std::string problem{};    ///< The clause says why the segment is not uploaded, or not readable.
  std::uint64_t age_ms = 0; ///< The segment has waited, or has been unreadable, for so long.
  static void layout(auto& self, auto& io) {
    io("log_id", self.log);
    io("topic", self.topic);
    io("partition", self.partition);
    io("first_record", self.first);
    io("end_record", self.end);
    io("problem", self.problem, {.sparse = true});
    io("age_ms", self.age_ms);
  }
};

struct remote_partition {
  std::uint32_t partition = 0;
  std::uint64_t local_bytes = 0;
  remote_status remote{};
  static void layout(auto& self, auto& io) {
    io("partition", self.partition);
    io("local_bytes", self.local_bytes);
    io("remote", self.remote);
  }
};

struct remote_report {
  remote_standing standing = remote_standing::no_bucket;
  std::uint64_t standing_ms = 0; ///< The node has had the standing for so long.
  std::string url{};             ///< This member and the next two are keys of [remote].
  std::string endpoint{};
  std::uint64_t state_s = 0;
  bool has_tiered_topics = false;
  std::string owner{}; ///< The object `owner` has this uuid of a cluster.
  std::uint64_t history = 0;
  std::optional<std::uint64_t> answer_age_ms{};  ///< A request last succeeded so long ago.
  std::optional<failed_store_request> failure{}; ///< The failure is the longest, or else the last.

  // The next members cover the logs that the node leads.
  std::uint64_t remote_bytes = 0;
  std::uint64_t backlog_segments = 0; ///< So many closed segments are due for their upload.
  std::uint64_t backlog_bytes = 0;
  std::optional<remote_segment> oldest_waiting{};
  /// The bucket last had the whole state of the internal logs so long ago.
  std::optional<std::uint64_t> state_age_ms{};

  std::uint64_t cache_bytes = 0;
  std::vector<remote_segment> unreadable{}; ///< The objects of these rows are missing or corrupted.
  /// The sweep keeps so many folders until `lnc remote give-up`. The leader of `__meta` knows it.
  std::uint64_t kept_folders = 0;
  /// At its present growth, the disk refuses writes in so many seconds.
  std::optional<std::uint64_t> disk_full_secs{};
  std::vector<remote_partition> partitions{}; ///< The node leads these partitions of the topic.

  // Each replica compares a listing of the bucket with its manifest. Version 0.5.0 does not.
  std::uint64_t missing_objects = 0;   ///< Offloaded segments that the listings lack.
  std::uint64_t unlisted_replicas = 0; ///< Replicas without a listing since the node's start.
  std::optional<std::uint64_t> listing_age_ms{}; ///< Age of the oldest listing of the others.
  static void layout(auto& self, auto& io) {
    io("standing", self.standing);
    io("standing_ms", self.standing_ms);
    io("url", self.url);
    io("endpoint", self.endpoint);
    io("state_s", self.state_s);
    io("has_tiered_topics", self.has_tiered_topics);
    io("owner", self.owner);
    io("history", self.history);
    io("answer_age_ms", self.answer_age_ms, {.sparse = true});
    io("failure", self.failure, {.sparse = true});
    io("remote_bytes", self.remote_bytes);
    io("backlog_segments", self.backlog_segments);
    io("backlog_bytes", self.backlog_bytes);
    io("oldest_waiting", self.oldest_waiting, {.sparse = true});
    io("state_age_ms", self.state_age_ms, {.sparse = true});
    io("cache_bytes", self.cache_bytes);
    io("unreadable", self.unreadable);
    io("missing_objects", self.missing_objects, {.sparse = true});
    io("unlisted_replicas", self.unlisted_replicas, {.sparse = true});
    io("listing_age_ms", self.listing_age_ms, {.sparse = true});
    io("kept_folders", self.kept_folders);
    io("disk_full_secs", self.disk_full_secs, {.sparse = true});
    io("partitions", self.partitions, {.sparse = true});
  }
};

[[nodiscard]] std::string encode(const remote_report& report);
/// The decoder fails with invalid_request.
[[nodiscard]] result<remote_report> decode_remote_report(byte_view body);

} // namespace lance::wire
