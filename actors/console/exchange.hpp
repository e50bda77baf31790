// Translates between HTTP and what the console's handlers take and return. The functions are pure.
#pragma once

#include "actors/console/assets.hpp"
#include "actors/console/route.hpp"
#include "actors/ops/http_reader.hpp"

namespace lance::actors::console {

/// Returns a request with its query and body, or the answer that refuses them.
[[nodiscard]] tl::expected<request, http_answer> read_parameters(const http_message& asked);

[[nodiscard]] http_answer failure_answer(const client::failure& what);
[[nodiscard]] http_answer asset_answer(const asset& file, const http_message& asked);

/// Adds the header fields that keep a browser from running, framing or guessing foreign content.
/// A page may connect to its own origin, and to the origins of `token_endpoints`.
[[nodiscard]] http_answer
with_security_headers(http_answer answer, const std::vector<std::string>& token_endpoints = {});

} // namespace lance::actors::console
