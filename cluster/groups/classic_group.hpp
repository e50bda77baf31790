// A consumer group of Kafka's classic protocol where it is coordinated: members join, one of them
// assigns the partitions, and the others get what it says. Of what members say about themselves the
// server reads only the topics of a static consumer that restarts.
//
//   empty ──join──▶ joining ──all are there──▶ assigning ──the leader's SyncGroup──▶ stable
//                      ▲                          │                                    │
//                      └───── join, leave, a session that ends, other metadata ────────┘
//
// The owner makes one when it begins to lead the group's log and has applied all of it. After each
// call, and when next_deadline_ns() is reached, it goes round one loop:
//
//   if (auto row = group.plan(now)) {     // nothing while the last one is under way
//     ... append it, wait until it is committed and applied ...
//     group.settled(now);
//   }
//   for (auto& each : group.take_answers()) ...
//
// Members hear of a generation, and of what they are assigned, only after it was committed: another
// coordinator would say the same.
//
// Pure: time is an argument, of any clock that only goes forward. Not thread-safe.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "cluster/groups/group.hpp"
#include "wire/kafka/error_code.hpp"

namespace lance::cluster {

using wire::kafka::error_code;

struct classic_options {
  std::uint32_t session_timeout_min_ms = 6'000;
  std::uint32_t session_timeout_max_ms = 30 * 60 * 1'000;
  /// An empty group waits for company: else a group that starts rebalances once for each member.
  std::uint32_t first_wait_ms = 3'000;
  /// As group_options::takeover_grace_ns.
  std::uint64_t takeover_grace_ns = 2 * s_in_ns;
  std::size_t members_max = group_members_max;
  std::size_t bytes_max = classic_bytes_max;
};

/// Names a request until its answer.
using group_ticket = std::uint64_t;

struct classic_join {
  group_ticket ticket = 0;
  classic_member member{}; ///< an empty id: a new member
  std::string new_id{};    ///< never used before, for a new member
  std::string protocol_type{};
  bool announces_id = false; ///< from version 4 on a client joins with the id that it was given
};

struct classic_sync {
  group_ticket ticket = 0;
  std::string member{};
  std::optional<std::string> instance{};
  std::int32_t generation = 0;
  std::optional<std::string> protocol_type{};
  std::optional<std::string> protocol{};
  std::map<std::string, std::string> assignments{}; ///< by member; of the leader alone
};

struct classic_name {
  std::string member{}; ///< may be empty if `instance` names one
  std::optional<std::string> instance{};
};

struct classic_leave {
  group_ticket ticket = 0;
  std::vector<classic_name> members{};
  rebalance_cause cause = rebalance_cause::member_left;
};

struct classic_answer {
  group_ticket ticket = 0;
  error_code error = error_code::none;
  std::int32_t generation = -1;
  std::string member{}; ///< its id
  std::string leader{};
  std::string protocol_type{};
  std::string protocol{};
  std::string assignment{};               ///< of a sync
  std::vector<classic_member> everyone{}; ///< of a join, for the leader alone
  /// The leader has restarted as a static member: what it assigned still holds.
  bool skip_assignment = false;
  struct departure {
    classic_name who{};
    error_code error = error_code::none;
  };
  std::vector<departure> left{}; ///< of a leave: each that it named
};

/// Checks a join against the bounds, and against the protocols of the row's other members.
[[nodiscard]] error_code validate_join(const classic_row& row, const classic_options& options,
                                       const classic_join& request);

class classic_group {
 public:
  enum class phase : std::uint8_t { empty, joining, assigning, stable };

  /// `row` as the log has it. Every member gets a whole session from now on.
  classic_group(classic_row row, const classic_options& options, std::uint64_t now_ns);

  /// Their answers come from take_answers(), perhaps much later.
  void join(classic_join request, std::uint64_t now_ns);
  void sync(classic_sync request, std::uint64_t now_ns);
  void leave(classic_leave request, std::uint64_t now_ns);

