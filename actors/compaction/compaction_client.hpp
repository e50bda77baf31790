// A shard's access to the thread that compacts: compaction_thread, or a simulated one. Shards take
// turns, and a turn lasts for one pass. The shard calls all functions on its own thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

namespace lance::actors {

class compaction_client {
 public:
  /// A step may block. It gets the size for its read or write, and returns the actual size.
  using step = std::function<std::uint64_t(std::size_t)>;

  /// Drops a step that has not begun, and blocks until a running one has ended.
  virtual ~compaction_client() = default;

  /// Returns true if the client has the turn. Otherwise the client waits for it from now on.
  [[nodiscard]] virtual bool take_turn() = 0;
  /// Gives up the turn, or the wait for it. No step may be under way.
  virtual void end_turn() = 0;
  /// Runs one step during the client's turn. After an `urgent` step the thread does not pause for
  /// producers.
  virtual void start(step work, bool urgent) = 0;
  /// Returns true until the step has ended. Afterwards the caller sees all that the step did.
  [[nodiscard]] virtual bool busy() const = 0;
  /// Ends the pause before the client's step.
  virtual void skip_pause() = 0;
};

} // namespace lance::actors
