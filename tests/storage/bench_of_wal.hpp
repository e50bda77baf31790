// Several logs with one write-ahead log (WAL) on a simulated disk. The test plays the two actors of
// a shard. The bench ticks only logs that ask for it, so a lost wake-up shows.
#pragma once

#include <catch2/catch.hpp>

#include <array>
#include <memory>
#include <string>
#include <vector>

#include "storage/format/layout.hpp"
#include "storage/recovery/replay_wal.hpp"
#include "storage/wal/write_ahead_log.hpp"
#include "tests/storage/bench_of_log.hpp"
#include "tests/storage/faulty_disk.hpp"
#include "tests/storage/sim_disk.hpp"

namespace lance::storage::testing {

inline const std::string bench_wal_path = "data/wal/0.wal";

struct wal_setup {
  options chosen;
  durability level = durability::fsync;
  std::size_t logs = 3;
  std::uint64_t ring_bytes = 1 * MiB; ///< The ring is a multiple of 16 KiB.
  bool has_wal = true;
  std::uint64_t seed = 1;

  wal_setup() {
    chosen.segment_bytes = 32 * MiB;
    chosen.preallocate_bytes = 0;
    chosen.wal_company_ns = 0;
  }
};

class wal_bench final {
 public:
  /// The logs are open and empty.
  explicit wal_bench(const wal_setup& how = {})
      : door(how.seed), faulty(door), how_(how), append_pool_(pool_of(64, 64 * KiB)),
        read_pool_(pool_of(how.chosen.read_depth, 64 * KiB)),
        wal_pool_(pool_of(how.ring_bytes / (16 * KiB) + wal_buffers::spare_buffers, 16 * KiB)),
        arena_(*append_pool_), reader_(*read_pool_, how.chosen), logs_(how.logs) {
    environment_.door = &faulty;
    environment_.cache = &cache_;
    environment_.clock = &clock;
    environment_.formats = &formats;
    environment_.quarantine = "data/quarantine";
    environment_.chosen = how.chosen;
    REQUIRE(door.make_directories("data/segments"));
    start();
  }

  // -- the process -------------------------------------------------------------------------------
  /// Makes the WAL and opens all logs, as a node does behind its replay.
  void start() {
    if (how_.has_wal)
      wal_ = std::make_unique<write_ahead_log>(environment_, wal_options{"data", 0, ++salt_, true},
                                               *wal_pool_);
    environment_.wal = wal_.get();
    for (std::size_t n = 0; n < logs_.size(); ++n)
      REQUIRE(open(n));
  }
  /// Ends the process at once. With `power_lost` the machine ends, too.
  void crash(bool power_lost = true) {
    for (std::size_t n = 0; n < logs_.size(); ++n)
      destroy(n);
    wal_.reset();
    environment_.wal = nullptr;
    if (power_lost)
      door.crash();
    else
      door.kill();
  }
  result<replay_report> replay(const replay_options& chosen = {}) {
    return replay_wals(faulty, "data", chosen, explanation);
  }
  replay_report restart(bool power_lost = true) {
    crash(power_lost);
    const auto report = replay();
    INFO(explanation);
    REQUIRE(report);
    start();
    return *report;
  }
  /// Closes all logs, and then the WAL.
  void close() {
    for (auto& each : logs_)
      each.stored->close();
    pass(200 * ms_in_ns);
    for (auto& each : logs_)
      REQUIRE(each.stored->closed());
    if (wal_ == nullptr)
      return;
    wal_->close();
    settle();
    REQUIRE(wal_->closed());
  }

  // -- single logs -------------------------------------------------------------------------------
  result<> open(std::size_t n, bool lift_fence = false) {
    log_policy policy;
    policy.log = id_of(n);
    policy.directory = directory_of(n);
    policy.level = how_.level;
    policy.lift_fence = lift_fence;
    auto opened = storage::log::open(environment_, policy);
    if (!opened)
      return tl::unexpected(opened.error());
    auto& each = logs_[n];
    each.stored = std::move(*opened);
    each.appends = std::make_unique<appender>(each.stored->start(), how_.chosen, *append_pool_,
                                              stamp_identity{node_id{1}, 0}, &arena_);
    return {};
  }
  void destroy(std::size_t n) {
    logs_[n].appends.reset();
    logs_[n].stored.reset();
  }
  /// Lets the log leave the WAL, and destroys it.
  void let_go(std::size_t n) {
    (void)at(n).leave_wal();
    settle();
    (void)at(n).leave_wal();
    settle();
    REQUIRE(at(n).leave_wal());
    REQUIRE(at(n).idle());
    destroy(n);
  }
  /// Appends a batch, and hands it to the log. The WAL is not pumped.
  void append(std::size_t n, std::size_t bytes = 1000) {
    const auto payload = payload_for(n, logs_[n].appends->next_number().value, bytes);
    submit(n, payload, false);
  }
  void append_control(std::size_t n) { submit(n, as_bytes("term"), true); }
  /// Appends a batch, and completes all that follows without time.
  void commit(std::size_t n, std::size_t bytes = 1000) {
    append(n, bytes);
    settle();
  }
  void end_segment(std::size_t n) {
    const auto ended = logs_[n].appends->end_segment();
    REQUIRE(ended);
    at(n).end_segment(*ended);
    settle();
  }
  /// Writes to the log's segments fail with this errno, or work again with 0.
  void fail_segments(std::size_t n, int system) {
    faulty.write_error = [prefix = directory_of(n) + '/', system](const std::string& path) {
      const bool is_segment = path.ends_with(".lnc") || path.ends_with(".spare");
      return is_segment && path.starts_with(prefix) ? system : 0;
    };
  }

