// What operators ask of tees, and what the nodes that run them report: codes 60 to 64. Members are
// in wire/protocol.md, "Tee". JSON with the rules of wire/control_json.hpp: decoders of requests
// refuse members they do not know, decoders of replies ignore them.
//
// Pure functions, any thread. Errors, where nothing else is said: invalid_request; invalid_name for
// a topic's name, too_large above json_request_bytes_max.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "wire/layout.hpp"
#include "wire/tee_target.hpp"

namespace lance::wire {

/// A sample is told in records of a million; this one is all.
inline constexpr std::uint32_t tee_sample_all = 1'000'000;
inline constexpr std::size_t tee_prefix_bytes_max = 255;

/// CreateTee (60); answered with the tee's row.
struct create_tee_request {
  std::string topic{};
  std::uint32_t partition = 0;
  std::string to{};         ///< as parse_tee_target() takes it
  std::string key_prefix{}; ///< only records whose key begins so; empty: all
  std::uint32_t sample = tee_sample_all;
  byte_offset offset{}; ///< where it begins to read
  static void layout(auto& self, auto& io) {
    io("topic", self.topic, {.required = true});
    io("partition", self.partition);
    io("to", self.to, {.required = true, .bytes_max = tee_target_bytes_max});
    io("key_prefix", self.key_prefix, {.sparse = true, .bytes_max = tee_prefix_bytes_max});
    io("sample", self.sample, {.least = 1, .most = tee_sample_all});
    io("offset", self.offset);
  }
  friend bool operator==(const create_tee_request&, const create_tee_request&) = default;
};

/// ListTees (61).
struct list_tees_request {
  std::string topic{}; ///< its tees only; empty: all
  static void layout(auto& self, auto& io) { io("topic", self.topic, {.sparse = true}); }
  friend bool operator==(const list_tees_request&, const list_tees_request&) = default;
};

/// ChangeTee (62): what is there changes; at least one is. Answered with the tee's row.
struct change_tee_request {
  std::string topic{};
  std::uint32_t id = 0;
  std::optional<bool> paused{};
  std::optional<byte_offset> offset{}; ///< what lies behind it is sent again
  static void layout(auto& self, auto& io) {
    io("topic", self.topic, {.required = true});
    io("id", self.id, {.required = true});
    io("paused", self.paused, {.sparse = true});
    io("offset", self.offset, {.sparse = true});
  }
  friend bool operator==(const change_tee_request&, const change_tee_request&) = default;
};

/// DeleteTee (63), and its answer.
struct named_tee {
  std::string topic{};
  std::uint32_t id = 0;
  static void layout(auto& self, auto& io) {
    io("topic", self.topic, {.required = true});
    io("id", self.id, {.required = true});
  }
  friend bool operator==(const named_tee&, const named_tee&) = default;
};

enum class tee_state : std::uint8_t {
  starting, ///< nobody has said yet that it runs
  running,
  retrying, ///< target or source fail; tried again by itself
  paused,
};
[[nodiscard]] constexpr std::array<std::string_view, 4> words_of(tee_state) noexcept {
  return {"starting", "running", "retrying", "paused"};
}

/// Records that a tee could not copy, because they were deleted before it read them.
struct tee_gap {
  byte_offset from{};
  byte_offset to{};
  std::optional<record_number> record{};  ///< the first one, if the tee knows its number
  std::optional<std::uint64_t> records{}; ///< how many, likewise
  /// Compaction has removed tombstones below this record that the tee had not reached.
  std::optional<record_number> tombstones_before{};
  static void layout(auto& self, auto& io) {
    io("from_offset", self.from);
    io("to_offset", self.to);
    io("from", self.record, {.sparse = true});
    io("records", self.records, {.sparse = true});
    io("tombstones_before", self.tombstones_before, {.sparse = true});
  }
  friend bool operator==(const tee_gap&, const tee_gap&) = default;
};
/// Of those the newest ones are reported.
inline constexpr std::size_t tee_gaps_max = 8;
inline constexpr std::string_view tee_gap_reason = "retention deleted them before they were copied";
inline constexpr std::string_view tee_tombstones_reason =
    "compaction removed tombstones before they were copied, so the target may keep deleted keys";

struct tee_info {
  std::uint32_t id = 0;
  std::string topic{};
  std::uint32_t partition = 0;
  std::string to{};
  std::string key_prefix{};
  std::uint32_t sample = tee_sample_all;
  std::uint64_t created_at = 0; ///< s
  byte_offset offset{};         ///< the target has what lies before
  tee_state state = tee_state::starting;
  std::string problem{};         ///< why it is tried again
  std::optional<node_id> node{}; ///< that runs it
  std::optional<std::uint64_t> lag_bytes{};
  std::vector<tee_gap> passed_over{}; ///< since the node that runs it started it
  std::uint64_t retrying_secs = 0;    ///< The tee has been retrying for so long.
  static void layout(auto& self, auto& io) {
    io("id", self.id);
    io("topic", self.topic);
    io("partition", self.partition);
    io("to", self.to);
    io("key_prefix", self.key_prefix, {.sparse = true});
    io("sample", self.sample);
    io("created_at", self.created_at);
    io("offset", self.offset);
    io("state", self.state);
    io("problem", self.problem, {.sparse = true});
    io("retrying_secs", self.retrying_secs, {.sparse = true});
    io("node", self.node, {.sparse = true});
    io("lag_bytes", self.lag_bytes, {.sparse = true});
    io("passed_over", self.passed_over, {.sparse = true, .count_max = tee_gaps_max});
  }
  friend bool operator==(const tee_info&, const tee_info&) = default;
};

struct tee_list {
  std::string cluster{}; ///< uuid of who answers; by it loops are found
  std::vector<tee_info> tees{};
  std::optional<std::uint32_t> limit{}; ///< of all tees together; none: an older server
  static void layout(auto& self, auto& io) {
    io("cluster", self.cluster);
    io("tees", self.tees);
    io("limit", self.limit, {.sparse = true});
  }
  friend bool operator==(const tee_list&, const tee_list&) = default;
};

/// ReportTee (64), from the node that runs a tee to the leader of `__meta`. Answered with `{}`;
/// errc::fenced: the tee is not that one any more.
struct tee_report {
  std::uint32_t id = 0;
  std::uint64_t producer = 0;
  byte_offset offset{};
  std::uint32_t epoch = 0;
  std::uint64_t sequence = 0;
  node_id node{};
  tee_state state = tee_state::running;
  std::string problem{};
  std::uint64_t lag_bytes = 0;
  std::vector<tee_gap> passed_over{};
  static void layout(auto& self, auto& io) {
    io("id", self.id, {.required = true});
    io("producer", self.producer, {.required = true});
    io("offset", self.offset, {.required = true});
    io("epoch", self.epoch, {.required = true});
    io("sequence", self.sequence, {.required = true});
    io("node", self.node, {.required = true});
    io("state", self.state, {.required = true});
    io("problem", self.problem);
    io("lag_bytes", self.lag_bytes);
    io("passed_over", self.passed_over, {.sparse = true, .count_max = tee_gaps_max});
  }
  friend bool operator==(const tee_report&, const tee_report&) = default;
};

[[nodiscard]] std::string encode(const create_tee_request& request);
[[nodiscard]] std::string encode(const list_tees_request& request);
[[nodiscard]] std::string encode(const change_tee_request& request);
[[nodiscard]] std::string encode(const named_tee& tee);
[[nodiscard]] std::string encode(const tee_info& tee);
[[nodiscard]] std::string encode(const tee_list& list);
[[nodiscard]] std::string encode(const tee_report& report);

[[nodiscard]] result<create_tee_request> decode_create_tee(byte_view payload);
/// An empty payload asks for all.
[[nodiscard]] result<list_tees_request> decode_list_tees(byte_view payload);
[[nodiscard]] result<change_tee_request> decode_change_tee(byte_view payload);
[[nodiscard]] result<named_tee> decode_delete_tee(byte_view payload);
[[nodiscard]] result<tee_report> decode_report_tee(byte_view payload);

[[nodiscard]] result<tee_info> decode_tee(byte_view payload);
[[nodiscard]] result<tee_list> decode_tee_list(byte_view payload);
[[nodiscard]] result<named_tee> decode_named_tee(byte_view payload);

} // namespace lance::wire
