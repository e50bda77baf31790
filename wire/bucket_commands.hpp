// ChangeBucket (5E in wire/protocol.md) adopts the bucket of tiered storage, or gives up the
// objects that a restore or an adoption has kept. It also takes the decisions after a loss. The
// functions are pure, so any thread may call them.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::wire {

enum class bucket_action : std::uint8_t { adopt, give_up, settle_rewind, skip_unreadable };
[[nodiscard]] constexpr std::array<std::string_view, 4> words_of(bucket_action) noexcept {
  return {"adopt", "give_up", "settle_rewind", "skip_unreadable"};
}

struct bucket_change {
  bucket_action action = bucket_action::adopt;
  bool dry_run = false;
  /// The client has verified that no partition has remote segments. An empty prefix requires it.
  bool no_remote_segments = false;
  std::optional<std::string> group{}; ///< Without a group, `settle_rewind` only lists the groups.
  static void layout(auto& self, auto& io) {
    io("action", self.action, {.required = true});
    io("dry_run", self.dry_run, {.sparse = true});
    io("no_remote_segments", self.no_remote_segments, {.sparse = true});
    io("group", self.group, {.sparse = true});
  }
  friend bool operator==(const bucket_change&, const bucket_change&) = default;
};

/// The offset to which a rewind moves a consumer group in one partition.
struct rewind_offset {
  topic_id topic{};
  log_id log{};
  byte_offset offset{};
  std::optional<record_number> record{};
  static void layout(auto& self, auto& io) {
    io("topic_id", self.topic);
    io("log_id", self.log);
    io("offset", self.offset);
    io("record", self.record, {.sparse = true});
  }
  friend bool operator==(const rewind_offset&, const rewind_offset&) = default;
};

/// The answer says what the change has done, or what it would do.
struct bucket_changed {
  bool done = false;
  std::string url{};     ///< The leader of `__meta` has this remote.url.
  std::string cluster{}; ///< This cluster has the uuid.
  /// The object `owner` named this cluster before. The text is empty if the object was missing, and
  /// `unknown` if it was not valid.
  std::string previous_owner{};
  /// Another cluster, or another copy of this one, has stored a state at this time of the store's
  /// clock, and none later. A recent time shows that it still runs. The value is 0 if there is
  /// none.
  std::uint64_t other_state_ms = 0;
  std::uint64_t history = 0; ///< The cluster has this number of its history afterwards.
  std::uint64_t folders = 0; ///< The bucket has so many folders of logs.
  /// An adoption keeps objects in so many folders, and a give-up leaves so many to the sweep.
  std::uint64_t kept_folders = 0;
  /// A give-up deletes so many objects of logs, with so many bytes, in the background.
  std::uint64_t objects = 0;
  std::uint64_t bytes = 0;
  bool has_more = false;          ///< The count of objects was cut short, because it took too long.
  std::uint64_t other_states = 0; ///< A give-up also deletes so many states of previous owners.
  bool is_empty = false;          ///< The prefix has no owner, no state and no segment.
  std::uint64_t later_objects = 0;   ///< Segments beyond the restored ends, counted by a dry run.
  bool unconditional = false;        ///< The store has rejected the conditional write of `owner`.
  std::vector<std::string> groups{}; ///< Consumer groups with an undecided rewind.
  std::vector<rewind_offset> offsets{};  ///< Targets of the requested group.
  std::vector<std::string> partitions{}; ///< Lost partitions that skip unreadable objects.
  static void layout(auto& self, auto& io) {
    io("done", self.done);
    io("url", self.url);
    io("cluster", self.cluster);
    io("previous_owner", self.previous_owner);
    io("other_state_ms", self.other_state_ms, {.sparse = true});
    io("history", self.history);
    io("folders", self.folders);
    io("kept_folders", self.kept_folders);
    io("objects", self.objects, {.sparse = true});
    io("bytes", self.bytes, {.sparse = true});
    io("has_more", self.has_more, {.sparse = true});
    io("other_states", self.other_states, {.sparse = true});
    io("is_empty", self.is_empty, {.sparse = true});
    io("later_objects", self.later_objects, {.sparse = true});
    io("unconditional", self.unconditional, {.sparse = true});
    io("groups", self.groups, {.sparse = true});
    io("offsets", self.offsets, {.sparse = true});
    io("partitions", self.partitions, {.sparse = true});
  }
  friend bool operator==(const bucket_changed&, const bucket_changed&) = default;
};

[[nodiscard]] std::string encode(const bucket_change& change);
[[nodiscard]] std::string encode(const bucket_changed& answer);
/// The errors of both decoders are invalid_request and too_large.
[[nodiscard]] result<bucket_change> decode_change_bucket(byte_view payload);
[[nodiscard]] result<bucket_changed> decode_bucket_changed(byte_view payload);

} // namespace lance::wire
