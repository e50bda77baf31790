// The data directory of a node, open, with what watches it and its disk.
//
// The main thread, where nothing else is said. Outlives the actor system.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "actors/ops/clock_watch.hpp"
#include "actors/ops/disk_watch.hpp"
#include "config/config.hpp"
#include "runtime/metrics.hpp"
#include "runtime/uuid.hpp"
#include "storage/disk/disk_pulse.hpp"
#include "storage/disk/file.hpp"
#include "storage/disk/options.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/node/log_extents.hpp"

namespace lance::actors {

/// Returns a random identity for a data directory or a cluster. Its version records `level`, the
/// newest format level of the build that began the data. Defaults that changed later depend on it.
[[nodiscard]] uuid new_directory_uuid(std::uint32_t level);

struct node_disk {
  node_disk();

  /// Locks the directory, reads who it belongs to, and replays the write-ahead logs of a crash. The
  /// first look at the disk comes before any log is opened: what opening needs may lie in the
  /// ballast. Errors, with a sentence: bad_config (`lance new-cluster` was interrupted), and those
  /// of data_dir::open() and replay_wals().
  result<> open(const config::config& values, const storage::options& chosen,
                runtime::metrics_registry& metrics, std::string& explanation);
  /// False while a write or flush does not return: the log and the probes say so. Touches no disk,
  /// which may hang for good.
  [[nodiscard]] bool answers(std::uint64_t now_ns);

  std::unique_ptr<storage::disk> files;
  std::unique_ptr<storage::data_dir> directory;
  std::unique_ptr<storage::log_extents> extents;
  std::unique_ptr<clock_watch> times; ///< batches carry its times
  std::unique_ptr<disk_watch> watch;  ///< until the upkeep actor has it
  storage::disk_level first_level = storage::disk_level::ok;
  bool groups_have_room = true;           ///< at the start
  std::uint64_t set_back_ms = 0;          ///< storage::set_back_note has this time.
  std::deque<storage::disk_pulse> pulses; ///< Each shard has one.

 private:
  bool answered_ = true;
};

} // namespace lance::actors
