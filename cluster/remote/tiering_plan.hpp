// The plan decides for one replica of a copied log which segments are uploaded and offloaded, and
// when a remote part ends. cluster/remote/design.md has the reasons.
//
// The plan stores nothing. It remembers which segments this node has seen in the bucket, and a new
// one finds them again by a survey. An offload never relies on that memory.
//
// The class is plain, and belongs to the log's thread. Times are steady ones.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cluster/remote/segment_job.hpp"
#include "storage/log/log.hpp"
#include "storage/node/watermark.hpp"

namespace lance::cluster {

class replica;

struct tiering_options {
  /// A follower uploads a segment that it has missed in the bucket for so long.
  std::uint64_t overdue_ns = 300 * s_in_ns;
  std::uint64_t grace_ns = 60 * s_in_ns; ///< A remote part outlives its topic's tiering so long.
  std::uint32_t piece_bytes = storage::usual_piece_bytes;
};

struct tiering_facts {
  bool leads = false;
  bool only_replica = false;
  batch_number committed{};     ///< The batches below this one are committed.
  batch_number upload_limit{};  ///< See replica::upload_limit().
  batch_number offload_limit{}; ///< See replica::offload_limit().
  storage::disk_level disk = storage::disk_level::ok;
};

[[nodiscard]] tiering_facts tiering_facts_of(const replica& of, storage::disk_level disk);

/// A leader that wants a later start for its log takes these steps.
struct start_way {
  bool drops_now = false;
  bool reports = false; ///< `__meta` commits the start, and the replicas drop the segments then.
};
/// The sweep deletes by the start in `__meta`, so a copied log reports it even if it leads alone.
[[nodiscard]] start_way way_of_start(bool leads_alone, bool copied, bool disk_full) noexcept;

struct tiering_steps {
  bool cancels = false; ///< The owner cancels the log's earlier jobs before it adds these.
  std::vector<segment_job> jobs{};
  /// The owner gives the rows to replica::offload(), and calls note_offload() if that succeeds.
  std::vector<storage::remote_row> rows{};
  /// The leader asks for this start as retention does, until the remote part is gone.
  std::optional<batch_number> start{};
  std::uint64_t due_ns = ~std::uint64_t{0}; ///< The owner calls next() again at this time.
};

/// A leader's backlog has the segments that are due, and not known to be in the bucket.
struct upload_backlog {
  std::uint64_t segments = 0;
  std::uint64_t bytes = 0;
  storage::segment_facts oldest{};
  std::uint64_t since_ns = 0;     ///< The oldest segment became due at this time.
  std::optional<error> problem{}; ///< This node cannot read the oldest segment.
};

class tiering_plan {
 public:
  explicit tiering_plan(const tiering_options& options = {}) : options_(options) {}

  /// The owner calls the function when a segment was closed, the settings or the disk's level have
  /// changed, an outcome has come, the time is due, or has_news() holds.
  [[nodiscard]] tiering_steps next(storage::log& files, const wire::remote_settings& settings,
                                   const tiering_facts& facts, std::uint64_t now_ns);
  /// Returns false if has_news() cannot hold. Both functions are cheap enough for each commit.
  [[nodiscard]] bool awaits_news(bool leads) const noexcept {
    return leads != leads_ || awaited_end_ || (offloaded_end_ && rows_.empty());
  }
  [[nodiscard]] bool has_news(const storage::log& files, const tiering_facts& facts) const noexcept;
  void take(const segment_outcome& outcome, std::uint64_t now_ns);
  void note_offload() noexcept { rows_.clear(); }

  [[nodiscard]] const upload_backlog& backlog() const noexcept { return backlog_; }
  /// Returns the place up to which the bucket has the log without a hole, as far as is known here.
  [[nodiscard]] storage::log_place uploaded_end(const storage::log& files) const;

 private:
  /// The members are indexes of the log's segments.
  struct local_segments {
    std::size_t begin = 0;   // The segment at the border has this index.
    std::size_t expired = 0; // The disk is to be freed of the segments below this one.
    std::size_t due = 0;     // The segments below this one are to be in the bucket.
    bool pressed = false;    // A low disk has raised `expired`.
  };
  struct attempt {
    bool running = true;
    std::uint32_t failures = 0;
    std::uint64_t pause_ns = 0;
    std::uint64_t retry_ns = 0;
    std::optional<error> problem{};
    void fail(std::optional<error> why, std::uint64_t now_ns) noexcept;
  };
  /// One call of next() shares these values among its parts.
  struct turn {
    storage::log& files;
    const wire::remote_settings& settings;
    const tiering_facts& facts;
    std::uint64_t now_ns;
    tiering_steps steps{};
    void look_again_at(std::uint64_t due_ns) { steps.due_ns = std::min(steps.due_ns, due_ns); }
    void look_again_in(std::uint64_t wait_ns) {
      look_again_at(now_ns + std::min(wait_ns, ~now_ns));
    }
  };

  void end_remote_part(turn& now);
  [[nodiscard]] std::size_t final_segments_end(const turn& now, std::size_t begin);
  [[nodiscard]] local_segments judge_segments(turn& now);
  [[nodiscard]] std::vector<storage::segment_facts> find_backlog(const turn& now,
                                                                 const local_segments& local);
  void retry_uploads(turn& now);
  void upload_as_leader(turn& now, std::vector<storage::segment_facts> absent);
  void upload_as_follower(turn& now, std::vector<storage::segment_facts> absent);
  void confirm(turn& now, const local_segments& local);
  void begin_upload(turn& now, const storage::segment_facts& segment);
  void add_check(turn& now, segment_work work, std::vector<storage::segment_facts> segments) const;

  [[nodiscard]] batch_number stored_end_from(batch_number from) const noexcept;
  void note_stored(const storage::segment_facts& segment);

  tiering_options options_;
  bool leads_ = false;
  batch_number final_end_{};                // The replica's limit is 0 while it changes its log.
  std::optional<batch_number> awaited_end_; // The first closed segment that is not final ends here.
  std::map<batch_number, batch_number> stored_; // The ranges [key, value) do not touch each other.
  std::map<batch_number, attempt> attempts_;    // The key is the segment's first batch.
  std::map<batch_number, std::uint64_t> due_since_; // The segments below the key were due then.
  upload_backlog backlog_;

  bool surveys_ = false;
  batch_number surveyed_end_{};
  std::optional<std::uint64_t> follower_check_ns_;
  std::optional<batch_number> missed_; // The follower's last survey has missed this segment first.

  bool confirms_ = false;
  bool pressed_ = false;
  std::uint64_t confirm_pause_ns_ = 0;
  std::uint64_t next_confirm_ns_ = 0;
  std::vector<storage::remote_row> rows_;     // The replica has not taken these rows yet.
  std::optional<batch_number> offloaded_end_; // The replica is moving its border to this batch.

  std::optional<std::uint64_t> grace_end_ns_;
};

} // namespace lance::cluster
