// The write-ahead log (WAL) of a shard: one write and one flush make the small commit groups of all
// its logs durable. These batches are then deferred: they stay in the WAL's buffers until their log
// writes them into its segment, in one large group. Only a start after a crash reads the file
// (storage/recovery/replay_wal.hpp).
//
// A log that does not use the WAL writes directly. That is always correct, so it is the answer to
// each failure of the WAL.
//
// The storage actor owns the WAL, on its thread, and the WAL outlives the actor's logs. The actor
// calls pump() at the end of each turn while has_work(), and tick() every options::tick_ns.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disk/repeated_step.hpp"
#include "storage/wal/wal_file.hpp"
#include "storage/wal/wal_trimmer.hpp"

namespace lance::storage {

struct wal_options {
  std::string data_directory; ///< The directories of all logs lie below it.
  std::uint32_t shard = 0;
  std::uint64_t salt = 0; ///< Clients must not be able to guess this number.
  bool direct = true;     ///< The file is written with O_DIRECT where the file system can.
};

/// The WAL did this since the last take_progress().
struct wal_progress {
  std::uint64_t writes = 0;
  std::uint64_t flushes = 0;
  std::uint64_t groups = 0; ///< The writes had so many commit groups of logs.
  std::uint64_t bytes = 0;  ///< The device got so many bytes.
  std::uint64_t failures = 0;
  wal_file::times last;
};

class write_ahead_log {
 public:
  /// The ring needs room for several writes and for the records that close logs.
  static constexpr std::uint64_t ring_bytes_min = 16 * block_bytes;

  /// The size of `pool` is that of the ring, plus wal_buffers::spare_buffers. The pool and the
  /// environment outlive the WAL. No file is made before logs need it.
  write_ahead_log(const log_environment& environment, const wal_options& chosen,
                  runtime::buffer_pool& pool);
  write_ahead_log(const write_ahead_log&) = delete;
  write_ahead_log& operator=(const write_ahead_log&) = delete;

  // -- for the owner -----------------------------------------------------------------------------
  [[nodiscard]] bool has_work() const noexcept { return has_work_; }
  /// Starts the next write if the file is free, and the deferred groups that are due.
  void pump(std::uint64_t now_ns);
  /// Does the same, and what only time makes due: lazy flushes, retries, freeing memory.
  void tick(std::uint64_t now_ns);
  /// Removes the file. All logs are closed; the owner keeps pumping until closed().
  void close();
  [[nodiscard]] bool closed() const noexcept { return state_ == state::closed; }
  /// Returns true if no write or job is under way.
  [[nodiscard]] bool at_rest() const noexcept { return !file_.busy(); }
  [[nodiscard]] bool writing() const noexcept { return file_.writing(); }
  [[nodiscard]] wal_progress take_progress() noexcept;
  /// Returns how much of the ring deferred batches keep from being reused.
  [[nodiscard]] std::uint64_t used_bytes() const noexcept { return buffers_.end() - start(); }
  [[nodiscard]] std::uint64_t ring_bytes() const noexcept { return file_.head().ring_bytes; }

  // -- for members: writing ----------------------------------------------------------------------
  /// Returns the length from which a group is written directly.
  [[nodiscard]] std::uint64_t direct_group_bytes() const noexcept {
    return trimmer_.direct_group_bytes();
  }
  /// Returns true if records of this length fit into one write.
  [[nodiscard]] bool fits(std::uint64_t record_bytes) const noexcept {
    return wal_write_header_bytes + record_bytes <= write_bytes_max_;
  }
  /// A log has a small group. Returns true if the group is to wait for the WAL, and false if it is
  /// to be written directly. With `may_allocate` the WAL begins to make its file if it has none.
  [[nodiscard]] bool accepts(log_id log, std::uint64_t now_ns, bool may_allocate);
  /// The member's batches wait for the next write. Only after accepts().
  void enlist(wal_member& member);
  /// Returns a log's directory as records of the kind `segment` name it.
  [[nodiscard]] std::string_view relative(std::string_view directory) const noexcept;
  /// Within wal_member::append_records(): adds bytes to the write, and returns their position.
  std::uint64_t append(byte_view bytes);
  /// Returns the position of the write that is being put together, or is under way.
  [[nodiscard]] std::uint64_t write_position() const noexcept { return write_.position; }
  [[nodiscard]] const wal_file::times& last_times() const noexcept { return file_.last_times(); }

