// `__meta` has a row for each link to a source cluster, and for each topic that a link copies. One
// layout serves the entries and the JSON. cluster/mirror/design.md explains the states.
//
// Offsets are Kafka's, which are record numbers, and -1 means none. Times are Unix times in ms,
// and 0 means unknown. All values are plain and all functions pure, for any thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "wire/layout.hpp"

namespace lance::wire {

/// A link has two threads on each node, and five more on the leader of `__meta`.
inline constexpr std::size_t mirror_links_max = 16;
inline constexpr std::size_t mirror_name_bytes_max = 64;
inline constexpr std::size_t mirror_patterns_max = 64;
inline constexpr std::size_t mirror_partitions_max = 1024;
inline constexpr std::size_t mirror_text_bytes_max = 1024;
/// A row keeps this number of its newest gaps, and as many settings that were left out.
inline constexpr std::size_t mirror_notes_max = 32;
inline constexpr std::size_t mirror_transactions_max = 100;
/// The epochs of a mirrored topic begin at this distance above the source's greatest one.
inline constexpr std::int32_t mirror_epoch_margin = 1 << 20;

/// A name of a link or of credentials has 1 to 64 of A-Z a-z 0-9 - _, so it is no path.
[[nodiscard]] bool valid_mirror_name(std::string_view name) noexcept;
/// In a pattern `*` stands for any text. A name matches if one pattern fits it, and none that
/// begins with `!`. The time is at most the product of the lengths.
[[nodiscard]] bool matches_patterns(std::span<const std::string> patterns,
                                    std::string_view name) noexcept;
/// Returns true for the topics that a broker keeps for itself, which no pattern selects.
[[nodiscard]] bool is_broker_topic(std::string_view name) noexcept;
/// Returns a topic id as Kafka prints it, in 22 characters, or an empty text for the id 0.
[[nodiscard]] std::string topic_uuid_text(const std::array<std::byte, 16>& id);
[[nodiscard]] std::optional<std::array<std::byte, 16>> parse_topic_uuid(std::string_view text);
/// Makes a text of the source fit for a row: valid UTF-8, no control characters, and short enough.
[[nodiscard]] std::string mirror_text(std::string_view text,
                                      std::size_t bytes_max = mirror_text_bytes_max);

struct mirror_link {
  std::string name{};
  std::uint64_t revision = 0;      ///< Each change raises the revision by one.
  std::vector<std::string> from{}; ///< Each bootstrap address is `host:port`.
  std::string credentials{}; ///< The name selects a file. Without one there is no TLS or SASL.
  std::vector<std::string> topics{};
  std::vector<std::string> groups{};
  bool acls = false;
  bool users = false; ///< Users, tokens and quotas follow. The source must be a LANCE.
  /// The limit of all nodes together is in bytes a second, and 0 means none.
  std::uint64_t rate = 0;
  std::int64_t since_ms = 0;    ///< A new topic's copy leaves out the records before this time.
  std::string source_cluster{}; ///< The id is stored at the first contact, and never changes.
  std::int64_t created_ms = 0;
  static void layout(auto& self, auto& io) {
    constexpr member_rule list{.bytes_max = 300, .count_max = mirror_patterns_max};
    io("name", self.name, {.required = true, .bytes_max = mirror_name_bytes_max});
    io("revision", self.revision);
    io("from", self.from, list);
    io("credentials", self.credentials, {.bytes_max = mirror_name_bytes_max});
    io("topics", self.topics, list);
    io("groups", self.groups, list);
    io("acls", self.acls);
    io("users", self.users);
    io("rate", self.rate);
    io("since_ms", self.since_ms);
    io("source_cluster", self.source_cluster, {.bytes_max = 255});
    io("created_ms", self.created_ms);
  }
  friend bool operator==(const mirror_link&, const mirror_link&) = default;
};

enum class mirror_state : std::uint8_t { following, forwarding, stopped, sealing, own, returning };
[[nodiscard]] constexpr std::array<std::string_view, 6> words_of(mirror_state) noexcept {
  return {"following", "forwarding", "stopped", "sealing", "own", "returning"};
}

/// The step says what is left to do, so the next leader of `__meta` continues an operation.
enum class mirror_step : std::uint8_t {
  none,
  /// `following` and `forwarding`: a cut-over makes the checks for which no producer has to wait.
  /// `sealing`: forwarding ends, and the source's ends have to stand still.
  quieting,
  fencing,   ///< `sealing`: the fence is created, and has to be visible at each leading broker.
  draining,  ///< `sealing`: the logs reach the source's true ends.
  stopping,  ///< `sealing`: the leaders stop and confirm their ends. A fail-over begins here.
  undoing,   ///< `sealing`: the fence is lifted, and the topic gets its earlier state.
  sending,   ///< `returning`: batches go to the source while clients write here.
  holding,   ///< `returning`: clients wait while the last batches and the offsets go.
  saving,    ///< `stopped`: a recopy saves the offsets of own groups.
  replacing, ///< `stopped`: a recopy deletes the topic.
  restoring, ///< `following`: a recopy creates the topic, and restores the saved offsets.
};
[[nodiscard]] constexpr std::array<std::string_view, 11> words_of(mirror_step) noexcept {
  return {"none",    "quieting", "fencing", "draining",  "stopping", "undoing",
          "sending", "holding",  "saving",  "replacing", "restoring"};
}

/// A cause says why a topic is stopped or not created, why a copy waits, or why an operation
/// failed.
enum class mirror_cause : std::uint8_t {
  none,
  unreachable,
  login_refused,
  not_authorized,
  bad_credentials, ///< The file of the credentials is missing or wrong on a node.
  address_refused, ///< `mirror.targets` does not allow an address.
  throttled,
  disk_full,
  other_cluster,
  not_listed,
  truncated,
  recreated,
  compaction_overtook,
  corrupt_batch,
  batch_too_large,
  old_format,
  bad_answer,
  too_many_partitions,
  name_exists,
  still_written,
  no_fence,
  open_transactions,
  needs_renumber,
  refused_by_source,
  timed_out,
  local_failure,
};
[[nodiscard]] constexpr std::array<std::string_view, 26> words_of(mirror_cause) noexcept {
  return {"none",
          "unreachable",
          "login_refused",
          "not_authorized",
          "bad_credentials",
          "address_refused",
          "throttled",
          "disk_full",
          "other_cluster",
          "not_listed",
          "truncated",
          "recreated",
          "compaction_overtook",
          "corrupt_batch",
          "batch_too_large",
          "old_format",
          "bad_answer",
          "too_many_partitions",
          "name_exists",
          "still_written",
          "no_fence",
          "open_transactions",
          "needs_renumber",
          "refused_by_source",
          "timed_out",
          "local_failure"};
}

struct mirror_error {
  mirror_cause cause = mirror_cause::none;
  std::string detail{}; ///< The sentence names the facts, and has passed mirror_text().
  static void layout(auto& self, auto& io) {
    io("cause", self.cause);
    io("detail", self.detail, {.bytes_max = mirror_text_bytes_max});
  }
  [[nodiscard]] bool is_set() const noexcept { return cause != mirror_cause::none; }
  friend bool operator==(const mirror_error&, const mirror_error&) = default;
};
/// Returns what the operator can do, with the exact command. `topic` may be empty.
[[nodiscard]] std::string mirror_remedy(mirror_cause cause, std::string_view link,
                                        std::string_view topic);

/// The operator gave these options to the running or the last operation.
struct mirror_order {
  bool failover = false;
  bool fence = true; ///< Without this option the link creates no fence, and lifts none unasked.
  bool force = false;
  bool with_groups = false;
  bool renumber = false;
  std::vector<std::string> abort_transactions{};
  std::uint64_t timeout_ms = 30'000;
  static void layout(auto& self, auto& io) {
    io("failover", self.failover);
    io("fence", self.fence);
    io("force", self.force);
    io("with_groups", self.with_groups);
    io("renumber", self.renumber);
    io("abort_transactions", self.abort_transactions, {.bytes_max = 255, .count_max = 64});
    io("timeout_ms", self.timeout_ms, {.least = 1, .most = 86'400'000});
  }
  friend bool operator==(const mirror_order&, const mirror_order&) = default;
};

struct mirror_fork {
  std::int64_t fork = -1;       ///< The fork is the first offset that did not come from the source.
  std::int64_t stable = -1;     ///< The oldest transaction that was open at the fork began here.
  std::int64_t source_end = -1; ///< The source last had this end before the fork was stored.
  std::int64_t complete_ms = 0; ///< All records that were acknowledged before this time are here.
  std::int64_t parted = -1;     ///< A truncation or a renumbering parted the logs at this offset.
  std::int64_t returned = -1;   ///< Batches below this offset may lack an epoch of the source.
  std::int64_t return_base = -1;    ///< The source had this end when a return began.
  std::int32_t returned_epoch = -1; ///< The source had reached `returned` in this leader epoch.
  static void layout(auto& self, auto& io) {
    io("fork", self.fork);
    io("stable", self.stable);
    io("source_end", self.source_end);
    io("complete_ms", self.complete_ms);
    io("parted", self.parted);
    io("returned", self.returned);
    io("return_base", self.return_base);
    io("returned_epoch", self.returned_epoch);
  }
  friend bool operator==(const mirror_fork&, const mirror_fork&) = default;
};

/// The source's retention deleted the offsets from `from` to below `to` before they were copied.
struct mirror_gap {
  std::uint32_t partition = 0;
  std::int64_t from = 0;
  std::int64_t to = 0;
  std::int64_t at_ms = 0;
  static void layout(auto& self, auto& io) {
    io("partition", self.partition);
    io("from", self.from);
    io("to", self.to);
    io("at_ms", self.at_ms);
  }
  friend bool operator==(const mirror_gap&, const mirror_gap&) = default;
};

struct mirror_open_transaction {
  std::uint32_t partition = 0;
  std::int64_t producer = -1;
  std::int64_t first_offset = -1;
  static void layout(auto& self, auto& io) {
    io("partition", self.partition);
    io("producer", self.producer);
    io("first_offset", self.first_offset);
  }
  friend bool operator==(const mirror_open_transaction&, const mirror_open_transaction&) = default;
};

/// The row is stored before its topic is created, so no node sees the topic without it.
struct mirror_topic {
  std::string name{};
  std::string link{};         ///< The name is empty after the link was deleted.
  std::uint64_t revision = 0; ///< Each change raises the revision by one. The first one is 1.
  mirror_state state = mirror_state::following;
  mirror_step step = mirror_step::none;
  mirror_state earlier = mirror_state::following; ///< A failed operation goes back to this state.
  mirror_order order{};
  std::int64_t ordered_ms = 0;
  mirror_error error{}; ///< The topic is stopped for this reason, or its last operation failed.
  std::string uuid{};   ///< The source's topic id is empty if the source has no ids.
  std::int32_t epoch_base = 0;
  std::int32_t first_epoch_base = 0; ///< The topic had this base before its first recopy.
  bool fenced = false;  ///< The link's fence may exist. The flag is set before it is created.
  bool deleted = false; ///< The operator deleted the topic. The row only prevents another copy.
  std::vector<mirror_fork> partitions{}; ///< The list is empty, or has one element per partition.
  std::vector<mirror_gap> gaps{};
  std::uint64_t gap_offsets = 0;                  ///< The member counts the offsets of all gaps.
  std::vector<mirror_open_transaction> aborted{}; ///< A fail-over found these transactions open.
  std::uint64_t aborted_count = 0;
  std::vector<std::string> left_out{}; ///< Each text is `name=value: reason` of a setting.
  /// The source's epochs have come near the base or passed it, and were last seen at this value.
  /// The fork then raises the base. Otherwise the value is 0.
  std::int32_t source_epoch = 0;
  static void layout(auto& self, auto& io) {
    io("name", self.name, {.required = true, .bytes_max = 255});
    io("link", self.link, {.bytes_max = mirror_name_bytes_max});
    io("revision", self.revision);
    io("state", self.state);
    io("step", self.step);
    io("earlier", self.earlier);
    io("order", self.order);
    io("ordered_ms", self.ordered_ms);
    io("trouble", self.error);
    io("uuid", self.uuid, {.bytes_max = 22});
    io("epoch_base", self.epoch_base);
    io("first_epoch_base", self.first_epoch_base);
    io("fenced", self.fenced);
    io("deleted", self.deleted);
    io("partitions", self.partitions, {.count_max = mirror_partitions_max});
    io("gaps", self.gaps, {.count_max = mirror_notes_max});
    io("gap_offsets", self.gap_offsets);
    io("aborted", self.aborted, {.count_max = mirror_transactions_max});
    io("aborted_count", self.aborted_count);
    io("left_out", self.left_out, {.bytes_max = 255, .count_max = mirror_notes_max});
    io("source_epoch", self.source_epoch);
  }
  /// Returns true while the fork is stored, so that the log's end is not the source's.
  [[nodiscard]] bool is_forked() const noexcept {
    return state == mirror_state::own || state == mirror_state::returning;
  }
  [[nodiscard]] bool stores_writes() const noexcept {
    return is_forked() && step != mirror_step::holding;
  }
  /// Returns true if clients' batches go to the source. That continues when only the copy has
  /// stopped, and through its recopy.
  [[nodiscard]] bool forwards() const noexcept {
    const bool is_interrupted = state == mirror_state::stopped || step == mirror_step::restoring;
    return !deleted && (is_interrupted ? earlier : state) == mirror_state::forwarding;
  }
  [[nodiscard]] bool prepares_cutover() const noexcept {
    return step == mirror_step::quieting && state != mirror_state::sealing;
  }
  [[nodiscard]] bool is_fetched() const noexcept {
    if (state == mirror_state::sealing)
      return step != mirror_step::stopping && earlier != mirror_state::stopped;
    return !deleted && (state == mirror_state::following || state == mirror_state::forwarding);
  }
  friend bool operator==(const mirror_topic&, const mirror_topic&) = default;
};

enum class mirror_mark_kind : std::uint8_t {
  // The link manages this object, and may therefore change and remove it.
  acl,
  user,
  token,
  quota,
  rule,            ///< This kind and the next ones need format level 6.
  access_state,    ///< Users and rights have `ended` or `resumed` to follow the source.
  offsets_pending, ///< The offsets of groups in this new topic have not been copied yet.
  anchor,          ///< A record number with its byte offset at a LANCE source.
};

/// A mark is a small fact that is stored with a link, and deleted with it.
struct mirror_mark {
  mirror_mark_kind kind{};
  std::string key{}; ///< The name of the object, or its byte layout if it has no name.
  static void layout(auto& self, auto& io) {
    io(self.kind, up_to(mirror_mark_kind::anchor));
    io(self.key, {.bytes_max = 4000});
  }
  friend bool operator==(const mirror_mark&, const mirror_mark&) = default;
};

/// A group has committed this offset.
struct mirror_offset {
  std::string group{};
  std::string topic{};
  std::uint32_t partition = 0;
  std::int64_t offset = -1;
  std::string metadata{};
  static void layout(auto& self, auto& io) {
    io.all(self.group, self.topic, self.partition, self.offset);
    io(self.metadata, {.bytes_max = 4096});
  }
  friend bool operator==(const mirror_offset&, const mirror_offset&) = default;
};

} // namespace lance::wire
