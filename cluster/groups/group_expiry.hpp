// Decides when a consumer group expires: it has had no member and no commit for the retention.
//
// The coordinator marks each idle group with the time, and any use of the group removes the mark
// (group_table.hpp). The time is the age of the log: the seconds for which the log has had a
// coordinator, by steady clocks. So a wall clock that jumps ahead deletes nothing. The age misses
// the time in which the cluster was down, so a coordinator that is short of room also believes the
// wall clock, as Kafka always does.
//
// The class is pure, and has one owner.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "cluster/groups/group_table.hpp"

namespace lance::cluster {

/// Kafka's offsets.retention.minutes has the same default.
inline constexpr std::uint64_t default_group_retention_s = 7 * std::uint64_t{86'400};

struct expiry_policy {
  std::uint64_t retention_s = 0; ///< With 0, no group expires.
  bool new_cluster = false;      ///< A version in which groups expire has founded the cluster.
  std::uint64_t wall_s = 0;
};

class group_expiry {
 public:
  /// `table` outlives the object.
  explicit group_expiry(const group_table& table) noexcept : table_(table) {}

  /// This node has become the coordinator, and continues the age that the table has.
  void take_charge(std::uint64_t now_ns) noexcept;
  /// Returns the entry that marks the groups as idle from now on.
  [[nodiscard]] groups_idle mark(std::vector<std::string> groups, const expiry_policy& policy,
                                 std::uint64_t now_ns) const;
  /// Returns the entries that are due: marks for idle groups that have none, or only the age.
  [[nodiscard]] std::vector<groups_idle> plan_marks(const expiry_policy& policy,
                                                    std::uint64_t now_ns);
  /// Returns the groups whose retention has ended, as many as one entry takes. Groups for which
  /// `is_kept` holds do not take the places of others.
  [[nodiscard]] std::vector<std::string>
  expired(const expiry_policy& policy, bool short_of_room, std::uint64_t now_ns,
          const std::function<bool(const std::string&)>& is_kept = {}) const;

 private:
  [[nodiscard]] std::uint64_t age_s(std::uint64_t now_ns) const noexcept;

  const group_table& table_;
  std::uint64_t first_age_s_ = 0; ///< The log had this age at charge_ns_.
  std::uint64_t charge_ns_ = 0;
  std::uint64_t marks_due_ns_ = 0;
};

} // namespace lance::cluster
