// The parts of a history share its time, its random numbers and its network.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "runtime/types.hpp"
#include "tests/sim/event_loop.hpp"
#include "tests/sim/random_stream.hpp"
#include "tests/sim/transactions/transaction_world.hpp"
#include "wire/transaction_commands.hpp"

namespace lance::sim::transactions {

using wire::kafka::error_code;
template <class Reply>
using callback = std::function<void(const Reply&)>;

/// A sender repeats its request after these errors.
[[nodiscard]] inline bool is_retriable(error_code error) noexcept {
  return error == error_code::request_timed_out || error == error_code::not_coordinator ||
         error == error_code::coordinator_not_available ||
         error == error_code::not_leader_or_follower ||
         error == error_code::concurrent_transactions ||
         error == error_code::unstable_offset_commit;
}

struct status_reply {
  error_code error{};
  std::uint64_t value = 0;
};

class environment {
 public:
  static constexpr std::uint64_t call_timeout_ms = 120;
  static constexpr std::uint64_t election_max_ms = 150;

  explicit environment(std::uint64_t seed) : random(seed, 1) {}

  [[nodiscard]] bool one_in(std::uint64_t times) noexcept { return random.below(times) == 0; }
  /// Returns true once in so many times, as long as the history has faults.
  [[nodiscard]] bool fault(std::uint64_t times) noexcept { return has_faults && one_in(times); }
  void after_ms(std::uint64_t least, std::uint64_t most, event_loop::deed what) {
    loop.after(random.between(least * ms_in_ns, most * ms_in_ns), std::move(what));
  }
  void note(std::string_view event, auto... values) {
    events.note(event, {static_cast<std::uint64_t>(values)...});
  }
  void count(counted what) noexcept { ++report.counts[static_cast<std::size_t>(what)]; }
  void require(bool holds, std::string_view otherwise, std::uint64_t which) {
    if (!holds && report.violation.empty())
      report.violation = std::string{otherwise} + " (" + std::to_string(which) + ")";
  }

  /// Delivers a message once, twice or never. No late copy arrives after the end of the faults.
  void send(event_loop::deed deliver) {
    if (fault(messages_per_fault)) {
      if (!one_in(3))
        after_ms(5, one_in(4) ? 1'500 : 250, [this, deliver] {
          if (has_faults)
            deliver();
        });
      if (!one_in(3))
        return;
    }
    after_ms(0, 4, std::move(deliver));
  }

  /// Runs `serve` at the receiver. `then` gets the first reply, or REQUEST_TIMED_OUT.
  template <class Reply>
  void call(std::function<void(const callback<Reply>&)> serve, callback<Reply> then) {
    const auto finish =
        [waiting = std::make_shared<callback<Reply>>(std::move(then))](const Reply& reply) {
          if (*waiting)
            std::exchange(*waiting, nullptr)(reply);
        };
    loop.after(call_timeout_ms * ms_in_ns, [finish] { finish({error_code::request_timed_out}); });
    send([this, finish, receive = std::move(serve)] {
      receive([this, finish](const Reply& reply) { send([finish, reply] { finish(reply); }); });
    });
  }

  trace events;
  event_loop loop{events};
  random_stream random;
  seed_report report{.counts = std::vector<std::uint64_t>(counted_names.size())};
  bool has_faults = true;
  std::uint64_t messages_per_fault = 50;
  /// Acknowledged markers and rows get lost, as with a weak durability or `lance new-cluster`.
  bool loses_data = false;
  /// Leaders ask about old transactions. Without that, nothing hides a missing marker.
  bool checks_old = false;
};

} // namespace lance::sim::transactions
