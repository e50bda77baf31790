// One round copies the topics of a link with their partitions and settings. The functions act only
// through the source and the site, on the thread that owns them.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cluster/mirror/mirror_site.hpp"

namespace lance::cluster {

struct catalog_round {
  /// Each note names a topic that is not created, or that does not follow its source.
  std::vector<wire::mirror_note> notes{};
  /// A temporary failure has kept a topic from following.
  bool incomplete = false;
};

/// Copies the topics in `only`, or all of the link if the list is empty. The caller has read
/// `tables` before this call, so the source's answer is newer than each row.
[[nodiscard]] mirror_result<catalog_round> copy_topics(const wire::mirror_link& link,
                                                       const mirror_tables& tables,
                                                       std::span<const std::string> only,
                                                       mirror_source& source, mirror_site& site);

/// Returns why a topic of the source gets no row. The cause is `none` if nothing speaks against it.
[[nodiscard]] wire::mirror_trouble why_not_mirrored(const source_topic& topic);

/// Returns how many replicas mirrored topics have here, if one exists.
[[nodiscard]] std::optional<std::uint32_t> mirrored_replicas(const mirror_tables& tables) noexcept;

} // namespace lance::cluster
