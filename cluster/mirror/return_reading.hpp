// These functions read record batches on both sides of a link, for a return and for `missing`. The
// calls block for a bounded time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/mirror/target_cluster.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::cluster::mirror {

/// One read of either side takes about this number of bytes.
inline constexpr std::uint32_t return_read_bytes = 1 * MiB;

[[nodiscard]] inline tl::unexpected<wire::mirror_error> failed_with(wire::mirror_cause cause,
                                                                    std::string_view detail) {
  return tl::unexpected{wire::mirror_error{cause, wire::mirror_text(detail)}};
}
/// Returns a text such as `partition 3 of orders`.
[[nodiscard]] std::string partition_text(const source_partition& at);
/// Returns the row's entry for a partition. A partition that was added later forks at 0.
[[nodiscard]] wire::mirror_fork fork_of_partition(const wire::mirror_topic& row,
                                                  std::uint32_t partition);

/// Returns the source's description of one topic. Errors: those of the catalog, and not_listed.
[[nodiscard]] call_result<source_topic> describe_source_topic(source_cluster& source,
                                                              const std::string& name);

struct fetched_batch {
  wire::kafka::batch_head head{};
  bool aborted = false; ///< Set only with `read_committed`.
  std::vector<std::byte> bytes{};
};
/// Returns the intact batches from the one that has `from`. The list is empty if the source has no
/// batch there yet. `topic` is the source's latest description.
[[nodiscard]] call_result<std::vector<fetched_batch>>
read_source_batches(source_cluster& source, const source_topic& topic, std::uint32_t partition,
                    std::int64_t from, const source_fetch_limits& limits);

using batch_visitor =
    std::function<call_result<>(std::uint32_t partition, const std::vector<fetched_batch>&)>;
/// Reads at least one batch from each partition's offset, in few requests to each broker, and calls
/// `visit` once for each partition. The first error ends the work.
[[nodiscard]] call_result<> visit_source_batches(source_cluster& source, const source_topic& topic,
                                                 std::map<std::uint32_t, std::int64_t> offsets,
                                                 const batch_visitor& visit);

/// Returns the header of a batch that the target has read. A batch without bytes counts as blank.
[[nodiscard]] wire::kafka::batch_head head_of_target_batch(const target_batch& batch) noexcept;

} // namespace lance::cluster::mirror
