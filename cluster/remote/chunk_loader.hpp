// Downloads requested trailers and chunks into the node's cache. Requests for the same chunk share
// one download. Reading does not require ownership of the bucket.
//
// Readers drive the retries: a waiting reader repeats its request about once a second. A reader
// that has disconnected therefore causes no further downloads.
//
// The object belongs to the scheduler's thread, and verifies and writes chunks on the scheduler's
// workers.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "cluster/remote/chunk_event.hpp"
#include "cluster/remote/object_store.hpp"
#include "storage/remote/chunk_cache.hpp"

namespace lance::cluster::remote {

class chunk_loader {
 public:
  /// A chunk is reported as unavailable after loads have failed or hung for this time.
  static constexpr std::uint64_t timeout_ns = 30 * s_in_ns;

  /// The loader empties the cache first. `report` may be called within request().
  chunk_loader(runtime::task_scheduler& scheduler, object_store& store,
               storage::remote::chunk_cache& cache, std::function<void(const chunk_event&)> report);

  void request(const storage::remote::chunk_request& wanted);
  /// Call this from the cache's `wake` callback.
  void wake() { changed_.notify(); }
  void set_cache_bound(std::uint64_t bytes);

 private:
  /// Chunk index for errors that concern the trailer or the whole object.
  static constexpr std::size_t whole_object = ~std::size_t{0};

  struct load_error {
    chunk_state state = chunk_state::unavailable;
    std::uint64_t since_ns = 0;
    std::uint64_t retry_ns = 0;
  };
  struct download {
    chunk_state state = chunk_state::loaded;
    std::vector<std::byte> bytes{};
  };
  struct wanted_trailer {
    std::vector<storage::remote::chunk_request> requests{};
    std::uint64_t requested_ns = 0;
  };

  void enqueue(const storage::remote::chunk_request& wanted,
               const std::shared_ptr<const storage::remote::segment_trailer>& trailer);
  void want_trailer(const storage::remote::chunk_request& wanted);
  /// Reports a persistent failure to a waiting reader. Returns whether the retry must wait.
  bool is_backing_off(const storage::remote::chunk_id& id, const storage::segment_facts& facts,
                      bool awaited);
  void ended(const storage::remote::chunk_id& id, const storage::segment_facts& facts,
             chunk_state state);

  task<> dispatch();
  [[nodiscard]] bool begin_load();
  task<> load_trailer(storage::remote::segment_key key, storage::remote::segment_metadata metadata);
  task<> load_chunk(storage::remote::chunk_load load);
  task<download> get(storage::remote::segment_key key, storage::remote::segment_metadata metadata,
                     storage::remote::object_range range, std::vector<std::byte> buffer = {});
  [[nodiscard]] std::uint64_t now_ns() const { return scheduler_.clock().steady_ns(); }

  runtime::task_scheduler& scheduler_;
  bucket_client bucket_;
  storage::remote::chunk_cache& cache_;
  std::function<void(const chunk_event&)> report_;
  std::optional<std::uint64_t> next_bound_;
  std::map<storage::remote::segment_key, wanted_trailer> trailers_;
  // Queued trailers that are not loading yet.
  std::deque<storage::remote::segment_key> trailer_turns_;
  std::map<storage::remote::chunk_id, load_error> errors_;
  std::uint64_t next_cleanup_ns_ = 0;
  std::size_t loading_trailers_ = 0;
  std::size_t loading_chunks_ = 0;
  /// Finished loads leave their memory here while others run, which saves its page faults.
  std::vector<std::vector<std::byte>> spare_buffers_;
  std::uint64_t failures_ = 0;                   // Consecutive failed requests.
  std::optional<std::uint64_t> silent_since_ns_; // No request has succeeded since then.
  std::uint64_t failed_ns_ = 0;
  std::uint64_t next_try_ns_ = 0;
  runtime::task_event changed_;
  runtime::task_group running_;
};

} // namespace lance::cluster::remote
