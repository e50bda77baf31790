// A log as its shard's write-ahead log (WAL) sees it. The WAL calls a member only from its own
// pump() and from the completions of its own file, never from within a call of a member.
#pragma once

#include <cstdint>

#include "runtime/working_set.hpp"

namespace lance::storage {

class wal_member {
 public:
  /// Returns the length of the records for the batches that wait. With 0 the member has stopped
  /// waiting for the WAL.
  [[nodiscard]] virtual std::uint64_t record_bytes() = 0;
  /// Appends these records to the next write. Returns true if they need a flush.
  [[nodiscard]] virtual bool append_records(std::uint64_t now_ns) = 0;
  /// That write has ended. If it has failed, the member writes the batches directly.
  virtual void logged(bool done) = 0;
  /// The WAL will not take the batches that wait.
  virtual void dismissed() = 0;
  /// The WAL needs the space of the member's deferred batches soon.
  virtual void urged() = 0;
  /// The member has the turn that it waited for.
  virtual void got_turn() = 0;
  /// No replay will use the member's records.
  virtual void voided() = 0;

  /// The member lists here what its calls touch.
  runtime::working_set memory;

 protected:
  ~wal_member() = default;
};

} // namespace lance::storage
