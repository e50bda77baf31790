// The console's server: finds the asset or the route of a request, applies the guards in their
// order (origin, login, settings), and runs the handler on a worker thread. It starts no thread
// before its first request. docs/api/README.md describes what clients see.
#pragma once

#include <memory>

#include "actors/console/surroundings.hpp"
#include "actors/ops/http_site.hpp"

namespace lance::actors::console {

/// The site's destructor interrupts the running handlers and waits for them. The node's actors have
/// to run until then.
[[nodiscard]] std::unique_ptr<http_site> make_site(surroundings with);

} // namespace lance::actors::console
