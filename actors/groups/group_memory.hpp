// The part of the node's memory for consumer groups that one of their logs uses. The log counts its
// state from time to time; between two counts each request that adds state is admitted with an
// estimate. Replicated state is counted, and never refused.
//
// One owner, the group_log. All logs of a node run on one thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "actors/messages/event_limit.hpp"
#include "runtime/memory_shares.hpp"

namespace lance::actors {

/// The last eighth of the share is kept for the members that are in a group already: they need
/// more in a rebalance, and must not fail because others have filled the memory.
enum class memory_claim : std::uint8_t { newcomer, member };

class group_memory {
 public:
  /// `share` outlives it; null: nothing is refused.
  explicit group_memory(runtime::memory_share* share) noexcept : share_(share) {}
  ~group_memory() { count(0); }
  group_memory(const group_memory&) = delete;
  group_memory& operator=(const group_memory&) = delete;

  /// Adds the bytes if they fit. 0 bytes always fit.
  [[nodiscard]] bool admit(std::uint64_t bytes, memory_claim claim) noexcept;
  /// Replaces the last count, and all estimates since then.
  void count(std::uint64_t bytes) noexcept;
  /// Takes the last count as the size of the stored groups. Their members get a little more than
  /// that even if the share is used up, as it may be after an upgrade or on a smaller node.
  void note_stored() noexcept { stored_ = taken_; }
  [[nodiscard]] bool has_estimates() const noexcept { return has_estimates_; }

  /// The sentence for a refused client. Only for a log that has a share.
  [[nodiscard]] std::string refusal() const;
  /// Logs a refusal, since most of Kafka's responses have no room for a sentence.
  void log_refusal(std::string_view group, std::uint64_t bytes, std::uint64_t now_ns);

 private:
  runtime::memory_share* const share_;
  std::uint64_t taken_ = 0;
  std::uint64_t stored_ = 0;
  bool has_estimates_ = false;
  event_limit events_;
};

} // namespace lance::actors
