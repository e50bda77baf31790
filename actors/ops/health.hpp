// Whether this node serves: facts about this process, set by the actors that know them, read by the
// probes of HTTP, and told to the other nodes. What happens to those changes nothing here.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>

#include "wire/node_condition.hpp"

namespace lance::actors {

/// Any thread; no order between the members is promised. Lives as long as the process serves HTTP.
struct health {
  /// False only when the process should be restarted; never depends on recovery.
  std::atomic<bool> alive{true};
  /// Recovery is done and the listener is open. A full disk changes nothing: reads go on.
  std::atomic<bool> data_plane_ready{false};
  /// False while the node's own log is fenced or damaged: topics cannot change then.
  std::atomic<bool> journal_writable{true};
  /// False while a write or flush has been under way for seconds: the disk hangs.
  std::atomic<bool> disk_answers{true};
  /// Always true standalone.
  std::atomic<bool> coordinator_ready{false};
  /// A node that has lost its coordinator stays ready, unless it may be cut off from the others.
  std::atomic<bool> ready_without_coordinator{false};
  /// Becomes true once, when every log is open; the listener is then, too. Reads of logs that are
  /// open are served before.
  std::atomic<bool> startup_complete{false};
  /// Set by a drain: the node is leaving, whatever else holds.
  std::atomic<bool> draining{false};
  /// The operator's switch: DELETE /admin/ready clears it, POST sets it.
  std::atomic<bool> wanted{true};

  /// How far recovery has come, shown while starting. A total of 0: not known yet.
  std::atomic<std::uint64_t> logs_recovered{0};
  std::atomic<std::uint64_t> logs_to_recover{0};

  /// End of `__meta` that the node knows as committed. It rises before the entries are applied.
  std::atomic<std::uint64_t> metadata_committed{0};
  /// End of the entries that the node has applied, and has sent to its lanes.
  std::atomic<std::uint64_t> metadata_applied{0};

  /// What the probes call data_plane_ready.
  [[nodiscard]] bool data_plane() const noexcept {
    return data_plane_ready && journal_writable && disk_answers;
  }
  [[nodiscard]] bool ready() const noexcept { return !why_unready(); }
  /// None: it is ready.
  [[nodiscard]] std::optional<wire::unready_reason> why_unready() const noexcept {
    using wire::unready_reason;
    if (draining)
      return unready_reason::stopping;
    if (!data_plane_ready)
      return unready_reason::starting;
    if (!disk_answers)
      return unready_reason::disk_hangs;
    if (!journal_writable)
      return unready_reason::metadata_read_only;
    if (!coordinator_ready && !ready_without_coordinator)
      return unready_reason::catching_up;
    if (!wanted)
      return unready_reason::withdrawn;
    return std::nullopt;
  }
};

} // namespace lance::actors
