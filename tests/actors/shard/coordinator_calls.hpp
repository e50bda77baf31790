// Tests use these functions to play the coordinator that a partition's leader calls.
#pragma once

#include <catch2/catch.hpp>

#include "actors/messages/node_calls.hpp"

namespace lance::actors::coordinator_calls {

inline byte_view payload_of_call(const node_call& call) {
  return byte_view{call.frame}.subspan(wire::frame_header_bytes);
}

inline wire::join_transaction_request join_in(const node_call& call) {
  const auto request = wire::from_bytes<wire::join_transaction_request>(payload_of_call(call));
  REQUIRE(request);
  return *request;
}

inline node_answer join_answer(const node_call& call, const wire::join_transaction_reply& reply) {
  return {call.cookie, wire::to_bytes(reply)};
}

inline node_call only_call(const std::vector<node_call>& calls) {
  REQUIRE(calls.size() == 1);
  return calls.front();
}

} // namespace lance::actors::coordinator_calls
