#include "cluster/metadata/greeted_nodes.hpp"

#include <algorithm>
#include <ranges>

namespace lance::cluster {

greeted_nodes::greeted_nodes(const node_row& self) : self_(self.id), let_in_{{self.id, self}} {}

void greeted_nodes::let_in(const node_row& row) {
  strangers_.erase(row.id);
  let_in_[row.id] = row;
}

bool greeted_nodes::kept_out(const node_row& row) {
  auto& known = strangers_[row.id];
  const bool is_new = known.uuid != row.uuid;
  known = row;
  let_in_.erase(row.id);
  return is_new;
}

void greeted_nodes::begin_anew(node_id stranger) {
  const auto at = strangers_.find(stranger);
  if (at != strangers_.end())
    let_in(node_row{at->second});
}

void greeted_nodes::removed(node_id node, bool connected) {
  if (node != self_ && !connected)
    let_in_.erase(node);
}

void greeted_nodes::look_at(const topology& places) {
  std::erase_if(strangers_, [&](const auto& each) {
    const auto* known = places.find(each.first);
    return known != nullptr && known->uuid == each.second.uuid;
  });
}

std::vector<node_id> greeted_nodes::replaced(const topology& places) const {
  std::vector<node_id> found;
  for (const auto& [id, row] : strangers_)
    if (const auto* known = places.find(id); known == nullptr || known->uuid != row.uuid)
      found.push_back(id);
  // Once the table has dropped its old data directory, the node is accepted before it is listed.
  for (const auto& [id, row] : let_in_)
    if (id != self_ && places.removed_nodes().contains(id))
      found.push_back(id);
  std::ranges::sort(found);
  return found;
}

std::vector<node_row> greeted_nodes::rows() const {
  const auto all = std::views::values(let_in_);
  return {all.begin(), all.end()};
}

} // namespace lance::cluster
