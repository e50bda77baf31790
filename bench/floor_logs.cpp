#include "bench/floor_logs.hpp"

#include <fcntl.h>
#include <liburing.h>
#include <sys/resource.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <deque>
#include <optional>
#include <random>
#include <vector>

#include "bench/floor_disk.hpp"
#include "bench/floor_files.hpp"
#include "bench/measured.hpp"
#include "runtime/types.hpp"

namespace lance::bench {

namespace {

constexpr std::uint64_t batch_header_bytes = 112;
constexpr std::uint64_t round_record_bytes = 256 * KiB;
constexpr std::uint64_t wal_bytes = 256 * MiB;
constexpr std::uint64_t wal_usable_bytes = wal_bytes / 4 * 3;
constexpr std::uint64_t wal_urgent_bytes = wal_bytes / 8 * 7; // Older batches are written at once.
constexpr std::uint64_t wal_header_bytes = 64;
constexpr std::uint64_t deferred_step_bytes = 128 * KiB;
constexpr std::size_t deferred_groups_max = 32;
constexpr std::uint64_t first_allocation_bytes = 256 * KiB;
constexpr std::uint64_t allocation_bytes_max = 4 * MiB;
constexpr std::uint64_t self_flushing_bytes_max = 64 * KiB;
constexpr unsigned queue_entries = 4096;

std::uint64_t whole_blocks(std::uint64_t bytes) {
  return (bytes + block_bytes - 1) / block_bytes * block_bytes;
}

struct bare_log {
  explicit bare_log(const std::string& path) : file(path, O_WRONLY | O_DIRECT | O_CLOEXEC) {}

  descriptor file;
  std::uint64_t end = 0;
  std::uint64_t written = 0;
  std::uint64_t allocated = first_allocation_bytes;
  bool busy = false;                // A commit group is under way.
  std::vector<const char*> waiting; // No commit group has these batches yet.
  std::uint64_t since = 0;          // The first waiting batch has this position in the WAL.
  std::vector<char> partial_block;  // The next commit group writes these bytes again.
};

// One write with its flush: a commit group of a log, or a round in the write-ahead log.
struct bare_write {
  bare_log* log = nullptr;
  bool deferred = false; // No round waits for a deferred group.
  std::uint64_t since = 0;
  int completions_missing = 0;
  std::uint64_t bytes_missing = 0;
  aligned_memory buffer;
  std::uint64_t buffer_bytes = 0;
};

class many_logs_loop {
 public:
  explicit many_logs_loop(const many_logs_plan& plan)
      : direct_(plan.direct), batch_bytes_(plan.record_bytes + batch_header_bytes),
        round_batches_(std::max<std::uint64_t>(round_record_bytes / plan.record_bytes, 1)),
        round_bytes_(whole_blocks(wal_header_bytes + round_batches_ * batch_bytes_)),
        step_bytes_(std::min<std::uint64_t>(deferred_step_bytes, wal_usable_bytes / plan.logs)),
        payload_(random_memory(whole_blocks(batch_bytes_))),
        buffers_(random_memory(direct_ ? round_bytes_ : wal_bytes)) {
    for (std::size_t number = 0; number < plan.logs; ++number) {
      const auto path = plan.directory + "/log-" + std::to_string(number);
      prepare_file({.path = path, .file_bytes = first_allocation_bytes, .written = false});
      logs_.emplace_back(path);
    }
    if (!direct_) {
      const auto path = plan.directory + "/wal";
      prepare_file({.path = path, .file_bytes = wal_bytes});
      wal_.emplace(path, O_WRONLY | O_DIRECT | O_CLOEXEC);
    }
    if (const int failure = ::io_uring_queue_init(queue_entries, &queue_, 0); failure < 0)
      give_up(std::string{"io_uring: "} + std::strerror(-failure));
  }
  ~many_logs_loop() { ::io_uring_queue_exit(&queue_); }
  many_logs_loop(const many_logs_loop&) = delete;
  many_logs_loop& operator=(const many_logs_loop&) = delete;

