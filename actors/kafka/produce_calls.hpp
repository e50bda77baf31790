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

#include "runtime/types.hpp"
#include "wire/kafka/error_code.hpp"
#include "wire/kafka/requests.hpp"

namespace lance::actors::kafka {

class produce_calls {
 public:
  struct partition {
    std::uint32_t topic = 0; ///< in call::topics
    std::int32_t index = 0;
    log_id log{};
    wire::kafka::error_code error = wire::kafka::error_code::none;
    std::string_view why{};             ///< a literal
    std::vector<std::int32_t> faulty{}; ///< records of the batch, where only some are the reason
    std::int64_t first_record = -1;
    bool forwarded = false; ///< another node has it
  };
  struct call {
    std::uint64_t ticket = 0; ///< its place in the reply queue
    std::uint64_t began_ns = 0;
    std::int16_t version = 0;
    std::int32_t correlation = 0;
    bool wants_answer = true;
    bool has_quota = false;
    std::int32_t throttle_ms = 0; ///< how long the client is to pause
    bool whole = false;           ///< all of its bytes have come
    std::size_t open = 0;         ///< batches without an outcome
    std::vector<std::string> topics{};
    std::vector<partition> partitions{};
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

  /// Stays where it is until remove().
  call& begin(std::uint64_t ticket);
  [[nodiscard]] call& of(std::uint64_t number) noexcept;
  [[nodiscard]] static partition& at(call& of, std::uint64_t number) noexcept {
    return of.partitions[number & ((std::uint64_t{1} << partition_bits) - 1)];
  }
  void remove(std::uint64_t ticket) { calls_.erase(ticket); }
  /// The last request has not arrived whole.
  [[nodiscard]] bool any_unfinished() const noexcept {
    return !calls_.empty() && !calls_.rbegin()->second.whole;
  }

  /// Its answer as a frame.
  [[nodiscard]] static std::vector<std::byte> answer(const call& to);

 private:
  static constexpr unsigned partition_bits = 20;
  static constexpr std::uint64_t batch_mark = std::uint64_t{1} << 63U;

  std::map<std::uint64_t, call> calls_; ///< by ticket
};

} // namespace lance::actors::kafka
