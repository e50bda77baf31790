// Connects the shards with the tasks that upload segments and load chunks, and owns the node's
// chunk cache. A shard posts jobs and chunk requests, and is woken when results are ready. No call
// waits for the store.
//
// The node makes and destroys the service while the scheduler does not run. The service outlives
// the storage actors, which call it on their threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "actors/messages/remote_board.hpp"
#include "cluster/remote/chunk_loader.hpp"
#include "cluster/remote/compacted_uploads.hpp"
#include "cluster/remote/segment_tasks.hpp"

namespace lance::actors::remote {

/// All references outlive the service.
struct segment_dependencies {
  runtime::task_scheduler& scheduler;
  cluster::remote::object_store& store;
  /// The function runs a step on the scheduler's thread, as scheduler_thread::post() does.
  std::function<void(std::function<void()>)> post;
  cluster::remote::segment_tasks::write_permit permit;
  storage::disk& files; ///< Usable on any thread; without io_uring.
  remote_board& status;
  std::string data_directory;
  std::uint64_t cache_bytes = 0;
  std::size_t shards = 1;
  cluster::remote::compacted_uploads* compacted = nullptr; ///< Null only in tests.
};

struct segment_events {
  std::vector<cluster::remote::segment_outcome> outcomes{};
  std::vector<cluster::remote::chunk_event> chunks{};
};

class segment_service {
 public:
  explicit segment_service(segment_dependencies with);
  segment_service(const segment_service&) = delete;

  [[nodiscard]] storage::remote::chunk_cache& cache() noexcept { return cache_; }
  [[nodiscard]] remote_board& status() const noexcept { return with_.status; }
  /// Returns the last epoch in which the node could write, or 0. A shard's knowledge of the bucket
  /// is valid for one epoch.
  [[nodiscard]] std::uint64_t epoch() const noexcept { return epoch_; }

  /// `wake` is called on the scheduler's thread when the shard has events. After an empty function
  /// is set, no further call occurs.
  void set_waker(std::size_t shard, std::function<void()> wake);
  [[nodiscard]] segment_events take_events(std::size_t shard);

  /// With `cancels`, the earlier jobs of the log are cancelled first.
  void add_jobs(log_id log, bool cancels, std::vector<cluster::remote::segment_job> jobs);
  /// An empty offer means that the node no longer leads the log, or the log has no compacted part.
  void offer_compacted(log_id log, std::optional<cluster::remote::compacted_offer> offer);
  void request(const storage::remote::chunk_request& wanted);
  void set_demand(std::size_t shard, const cluster::remote::upload_demand& demand);

 private:
  struct shard_mailbox {
    std::function<void()> wake{};
    segment_events events{};
  };

  template <class Event>
  void send(log_id log, std::vector<Event> segment_events::*list, Event event);
  void take_requests();
  void take_demand(std::size_t shard, const cluster::remote::upload_demand& demand);
  void publish_cache();
  runtime::task<> watch();

  const segment_dependencies with_;
  std::atomic<std::uint64_t> epoch_{0};
  std::atomic<bool> wakes_loader_{false};
  std::mutex mutex_; // Guards the next two members.
  std::vector<shard_mailbox> shards_;
  std::vector<storage::remote::chunk_request> requests_;
  storage::remote::chunk_cache cache_;

  // The remaining members belong to the scheduler's thread.
  std::vector<cluster::remote::upload_demand> demands_;
  bool disk_low_ = false;
  std::uint64_t counted_chunks_ = 0;
  cluster::remote::segment_tasks segments_;
  cluster::remote::chunk_loader loads_;
  runtime::task_group running_;
};

} // namespace lance::actors::remote