  // Runs rounds until each log has had its turn, so that commit groups have their final size.
  void warm_up() {
    std::uint64_t batches = 0;
    while (direct_ ? batches < 4 * logs_.size() : head_ < step_bytes_ * logs_.size())
      batches += run_round();
  }

  // Returns the number of batches, which are durable now.
  std::uint64_t run_round() {
    if (direct_)
      write_directly();
    else
      write_ahead();
    while (awaited_ > 0) {
      start_deferred_groups(false);
      await_completions();
    }
    return round_batches_;
  }

  // Waits until the kernel uses no buffer any more.
  void finish() {
    while (!deferred_.empty())
      await_completions();
  }

 private:
  void write_directly() {
    distribute_batches(buffers_.get());
    for (; !oldest_.empty(); oldest_.pop_front())
      start_group(*oldest_.front(), false);
  }

  void write_ahead() {
    if (head_ % wal_bytes + round_bytes_ > wal_bytes)
      head_ += wal_bytes - head_ % wal_bytes;
    while (head_ + round_bytes_ - wal_start() > wal_bytes) {
      start_deferred_groups(true);
      await_completions();
    }
    char* const first = buffers_.get() + head_ % wal_bytes;
    distribute_batches(first);
    submit(take_write(nullptr, false), wal_->get(), first, round_bytes_, head_ % wal_bytes);
    head_ += round_bytes_;
    credit_ = std::min(credit_ + round_bytes_, wal_usable_bytes);
  }

  // Copies the batches of a round into its buffer, and gives each to a log.
  void distribute_batches(char* buffer) {
    for (std::uint64_t number = 0; number < round_batches_; ++number) {
      char* const batch = buffer + wal_header_bytes + number * batch_bytes_;
      std::memcpy(batch, payload_.get(), batch_bytes_);
      auto& log = logs_[random_() % logs_.size()];
      log.end += batch_bytes_;
      while (log.end + block_bytes > log.allocated) {
        log.allocated += std::min(log.allocated, allocation_bytes_max);
        if (::fallocate(log.file.get(), 0, 0, static_cast<off_t>(log.allocated)) != 0)
          give_up_errno("allocating a log");
      }
      if (log.waiting.empty()) {
        log.since = head_;
        oldest_.push_back(&log);
      }
      log.waiting.push_back(batch);
    }
  }

  // Returns the position of the oldest batch that is durable only in the write-ahead log.
  [[nodiscard]] std::uint64_t wal_start() const {
    auto least = oldest_.empty() ? head_ : oldest_.front()->since;
    for (const auto* each : deferred_)
      least = std::min(least, each->since);
    return least;
  }

  void start_deferred_groups(bool wal_is_full) {
    while (!oldest_.empty() && !oldest_.front()->busy && deferred_.size() < deferred_groups_max) {
      auto& log = *oldest_.front();
      if (!wal_is_full && credit_ < step_bytes_ && head_ - log.since <= wal_urgent_bytes)
        return;
      oldest_.pop_front();
      credit_ -= std::min(credit_, step_bytes_);
      start_group(log, true);
    }
  }

  void start_group(bare_log& log, bool deferred) {
    const std::uint64_t bytes = log.partial_block.size() + log.waiting.size() * batch_bytes_;
    const auto padded = whole_blocks(bytes);
    auto& job = take_write(&log, deferred);
    if (job.buffer_bytes < padded) {
      job.buffer_bytes = 2 * padded;
      job.buffer = random_memory(job.buffer_bytes);
    }
    char* to = std::copy(log.partial_block.begin(), log.partial_block.end(), job.buffer.get());
    for (const char* batch : log.waiting)
      to = std::copy_n(batch, batch_bytes_, to);
    std::memset(to, 0, padded - bytes);
    job.since = log.since;
    submit(job, log.file.get(), job.buffer.get(), padded, log.written / block_bytes * block_bytes);
    log.partial_block.assign(to - bytes % block_bytes, to);
    log.waiting.clear();
    log.written = log.end;
    log.busy = true;
  }

  bare_write& take_write(bare_log* log, bool deferred) {
    if (unused_.empty())
      unused_.push_back(&writes_.emplace_back());
    auto& job = *unused_.back();
    unused_.pop_back();
    job.log = log;
    job.deferred = deferred;
    if (deferred)
      deferred_.push_back(&job);
    else
      ++awaited_;
    return job;
  }

