// One process of the simulated node: opens the logs, takes frames from connections, appends,
// answers in the order of the requests, serves its readers, and dies with all it had in memory.
//
// What network, ingestion and storage actors are in the server, on one simulated thread.
#pragma once

#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "storage/log/log.hpp"
#include "storage/log/reader.hpp"
#include "storage/node/log_extents.hpp"
#include "storage/segments/spare_shelf.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/sim_connection.hpp"
#include "tests/sim/sim_disk.hpp"
#include "tests/sim/sim_helper.hpp"
#include "tests/sim/sim_log.hpp"
#include "tests/sim/sim_reader.hpp"
#include "tests/sim/sim_wal.hpp"
#include "wire/batch_commands.hpp"
#include "wire/frame.hpp"

namespace lance::sim {

/// What a process is given; all of it outlives the process.
struct node_world {
  event_loop& loop;
  sim_disk& disk;
  trace& told;
  fault_counts& counted;
  deliveries& sent;
  random_stream& random; ///< of the process and its readers
  runtime::buffer_pool& append_pool;
  runtime::buffer_pool& read_pool;
  storage::options chosen;
  std::uint64_t recycle_bytes; ///< what dropped segments may keep of the disk
  std::uint64_t cached_bytes;  ///< memory for what is read again
  std::vector<std::unique_ptr<log_world>>& logs;
  std::uint64_t incarnation; ///< of the processes, ascending
  /// The process has a write-ahead log for each of these pools, and deals its logs out to them.
  std::span<const std::unique_ptr<runtime::buffer_pool>> wal_pools;
  bool shares_buffers;           ///< All logs append into one arena.
  std::uint64_t reader_slowness; ///< The pauses of readers are multiplied by this number.
};

class sim_node final : public storage::log_owner {
 public:
  /// Nothing is open yet.
  explicit sim_node(const node_world& around);
  ~sim_node();

  /// Opens all logs, after the caller's replay. False when the device failed meanwhile (or the
  /// machine died): then this process is of no use.
  bool open();
  /// Begins to serve and to do its periodic duties.
  void run();
  void accept(const std::shared_ptr<sim_connection>& line);
  /// The world calls this after each event of the loop.
  void end_turn();

  // -- an orderly stop, step by step -------------------------------------------------------------
  /// No batch is appended, no read begins and no segment is dropped from now on.
  void stop_work();
  /// Returns true if each appended batch has its answer, and no batch is deferred.
  [[nodiscard]] bool is_drained() const;
  void close_logs();
  [[nodiscard]] bool logs_are_closed() const;
  void close_wals();
  [[nodiscard]] bool wals_are_closed() const;

  /// All readers have seen the end of their logs.
  [[nodiscard]] bool all_read() const;
  [[nodiscard]] bool any_fenced() const;
  [[nodiscard]] std::vector<std::unique_ptr<sim_log>>& logs() noexcept { return logs_; }

 private:
  struct ticket {
    bool answered = false;
    std::vector<std::byte> reply;
  };
  struct session {
    explicit session(std::shared_ptr<sim_connection> to) : line(std::move(to)) {}
    std::shared_ptr<sim_connection> line;
    wire::frame_cutter cutter{64 * KiB};
    std::vector<std::byte> received;
    wire::producer_identity producer;
    std::deque<ticket> tickets; // in the order of the requests
    std::uint64_t first_ticket = 0;
  };
  struct incoming {
    std::weak_ptr<session> from;
    std::uint64_t ticket = 0;
    storage::producer_stamp producer;
    wire::frame_header header;
    std::vector<std::byte> payload;
  };

  void log_changed(storage::log&) override { settle_soon(); }
  void hear(const std::shared_ptr<session>& from, byte_view bytes);
  void take(const std::shared_ptr<session>& from, const wire::frame_cut& cut);
  void append_waiting();
  [[nodiscard]] bool append(const incoming& what);
  void refuse(const incoming& what, errc why);
  void answer(const std::weak_ptr<session>& to, std::uint64_t number,
              const wire::frame_header& with, byte_view payload = {});
  void settle_soon();
  void settle();
  void tick();
  void look_at_retention();
  void note_extents();

  node_world around_;
  mortal_timers timers_;
  sim_helper helper_;
  storage::image_cache images_;
  storage::tail_cache cache_;
  storage::recycle_budget recycled_;
  storage::log_environment environment_;
  std::unique_ptr<storage::log_extents> extents_;
  storage::append_arena arena_;
  std::vector<std::unique_ptr<sim_wal>> wals_;
  std::vector<std::unique_ptr<sim_log>> logs_;
  storage::reader reader_;
  std::vector<std::unique_ptr<sim_reader>> readers_;
  std::vector<std::shared_ptr<session>> sessions_;
  std::deque<incoming> waiting_;
  bool settling_ = false;
  bool stopped_ = false;
  bool closing_ = false;
};

} // namespace lance::sim
