// Decides which log writes its deferred batches into its segment, and when. A log holds the
// write-ahead log from the write that has its oldest deferred batch, so the oldest hold is the
// start. Holds are urged in their order and evenly: one for each options::wal_step_bytes that enter
// the ring, and all of them within options::wal_age_ns. The disk then gets the same few large
// writes with any number of logs, and no burst delays acknowledgements.
//
// The trimmer is part of a write-ahead log, on its thread.
#pragma once

#include <cstdint>
#include <optional>

#include "storage/disk/options.hpp"
#include "storage/disk/ring.hpp"
#include "storage/wal/wal_member.hpp"

namespace lance::storage {

enum class wal_hold : std::uint64_t {};

class wal_trimmer {
 public:
  /// Holds are urged at once when they lie more than `span_bytes` behind the end.
  wal_trimmer(const options& chosen, std::uint64_t span_bytes) noexcept
      : options_(chosen), span_bytes_(span_bytes) {}

  // -- holds -------------------------------------------------------------------------------------
  /// Positions ascend from hold to hold.
  [[nodiscard]] wal_hold hold(wal_member& member, std::uint64_t position, std::uint64_t now_ns);
  /// The hold stays, but its member is not urged any more: its group has begun, or it is gone.
  void stop_urging(wal_hold which) noexcept { entry(which).member = nullptr; }
  void release(wal_hold which);
  /// Returns the position of the oldest hold.
  [[nodiscard]] std::optional<std::uint64_t> oldest() const noexcept;
  [[nodiscard]] std::size_t holds() const noexcept { return open_; }
  /// Returns the length from which a commit group is worth a flush of its own.
  [[nodiscard]] std::uint64_t direct_group_bytes() const noexcept;
  /// Urges the holds that are due when the write-ahead log ends at `end`, or all of them.
  void urge_due(std::uint64_t end, std::uint64_t now_ns, bool all);

  // -- turns: options::wal_turns groups with deferred batches are written at a time ---------------
  /// After false the member waits for got_turn().
  [[nodiscard]] bool take_turn(wal_member& member);
  void end_turn() noexcept { --turns_; }
  void grant_turns();
  /// The member waits for no turn any more.
  void forget(const wal_member& member) noexcept;

 private:
  struct held {
    wal_member* member = nullptr;
    std::uint64_t position = 0;
    std::uint64_t since_ns = 0;
    bool released = false;
  };
  [[nodiscard]] std::uint64_t bytes_of_step() const noexcept;
  [[nodiscard]] held& entry(wal_hold which) noexcept {
    return holds_[static_cast<std::uint64_t>(which) - first_];
  }

  const options& options_;
  std::uint64_t span_bytes_;
  ring<held> holds_;        // The first entry is not released.
  std::uint64_t first_ = 0; // The first entry has this number.
  std::uint64_t next_ = 0;  // Holds below this number were urged.
  std::size_t open_ = 0;    // So many entries are not released.
  // Earlier urges have used up the bytes up to this position, and the time up to this moment.
  std::uint64_t paced_position_ = 0;
  std::uint64_t paced_ns_ = 0;
  std::uint32_t turns_ = 0;
  ring<wal_member*> waiting_; // An entry is null if its member is gone.
};

/// Replaces the member by null wherever the row has it.
void strike(ring<wal_member*>& row, const wal_member& member) noexcept;

} // namespace lance::storage
