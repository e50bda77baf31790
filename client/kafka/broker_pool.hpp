// A pool has the connections to the brokers of one Kafka cluster. A connection opens on a
// short-lived thread when a request needs it, so a broker that is down delays no request to another
// one.
//
// One thread owns the pool. Only wait_until() blocks, and any thread may call wake().
#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "client/kafka/handshake.hpp"
#include "client/net/wakeup.hpp"

namespace lance::client::kafka {

/// A request fails with this code if the broker belongs to another cluster than the expected one.
inline constexpr errc foreign_broker = errc::fenced;

/// A broker serves a connection in order, so requests that it holds have connections of their own.
enum class purpose : std::uint8_t { control, fetch, produce };

struct pool_options {
  dialer dial{};
  /// The pool asks for the credentials at each connection, on that connection's thread, and every
  /// 10 s in wait_until(). It renews the connections whose login has changed.
  std::function<outcome<credentials>()> login{};
  std::chrono::milliseconds timeout{10'000};
  std::string cluster{}; ///< If the id is empty, the first broker that names one decides.
};

class broker_pool {
 public:
  explicit broker_pool(pool_options options);
  /// Waits for the threads, which give up at once unless they are resolving a name.
  ~broker_pool();
  broker_pool(const broker_pool&) = delete;
  broker_pool& operator=(const broker_pool&) = delete;

  /// Sends the request to `asked->where`. The requests for one purpose and broker keep their order,
  /// and when their connection fails, all of them fail. Each is done within a bounded time.
  void submit(purpose use, std::int32_t broker, std::shared_ptr<exchange> asked);
  /// Serves all connections until `ready` returns true or the deadline has passed. `ready` may
  /// submit requests.
  void wait_until(const std::function<bool()>& ready, deadline until = deadline::never());
  /// Makes wait_until() call `ready` again.
  void wake() noexcept { wakeup_.wake(); }
  /// Closes the idle connections of the brokers for which `is_gone` returns true.
  void close_idle(const std::function<bool(std::int32_t)>& is_gone);

  /// Returns whether the broker that was connected last serves a version in this range.
  [[nodiscard]] bool offers(wire::kafka::api_range range) const;
  [[nodiscard]] const std::string& cluster() const noexcept { return options_.cluster; }

 private:
  struct attempt;
  struct connection;
  void renew_changed_logins();
  void advance(connection& one);
  void start_attempt(connection& one);
  [[nodiscard]] outcome<> take_attempt(connection& one);

  pool_options options_;
  api_versions versions_;
  deadline logins_checked_until_;
  wakeup wakeup_;
  std::atomic<bool> closing_{false};
  std::map<std::pair<purpose, std::int32_t>, std::unique_ptr<connection>> connections_;
};

} // namespace lance::client::kafka
