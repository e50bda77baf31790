// Which fetches of many partitions wait for which logs of a shard. Each log has a list of those
// that watch it, so that a change costs as much as the log has watchers, and the end of a fetch as
// much as it has logs: nothing is done for a fetch that waits. A watch may outlast its fetch: the
// next one of the same reader then costs as much as it has logs that are read from another place.
//
// Plain; one thread. Bounded by those who ask: a collector has fetched_partitions_max logs watched
// at most.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "actors/messages/fetch_messages.hpp"
#include "actors/messages/read_deadline.hpp"

namespace lance::actors {

/// A log has this much for its watchers.
struct log_extent {
  byte_offset start;
  byte_offset end;
  byte_offset stable = end; ///< Committed readers get only the bytes below this offset.
  record_range records{};
};

class log_watches {
 public:
  struct watch;

  /// One log of one fetch. Stays where it is while the fetch is watched for.
  struct entry {
    log_id log;
    byte_offset start;
    std::optional<record_number> record{};      ///< as in data_fetch
    std::optional<batch_number> acknowledged{}; ///< as in read_request, of the fetch ...
    std::uint64_t looked_in = 0;                ///< ... with this number
    std::uint64_t bytes = 0;                    ///< that can be read
    std::optional<record_range> records{};      ///< of a reader by record
    bool wrong = false;
    bool loading = false;      ///< The piece at this place is missing, so no bytes can be read.
    bool chunk_failed = false; ///< The load of that piece has failed.
    bool untold = false;       ///< the collector does not know this yet
    watch* of = nullptr;
    entry* next = nullptr;
    entry** before = nullptr; ///< what points here; null: in no list
  };
  /// Those who watch a log; lies with it, and is left() before the log goes.
  struct list {
    entry* first = nullptr;
  };

  /// What is being read for a fetch.
  struct reading {
    read_logs wanted;
    std::size_t next = 0;    ///< of the wanted logs
    std::uint64_t bytes = 0; ///< read so far
    std::uint64_t began_ns = 0;
    read_deadline deadline;
    runtime::message_ref<read_reply> reply; ///< a fetcher has it meanwhile
    bool had_turn = false; ///< read_pace has given it one: its other logs wait for none
  };
  struct watch {
    fetch_address to;
    std::uint64_t since_ns = 0;
    std::uint64_t fetches = 1; ///< the watch has served, with this one
    bool waits = true;
    bool stays = false;
    wire::isolation isolation = wire::isolation::committed;
    bool confirms_end = true;
    bool from_follower = false;
    std::uint64_t reader = 0;
    bool rests = false;                ///< its news are kept until go_on()
    std::uint64_t keeps_chunks_ns = 0; ///< The cache next hears then which pieces the fetch needs.
    std::vector<entry> logs;
    std::vector<std::uint32_t> news; ///< entries that are untold
    bool listed = false;             ///< among those with news
    reading now;
  };

  /// Its reader wants the log from here on.
  static void move(entry& one, const wire::read_position& start) noexcept;
  /// The entries are in no list yet. News of it are due, even if there are none.
  watch& begin(const watch_logs& what);
  /// Null: it has ended.
  [[nodiscard]] watch* find(const fetch_address& which) noexcept;
  void end(const fetch_address& which);
  /// The collector gets no further changes of it until go_on().
  void rest(watch& which);
  /// The same logs for a further fetch. News of it are due, even if there are none.
  void go_on(watch& which, std::uint64_t since_ns);

  /// How far its readers see a log, now and from now on; also where it was watched already.
  void add(entry& one, list& to, const log_extent& extent);
  void changed(const list& of, const log_extent& extent);
  /// The log cannot be waited for: its reader has to look why.
  void look(entry& one);
  /// The same for all who watch it, and the list is empty then.
  void leave(list& of);

  /// The next fetch with news; nothing: there is none. `to` says whose it is.
  [[nodiscard]] std::optional<logs_changed> take_news(fetch_address& to);
  [[nodiscard]] bool has_news() const noexcept { return !listed_.empty(); }

 private:
  [[nodiscard]] static std::uint64_t key_of(const fetch_address& which) noexcept {
    return std::uint64_t{which.network} << 48U ^ which.fetch;
  }
  void tell(entry& one);
  /// True if the collector has to hear of these records.
  static bool note(entry& one, record_range records) noexcept;
  static void leave(entry& one) noexcept;

  std::unordered_map<std::uint64_t, std::unique_ptr<watch>> watches_;
  std::vector<std::unique_ptr<watch>> spare_; ///< their memory is used again
  std::vector<fetch_address> listed_;         ///< with news
};

} // namespace lance::actors
