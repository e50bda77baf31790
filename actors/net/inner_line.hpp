// A connection within this process: one end is served by a network actor as a client's would be,
// the other speaks for the node itself. So tees read, write and are led wherever the log they ask
// for is, by the one way there is.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include <caf/allowed_unsafe_message_type.hpp>

#include "actors/messages/caller.hpp"
#include "runtime/descriptor.hpp"
#include "runtime/result.hpp"

namespace lance::actors {

/// The console opens connections in the name of an HTTP client that it has authenticated.
struct delegated_caller {
  caller who;                      ///< A client without a login has an address and no identity.
  std::uint64_t login_edition = 0; ///< The identity was valid in this edition of the access book.
};

/// A network actor serves the socket without TLS, or closes it if the actor does not serve.
struct inner_connection {
  std::shared_ptr<runtime::descriptor> socket;
  /// The connection has the rights of this caller. Without one it may do everything.
  std::shared_ptr<const delegated_caller> on_behalf_of = nullptr;
};

struct inner_line {
  std::shared_ptr<runtime::descriptor> served;
  std::shared_ptr<runtime::descriptor> asking;
};
/// Errors: io_failed (no descriptors left).
[[nodiscard]] result<inner_line> make_inner_line();

/// Whether this process may open so many more, at this moment.
[[nodiscard]] bool descriptors_left(std::size_t count);

} // namespace lance::actors

CAF_ALLOW_UNSAFE_MESSAGE_TYPE(lance::actors::inner_connection)
