// The watch says whether this node may change the bucket, or trust it with the only copy of a
// segment. It compares the object `owner` with the tables of `__meta`, and reads that object again
// in each interval. Reads of rows need no permission.
//
// The loop's thread calls all functions.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

#include "cluster/remote/bucket_table.hpp"
#include "cluster/remote/object_store.hpp"
#include "cluster/remote/owner_object.hpp"
#include "wire/remote_report.hpp"

namespace lance::cluster {

/// A node has these facts once its tables are complete at format level 5.
struct bucket_facts {
  uuid cluster{};
  ownership_kept ownership{};
  bool is_copy = false;         ///< The data directory is a copy that awaits an adoption.
  std::optional<term> leads{};  ///< The node leads `__meta` in this term, and may plan.
  std::uint32_t group_logs = 0; ///< `__groups` has so many logs.
  friend bool operator==(const bucket_facts&, const bucket_facts&) = default;
};

class owner_watch {
 public:
  /// The loop and the store outlive the watch. `interval_ns` is remote.state_s.
  owner_watch(course_loop& loop, object_store& store, std::uint64_t interval_ns);

  /// The course never ends.
  task<> run();
  /// Without facts the node only reads.
  void set_facts(const std::optional<bucket_facts>& facts);
  /// The watch calls the function after each change of the facts, and after each read of `owner`.
  void on_change(std::function<void()> listener) { listener_ = std::move(listener); }

  /// Ask right before each PUT and DELETE, and before a segment is offloaded. The permission
  /// expires if `owner` could not be read for two intervals and a minute.
  [[nodiscard]] bool may_write() const { return standing() == wire::remote_standing::owner; }
  /// Waits until may_write() holds.
  task<> permission();
  /// Returns the number of the history for a new object. It is at least 1 while may_write() holds.
  [[nodiscard]] std::uint64_t history() const noexcept {
    return facts_ ? facts_->ownership.history : 0;
  }
  /// Reads `owner` now, and returns the store's answer.
  task<store_outcome> read();
  /// Reads `owner` now. Returns true if that has succeeded, and may_write() holds.
  task<bool> confirm();
  /// The cluster has no bucket yet and cannot claim this one, which has objects already.
  void note_occupied();

  [[nodiscard]] wire::remote_standing standing() const;
  [[nodiscard]] const std::optional<bucket_facts>& facts() const noexcept { return facts_; }
  /// Returns the content of `owner`, if the last read has found a valid one.
  [[nodiscard]] std::optional<bucket_owner> found() const {
    return last_ ? last_->owner : std::nullopt;
  }

 private:
  struct reading {
    std::uint64_t asked_ns = 0;
    bool exists = false;
    std::optional<bucket_owner> owner{};
  };

  [[nodiscard]] wire::remote_standing judge_reading() const;
  void changed();

  course_loop& loop_;
  bucket_client bucket_;
  const std::uint64_t interval_ns_;
  std::optional<bucket_facts> facts_;
  std::optional<reading> last_;
  std::uint64_t reads_begun_ = 0;
  std::uint64_t reads_outdated_ = 0; ///< The answers to so many first reads no longer count.
  bool is_occupied_ = false;
  course_event read_due_;
  course_event granted_;
  std::function<void()> listener_;
};

} // namespace lance::cluster
