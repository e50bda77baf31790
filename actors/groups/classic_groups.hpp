// The groups of Kafka's classic protocol that this node coordinates, of one log: beside each core
// (cluster/groups/classic_group) who waits for its answers, and its rows on their way into the log.
//
// One owner, the group_log.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "actors/groups/classic_requests.hpp"
#include "actors/journal/internal_log.hpp"
#include "cluster/groups/classic_group.hpp"
#include "cluster/groups/group_table.hpp"

namespace lance::actors {

/// What Kafka's clients hear of an entry. They ask again where it is unknown whether it will be
/// there, or where this node cannot write now.
[[nodiscard]] cluster::error_code code_of(const journal_writer::outcome& what) noexcept;

class classic_groups {
 public:
  /// Hears the answer, perhaps minutes later.
  using continuation = std::function<void(const cluster::classic_answer&)>;
  using observer = std::function<void(const std::string& group, const cluster::rebalance_event&)>;

  /// `table`, `journal` and `now_ns` outlive it; the latter is the time of the owner's call that is
  /// under way. `rebalanced` hears of each new generation.
  classic_groups(const cluster::group_table& table, internal_log& journal,
                 const cluster::classic_options& options, const std::uint64_t& now_ns,
                 observer rebalanced)
      : table_(table), journal_(journal), options_(options), now_ns_(now_ns),
        rebalanced_(std::move(rebalanced)) {}

  /// The table has all that may be committed.
  void take_charge();
  /// All that wait are sent to look for the coordinator again.
  void give_up_charge();
  void tick();

  /// Any request but DescribeGroups, which is answered from find().
  void ask(const std::string& group, classic_request request, const continuation& then);
  /// Whether a commit counts. `member` and `instance` as in classic_group::judge_commit().
  [[nodiscard]] cluster::error_code judge_commit(const std::string& group,
                                                 const wire::commit_classic_group_request& asked);

  /// Null: the group has no members, and no client has named it since this node coordinates it.
  [[nodiscard]] const cluster::classic_group* find(std::string_view group) const;
  /// Those that are joining, too.
  [[nodiscard]] bool has_members(std::string_view group) const;
  /// Estimates the memory of what members have sent and the table does not have yet.
  [[nodiscard]] std::size_t uncommitted_bytes() const;
  /// The group goes, or changes its kind. False: not now, a change of it is under way.
  bool release(std::string_view group);
  /// The group becomes a mixed one. The clients that wait are told to join again.
  void hand_over(const std::string& group);

  // Mixed groups share the list of announced member ids.
  [[nodiscard]] bool has_stale_id(const std::string& group,
                                  const cluster::classic_join& join) const;
  void note_answer(const cluster::classic_answer& answer);
  /// Coordinates the group from now on, if the table has it as a classic one with members.
  void resume(const std::string& group);

 private:
  struct led_group {
    cluster::classic_group core;
    std::map<cluster::group_ticket, continuation> waiting{};
    std::uint64_t generation = 0; ///< that was told of
  };

  led_group& lead(const std::string& group);
  void pump(const std::string& group);
  void write(const std::string& group, cluster::classic_row row);
  void written(const std::string& group, const journal_writer::outcome& what);
  void give_answers(led_group& one);
  void begin_anew(const std::string& group, cluster::error_code why);

  const cluster::group_table& table_;
  internal_log& journal_;
  const cluster::classic_options options_;
  const std::uint64_t& now_ns_;
  const observer rebalanced_;
  std::map<std::string, led_group, std::less<>> led_;
  /// The hashes of the member ids that were given out, and with which no client has joined yet.
  std::set<std::size_t> announced_;
  std::deque<std::size_t> announced_order_; ///< the oldest first; some are used already
  cluster::group_ticket last_ticket_ = 0;
  std::uint64_t charge_ = 0; ///< outcomes of entries with an older number are ignored
};

} // namespace lance::actors
