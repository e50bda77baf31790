// The metadata actor sends these messages about mirrors.
#pragma once

#include <memory>
#include <vector>

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include "runtime/types.hpp"

namespace lance::actors {

class mirror_view;

/// The networks with the forwarder, the ingestion actors, the actor of groups and the mirror actor
/// get each new view. A view with a new topic or log is sent before any other message names that.
/// A node that never had a mirror sends none.
struct mirrors_seen {
  std::shared_ptr<const mirror_view> view;
  bool was_current = false; ///< The node's tables have been current since its process began.
};

/// The mirror actor gets this message whenever a member changes.
struct mirror_duties {
  std::vector<log_id> led{}; ///< This node leads these mirrored logs, which ascend.
  bool leads_meta = false;
  bool tables_current = false;
  bool disk_is_short = false;
  std::vector<log_id> group_logs{}; ///< The list has the logs of `__groups`, by their numbers.
};

/// The node sends this message to the mirror actor before it drains, and gets `mirrors_stopped`.
struct stop_mirrors {
  caf::actor requester;
};
struct mirrors_stopped {};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::mirrors_seen)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::mirror_duties)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::stop_mirrors)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::mirrors_stopped)