  /// rebalance_in_progress: the member is to join again, and works on meanwhile.
  error_code heartbeat(std::string_view member, const std::optional<std::string>& instance,
                       std::int32_t generation, std::uint64_t now_ns);
  /// Whether a commit counts. A consumer that assigns itself names no member and generation -1.
  [[nodiscard]] error_code judge_commit(std::string_view member,
                                        const std::optional<std::string>& instance,
                                        std::int32_t generation) const noexcept;
  /// A commit that counts is a sign of life, as a heartbeat is.
  void heard(std::string_view member, std::uint64_t now_ns);

  /// The next row, if the group changes and no other is under way.
  [[nodiscard]] std::optional<classic_row> plan(std::uint64_t now_ns);
  /// The planned row was applied.
  void settled(std::uint64_t now_ns);
  [[nodiscard]] std::vector<classic_answer> take_answers();
  [[nodiscard]] std::optional<std::uint64_t> next_deadline_ns() const noexcept;

  /// Estimates the memory of row() and of the requests that wait for an entry (group_sizes.hpp).
  [[nodiscard]] std::size_t memory_bytes() const noexcept;
  /// Returns the member that this join would replace or update. Null: it adds a member.
  [[nodiscard]] const classic_member* member_of(const classic_join& request) const noexcept;

  [[nodiscard]] phase now() const noexcept { return phase_; }
  /// As applied, with what members have said since.
  [[nodiscard]] const classic_row& row() const noexcept { return row_; }
  /// Nothing is lost when this object goes: it has no members, and nothing is under way.
  [[nodiscard]] bool idle() const noexcept { return phase_ == phase::empty && !planned_; }
  [[nodiscard]] bool is_writing() const noexcept { return planned_.has_value(); }
  /// Why the group rebalanced lately, the newest last. Several causes may share a generation.
  [[nodiscard]] const std::deque<rebalance_event>& recent() const noexcept { return recent_; }

 private:
  struct session {
    std::uint64_t deadline_ns = 0;
    std::optional<group_ticket> joining{}; ///< waits until all have joined
    std::optional<group_ticket> syncing{}; ///< waits for the leader's assignment
  };
  using any_request = std::variant<classic_join, classic_sync, classic_leave>;

  [[nodiscard]] error_code judge_member(std::string_view member,
                                        const std::optional<std::string>& instance) const noexcept;
  [[nodiscard]] classic_member* find(std::string_view member) noexcept;
  [[nodiscard]] classic_member* holder_of(const std::optional<std::string>& instance) noexcept;
  void handle(classic_join&& request, std::uint64_t now_ns);
  void handle(classic_sync&& request, std::uint64_t now_ns);
  void handle(classic_leave&& request, std::uint64_t now_ns);
  void add(classic_join&& request, std::uint64_t now_ns);
  void join_again(classic_member& known, classic_join&& request, std::uint64_t now_ns);
  void take_place(classic_member& of, classic_join&& request, std::uint64_t now_ns);
  void wait_for_others(const classic_member& member, group_ticket ticket, std::uint64_t now_ns);
  void drop(const std::string& member, rebalance_cause why, std::uint64_t now_ns);
  void note(rebalance_cause why, const std::string& member, std::uint64_t now_ns);
  void keep_causes(std::uint64_t now_ns);
  void begin_rebalance(std::uint64_t now_ns);
  void end_sessions(std::uint64_t now_ns);
  [[nodiscard]] bool all_joined() const noexcept;
  [[nodiscard]] std::optional<classic_row> next_generation() const;
  void answer_join(group_ticket to, const classic_member& member);
  void answer_sync(group_ticket to, const classic_member& member);
  void refuse(group_ticket to, error_code why);
  void refuse(std::optional<group_ticket>& waiting, error_code why);

  classic_options options_;
  classic_row row_;
  std::map<std::string, session> sessions_; ///< by member
  phase phase_ = phase::empty;
  /// Members that have not joined by then are left out; while the leader assigns, those that have
  /// not asked for their assignment.
  std::uint64_t wait_until_ns_ = 0;
  std::uint64_t company_ns_ = 0; ///< a group that was empty waits for others until then
  bool row_changed_ = false;     ///< an assignment came, or a static member restarted
  std::optional<classic_row> planned_{};
  std::deque<any_request> held_{}; ///< came while an entry was under way
  std::vector<classic_answer> answers_{};
  std::vector<rebalance_event> causes_{}; ///< of the next generation
  std::deque<rebalance_event> recent_{};
};

} // namespace lance::cluster
