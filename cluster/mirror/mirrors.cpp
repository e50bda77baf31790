#include "cluster/mirror/mirrors.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>

#include "cluster/entries/entry_layout.hpp"
#include "cluster/mirror/access_state.hpp"
#include "cluster/mirror/mirrors_chunks.hpp"
#include "cluster/mirror/mirrors_rows.hpp"
#include "runtime/plant.hpp"

namespace lance::cluster::mirror {

namespace {

bool mark_precedes(const wire::mirror_mark& a, const wire::mirror_mark& b) {
  return std::tie(a.kind, a.key) < std::tie(b.kind, b.key);
}

bool offset_precedes(const wire::mirror_offset& a, const wire::mirror_offset& b) {
  return std::tie(a.topic, a.group, a.partition) < std::tie(b.topic, b.group, b.partition);
}

// Returns the sorted union of both lists. Among elements with equal keys, the last added one wins.
template <class T, class Precedes>
std::vector<T> mirror_union(const std::vector<T>* stored, std::vector<T> added, Precedes precedes) {
  std::ranges::reverse(added);
  std::ranges::stable_sort(added, precedes);
  const auto same = [&](const T& a, const T& b) { return !precedes(a, b); };
  added.erase(std::unique(added.begin(), added.end(), same), added.end());
  if (stored == nullptr)
    return added;
  std::vector<T> all;
  std::ranges::set_union(added, *stored, std::back_inserter(all), precedes);
  return all;
}

// A snapshot repeats the stored row, and every other entry has a higher revision.
template <class Row>
result<> keep_mirror_row(mirrors::by_name<Row>& rows, const Row& row, std::size_t rows_max) {
  const auto found = rows.find(row.name);
  if (found == rows.end() && rows.size() >= rows_max)
    return fail(errc::throttled);
  if (found != rows.end() && row.revision <= found->second->revision && row != *found->second)
    return fail(errc::fenced);
  rows[row.name] = std::make_shared<const Row>(row);
  return {};
}

struct mirror_entry_check {
  bool operator()(const mirror_link_kept& entry) const {
    return wire::valid_mirror_name(entry.row.name) && entry.row.revision > 0;
  }
  bool operator()(const mirror_link_removed& entry) const {
    return wire::valid_mirror_name(entry.name);
  }
  bool operator()(const mirror_topic_kept& entry) const {
    return wire::valid_topic_name(entry.row.name) && entry.row.revision > 0;
  }
  bool operator()(const mirror_marks_changed& entry) const {
    return wire::valid_mirror_name(entry.link) || is_former_link(entry.link);
  }
  bool operator()(const mirror_offsets_saved& entry) const { return !entry.offsets.empty(); }
};

} // namespace

std::vector<std::byte> encode(const mirror_entry& entry) {
  return std::visit([](const auto& each) { return entry_bytes(each); }, entry);
}

result<mirror_entry> decode_mirror_entry(byte_view bytes) {
  return entry_from<mirror_entry>(bytes, mirror_entry_check{});
}

// --- applying ----------------------------------------------------------------------------------

result<> mirrors::apply(const mirror_entry& entry) {
  return std::visit([this](const auto& each) { return change(each); }, entry);
}

result<> mirrors::change(const mirror_link_kept& entry) {
  return keep_mirror_row(links_, entry.row, wire::mirror_links_max);
}

result<> mirrors::change(const mirror_link_removed& entry) {
  links_.erase(entry.name);
  marks_.erase(entry.name);
  std::erase_if(topics_, [&](const auto& each) {
    return each.second->link == entry.name && each.second->deleted;
  });
  for (auto& [name, row] : topics_)
    if (row->link == entry.name) {
      auto unlinked = *row;
      unlinked.link.clear();
      ++unlinked.revision;
      row = std::make_shared<const wire::mirror_topic>(std::move(unlinked));
    }
  return {};
}

result<> mirrors::change(const mirror_topic_kept& entry) {
  const auto* before = find_topic(entry.row.name);
  const bool ends_recopy =
      before != nullptr && has_saved_offsets(*before) && !has_saved_offsets(entry.row);
  if (auto kept = keep_mirror_row(topics_, entry.row, topics_max); !kept)
    return kept;
  if (!ends_recopy || saved_ == nullptr)
    return {};
  auto others = *saved_;
  std::erase_if(others, [&](const auto& each) { return each.topic == entry.row.name; });
  saved_ = others.empty()
               ? nullptr
               : std::make_shared<const std::vector<wire::mirror_offset>>(std::move(others));
  return {};
}

result<> mirrors::change(const mirror_marks_changed& entry) {
  if (entry.marked.empty() && entry.unmarked.empty())
    return {};
  if (find_link(entry.link) == nullptr && !is_former_link(entry.link))
    return fail(errc::fenced);
  const auto found = marks_.find(entry.link);
  auto all = mirror_union(found == marks_.end() ? nullptr : found->second.get(), entry.marked,
                          mark_precedes);
  auto gone = entry.unmarked;
  std::ranges::sort(gone, mark_precedes);
  std::erase_if(
      all, [&](const auto& each) { return std::ranges::binary_search(gone, each, mark_precedes); });
  if (all.size() > mirror_objects_max)
    return fail(errc::throttled);
  if (all.empty())
    marks_.erase(entry.link);
  else
    marks_[entry.link] = std::make_shared<const std::vector<wire::mirror_mark>>(std::move(all));
  return {};
}

result<> mirrors::change(const mirror_offsets_saved& entry) {
  auto all = mirror_union(saved_.get(), entry.offsets, offset_precedes);
  if (all.size() > mirror_objects_max)
    return fail(errc::throttled);
  if (!all.empty())
    saved_ = std::make_shared<const std::vector<wire::mirror_offset>>(std::move(all));
  return {};
}

bool mirrors::topic_deleted(std::string_view name) {
  const auto found = topics_.find(name);
  if (found == topics_.end() || found->second->deleted || is_in_recopy(*found->second))
    return false;
  if (found->second->link.empty()) {
    topics_.erase(found);
    return true;
  }
  auto row = *found->second;
  row.deleted = true;
  ++row.revision;
  found->second = std::make_shared<const wire::mirror_topic>(std::move(row));
  return true;
}

// --- queries -----------------------------------------------------------------------------------

std::vector<std::vector<std::byte>> mirrors::snapshot() const {
  std::vector<std::vector<std::byte>> entries;
  entries.reserve(links_.size() + topics_.size());
  for (const auto& [name, row] : links_)
    entries.push_back(entry_bytes(mirror_link_kept{*row}));
  for (const auto& [name, row] : topics_)
    entries.push_back(entry_bytes(mirror_topic_kept{*row}));
  for (const auto& [link, marks] : marks_)
    for (auto& some : in_entry_chunks(*marks))
      entries.push_back(entry_bytes(mirror_marks_changed{link, std::move(some), {}}));
  if (saved_ != nullptr)
    for (auto& some : in_entry_chunks(*saved_))
      entries.push_back(entry_bytes(mirror_offsets_saved{std::move(some)}));
  return entries;
}

const wire::mirror_link* mirrors::find_link(std::string_view name) const noexcept {
  const auto found = links_.find(name);
  return found == links_.end() ? nullptr : found->second.get();
}

const wire::mirror_topic* mirrors::find_topic(std::string_view name) const noexcept {
  const auto found = topics_.find(name);
  return found == topics_.end() || found->second->deleted ? nullptr : found->second.get();
}

const wire::mirror_link* mirrors::link_claiming(std::string_view topic) const noexcept {
  if (wire::is_broker_topic(topic) || runtime::planted(runtime::plant::mirror_name_unclaimed))
    return nullptr;
  for (const auto& [name, link] : links_) {
    if (!wire::matches_patterns(link->topics, topic))
      continue;
    bool has_own = false;
    for (const auto& [its_name, row] : topics_) {
      if (row->link != name || row->deleted)
        continue;
      if (row->state != wire::mirror_state::own)
        return link.get();
      has_own = true;
    }
    if (!has_own)
      return link.get();
  }
  return nullptr;
}

const wire::mirror_link* mirrors::link_of_group(std::string_view group) const noexcept {
  for (const auto& [name, link] : links_)
    if (wire::matches_patterns(link->groups, group))
      return link.get();
  return nullptr;
}

link_stage mirrors::stage_of(std::string_view link) const noexcept {
  link_stage stage;
  for (const auto& [name, row] : topics_) {
    if (row->link != link || row->deleted)
      continue;
    (row->is_forked() ? stage.has_forked : stage.has_following) = true;
    stage.has_failed_over = stage.has_failed_over || (row->is_forked() && row->order.failover);
  }
  return stage;
}

std::span<const wire::mirror_mark> mirrors::marks_of(std::string_view link,
                                                     wire::mirror_mark_kind kind) const {
  const auto found = marks_.find(link);
  if (found == marks_.end())
    return {};
  const auto& all = *found->second;
  return {std::ranges::lower_bound(all, kind, {}, &wire::mirror_mark::kind),
          std::ranges::upper_bound(all, kind, {}, &wire::mirror_mark::kind)};
}

bool mirrors::has_mark(std::string_view link, const wire::mirror_mark& mark) const {
  return std::ranges::binary_search(marks_of(link, mark.kind), mark, mark_precedes);
}

std::vector<wire::mirror_mark> mirrors::marks_of(std::string_view link) const {
  const auto found = marks_.find(link);
  return found == marks_.end() ? std::vector<wire::mirror_mark>{} : *found->second;
}

} // namespace lance::cluster::mirror
