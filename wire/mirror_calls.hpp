// Only nodes send the commands 68 to 6C, which serve mirrors. Payloads and answers are the byte
// layouts below, and command 80 carries each answer. All need format level 5.
//
// The functions are pure, for any thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/byte_layout.hpp"
#include "wire/imported_transaction.hpp"
#include "wire/mirror_commands.hpp"
#include "wire/topic_settings.hpp"

namespace lance::wire {

/// A sender cuts its lists so that a payload has at most this size.
inline constexpr std::size_t mirror_call_bytes_max = 1 * MiB;

template <class Message>
[[nodiscard]] std::vector<std::byte> encode_mirror_call(const Message& message) {
  std::vector<std::byte> bytes;
  append_bytes(bytes, message);
  return bytes;
}
/// Errors: invalid_request.
template <class Message>
[[nodiscard]] result<Message> decode_mirror_call(byte_view payload) {
  Message message;
  byte_reader io{payload};
  io(message);
  if (!io.whole())
    return fail(errc::invalid_request);
  return message;
}

struct mirror_topic_report {
  std::string name{};
  /// The node has applied this revision. Unless that revision is `forwarding`, the node has no
  /// forwarded batch of the topic under way.
  std::uint64_t revision = 0;
  std::uint64_t jumped = 0; ///< The count begins with the node's process.
  std::vector<mirror_progress> partitions{};
  static void layout(auto& self, auto& io) {
    io.all(self.name, self.revision, self.jumped, self.partitions);
  }
};
struct mirror_excess {
  std::string topic{};
  std::uint64_t beyond_fork = 0;
  static void layout(auto& self, auto& io) { io.all(self.topic, self.beyond_fork); }
};

/// The source has given the offsets from `from` to below `end` to forwarded batches.
struct forwarded_range {
  std::uint32_t partition = 0;
  std::int64_t from = 0; ///< With -1, `end` counts the records of batches with an unknown outcome.
  std::int64_t end = 0;
  static void layout(auto& self, auto& io) { io.all(self.partition, self.from, self.end); }
  friend bool operator==(const forwarded_range&, const forwarded_range&) = default;
};
struct mirror_forwarding {
  std::string topic{};
  mirror_error error{};                  ///< Why the topic's last batches have failed.
  std::vector<forwarded_range> ranges{}; ///< The ranges since the previous report.
  static void layout(auto& self, auto& io) { io.all(self.topic, self.error, self.ranges); }
};
struct mirror_group_list {
  std::vector<mirror_group_status> groups{};
  std::uint64_t more = 0;
  static void layout(auto& self, auto& io) { io.all(self.groups, self.more); }
};
/// An addition to a report needs format level 6.
struct mirror_report_addition {
  std::vector<mirror_forwarding> forwarding{};
  std::vector<mirror_group_list> groups{}; ///< Only the leader of `__meta` sends one element.
  static void layout(auto& self, auto& io) { io.all(self.forwarding, self.groups); }
};

/// ReportMirror (68) goes to the leader of `__meta` each second, and at once after a change of a
/// row. A report adds to the earlier ones. The answer is empty.
struct mirror_report {
  std::string link{};
  node_id node{};
  std::vector<mirror_topic_report> topics{};
  std::vector<std::string> refused_names{};
  std::vector<mirror_link_facts> facts{}; ///< Only the link's own thread sends one element.
  std::vector<mirror_excess> excess{};
  std::vector<mirror_report_addition> additions{};
  static void layout(auto& self, auto& io) {
    io.all(self.link, self.node, self.topics, self.refused_names, self.facts, self.excess);
    io.tail(self.additions);
  }
};

/// The topic gets this shape, and is created if only its row exists.
struct mirror_shape {
  std::string name{};
  std::uint32_t partitions = 1; ///< A topic never shrinks.
  topic_settings settings{};    ///< The list replaces all settings, and includes the retention.
  static void layout(auto& self, auto& io) { io.all(self.name, self.partitions, self.settings); }
  friend bool operator==(const mirror_shape&, const mirror_shape&) = default;
};

/// UpdateMirror (69) goes to the leader of `__meta`, which writes the members in their order. The
/// leader answers with `mirror_updated` when they are committed. A request without changes is
/// answered after a round that confirms the leadership, so every answer is current.
struct mirror_update {
  std::string link{};
  std::string source_cluster{}; ///< The id is stored if the link has none. Another id is refused.
  std::vector<mirror_mark> marked{};
  std::vector<mirror_mark> unmarked{};
  std::vector<mirror_offset> saved{};  ///< A recopy adds these offsets to the saved ones.
  std::vector<mirror_topic> rows{};    ///< Each row has the stored revision plus one.
  std::vector<std::string> replaced{}; ///< These topics, in the step `replacing`, are deleted.
  std::vector<mirror_shape> shapes{};
  std::vector<std::string> asked{}; ///< The answer has the standing of these topics.
  static void layout(auto& self, auto& io) {
    io.all(self.link, self.source_cluster, self.marked, self.unmarked, self.saved, self.rows,
           self.replaced, self.shapes, self.asked);
  }
};

struct mirror_standing {
  std::string name{};
  std::uint64_t revision = 0; ///< The revision is 0 if the link has no such row.
  bool is_fetched = false;
  /// Each node has reported the revision, or has been away for longer than its tables stay current.
  bool nodes_know = false;
  bool replicas_know = false; ///< Each node with a replica has reported the revision.
  static void layout(auto& self, auto& io) {
    io.all(self.name, self.revision, self.is_fetched, self.nodes_know, self.replicas_know);
  }
};
struct mirror_updated {
  /// The leader refused the row or shape of each topic that is the subject here, and wrote the
  /// others. An outdated revision has the cause `none`.
  std::vector<mirror_note> refused{};
  std::vector<mirror_standing> standings{}; ///< The order is that of `asked`.
  static void layout(auto& self, auto& io) { io.all(self.refused, self.standings); }
};

enum class mirror_log_verb : std::uint8_t {
  inspect, ///< The leader only answers.
  /// The log takes mirrored batches until its term ends. Errors: fenced, if `in_term` is not the
  /// present term, or the log was sealed in it with a revision of at least `revision`.
  open,
  /// The log takes no more mirrored batches. The leader answers when its tables have `revision`,
  /// and a round that began after the request has confirmed its leadership.
  seal,
  /// An open log deletes the records below `offset`, and forgets the transactions that began below
  /// it if `overtaken` is set. Errors: fenced.
  trim,
  /// The leader answers when the log has all that the source had when the request came, or at once
  /// while nothing is fetched. Errors: throttled, after five seconds.
  await_source,
};

/// MirrorLog (6A) goes to the leader of a log. The leader answers with `mirror_log_state` when all
/// batches that it had appended are committed.
struct mirror_log_request {
  log_id log{};
  mirror_log_verb verb{};
  term in_term{};
  std::uint64_t revision = 0;
  std::int64_t offset = -1;
  bool overtaken = false;
  static void layout(auto& self, auto& io) {
    io(self.log);
    io(self.verb, up_to(mirror_log_verb::await_source));
    io.all(self.in_term, self.revision, self.offset, self.overtaken);
  }
};
struct mirror_log_state {
  term in_term{};
  std::int64_t end = 0;
  std::int64_t stable = 0;
  std::uint64_t open_count = 0;
  std::vector<mirror_open_transaction> open{}; ///< The oldest ones are here, with the partition 0.
  static void layout(auto& self, auto& io) {
    io.all(self.in_term, self.end, self.stable, self.open_count);
    io(self.open, {.count_max = mirror_transactions_max});
  }
};

enum class mirror_group_verb : std::uint8_t {
  inspect, ///< The coordinator only answers.
  copy,    ///< The offsets replace those of the same partitions. Only a merge changes an own group.
  release, ///< One write copies the offsets as `copy` does, and makes the group own.
  restore, ///< A recopy sets the offsets of an own group.
};
/// The source has this offset, from which a copied one was derived.
struct mirror_source_offset {
  std::int64_t offset = -1; ///< -1 removes the copied offset.
  bool lowered = false;     ///< The log here has not reached the offset yet.
  static void layout(auto& self, auto& io) { io.all(self.offset, self.lowered); }
};
struct mirror_group_change {
  std::string group{};
  mirror_group_verb verb{};
  bool lowered = false; ///< An offset was lowered to the log's end, so OffsetFetch has to wait.
  bool empty_at_source = false;
  std::vector<mirror_offset> offsets{};
  /// A release then holds only for a group that was never copied, or whose last copy was complete
  /// and found it empty.
  bool source_away = false;
  /// The coordinator decides for each partition (cluster/groups/offset_merge.hpp). This flag and
  /// the next members need format level 6.
  bool merges = false;
  /// The sender knew that the group is own before it read the source. Other changes may be older
  /// than the group's release, and leave an own group alone.
  bool knows_own = false;
  std::vector<mirror_source_offset> sources{}; ///< One element for each of `offsets`.
  static void layout(auto& self, auto& io) {
    io(self.group);
    io(self.verb, up_to(mirror_group_verb::restore));
    io.all(self.lowered, self.empty_at_source, self.offsets);
    io.flags({}, self.source_away, self.merges, self.knows_own);
    if (self.merges)
      io(self.sources);
  }
};

/// MirrorGroups (6B) goes to the leader of one log of `__groups`, which coordinates all the groups.
/// The leader answers with `mirror_groups_state` when the changes are committed.
struct mirror_groups_request {
  log_id log{};
  std::string link{};
  std::vector<mirror_group_change> changes{};
  static void layout(auto& self, auto& io) { io.all(self.log, self.link, self.changes); }
};
/// The coordinator answers a change that merges with these facts.
struct mirror_merged_group {
  std::string group{};
  bool is_idle = true;      ///< The group has neither members nor offsets in an open transaction.
  bool is_deferred = false; ///< The change has to be repeated, because the group is not idle.
  /// `inspect`: the copied offsets. Otherwise those that the change lacks, and may remove.
  std::vector<mirror_offset> copied{};
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.is_idle, self.is_deferred, self.copied);
  }
};
struct mirror_groups_state {
  std::vector<std::string> own{};    ///< These groups of the request are own.
  std::vector<std::string> wanted{}; ///< A client lately joined or committed in these, and waits.
  std::vector<mirror_merged_group> merged{};
  static void layout(auto& self, auto& io) {
    io.all(self.own, self.wanted);
    io.tail(self.merged);
  }
};

} // namespace lance::wire
