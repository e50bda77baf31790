// One fetch of many partitions, from its request to its answer: whom to ask, when there is enough,
// and what is read in which order. Decides only; partition_fetches carries out the steps.
//
// Each partition has a source: a shard of this node, or another node. A shard says what can be read
// of its partitions, again when there is more, and is read when the time has come: one after the
// other, so that the limits hold for all together. Another node gets its partitions as a fetch of
// its own, and answers with what it has read.
//
// A client that asks for the same partitions again resumes its fetch: the cost grows with the
// sources and with the partitions that have changed.
//
// Plain; time is an argument.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/messages/fetch_messages.hpp"
#include "actors/messages/leader_map.hpp"
#include "actors/messages/read_deadline.hpp"

namespace lance::actors {

/// What a client wants of one partition, as far as it may have it.
struct asked_partition {
  log_id log;
  wire::read_position start;
  std::uint32_t max_bytes = 0;
  std::string refusal{}; ///< `CODE: sentence`; empty: it is read
  whereabouts way{};     ///< place::node: another one leads it
};

struct fetch_limits {
  std::uint32_t max_bytes = 0; ///< 0: where the partitions begin and end
  std::uint32_t min_bytes = 0;
  std::uint64_t until_ns = 0; ///< it is answered then, whatever there is
  std::uint32_t first = 0;    ///< the partition with this number is looked at first
  bool stays = false;         ///< the next request of the client may go on with it
  bool formats = false;       ///< as in wire::fetch_partitions_request, as are the next
  bool by_record = false;
  bool ends = false;
  bool both_ends = false;
  bool gaps = false;
  wire::isolation isolation = wire::isolation::committed;
  /// The client's protocol remembers the partitions itself, so an eviction need not keep them.
  bool remembered = false;
  bool only_waits = false; ///< The flag means the same as in wire::fetch_partitions_request.
  bool streams = false;    ///< The shards here may plan runs instead of reading batches.
  std::uint32_t extra_bytes =
      0;                      ///< Runs may exceed `max_bytes` by so much, as they take no memory.
  std::uint64_t reader = 0;   ///< The tag means the same as in data_fetch.
  bool from_follower = false; ///< The flag means the same as in read_request.

  /// Returns whether a leader needs a round of heartbeats before it tells where a partition ends.
  [[nodiscard]] bool confirms_end() const noexcept { return !ends && !only_waits; }
};

class partition_fetch {
 public:
  /// A node that does not answer may stand still. So long the others' partitions wait for it when
  /// there is something of theirs, and when there is not.
  static constexpr std::uint64_t node_patience_ns = 250 * ms_in_ns;
  static constexpr std::uint64_t idle_node_patience_ns = 1 * s_in_ns;

  struct source {
    std::optional<node_id> node; ///< none: a shard here
    std::size_t shard = 0;
    std::vector<std::uint32_t> parts{}; ///< numbers of its partitions, in the order of the request
  };
  enum class deed : std::uint8_t {
    watch,    ///< a shard: heard() follows
    ask,      ///< a node: answered() follows, or not
    end_wait, ///< of a node: it is to answer now
    read,     ///< a shard, as wanted_of() says: read() follows
    forget,   ///< a shard, which is not read
    answer,   ///< the last one
  };
  struct step {
    deed what{};
    std::size_t from = 0; ///< which source
    friend bool operator==(const step&, const step&) = default;
  };
  /// Where a shard counts a partition.
  struct slot {
    std::size_t from = 0; ///< which source
    std::uint32_t at = 0; ///< in its list
  };

  partition_fetch(std::span<const asked_partition> wanted, const fetch_limits& limits,
                  std::size_t shards);

  /// What is to be done next. Nothing: some input, or wake_ns(), has to come first.
  [[nodiscard]] std::optional<step> next(std::uint64_t now_ns);
  /// When time alone changes something; never: all bits set.
  [[nodiscard]] std::uint64_t wake_ns() const noexcept;

  /// News of a shard's partitions; `at` counts those of the source.
  void heard(std::size_t from, std::span<const logs_changed::log> news);
  /// What came with the answer of a node. `there`: bytes that can be read of its partitions,
  /// including those that it sent, each up to counted(); `refused`: an error of one of them came,
  /// too.
  struct node_answer {
    std::uint64_t bytes = 0;
    std::uint64_t there = 0;
    bool refused = false;
  };
  void answered(std::size_t from, const node_answer& what);
  /// More than may be read of a partition does not help to reach min_bytes.
  [[nodiscard]] std::uint64_t counted(std::uint32_t number, std::uint64_t bytes) const noexcept;
  void read(std::uint64_t bytes);
  /// The client waits no longer: it gets what there is.
  void end_wait() noexcept { hurried_ = true; }

