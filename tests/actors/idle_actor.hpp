// An actor for tests that need only a handle.
#pragma once

#include <caf/actor_system.hpp>
#include <caf/event_based_actor.hpp>

namespace lance::actors {

/// For a function without arguments, CAF 0.17 dereferences a null pointer, and libstdc++ asserts.
inline caf::actor spawn_idle_actor(caf::actor_system& system) {
  return system.spawn([](caf::event_based_actor*, int) -> caf::behavior { return {[](int) {}}; },
                      0);
}

} // namespace lance::actors
