// The cache holds the pieces that a node has loaded from the bucket, as files in `remote-cache/`,
// and recent trailers in memory. It decides which piece is loaded next, and which one makes room.
// The files are never synced, and take no descriptor while they are not read.
//
// A piece is kept for its reader until a read has reached its end, or until no read has advanced in
// it for piece_cache::kept_ns. Only other pieces make room, the oldest first, and further orders
// wait in their order. So a consumer of more partitions than the cache has room for finishes the
// pieces that it has begun, and each piece is loaded once.
//
// All threads of a node share the cache, which has a mutex. Only the functions that say so block.
// The cache outlives all logs and reads.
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

namespace lance::storage {

inline constexpr std::string_view piece_cache_name = "remote-cache";

/// A later value is the stronger claim on a piece.
enum class piece_use : std::uint8_t {
  ahead,  ///< A consumer will come to the piece. It is loaded when no other order waits.
  lookup, ///< The piece answers one question, and is kept only briefly.
  read,
};

/// A wish says what a lookup has missed. It is a plain value, which may go to another thread.
struct piece_wish {
  log_id log{};
  remote_row row{};
  /// The lookup wants the piece with this place. Without a place it wants only the trailer, and
  /// may have another wish when it is repeated.
  std::variant<std::monostate, batch_number, byte_offset, record_number> place{};
  piece_use use = piece_use::read;

  [[nodiscard]] segment_key key() const noexcept { return key_of(log, row); }
  /// Returns the wanted piece, or nothing if the trailer alone answers the wish.
  [[nodiscard]] std::optional<std::size_t> piece_in(const segment_trailer& trailer) const;
};

struct piece_id {
  segment_key object{};
  std::size_t piece = 0;

  friend auto operator<=>(const piece_id&, const piece_id&) = default;
};

/// The cache has reserved room for this piece, until store() or cancel().
struct piece_load {
  std::shared_ptr<const segment_trailer> trailer{};
  std::size_t piece = 0;

  [[nodiscard]] piece_id id() const noexcept { return {trailer->key(), piece}; }
  [[nodiscard]] object_range range() const noexcept { return trailer->pieces[piece].range(); }
};

class piece_cache;

/// The cache keeps a piece while this object lives. The object has one owner.
class pinned_piece {
 public:
  pinned_piece(piece_cache& cache, piece_load which, std::uint64_t file_number,
               std::shared_ptr<const mapping> index);
  ~pinned_piece();
  pinned_piece(const pinned_piece&) = delete;
  pinned_piece& operator=(const pinned_piece&) = delete;

  [[nodiscard]] const piece_facts& piece() const noexcept {
    return which_.trailer->pieces[which_.piece];
  }
  [[nodiscard]] const segment_facts& facts() const noexcept { return piece().facts; }
  [[nodiscard]] const index_view& index() const noexcept { return index_; }

  /// From now on neither the index nor open() blocks. Null changes nothing.
  void use(background_loads* loads) noexcept;
  /// Opens the piece with the disk of the reading thread. After the error loading, the reader calls
  /// finish_opening(). After log_opening the client retries, and gets the piece again if need be.
  [[nodiscard]] result<> open(disk& files);
  [[nodiscard]] result<> finish_opening();
  /// Returns the piece as a closed segment, which keeps the pin alive.
  [[nodiscard]] static std::shared_ptr<segment> as_segment(const std::shared_ptr<pinned_piece>& of);
  /// A read has taken the piece's bytes up to this offset.
  void note_read(byte_offset end) noexcept { read_to_ = end; }
  /// The cache drops the piece, because its files do not verify or cannot be read.
  void discard();

 private:
  friend class piece_cache;

  piece_cache& cache_;
  piece_load which_;
  std::uint64_t file_number_;
  mapped_index index_;
  std::optional<segment> opened_;
  disk* files_ = nullptr;
  background_loads* loads_ = nullptr;
  background_result<std::unique_ptr<file>> opening_;
  std::optional<byte_offset> read_to_;
};

struct piece_cache_counts {
  std::uint64_t bytes = 0; ///< The cached pieces and those that are being loaded take so much.
  std::uint64_t pieces = 0;
  std::uint64_t waiting = 0; ///< So many orders wait.
  std::uint64_t loaded_pieces = 0;
  std::uint64_t loaded_bytes = 0;
};

class piece_cache {
 public:
  /// A piece is kept so long for a reader that does not advance, and an order that is not repeated
  /// ends after this time.
  static constexpr std::uint64_t kept_ns = 30 * s_in_ns;
  static constexpr std::uint64_t kept_for_lookup_ns = 2 * s_in_ns;
  /// Each cached piece takes one of the 65,536 mappings that the process has.
  static constexpr std::size_t pieces_max = 16'384;
  /// The recent trailers take at most so much memory, and so do the waiting orders with theirs.
  static constexpr std::size_t trailer_bytes_max = 32 * MiB;

