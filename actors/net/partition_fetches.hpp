// The fetches that an actor collects answers for. One of several partitions decides what is to be
// done (partition_fetch); here that is carried out, and what storage actors and other nodes say is
// brought to it. A single partition that lies here needs no decisions: its log waits, and one
// message each way is all. It knows no protocol but the one between nodes; its host makes the
// answer.
//
// Owned by a network actor, or by the forwarder for clients of other nodes; its thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include "actors/net/partition_fetch.hpp"
#include "runtime/block_cache.hpp"
#include "wire/fetch_partitions.hpp"

namespace lance::actors {

/// All that came for a fetch. The spans are valid while fetched() has it.
struct fetched_partitions {
  /// `parts[i]` is the number of the partition that the shard or node counted as i.
  struct shard_answer {
    std::span<const std::uint32_t> parts;
    runtime::message_ref<read_reply> reply;
  };
  struct node_answer {
    std::span<const std::uint32_t> parts;
    std::vector<std::byte> frame; ///< a PartitionsReply that has been decoded once
  };
  std::span<const asked_partition> asked;
  std::vector<std::uint32_t> refused; ///< those with a refusal
  std::vector<shard_answer, runtime::block_allocator<shard_answer>> shards;
  std::vector<node_answer> nodes;
  /// By number, of a fetch by record: what the shards here last said of partitions, read or not.
  std::span<const std::optional<record_range>> ends;
  bool tells_ends = false; ///< an LWP client has asked for them
  /// The client counts in records: so do the heads of the batches, here and in frames of nodes.
  bool by_record = false;
  bool with_terms = false;    ///< the heads tell them
  bool both_ends = false;     ///< A wire::log_ends, or room for one, precedes each head.
  bool from_follower = false; ///< The flag means the same as in read_request.
  wire::isolation isolation = wire::isolation::committed;
  /// Of an older request: the reply is made of this alone.
  runtime::message_ref<read_reply> older;
  std::uint64_t ticket = 0; ///< The client's request has this ticket.
};

/// What the owning actor does for its fetches.
class fetch_host {
 public:
  virtual void tell(std::size_t shard, fetch_step what) = 0;
  /// Hands a FetchPartitions with this payload to the node; answered() follows. False: too much is
  /// under way to it.
  virtual bool ask(node_id node, const reply_address& from,
                   const std::vector<std::byte>& payload) = 0;
  virtual void end_wait(const end_forwarded_fetch& what) = 0;
  /// A fetch that stays is kept for go_on(), until drop().
  virtual void fetched(const reply_address& client, fetched_partitions what) = 0;
  /// expired() is to be called then, or earlier.
  virtual void wake_fetches(std::uint64_t at_ns) = 0;

 protected:
  ~fetch_host() = default;
};

class partition_fetches {
 public:
  /// In the reply addresses of what other nodes are asked: no connection has this number.
  static constexpr std::uint32_t session = ~std::uint32_t{0};

  /// `network`: the owner, in addresses. `front_bytes`: what its protocol puts in front of the
  /// batches of each partition.
  partition_fetches(fetch_host& host, std::uint16_t network, std::uint16_t front_bytes)
      : host_(host), network_(network), front_bytes_(front_bytes) {}

  /// A new fetch, which start() begins. 0: fetches that wait have too many partitions.
  [[nodiscard]] std::uint64_t open(const reply_address& client, std::vector<asked_partition> wanted,
                                   const fetch_limits& limits, std::size_t shards);
  /// The same for an older request, whose only log lies here.
  [[nodiscard]] std::uint64_t open(const reply_address& client, const read_request& what,
                                   std::size_t shards);
  void start(std::uint64_t fetch, std::uint64_t now_ns);

  /// What it was asked for last, also after its eviction; none: there is no such fetch. Valid until
  /// the next call.
  [[nodiscard]] std::span<const asked_partition> asked(std::uint64_t fetch);
  /// `limits` for a further request of its client, which has the form of the first one.
  [[nodiscard]] fetch_limits limits_after(std::uint64_t fetch, fetch_limits limits) noexcept;
  /// It has its answer, and all its partitions may be read here.
  [[nodiscard]] bool can_go_on(std::uint64_t fetch) noexcept;
  /// A partition that is wanted from another place by the next request of its client.
  struct move {
    std::uint32_t number = 0;
    std::uint32_t max_bytes = 0;
    wire::read_position start;
  };
  void go_on(std::uint64_t fetch, const reply_address& client, std::span<const move> moved,
             const fetch_limits& limits, std::uint64_t now_ns);

