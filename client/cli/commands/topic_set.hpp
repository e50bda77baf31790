// `lnc topic set`: changes the policy of a topic, or of all, and waits for the replicas that this
// needs.
#pragma once

#include <string>

#include "client/cli/output/context.hpp"
#include "wire/control_json.hpp"

namespace lance::client::cli {

struct topic_change {
  std::string name; ///< empty: every topic that the caller may change
  wire::topic_policy policy;
  bool wait = true;         ///< until an acknowledgement means as many disks as the policy says
  bool spelled_out = false; ///< say in words what the retention means
  bool prints = true;       ///< Each changed topic gets a line on stdout.
};

/// Says for each topic what happened. One that fails does not keep the others from being changed;
/// the exit code is that of the failures, `failed` where they differ.
[[nodiscard]] exit_code set_topics(context& shared, const topic_change& wanted);

} // namespace lance::client::cli
