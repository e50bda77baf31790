// The history consists of spans of time with measured values, and of changes. The same pages of
// them go into the history's file and to other nodes; storage/format.md describes their bytes.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "runtime/types.hpp"
#include "wire/layout.hpp"

namespace lance::actors::history {

inline constexpr std::uint64_t sample_step_ms = 10'000;
inline constexpr std::uint64_t day_step_ms = 300'000;
inline constexpr std::uint64_t hour_ms = 3'600'000;
inline constexpr std::uint64_t day_ms = 24 * hour_ms;
/// A span with more topics or groups keeps those with the largest values.
inline constexpr std::size_t points_max = 12'000;
inline constexpr std::size_t change_text_bytes_max = 512;

/// Each node has one timeline for each subject. A point of a subject has two values.
enum class subject : std::uint8_t {
  node,   ///< The key is a `node_key`.
  topics, ///< The values are records and bytes per second of the partitions that the node leads.
  growth, ///< The first value is the bytes per second by which a topic's replicas grow.
  groups, ///< The values are a consumer group's lag in records and in seconds.
};
inline constexpr std::size_t subjects = 4;

namespace node_key {
inline constexpr std::uint64_t written = 0; ///< The values are records and bytes per second.
inline constexpr std::uint64_t read = 1;    ///< The values are reads and bytes per second.
inline constexpr std::uint64_t disk = 2;    ///< The values are used bytes and total bytes.
/// The values are the used bytes at which writes stop, and 1 if they have stopped.
inline constexpr std::uint64_t disk_limit = 3;
/// The values are the recent clients of Kafka's protocol, and those of them on other machines.
/// A sample without such clients lacks the point.
inline constexpr std::uint64_t kafka_clients = 8;
/// Each of `stage_names` has one key from here on. The values are p50 and p99 in microseconds.
inline constexpr std::uint64_t first_stage = 16;
} // namespace node_key
inline constexpr std::array<std::string_view, 7> stage_names{
    "total", "parse", "queue", "write", "flush", "replication", "ack"};

/// Returns the key of a topic or group. Points hold no names, so their size is fixed.
[[nodiscard]] std::uint64_t key_of(std::string_view name) noexcept;

struct point {
  std::uint64_t key = 0;
  std::array<float, 2> values{}; ///< A value that is unknown is NaN.
  static void layout(auto& self, auto& io) {
    auto bits = std::bit_cast<std::uint64_t>(self.values);
    io.all(self.key, bits);
    if constexpr (!std::is_const_v<std::remove_reference_t<decltype(self)>>)
      self.values = std::bit_cast<std::array<float, 2>>(bits);
  }
};

[[nodiscard]] inline point point_of(std::uint64_t key, auto first, auto second) noexcept {
  return {key, {static_cast<float>(first), static_cast<float>(second)}};
}

struct span {
  std::uint64_t from_ms = 0;
  std::uint64_t to_ms = 0;
  std::vector<point> points{}; ///< In a timeline, the points ascend by key.
  [[nodiscard]] const point* find(std::uint64_t key) const noexcept;
  [[nodiscard]] std::uint64_t length_ms() const noexcept { return to_ms - from_ms; }
  /// Estimates the memory of the span, with the overhead of the allocator.
  [[nodiscard]] std::size_t bytes() const noexcept { return 64 + points.size() * sizeof(point); }
};

struct sample {
  node_id node{};
  subject about = subject::node;
  span measured{};
  static void layout(auto& self, auto& io) {
    io(self.node);
    io(self.about, wire::up_to(subject::groups));
    io.all(self.measured.from_ms, self.measured.to_ms);
    io(self.measured.points, {.count_max = points_max});
  }
};

/// The kind and the scope `group` need format level 6.
enum class change_kind : std::uint8_t { setting, leader, node, version, client, group };
[[nodiscard]] constexpr std::array<std::string_view, 6> words_of(change_kind) noexcept {
  return {"setting", "leader", "node", "version", "client", "group"};
}

/// A caller sees a change only with the right to describe what its scope names.
enum class change_scope : std::uint8_t {
  nodes,
  topic,
  topic_settings,
  config,
  access,
  clients,
  group
};

struct change {
  change_kind kind = change_kind::node;
  change_scope scope = change_scope::nodes;
  std::string text{};
  std::string topic{};       ///< With the scope `group`, this is the name of the group.
  node_id node{};            ///< The node has noticed the change.
  std::uint64_t time_us = 0; ///< No two changes of one node have the same time.
  std::string by{};          ///< The author is empty if unknown, and before format level 5.
  [[nodiscard]] std::size_t bytes() const noexcept {
    return 128 + text.size() + topic.size() + by.size();
  }
  static void layout(auto& self, auto& io) {
    io.all(self.node, self.time_us, self.kind);
    constexpr unsigned has_author = 0x80;
    auto tag = static_cast<std::uint8_t>(static_cast<unsigned>(self.scope) |
                                         (self.by.empty() ? 0U : has_author));
    io(tag);
    if constexpr (!std::is_const_v<std::remove_reference_t<decltype(self)>>)
      self.scope = static_cast<change_scope>(tag & ~has_author);
    io(self.topic);
    io(self.text, {.bytes_max = change_text_bytes_max});
    if ((tag & has_author) != 0)
      io(self.by);
  }
};

struct page {
  std::vector<sample> samples{};
  std::vector<change> changes{};
  bool more = false; ///< The page is full, and a further one follows.
  static void layout(auto& self, auto& io) { io.all(self.more, self.samples, self.changes); }
};

/// A cursor says how much of one node's history a reader already has.
struct cursor {
  node_id node{};
  std::array<std::uint64_t, subjects> sampled_ms{};
  std::uint64_t changed_us = 0;
  static void layout(auto& self, auto& io) {
    io(self.node);
    for (auto& each : self.sampled_ms)
      io(each);
    io(self.changed_us);
  }
};

/// Returns the node's cursor, and adds one at the start of time if the list has none.
cursor& cursor_of(std::vector<cursor>& cursors, node_id node);
/// Moves the cursors behind the contents of the page.
void advance(std::vector<cursor>& cursors, const page& read);

} // namespace lance::actors::history
