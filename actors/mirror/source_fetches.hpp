// A Kafka source has at most one Fetch under way for each broker, and this class keeps them. No
// function blocks. The thread that owns the session owns this object.
#pragma once

#include <map>
#include <span>
#include <vector>

#include "actors/mirror/source_session.hpp"

namespace lance::actors::mirror::from_kafka {

/// Decodes a response of Fetch. If it was cut at its bound, the result ends with the partition in
/// which the cut lies, and that partition has the front of its records.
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
    std::unique_ptr<std::vector<wanted_topic>> topics{}; ///< The request views the names.
    std::vector<cluster::mirror::source_records> unrouted{};
    exchange_ptr asked{};
  };
  [[nodiscard]] static call_result<>
  take_partitions(under_way& fetch, const protocol::fetch_response& response,
                  std::vector<cluster::mirror::source_records>& to);

  session& source_;
  std::vector<under_way> under_way_;
  std::vector<exchange_ptr> taken_;
  /// Each broker delays its next request by this time.
  std::map<std::int32_t, std::uint32_t> throttle_ms_;
};

} // namespace lance::actors::mirror::from_kafka
