// Decides for one replica which segments are uploaded, and which are offloaded (deleted locally and
// served from the bucket). See cluster/remote/design.md.
//
// The plan persists nothing. It caches which segments are in the bucket, and a new plan finds them
// with a survey job. Audits correct that cache, and an offload never relies on it.
//
// Used only on the log's thread. Times are monotonic.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/remote/audit_schedule.hpp"
#include "cluster/remote/compacted_backlog.hpp"
#include "cluster/remote/segment_job.hpp"
#include "runtime/backoff.hpp"
#include "storage/log/log.hpp"
#include "storage/node/watermark.hpp"

namespace lance::cluster {
class replica;
}

namespace lance::cluster::remote {

struct tiering_options {
  /// A follower uploads a segment that has been missing from the bucket for this time.
  std::uint64_t overdue_ns = 300 * s_in_ns;
  std::uint32_t chunk_bytes = storage::remote::default_chunk_bytes;
};

struct tiering_state {
  bool leads = false;
  bool only_replica = false;
  batch_number committed{};     ///< High watermark, as a batch number.
  batch_number upload_limit{};  ///< See replica::upload_limit().
  batch_number offload_limit{}; ///< See replica::offload_limit().
  storage::disk_level disk = storage::disk_level::ok;
};

[[nodiscard]] tiering_state tiering_state_of(const replica& of, storage::disk_level disk);

struct tiering_steps {
  bool cancels = false; ///< The owner cancels the log's earlier jobs before it adds these.
  std::vector<segment_job> jobs{};
  /// The owner gives the entries to replica::offload(), and calls note_offload() if that succeeds.
  std::vector<storage::remote::segment_metadata> entries{};
  std::uint64_t due_ns = ~std::uint64_t{0}; ///< The owner calls next() again at this time.
};

/// A leader's backlog has the segments that are due, and not known to be in the bucket. A compacted
/// part counts as one segment.
struct upload_backlog {
  std::uint64_t segments = 0;
  std::uint64_t bytes = 0;
  storage::segment_facts oldest{};
  std::uint64_t since_ns = 0;     ///< When the oldest segment became due.
  std::optional<error> problem{}; ///< Local read error of the oldest segment.
  bool compacted_fails = false;   ///< The oldest is the compacted part, and its upload fails.
};

class tiering_plan {
 public:
  explicit tiering_plan(const tiering_options& options = {}) : options_(options) {}

  /// Call this when a segment is closed, the settings or the disk level change, a job finishes,
  /// `due_ns` is reached, or has_update() is true.
  [[nodiscard]] tiering_steps next(storage::log& files, const wire::remote_settings& settings,
                                   const tiering_state& state, std::uint64_t now_ns);
  /// Returns false if has_update() cannot hold. Both functions are cheap enough for each commit.
  [[nodiscard]] bool awaits_update(bool leads) const noexcept {
    return leads != leads_ || awaited_end_ || (offloaded_end_ && entries_.empty());
  }
  [[nodiscard]] bool has_update(const storage::log& files,
                                const tiering_state& state) const noexcept;
  void take(const segment_outcome& outcome, std::uint64_t now_ns);
  void note_offload() noexcept { entries_.clear(); }
  /// A read has missed an object, so others may be missing too.
  void request_audit() noexcept { audit_.request(); }

  [[nodiscard]] const upload_backlog& backlog() const noexcept { return backlog_; }
  [[nodiscard]] const audit_schedule& audit() const noexcept { return audit_; }
  /// Returns the end of the contiguous uploaded segments after the remote or compacted part.
  [[nodiscard]] storage::log_place uploaded_end(const storage::log& files) const;
  /// Like uploaded_end(), but also stops at a pending compacted part, and at a missing object with
  /// records from `first` on.
  [[nodiscard]] record_number verified_end(const storage::log& files, record_number first) const;

 private:
  /// Indexes into the log's segments.
  struct local_segments {
    std::size_t begin = 0;   // Segment at the local log start.
    std::size_t expired = 0; // End of the segments to offload.
    std::size_t due = 0;     // End of the segments to upload.
    bool pressed = false;    // A low disk has raised `expired`.
  };
  struct attempt {
    bool running = true;
    runtime::backoff retries;
    std::uint64_t retry_ns = 0;
    std::optional<error> problem{};
    void fail(std::optional<error> why, std::uint64_t now_ns) noexcept;
  };
  /// Context of one call of next().
  struct turn {
    storage::log& files;
    const wire::remote_settings& settings;
    const tiering_state& state;
    std::uint64_t now_ns;
    tiering_steps steps{};
    void look_again_at(std::uint64_t due_ns) { steps.due_ns = std::min(steps.due_ns, due_ns); }
    void look_again_in(std::uint64_t wait_ns) {
      look_again_at(now_ns + std::min(wait_ns, ~now_ns));
    }
  };

  [[nodiscard]] std::size_t final_segments_end(const turn& now, std::size_t begin);
  [[nodiscard]] local_segments classify_segments(turn& now);
  [[nodiscard]] std::vector<storage::segment_facts> find_backlog(const turn& now,
                                                                 const local_segments& local);
  void add_compacted_backlog(const turn& now);
  void begin_audit(turn& now);
  void retry_uploads(turn& now);
  void upload_as_leader(turn& now, std::vector<storage::segment_facts> absent);
  void upload_as_follower(turn& now, std::vector<storage::segment_facts> absent);
  void confirm(turn& now, const local_segments& local);
  void begin_upload(turn& now, const storage::segment_facts& segment);
  void add_check(turn& now, segment_work work, std::vector<storage::segment_facts> segments) const;

  [[nodiscard]] batch_number stored_end_from(batch_number from) const noexcept;
  void note_stored(const storage::segment_facts& segment);
  void note_absent(const storage::segment_facts& segment);
  void note_lost_objects() noexcept;

  tiering_options options_;
  bool leads_ = false;
  // Highest upload limit seen; a replica reports 0 while it changes its log.
  batch_number final_end_{};
  std::optional<batch_number> awaited_end_; // End of the first closed segment that is not final.
  std::map<batch_number, batch_number> stored_;     // Uploaded ranges [key, value), coalesced.
  std::map<batch_number, attempt> attempts_;        // The key is the segment's first batch.
  std::map<batch_number, std::uint64_t> due_since_; // When the segments before the key became due.
  upload_backlog backlog_;
  compacted_backlog compacted_;
  audit_schedule audit_;
  batch_number lost_end_{}; // Before this batch, a follower does not wait for the leader's uploads.

  bool surveys_ = false;
  batch_number surveyed_end_{};
  std::optional<std::uint64_t> follower_check_ns_;
  std::optional<batch_number> missed_; // First absent segment of the follower's last survey.

  bool confirms_ = false;
  bool pressed_ = false;
  std::optional<runtime::backoff> confirm_retries_; // Set while confirmations fail.
  std::uint64_t next_confirm_ns_ = 0;
  std::vector<storage::remote::segment_metadata> entries_; // Confirmed, but not yet offloaded.
  std::optional<batch_number> offloaded_end_; // Local log start after the pending offload.
};

} // namespace lance::cluster::remote
