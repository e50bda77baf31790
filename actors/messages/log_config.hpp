// Turns the tables of `__meta` into the message that opens or reconfigures the log of a partition.
// The metadata actor and the simulators share the function, which is pure.
#pragma once

#include <string_view>

#include "actors/messages/messages.hpp"
#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"
#include "cluster/remote/bucket_table.hpp"
#include "wire/remote_settings.hpp"

namespace lance::actors {

/// The part of a node's configuration that applies to its logs.
struct node_log_options {
  std::string_view data_directory;
  bool direct = true;
  std::uint64_t linger_ns = 0;
  wire::retention retention{}; ///< For topics without limits of their own.
  wire::remote_node remote{};  ///< Without a bucket while the format level forbids its use.
};

/// `follows_source` says that the topic is a mirror that has not been taken over. The caller adds
/// the requester and the node's throttle.
[[nodiscard]] open_log log_config_of(const node_log_options& node, const cluster::topic& topic,
                                     const cluster::log_placement& row,
                                     const cluster::remote::bucket_table& bucket,
                                     bool follows_source);

} // namespace lance::actors
