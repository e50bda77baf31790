// This class tracks the Fetch requests in flight to a Kafka source, at most one for each broker. No
// function blocks. The thread that owns the session owns this object.
#pragma once

#include <map>
#include <span>
#include <vector>

#include "actors/mirror/source_session.hpp"

namespace lance::actors::mirror::from_kafka {

/// Decodes a Fetch response. If it was truncated at its size limit, the result ends with the
/// partition in which it was truncated, and that partition has a prefix of its records.
[[nodiscard]] call_result<protocol::fetch_response>
decode_fetch(const client::kafka::exchange& asked, std::size_t elements = listed_elements_max);

class fetches {
 public:
  explicit fetches(session& source) : source_(source) {}

  void start(std::int32_t broker, std::span<const cluster::mirror::source_offset> from,
             const cluster::mirror::source_fetch_limits& limits);
  [[nodiscard]] bool has_ended() const noexcept;
  /// Returns the fetches that have ended. Their bytes live until the next release().
  [[nodiscard]] std::vector<cluster::mirror::source_fetched> take();
  void release() noexcept { taken_.clear(); }

 private:
  struct wanted_topic {
    std::string name{};
    protocol::uuid id{};
    std::map<std::int32_t, std::int64_t> offsets{}; ///< The key is the partition.
  };
  struct under_way {
    std::int32_t broker = any_broker;
    std::unique_ptr<std::vector<wanted_topic>> topics{}; ///< Owns the names in the request.
    std::vector<cluster::mirror::source_records> unrouted{};
    exchange_ptr asked{};
  };
  [[nodiscard]] static call_result<>
  take_partitions(under_way& fetch, const protocol::fetch_response& response,
                  std::vector<cluster::mirror::source_records>& to);

  session& source_;
  std::vector<under_way> under_way_;
  std::vector<exchange_ptr> taken_;
  /// Last `throttle_time_ms` of each broker, which delays its next request.
  std::map<std::int32_t, std::uint32_t> throttle_ms_;
};

} // namespace lance::actors::mirror::from_kafka
