#include "client/cli/apply/apply_mirrors.hpp"

#include <algorithm>
#include <map>

#include "client/admin/mirrors.hpp"
#include "runtime/shell_word.hpp"
#include "wire/kept_groups.hpp"

namespace lance::client::cli {

namespace {

// The source has no say in how this cluster stores a topic, or for which groups it keeps records.
bool is_local_change(const apply_change& change) {
  auto rest = change.policy;
  rest.replicas.reset();
  rest.mode.reset();
  rest.durability.reset();
  std::erase_if(rest.settings,
                [](const auto& each) { return each.name == wire::keep_for_setting; });
  return change.action == apply_action::change && rest == wire::topic_policy{};
}

} // namespace

tried<std::vector<std::string>> spare_mirrors(std::vector<apply_change>& changes,
                                              const wire::mirror_list& mirrors) {
  const auto prunes = [&](apply_kind kind) {
    return std::ranges::any_of(changes, [kind](const apply_change& each) {
      return each.kind == kind && each.action == apply_action::remove;
    });
  };
  for (const auto& each : mirrors.links) {
    const auto& link = each.link;
    const bool acls = link.acls && prunes(apply_kind::acl);
    const bool users = link.users && (prunes(apply_kind::user) || prunes(apply_kind::quota));
    if ((acls || users) && !has_moved_all(mirrors, link.name))
      return gives_up(
          exit_code::failed,
          "--prune could delete " + std::string{acls ? "ACLs" : "users and quotas"} +
              " that link '" + link.name + "' has copied: add them to the file, or first run " +
              runtime::lnc_command("mirror set", link.name, acls ? "--no-acls" : "--no-users"));
  }
  std::map<std::string, std::string> links;
  for (const auto& each : mirrors.topics)
    if (each.row.state != wire::mirror_state::own && !each.row.deleted)
      links[each.row.name] = each.row.link;
  const auto is_mirrored = [&](const apply_change& each) {
    return each.kind == apply_kind::topic && links.contains(each.name) && !is_local_change(each);
  };
  std::vector<std::string> warnings;
  for (const auto& each : changes)
    if (is_mirrored(each))
      warnings.push_back("topic '" + each.name + "' is a mirror of link '" + links.at(each.name) +
                         "', so it is not " +
                         (each.action == apply_action::remove ? "deleted" : "changed") +
                         " before its cut-over");
  std::erase_if(changes, is_mirrored);
  return warnings;
}

} // namespace lance::client::cli
