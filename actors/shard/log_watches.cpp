#include "actors/shard/log_watches.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"

namespace lance::actors {

namespace {

/// Of the usual size, a thousand logs, one takes 100 KiB.
constexpr std::size_t spare_watches_max = 16;

std::uint64_t readable(const log_watches::entry& one, const log_extent& extent) noexcept {
  if (one.loading)
    return 0;
  const auto at = std::max(one.start, extent.start);
  const auto end = one.of->isolation == wire::isolation::committed ? extent.stable : extent.end;
  return end.value - std::min(end, at).value;
}

} // namespace

log_watches::watch& log_watches::begin(const watch_logs& what) {
  std::unique_ptr<watch> made;
  if (spare_.empty()) {
    made = std::make_unique<watch>();
  } else {
    made = std::move(spare_.back());
    spare_.pop_back();
  }
  made->to = what.to;
  made->since_ns = what.since_ns;
  made->fetches = 1;
  made->waits = what.waits;
  made->stays = what.stays;
  made->isolation = what.isolation;
  made->confirms_end = what.confirms_end;
  made->from_follower = what.from_follower;
  made->reader = what.reader;
  made->rests = false;
  made->logs.resize(what.logs.size());
  for (std::size_t i = 0; i < what.logs.size(); ++i) {
    auto& one = made->logs[i] = entry{};
    one.log = what.logs[i].log;
    one.of = made.get();
    move(one, what.logs[i].start);
  }
  made->listed = true;
  listed_.push_back(what.to);
  const auto [at, fresh] = watches_.emplace(key_of(what.to), std::move(made));
  LANCE_CHECK(fresh, what.to.network, what.to.fetch);
  return *at->second;
}

void log_watches::move(entry& one, const wire::read_position& start) noexcept {
  if (const auto* record = std::get_if<record_number>(&start))
    one.record = *record;
  else if (const auto* offset = std::get_if<byte_offset>(&start))
    one.start = *offset;
}

log_watches::watch* log_watches::find(const fetch_address& which) noexcept {
  const auto found = watches_.find(key_of(which));
  return found == watches_.end() ? nullptr : found->second.get();
}

void log_watches::end(const fetch_address& which) {
  auto found = watches_.extract(key_of(which));
  if (found.empty())
    return;
  auto& one = *found.mapped();
  for (auto& each : one.logs)
    leave(each);
  if (one.listed)
    std::erase(listed_, which);
  one.news.clear();
  one.now = {};
  if (spare_.size() < spare_watches_max)
    spare_.push_back(std::move(found.mapped()));
}

void log_watches::rest(watch& which) {
  which.rests = true;
  which.now = {};
  if (std::exchange(which.listed, false))
    std::erase(listed_, which.to);
}

void log_watches::go_on(watch& which, std::uint64_t since_ns) {
  which.since_ns = since_ns;
  ++which.fetches;
  which.rests = false;
  if (!std::exchange(which.listed, true))
    listed_.push_back(which.to);
}

void log_watches::add(entry& one, list& to, const log_extent& extent) {
  leave(one);
  one.wrong = false;
  one.next = to.first;
  one.before = &to.first;
  if (one.next != nullptr)
    one.next->before = &one.next;
  to.first = &one;
  if (one.start > extent.end)
    return look(one); // it is unknown when the log will reach that offset
  one.bytes = readable(one, extent);
  if (note(one, extent.records) || one.bytes > 0 || one.loading)
    tell(one);
}

bool log_watches::note(entry& one, record_range records) noexcept {
  return one.record && std::exchange(one.records, records) != records;
}

void log_watches::changed(const list& of, const log_extent& extent) {
  for (auto* each = of.first; each != nullptr; each = each->next) {
    const auto bytes = readable(*each, extent);
    const bool grew = bytes != std::exchange(each->bytes, bytes);
    if (note(*each, extent.records) || grew)
      tell(*each);
  }
}

void log_watches::look(entry& one) {
  one.wrong = true;
  one.records.reset();
  tell(one);
}

void log_watches::leave(list& of) {
  while (of.first != nullptr) {
    auto& each = *of.first;
    leave(each);
    look(each);
  }
}

void log_watches::leave(entry& one) noexcept {
  if (one.before == nullptr)
    return;
  *one.before = one.next;
  if (one.next != nullptr)
    one.next->before = one.before;
  one.before = nullptr;
  one.next = nullptr;
}

void log_watches::tell(entry& one) {
  if (std::exchange(one.untold, true))
    return;
  auto& fetch = *one.of;
  fetch.news.push_back(static_cast<std::uint32_t>(&one - fetch.logs.data()));
  if (!fetch.rests && !std::exchange(fetch.listed, true))
    listed_.push_back(fetch.to);
}

std::optional<logs_changed> log_watches::take_news(fetch_address& to) {
  if (listed_.empty())
    return std::nullopt;
  to = listed_.back();
  listed_.pop_back();
  auto& fetch = *find(to);
  fetch.listed = false;
  logs_changed news{to.fetch, 0, {}};
  news.logs.reserve(fetch.news.size());
  for (const auto at : fetch.news) {
    auto& each = fetch.logs[at];
    each.untold = false;
    news.logs.push_back(
        {at, each.bytes, each.wrong, each.wrong ? std::nullopt : each.records, each.loading});
  }
  fetch.news.clear();
  return news;
}

} // namespace lance::actors
