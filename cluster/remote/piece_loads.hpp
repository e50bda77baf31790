// These courses load the trailers and pieces that readers wish for into the node's cache. All
// wishes for one piece share one download. Reading needs no ownership of the bucket.
//
// The loader retries nothing for long on its own: a reader that still waits repeats its wish about
// once a second. So a reader that has gone causes no further requests.
//
// The object belongs to the loop's thread, and verifies and writes pieces on the loop's workers.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "cluster/remote/object_store.hpp"
#include "cluster/remote/piece_news.hpp"
#include "storage/remote/piece_cache.hpp"

namespace lance::cluster {

class piece_loads {
 public:
  /// A piece is unavailable when loads have failed, or had no answer, for so long.
  static constexpr std::uint64_t patience_ns = 30 * s_in_ns;

  /// The loader empties the cache first. `report` may be called within wish().
  piece_loads(course_loop& loop, object_store& store, storage::piece_cache& cache,
              std::function<void(const piece_news&)> report);

  void wish(const storage::piece_wish& wanted);
  /// The owner passes on each wake of the cache.
  void wake() { changed_.notify(); }
  void set_cache_bound(std::uint64_t bytes);

 private:
  /// A trouble under this number of a piece concerns the trailer, or the whole object.
  static constexpr std::size_t whole_object = ~std::size_t{0};

  struct trouble {
    piece_state state = piece_state::unavailable;
    std::uint64_t since_ns = 0;
    std::uint64_t retry_ns = 0;
  };
  struct download {
    piece_state state = piece_state::loaded;
    std::vector<std::byte> bytes{};
  };
  struct wanted_trailer {
    std::vector<storage::piece_wish> wishes{};
    std::uint64_t wished_ns = 0;
  };

  void order(const storage::piece_wish& wanted,
             const std::shared_ptr<const storage::segment_trailer>& trailer);
  void want_trailer(const storage::piece_wish& wanted);
  /// Reports the failure that a reader is to hear of. Returns whether the next try has to wait.
  bool is_resting(const storage::piece_id& id, const storage::segment_facts& facts, bool awaited);
  void ended(const storage::piece_id& id, const storage::segment_facts& facts, piece_state state);

  task<> dispatch();
  [[nodiscard]] bool begin_load();
  task<> load_trailer(storage::segment_key key, storage::remote_row row);
  task<> load_piece(storage::piece_load load);
  task<download> get(storage::segment_key key, storage::remote_row row,
                     storage::object_range range);
  [[nodiscard]] std::uint64_t now_ns() const { return loop_.clock().steady_ns(); }

  course_loop& loop_;
  bucket_client bucket_;
  storage::piece_cache& cache_;
  std::function<void(const piece_news&)> report_;
  std::optional<std::uint64_t> next_bound_;
  std::map<storage::segment_key, wanted_trailer> trailers_;
  std::deque<storage::segment_key> trailer_turns_; // The list omits the trailers that are loading.
  std::map<storage::piece_id, trouble> troubles_;
  std::uint64_t next_cleanup_ns_ = 0;
  std::size_t loading_trailers_ = 0;
  std::size_t loading_pieces_ = 0;
  std::uint64_t failures_ = 0; // So many requests have failed since the last answer.
  std::optional<std::uint64_t> silent_since_ns_; // No request has succeeded since then.
  std::uint64_t failed_ns_ = 0;
  std::uint64_t next_try_ns_ = 0;
  course_event changed_;
  course_group running_;
};

} // namespace lance::cluster
