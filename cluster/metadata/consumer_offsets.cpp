#include "cluster/metadata/consumer_offsets.hpp"

#include "cluster/entries/entry_layout.hpp"

namespace lance::cluster {

std::vector<std::byte> encode(const offset_entry& entry) {
  return std::visit([](const auto& each) { return entry_bytes(each); }, entry);
}

result<offset_entry> decode_offset(byte_view bytes) {
  return entry_from<offset_entry>(bytes, [](const auto&) { return true; });
}

result<> consumer_offsets::put(book& in, std::size_t limit, const key& at, byte_offset offset) {
  const auto place = in.lower_bound(at);
  if (place != in.end() && place->first == at) {
    place->second = offset;
    return {};
  }
  if (in.size() >= limit)
    return fail(errc::throttled);
  in.emplace_hint(place, at, offset);
  return {};
}

void consumer_offsets::drop(book& from, log_id log) {
  from.erase(from.lower_bound(key{log, 0}), from.upper_bound(key{log, ~std::uint64_t{0}}));
}

result<byte_offset> consumer_offsets::subscribe(log_id log, std::uint64_t consumer_id,
                                                byte_offset requested, byte_offset current_end) {
  auto start = requested;
  if (requested == byte_offset{0})
    start = committed(log, consumer_id).value_or(byte_offset{0});
  else if (requested == subscribe_at_end)
    start = current_end;
  if (const auto kept = put(positions_, positions_max_, {log, consumer_id}, start); !kept)
    return tl::unexpected{kept.error()};
  return start;
}

void consumer_offsets::unsubscribe(log_id log, std::uint64_t consumer_id) {
  positions_.erase({log, consumer_id});
}

result<offset_entry> consumer_offsets::plan_commit(log_id log, std::uint64_t consumer_id,
                                                   byte_offset offset) const {
  if (committed_.size() >= committed_max_ && !committed_.contains({log, consumer_id}))
    return fail(errc::throttled);
  return offset_committed{log, consumer_id, offset};
}

result<> consumer_offsets::apply(const offset_entry& entry) {
  if (const auto* commit = std::get_if<offset_committed>(&entry))
    return put(committed_, committed_max_, {commit->log, commit->consumer_id}, commit->offset);
  const auto log = std::get<offsets_dropped>(entry).log;
  drop(committed_, log);
  drop(positions_, log);
  return {};
}

std::vector<std::vector<std::byte>> consumer_offsets::snapshot() const {
  std::vector<std::vector<std::byte>> entries;
  entries.reserve(committed_.size());
  for (const auto& [at, offset] : committed_)
    entries.push_back(encode(offset_committed{at.log, at.consumer_id, offset}));
  return entries;
}

std::optional<byte_offset> consumer_offsets::committed(log_id log,
                                                       std::uint64_t consumer_id) const {
  const auto at = committed_.find({log, consumer_id});
  return at == committed_.end() ? std::nullopt : std::optional{at->second};
}

std::optional<byte_offset> consumer_offsets::position(log_id log, std::uint64_t consumer_id) const {
  const auto at = positions_.find({log, consumer_id});
  return at == positions_.end() ? std::nullopt : std::optional{at->second};
}

std::vector<byte_offset> consumer_offsets::committed_in(log_id log) const {
  std::vector<byte_offset> offsets;
  for (auto each = committed_.lower_bound({log, 0});
       each != committed_.end() && each->first.log == log; ++each)
    offsets.push_back(each->second);
  return offsets;
}

} // namespace lance::cluster
