// Before a lost log reopens, the metadata actor asks the group actor for the committed offsets and
// the open transactions in that partition. Each node has a replica of all `__groups` logs, so the
// request stays on the node.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <caf/allowed_unsafe_message_type.hpp>
#include <caf/send.hpp>

#include "cluster/groups/group.hpp"

namespace lance::actors {

struct group_positions {
  struct position {
    std::string group{};
    cluster::partition_offset committed{};
    bool has_members = false;
  };
  struct transaction {
    std::string id{};
    std::int64_t begin_ms = 0;
  };
  bool is_complete = false; ///< Whether all `__groups` logs of this node have caught up.
  std::vector<position> groups{};
  std::vector<transaction> transactions{}; ///< Undecided transactions that include the partition.
};

/// `reply` wakes the requester with caf::anon_send().
struct find_group_positions {
  cluster::topic_partition at{};
  log_id log{};
  std::uint32_t group_logs = 0;                 ///< Number of `__groups` logs in `__meta`.
  std::function<void(group_positions)> reply{}; ///< Called once, on the group actor's thread.
};

/// To the metadata actor: this node leads a log after a declared loss, and appends from here on.
struct log_continued {
  log_id log{};
  byte_offset offset{};
  record_number record{};
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::find_group_positions)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::log_continued)
