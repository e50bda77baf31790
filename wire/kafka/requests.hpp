// What stands around each message: the length of a frame, and the heads of requests and responses.
//
// Pure functions, any thread.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::wire::kafka {

inline constexpr std::size_t length_bytes = 4;

/// The longest request that Kafka takes by default (socket.request.max.bytes).
inline constexpr std::uint32_t request_bytes_max = 100 * 1024 * 1024;

struct request_head {
  std::int16_t key = 0;
  std::int16_t version = 0;
  std::int32_t correlation = 0;
  std::string_view client{}; ///< a view into the frame; empty when the client has no name
  std::size_t bytes = 0;     ///< of the head: the message begins behind it
  bool served = false; ///< else `client` and `bytes` say nothing: how long the head is depends
                       ///< on the version
};

/// The head of a frame, without its length. Errors: incomplete when it needs more bytes,
/// invalid_request.
[[nodiscard]] result<request_head> read_head(byte_view frame);

/// The range in which a request is served; nullptr: not at all.
[[nodiscard]] const api_range* find_api(std::int16_t key) noexcept;

/// Ignores what follows the message, as Kafka does: librdkafka sends four more bytes when it asks
/// for all topics. Errors: invalid_request when bytes are missing or out of range, or when the
/// lists have more than `elements` elements.
template <class Message>
[[nodiscard]] result<Message> read_message(const request_head& head, byte_view body,
                                           std::size_t elements = elements_max) {
  reader io{body, head.version, head.version >= Message::api.flexible, elements};
  result<Message> message{Message{}};
  Message::layout(*message, io);
  if (io.failed())
    return fail(errc::invalid_request);
  return message;
}

/// A whole frame: length, head, message.
template <class Message>
[[nodiscard]] std::vector<std::byte> response_frame(const request_head& asked,
                                                    const Message& message) {
  std::vector<std::byte> frame(length_bytes);
  const bool flexible = asked.version >= Message::api.flexible;
  writer io{frame, asked.version, flexible};
  io(asked.correlation);
  // Clients read the answer to ApiVersions before they know which versions the server speaks.
  if (Message::api.key != api_versions_response::api.key)
    io.end();
  Message::layout(message, io);
  store_be(frame.data(), static_cast<std::uint32_t>(frame.size() - length_bytes));
  return frame;
}

/// What a node serves. Clients that are not offered a request say clearly that the broker lacks it.
enum class service : std::uint8_t {
  all,
  without_transactions, ///< The cluster has not reached format level 4.
  description,          ///< ApiVersions and Metadata: the cluster's upgrade is not finished
};

/// The answer to ApiVersions: what is served. A client that asks in a newer version gets the list
/// in the oldest layout, with an error, and asks again.
[[nodiscard]] std::vector<std::byte> api_versions_frame(const request_head& asked,
                                                        service given = service::all);

} // namespace lance::wire::kafka
