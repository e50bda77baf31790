// Holds the clients of this node, those that have disconnected lately, and the last refusals. Any
// thread may call the table. Network lanes do so once a second for each active connection, so
// readers hold its lock only while they copy a few clients.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "actors/clients/change_authors.hpp"
#include "actors/clients/client_activity.hpp"
#include "actors/clients/rate_meter.hpp"
#include "runtime/clock.hpp"

namespace lance::actors {

struct access_book;

/// Only the table reads and changes an entry. A connection keeps its address.
struct client_entry {
  struct meters {
    rate_meter records;
    rate_meter bytes;
    std::uint64_t last_ms = 0;
  };
  struct flow {
    meters all;
    std::map<std::string, meters, std::less<>> topics;
    bool more_topics = false;
  };

  const wire::client_key* key = nullptr;
  std::uint32_t connections = 0;
  std::uint32_t pruned_s = 0;
  std::uint64_t connects = 0;
  std::uint64_t first_ms = 0;
  std::uint64_t last_ms = 0;
  rate_meter requests;
  flow writes;
  flow reads;
  wire::occurrences throttled;
  wire::client_error last_error;
  std::shared_ptr<const caller> who;                  ///< The caller of the latest login or error.
  std::list<client_entry*>::iterator disconnected_at; ///< The place is valid without connections.
};

class client_table {
 public:
  static constexpr std::size_t disconnected_max = 1'000;
  static constexpr std::size_t refusals_max = 256;
  /// Each flow may have `own_topics`, and further ones while the table has fewer than `topics_max`.
  static constexpr std::size_t own_topics = 2;
  static constexpr std::size_t topics_max = 20'000;
  static constexpr std::uint64_t disconnected_ms = 3'600'000;
  static constexpr std::uint64_t unused_topic_ms = 900'000;
  /// An error, a refusal or throttling is counted from 1 again after so long a pause.
  static constexpr std::uint64_t episode_pause_ms = 300'000;

  client_table();
  /// The clock outlives the table.
  explicit client_table(const runtime::clock& clock)
      : clock_(clock), origin_ns_(clock.wall_ns() - clock.steady_ns()) {}

  using connection_counts = std::map<std::string, std::uint64_t>;

  /// Makes the connection one of this client's. Its previous client, if it has one, is forgotten
  /// unless there is something to remember: connections name themselves in several steps.
  void connect(client_activity& connection, wire::client_key key);
  /// Adds the connection's counts to its client, and clears them.
  void update(client_activity& connection, const topic_names& names);
  void disconnect(client_activity& connection);
  /// The table sets the refusal's times.
  void refuse(wire::client_refusal refusal);
  /// Replaces the lane's connections that have sent no request, by address.
  void note_silent(std::uint16_t lane, connection_counts by_address);

  /// Calls `take` for each client in the order of their keys, without holding the lock. With
  /// `troubled_since_ms` a client needs an error or throttling since then.
  void for_each_client(const std::function<void(wire::client_info)>& take,
                       std::uint64_t troubled_since_ms = 0,
                       const access_book* for_groups = nullptr) const;
  /// The list also has the clients that have disconnected less than `within_ms` ago.
  [[nodiscard]] std::vector<wire::client_key> connected_keys(std::uint64_t within_ms = 0) const;
  /// Returns the open connections by `NAME at ADDRESS`.
  [[nodiscard]] connection_counts connection_holders() const;
  /// Tells whether a client of Kafka's protocol has used the advertised address since the start.
  [[nodiscard]] bool has_served_kafka() const noexcept { return served_kafka_; }
  [[nodiscard]] change_authors& authors() noexcept { return authors_; }
  /// Returns the oldest refusal first.
  [[nodiscard]] std::vector<wire::client_refusal> refusals() const;
  /// The table's times begin as the wall clock's, and do not follow its steps, so ages stay right.
  [[nodiscard]] std::uint64_t now_ms() const noexcept {
    return (origin_ns_ + clock_.steady_ns()) / ms_in_ns;
  }
  [[nodiscard]] std::uint64_t wall_ms() const noexcept { return clock_.wall_ns() / ms_in_ns; }

 private:
  struct moment {
    std::uint64_t wall_ms = 0;
    std::uint32_t steady_s = 0;
  };

  [[nodiscard]] moment now() const noexcept;
  void add(client_entry::flow& to, topic_tally& from, const topic_names& names, moment at);
  [[nodiscard]] bool make_room_for_topic(const client_entry::flow& in);
  void prune(client_entry::flow& flow, moment at);
  void release(client_entry& entry);
  void erase_disconnected(client_entry& entry);
  /// Calls `copy` for each entry under the lock, and `pause` without it after every few entries.
  /// `copy` returns the number of topics that it has copied.
  void scan(const std::function<std::size_t(const client_entry&)>& copy,
            const std::function<void()>& pause) const;

  const runtime::clock& clock_;
  const std::uint64_t origin_ns_;
  std::atomic<bool> served_kafka_{false};
  change_authors authors_;
  mutable std::mutex guard_;
  std::map<wire::client_key, client_entry> clients_;
  std::list<client_entry*> disconnected_; ///< The first entry has been disconnected longest.
  std::size_t topics_ = 0;
  std::list<wire::client_refusal> refusals_;
  std::map<std::uint16_t, connection_counts> silent_; ///< The key is the network lane.
};

} // namespace lance::actors
