// The console's server sees these parts of its node. All of them outlive the server.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "actors/auth/access_book.hpp"
#include "actors/ops/health.hpp"
#include "client/net/connector.hpp"
#include "config/config.hpp"
#include "runtime/clock.hpp"
#include "runtime/metrics.hpp"

namespace lance::actors {
class client_table;
class report_service;
struct delegated_caller;
} // namespace lance::actors

namespace lance::actors::console {

struct surroundings {
  config::config values;
  const health& state;
  const access_source& access;
  const runtime::clock& time;
  runtime::metric_set& metrics; ///< Only the console writes to the set.
  client_table& clients;
  report_service& reports;
  /// Returns a dialer to this node with the rights of a caller, or with all rights for null. The
  /// dialer is empty until the node serves clients. Any thread may call the function.
  std::function<client::dialer(std::shared_ptr<const delegated_caller>)> dial_as;
  /// The address on which clients are served may be read once `dial_as` has returned a dialer.
  const std::string& client_address;
};

} // namespace lance::actors::console
