// The threads that wait for the disk in a shard's place. Each kind of work has its own, so that a
// slow deletion or a cold lookup delays no commit. The lane's helper allocates and names files.
//
// The object is a part of a storage actor, on its thread.
#pragma once

#include <memory>

#include "runtime/blocking_thread.hpp"
#include "storage/disk/background_loads.hpp"
#include "storage/disk/path_checks.hpp"

namespace lance::actors {

class storage_host;

class disk_threads {
  // The threads are made before the members that use them.
  storage_host& host_;
  std::unique_ptr<runtime::polled_runner> loading_;
  std::unique_ptr<runtime::polled_runner> checking_;
  std::unique_ptr<runtime::polled_runner> upkeep_;
  std::unique_ptr<runtime::polled_runner> transfers_;

 public:
  explicit disk_threads(storage_host& host);
  ~disk_threads() { join(); }
  disk_threads(const disk_threads&) = delete;
  disk_threads& operator=(const disk_threads&) = delete;

  /// See storage::log_environment::upkeep.
  [[nodiscard]] runtime::job_runner& upkeep() noexcept { return *upkeep_; }
  /// Returns the thread that writes and reads the files of logs on a lane without a ring.
  [[nodiscard]] runtime::job_runner& transfers();

  [[nodiscard]] bool has_work() const noexcept {
    return loading_->ready() || checking_->ready() || upkeep_->ready() || checks.is_due() ||
           (transfers_ != nullptr && transfers_->ready());
  }
  /// Finishes the jobs that have run. Returns true if a load was among them.
  bool deliver();
  /// Waits until all jobs have run, and finishes none. The owners of the jobs may then be
  /// destroyed.
  void join() noexcept;

  storage::background_loads loads{*loading_};
  storage::path_checks checks{*checking_};
};

} // namespace lance::actors