  /// Its client has asked for something else: it gets what there is.
  void end_wait(std::uint64_t fetch, std::uint64_t now_ns);
  /// True if end_wait() has been called for it.
  [[nodiscard]] bool was_hurried(std::uint64_t fetch) noexcept;
  /// Its client has closed its side of the connection: no read of it waits for reply buffers.
  void give_up(std::uint64_t fetch);
  /// Its client has gone.
  void drop(std::uint64_t fetch);

  void take(const logs_changed& news, std::uint64_t now_ns);
  void take(runtime::message_ref<read_reply> reply, std::uint64_t now_ns);
  /// The frame with which another node answers.
  void answered(const reply_address& to, std::vector<std::byte> frame, std::uint64_t now_ns);
  void expired(std::uint64_t now_ns);

 private:
  struct open_fetch {
    open_fetch() = default; ///< of an older request, which names no partitions
    open_fetch(const reply_address& from, std::vector<asked_partition> wanted,
               const fetch_limits& limits, std::size_t shards);
    reply_address client;
    std::vector<asked_partition> asked;
    fetch_limits limits_asked;
    std::optional<partition_fetch> core; ///< none: it has a single partition, which lies here
    log_id log;                          ///< of that
    std::size_t shard = 0;
    bool has_read = false; ///< it, and may do so again
    bool gave_up = false;  ///< its client has hung up
    bool hurried = false;
    std::optional<read_request> older;
    fetched_partitions came;
    std::vector<std::optional<record_range>> ends; ///< as in fetched_partitions
    std::uint64_t since_ns = 0;
    std::vector<std::vector<std::byte>> frames;      ///< of nodes, by source
    std::vector<std::vector<watch_on::place>> moved; ///< by source: what its shard is to hear
  };

  /// An evicted fetch keeps this much, because an LWP client may still continue it.
  struct evicted_fetch {
    std::vector<wire::wanted_partition> partitions;
    fetch_limits limits;
  };

  /// Evicts fetches that have their answer, the oldest first, until so many partitions fit.
  void make_room(std::size_t partitions);
  [[nodiscard]] open_fetch* find(std::uint64_t fetch) noexcept;
  [[nodiscard]] static std::size_t source_of(const open_fetch& one, std::size_t shard) noexcept;
  [[nodiscard]] read_request request_for(const open_fetch& one) const;
  [[nodiscard]] std::uint16_t front_bytes_for(const fetch_limits& limits) const noexcept {
    return static_cast<std::uint16_t>(front_bytes_ + (limits.both_ends ? wire::log_ends_bytes : 0));
  }
  void read_alone(std::uint64_t fetch, open_fetch& one);
  void end_alone(std::uint64_t fetch, const open_fetch& one);
  void advance(std::uint64_t fetch, std::uint64_t now_ns);
  void carry_out(std::uint64_t fetch, open_fetch& one, const partition_fetch::step& step,
                 std::uint64_t now_ns);
  void watch(std::uint64_t fetch, open_fetch& one, std::size_t source);
  void ask(std::uint64_t fetch, open_fetch& one, std::size_t source, std::uint64_t now_ns);
  static void refuse(open_fetch& one, std::size_t source, errc why);
  void answer(std::uint64_t fetch, open_fetch& one);
  void close(std::uint64_t fetch);

  fetch_host& host_;
  const std::uint16_t network_;
  const std::uint16_t front_bytes_;
  using open_fetches = std::unordered_map<std::uint64_t, std::unique_ptr<open_fetch>>;
  open_fetches open_;
  std::unordered_map<std::uint64_t, evicted_fetch> evicted_; ///< one for each connection at most
  std::vector<asked_partition> restored_;                    ///< what asked() said of such a fetch
  /// Of older requests that were answered: the next ones allocate nothing.
  std::vector<open_fetches::node_type> spare_;
  static constexpr std::size_t spare_max = 64;
  std::uint64_t next_ = 1;
  std::size_t partitions_ = 0; ///< of all of them
};

} // namespace lance::actors
