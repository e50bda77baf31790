// The request with which a mirror gives a transactional id of its source to a coordinator.
#pragma once

#include <cstdint>
#include <string>

namespace lance::wire {

/// ImportTransaction (6C) goes to the coordinator of the id, and has an empty answer. The
/// coordinator ignores it if a producer has initialized the id in this cluster.
struct imported_transaction {
  std::string id{}; ///< The sender has shortened a long id, as for a client.
  std::int64_t producer = -1;
  std::int16_t epoch = -1;
  bool ended = false; ///< Otherwise the producer has no transaction with this epoch.
  bool committed = false;
  std::int32_t timeout_ms = 0;
  static void layout(auto& self, auto& io) {
    io.all(self.id, self.producer, self.epoch, self.ended, self.committed, self.timeout_ms);
  }
};

} // namespace lance::wire
