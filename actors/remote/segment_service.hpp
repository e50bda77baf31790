// The service connects the shards with the courses that upload segments and load pieces, and owns
// the node's piece cache. A shard posts jobs and wishes, and is woken for what has become of them.
// No call waits for the store.
//
// The node makes and destroys the service while the loop does not run. The service outlives the
// storage actors, which call it on their threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <mutex>
#include <string>
#include <vector>

#include "actors/messages/remote_board.hpp"
#include "cluster/remote/compacted_uploads.hpp"
#include "cluster/remote/piece_loads.hpp"
#include "cluster/remote/segment_courses.hpp"

namespace lance::actors {

/// All references outlive the service.
struct segment_surroundings {
  cluster::course_loop& loop;
  cluster::object_store& store;
  /// The function runs a step on the loop's thread, as remote_thread::post() does.
  std::function<void(std::function<void()>)> post;
  cluster::segment_courses::write_permit permit;
  storage::disk& files; ///< The disk works on any thread, and has no ring.
  remote_board& board;
  std::string data_directory;
  std::uint64_t cache_bytes = 0;
  std::size_t shards = 1;
  cluster::compacted_uploads* compacted = nullptr; ///< Only tests leave it out.
};

struct segment_news {
  std::vector<cluster::segment_outcome> outcomes{};
  std::vector<cluster::piece_news> pieces{};
};

class segment_service {
 public:
  explicit segment_service(segment_surroundings with);
  segment_service(const segment_service&) = delete;

  [[nodiscard]] storage::piece_cache& cache() noexcept { return cache_; }
  [[nodiscard]] remote_board& board() const noexcept { return with_.board; }
  /// Returns the number of the history in which the node last could write, or 0. What a shard has
  /// seen in the bucket holds for one history.
  [[nodiscard]] std::uint64_t history() const noexcept { return history_; }

  /// The service calls `wake` on the loop's thread when the shard has news. An empty function ends
  /// these calls on return.
  void set_waker(std::size_t shard, std::function<void()> wake);
  [[nodiscard]] segment_news take_news(std::size_t shard);

  /// With `cancels`, the earlier jobs of the log are cancelled first.
  void add_jobs(log_id log, bool cancels, std::vector<cluster::segment_job> jobs);
  /// Without an offer, the node no longer leads the log, or that has no compacted part.
  void offer_compacted(log_id log, std::optional<cluster::compacted_offer> offer);
  void wish(const storage::piece_wish& wanted);
  void set_demand(std::size_t shard, const cluster::upload_demand& demand);

 private:
  struct shard_line {
    std::function<void()> wake{};
    segment_news news{};
  };

  template <class News>
  void send(log_id log, std::vector<News> segment_news::*list, News news);
  void take_wishes();
  void take_demand(std::size_t shard, const cluster::upload_demand& demand);
  void publish_cache();
  cluster::task<> watch();

  const segment_surroundings with_;
  std::atomic<std::uint64_t> history_{0};
  std::atomic<bool> wakes_loader_{false};
  std::mutex mutex_; // The mutex guards the next two members.
  std::vector<shard_line> shards_;
  std::vector<storage::piece_wish> wishes_;
  storage::piece_cache cache_;

  // The remaining members belong to the loop's thread.
  std::vector<cluster::upload_demand> demands_;
  bool disk_low_ = false;
  std::uint64_t counted_pieces_ = 0;
  cluster::segment_courses segments_;
  cluster::piece_loads loads_;
  cluster::course_group running_;
};

} // namespace lance::actors
