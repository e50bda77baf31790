// Consumer groups as their coordinator has them: what members ask (group_consumer does it for
// them), and what operators look at and change.
//
// Calls block as those of admin do. One thread at a time.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/admin/admin.hpp"
#include "wire/group_commands.hpp"

namespace lance::client {

class groups {
 public:
  explicit groups(const connection_options& options);

  /// Errors: topic_not_found, fenced (another process has taken the name since), invalid_request
  /// (strategy or reset policy other than the group's), throttled, rebalancing.
  [[nodiscard]] outcome<wire::group_status> join(const wire::join_group_request& what);
  /// Errors: unknown_member (the session has ended: stop all work, then join again).
  [[nodiscard]] outcome<wire::group_status> heartbeat(const wire::heartbeat_group_request& what);
  /// All or nothing. In bytes alone where the coordinator is of 0.1. Errors: unknown_member, fenced
  /// (a partition that is another member's).
  [[nodiscard]] outcome<> commit(const wire::commit_group_request& what);
  /// Done as well where there is no such member (any more).
  [[nodiscard]] outcome<> leave(const wire::leave_group_request& what);

  /// Those of all coordinators, by name.
  [[nodiscard]] outcome<std::vector<wire::group_summary>> list();
  /// Errors of these: unknown_member where there is no such group or member.
  [[nodiscard]] outcome<wire::group_description> describe(const std::string& group);
  /// Adds the offsets that an undo restores, and also answers for a group that has only events.
  [[nodiscard]] outcome<wire::group_description> describe_with_former(const std::string& group);
  /// Errors: invalid_request (members read one of the topics).
  [[nodiscard]] outcome<> delete_offsets(const std::string& group,
                                         std::span<const wire::group_partition> partitions);
  /// Makes a group that does not exist, if the coordinator is no longer of 0.1. Errors:
  /// invalid_request (a member reads one of the partitions). Offsets whose metadata exceeds the
  /// 64 KiB of a request go in several requests, so an error may leave the first ones set.
  [[nodiscard]] outcome<> set_offsets(const wire::set_group_offsets_request& what);
  /// Its offsets too. Errors: invalid_request (it has members).
  [[nodiscard]] outcome<> remove(const std::string& group);
  [[nodiscard]] outcome<> remove_member(const wire::remove_group_member_request& what);

 private:
  [[nodiscard]] outcome<wire::group_status> ask_status(wire::command code, byte_view payload);
  [[nodiscard]] outcome<> change(wire::command code, byte_view payload, admin::effect does);
  template <class Request>
  [[nodiscard]] outcome<> tell(const Request& what, wire::command positions, wire::command bytes);

  connection_options options_;
  std::uint64_t bytes_until_ns_ = 0; ///< a coordinator knew no other offsets
  admin server_;
};

} // namespace lance::client
