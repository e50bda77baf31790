// An actor sends its requests for leaders of logs to the forwarder, which returns their answers.
#pragma once

#include <vector>

#include <caf/actor.hpp>
#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/node_calls.hpp"

namespace lance::actors {

struct node_calls {
  caf::actor requester; ///< The requester lives as long as the node.
  std::vector<node_call> list;
};

struct node_answers {
  std::vector<node_answer> list;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::node_calls)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::node_answers)
