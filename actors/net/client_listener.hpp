// A listener as its connections see it: what it asks of a client, and which addresses the client
// gets. It does not change after the start, and all network lanes share it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/security/credentials.hpp"
#include "config/listener.hpp"
#include "runtime/bytes.hpp"
#include "runtime/types.hpp"
#include "wire/control.hpp"

namespace lance::actors {

class tls_source;
struct nodes_seen;

enum class listener_login : std::uint8_t {
  optional, ///< network.bind and kafka.bind: the section [auth] and the ACLs decide.
  none,     ///< PLAINTEXT and SSL.
  required, ///< SASL_PLAINTEXT and SASL_SSL.
};

struct client_listener {
  std::string name{config::default_listener_name};
  std::string advertised{}; ///< Empty: the address at which the client has reached the node.
  bool alone = false;       ///< Kafka's clients see `advertised` as the only broker.
  const tls_source* tls = nullptr;
  bool allows_plaintext = false; ///< Clients may leave TLS out.
  listener_login login = listener_login::optional;
  std::vector<std::string> mechanisms{}; ///< Empty: sasl_mechanism_names().
  std::vector<cluster::token_row> users{};

  [[nodiscard]] std::vector<std::string_view> offered_mechanisms(bool encrypted) const;
  /// Returns the sentence for a client that has asked for another mechanism.
  [[nodiscard]] std::string mechanism_refusal(bool encrypted) const;
  /// Returns a node's address for the clients of this listener, or an empty text.
  [[nodiscard]] std::string_view address_of(node_id node, node_id self,
                                            const nodes_seen& nodes) const noexcept;
  /// The node that answers an LWP request names the first listener of each node. This function
  /// returns the response with the addresses of this listener, or nothing if it needs no change.
  [[nodiscard]] std::optional<std::string> readdressed(wire::command request, byte_view response,
                                                       node_id self, const nodes_seen& nodes) const;
};

/// The node's connections to itself have this listener.
inline const client_listener inner_listener;

} // namespace lance::actors
