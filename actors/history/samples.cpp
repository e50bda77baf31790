#include "actors/history/samples.hpp"

#include <algorithm>
#include <cstring>

#include "wire/sip_hash.hpp"

namespace lance::actors::history {

// With a weaker hash, a client could choose a name that shows the history of another's topic.
std::uint64_t key_of(std::string_view name) noexcept {
  wire::sip_1_3<1> hash;
  hash.word(name.size());
  for (std::size_t at = 0; at < name.size(); at += sizeof(std::uint64_t)) {
    std::uint64_t word = 0;
    std::memcpy(&word, name.data() + at, std::min(sizeof word, name.size() - at));
    hash.word(word);
  }
  return hash.finish()[0];
}

const point* span::find(std::uint64_t key) const noexcept {
  const auto found = std::ranges::lower_bound(points, key, {}, &point::key);
  return found != points.end() && found->key == key ? &*found : nullptr;
}

cursor& cursor_of(std::vector<cursor>& cursors, node_id node) {
  const auto found = std::ranges::find(cursors, node, &cursor::node);
  return found != cursors.end() ? *found : cursors.emplace_back(cursor{node});
}

void advance(std::vector<cursor>& cursors, const page& read) {
  for (const auto& each : read.samples) {
    auto& newest = cursor_of(cursors, each.node).sampled_ms[static_cast<std::size_t>(each.about)];
    newest = std::max(newest, each.measured.to_ms);
  }
  for (const auto& each : read.changes) {
    auto& newest = cursor_of(cursors, each.node).changed_us;
    newest = std::max(newest, each.time_us);
  }
}

} // namespace lance::actors::history
