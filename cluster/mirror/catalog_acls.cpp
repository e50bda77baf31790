#include "cluster/mirror/catalog_acls.hpp"

#include <algorithm>
#include <set>

#include "runtime/plant.hpp"
#include "wire/byte_layout.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::size_t catalog_acl_notes_max = 20;

wire::mirror_mark catalog_mark_of(const wire::acl& entry) {
  const auto bytes = wire::to_bytes(entry);
  return {wire::mirror_mark_kind::acl, std::string{as_text(bytes)}};
}

std::set<wire::acl> marked_acls(const mirrors& table, const std::string& link) {
  std::set<wire::acl> marked;
  for (const auto& each : table.marks_of(link))
    if (each.kind == wire::mirror_mark_kind::acl)
      if (auto entry = wire::from_bytes<wire::acl>(as_bytes(each.key)))
        marked.insert(*std::move(entry));
  return marked;
}

} // namespace

bool access_follows(const mirrors& table, std::string_view link) noexcept {
  bool has_topics = false;
  for (const auto& entry : table.topics()) {
    const auto& row = *entry.second;
    if (row.link != link || row.deleted)
      continue;
    if (!row.is_forked())
      return true;
    has_topics = true;
  }
  return !has_topics;
}

copied_acls select_acls(std::span<const wire::acl> at_source, const mirrors& table) {
  copied_acls selected;
  const auto remark = [&](const std::string& detail) {
    if (selected.notes.size() < catalog_acl_notes_max)
      selected.notes.push_back({"acls", {wire::mirror_cause::none, wire::mirror_text(detail)}});
  };
  for (const auto& each : at_source) {
    if (!is_copied_resource(each.resource))
      continue;
    if (const auto why = wire::why_invalid(each); !why.empty()) {
      remark("an ACL of " + wire::mirror_text(each.principal, 255) + " on " +
             wire::mirror_text(each.name, 255) + " is left out: " + std::string{why});
    } else if (each == fence_of(each.name) &&
               !runtime::planted(runtime::plant::mirror_fence_copied)) {
      if (const auto* row = table.find_topic(each.name); row == nullptr || !row->fenced)
        remark("the DENY of Write for User:* on " + each.name +
               " is left out, because the fence of a cut-over has this form");
    } else {
      selected.acls.push_back(each);
    }
  }
  std::ranges::sort(selected.acls);
  selected.acls.erase(std::ranges::unique(selected.acls).begin(), selected.acls.end());
  return selected;
}

call_result<std::vector<wire::mirror_note>> copy_acls(const std::string& link, const mirrors& table,
                                                      source_cluster& source,
                                                      target_cluster& target) {
  const auto at_source = source.acls({}, -1);
  if (!at_source && at_source.error().cause == wire::mirror_cause::no_fence)
    return std::vector<wire::mirror_note>{
        {"acls", {wire::mirror_cause::none, "the source has no authorizer, so it has no ACLs"}}};
  if (!at_source)
    return tl::unexpected{at_source.error()};
  auto wanted = select_acls(*at_source, table);
  const auto stored = target.acls();
  if (!stored)
    return tl::unexpected{stored.error()};
  const std::set<wire::acl> present{stored->begin(), stored->end()};
  const auto marked = marked_acls(table, link);

  std::vector<wire::acl> added;
  std::vector<wire::acl> removed;
  wire::mirror_update before{.link = link};
  wire::mirror_update after{.link = link};
  for (const auto& each : wanted.acls) {
    if (present.contains(each))
      continue;
    added.push_back(each);
    if (!marked.contains(each))
      before.marked.push_back(catalog_mark_of(each));
  }
  for (const auto& each : marked) {
    if (std::ranges::binary_search(wanted.acls, each))
      continue;
    after.unmarked.push_back(catalog_mark_of(each));
    if (present.contains(each))
      removed.push_back(each);
  }
  if (!added.empty() || !removed.empty()) {
    // The update also confirms that the link still exists.
    if (const auto updated = target.update(before); !updated)
      return tl::unexpected{updated.error()};
    if (const auto changed = target.change_acls(added, removed); !changed)
      return tl::unexpected{changed.error()};
  }
  if (!after.unmarked.empty())
    if (const auto updated = target.update(after); !updated)
      return tl::unexpected{updated.error()};
  return std::move(wanted.notes);
}

} // namespace lance::cluster::mirror
