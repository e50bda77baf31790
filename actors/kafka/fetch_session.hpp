// The partitions that one connection fetches, and where. A client names all of them once; from then
// on its requests name those that it wants from another place, and those that it drops (Kafka's
// fetch sessions). The node hears the same way: only what has moved.
//
// The same holds for clients without sessions, such as librdkafka: each of their requests is
// compared with the previous one. What is kept between two requests counts against a share of the
// node's memory. Without room there, the client gets no session, and is served all the same.
//
// Plain; one thread.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "actors/kafka/epochs.hpp"
#include "actors/kafka/read_replicas.hpp"
#include "actors/messages/leader_map.hpp"
#include "actors/messages/topic_directory.hpp"
#include "runtime/format_range.hpp"
#include "runtime/memory_shares.hpp"
#include "runtime/task.hpp"
#include "runtime/types.hpp"
#include "wire/fetch_partitions.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/messages.hpp"

namespace lance::actors::kafka {

using runtime::task;

class request_context;

class fetch_session {
 public:
  struct topic {
    std::string name{}; ///< as the client knows it; empty where it names ids
    wire::kafka::uuid id{};
    friend auto operator<=>(const topic&, const topic&) = default;
  };
  struct partition {
    std::uint32_t topic = 0; ///< in topics()
    std::int32_t index = 0;
    std::int64_t offset = 0;
    std::uint32_t max_bytes = 0;
    std::int32_t leader_epoch = no_epoch; ///< as the client believes
    std::optional<log_id> log{};
    wire::kafka::error_code error{}; ///< why it has none
    bool moved = true;               ///< the node does not know yet from where it is wanted
    bool dropped = false;            ///< the request in hand no longer wants it
    std::uint64_t position = 0;  ///< ascends in the order in which the client named the partitions
    bool backlog = true;         ///< it had records at the last answer, or its end was not known
    std::uint64_t served_in = 0; ///< when it last got records or the first turn: see served()
    // What the client heard last:
    std::int64_t high_watermark = -1;
    std::int64_t last_stable = -1;
    std::int64_t log_start = -1;
    bool told = false;
    bool fenced = false;
    std::int32_t read_replica = -1; ///< The answer sends the client to this broker.
  };

  /// `share` outlives the session; null: only the size of one session is bounded.
  explicit fetch_session(runtime::memory_share* share = nullptr) noexcept : share_(share) {}
  ~fetch_session() { clear(); }
  fetch_session(const fetch_session&) = delete;
  fetch_session& operator=(const fetch_session&) = delete;

  /// Errors, for the whole request: the session is another one's, or not at this point.
  [[nodiscard]] wire::kafka::error_code take(const wire::kafka::fetch_request& request,
                                             std::int16_t version, std::int32_t fresh_session);
  /// Does the same as take(), and shares the lane. No other function may be called meanwhile.
  [[nodiscard]] task<wire::kafka::error_code>
  take_in_turns(request_context& node, const wire::kafka::fetch_request& request,
                std::int16_t version, std::int32_t fresh_session);
  /// Looks for the logs of partitions that have none; after a full request, for those of all.
  void resolve(const topic_directory& topics, std::string_view cluster,
               tables_status tables = tables_status::current);
  /// After resolve(): a partition of which the client names a former leader's epoch is not read.
  /// True: the client has not heard that yet, and should at once.
  [[nodiscard]] bool fence(const leader_map& leaders);
  /// Skips the partitions whose consumer is sent to a follower in its rack. Call it after fence().
  /// Returns true if there is such a partition, of which the client should hear at once.
  [[nodiscard]] bool redirect(const node_view& view, std::string_view rack, std::uint64_t now_ns);
  /// Does the opposite on a follower that is cut off: the consumer is sent back to the leaders.
  [[nodiscard]] bool redirect_to_leaders(const node_view& view);
  /// What to ask the node; nothing: no partition has a log. Limits are the caller's to fill in.
  [[nodiscard]] std::optional<wire::fetch_partitions_request>
  next(std::uint32_t format_level = runtime::newest_formats);
  /// The node does not remember the last request: it is to name everything.
  void forget_node() noexcept { known_ = false; }
  /// The answer has records of this partition, so others come first the next time.
  void served(partition& one) const noexcept {
    one.served_in = std::max(one.served_in, 2 * requests_);
  }
  /// True if the request in hand must not wait for records: there is no room to keep its
  /// partitions, and the node's bound on fetches does not count those that have no log.
  [[nodiscard]] bool must_not_wait() const noexcept;
  /// The answer has been made. Frees the partitions unless there was room to keep them.
  void answered();
  /// Does the same as answered(), and shares the lane. No other function may be called meanwhile.
  task<> answered_in_turns(request_context& node);
  /// Frees the partitions if other connections are short of room. The client's next incremental
  /// request gets FETCH_SESSION_ID_NOT_FOUND, after which it names all partitions.
  void evict_if_scarce();