  [[nodiscard]] bool is_over() const noexcept { return stage_ == stage::over; }
  /// It has its answer, and may go on: all partitions lie here, and none has an error.
  [[nodiscard]] bool can_go_on() const noexcept {
    return stage_ == stage::over && !asks_nodes_ && wrong_ == 0 && !any_refused_;
  }
  /// The next request of its client wants this partition from another place. Before go_on().
  slot moved(std::uint32_t number, std::uint32_t max_bytes);
  void go_on(const fetch_limits& limits);

  [[nodiscard]] const std::vector<source>& sources() const noexcept { return sources_; }
  /// What another node is asked for: its share of max_bytes, so that all of them keep within it,
  /// and its part of min_bytes, so that one of them answers when all together have enough.
  struct node_limits {
    std::uint32_t max_bytes = 0;
    std::uint32_t min_bytes = 0;
    friend bool operator==(const node_limits&, const node_limits&) = default;
  };
  [[nodiscard]] node_limits limits_of(std::size_t node) const noexcept;
  /// What to read of a shard now: limits, and which logs.
  void wanted_of(std::size_t from, read_logs& to) const;
  /// The answer has what this node brought.
  [[nodiscard]] bool has_taken(std::size_t from) const noexcept { return states_[from].taken; }

 private:
  enum class stage : std::uint8_t { asking, waiting, collecting, reading, ending, over };
  struct part {
    std::uint32_t max_bytes = 0;
    slot lies{};
    std::uint64_t bytes = 0; ///< there to be read
    bool wrong = false;
    bool listed = false; ///< in state::news
    bool loading = false;
    [[nodiscard]] bool has_news() const noexcept { return bytes > 0 || wrong; }
  };
  struct state {
    bool heard = false;
    bool taken = false;
    std::vector<std::uint32_t> news{}; ///< numbers of the partitions that have, or had, something
    // Of a node:
    std::uint64_t bytes = 0;  ///< that it answered with
    std::uint64_t there = 0;  ///< that it has, as far as they count
    std::uint64_t most = 0;   ///< that its partitions' limits allow
    std::uint64_t wanted = 0; ///< it answers when it has so many
    bool hurried = false;     ///< or at once
    bool again = false;       ///< it is to be asked for more
  };

  std::size_t source_of(const asked_partition& one, std::size_t shards);
  [[nodiscard]] bool enough() const noexcept;
  [[nodiscard]] std::uint64_t until_ns() const noexcept;
  [[nodiscard]] bool all_heard(bool nodes) const noexcept;
  [[nodiscard]] std::uint64_t counted(const part& one) const noexcept;
  void count();
  [[nodiscard]] std::uint64_t part_of(std::uint64_t bytes) const noexcept;
  [[nodiscard]] std::uint32_t sharers() const noexcept;
  [[nodiscard]] std::uint32_t share() const noexcept;
  std::optional<step> count_nodes();
  void want_more();
  [[nodiscard]] std::uint32_t rank_of(std::uint32_t number) const noexcept;
  template <class Each>
  void visit_to_be_read(std::size_t from, Each each) const;
  void plan();

  fetch_limits limits_;
  std::vector<part> parts_; ///< by number
  std::vector<source> sources_;
  std::vector<state> states_;      ///< of the sources
  std::vector<std::size_t> order_; ///< sources still to be read, the last one first
  stage stage_ = stage::asking;
  std::size_t done_ = 0; ///< sources that had the step of this stage
  std::uint64_t needed_ = 1;
  std::uint64_t here_ = 0;        ///< bytes that shards have, as far as they count
  std::uint64_t elsewhere_ = 0;   ///< the same of other nodes
  std::uint64_t here_wanted_ = 0; ///< with so many of them, nodes are to say what they have
  std::uint64_t taken_ = 0;       ///< bytes of the answer
  std::uint64_t give_up_ns_ = 0;
  std::uint64_t began_ns_ = 0;
  std::size_t loading_ = 0; ///< So many partitions wait for records from the bucket.
  read_deadline deadline_;
  std::size_t wrong_ = 0;    ///< partitions whose error is known
  bool any_refused_ = false; ///< a partition has no source, perhaps only while it is over quota
  bool asks_nodes_ = false;
  bool hurried_ = false;
  bool reading_ = false;
  bool all_ = false; ///< of each partition it is said how it is
};

} // namespace lance::actors
