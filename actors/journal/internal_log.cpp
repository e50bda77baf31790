#include "actors/journal/internal_log.hpp"

#include <algorithm>
#include <iterator>

#include "cluster/entries/entry.hpp"

namespace lance::actors {

internal_log::internal_log(log_id id, node_id self, journal_host& host)
    : id_(id), progress_(self), writer_(
                                    id, [this] { return snapshot(); }, host) {
  writer_.close(errc::forward_failed);
}

result<> internal_log::read(byte_offset at, byte_view entry, std::uint64_t now_ns) {
  if (at > progress_.position()) { // A compaction has deleted entries that this node had not read.
    clear();
    history_ = history::awaits_snapshot;
    progress_.skipped();
  }
  const auto refusal = apply(entry, now_ns);
  if (!refusal) {
    progress_.blocked();
    return tl::unexpected{refusal.error()};
  }
  writer_.applied(entry, *refusal);
  progress_.read_to(byte_offset{at.value + entry.size()});
  return {};
}

result<errc> internal_log::apply(byte_view entry, std::uint64_t now_ns) {
  using cluster::entry_kind;
  if (entry.size() < cluster::entry_head_bytes)
    return fail(errc::bad_format);
  if (std::to_integer<std::uint8_t>(entry[0]) != cluster::entry_format_version)
    return fail(errc::unsupported);
  const auto kind = static_cast<entry_kind>(entry[1]);
  if (kind != entry_kind::summary_begins && kind != entry_kind::summary_ends) {
    for (auto* machine : machines_)
      if (machine->owns(static_cast<std::uint8_t>(kind)))
        return machine->apply(entry, now_ns);
    return fail(errc::bad_format);
  }
  if (entry.size() != cluster::entry_head_bytes)
    return fail(errc::bad_format);
  if (kind == entry_kind::summary_begins && history_ != history::whole) {
    clear();
    history_ = history::in_snapshot;
  } else if (kind == entry_kind::summary_ends && history_ == history::in_snapshot) {
    history_ = history::whole;
  }
  return errc{};
}

void internal_log::clear() {
  for (auto* machine : machines_)
    machine->clear();
}

std::vector<std::vector<std::byte>> internal_log::table_entries() const {
  std::vector<std::vector<std::byte>> entries;
  for (const auto* machine : machines_)
    std::ranges::move(machine->snapshot(), std::back_inserter(entries));
  return entries;
}

std::vector<std::vector<std::byte>> internal_log::snapshot() const {
  auto entries = table_entries();
  entries.insert(entries.begin(), cluster::encode_summary_begins());
  entries.push_back(cluster::encode_summary_ends());
  return entries;
}

bool internal_log::has_caught_up() const noexcept {
  const auto end = progress_.settled_end();
  return history_ == history::whole && end && progress_.position() >= *end;
}

bool internal_log::check_leadership(std::uint64_t now_ns) {
  if (progress_.leads() == leads_)
    return false;
  leads_ = !leads_;
  if (leads_) {
    writer_.open();
    for (auto* machine : machines_)
      machine->became_leader(now_ns);
    return true;
  }
  lost_ns_ = now_ns;
  // State machines hear of the loss before the entries that waited for a snapshot fail.
  writer_.close(errc::forward_failed);
  for (auto* machine : machines_)
    machine->lost_leadership();
  writer_.refuse_all(errc::forward_failed);
  return true;
}

void internal_log::expire_entries(std::uint64_t now_ns) {
  if (!leads_ && now_ns >= lost_ns_ + read_back_ns)
    writer_.give_up();
}

void internal_log::tick(std::uint64_t now_ns) {
  expire_entries(now_ns);
  if (const auto cookie = writer_.unread_cookie(); std::exchange(unread_cookie_, cookie) != cookie)
    unread_since_ns_ = now_ns;
  else if (cookie != 0 && now_ns >= unread_since_ns_ + commit_timeout_ns)
    writer_.give_up();
  if (leads_)
    for (auto* machine : machines_)
      machine->tick(now_ns);
}

} // namespace lance::actors
