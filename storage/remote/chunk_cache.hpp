// Caches the chunks that a node has downloaded from the bucket as files in `remote-cache/`, and
// recent trailers in memory. Decides which chunk is loaded next and which is evicted. The files are
// never synced, and are open only while they are read.
//
// A chunk is protected from eviction until a read reaches its end, or until no read has advanced in
// it for chunk_cache::kept_ns. Other chunks are evicted oldest first. If there are none, new loads
// wait in FIFO order. This prevents thrashing: a consumer of more partitions than fit into the
// cache finishes the chunks that it has started, and each chunk is loaded once.
//
// The cache cannot tell a reader that has gone from a slow one. So a blocked reader, which repeats
// its request, may evict a protected chunk that has been idle for chunk_cache::idle_ns. If reading
// then continues in that chunk, its reader was only slow, and is not preempted a second time.
//
// Thread-safe. Only the functions that say so block. The cache outlives all logs and reads.
#pragma once

#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "runtime/clock.hpp"
#include "storage/remote/trailer.hpp"
#include "storage/segments/segment.hpp"

namespace lance::storage::remote {

inline constexpr std::string_view chunk_cache_name = "remote-cache";

/// Why a chunk is requested, in ascending priority.
enum class chunk_use : std::uint8_t {
  ahead,  ///< Prefetch, loaded only when no other load is queued.
  lookup, ///< A single index lookup; the chunk is kept only briefly.
  read,
};

/// Describes a cache miss. A plain value that may be passed between threads.
struct chunk_request {
  log_id log{};
  segment_metadata metadata{};
  /// A position within the requested chunk. Without one only the trailer is requested, and the
  /// retried lookup may then request a chunk.
  std::variant<std::monostate, batch_number, byte_offset, record_number> place{};
  chunk_use use = chunk_use::read;

  [[nodiscard]] segment_key key() const noexcept { return key_of(log, metadata); }
  /// Returns the index of the requested chunk, or nothing if the trailer is sufficient.
  [[nodiscard]] std::optional<std::size_t> chunk_in(const segment_trailer& trailer) const;
};

struct chunk_id {
  segment_key object{};
  std::size_t chunk = 0;

  friend auto operator<=>(const chunk_id&, const chunk_id&) = default;
};

/// A chunk to download. The cache reserves its space from next_load() until store() or cancel().
struct chunk_load {
  std::shared_ptr<const segment_trailer> trailer{};
  std::size_t chunk = 0;

  [[nodiscard]] chunk_id id() const noexcept { return {trailer->key(), chunk}; }
  [[nodiscard]] object_range range() const noexcept { return trailer->chunks[chunk].range(); }
};

class chunk_cache;

/// Prevents the eviction of a chunk during its lifetime. It has one owner.
class pinned_chunk {
 public:
  pinned_chunk(chunk_cache& cache, chunk_load which, std::uint64_t file_number,
               std::shared_ptr<const mapping> index);
  ~pinned_chunk();
  pinned_chunk(const pinned_chunk&) = delete;
  pinned_chunk& operator=(const pinned_chunk&) = delete;

  [[nodiscard]] const chunk_info& chunk() const noexcept {
    return which_.trailer->chunks[which_.chunk];
  }
  [[nodiscard]] const segment_facts& facts() const noexcept { return chunk().facts; }
  [[nodiscard]] const index_view& index() const noexcept { return index_; }

