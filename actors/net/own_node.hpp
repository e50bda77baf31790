// The node as a client of itself: what tees and the look at consumer groups ask with. A connection
// is an inner_line that a network actor serves, so whatever is led elsewhere is reached as well.
#pragma once

#include <atomic>
#include <chrono>
#include <vector>

#include <caf/actor.hpp>

#include "actors/net/inner_line.hpp"
#include "client/net/connector.hpp"
#include "client/net/wakeup.hpp"

namespace lance::actors {

/// Connections to this node, whatever the address; each is served by the next of `networks`.
/// The connections have the rights of `on_behalf_of`, or all rights without it.
[[nodiscard]] client::dialer
dial_own_node(std::vector<caf::actor> networks,
              std::shared_ptr<const delegated_caller> on_behalf_of = nullptr);

/// `patience` is for each request.
[[nodiscard]] client::connection_options to_own_node(client::dialer dial,
                                                     std::chrono::milliseconds patience);

/// Connections that end, and are refused, once `stopped` is set and `end` woken: for a thread that
/// is to be stopped in the middle of a request. Both outlive them.
[[nodiscard]] client::dialer ending(client::dialer dial, const client::wakeup& end,
                                    const std::atomic<bool>& stopped);

} // namespace lance::actors