  // As in the broker, a small write is its own flush, and a larger one has a linked flush.
  void submit(bare_write& job, int file, const char* data, std::uint64_t bytes,
              std::uint64_t position) {
    if (::io_uring_sq_space_left(&queue_) < 2 && ::io_uring_submit(&queue_) < 2)
      give_up("io_uring accepts no more writes");
    job.bytes_missing = bytes;
    job.completions_missing = 1;
    auto* entry = ::io_uring_get_sqe(&queue_);
    ::io_uring_prep_write(entry, file, data, static_cast<unsigned>(bytes), position);
    ::io_uring_sqe_set_data(entry, &job);
    if (bytes <= self_flushing_bytes_max) {
      entry->rw_flags = RWF_DSYNC;
      return;
    }
    entry->flags |= IOSQE_IO_LINK;
    ++job.completions_missing;
    entry = ::io_uring_get_sqe(&queue_);
    ::io_uring_prep_fsync(entry, file, IORING_FSYNC_DATASYNC);
    ::io_uring_sqe_set_data(entry, &job);
  }

  void await_completions() {
    if (const int got = ::io_uring_submit_and_wait(&queue_, 1);
        got < 0 && got != -EINTR && got != -EBUSY)
      give_up(std::string{"io_uring: "} + std::strerror(-got));
    for (io_uring_cqe* done = nullptr; ::io_uring_peek_cqe(&queue_, &done) == 0;) {
      complete(*static_cast<bare_write*>(::io_uring_cqe_get_data(done)), done->res);
      ::io_uring_cqe_seen(&queue_, done);
    }
  }

  void complete(bare_write& job, int outcome) {
    if (outcome < 0)
      give_up(std::string{"a write or flush failed: "} + std::strerror(-outcome));
    job.bytes_missing -= static_cast<std::uint64_t>(outcome);
    if (--job.completions_missing > 0)
      return;
    if (job.bytes_missing != 0)
      give_up("a write was short");
    if (job.log != nullptr)
      job.log->busy = false;
    if (job.deferred)
      std::erase(deferred_, &job);
    else
      --awaited_;
    unused_.push_back(&job);
  }

  bool direct_;
  std::uint64_t batch_bytes_;
  std::uint64_t round_batches_;
  std::uint64_t round_bytes_;
  std::uint64_t step_bytes_; // One deferred group starts for so many bytes in the write-ahead log.
  aligned_memory payload_;
  aligned_memory buffers_; // These mirror the write-ahead log, or hold one round without it.
  std::optional<descriptor> wal_;
  std::deque<bare_log> logs_;
  std::deque<bare_log*> oldest_; // These logs have waiting batches, and are ordered by `since`.
  std::deque<bare_write> writes_;
  std::vector<bare_write*> unused_;
  std::vector<bare_write*> deferred_;
  std::size_t awaited_ = 0;
  std::uint64_t head_ = 0; // Positions in the write-ahead log never repeat.
  std::uint64_t credit_ = 0;
  std::mt19937_64 random_{1};
  io_uring queue_{};
};

void allow_all_descriptors() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0)
    give_up_errno("getrlimit");
  limit.rlim_cur = limit.rlim_max;
  if (::setrlimit(RLIMIT_NOFILE, &limit) != 0)
    give_up_errno("setrlimit");
}

} // namespace

nlohmann::json measure_many_logs(const many_logs_plan& plan) {
  allow_all_descriptors();
  many_logs_loop loop(plan);
  loop.warm_up();
  const auto began = now_ns();
  const auto end = began + static_cast<std::uint64_t>(plan.seconds * 1e9);
  std::uint64_t bytes = 0;
  do
    bytes += loop.run_round() * plan.record_bytes;
  while (now_ns() < end);
  const auto seconds = static_cast<double>(now_ns() - began) / 1e9;
  loop.finish();
  return {{"bytes", bytes},
          {"seconds", seconds},
          {"mb_per_s", static_cast<double>(bytes) / seconds / 1e6}};
}

} // namespace lance::bench
