// These functions query the source for a cut-over. The caller first calls source.catalog() for the
// topics. The calls block as those of the source do.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cluster/mirror/source_cluster.hpp"
#include "wire/mirror_calls.hpp"

namespace lance::cluster::mirror {

/// Returns the row's topic. Errors: not_listed, recreated, unreachable (a partition without a
/// leader), and the error of the catalog or the topic.
[[nodiscard]] call_result<const source_topic*>
find_source_topic(const call_result<source_catalog>& catalog, const wire::mirror_topic& row);

/// The next three functions ask about all topics together. Each function returns one result for
/// each topic, with the offsets of its partitions.
using source_topics = std::span<const source_topic* const>;
using offsets_by_topic = call_results<std::vector<std::int64_t>>;

[[nodiscard]] offsets_by_topic source_offsets_of(source_cluster& source, source_topics topics,
                                                 source_position which);
/// Returns the ends of the leaders' logs, which may lie beyond their high watermarks.
[[nodiscard]] offsets_by_topic source_ends_of(source_cluster& source, source_topics topics);
/// Returns the ends if all records are replicated and no transaction is open. Errors:
/// open_transactions, timed_out (a watermark lags).
[[nodiscard]] offsets_by_topic settled_ends_of(source_cluster& source, source_topics topics);

/// The key is a producer id and a partition, and the value the last sequence.
using source_sequences = std::map<std::pair<std::int64_t, std::uint32_t>, std::int32_t>;
/// Sends DescribeProducers for the topic, and omits the partitions that fail.
[[nodiscard]] source_sequences source_sequences_of(source_cluster& source,
                                                   const source_topic& topic);
/// Returns the error `still_written`, which names the producers whose sequences differ.
[[nodiscard]] wire::mirror_error still_written_by(const source_sequences& before,
                                                  const source_sequences& after);

[[nodiscard]] wire::mirror_error still_written_by(const std::set<std::int64_t>& producers);

/// Describes the transactional ids that have an open transaction.
[[nodiscard]] call_result<std::vector<source_transaction>>
open_transactions_of(source_cluster& source);
/// Returns the error `open_transactions`, which names the open transactional ids of the topic.
[[nodiscard]] wire::mirror_error open_in(const std::vector<source_transaction>& transactions,
                                         const std::string& topic);
[[nodiscard]] std::vector<wire::imported_transaction>
imports_of(const std::vector<source_transaction>& transactions);

/// A LANCE behind one address reports no leader epochs, since each connection may reach another
/// node. High watermarks then stand for log ends, and no response proves that all nodes are fenced.
[[nodiscard]] bool lacks_epochs(const source_topic& topic) noexcept;

/// Both functions say what a cut-over waits for. This becomes its error if it times out.
[[nodiscard]] tl::unexpected<wire::mirror_error> waiting_for(const std::string& detail);
[[nodiscard]] tl::unexpected<wire::mirror_error>
lagging_copy(std::size_t partition, std::int64_t end, std::int64_t source_end);
[[nodiscard]] bool is_overdue(const wire::mirror_topic& row, std::int64_t now_ms) noexcept;
/// Returns true for a cause that is not retriable, so that a cut-over fails at once.
[[nodiscard]] bool is_fatal(wire::mirror_cause cause) noexcept;
/// Returns the error to store in the row of a failed cut-over.
[[nodiscard]] wire::mirror_error cutover_error(wire::mirror_error why);

} // namespace lance::cluster::mirror
