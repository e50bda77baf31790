#include "actors/history/store.hpp"

#include <algorithm>

namespace lance::actors::history {

page store::add(page read) {
  page added;
  const std::scoped_lock lock{guard_};
  for (auto& each : read.samples) {
    const auto about = static_cast<std::size_t>(each.about);
    if (const auto* kept =
            contents_.nodes[each.node].timelines[about].add(std::move(each.measured)))
      added.samples.push_back({each.node, each.about, *kept});
    keep_budget(about);
  }
  for (auto& each : read.changes)
    if (contents_.changes.add(each))
      added.changes.push_back(std::move(each));
  return added;
}

void store::keep_budget(std::size_t about) {
  for (;;) {
    std::size_t total = 0;
    timeline* largest = nullptr;
    for (auto& [id, node] : contents_.nodes) {
      auto& line = node.timelines[about];
      total += line.bytes();
      if (line.spans().size() > 1 && (largest == nullptr || line.bytes() > largest->bytes()))
        largest = &line;
    }
    if (total <= subject_bytes_max[about] || largest == nullptr || !largest->shrink())
      return;
  }
}

void store::note(change what) {
  what.text.resize(std::min(what.text.size(), change_text_bytes_max));
  what.node = self_;
  const std::scoped_lock lock{guard_};
  const auto now_us = clock_.wall_ns() / us_in_ns;
  const bool set_back = now_us + clock_skew_max_ms * 1000 < noted_us_;
  what.time_us = noted_us_ = set_back ? now_us : std::max(now_us, noted_us_ + 1);
  contents_.changes.add(what);
}

void store::age() {
  const std::scoped_lock lock{guard_};
  const auto now = now_ms();
  for (auto& [id, node] : contents_.nodes)
    for (auto& line : node.timelines)
      line.age(now);
  std::erase_if(contents_.nodes, [](const auto& each) {
    return std::ranges::all_of(each.second.timelines,
                               [](const timeline& line) { return line.spans().empty(); });
  });
  contents_.changes.age(now);
}

page store::since(std::span<const cursor> cursors, std::uint64_t until_ms) const {
  page next;
  std::size_t bytes = 0;
  const auto takes = [&](std::size_t size) {
    next.more = bytes >= page_bytes;
    bytes += size;
    return !next.more;
  };
  const std::scoped_lock lock{guard_};
  for (const auto& from : cursors) {
    for (const auto& each : contents_.changes.all())
      if (each.node == from.node && each.time_us > from.changed_us &&
          each.time_us / 1000 <= until_ms && takes(each.bytes()))
        next.changes.push_back(each);
    const auto node = contents_.nodes.find(from.node);
    for (std::size_t about = 0; about < subjects && node != contents_.nodes.end(); ++about) {
      const auto& spans = node->second.timelines[about].spans();
      for (auto at = std::ranges::upper_bound(spans, from.sampled_ms[about], {}, &span::to_ms);
           at != spans.end() && at->to_ms <= until_ms && takes(at->bytes()); ++at)
        next.samples.push_back({from.node, static_cast<subject>(about), *at});
    }
  }
  return next;
}

std::vector<cursor> store::ends() const {
  std::vector<cursor> cursors;
  const std::scoped_lock lock{guard_};
  for (const auto& [id, node] : contents_.nodes)
    for (std::size_t about = 0; about < subjects; ++about)
      if (const auto& spans = node.timelines[about].spans(); !spans.empty())
        cursor_of(cursors, id).sampled_ms[about] = spans.back().to_ms;
  for (const auto& each : contents_.changes.all())
    cursor_of(cursors, each.node).changed_us = each.time_us;
  return cursors;
}

} // namespace lance::actors::history
