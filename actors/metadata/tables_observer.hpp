// An observer follows the tables of the cluster as this node has them. The metadata actor calls it
// on its own thread, so a call must not block, and must keep no reference to its arguments.
#pragma once

#include <optional>
#include <span>

#include "actors/messages/leader_map.hpp"
#include "actors/metadata/journal.hpp"
#include "wire/node_condition.hpp"

namespace lance::actors {

class tables_observer {
 public:
  struct peer {
    node_id id{};
    bool connected = false;
    std::optional<wire::node_condition> condition{};
  };

  /// The node has read the tables, and they replace all that the observer knew.
  virtual void completed(const journal_contents& tables) = 0;
  /// `recent` is false while the node catches up with entries that were committed long ago.
  virtual void applied(const journal_contents& tables, const applied_entry& what, bool recent) = 0;
  /// The actor calls this function every second. `peers` are the other members of the cluster.
  virtual void tick(const leader_map& leaders, std::span<const peer> peers) = 0;

 protected:
  ~tables_observer() = default;
};

} // namespace lance::actors
