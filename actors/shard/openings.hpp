// Logs that are being recovered: that may read a whole segment, so it runs beside the lane, for
// several logs at a time. Logs that clients ask for come first.
//
// Owned by the storage actor, on its thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <unordered_map>
#include <variant>
#include <vector>

#include "actors/messages/messages.hpp"
#include "cluster/replica/open_replica.hpp"
#include "runtime/blocking_thread.hpp"
#include "storage/node/data_dir.hpp"

namespace lance::actors {

class openings;
class storage_host;

/// One of them. Its owner's again when it is handed to opening_host::opened().
struct opening final : runtime::blocking_job {
  opening(openings& owner, const open_log& what) : home(owner), wanted(what) {}
  void run() override;
  void finish() override;

  openings& home;
  open_log wanted;
  cluster::replica_identity identity;
  std::vector<std::variant<open_log, delete_log>> then; ///< requests that came meanwhile
  result<cluster::opened_replica> outcome = fail(errc::internal);
  std::size_t worker = 0;
  bool begun = false;
  bool sets_back = false; ///< The recovery has given up entries of a coordinator.
};

class opening_host {
 public:
  /// Completes the identity of the replica, right before recovery begins.
  virtual void begins(opening& which) = 0;
  virtual void opened(std::unique_ptr<opening> which) = 0;

 protected:
  ~opening_host() = default;
};

class openings {
 public:
  /// Recovery waits for the disk more than it computes.
  static constexpr std::size_t at_once_max = 8;

  /// The helper opens the first one; more threads live while there is work for them, and call
  /// `waker` when deliver() has something to do. All outlive this.
  openings(opening_host& host, storage::data_dir& home, const storage::log_environment& environment,
           storage_host& runners, void (*waker)(void*), void* context)
      : host_(host), home_(home), environment_(environment), runners_(runners), waker_(waker),
        context_(context) {}

  void add(const open_log& wanted);
  /// Null: the log is not being recovered.
  [[nodiscard]] opening* find(log_id log) noexcept;
  /// A client waits for the log.
  void urge(log_id log);
  void deliver();
  [[nodiscard]] std::size_t size() const noexcept { return all_.size(); }

 private:
  friend struct opening;
  void begin_some();
  void done(opening& which);

  opening_host& host_;
  storage::data_dir& home_;
  const storage::log_environment& environment_;
  storage_host& runners_;
  void (*waker_)(void*);
  void* context_;
  std::unordered_map<std::uint32_t, std::unique_ptr<opening>> all_;
  std::deque<std::uint32_t> waiting_; // may name logs that have begun, or twice
  std::vector<std::unique_ptr<runtime::polled_runner>> threads_;
  std::vector<bool> busy_ = std::vector<bool>(at_once_max); // the first is the helper's
};

} // namespace lance::actors
