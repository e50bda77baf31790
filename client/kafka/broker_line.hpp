// A line is an open connection to a Kafka broker. The line sends requests without waiting for
// earlier responses, and gives each exchange its response or a failure. One thread at a time uses a
// line.
#pragma once

#include <array>
#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <vector>

#include "client/kafka/exchange.hpp"
#include "client/net/transport.hpp"

namespace lance::client::kafka {

/// The map has the oldest and the newest version of each request that a broker serves.
using api_versions = std::map<std::int16_t, std::pair<std::int16_t, std::int16_t>>;

/// Returns the newest version of the range that the broker serves.
[[nodiscard]] std::optional<std::int16_t> common_version(const api_versions& served,
                                                         wire::kafka::api_range range);

class broker_line {
 public:
  /// A request fails after `timeout` without a byte in either direction. While bytes move, it may
  /// take `slow_factor` times as long, so that a slow network still carries large responses.
  broker_line(std::unique_ptr<transport> stream, endpoint where, std::chrono::milliseconds timeout);
  static constexpr int slow_factor = 30;

  /// Queues the request, which fails at once with `unsupported` if the broker has no common
  /// version.
  void send(const std::shared_ptr<exchange>& asked);
  /// Sends and receives what it can without waiting. After an error all open exchanges have failed
  /// with it, and the line is of no further use.
  [[nodiscard]] outcome<> advance();
  /// Sends the request, and blocks until it is done or `until` has passed.
  void complete(const std::shared_ptr<exchange>& asked, deadline until);

  [[nodiscard]] bool is_idle() const noexcept { return open_.empty(); }
  [[nodiscard]] bool has_unsent() const noexcept { return !unsent_.empty(); }
  [[nodiscard]] transport& stream() noexcept { return *stream_; }
  [[nodiscard]] const endpoint& where() const noexcept { return where_; }
  [[nodiscard]] const api_versions& versions() const noexcept { return versions_; }
  void set_versions(api_versions served) { versions_ = std::move(served); }

 private:
  struct open_exchange {
    std::shared_ptr<exchange> asked;
    std::int32_t correlation = 0;
  };
  [[nodiscard]] outcome<> flush();
  [[nodiscard]] outcome<> take_responses();
  /// Returns whether `into` is full. `filled` counts its bytes across calls.
  [[nodiscard]] outcome<bool> fill(byte_span into, std::size_t& filled);
  [[nodiscard]] outcome<> begin_response();
  void start_clock();
  void fail_all(const failure& why);
  [[nodiscard]] tl::unexpected<failure> broken(errc code, std::string sentence) const;

  std::unique_ptr<transport> stream_;
  endpoint where_;
  std::chrono::milliseconds timeout_;
  api_versions versions_;
  std::uint32_t requests_ = 0;
  std::deque<open_exchange> open_;
  std::deque<std::vector<std::byte>> unsent_;
  std::size_t sent_of_first_ = 0;
  std::array<std::byte, frame_length_bytes> length_{};
  std::size_t length_filled_ = 0;
  response_frame arriving_;
  std::size_t arrived_ = 0;
  deadline silent_until_ = deadline::never();
  deadline slow_until_ = deadline::never();
  deadline next_probe_ = deadline::at_ns(0);
};

} // namespace lance::client::kafka
