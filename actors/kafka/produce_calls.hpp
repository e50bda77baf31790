// Produce requests of one connection whose answers are not complete: which partition was sent what,
// and what became of it. Batches of one request belong to several logs and nodes, and their
// outcomes come in any order.
//
// Plain; one thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "runtime/block_cache.hpp"
#include "runtime/types.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/record_batch.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::actors::kafka {

class produce_calls {
 public:
  struct partition {
    std::uint32_t topic = 0; ///< in call::topics
    std::int32_t index = 0;
    log_id log{};
    wire::kafka::error_code error = wire::kafka::error_code::none;
    std::uint16_t faulty = 0; ///< records of the batch that are the reason, next in call::faulty
    std::string_view why{};   ///< a literal
    std::int64_t first_record = -1;
    std::int64_t append_time_ms = -1; ///< The records got this time if the topic has LogAppendTime.
    std::int64_t producer = -1;       ///< The id is negative unless the producer is idempotent.
    std::int16_t producer_epoch = 0;
    bool is_first = false;    ///< The batch has the sequence number 0.
    bool is_admitted = false; ///< batch_order has let the batch go to its log.
    node_id leader{};         ///< The response sends the client to this leader, if it has an epoch.
    std::int32_t leader_epoch = -1;

    void note_producer(const wire::kafka::batch_head& head) noexcept {
      producer = head.producer;
      producer_epoch = head.producer_epoch;
      is_first = head.producer >= 0 && head.first_sequence == 0;
    }
  };
  struct broker {
    node_id id;
    std::string host;
    std::int32_t port = 0;
    std::string rack;
  };
  struct call {
    std::uint64_t ticket = 0; ///< its place in the reply queue
    std::uint64_t began_ns = 0;
    std::int16_t version = 0;
    std::int32_t correlation = 0;
    bool wants_answer = true;
    bool has_quota = false;
    std::uint64_t transactional_id_hash = 0;
    /// Transactional batches of the request get this error, unless its code is `none`.
    wire::kafka::refusal transaction_refusal{
        wire::kafka::error_code::transactional_id_authorization_failed,
        "a transactional batch needs a request with a transactional id"};
    std::int32_t throttle_ms = 0; ///< how long the client is to pause
    bool whole = false;           ///< all of its bytes have come
    std::size_t open = 0;         ///< batches without an outcome
    std::vector<std::string, runtime::block_allocator<std::string>> topics{};
    std::vector<partition, runtime::block_allocator<partition>> partitions{};
    std::vector<broker> leaders{};      ///< of partition::leader
    std::vector<std::int32_t> faulty{}; ///< positions in their batches, in the order of partitions
    std::size_t bytes = 0;              ///< of memory, as produce_calls::bytes() has them
    /// The answer as far as it is encoded, and how many of each list it has.
    struct {
      std::vector<std::byte> frame;
      std::size_t topics = 0;
      std::size_t partitions = 0;
      std::size_t faulty = 0;
      std::size_t messages = 0;
      bool in_topic = false;
    } answer{};
    [[nodiscard]] bool done() const noexcept { return whole && open == 0; }
    [[nodiscard]] bool failed() const noexcept;
  };

  /// The number under which the outcome of a batch comes back: no place in the queue looks like it.
  [[nodiscard]] static std::uint64_t number_of(std::uint64_t ticket,
                                               std::size_t partition) noexcept {
    return batch_mark | ticket << partition_bits | partition;
  }
  [[nodiscard]] static bool is_batch(std::uint64_t number) noexcept {
    return (number & batch_mark) != 0;
  }
  /// Partitions of one request: more of them are cut into several by every client.
  static constexpr std::size_t partitions_max = 200'000;
  /// Memory of one request. Only many long names reach it.
  static constexpr std::size_t call_bytes_max = 24 * MiB;
  /// An answer lists at most so many records, more than a batch of librdkafka has. Clients fail the
  /// records of a rejected batch that are not listed, too.
  static constexpr std::size_t faulty_max = 16'384;
  /// An answer has a message for at most so many partitions. The others have their code.
  static constexpr std::size_t messages_max = 1024;

  /// Stays where it is until remove().
  call& begin(std::uint64_t ticket);
  [[nodiscard]] call& of(std::uint64_t number) noexcept;
  [[nodiscard]] static partition& at(call& of, std::uint64_t number) noexcept {
    return of.partitions[number & ((std::uint64_t{1} << partition_bits) - 1)];
  }
  void add_topic(call& to, std::string_view name);
  /// Adds a partition of the last topic, which has no outcome yet, and returns its number.
  std::uint64_t add_partition(call& to, std::int32_t index);
  /// Names the leader of the last partition in the response, if its version can (KIP-951).
  void name_leader(call& to, broker leader, std::int32_t epoch);
  /// Lists a record of the last partition. False: the answer has no room for it.
  bool add_faulty(call& to, std::int32_t position);
  /// Returns true if a request before `later` has a batch for the log that has no outcome yet. The
  /// search is bounded, and answers false beyond the batches that a producer has under way.
  [[nodiscard]] bool awaits_earlier(const call& later, log_id log) const noexcept;
  void remove(const call& done);
  /// Memory of all requests.
  [[nodiscard]] std::size_t bytes() const noexcept { return bytes_; }
  /// The last request has not arrived whole.
  [[nodiscard]] bool any_unfinished() const noexcept {
    return !calls_.empty() && !calls_.rbegin()->second.whole;
  }

  /// Encodes so many further topics and partitions. True: call::answer has the whole frame.
  [[nodiscard]] bool encode_answer(call& of, std::size_t entries);

 private:
  static constexpr unsigned partition_bits = 20;
  static constexpr std::uint64_t batch_mark = std::uint64_t{1} << 63U;

  void count(call& of, std::size_t more) noexcept {
    of.bytes += more;
    bytes_ += more;
  }

  /// The key is the ticket.
  std::map<std::uint64_t, call, std::less<>,
           runtime::block_allocator<std::pair<const std::uint64_t, call>>>
      calls_;
  std::size_t bytes_ = 0;
};

} // namespace lance::actors::kafka
