// This class keeps the MirrorLog requests of a shard until their answers are certain: the log's
// batches are committed, a seal's leadership is confirmed, and the owner's condition holds.
//
// The class is plain. The ingestion actor of a shard owns it, on its thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "actors/messages/reply_address.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::actors {

class mirror_requests {
 public:
  static constexpr std::uint64_t patience_ns = 5 * s_in_ns;
  /// Other threads change the owner's conditions, which are therefore polled at this interval.
  static constexpr std::uint64_t poll_ns = 10 * ms_in_ns;
  static constexpr std::size_t waiting_max = 65'536;

  struct request {
    reply_address from{};
    wire::mirror_log_request asked{};
    std::uint64_t asked_ns = 0; ///< The client's request came at this steady time.
    wire::mirror_log_state state{};
  };
  struct answer {
    reply_address to{};
    log_id log{};
    result<wire::mirror_log_state> state{};
  };

  [[nodiscard]] bool empty() const noexcept { return waiting_.empty(); }
  [[nodiscard]] bool full() const noexcept { return waiting_.size() >= waiting_max; }
  /// Cookies ascend. The owner awaits the commit with the cookie, and for a seal the confirmation.
  void add(std::uint64_t cookie, request what, std::uint64_t now_ns);
  void committed(std::uint64_t cookie, result<> outcome);
  /// A confirmation also holds for the earlier seals of its log.
  void confirmed(log_id log, std::uint64_t cookie, bool leads);
  void fail_log(log_id log, errc why);

  /// Returns when take_answers() may have something to do.
  [[nodiscard]] std::uint64_t due_ns() const noexcept { return due_ns_; }
  [[nodiscard]] std::vector<answer> take_answers(std::uint64_t now_ns,
                                                 const std::function<bool(const request&)>& holds);

 private:
  struct entry {
    request what;
    std::uint64_t deadline_ns = 0;
    bool is_confirmed = false;
    bool is_committed = false;
    std::optional<errc> failure{};
  };

  std::map<std::uint64_t, entry> waiting_; // The key is the cookie.
  std::uint64_t due_ns_ = 0;
};

} // namespace lance::actors
