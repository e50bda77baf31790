// One round copies the ACLs of a link. The link marks an ACL before it adds it, and removes only
// what it has marked, so an operator's own ACLs stay whatever the source does.
//
// The functions act only through the source and the target, on the thread that owns them.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "cluster/mirror/target_cluster.hpp"

namespace lance::cluster::mirror {

/// Returns false once the link has topics and all of them are own. From then on this cluster
/// decides on its ACLs and users, so a source that comes back changes none.
[[nodiscard]] bool access_follows(const mirrors& table, std::string_view link) noexcept;

/// An ACL on the cluster is never copied, because `Alter` there gives tokens and nodes here.
[[nodiscard]] constexpr bool is_copied_resource(wire::acl_resource resource) noexcept {
  return resource == wire::acl_resource::topic || resource == wire::acl_resource::group ||
         resource == wire::acl_resource::transactional_id;
}

struct copied_acls {
  std::vector<wire::acl> acls{};          ///< The ACLs ascend, and each occurs once.
  std::vector<wire::mirror_note> notes{}; ///< The notes name what is left out.
};
/// Selects the ACLs of the source that a link copies.
[[nodiscard]] copied_acls select_acls(std::span<const wire::acl> at_source, const mirrors& table);

[[nodiscard]] call_result<std::vector<wire::mirror_note>> copy_acls(const std::string& link,
                                                                    const mirrors& table,
                                                                    source_cluster& source,
                                                                    target_cluster& target);

} // namespace lance::cluster::mirror