  /// `files` and `clock` outlive the cache, and work on any thread. Readers call `wake` on their
  /// threads when next_load() may return another load.
  piece_cache(disk& files, const runtime::clock& clock, std::string directory,
              std::uint64_t bound_bytes, std::function<void()> wake = {});

  /// Makes the directory, and deletes what an earlier process left there. The owner calls this
  /// before the first order. Blocks. The error is io_failed.
  result<> clear();
  /// Drops pieces down to a lower bound, also kept ones, but no pinned one. A cache below the size
  /// of a piece holds one piece at a time. Blocks.
  void set_bound(std::uint64_t bytes);
  [[nodiscard]] piece_cache_counts counts() const;

  // -- for the loader --------------------------------------------------------------------------
  /// Returns null if the cache lacks the trailer.
  [[nodiscard]] std::shared_ptr<const segment_trailer> find_trailer(const segment_key& key);
  std::shared_ptr<const segment_trailer> keep_trailer(segment_trailer trailer);

  enum class order_state : std::uint8_t {
    cached,
    pending, ///< The piece is being loaded, or next_load() will return it.
    refused, ///< Too many orders wait, and the reader repeats its wish later.
  };
  /// Orders a piece. A repeated order keeps its place in the queue.
  order_state order(const piece_load& wanted, piece_use use);
  /// Returns the oldest order if there is room for it. The loader calls this after each order, each
  /// finished load and each wake, and at due_ns().
  [[nodiscard]] std::optional<piece_load> next_load();
  /// Returns the steady time at which a waiting order may get room without a wake, or ~0.
  [[nodiscard]] std::uint64_t due_ns() const;
  /// Verifies and writes the bytes of load.range(). Blocks. After an error the order is forgotten.
  /// The errors are corrupt for wrong bytes, and io_failed.
  result<> store(const piece_load& load, byte_view bytes);
  /// Forgets an order of next_load() whose download has failed.
  void cancel(const piece_load& load);

  // -- for the logs ----------------------------------------------------------------------------
  /// Returns null if the piece is not cached.
  [[nodiscard]] std::shared_ptr<pinned_piece> pin(const piece_id& id);
  /// A reader still wants the piece, so its time begins again. Returns false if the piece is
  /// neither cached nor ordered.
  bool expect(const piece_id& id);

 private:
  friend class pinned_piece;

  enum class stage : std::uint8_t { waiting, loading, cached };
  struct slot {
    piece_load which{};
    piece_use use = piece_use::ahead;
    stage now = stage::waiting;
    std::uint64_t number = 0;   // The number is the place in `waiting_`, and then names the files.
    std::uint64_t until_ns = 0; // The order ends then, or the piece may make room.
    std::uint32_t pins = 0;
    byte_offset read_to{};
    std::shared_ptr<const mapping> index{};
  };
  using slot_map = std::map<piece_id, slot>;
  struct kept_trailer {
    std::shared_ptr<const segment_trailer> trailer{};
    std::uint64_t used = 0;
  };

  [[nodiscard]] std::string path_of(std::uint64_t number, bool index) const;
  result<std::shared_ptr<const mapping>> write_files(std::uint64_t number, byte_view bytes,
                                                     byte_view index);
  void remove_dropped();
  void unpin(const pinned_piece& pin);
  void discard(const pinned_piece& pin);

  // The callers of the next functions hold the mutex.
  void enter(slot_map::iterator at);
  void leave(slot_map::iterator at);
  void drop(slot_map::iterator at);
  void keep_until(slot_map::iterator at, std::uint64_t until_ns);
  void drop_finished(std::uint64_t now_ns);
  [[nodiscard]] bool make_room(std::uint64_t bytes, std::uint64_t now_ns);

  disk& disk_;
  const runtime::clock& clock_;
  const std::string directory_;
  const std::function<void()> wake_;

  mutable std::mutex mutex_;
  std::uint64_t bound_bytes_;
  slot_map slots_;
  std::map<std::uint64_t, piece_id> waiting_;
  std::set<std::pair<std::uint64_t, piece_id>> unpinned_; // The pieces ascend by `until_ns`.
  std::vector<slot> dropped_;                             // Their files are still to be deleted.
  std::map<segment_key, kept_trailer> trailers_;
  std::map<std::uint64_t, segment_key> trailers_by_use_;
  std::uint64_t next_number_ = 0;
  std::uint64_t trailer_bytes_ = 0;
  std::uint64_t waiting_bytes_ = 0;  // The waiting orders hold so much memory.
  std::uint64_t ahead_bytes_ = 0;    // No reader has come to these pieces yet.
  std::uint64_t finished_bytes_ = 0; // The last read of these pieces has reached their end.
  piece_cache_counts counts_;
};

} // namespace lance::storage
