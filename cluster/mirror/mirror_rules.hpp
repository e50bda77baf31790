// A node answers clients and fetchers for a mirrored topic by these rules. The actors and the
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

/// The leader of a log keeps the permit in memory. A new term begins closed.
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
/// Returns how many sequences a batch skips, if the table has judged it a gap and its producer may
/// skip them. A fail-over has lost that number of the producer's acknowledged records.
[[nodiscard]] std::optional<std::uint64_t> sequence_jump(const wire::mirror_topic* row,
                                                         std::uint32_t partition,
                                                         const storage::producer_table& producers,
                                                         const storage::producer_stamp& stamp);
/// Returns the verdict `duplicate` if the table has judged a gap, but the batch repeats a copied
/// one. The table counts the gap before a copied batch as its records, and so does not find it.
[[nodiscard]] std::optional<storage::producer_judgement>
repeated_copy(const wire::mirror_topic* row, std::uint32_t partition,
              const storage::producer_table& producers, const storage::producer_stamp& stamp);

/// Returns whether ListOffsets waits for the source's end, and a Fetch beyond the end gets 78.
[[nodiscard]] bool end_is_the_sources(const wire::mirror_topic* row) noexcept;

/// Returns the leader epoch that clients see for a term.
[[nodiscard]] std::int32_t shown_epoch(const wire::mirror_topic* row, term in_term) noexcept;

struct epoch_end_rule {
  enum class kind : std::uint8_t {
    by_term, ///< The log says where `in_term` ends.
    wait,    ///< The client gets 6, and asks again.
    fixed,   ///< The epoch ends at `end`.
  };
  kind what = kind::by_term;
  term in_term{};
  std::int64_t end = -1;
};
/// Says how OffsetForLeaderEpoch is answered for an epoch that is not negative.
[[nodiscard]] epoch_end_rule end_of_epoch(const wire::mirror_topic* row, std::uint32_t partition,
                                          std::int32_t epoch) noexcept;

} // namespace lance::cluster::mirror
