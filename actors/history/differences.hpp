// The functions compare two states, and describe each difference in a sentence for the operator.
// Every node words a change of the cluster's tables alike, which is how a change_list recognises
// duplicates.
#pragma once

#include <functional>
#include <map>
#include <span>

#include "actors/history/samples.hpp"
#include "cluster/metadata/metadata.hpp"
#include "cluster/metadata/topology.hpp"
#include "cluster/security/security.hpp"
#include "wire/client_report.hpp"
#include "wire/group_events.hpp"

namespace lance::actors::history {

using changes = std::vector<change>;

// The phrases follow the title of a node in its own changes. Health counts such changes.
inline constexpr std::string_view crash_words = " started; its previous run recorded no clean stop";
inline constexpr std::string_view freeze_words = " stood still for about ";

/// Returns, for example, `Node 2`.
[[nodiscard]] std::string node_title(node_id node);
/// Returns, for example, `1 partition` or `3 partitions`.
[[nodiscard]] std::string partition_count(std::size_t count);
[[nodiscard]] std::string version_text(std::string_view version, std::string_view commit);
[[nodiscard]] change version_change(node_id node, const std::string& before,
                                    const std::string& now);

[[nodiscard]] change event_change(const std::string& group, const wire::group_event& event);

[[nodiscard]] changes policy_changes(const std::string& topic, const cluster::topic_policy& before,
                                     const cluster::topic_policy& now);
[[nodiscard]] changes access_changes(const cluster::security& before, const cluster::security& now);
[[nodiscard]] changes member_changes(const std::map<node_id, cluster::node_row>& before,
                                     const std::map<node_id, cluster::node_row>& now);
/// Both texts have the form of `lance --print-config`. Keys that only one of them has belong to
/// another version, and are no change. `author_of_key` returns who has changed a key.
[[nodiscard]] changes
config_changes(node_id node, std::string_view before, std::string_view now,
               const std::function<std::string(std::string_view)>& author_of_key = {});
/// Both lists are sorted. Many clients of one program, which differ only in their ids, make one
/// change.
[[nodiscard]] changes client_changes(node_id node, std::span<const wire::client_key> before,
                                     std::span<const wire::client_key> now);

} // namespace lance::actors::history
