// The members of Kafka's classic protocol in a mixed group, whose partitions group_coordinator
// assigns (cluster/design.md, "Consumer groups"). Such a member reports its partitions with
// JoinGroup and gets its assignment with SyncGroup. Heartbeat tells it when to repeat the two.
//
// The group's row stores these members like any other. The rest is only here, so a new coordinator
// lets each of them join again.
//
// Plain: time is an argument. One owner.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/groups/classic_requests.hpp"
#include "actors/messages/topic_directory.hpp"
#include "cluster/groups/classic_group.hpp"
#include "cluster/groups/group_coordinator.hpp"

namespace lance::actors {

/// Returns the existing topics of the member's subscription, ascending. A row needs at least one,
/// so a member without any gets an id that no topic will have.
[[nodiscard]] std::vector<topic_id> topics_of(const cluster::classic_member& member,
                                              const topic_directory& topics);

/// Returns the row with which a classic group continues as a mixed one, or why it cannot. `group`
/// has a stored assignment. `present` has the members that have not left since.
[[nodiscard]] tl::expected<cluster::group_row, std::string_view>
mixed_row_of(const cluster::group_table::group_state& group, const cluster::classic_row& present,
             cluster::member_number first, const topic_directory& topics);

class mixed_members {
 public:
  /// The group at the time of a call.
  struct context {
    cluster::group_coordinator& core;
    const cluster::group_row& row;
    const topic_directory& topics;
    std::uint64_t now_ns = 0;
  };

  mixed_members();

  /// Returns the members as they last joined.
  [[nodiscard]] const cluster::classic_row& known() const noexcept { return known_; }
  /// Returns the generation that the member was last given here.
  [[nodiscard]] std::optional<std::uint64_t> generation_of(std::string_view id) const;
  [[nodiscard]] std::size_t memory_bytes() const noexcept;

  /// Remembers a member in place of the one with its id or instance id.
  void put(cluster::classic_member member);
  /// Forgets the members that the row does not have. No join may be waiting for an entry.
  void keep_only(const cluster::group_row& row);

  /// Answers the JoinGroup that put() has taken, once the row has the member.
  [[nodiscard]] cluster::classic_answer joined(const context& group, const std::string& id);
  [[nodiscard]] cluster::classic_answer sync(const context& group,
                                             const cluster::classic_sync& request);
  /// `drains`: the group is to become classic, for which all members need the same generation.
  [[nodiscard]] cluster::error_code heartbeat(const context& group,
                                              const classic_heartbeat& request, bool drains);

  /// Returns whether the row has members, and all of them are known here.
  [[nodiscard]] bool are_all_of(const cluster::group_row& row) const;
  /// Returns the classic row, if all members are classic and have synced in the row's generation.
  [[nodiscard]] std::optional<cluster::classic_row>
  classic_row_of(const cluster::group_row& row) const;

 private:
  using partition_list = std::vector<cluster::topic_partition>; ///< ascending
  struct progress {
    std::uint64_t generation = 0; ///< of the last JoinGroup response; 0: none came from here
    partition_list held{};        ///< reported then, or assigned since
    std::optional<partition_list> synced{}; ///< the assignment since that response
    std::uint64_t deadline_ns = 0;          ///< for its next JoinGroup or SyncGroup; 0: none is due
  };

  /// Renews the member's session, and releases the partitions that it does not hold.
  [[nodiscard]] tl::expected<cluster::heartbeat_reply, cluster::error_code>
  renew(const context& group, const classic_heartbeat& from);

  cluster::classic_row known_;
  std::map<std::string, progress, std::less<>> progress_; ///< by member id
};

} // namespace lance::actors