  // -- for members: deferred batches -------------------------------------------------------------
  [[nodiscard]] const wal_buffers& buffers() noexcept {
    used_ = true;
    return buffers_;
  }
  /// A member may release a hold or end a turn, so the WAL has work afterwards.
  [[nodiscard]] wal_trimmer& trimmer() noexcept {
    has_work_ = true;
    return trimmer_;
  }

  // -- for members: closing ----------------------------------------------------------------------
  /// Returns true if a replay may still read the write at this position.
  [[nodiscard]] bool may_replay(std::uint64_t position) const noexcept {
    return position >= durable_start_;
  }
  /// Voids the records of a log that has no deferred batches, and defers none any more.
  void void_records(wal_member& member, log_id log);
  /// The member is destroyed, and is not called any more. Its holds stay.
  void forget(const wal_member& member) noexcept;

 private:
  enum class state : std::uint8_t { absent, wanted, ready, failed, closed };
  struct closing_log {
    wal_member* member = nullptr; ///< The pointer is null if the member is gone.
    log_id log;
  };

  [[nodiscard]] std::uint64_t start() const noexcept {
    return trimmer_.oldest().value_or(buffers_.end());
  }
  void step(std::uint64_t now_ns);
  void create_file();
  void remove_file();
  void write_next(std::uint64_t now_ns);
  [[nodiscard]] bool make_room(std::uint64_t record_bytes, std::uint64_t reserve_bytes);
  void open_write();
  void append_closings();
  void append_batches(std::uint64_t now_ns);
  void start_write(std::uint64_t now_ns);
  void wait_for_room(std::uint64_t now_ns);
  void write_ended(const result<>& outcome);
  void give_up(const error& why);
  void dismiss_waiting();
  void report_voided(std::size_t logs);
  [[nodiscard]] std::uint64_t now() const noexcept { return environment_.clock->steady_ns(); }

  const log_environment& environment_;
  const std::string prefix_; // The directories of logs begin with it.
  wal_buffers buffers_;
  const std::uint64_t write_bytes_max_;
  const std::uint64_t reserve_bytes_; // Batches leave so much of the ring to closing logs.
  wal_file file_;
  wal_trimmer trimmer_;
  state state_ = state::absent;
  bool closing_ = false;
  bool has_work_ = false;
  repeated_step stepping_;
  std::uint64_t retry_ns_ = 0; // The file is not made or removed again before this time.
  wal_progress progress_;

  ring<wal_member*> waiting_; // An entry is null if its member is gone.
  ring<closing_log> closings_;
  /// This write is being put together or under way. After its end these are the newest values.
  struct {
    std::uint64_t position = 0;
    std::uint64_t start = 0;
    bool is_open = false;
    bool flushed = false;
    ring<wal_member*> members;
    std::size_t closings = 0; ///< The write has so many of the first closings_.
  } write_;
  std::uint64_t flushed_ = 0;       // The file is flushed up to this position.
  std::uint64_t durable_start_ = 0; // The ring is reused below this position.
  std::uint64_t records_end_ = 0;   // The newest write with records ends here.
  std::uint64_t flushed_ns_ = 0;
  std::optional<std::uint64_t> full_since_ns_; // Batches have waited for room since then.
  bool bypassed_ = false;                      // The ring stays full, so logs write directly.

  /// The WAL knows from these times whether a log is the only one that writes.
  struct {
    log_id log;
    std::optional<std::uint64_t> newest_ns;
    std::optional<std::uint64_t> other_ns;
  } offers_;
  bool used_ = false; // The buffers were written or read since the last tick.
  std::uint64_t used_ns_ = 0;
  std::uint64_t looked_for_ns_ = 0;
};

} // namespace lance::storage
