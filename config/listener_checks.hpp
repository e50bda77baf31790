// Finds listeners that cannot work, or whose keys would have no effect.
#pragma once

#include "config/load.hpp"

namespace lance::config {

/// Adds errors and notices about the tables [listener.NAME], and their conflicts with other keys.
void check_listeners(loaded& about);

} // namespace lance::config