  // -- the disk and the time ---------------------------------------------------------------------
  /// Gives each log two batches, which it writes directly. Afterwards the WAL has its file, and
  /// takes the third batches.
  void prime() {
    for (int round = 0; round < 2; ++round) {
      for (std::size_t n = 0; n < logs_.size(); ++n)
        append(n);
      pass(1200 * ms_in_ns);
    }
    for (std::size_t n = 0; n < logs_.size(); ++n)
      REQUIRE(durable(n) == 2);
  }
  /// Ends a turn of the storage actor.
  void pump() {
    for (int rounds = 0; wal_ != nullptr && wal_->has_work(); ++rounds) {
      if (rounds == 1000)
        FAIL("the WAL has work without an end");
      wal_->pump(clock.steady_ns());
    }
    for (auto& each : logs_)
      if (each.stored != nullptr)
        each.appends->set_grant(each.stored->take_progress().grant);
  }
  void settle() {
    pump();
    while (door.step())
      pump();
  }
  void pass(std::uint64_t time_ns) {
    settle();
    for (const auto end_ns = clock.steady_ns() + time_ns; clock.steady_ns() < end_ns;) {
      clock.advance_ns(how_.chosen.tick_ns);
      const auto now_ns = clock.steady_ns();
      for (auto& each : logs_)
        if (each.stored != nullptr && each.stored->needs_ticks())
          each.stored->tick(now_ns);
        else if (each.stored != nullptr && each.stored->due_ns() <= now_ns)
          each.stored->pump(now_ns);
      if (wal_ != nullptr)
        wal_->tick(now_ns);
      settle();
    }
  }

  // -- looking -----------------------------------------------------------------------------------
  storage::log& at(std::size_t n) { return *logs_[n].stored; }
  log_environment& environment() { return environment_; }
  write_ahead_log& wal() { return *wal_; }
  /// Returns how many batches the log has acknowledged.
  std::uint64_t durable(std::size_t n) { return at(n).durable_next().value - 1; }
  std::uint32_t wal_buffers_lent() const { return wal_pool_->lent(); }
  std::uint64_t bytes_read() const { return reader_.disk_bytes(); }
  static log_id id_of(std::size_t n) { return log_id{static_cast<std::uint32_t>(n + 10)}; }
  static std::string directory_of(std::size_t n) { return "data/segments/t/" + std::to_string(n); }
  std::string segment_path(std::size_t n) {
    const auto& facts = at(n).segment_at(at(n).segment_count() - 1);
    return layout::join(directory_of(n), layout::active_name(facts.id));
  }
  /// Returns true if the file of the active segment has the header of the log's newest batch.
  bool is_in_segment(std::size_t n) {
    const auto newest = at(n).find_number(batch_number{durable(n)});
    REQUIRE(newest);
    std::array<std::byte, batch_header_bytes> bytes{};
    (void)door.inode(segment_path(n)).read(newest->entry.position, bytes);
    return decode(byte_view{bytes}).has_value();
  }
  /// Each batch of the log from `first` on reads with the payload that append() gave it.
  void verify(std::size_t n, std::uint64_t first = 1) {
    for (auto number = first; number <= durable(n); ++number) {
      INFO("log " << n << ", batch " << number);
      const auto found = at(n).find_number(batch_number{number});
      REQUIRE(found);
      std::vector<std::byte> got(found->entry.payload_length);
      sync_read operation;
      operation.start = found->entry.offset;
      operation.into = got;
      reader_.start(operation, at(n));
      while (!operation.done)
        REQUIRE(door.step());
      REQUIRE(operation.outcome);
      REQUIRE(got == payload_for(n, number, got.size()));
    }
  }
  /// The log is open, and has exactly so many batches, all intact.
  void expect_open(std::size_t n, std::uint64_t count) {
    INFO("log " << n);
    CHECK(at(n).state() == log_state::open);
    CHECK(durable(n) == count);
    verify(n);
  }

  sim_disk door;
  faulty_disk faulty;
  runtime::manual_clock clock;
  runtime::formats_in_use formats;
  std::string explanation; ///< The last replay failed for this reason.

 private:
  struct one_log {
    std::unique_ptr<storage::log> stored;
    std::unique_ptr<appender> appends;
  };

  static std::unique_ptr<runtime::buffer_pool> pool_of(std::uint64_t count, std::size_t bytes) {
    return *runtime::buffer_pool::make({static_cast<std::uint32_t>(count), bytes, -1, false});
  }
  static std::vector<std::byte> payload_for(std::size_t n, std::uint64_t number,
                                            std::size_t bytes) {
    return payload_of(n * 1'000'000 + number, bytes);
  }
  void submit(std::size_t n, byte_view payload, bool is_control) {
    append_request request;
    request.payload = std::span{&payload, 1};
    request.payload_crc = wire::checksum(request.payload_sum, payload);
    if (is_control)
      request.flags = batch_flag::control;
    else
      request.record_count = 1;
    request.wall_ns = request.elapsed_ns = clock.wall_ns();
    REQUIRE(logs_[n].appends->append(request));
    while (logs_[n].appends->collect(run_))
      at(n).submit(run_);
    at(n).pump(clock.steady_ns());
  }

  wal_setup how_;
  std::uint64_t salt_ = 0x5a17;
  std::unique_ptr<runtime::buffer_pool> append_pool_;
  std::unique_ptr<runtime::buffer_pool> read_pool_;
  std::unique_ptr<runtime::buffer_pool> wal_pool_;
  tail_cache cache_{0}; // Only the WAL keeps written batches in memory.
  append_arena arena_;
  reader reader_;
  log_environment environment_;
  std::unique_ptr<write_ahead_log> wal_;
  std::vector<one_log> logs_;
  sealed_run run_;
};

} // namespace lance::storage::testing
