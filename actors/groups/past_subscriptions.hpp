// A consumer that crashes on a record before its group's first commit leaves no trace of its topics
// in the table. The class remembers them, so that the look at the lag finds that record.
//
// The class is pure, and has one owner.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "actors/messages/topic_directory.hpp"
#include "cluster/groups/group_table.hpp"

namespace lance::actors {

class past_subscriptions {
 public:
  /// The coordinator calls the function after each rebalance. `group` may be null.
  void note(const cluster::group_table::group_state* group, const topic_directory& topics,
            std::uint64_t now_ns);
  /// Forgets the groups that have not rebalanced for a minute.
  void expire(std::uint64_t now_ns);
  /// Returns the topics of a group that got a member again after it had lost all, and else none.
  [[nodiscard]] std::vector<topic_id> topics_of(const std::string& group) const;

 private:
  struct subscription {
    std::vector<topic_id> topics;
    std::uint64_t noted_ns = 0;
    bool was_empty = false;
  };
  std::map<std::string, subscription> groups_;
};

} // namespace lance::actors
