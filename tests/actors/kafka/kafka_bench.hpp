// Tests of Kafka's requests play the client, and the actors that the session asks.
#pragma once

#include <catch2/catch.hpp>

#include "actors/kafka/session.hpp"
#include "tests/actors/net/connection_bench.hpp"

namespace lance::actors::kafka {

using kafka_bytes = std::vector<std::byte>;

inline constexpr topic_id orders{7};
inline constexpr log_id orders_1{0x8000'0001U};

/// A node with one topic of two partitions, and a client that speaks Kafka's protocol.
class kafka_bench {
 public:
  explicit kafka_bench(const options& chosen = {}, std::uint32_t assembly_buffers = 8)
      : it(4, assembly_buffers) {
    it.speak = speaks_both(chosen);
    it.topics.put(orders, {"orders", {log_id{orders.value}, orders_1}});
    it.topics.set_next(topic_id{8});
    it.nodes = {"cluster-1", {{node_id{1}, "broker.example:9092"}}};
  }

  template <class Request>
  void send(const Request& request, std::int16_t version, std::int32_t correlation = 1) {
    const auto frame = frame_of(request, version, correlation);
    it.feed(frame);
  }
  template <class Request>
  static kafka_bytes frame_of(const Request& request, std::int16_t version,
                              std::int32_t correlation) {
    kafka_bytes frame(wire::kafka::length_bytes);
    const bool flexible = version >= Request::api.flexible;
    wire::kafka::writer head{frame, version, false};
    head(Request::api.key);
    head(version);
    head(correlation);
    head(std::string_view{"a client"});
    wire::kafka::writer io{frame, version, flexible};
    io.end();
    io(request);
    wire::kafka::store_be(frame.data(),
                          static_cast<std::uint32_t>(frame.size() - wire::kafka::length_bytes));
    return frame;
  }

  /// The next response, and whose it is.
  template <class Response>
  Response hear(std::int16_t version, std::int32_t correlation = 1) {
    REQUIRE(it.out.size() >= wire::kafka::length_bytes);
    const auto length = wire::kafka::load_be<std::uint32_t>(it.out.data());
    REQUIRE(it.out.size() >= wire::kafka::length_bytes + length);
    heard.assign(it.out.begin() + wire::kafka::length_bytes,
                 it.out.begin() + static_cast<std::ptrdiff_t>(wire::kafka::length_bytes + length));
    it.out.erase(it.out.begin(),
                 it.out.begin() + static_cast<std::ptrdiff_t>(wire::kafka::length_bytes + length));
    CHECK(wire::kafka::load_be<std::int32_t>(heard.data()) == correlation);
    const bool tagged = version >= Response::api.flexible &&
                        Response::api.key != wire::kafka::api_versions_response::api.key;
    const auto response = wire::kafka::read_message<Response>(
        {.key = Response::api.key, .version = version}, byte_view{heard}.subspan(tagged ? 5 : 4));
    REQUIRE(response);
    return *response;
  }

  test::connection_bench it;
  kafka_bytes heard;
};

} // namespace lance::actors::kafka
