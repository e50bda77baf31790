// One consumer group where it is led: who is alive, who asks for what, and which entry comes next.
// The rules are in cluster/design.md ("Consumer groups"); what is replicated is group_table.hpp.
//
// The owner makes one when it begins to lead the group's log and has applied all of it, and drops
// it when it stops leading. Beside handing on requests it goes round one loop, whenever something
// came in and when next_deadline_ns() is reached:
//
//   if (auto entry = coordinator.plan(now)) {     // nothing while the last one is under way
//     ... append encode(*entry), wait until it is committed ...
//     table.apply(*entry);
//     coordinator.settled(now);                   // then answer those who wait in join()
//   }
//
// Answers are made from what is applied, never from what is planned: nobody is told of a partition
// that another coordinator would not know of.
//
// Pure: time is an argument, of any clock that only goes forward. Not thread-safe.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/groups/group_table.hpp"

namespace lance::cluster {

struct group_options {
  /// Shorter ones end with every pause of a scheduler or a collector of garbage.
  std::uint32_t session_timeout_min_ms = 1'000;
  /// For as long the partitions of a crashed member stand still.
  std::uint32_t session_timeout_max_ms = 30 * 60 * 1'000;
  /// A coordinator that has a successor may still renew sessions for an election timeout after its
  /// last confirmed round. The successor extends all sessions by this time, which has a margin.
  std::uint64_t takeover_grace_ns = 2 * s_in_ns;
};

/// Returns the takeover grace that fits an election timeout.
[[nodiscard]] constexpr std::uint64_t takeover_grace_for(std::uint64_t election_ns) noexcept {
  return std::max(2 * election_ns, group_options{}.takeover_grace_ns);
}

struct join_request {
  std::string_view member;              ///< 1 to 255 bytes, the member's own choice
  std::uint64_t process = 0;            ///< a random number, chosen when the process starts
  bool again = false;                   ///< this process was a member before
  bool is_static = false;               ///< keeps its place when it leaves
  std::uint32_t session_timeout_ms = 0; ///< within group_options
  std::span<const topic_id> topics;     ///< 1 to member_topics_max, any order
  /// Absent: as the group has it, or the defaults of group_row for a new one.
  std::optional<assignment_strategy> strategy;
  std::optional<reset_policy> reset;
};

struct heartbeat_reply {
  std::uint64_t generation = 0;
  std::vector<topic_partition> assigned;         ///< all it is to read
  std::vector<topic_partition> revoke;           ///< what it has to stop, commit, and own no more
  rebalance_cause cause = rebalance_cause::none; ///< of this generation
  bool waits = false; ///< it is to read more, which others have not stopped reading yet
};

/// What this node knows of topics. It may know less than the coordinator before it did.
struct known_topics {
  std::vector<topic_size> sizes; ///< ascending
  topic_id next;                 ///< a missing one below it was deleted; others are still to come
  /// Of deleted ones whose name another topic has by now: which. They are among the sizes.
  std::map<topic_id, topic_id> successors{};
};

class group_coordinator {
 public:
  /// `table` has to live as long. Every member gets a whole session from now on.
  group_coordinator(const group_table& table, std::string group, const group_options& options,
                    std::uint64_t now_ns);

  /// Nothing is planned before this was said once. Again whenever topics change.
  void set_topics(known_topics topics);

  /// The number the member has as soon as the table knows it: answer then, with a heartbeat_reply
  /// from status_of(). If a settled row's next_member has passed the number and the member is not
  /// there, a later join of the same name took its place: answer `rebalancing`. Errors:
  /// invalid_name, invalid_request (topics, timeout; strategy or reset policy other than the
  /// group's while it has members), fenced (another process has taken this name since, or an
  /// operator has removed this process), throttled (group_members_max, groups_max,
  /// group_subscriptions_max).
  result<member_number> join(const join_request& request);
  /// Whether the member's session has not ended.
  [[nodiscard]] bool alive(member_number member, std::uint64_t now_ns) const noexcept;
  /// Whether an operator has removed this process from the group.
  [[nodiscard]] bool is_barred(std::uint64_t process) const noexcept;

  /// `generation` is that of the newest reply the member has seen, `owned` what it works on.
  /// Errors: unknown_member (its session ended: stop all work, then join again), rebalancing (it
  /// joins just now), not_leader (it has seen a newer coordinator than this one).
  result<heartbeat_reply> heartbeat(member_number member, std::uint64_t generation,
                                    std::span<const topic_partition> owned, std::uint64_t now_ns);

  /// It has stopped all work and committed. A static member keeps its place until its session ends
  /// or it joins again, unless it leaves `for_good`. Errors: unknown_member.
  result<> leave(member_number member, std::uint64_t now_ns, bool for_good = false);

