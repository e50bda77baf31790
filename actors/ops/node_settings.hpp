// Picks the values of a node's configuration that its topics read back, for Kafka's clients and for
// the console. The function is pure.
#pragma once

#include "config/config.hpp"
#include "wire/setting_effects.hpp"

namespace lance::actors {

[[nodiscard]] inline wire::node_settings node_settings_of(const config::config& values) noexcept {
  return {.max_frame_bytes = values.network.max_frame_bytes,
          .segment_bytes = values.io.segment_bytes,
          .preallocates = values.io.preallocate != 0,
          .max_age_secs = values.retention.max_age_s,
          .max_bytes = values.retention.max_bytes,
          .remote = {values.remote.enabled(), values.remote.copy_all, values.remote.segment_s}};
}

} // namespace lance::actors
