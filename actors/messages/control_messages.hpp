// What ingestion tells the storage actor of a control batch that it could not append.
#pragma once

#include <caf/allowed_unsafe_message_type.hpp>

#include "runtime/types.hpp"

namespace lance::actors {

/// Answers append_control, for example on a full disk. The leader waits for each control batch
/// before it asks for another one, so it has to hear that this one will not come.
struct control_refused {
  log_id log;
  term in_term;
  bool deletes = false; ///< the batch was to delete records
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::control_refused)
