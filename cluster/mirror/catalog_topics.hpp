// One round copies the topics of a link with their partitions and settings. The functions act only
// through the source and the target, on the thread that owns them.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/mirror/catalog_acls.hpp"
#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

struct catalog_round {
  /// Each note names a topic that is not created, or that does not follow its source.
  std::vector<wire::mirror_note> notes{};
  /// A temporary failure has left a topic outdated, so the round is retried soon.
  bool incomplete = false;
};

/// Copies the topics in `only`, or all topics of the link if the list is empty. The caller has read
/// `tables` before this call, so the source's response is newer than each row. `prepare` runs
/// before topics are created. If it returns false, no topic is created.
[[nodiscard]] call_result<catalog_round>
copy_topics(const wire::mirror_link& link, const mirror_tables& tables,
            std::span<const std::string> only, source_cluster& source, target_cluster& target,
            const std::function<bool(const upcoming_topics&)>& prepare);

/// Returns a note for each following topic that lacks old records which the source still has.
[[nodiscard]] std::vector<wire::mirror_note> find_shortened_copies(const wire::mirror_link& link,
                                                                   const mirror_tables& tables,
                                                                   source_cluster& source,
                                                                   target_cluster& target);

/// Returns why a topic of the source cannot be mirrored, or the cause `none` if it can.
[[nodiscard]] wire::mirror_error why_not_mirrored(const source_topic& topic);

/// Returns the replication factor of the first mirrored topic, if there is one.
[[nodiscard]] std::optional<std::uint32_t> mirrored_replicas(const mirror_tables& tables) noexcept;

} // namespace lance::cluster::mirror
