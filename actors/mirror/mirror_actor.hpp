// The mirror actor starts and stops the threads of the links, as the tables and this node's duties
// say, and takes the requests of AskMirror. A node has one such actor, on the default workers.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <caf/event_based_actor.hpp>

#include "actors/messages/control_request.hpp"
#include "actors/messages/mirror_messages.hpp"
#include "actors/mirror/link_requests.hpp"
#include "actors/mirror/link_runner.hpp"

namespace lance::actors::mirror {

struct mirror_options {
  node_id node{};
  source_means source{};
  std::uint32_t fetch_bytes = 8 * MiB;
  std::vector<caf::actor> networks{}; ///< These actors serve the threads' connections to the node.
  std::vector<caf::actor> answered{}; ///< Recipients of responses, by reply_address::network.
};

class mirror_actor final : public caf::event_based_actor {
 public:
  /// The metrics outlive the actor.
  mirror_actor(caf::actor_config& config, mirror_options options, mirror_metrics& metrics);

  caf::behavior make_behavior() override;
  /// Waits for the threads.
  void on_exit() override;
  const char* name() const override { return "mirrors"; }

 private:
  void settle();
  void run_links();
  void take_request(const control_request& request);

  mirror_metrics& metrics_;
  link_view view_;
  link_means means_;
  std::shared_ptr<const mirror_view> seen_;
  std::optional<link_requests> requests_;
  std::map<std::string, std::unique_ptr<link_runner>> runners_;
  std::uint64_t retry_ns_ = 0; ///< Earliest retry after a thread has failed to start.
  bool is_stopping_ = false;
  caf::actor stopping_for_;
};

} // namespace lance::actors::mirror