  /// Moves the blocking work of the index and of open() to `loads`. Null changes nothing.
  void use(background_loads* loads) noexcept;
  /// Opens the chunk on the reading thread's disk. On errc::loading, call finish_opening() later.
  /// On errc::log_opening the client retries, which reloads the chunk if necessary.
  [[nodiscard]] result<> open(disk& files);
  [[nodiscard]] result<> finish_opening();
  /// Returns the chunk as a closed segment, which keeps the pin alive.
  [[nodiscard]] static std::shared_ptr<segment> as_segment(const std::shared_ptr<pinned_chunk>& of);
  /// Returns the chunk without a pin, after open(). Once its own finish_opening() has succeeded,
  /// it stays readable, also after an eviction. Any thread may destroy it.
  [[nodiscard]] std::shared_ptr<pinned_chunk> without_pin() const;
  /// Each load of a chunk has another number.
  [[nodiscard]] std::uint64_t file_number() const noexcept { return file_number_; }
  /// Records that the chunk was read up to this offset.
  void note_read(byte_offset end) noexcept { read_to_ = end; }
  /// Evicts a chunk whose files are corrupted or unreadable.
  void discard();

 private:
  friend class chunk_cache;

  chunk_cache& cache_;
  chunk_load which_;
  std::uint64_t file_number_;
  bool is_pin_ = true;
  std::shared_ptr<const mapping> index_file_;
  mapped_index index_;
  std::optional<segment> opened_;
  disk* files_ = nullptr;
  background_loads* loads_ = nullptr;
  background_result<std::unique_ptr<file>> opening_;
  std::optional<byte_offset> read_to_;
};

struct chunk_cache_counts {
  std::uint64_t bytes = 0; ///< Size of the cached and loading chunks.
  std::uint64_t chunks = 0;
  std::uint64_t waiting = 0; ///< Queued loads.
  std::uint64_t loaded_chunks = 0;
  std::uint64_t loaded_bytes = 0;
};

class chunk_cache {
 public:
  /// How long a chunk is kept for a stalled reader, and a queued load without a repeated request.
  static constexpr std::uint64_t kept_ns = 30 * s_in_ns;
  static constexpr std::uint64_t kept_for_lookup_ns = 2 * s_in_ns;
  /// A chunk without a pin, a request or expect() for this time gives way to a blocked reader.
  static constexpr std::uint64_t idle_ns = 3 * s_in_ns;
  /// Each cached chunk takes one of the 65,536 mappings that the process has.
  static constexpr std::size_t chunks_max = 16'384;
  /// Memory limit for cached trailers, and separately for queued loads with their trailers.
  static constexpr std::size_t trailer_bytes_max = 32 * MiB;

  /// `files` and `clock` outlive the cache, and work on any thread. Readers call `wake` on their
  /// threads when next_load() may return another load.
  chunk_cache(disk& files, const runtime::clock& clock, std::string directory,
              std::uint64_t bound_bytes, std::function<void()> wake = {});

  /// Creates the directory and deletes the files of a previous process. Call it before the first
  /// enqueue(). Blocks. Errors: io_failed.
  result<> clear();
  /// Sets the size limit, and evicts any unpinned chunks to meet it. A cache that is smaller than a
  /// chunk holds one chunk at a time. Blocks.
  void set_bound(std::uint64_t bytes);
  [[nodiscard]] chunk_cache_counts counts() const;

  // -- for the loader --------------------------------------------------------------------------
  /// Returns null if the cache lacks the trailer.
  [[nodiscard]] std::shared_ptr<const segment_trailer> find_trailer(const segment_key& key);
  std::shared_ptr<const segment_trailer> keep_trailer(segment_trailer trailer);

  enum class enqueue_result : std::uint8_t {
    cached,
    pending, ///< The chunk is being loaded, or next_load() will return it.
    refused, ///< The queue is full; the reader retries later.
  };
  /// Queues the load of a chunk. A repeated call keeps its position in the queue.
  enqueue_result enqueue(const chunk_load& wanted, chunk_use use);
  /// Returns the oldest queued load if there is space for it. The loader calls this after each
  /// enqueue(), finished load and wake-up, and at due_ns().
  [[nodiscard]] std::optional<chunk_load> next_load();
  /// Returns the monotonic time at which a chunk becomes evictable for a queued load, or ~0.
  [[nodiscard]] std::uint64_t due_ns() const;
  /// Verifies and writes the bytes of load.range(). Blocks. An error (corrupt, io_failed) cancels
  /// the load.
  result<> store(const chunk_load& load, byte_view bytes);
  /// Releases the reservation of a load whose download has failed.
  void cancel(const chunk_load& load);

