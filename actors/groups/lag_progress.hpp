// Compares each look at the lag of consumer groups with the previous ones, and so tells a group
// that is stuck, too slow or stopped from one that only commits rarely. The rules are in
// docs/monitoring.md. The class keeps state only for partitions with lag.
//
// The class is pure, and has one owner.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/groups/lag_book.hpp"
#include "actors/groups/lag_spread.hpp"
#include "actors/groups/member_turnover.hpp"
#include "actors/groups/usual_wait.hpp"

namespace lance::actors {

class lag_progress {
 public:
  /// Every symptom must last for three more looks.
  static constexpr std::uint64_t confirmation_ms = 14'000;
  static constexpr std::size_t stuck_max = 10;

  /// Fills in the symptoms of all groups, and forgets the groups that are missing. Returns an entry
  /// for each group whose stored habits are out of date.
  std::vector<cluster::habits_noted> look(lag_book::groups& groups, std::uint64_t now_ms);

 private:
  /// Each commit has left old records unread. The figures are those at the commits.
  struct backlog {
    std::uint64_t since_ms = 0;
    std::uint64_t least_age_ms = UINT64_MAX;
    std::uint64_t least_bytes = UINT64_MAX;
    std::uint64_t most_bytes = 0;
    bool grows = false; ///< A consumer with a fixed delay has a backlog that does not grow.

    void observe(std::uint64_t age_ms, std::uint64_t bytes) noexcept;
  };
  struct partition_state {
    std::optional<byte_offset> committed{};
    std::optional<record_number> record{};
    std::uint64_t moved_ms = 0; ///< The first look saw records wait at this offset then.
    std::optional<std::uint64_t> arrived_ms{}; ///< More records have arrived since this time.
    std::optional<backlog> behind{};
    std::uint64_t last_age_ms = 0; ///< The next record was so old at the previous look.
    byte_offset last_end{};        ///< The log ended here at the previous look.
    byte_offset earlier_end{};     ///< The log ended here at the look before that.
    /// The group is known to want the records. Without a commit, it may have begun behind them.
    bool wanted = false;
    bool in_read_topic = false; ///< The group has a commit in a partition of the topic.
  };
  struct group_state {
    std::uint64_t first_seen_ms = 0;
    std::uint64_t offset_sum = 0;   ///< The sum changes with each commit that moves an offset.
    std::uint64_t committed_ms = 0; ///< The sum has last changed then.
    cluster::group_pace pace = cluster::group_pace::unknown;
    std::map<std::string, usual_wait, std::less<>> waits{}; ///< The key is the name of a topic.
    std::map<log_id, partition_state> partitions{};
    double usual_lag_bytes = 0; ///< The moving average shows whether the lag grows.
    std::uint64_t problem_since_ms = 0;
    wire::group_health status = wire::group_health::unknown;
    member_turnover turnover{};
    lag_spread spread{};
  };

  [[nodiscard]] group_state first_state(const watched_group& group) const;
  void track(group_state& state, const watched_group& group) const;
  void note_commit(partition_state& state, const wire::group_partition_info& at,
                   const client::group_lag& lag) const;
  void note_pace(group_state& state, const watched_group& group) const;
  /// Returns whether the group is harmed.
  bool find_stuck(const group_state& state, watched_group& group) const;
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
