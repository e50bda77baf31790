// Serves the readers of a shard's logs: decides whether a request can be answered now, reads for
// it, or keeps it until the log has more.
//
// A read that finds too few reply buffers waits in a queue of its own, and all other reads pass it.
// Only a client that holds no reply buffers, of any shard, may enter that queue. So every buffer
// that is lent is on its way to a client, and returns without the help of a waiting read.
//
// Part of a storage actor, on its thread.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <vector>

#include "actors/messages/event_limit.hpp"
#include "actors/messages/run_messages.hpp"
#include "actors/messages/stall_report.hpp"
#include "actors/shard/ahead_reads.hpp"
#include "actors/shard/fetcher.hpp"
#include "actors/shard/log_watches.hpp"
#include "actors/shard/read_pace.hpp"
#include "cluster/remote/chunk_event.hpp"
#include "storage/log/reader.hpp"

namespace lance::storage::remote {
struct chunk_request;
}

namespace lance::actors {

struct shard_context;
struct shard_log;

class log_readers final : private fetch_owner, private ahead_host {
 public:
  explicit log_readers(shard_context& shard);
  ~log_readers();
  log_readers(const log_readers&) = delete;
  log_readers& operator=(const log_readers&) = delete;

  // -- log_readers.cpp
  void add(read_request request);
  void end(const end_read& what);
  void read(run_request request);
  /// Reads what can be read within this turn of the lane.
  void serve_waiting();
  void send_replies();
  [[nodiscard]] bool has_replies() const noexcept { return !finished_.empty(); }
  [[nodiscard]] bool has_news() const noexcept { return watches_.has_news(); }
  /// The log has more for waiting requests; `all`: they wait no longer.
  void wake(shard_log& log, bool all);
  /// The reads that wait for background loads are served again: all, or those of one log.
  void loads_ended();
  void resume_reads(log_id log);
  /// From now on every request is answered at once.
  void stop_waiting();
  void tick(std::uint64_t now_ns);
  /// While reads wait for reply buffers, tells the network actors to close clients that take none
  /// of their replies.
  void ask_for_buffers(std::uint64_t now_ns);
  /// Adds the reads that have waited too long for reply buffers or for the disk.
  void find_stalls(std::uint64_t now_ns, stall_list& to) const;

  // -- what producers do, by which the disk's share for readers goes
  /// `since_ns`: of the oldest batch that is not durable yet; 0: there is none.
  void batches_wait(shard_log& log, std::uint64_t since_ns);
  /// `ended`: a write of the log, after which the next one may have begun already.
  void writes_changed(shard_log& log, bool ended);
  /// Does the same for any writer: a write of it was under way `before`, and one is `now`.
  void commits_changed(bool before, bool now, bool ended);
  void committed(std::uint64_t now_ns, std::uint64_t bytes, std::uint64_t took_ns);

  /// Also for replicas, which read for others.
  [[nodiscard]] storage::reader& disk() noexcept { return *reader_; }
  /// Reads of the disk that never end, as the lane that carried them is gone, stay as they are.
  /// `others`: replicas have some.
  void abandon_reads(bool others);

  // -- partition_reads.cpp: fetches of many partitions
  void watch(const watch_logs& what);
  void watch(const watch_on& what);
  void read(read_logs& wanted);
  void end(const end_watch& what);
  void send_news();

  // -- remote_reads.cpp: reads of a remote part
  void chunks_changed(std::span<const cluster::remote::chunk_event> events);

 private:
  // -- fetch_owner, ahead_host
  void fetched(fetcher& by) override;
  void ahead_begins(storage::log& log) override;
  void ahead_ended(storage::log& log) override;

  /// A read that waits for reply buffers, or for a background load.
  struct starved_read {
    read_request request;
    std::uint64_t since_ns = 0;
  };