  /// By an operator; static or not. Its partitions are to go to others: it hears that with its next
  /// heartbeat, stops, commits, and is out when it has let go of all. One that goes on working is
  /// not heard any more after half a session, and out at the end of the session. Its process may
  /// not join again; another one of the same name may. Errors: unknown_member.
  result<> remove(std::string_view member, std::uint64_t now_ns);

  /// As group_table::plan_commit(), and unknown_member when the session has ended.
  [[nodiscard]] result<group_entry> plan_commit(member_number member, std::uint64_t generation,
                                                std::span<const partition_offset> offsets,
                                                std::uint64_t now_ns) const;

  /// The next entry, if there is anything to change and no other is under way.
  [[nodiscard]] std::optional<group_entry> plan(std::uint64_t now_ns);
  /// The planned entry was applied.
  void settled(std::uint64_t now_ns);

  /// Returns whether the table has all that is to change.
  [[nodiscard]] bool is_settled(std::uint64_t now_ns) const noexcept {
    return !planned_ && !noting_ && !anything_to_do(now_ns);
  }

  /// What the table says to a member. Errors: unknown_member.
  [[nodiscard]] result<heartbeat_reply> status_of(member_number member);
  /// When the next session ends, if nobody is heard until then.
  [[nodiscard]] std::optional<std::uint64_t> next_deadline_ns() const noexcept;
  /// Why the group rebalanced lately, the newest last. Several causes may share a generation.
  [[nodiscard]] const std::deque<rebalance_event>& recent() const noexcept { return recent_; }

 private:
  struct session {
    std::uint64_t process = 0;
    std::uint64_t timeout_ns = 0;
    std::uint64_t deadline_ns = 0;
    rebalance_cause end = rebalance_cause::session_ended; ///< why it will have ended
    std::uint64_t barred_ns = 0; ///< 0: it is not removed; else nothing keeps it alive from then on
    bool replaced = false;       ///< removed, and others are to have its partitions
    [[nodiscard]] bool ended(std::uint64_t now_ns) const noexcept { return now_ns >= deadline_ns; }
  };
  struct joining {
    group_member member;
    assignment_strategy strategy;
    reset_policy reset;
    std::size_t added_topics = 0; ///< beyond the number that its name has in the row
  };
  struct release {
    topic_partition at;
    member_number member;
    std::uint64_t generation = 0;
  };
  struct cause {
    rebalance_cause why;
    std::string member;
  };

  [[nodiscard]] const group_row* row() const noexcept;
  [[nodiscard]] const group_row* newest() const noexcept;
  [[nodiscard]] const group_member* holder_of(std::string_view name) const noexcept;
  [[nodiscard]] bool anything_to_do(std::uint64_t now_ns) const noexcept;
  [[nodiscard]] bool deleted(topic_id topic) const noexcept;
  void open_sessions(std::uint64_t now_ns, std::uint64_t grace_ns);
  void free_released(group_row& next) const;
  /// Topics that the group reads from their start, since they did not exist when it subscribed.
  using late_topics = std::set<topic_id>;
  void seat(group_row& next, const joining& one, std::vector<cause>& causes,
            late_topics& late) const;
  void follow_names(group_row& next, std::vector<cause>& causes, late_topics& late) const;
  void remove_ended(group_row& next, std::uint64_t now_ns, std::vector<cause>& causes) const;
  void fit_places(group_row& next, std::vector<cause>& causes) const;
  void choose_targets(group_row& next) const;
  void take_back_untold(group_row& next);
  [[nodiscard]] bool is_untold(const group_place& place) const;
  void hand_over(group_row& next, std::uint64_t now_ns);
  [[nodiscard]] bool inherited_unfair(const group_row& row) const;
  [[nodiscard]] std::optional<group_entry> note_starts(const group_row& next,
                                                       const late_topics& late) const;

  const group_table& table_;
  std::string group_;
  group_options options_;
  std::optional<known_topics> topics_;
  std::map<member_number, session> sessions_; // of the members in the table
  std::vector<joining> joining_;
  std::vector<release> released_;
  /// Owners that have not heard yet that they are: they read nothing there.
  std::map<topic_partition, member_number> untold_;
  std::set<topic_partition> taken_back_; ///< of those, by the entry under way
  std::uint64_t only_one_from_ns_; ///< until then the previous coordinator may still answer members
  std::deque<rebalance_event> recent_;
  std::optional<group_row> planned_; // what is under way
  bool noting_ = false;              // so is an entry that changes no row
  std::deque<std::uint64_t> barred_; // processes that an operator removed, the last ones
  member_number next_member_;
  bool look_again_ = true; // at topics and places
  bool inherited_ = true;  // the targets are still those of the previous coordinator
};

} // namespace lance::cluster
