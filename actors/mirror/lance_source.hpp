// A LANCE source also serves LWP, which exposes state that Kafka's protocol does not. Calls block.
#pragma once

#include <memory>
#include <vector>

#include "actors/mirror/kafka_source.hpp"

namespace lance::actors::mirror {

/// Authenticates with the link's credentials. Errors: refused_by_source, if the addresses serve
/// only Kafka's protocol.
[[nodiscard]] cluster::mirror::call_result<std::unique_ptr<client::admin>>
connect_to_lance(const wire::mirror_link& link, const source_means& means);

/// Returns the ACLs and rules of a LANCE. `with_files` adds the rules of its `auth.acl`.
/// `missing_groups` gets the cluster's choice if a DENY names a group, and else nothing.
[[nodiscard]] client::outcome<std::vector<cluster::mirror::grant>>
read_grants(client::admin& server, bool with_files,
            std::optional<wire::missing_groups_policy>* missing_groups = nullptr);

} // namespace lance::actors::mirror
