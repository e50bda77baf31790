// The table keeps the events of consumer groups (wire/group_events.hpp), with the offsets that each
// has replaced. It is a part of the group table. Events outlive their groups, so the table has its
// own bounds: when it is full, it drops the events that matter least, and among them the oldest.
//
// The class is a plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/groups/group.hpp"

namespace lance::cluster {

class event_table {
 public:
  /// One entry of a snapshot has all events, so the bound is far below group_entry_bytes_max.
  static constexpr std::size_t bytes_max = 4 * MiB;
  /// An event with more offsets keeps none. About 15,000 offsets fit.
  static constexpr std::size_t event_bytes_max = bytes_max / 2;
  static constexpr std::size_t group_events_max = 64;
  static constexpr std::uint64_t kept_ms = 30 * std::uint64_t{86'400'000};
  /// The kind `unused` only carries a group's starts over a deployment.
  static constexpr std::uint64_t unused_kept_ms = 3'600'000;

  /// Gives the event its number.
  void add(stored_event event);
  /// Ignores a number that the group does not have.
  void change(std::string_view group, std::uint64_t number,
              const std::function<void(stored_event&)>& edit);
  /// Removes the events that are too old at this wall time.
  void age(std::uint64_t now_ms);

  /// Returns the group's events, the newest last. They are valid until the next change.
  [[nodiscard]] std::span<const stored_event> of(std::string_view group) const noexcept;
  /// Returns the newest event that has former offsets, or null.
  [[nodiscard]] const stored_event* last_with_offsets(std::string_view group) const noexcept;
  [[nodiscard]] const auto& groups() const noexcept { return groups_; }
  [[nodiscard]] std::size_t memory_bytes() const noexcept { return bytes_; }

  [[nodiscard]] events_kept snapshot() const;
  void restore(const events_kept& entry);

  friend bool operator==(const event_table&, const event_table&) = default;

 private:
  void remove_if(const std::function<bool(const stored_event&)>& is_removed);
  void make_room();

  std::map<std::string, std::vector<stored_event>, std::less<>> groups_;
  std::uint64_t last_number_ = 0;
  std::size_t bytes_ = 0;
};

} // namespace lance::cluster
