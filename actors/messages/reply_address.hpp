// A request carries the address of its reply through all actors that work on it.
#pragma once

#include <cstdint>

namespace lance::actors {

/// Whom an answer goes to: a place in the reply order of one connection, or, with `network` set to
/// `internal`, an actor of ours that appended to a log itself.
struct reply_address {
  std::uint16_t network = 0;    ///< which network actor
  std::uint32_t session = 0;    ///< which of its connections
  std::uint32_t generation = 0; ///< its number is used again; answers to the old one are dropped
  std::uint64_t ticket = 0;

  static constexpr std::uint16_t internal = 0xffff;
  static constexpr std::uint16_t nobody = 0xfffe; ///< waits for no answer
  static constexpr std::uint16_t actor = 0xfffd;  ///< The forwarder answers a node_call.
  static constexpr std::uint16_t shard = 0xfffc;  ///< The shard's own ingestion awaits a commit.
};

} // namespace lance::actors