  // -- for the logs ----------------------------------------------------------------------------
  /// Returns null if the chunk is not cached.
  [[nodiscard]] std::shared_ptr<pinned_chunk> pin(const chunk_id& id);
  /// Extends the expiry of a chunk that a reader still needs. Returns false if the chunk is neither
  /// cached nor queued.
  bool expect(const chunk_id& id);

 private:
  friend class pinned_chunk;

  enum class stage : std::uint8_t { waiting, loading, cached };
  struct slot {
    chunk_load which{};
    chunk_use use = chunk_use::ahead;
    stage now = stage::waiting;
    std::uint64_t number = 0;   // Key in `waiting_`; later the name of the files.
    std::uint64_t until_ns = 0; // When the queued load expires, or the chunk is evictable.
    std::uint32_t pins = 0;
    byte_offset read_to{};
    std::shared_ptr<const mapping> index{};
    std::uint64_t used_ns = 0;                 // The last request, and once cached any use.
    std::uint64_t awaited_ns = 0;              // A reader has repeated its request since this time.
    std::optional<byte_offset> preempted_at{}; // `read_to` when the chunk last gave way.
  };
  using slot_map = std::map<chunk_id, slot>;
  struct kept_trailer {
    std::shared_ptr<const segment_trailer> trailer{};
    std::uint64_t used = 0;
  };

  [[nodiscard]] std::string path_of(std::uint64_t number, bool index) const;
  result<std::shared_ptr<const mapping>> write_files(std::uint64_t number, byte_view bytes,
                                                     byte_view index);
  void remove_dropped();
  void unpin(const pinned_chunk& pin);
  void discard(const pinned_chunk& pin);

  // The callers of the next functions hold the mutex.
  void enter(slot_map::iterator at);
  void leave(slot_map::iterator at);
  void drop(slot_map::iterator at);
  void keep_until(slot_map::iterator at, std::uint64_t until_ns);
  void drop_finished(std::uint64_t now_ns);
  [[nodiscard]] bool make_room(std::uint64_t bytes, std::uint64_t now_ns);
  void note_request(slot& held, std::uint64_t now_ns);
  /// Evicts idle chunks for the oldest load of a blocked reader. Returns that load, or the end.
  [[nodiscard]] slot_map::iterator preempt(std::uint64_t now_ns);

  disk& disk_;
  const runtime::clock& clock_;
  const std::string directory_;
  const std::function<void()> wake_;

  mutable std::mutex mutex_;
  std::uint64_t bound_bytes_;
  slot_map slots_;
  std::map<std::uint64_t, chunk_id> waiting_;
  std::set<std::pair<std::uint64_t, chunk_id>> unpinned_;    // Sorted by `until_ns`.
  std::set<std::pair<std::uint64_t, chunk_id>> preemptible_; // Sorted by `used_ns`.
  std::set<std::uint64_t> blocked_;           // Keys in `waiting_` whose requests were repeated.
  std::map<chunk_id, byte_offset> preempted_; // At most `chunks_max`, with their `read_to`.
  std::uint64_t preempted_ns_ = 0;            // Time of the last preemption.
  std::vector<slot> dropped_;                 // Evicted chunks whose files await deletion.
  std::map<segment_key, kept_trailer> trailers_;
  std::map<std::uint64_t, segment_key> trailers_by_use_;
  std::uint64_t next_number_ = 0;
  std::uint64_t trailer_bytes_ = 0;
  std::uint64_t waiting_bytes_ = 0;  // Memory of the queued loads.
  std::uint64_t ahead_bytes_ = 0;    // Prefetched chunks that are still unread.
  std::uint64_t finished_bytes_ = 0; // Chunks that were read to their end.
  chunk_cache_counts counts_;
};

} // namespace lance::storage::remote
