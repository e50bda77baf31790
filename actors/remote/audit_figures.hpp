// Turns the audits of a shard's replicas into figures for the node's report. Pure functions.
#pragma once

#include "actors/messages/remote_board.hpp"
#include "cluster/remote/audit_schedule.hpp"

namespace lance::actors::remote {

/// Adds one replica. Objects that end at or before `start` or `first_record` are no longer needed.
void add_audit(remote_shard_figures& to, log_id log, const cluster::remote::audit_schedule& audit,
               batch_number start, record_number first_record);

/// Adds an unreadable segment, unless the list is full or already has its records.
void add_unreadable(remote_shard_figures& to, noted_segment added);

} // namespace lance::actors::remote