  /// True if another read can begin in this turn of the lane.
  [[nodiscard]] bool may_serve();
  /// Answers the request, begins its read or parks it at its log. False: it has to wait for reply
  /// buffers. `is_next`: no read that waits for buffers comes before it.
  [[nodiscard]] bool serve(read_request& request, bool is_next);
  /// Returns true if the request has been parked at its log or answered, because this replica
  /// cannot serve it now.
  [[nodiscard]] bool holds_back(shard_log& log, read_request& request, log_watches::watch* fetch);
  /// Gives a fetch or a lookup to an idle fetcher. Returns the same as serve().
  [[nodiscard]] bool begin_read(shard_log& log, read_request& request, log_watches::watch* fetch,
                                bool is_next);
  [[nodiscard]] bool lacks_buffers(const read_request& request, log_watches::watch* fetch);
  /// Keeps a request whose lookup has failed with errc::loading. Returns true, as serve() does.
  bool wait_for_load(shard_log& log, read_request request);
  void give_up(const reply_address& from);
  [[nodiscard]] bool waits_for_turn(read_request& request, const visible_part& seen,
                                    log_watches::watch* fetch);
  [[nodiscard]] bool delete_records(shard_log& log, read_request request);
  [[nodiscard]] std::uint32_t buffers_for(const read_request& request,
                                          const read_reply& reply) const noexcept;
  /// Returns true, as serve() does for a request that is answered.
  bool refuse(const read_request& request, errc why);
  void read_ended(shard_log& log);
  void show_disk_work();

  void watch(log_watches::entry& one);
  void tell_watchers(shard_log& log, bool all);
  void read_on(log_watches::watch& fetch);
  void send_parts(log_watches::watch& fetch);
  [[nodiscard]] bool waits_in_vain(const log_watches::watch& fetch);
  [[nodiscard]] bool lies_beyond_end(const read_request& request, errc refusal);
  bool part_is(const read_request& request, read_part::outcome became, errc refusal = {});
  void part_fetched(fetcher& by);

  /// Parks or answers a request that lacks this chunk. Returns true, as serve() does.
  bool wait_for_chunk(shard_log& log, read_request request, storage::remote::chunk_request wanted);
  [[nodiscard]] bool waits_for_begin(shard_log& log, const read_request& request);
  void park(shard_log& log, const read_request& request, std::uint64_t until_ns);
  /// The parked requests of the log are served again.
  void unpark(log_id log);
  /// `is_missing` is what the lookup of a fetch by record has found.
  void watch_chunk(shard_log& log, log_watches::entry& one, bool is_missing);
  [[nodiscard]] bool watch_again(log_id id, bool tells_failures);
  void keep_unread_chunks(log_watches::watch& fetch);
  void load_ahead(const fetcher& by, byte_offset begin, byte_offset end);
  void repeat_requests(std::uint64_t now_ns);
  void request_chunk(const storage::remote::chunk_request& wanted);
  [[nodiscard]] std::optional<errc> refusal_for(const storage::remote::chunk_request& wanted) const;

  shard_context& shard_;
  std::unique_ptr<storage::reader> reader_;
  std::unique_ptr<storage::run_pool> runs_; // null without buffers for runs
  event_limit failed_runs_;
  std::uint64_t reads_shown_ = 0; // of the reader's counts, in the metrics already
  std::uint64_t reads_done_shown_ = 0;
  read_pace pace_;
  storage::ring<read_request> reads_;        // wait for a fetcher, in order
  std::deque<starved_read> starved_;         // wait for reply buffers: internal logs, then in order
  std::vector<starved_read> awaiting_loads_; // in order
  std::uint64_t next_ask_ns_ = 0;            // when the network actors hear again that reads wait
  std::uint32_t turn_reads_ = 0;             // requests that this turn of the lane has looked at
  std::optional<storage::moment> turn_now_;  // The reads of one turn share this time.
  std::vector<std::unique_ptr<fetcher>> fetchers_;
  std::vector<fetcher*> idle_fetchers_;
  std::unique_ptr<ahead_reads> ahead_;
  std::vector<runtime::message_ref<read_reply>> finished_; // wait to be sent
  log_watches watches_;
  // The key is a log for whose chunks readers wait, and the list has its parked requests.
  std::map<log_id, std::vector<read_request>> loading_;
  std::set<log_id> awaiting_indexes_; // Fetches watch these logs again after the next loads.
  cluster::remote::chunk_failures failed_chunks_;
  std::uint64_t next_requests_ns_ = 0;
  std::uint64_t next_unpark_ns_ = 0;
  bool nobody_waits_ = false; // requests are answered at once
};

} // namespace lance::actors
