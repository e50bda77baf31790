// Plans the runs of a shard's fetch responses, and loads them into a fixed number of buffers. Other
// consumers find a run there until its buffer is reused.
//
// Each buffer in use has a permit. A response gets one with its plan, so it never waits for a
// buffer, however many consumers stall. Reads ahead get permits only from the first half. A fetch
// that gets no permit is not streamed: storage::reader serves it.
//
// The pool lives on the thread of the shard's logs.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "runtime/permit_pool.hpp"
#include "storage/log/reader.hpp"
#include "storage/runs/run_buffer.hpp"
#include "storage/runs/run_planner.hpp"

namespace lance::storage {

/// The bytes of a run for one response.
struct run_bytes {
  runtime::permit permit{}; ///< It is returned after the buffer.
  std::shared_ptr<const run_buffer> buffer{};
  std::span<const byte_view> slices{};
};

class run_pool {
 public:
  /// Shorter plans are not streamed. Their many reads could outlast the client's timeout.
  static constexpr std::uint64_t disk_bytes_min = 32 * KiB;
  /// Fewer cached bytes are copied, which saves consumers without lag a message between lanes.
  static constexpr std::uint64_t cached_bytes_min = 256 * KiB;

  /// `find_log` returns null for a log that is not open. The others outlive the pool.
  run_pool(runtime::buffer_pool& buffers, reader& disk, std::function<log*(log_id)> find_log);
  ~run_pool();
  run_pool(const run_pool&) = delete;
  run_pool& operator=(const run_pool&) = delete;

  [[nodiscard]] runtime::permit permit_response() const { return permits_.take(buffers_.count()); }
  [[nodiscard]] runtime::permit permit_read_ahead() const {
    return permits_.take(buffers_.count() / 2);
  }

  /// Appends runs from `first` on, of one segment and one term, or none if streaming does not pay.
  /// The pool sets `buffer_bytes`. So many runs are loaded at once as `ahead` says, also beyond the
  /// plan. Errors: loading.
  [[nodiscard]] result<> plan(log& from, const located_batch& first, run_limits limits,
                              std::size_t ahead, std::vector<batch_run>& to);
  /// Like plan(), within a chunk of the remote part. The runs hold its file but not its pin, so a
  /// slow consumer does not keep other chunks out of the cache.
  [[nodiscard]] result<> plan_chunk(log& from, const remote::pinned_chunk& chunk,
                                    const located_batch& first, run_limits limits,
                                    std::size_t ahead, std::vector<batch_run>& to);

  /// Errors: corrupt, io_failed, exhausted. After the first two the segment gets no more runs.
  using receiver = std::function<void(result<run_bytes>)>;
  /// No other loaded run uses `permit`. `then` may be called before this returns, and must not call
  /// the pool.
  void read(const batch_run& run, std::int32_t leader_epoch, runtime::permit permit, receiver then);

  /// Frees the runs and chunks that no consumer has asked for lately.
  void tick(std::uint64_t now_ns);
  /// Returns the log and the start of the oldest load that has not ended.
  [[nodiscard]] std::optional<std::pair<log_id, std::uint64_t>> oldest_load() const noexcept;

 private:
  struct load;
  struct open_chunk {
    std::shared_ptr<remote::pinned_chunk> chunk;
    std::uint64_t until_ns = 0;
  };

  [[nodiscard]] result<> plan_in(log& from, const std::shared_ptr<segment>& in,
                                 const located_batch& first, run_limits limits, std::size_t ahead,
                                 std::vector<batch_run>& to);
  void note_failure(const batch_run& run);
  [[nodiscard]] load* find(const std::shared_ptr<segment>& in, batch_number number) noexcept;
  [[nodiscard]] load* begin_load(const batch_run& run);
  [[nodiscard]] log* log_of(const batch_run& run) const;
  void read_ahead(log& from, const std::shared_ptr<segment>& in, batch_number first,
                  run_limits limits, std::size_t count);

  runtime::buffer_pool& buffers_;
  reader& disk_;
  std::function<log*(log_id)> find_log_;
  runtime::permit_pool permits_;
  std::vector<std::unique_ptr<load>> loads_;   ///< The oldest one is first.
  std::map<std::uint64_t, open_chunk> chunks_; ///< By their file numbers.
  /// The chunks that `chunks_` or the runs of a response keep open.
  std::vector<std::weak_ptr<remote::pinned_chunk>> open_;
  std::uint64_t now_ns_ = 0; ///< The time of the last tick.
};

} // namespace lance::storage
