// Compares each look at the lag of consumer groups with the previous ones, and so tells a group
// that is stuck, too slow or stopped from one that only commits rarely. The rules are in
// docs/monitoring.md. The class keeps state only for partitions with lag.
//
// The class is pure, and has one owner.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "actors/groups/lag_book.hpp"
#include "actors/groups/lag_spread.hpp"
#include "actors/groups/member_turnover.hpp"

namespace lance::actors {

class lag_progress {
 public:
  /// Kafka Streams commits every 30 s, which is the longest default of a client library.
  static constexpr std::uint64_t patience_ms = 34'000;
  /// A symptom that needs no patience must still last for three more looks.
  static constexpr std::uint64_t confirmation_ms = 14'000;
  static constexpr std::size_t stuck_max = 10;

  /// Fills in the symptoms of all groups, and forgets the groups that are missing.
  void look(lag_book::groups& groups, std::uint64_t now_ms);

 private:
  struct partition_state {
    std::optional<byte_offset> committed{};
    std::optional<record_number> record{};
    std::uint64_t moved_ms = 0; ///< The first look saw records wait at this offset then.
    /// Since then, each commit has left old records behind.
    std::optional<std::uint64_t> behind_since_ms{};
    byte_offset last_end{};    ///< The log ended here at the previous look.
    byte_offset earlier_end{}; ///< The log ended here at the look before that.
    /// The group is known to want the records. Without a commit, it may have begun behind them.
    bool wanted = false;
  };
  struct group_state {
    std::uint64_t first_seen_ms = 0;
    std::uint64_t longest_gap_ms = 0; ///< Records have recently waited so long for a commit.
    std::uint64_t commit_gap_ms = 0;  ///< So much of that time counts as the group's habit.
    std::map<log_id, partition_state> partitions{};
    double usual_lag_bytes = 0; ///< The moving average shows whether the lag grows.
    std::uint64_t problem_since_ms = 0;
    wire::group_health status = wire::group_health::unknown;
    member_turnover turnover{};
    lag_spread spread{};
  };

  void track(group_state& state, const client::group_view& view) const;
  void find_stuck(const group_state& state, watched_group& group) const;
  void judge(group_state& state, watched_group& group) const;

  std::uint64_t now_ms_ = 0;
  std::map<std::string, group_state> groups_;
};

/// Returns up to wire::group_topics_max topics of the group's partitions, by name.
[[nodiscard]] std::vector<std::string> topics_of(const wire::group_description& group);
/// Returns `classic`, `consumer` or `lwp`, or an empty text if the description does not show it.
[[nodiscard]] std::string protocol_of(const wire::group_description& group);
/// Returns a clause such as `reader-1 timed out`.
[[nodiscard]] std::string rebalance_text(const wire::group_rebalance& rebalance);

} // namespace lance::actors