  /// Of a partition, by its number in the last request to the node.
  [[nodiscard]] std::size_t place_of(std::size_t number) const noexcept { return asked_[number]; }
  [[nodiscard]] std::size_t asked_count() const noexcept { return asked_.size(); }
  [[nodiscard]] std::vector<partition>& partitions() noexcept { return partitions_; }
  [[nodiscard]] const std::vector<topic>& topics() const noexcept { return topics_; }
  /// Returns the mirrors as of the last resolve(), or null.
  [[nodiscard]] const mirror_view* mirrors() const noexcept { return mirrors_.get(); }
  /// Work on all partitions of a wide session takes too long for one turn of the lane.
  [[nodiscard]] bool is_wide() const noexcept { return partitions_.size() > narrow_partitions_max; }
  /// Only partitions with news are named in the answer.
  [[nodiscard]] bool incremental() const noexcept { return incremental_; }
  [[nodiscard]] std::int32_t session() const noexcept { return session_; }

  /// The next request uses the memory of this list, if that is short.
  void reuse(std::vector<wire::wanted_partition> used) noexcept;

 private:
  static constexpr std::size_t usual_moves = 40; ///< So many fit into a small allocation.

  static constexpr std::size_t narrow_partitions_max = 8192;

  /// Renumbering takes the topics from the former list, and notes the new number of each.
  struct former_topics {
    std::vector<topic> topics;
    std::vector<std::optional<std::uint32_t>> numbers;
  };

  void clear();
  void clear_places();
  // take() and take_in_turns() consist of the following steps.
  [[nodiscard]] wire::kafka::error_code begin_request(const wire::kafka::fetch_request& request,
                                                      std::int32_t fresh_session);
  void drop(const topic& named, std::span<const std::int32_t> indexes);
  void put(std::uint32_t which,
           std::span<const wire::kafka::fetch_request::fetch_topic::fetch_partition> wanted);
  /// Returns nothing if no partition was dropped. Otherwise the caller clears topic_places_,
  /// and calls renumber() for each partition.
  [[nodiscard]] std::optional<former_topics> remove_dropped();
  void renumber(std::size_t place, former_topics& former);
  /// Returns false if the request is refused, and the caller has to clear the session.
  [[nodiscard]] bool end_request();
  [[nodiscard]] std::uint32_t topic_at(topic wanted);
  /// Returns the place of a partition in partitions_, and adds the partition if it is new.
  [[nodiscard]] std::pair<std::size_t, bool> find_or_add(std::uint32_t which, std::int32_t index);
  /// Counts the memory of the partitions against the share. False: it does not fit.
  [[nodiscard]] bool reserve();
  /// The number of the partition that the node is to read first.
  [[nodiscard]] std::uint32_t choose_first();

  runtime::memory_share* const share_;
  std::uint64_t reserved_bytes_ = 0; ///< of the share
  bool kept_ = true;                 ///< there is room to keep the partitions after the answer
  std::uint64_t requests_ = 0;
  std::uint64_t positions_ = 0;
  std::int32_t session_ = 0; ///< 0: each request names everything
  std::int32_t epoch_ = 0;   ///< of the next request
  bool incremental_ = false;
  wire::isolation isolation_ = wire::isolation::uncommitted; ///< The last request had this level.
  std::uint32_t format_level_ = 0; ///< The node was last asked with the flags of this level.
  std::vector<topic> topics_;
  std::map<topic, std::uint32_t> topic_places_;
  std::vector<partition> partitions_;
  std::pmr::monotonic_buffer_resource places_memory_;
  std::pmr::map<std::pair<std::uint32_t, std::int32_t>, std::size_t> places_{&places_memory_};
  /// A partition was last found at this place, by a hash of its name. A right guess saves a search.
  std::array<std::uint16_t, 256> guessed_places_{};
  std::vector<std::size_t> asked_; ///< the partitions that the node knows, in its order
  /// The edition of the leaders by which no partition is fenced.
  std::optional<std::uint64_t> unfenced_in_;
  /// clear() keeps the redirects, because a client ends its session when all partitions have left.
  read_redirects redirects_;
  std::shared_ptr<const mirror_view> mirrors_;
  bool known_ = false; ///< the node remembers them
  std::vector<wire::wanted_partition> spare_moves_;
};

} // namespace lance::actors::kafka
