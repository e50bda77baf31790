// Ingestion appends the deletions of a mirror itself, and tells the owner of the log start offset.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include "runtime/types.hpp"

namespace lance::actors {

struct mirror_trimmed {
  log_id log;
  term in_term;
  record_number before;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::mirror_trimmed)
