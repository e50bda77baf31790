// Consumers may read from a follower (cluster/design.md, "Reads from followers"). Such a follower
// says so in its answers to appends, and the leader then tells it each commit at once instead of
// with the next append or heartbeat. Nothing here changes what is committed.
#include <algorithm>

#include "cluster/raft/raft.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster {

batch_number raft::readable_end() const noexcept {
  if (role_ != role::leader && runtime::planted(runtime::plant::uncommitted_shown))
    return log_.terms.end();
  return log_.committed_end;
}

bool raft::may_serve_readers() const noexcept {
  return role_ == role::follower && fit_ && leader_ && links_ != nullptr &&
         links_->vouches(*leader_) && resigned_in_ < term_ && knows_earlier_terms();
}

void raft::note_readers(node_id follower, bool has_readers) {
  const auto known = std::ranges::find(read_followers_, follower, &read_follower::node);
  if (has_readers && known == read_followers_.end())
    read_followers_.push_back({follower, {}});
  else if (!has_readers && known != read_followers_.end())
    read_followers_.erase(known);
}

// A beat overtakes appends, and a follower accepts a commit only for batches that it has. So the
// slower follower is told when it has reported the batches, and not when they are committed.
void raft::tell_commits(raft_output& out) {
  if (role_ != role::leader || idle()) // The heartbeat of an idle group has told everything.
    return;
  for (auto& [node, told_end] : read_followers_) {
    const auto* view = replicator_.find(node);
    if (view == nullptr || std::min(log_.committed_end, view->durable_end) <= told_end)
      continue;
    told_end = std::min(log_.committed_end, view->durable_end);
    say(node, out, beat{.committed_end = log_.committed_end, .only_commit = true});
  }
}

} // namespace lance::cluster
