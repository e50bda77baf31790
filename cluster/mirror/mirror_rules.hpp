// These rules decide how a node serves clients and fetchers of a mirrored topic. The actors and the
// simulator call the same functions. A null row stands for a topic that was never mirrored.
//
// Everything here is pure.
#pragma once

#include <cstdint>
#include <optional>

#include "runtime/result.hpp"
#include "runtime/types.hpp"
#include "storage/format/producer_table.hpp"
#include "wire/mirror_rows.hpp"

namespace lance::cluster::mirror {

/// The fetcher's permission to append to a log. The leader keeps it in memory, for one term.
class append_permit {
 public:
  /// Errors: fenced, as mirror_log_verb::open says.
  [[nodiscard]] result<> open(term asked, term present, std::uint64_t revision) noexcept;
  void seal(term present, std::uint64_t revision) noexcept;
  [[nodiscard]] bool is_open(term present) const noexcept;

 private:
  std::optional<term> open_in_;
  std::uint64_t sealed_revision_ = 0;
};

enum class write_route : std::uint8_t { store, forward, wait };
/// `can_forward` is true for a batch of Kafka's protocol outside a transaction, while the node's
/// tables are current.
[[nodiscard]] write_route route_write(const wire::mirror_topic* row, bool can_forward) noexcept;

/// Returns true while an operation interrupts producers that could write before it, and will again
/// after it. Their requests are then held instead of refused.
[[nodiscard]] bool pauses_writes(const wire::mirror_topic* row) noexcept;
/// Returns whether the leader asks coordinators about open transactions, and aborts unknown ones.
[[nodiscard]] bool checks_transactions(const wire::mirror_topic* row) noexcept;
/// Returns whether a producer whose last batch begins at `last_offset` may skip sequences.
[[nodiscard]] bool may_jump(const wire::mirror_topic* row, std::uint32_t partition,
                            std::int64_t last_offset) noexcept;
/// Returns how many sequences an out-of-order batch skips, if its producer may skip them. A
/// failover has lost that number of the producer's acknowledged records.
[[nodiscard]] std::optional<std::uint64_t> sequence_jump(const wire::mirror_topic* row,
                                                         std::uint32_t partition,
                                                         const storage::producer_table& producers,
                                                         const storage::producer_stamp& stamp);
/// Returns `duplicate` if a batch that seems out of order is a retry of a copied batch. The
/// producer table misses it, because it counts an offset gap before a copied batch as that batch's
/// records.
[[nodiscard]] std::optional<storage::producer_judgement>
repeated_copy(const wire::mirror_topic* row, std::uint32_t partition,
              const storage::producer_table& producers, const storage::producer_stamp& stamp);

/// Returns whether ListOffsets waits for the copy to catch up with the source, and a Fetch beyond
/// the log end gets OFFSET_NOT_AVAILABLE.
[[nodiscard]] bool end_is_the_sources(const wire::mirror_topic* row) noexcept;

/// Returns the leader epoch that clients see for a term.
[[nodiscard]] std::int32_t shown_epoch(const wire::mirror_topic* row, term in_term) noexcept;

struct epoch_end_rule {
  enum class kind : std::uint8_t {
    by_term, ///< The log says where `in_term` ends.
    wait,    ///< The client gets NOT_LEADER_OR_FOLLOWER, and retries.
    fixed,   ///< The epoch ends at `end`.
  };
  kind what = kind::by_term;
  term in_term{};
  std::int64_t end = -1;
};
/// Returns how to respond to OffsetForLeaderEpoch for an epoch that is not negative.
[[nodiscard]] epoch_end_rule end_of_epoch(const wire::mirror_topic* row, std::uint32_t partition,
                                          std::int32_t epoch) noexcept;

} // namespace lance::cluster::mirror
