// The shard's side of cluster::term_queries. The functions run on the shard's thread.
#pragma once

#include "cluster/raft/raft_message.hpp"

namespace lance::actors {

struct shard_context;

/// Sends the queries that the shard's logs have added since the last call.
void send_term_queries(shard_context& shard);
/// Responds to a query, or passes a response to its logs.
void receive_term_query(shard_context& shard, cluster::message what);

} // namespace lance::actors
