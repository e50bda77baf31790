// The node tells its forwarder where the reports of this node are made.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

namespace lance::actors {

class report_service;

struct report_routes {
  report_service* service = nullptr; ///< The service outlives the forwarder.
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::report_routes)
