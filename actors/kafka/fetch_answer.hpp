// The response to a Fetch as it leaves: heads that are made here, and between them the record
// batches where the shards have read them, or other nodes have sent them. The runs of
// consumers with lag are read while the response leaves (actors/net/run_window).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "actors/kafka/fetch_session.hpp"
#include "actors/kafka/outgoing_records.hpp"
#include "actors/net/partition_fetches.hpp"
#include "actors/net/run_window.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::actors::kafka {

class fetch_answer {
  struct lists;

 public:
  /// The answers of a lane pass the memory of their lists on to each other.
  using spare_lists = std::vector<std::unique_ptr<lists>>;

  /// `from` was read with positions of records, with formats, and with room for the heads in
  /// front of each partition's batches. The list learns where its partitions end.
  fetch_answer(const wire::kafka::request_head& asked, fetch_session& list,
               fetched_partitions&& from, std::shared_ptr<spare_lists> spares = nullptr);
  /// Without any records.
  fetch_answer(const wire::kafka::request_head& asked, fetch_session& list)
      : fetch_answer(asked, list, fetched_partitions{}) {}
  /// Refused: the session, or else each partition.
  fetch_answer(const wire::kafka::request_head& asked, fetch_session& list,
               wire::kafka::error_code why);
  ~fetch_answer();
  fetch_answer(const fetch_answer&) = delete;
  fetch_answer& operator=(const fetch_answer&) = delete;

  /// The constructors do not write the answer of a wide session. Until this is true, the owner
  /// calls only write_some().
  [[nodiscard]] bool is_written() const noexcept { return !lists_->pieces.empty(); }
  /// Writes the next few partitions. `list` must not change between the calls.
  void write_some(fetch_session& list);

  /// The pieces leave in this order. They live as long as this answer.
  [[nodiscard]] const std::vector<byte_view>& pieces() const noexcept { return lists_->pieces; }
  [[nodiscard]] std::span<const placed_run> runs() const noexcept { return runs_; }
  /// It lies in buffers that other readers may wait for.
  [[nodiscard]] bool lends() const noexcept;
  struct taken_bytes {
    log_id log;
    std::uint64_t bytes = 0;
  };
  /// Taken bytes count against quotas. One log stands for adjacent partitions of its topic.
  [[nodiscard]] const std::vector<taken_bytes>& taken() const noexcept { return lists_->taken; }
  /// Returns the error codes that the response has, for the metrics.
  [[nodiscard]] const std::vector<wire::kafka::error_code>& errors() const noexcept {
    return errors_;
  }
  struct failed_partition {
    std::uint32_t topic = 0; ///< The number is an index of fetch_session::topics().
    std::optional<log_id> log;
  };
  [[nodiscard]] const std::optional<failed_partition>& last_failed() const noexcept {
    return last_failed_;
  }
  /// How long the client is to pause; before the answer leaves.
  void set_throttle(std::int32_t ms) noexcept {
    wire::kafka::store_be(lists_->made.data() + throttle_at_, ms);
  }

 private:
  /// What came for a partition.
  struct source {
    bool came = false;
    bool beyond_end = false; ///< The offset is out of range, but not below the log's start.
    wire::kafka::error_code error{};
    std::int64_t high_watermark = -1;
    std::int64_t last_stable = -1;
    std::int64_t log_start = -1;
    std::uint32_t batches = 0;
    term in_term{};             ///< of all of them
    std::size_t first_span = 0; ///< The entries and payloads begin here in lists::spans.
    std::size_t spans = 0;
    read_reply* planned = nullptr; ///< If set, the two numbers count the runs of this reply.
  };
  /// A stretch of the answer consists of bytes in lists::made, and of the records behind them.
  struct stretch {
    std::size_t made_to = 0; ///< all that was made up to here goes before
    byte_view records{};
    std::size_t runs = 0; ///< They take the place of `records`.
  };

  struct lists {
    void clear() noexcept;
    [[nodiscard]] std::size_t kept_bytes() const noexcept;

    std::vector<runtime::message_ref<read_reply>> replies;
    std::vector<source> sources; ///< Each partition of the list has one source.
    std::vector<byte_span> spans;
    std::vector<std::size_t> named; ///< The response names the partitions at these places.
    std::vector<std::uint64_t> topic_positions;
    outgoing_records records; ///< The object has the current partition and all converted batches.
    std::vector<std::byte> made;
    std::vector<stretch> parts;
    std::vector<byte_view> pieces;
    std::vector<taken_bytes> taken;
  };

  [[nodiscard]] static std::unique_ptr<lists> take_lists(spare_lists* spares);
  void add_shard(const fetched_partitions::shard_answer& from);
  void add_node(const fetched_partitions::node_answer& from, std::vector<std::byte>& frame);
  void add_ends(const fetched_partitions& from);
  void add_refused(const fetched_partitions& from);
  void place_sources(fetch_session& list);
  void write_unless_wide(fetch_session& list);
  void choose_partitions(fetch_session& list);
  void write_head(wire::kafka::writer& io, fetch_session& list);
  void write_partition(wire::kafka::writer& io, fetch_session::partition& to, const source& from);
  /// Returns the length of the source's runs.
  std::uint64_t take_runs(const source& from);
  void put(byte_view records);
  void cut_pieces();

  wire::kafka::request_head asked_;
  std::shared_ptr<spare_lists> spares_;
  std::unique_ptr<lists> lists_;
  wire::kafka::error_code refusal_{}; ///< The whole fetch is refused with this error.
  std::size_t written_ = 0;           ///< So many entries of lists::named are written.
  std::size_t topic_end_ = 0;         ///< The topic that is being written ends here in that list.
  std::vector<std::vector<std::byte>> frames_; ///< Other nodes have sent the frames.
  bool by_number_ = false; ///< Until place_sources(), the sources are in the order of the node.
  bool both_ends_ = false; ///< as in fetched_partitions
  bool uncommitted_ = false;
  std::vector<placed_run> runs_;
  std::size_t throttle_at_ = 0;              ///< The position lies in lists::made.
  std::optional<std::uint32_t> taken_topic_; ///< The last entry of lists::taken counts this topic.
  std::vector<wire::kafka::error_code> errors_;
  std::optional<failed_partition> last_failed_;
};

} // namespace lance::actors::kafka
