// A state machine keeps tables that follow the entries of an internal_log, alike on all replicas.
// The log calls it on the thread of the log's owner. All times are of the steady clock.
#pragma once

#include <cstdint>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"

namespace lance::actors {

class state_machine {
 public:
  /// Returns whether entries of this kind (cluster/entries.md) belong to this state machine.
  [[nodiscard]] virtual bool owns(std::uint8_t kind) const noexcept = 0;
  /// Applies a committed entry. The value is errc{}, or the reason why all replicas reject the
  /// entry. An error says that this build cannot decode the entry, and blocks the log.
  [[nodiscard]] virtual result<errc> apply(byte_view entry, std::uint64_t now_ns) = 0;
  /// Empties the tables, because the log continues with a snapshot.
  virtual void clear() = 0;
  /// Returns entries that make empty tables equal to these. Complete tables apply them too, and a
  /// snapshot may be interrupted, so none of the entries may change complete tables.
  [[nodiscard]] virtual std::vector<std::vector<std::byte>> snapshot() const = 0;

  /// This node leads the log, has applied all entries of earlier terms, and may append.
  virtual void became_leader(std::uint64_t now_ns) = 0;
  /// Appends fail from now on. Entries that are under way still report their outcomes later.
  virtual void lost_leadership() = 0;
  /// Only the leader's state machines get ticks.
  virtual void tick(std::uint64_t /*now_ns*/) {}

 protected:
  ~state_machine() = default;
};

} // namespace lance::actors
