// Retention waits for the consumer groups that a topic names. On this board the shards list such
// partitions, hold_watch notes the groups' committed offsets, and health reads what is held.
//
// Nothing is stored. An offset that is not known, after a start or while a coordinator is away,
// counts as the beginning of the log, so retention keeps everything. Any thread may use the board.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <stop_token>
#include <string>
#include <vector>

#include "actors/messages/kept_partition.hpp"
#include "storage/node/watermark.hpp"
#include "wire/group_commands.hpp"
#include "wire/symptoms.hpp"

namespace lance::actors {

/// The worst cause is the last one.
enum class hold_cause : std::uint8_t {
  behind,
  unknown,   ///< The group's coordinator has not answered lately.
  no_offset, ///< The group does not exist, or has committed nothing in the partition.
};

/// All named groups have committed what lies before this position.
struct kept_position {
  byte_offset offset{};
  record_number record{};
  std::string group{}; ///< The named group is furthest behind.
  hold_cause cause = hold_cause::behind;

  /// Returns whether a segment with this end has only records that are committed.
  [[nodiscard]] bool passes(byte_offset end_offset, record_number end_record) const noexcept {
    return end_offset <= offset && end_record <= record;
  }
};

/// Returns how many of the `held` segments one run of retention deletes nevertheless. Above
/// disk.warn that is an eighth, so that the groups lose little more than the disk needs.
[[nodiscard]] std::size_t segments_given_up(std::size_t held, storage::disk_level disk) noexcept;

/// The summary is about those partitions of a topic that this node leads.
struct held_topic {
  std::string topic{};
  std::string group{};
  hold_cause cause = hold_cause::behind;
  std::uint32_t partitions = 0;
  std::uint64_t bytes = 0;
  std::uint64_t age_ns = 0;
};

/// Retention has deleted records for which it was to wait.
struct abandoned_hold {
  std::string topic{};
  std::string group{};
  std::uint64_t first_ns = 0;
  std::uint64_t last_ns = 0;
};

class retention_holds {
 public:
  /// A group may have been reset to an earlier offset, so an answer counts only for this time.
  static constexpr std::uint64_t answer_kept_ns = 60 * s_in_ns;
  static constexpr std::uint64_t abandoned_kept_ns = 3'600 * s_in_ns;

  /// The partition is on the board for as long as its hold lives. The board's mutex guards the
  /// figures.
  struct hold {
    std::shared_ptr<const kept_partition> kept{};
    std::uint64_t bytes = 0;
    std::uint64_t since_ns = 0;
    std::optional<record_number> local_start{}; ///< See wire::resident_partition.
  };
  struct questions {
    std::map<std::string, std::vector<wire::group_partition>> groups{};
    bool any_held = false;
  };

  // -- The shards call these functions.
  /// Returns null for null.
  [[nodiscard]] std::shared_ptr<hold> add(std::shared_ptr<const kept_partition> kept);
  [[nodiscard]] kept_position position_in(const kept_partition& kept, std::uint64_t now_ns) const;
  [[nodiscard]] bool has_low_disk(std::span<const node_id> nodes, std::uint64_t now_ns) const;
  /// Returns the lowest local log start offset that a node with a low disk has reported.
  [[nodiscard]] std::optional<record_number> low_local_start(const kept_partition& kept,
                                                             std::uint64_t now_ns) const;
  void note_resident(hold& which, std::optional<record_number> local_start);
  /// Retention would delete `bytes` of the partition if it did not wait.
  void note_held(hold& which, std::uint64_t bytes, std::uint64_t now_ns);
  void note_abandoned(const std::string& topic, const std::string& group, std::uint64_t now_ns);

  // -- hold_watch calls these functions.
  /// Blocks while no partition is on the board, unless `stop` is requested.
  void await_holds(const std::stop_token& stop);
  /// The call also forgets the holds that have ended, and the groups that no topic names any more.
  [[nodiscard]] questions open_questions();
  void note_offsets(const std::string& group, std::span<const wire::group_offset> offsets,
                    std::uint64_t asked_ns);
  /// `resident` has the partitions that these nodes have reported.
  void note_low_disks(std::vector<node_id> nodes, std::uint64_t asked_ns,
                      std::span<const wire::resident_partition> resident = {});

  // -- Health calls these functions.
  [[nodiscard]] std::vector<wire::resident_partition> resident_partitions() const;
  [[nodiscard]] std::vector<held_topic> held_topics(std::uint64_t now_ns) const;
  [[nodiscard]] std::vector<abandoned_hold> abandoned_holds(std::uint64_t now_ns) const;

 private:
  struct answer {
    std::uint64_t asked_ns = 0;
    std::map<wire::group_partition, std::pair<byte_offset, record_number>> offsets{};
  };

  [[nodiscard]] kept_position slowest_in(const kept_partition& kept, std::uint64_t now_ns) const;

  mutable std::mutex mutex_;
  std::condition_variable_any added_;
  std::vector<std::weak_ptr<hold>> holds_;
  std::map<std::string, answer> answers_; ///< The key is the name of the group.
  std::vector<node_id> low_disks_;
  std::map<wire::group_partition, record_number> low_local_starts_;
  std::uint64_t disks_asked_ns_ = 0;
  std::map<std::string, abandoned_hold> abandoned_; ///< The key is the name of the topic.
};

} // namespace lance::actors
