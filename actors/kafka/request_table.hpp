// The table of Kafka's requests: one row for each request that a node serves, with its name, its
// versions, its handler and the rights that it needs.
//
// The table is constant, so any thread may read it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "actors/kafka/request_context.hpp"
#include "actors/kafka/request_guard.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::actors::kafka {

/// A response with its length and head. It is empty when the request cannot be decoded.
using encoded_response = std::optional<std::vector<std::byte>>;

/// A handler decodes `body`, lets the guard check the request, carries it out, and counts the
/// errors of its response.
using request_handler = task<encoded_response> (*)(request_context& node, request_guard& guard,
                                                   const wire::kafka::request_head& head,
                                                   byte_view body);

struct request_row {
  std::string_view name; ///< The name is that of Kafka's protocol guide, such as OffsetCommit.
  wire::kafka::api_range api;
  request_rights rights{};
  /// Produce and Fetch have no handler: the session streams their records itself.
  request_handler handler = nullptr;
};

/// Returns all rows in the order of their API keys.
[[nodiscard]] std::span<const request_row> request_table() noexcept;

/// Returns the row of an API key, or null if no such request is served.
[[nodiscard]] const request_row* find_request(std::int16_t key) noexcept;

} // namespace lance::actors::kafka
