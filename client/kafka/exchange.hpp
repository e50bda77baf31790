// An exchange is one request to a Kafka broker and its response. The request is encoded when the
// connection is open, because only then its version is known.
//
// The functions are pure. One thread owns an exchange.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/net/endpoint.hpp"
#include "client/net/failure.hpp"
#include "runtime/types.hpp"
#include "wire/kafka/codec.hpp"

namespace lance::client::kafka {

inline constexpr std::string_view client_name = "lance-mirror";
inline constexpr std::size_t frame_length_bytes = 4;

/// The frame of a response lacks its length, and begins with the correlation id.
struct response_frame {
  std::unique_ptr<std::byte[]> bytes{};
  std::size_t size = 0;
  bool cut = false; ///< The response was longer than its bound, and the rest was not read.
  [[nodiscard]] byte_view view() const noexcept { return {bytes.get(), size}; }
};

struct exchange {
  wire::kafka::api_range api{}; ///< The caller may narrow the range of versions.
  std::function<std::vector<std::byte>(std::int16_t version, std::int32_t correlation)> encode{};
  std::size_t bytes_max = 64 * MiB;  ///< The metadata of a million replicas fits.
  bool may_cut = false;              ///< Otherwise a longer response is a failure.
  std::chrono::milliseconds held{0}; ///< The broker may hold the request for this time.
  endpoint where{};

  // The connection sets the remaining members.
  bool done = false;
  bool first_of_connection = false;
  std::int16_t version = 0;
  std::optional<failure> fault{};
  response_frame response{};
};

/// Returns a whole frame: the length, the head and the message.
template <class Request>
[[nodiscard]] std::vector<std::byte> request_frame(const Request& message, std::int16_t version,
                                                   std::int32_t correlation) {
  std::vector<std::byte> frame(frame_length_bytes);
  wire::kafka::writer head{frame, version,
                           false}; // The client's name is never in the compact form.
  head(Request::api.key);
  head(version);
  head(correlation);
  head(client_name);
  wire::kafka::writer io{frame, version, version >= Request::api.flexible};
  io.end();
  Request::layout(message, io);
  wire::kafka::store_be(frame.data(),
                        static_cast<std::uint32_t>(frame.size() - frame_length_bytes));
  return frame;
}

/// The texts and bytes that the request views have to live until the exchange is done.
template <class Request>
[[nodiscard]] std::shared_ptr<exchange> exchange_of(Request request) {
  auto made = std::make_shared<exchange>();
  made->api = Request::api;
  made->encode = [message = std::move(request)](std::int16_t version, std::int32_t correlation) {
    return request_frame(message, version, correlation);
  };
  return made;
}

/// Returns a reader that stands behind the head of a response. ApiVersions is asked in version 0,
/// so its exception to the flexible head does not apply.
[[nodiscard]] inline wire::kafka::reader body_reader(byte_view frame, wire::kafka::api_range api,
                                                     std::int16_t version, std::size_t elements) {
  wire::kafka::reader io{frame, version, version >= api.flexible, elements};
  std::int32_t correlation = 0;
  io(correlation);
  io.end();
  return io;
}

/// Decodes the response of an exchange that is done. The result views the exchange's bytes, and its
/// lists have at most `elements` elements together. Errors: the exchange's own, bad_frame.
template <class Response>
[[nodiscard]] outcome<Response> response_of(const exchange& asked,
                                            std::size_t elements = wire::kafka::elements_max) {
  if (asked.fault)
    return tl::unexpected{*asked.fault};
  auto io = body_reader(asked.response.view(), Response::api, asked.version, elements);
  outcome<Response> message{Response{}};
  Response::layout(*message, io);
  if (io.failed())
    return refuse(errc::bad_frame,
                  "the response to the request with the key " + std::to_string(Response::api.key) +
                      " is malformed, or has too many elements",
                  to_text(asked.where));
  return message;
}

} // namespace lance::client::kafka
