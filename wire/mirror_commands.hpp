// Operators send the commands 65 to 67 for mirrors. Requests and answers are JSON with the rules of
// wire/control_json.hpp, and command 80 answers them. wire/mirror_rows.hpp has the units.
//
// The functions are pure. Decoders fail with invalid_request or too_large.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/mirror_rows.hpp"

namespace lance::wire {

/// Hello names this feature from format level 5 on, when each node knows the commands.
inline constexpr const char* mirrors_feature = "mirrors";

enum class mirror_verb : std::uint8_t {
  create,
  set,
  remove,
  forward,
  follow,
  cutover,
  failover,
  give_back,
  recopy,
};
[[nodiscard]] constexpr std::array<std::string_view, 9> words_of(mirror_verb) noexcept {
  return {"create",  "set",      "delete", "forward", "follow",
          "cutover", "failover", "return", "recopy"};
}

/// ChangeMirror (65) is answered with `mirror_changed` when its entries are committed. The
/// operation goes on without the client, and has ended when the topic's step is `none`.
struct change_mirror_request {
  mirror_verb verb{};
  /// `create` takes the whole link, and so does `set`, with the revision that the client has read.
  /// The other verbs take only the name.
  mirror_link link{};
  std::vector<std::string> topics{}; ///< Each name or pattern must select a topic of the link.
  mirror_order order{};
  static void layout(auto& self, auto& io) {
    io("verb", self.verb, {.required = true});
    io("link", self.link, {.required = true});
    io("topics", self.topics, {.bytes_max = 300, .count_max = 10'000});
    io("order", self.order);
  }
};
struct mirror_changed {
  std::vector<std::string> topics{}; ///< The list includes topics that had the goal already.
  static void layout(auto& self, auto& io) { io("topics", self.topics); }
};

/// DescribeMirrors (66) is answered with `mirror_list`.
struct describe_mirrors_request {
  std::string link{};                ///< An empty name selects all links.
  std::vector<std::string> topics{}; ///< Without patterns the answer has all topics.
  bool partitions = false;           ///< Otherwise both lists `partitions` of a topic are empty.
  std::string after{};               ///< The page begins behind the topic with this name.
  /// Without this option, which needs format level 6, a link lists only its groups with a detail.
  bool groups = false;
  static void layout(auto& self, auto& io) {
    io("link", self.link, {.bytes_max = mirror_name_bytes_max});
    io("topics", self.topics, {.bytes_max = 300, .count_max = 10'000});
    io("partitions", self.partitions);
    io("after", self.after, {.bytes_max = 255});
    io("groups", self.groups, {.sparse = true});
  }
};

struct mirror_progress {
  std::uint32_t partition = 0;
  std::int64_t end = -1;        ///< The log here is committed up to this offset.
  std::int64_t source_end = -1; ///< The source last told this high watermark.
  /// The last Fetch that reached the high watermark was sent at this time, and its batches are
  /// committed here.
  std::int64_t complete_ms = 0;
  mirror_error error{};
  static void layout(auto& self, auto& io) {
    io("partition", self.partition);
    io("end", self.end);
    io("source_end", self.source_end);
    io("complete_ms", self.complete_ms);
    io("trouble", self.error, {.sparse = true});
  }
  friend bool operator==(const mirror_progress&, const mirror_progress&) = default;
};

/// A note names something that is not copied, or that the operator has to know first.
struct mirror_note {
  std::string subject{}; ///< Examples are `topic orders`, `group billing`, `user ann` and `acls`.
  mirror_error error{};  ///< The cause is `none` for a remark.
  bool blocks = false;   ///< The command of a dry run would fail, or else `status --check` does.
  static void layout(auto& self, auto& io) {
    io("subject", self.subject, {.bytes_max = mirror_text_bytes_max});
    io("trouble", self.error);
    io("blocks", self.blocks);
  }
  friend bool operator==(const mirror_note&, const mirror_note&) = default;
};
inline constexpr std::size_t mirror_link_notes_max = 200;

/// The threads of a link on the leader of `__meta` know these facts.
struct mirror_link_facts {
  mirror_error error{};
  /// The last complete round of each kind began at this time. The time is 0 before the first one.
  std::int64_t topics_ms = 0;
  std::int64_t access_ms = 0;
  std::int64_t groups_ms = 0;
  std::uint64_t groups_copied = 0;
  std::uint64_t groups_own = 0;
  std::vector<std::string> groups_waiting{}; ///< Clients wait here for these groups.
  std::vector<std::string> groups_split{};   ///< These own groups have members at the source.
  std::vector<mirror_note> notes{};
  static void layout(auto& self, auto& io) {
    constexpr member_rule names{.bytes_max = 255, .count_max = mirror_link_notes_max};
    io("trouble", self.error);
    io("topics_ms", self.topics_ms);
    io("access_ms", self.access_ms);
    io("groups_ms", self.groups_ms);
    io("groups_copied", self.groups_copied);
    io("groups_own", self.groups_own);
    io("groups_waiting", self.groups_waiting, names);
    io("groups_split", self.groups_split, names);
    io("notes", self.notes, {.count_max = mirror_link_notes_max});
  }
  friend bool operator==(const mirror_link_facts&, const mirror_link_facts&) = default;
};

enum class mirror_group_state : std::uint8_t { copied, waiting, own, split, not_copied };
[[nodiscard]] constexpr std::array<std::string_view, 5> words_of(mirror_group_state) noexcept {
  return {"copied", "waiting", "own", "split", "not_copied"};
}

struct mirror_group_status {
  std::string name{};
  mirror_group_state state{};
  std::int64_t copied_ms = 0; ///< The source had the copied offsets at this time.
  std::string detail{};       ///< Why the group waits, or which of its offsets are not copied.
  bool blocks = false;        ///< The group would skip or repeat records here.
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("state", self.state);
    io("copied_ms", self.copied_ms);
    io("detail", self.detail, {.bytes_max = mirror_text_bytes_max});
    io("blocks", self.blocks);
  }
};

struct mirror_link_status {
  mirror_link link{};
  mirror_link_facts facts{};
  std::vector<std::string> refused_names{};  ///< Clients lately tried to create these topics.
  std::vector<mirror_group_status> groups{}; ///< The groups that block come first.
  std::uint64_t more_groups = 0;             ///< Number of groups for which the list had no room.
  static void layout(auto& self, auto& io) {
    io("link", self.link);
    io("facts", self.facts);
    io("refused_names", self.refused_names);
    io("groups", self.groups);
    io("more_groups", self.more_groups);
  }
};

/// A direct write is one that the source has taken, and that no node here has forwarded.
struct mirror_direct_writes {
  std::int64_t checked_end = -1; ///< All direct writes below this offset are known.
  std::int64_t direct_end = -1;  ///< The offset after the last direct write.
  static void layout(auto& self, auto& io) {
    io("checked_end", self.checked_end);
    io("direct_end", self.direct_end);
  }
};

struct mirror_topic_status {
  mirror_topic row{};
  std::uint32_t partition_count = 0;
  std::optional<std::uint64_t> lag{}; ///< The lag, in offsets, needs all partitions' reports.
  std::int64_t complete_ms = 0;       ///< The time is the earliest of all partitions.
  mirror_error error{};               ///< The error is a partition's first, or else the row's.
  std::uint64_t beyond_fork = 0;      ///< The member counts the source's offsets beyond the forks.
  std::uint64_t jumped = 0;           ///< The member counts sequences skipped after a fail-over.
  std::vector<mirror_progress> partitions{};
  std::int64_t direct_write_ms = 0; ///< Time of the last direct write since `observed_ms`.
  std::int64_t observed_ms = 0;
  std::vector<mirror_direct_writes> direct_writes{}; ///< One element for each of `partitions`.
  static void layout(auto& self, auto& io) {
    io("row", self.row);
    io("partition_count", self.partition_count);
    io("lag", self.lag, {.sparse = true});
    io("complete_ms", self.complete_ms);
    io("trouble", self.error);
    io("beyond_fork", self.beyond_fork);
    io("jumped", self.jumped);
    io("partitions", self.partitions);
    io("direct_write_ms", self.direct_write_ms);
    io("observed_ms", self.observed_ms);
    io("direct_writes", self.direct_writes, {.sparse = true});
  }
};

struct mirror_list {
  std::int64_t now_ms = 0; ///< Ages are counted from this time of the node that answers.
  std::vector<mirror_link_status> links{};
  std::vector<mirror_topic_status> topics{}; ///< The topics ascend by name.
  bool more = false;
  static void layout(auto& self, auto& io) {
    io("now_ms", self.now_ms);
    io("links", self.links);
    io("topics", self.topics);
    io("more", self.more);
  }
};

enum class mirror_question : std::uint8_t {
  survey,       ///< `mirror_survey` says what `link`, which need not exist, would copy.
  return_plan,  ///< `mirror_survey` says what a return of `topic` would do.
  has_topic,    ///< `mirror_survey` lists `topic` if the source has it. Any user may ask.
  missing,      ///< `missing_page` has the next batches of `topic` and `partition`.
  refresh,      ///< The link copies topics and ACLs now. An empty `mirror_survey` answers at once.
  forward_plan, ///< `mirror_survey` names those of the topics `names` that cannot be forwarded.
  rollback,     ///< The source gets the offsets of the groups `names`. Each group gets a note.
  translate,    ///< `translated_offset` has the place of the source's byte offset `from`.
};
[[nodiscard]] constexpr std::array<std::string_view, 8> words_of(mirror_question) noexcept {
  return {"survey",  "return_plan",  "has_topic", "missing",
          "refresh", "forward_plan", "rollback",  "translate"};
}

/// AskMirror (67) makes the leader of `__meta` ask the source, because only nodes have credentials.
struct ask_mirror_request {
  mirror_question question{};
  mirror_link link{};
  std::string topic{};
  std::uint32_t partition = 0;
  std::int64_t from = -1; ///< The first page has -1, and each other the `next` of the previous one.
  bool renumber = false;
  std::vector<std::string> names{};
  static void layout(auto& self, auto& io) {
    io("question", self.question, {.required = true});
    io("link", self.link, {.required = true});
    io("topic", self.topic, {.bytes_max = 255});
    io("partition", self.partition);
    io("from", self.from);
    io("renumber", self.renumber);
    io("names", self.names, {.sparse = true, .bytes_max = 300, .count_max = 10'000});
  }
};

struct surveyed_topic {
  std::string name{};
  std::uint32_t partitions = 0;
  std::optional<std::uint64_t>
      bytes{}; ///< The size is that of one replica, if the source tells it.
  static void layout(auto& self, auto& io) {
    io("name", self.name);
    io("partitions", self.partitions);
    io("bytes", self.bytes, {.sparse = true});
  }
};
struct mirror_survey {
  std::string source_cluster{};
  std::vector<surveyed_topic> topics{};
  std::uint64_t groups = 0;
  std::uint64_t acls = 0;
  std::vector<mirror_note> notes{};
  static void layout(auto& self, auto& io) {
    io("source_cluster", self.source_cluster);
    io("topics", self.topics);
    io("groups", self.groups);
    io("acls", self.acls);
    io("notes", self.notes);
  }
};

/// The page is in bytes: `next` and `end` with 8 bytes each, little-endian, then the batches.
struct missing_page {
  std::int64_t next = -1;
  std::int64_t end = -1; ///< The partition is done when `next` reaches this high watermark.
  /// Whole record batches follow each other, with the source's offsets. All are committed there,
  /// and absent or aborted here.
  std::vector<std::byte> batches{};
};

[[nodiscard]] std::string encode(const change_mirror_request& request);
[[nodiscard]] std::string encode(const mirror_changed& answer);
[[nodiscard]] std::string encode(const describe_mirrors_request& request);
[[nodiscard]] std::string encode(const mirror_list& answer);
[[nodiscard]] std::string encode(const ask_mirror_request& request);
[[nodiscard]] std::string encode(const mirror_survey& answer);
[[nodiscard]] std::vector<std::byte> encode(const missing_page& answer);

[[nodiscard]] result<change_mirror_request> decode_change_mirror(byte_view payload);
[[nodiscard]] result<mirror_changed> decode_mirror_changed(byte_view payload);
[[nodiscard]] result<describe_mirrors_request> decode_describe_mirrors(byte_view payload);
[[nodiscard]] result<mirror_list> decode_mirror_list(byte_view payload);
[[nodiscard]] result<ask_mirror_request> decode_ask_mirror(byte_view payload);
[[nodiscard]] result<mirror_survey> decode_mirror_survey(byte_view payload);
[[nodiscard]] result<missing_page> decode_missing_page(byte_view payload);

} // namespace lance::wire
