// A session knows the brokers of a link's source and the leaders of its partitions, and sends
// requests to them. The other source_* files implement cluster::mirror::source_cluster with it.
//
// One thread owns a session. Calls that return a response block for a bounded time.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "actors/mirror/kafka_source.hpp"
#include "client/kafka/broker_pool.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::actors::mirror::from_kafka {

namespace protocol = wire::kafka;
using client::kafka::exchange_of;
using client::kafka::purpose;
using cluster::mirror::call_result;
using cluster::mirror::call_results;
using wire::mirror_cause;
using exchange_ptr = std::shared_ptr<client::kafka::exchange>;

/// A list of all partitions, groups or ACLs of a large cluster has at most this number of elements.
inline constexpr std::size_t listed_elements_max = 1'000'000;
inline constexpr std::int32_t any_broker = -1;

[[nodiscard]] tl::unexpected<wire::mirror_error> failed_with(mirror_cause cause,
                                                             std::string_view detail);
[[nodiscard]] tl::unexpected<wire::mirror_error> failed_with(const client::failure& why);
/// Converts Kafka's error code in the response to the request `what` into an error.
[[nodiscard]] tl::unexpected<wire::mirror_error> refused_with(std::int16_t code,
                                                              std::string_view what);
/// Returns the error for an incomplete or invalid response to the request `what`.
[[nodiscard]] tl::unexpected<wire::mirror_error> unanswered(std::string_view what);

/// Reads the link's credentials file. A link without one has neither TLS nor SASL. Blocks.
[[nodiscard]] client::outcome<client::kafka::credentials> credentials_of(const std::string& name,
                                                                         const source_means& means);

/// Decodes the response. The result points into the bytes of the exchange.
template <class Response>
[[nodiscard]] call_result<Response> decoded(const client::kafka::exchange& asked,
                                            std::size_t elements = protocol::elements_max) {
  auto response = client::kafka::response_of<Response>(asked, elements);
  if (!response)
    return failed_with(response.error());
  return std::move(*response);
}

struct topic_route {
  protocol::uuid id{};
  std::vector<cluster::mirror::source_leader> partitions{};
  std::int32_t operations = 0; ///< Each bit is an operation that the credentials may use.
};

class session {
 public:
  session(const wire::mirror_link& link, const source_means& means);

  /// Sends Metadata. Only this call changes the routes of known topics, so a task has seen each
  /// topic id and epoch in its requests. `with_rights` also requests topic_route::operations.
  [[nodiscard]] call_result<cluster::mirror::source_catalog>
  catalog(std::span<const std::string> topics, bool with_rights = false);
  /// Asks the source for its present brokers.
  [[nodiscard]] call_result<std::vector<std::int32_t>> brokers();
  /// Returns false if the id or the address is invalid.
  bool add_broker(std::int32_t id, std::string_view host, std::int32_t port);
  /// Looks up those of the topics that have no route.
  [[nodiscard]] call_result<> find_routes(std::span<const std::string> topics);
  [[nodiscard]] const topic_route* route_of(std::string_view topic) const noexcept;
  /// Returns null if the last catalog lacks the partition.
  [[nodiscard]] const cluster::mirror::source_leader*
  leader_of(const cluster::mirror::source_partition& at) const noexcept;

  /// Does not wait. A request to an unknown broker fails at once.
  void submit(purpose use, std::int32_t broker, const exchange_ptr& asked);
  void await(const exchange_ptr& asked);
  /// Sends a request to one broker, and waits for the response or a failure.
  void ask(std::int32_t broker, const exchange_ptr& asked);
  /// Tries the addresses in turn until one responds, so the request must be read-only.
  void ask_any(const exchange_ptr& asked);
  /// Finds a broker that responds, and sends the request to it without a retry.
  void change(const exchange_ptr& asked);

  [[nodiscard]] client::kafka::broker_pool& pool() noexcept { return pool_; }
  [[nodiscard]] std::chrono::milliseconds timeout() const noexcept { return timeout_; }

 private:
  [[nodiscard]] call_result<protocol::metadata_response> metadata(const exchange_ptr& asked);
  [[nodiscard]] cluster::mirror::source_topic
  take_topic(const protocol::metadata_response::metadata_response_topic& reported);

  std::chrono::milliseconds timeout_;
  std::vector<client::endpoint> bootstrap_;
  client::endpoint last_answered_;
  std::size_t next_address_ = 0;
  std::map<std::int32_t, client::endpoint> brokers_;
  std::map<std::string, topic_route, std::less<>> routes_;
  client::kafka::broker_pool pool_;
};

/// A share is the part of a call that one request to one broker carries.
struct share {
  std::int32_t broker = any_broker;
  std::vector<std::size_t> places{}; ///< Indexes into the call's list.
  exchange_ptr asked{};
};
/// Groups the indexes of a list by broker, and omits those with a negative broker id.
[[nodiscard]] std::vector<share> shares_of(std::span<const std::int32_t> brokers,
                                           std::size_t places_max);

/// Sends the request that `write(share)` makes for each share, and passes each response to
/// `read(share, response)`. The error of a failed request becomes the result of all its elements.
template <class Response, class T, class Write, class Read>
void ask_shares(session& source, std::vector<share> shares, call_results<T>& results, Write write,
                Read read, std::size_t elements = protocol::elements_max) {
  for (auto& each : shares) {
    each.asked = write(each);
    source.submit(purpose::control, each.broker, each.asked);
  }
  for (auto& each : shares) {
    source.await(each.asked);
    if (const auto response = decoded<Response>(*each.asked, elements))
      read(each, *response);
    else
      for (const auto place : each.places)
        results[place] = tl::unexpected{response.error()};
    each.asked.reset();
  }
}

} // namespace lance::actors::mirror::from_kafka
