// The thread `lance-remote` sends these messages to the actors that have the internal logs. Each
// `reply` is called once on the actor's thread, unless the actor ends before, and must not block.
#pragma once

#include <functional>
#include <optional>

#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/reply_address.hpp"
#include "cluster/remote/bucket_ownership.hpp"

namespace lance::actors {

/// The metadata actor or the group actor carries out cluster::remote::manager_host::capture().
struct capture_tables {
  log_id log;
  byte_offset from;
  std::function<void(std::optional<cluster::remote::captured_tables>)> reply;
};

/// The metadata actor carries out cluster::remote::manager_host::commit().
struct commit_bucket_entries {
  term in_term;
  cluster::remote::encoded_entries entries;
  std::function<void(bool committed)> reply;
};

/// The metadata actor answers a client's ChangeBucket with the outcome.
struct bucket_change_ended {
  reply_address to;
  cluster::remote::bucket_change_outcome outcome;
};

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::capture_tables)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::commit_bucket_entries)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::bucket_change_ended)
