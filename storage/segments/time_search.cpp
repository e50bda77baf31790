#include "storage/segments/time_search.hpp"

#include <algorithm>

namespace lance::storage {

namespace {

// A search is one call of a lookup, and reads a bounded part of the indexes.
class time_search {
 public:
  time_search(segment_list& segments, const moment& now) : segments_(segments), now_(now) {}

  /// Completes the segment's summary. Errors: incomplete (this call has done enough), and those of
  /// opening the segment.
  result<> summarise(segment& in) {
    const auto batches = static_cast<std::size_t>(in.facts().batches);
    if (in.times.covered() == batches)
      return {};
    if (entries_left_ == 0)
      return fail(errc::incomplete);
    if (const auto open = segments_.segment_of(in.facts().id.first); !open)
      return tl::unexpected(open.error());
    const auto cost = in.growing() != nullptr && in.growing()->dropped() > 0 ? paged_cost : 1;
    const auto some = std::min(batches - in.times.covered(), (entries_left_ + cost - 1) / cost);
    entries_left_ -= std::min(entries_left_, some * cost + opening_cost);
    in.times.extend(in.index(), in.times.covered() + some, now_);
    if (!in.index().failed())
      return in.times.covered() == batches ? result<>{} : fail(errc::incomplete);
    return tl::unexpected(in.index().failure());
  }

  /// Calls `each` with the batches of a block that lie in [from, end), and with their times.
  template <class Each>
  result<> visit(const segment& in, std::size_t block, batch_number from, batch_number end,
                 Each each) {
    if (const auto open = segments_.segment_of(in.facts().id.first); !open)
      return tl::unexpected(open.error());
    const auto first = in.facts().id.first.value;
    const auto begin = first + block * time_summary::block_entries;
    const auto stop =
        std::min({begin + time_summary::block_entries, in.facts().end_number().value, end.value});
    for (auto number = std::max(begin, from.value); number < stop; ++number) {
      const auto entry = in.index().entry(number - first);
      each(located_batch{batch_number{number}, entry}, greatest_times{entry, now_});
    }
    return in.index().failed() ? tl::unexpected(in.index().failure()) : result<>{};
  }

 private:
  /// Opening a segment counts as so many entries.
  static constexpr std::size_t opening_cost = 4096;
  /// An entry that is read from the index file page by page counts as so many.
  static constexpr std::size_t paged_cost = 4;

  segment_list& segments_;
  moment now_;
  std::size_t entries_left_ = 32 * 1024; // 2 MiB of an index: a millisecond or two of the lane
};

} // namespace

result<located_batch> find_record_time(segment_list& segments, std::uint64_t time_ms,
                                       batch_number from, const moment& now) {
  time_search search{segments, now};
  for (const auto& in : segments) {
    if (const auto done = search.summarise(*in); !done)
      return tl::unexpected(done.error());
    if (!in->times.whole().reach(time_ms, now))
      continue;
    for (std::size_t block = 0; block < in->times.blocks().size(); ++block) {
      if (!in->times.blocks()[block].reach(time_ms, now))
        continue;
      std::optional<located_batch> found;
      const auto done = search.visit(*in, block, from, in->facts().end_number(),
                                     [&](const located_batch& batch, const greatest_times& times) {
                                       if (!found && times.reach(time_ms, now))
                                         found = batch;
                                     });
      if (!done)
        return tl::unexpected(done.error());
      if (found)
        return *found;
    }
  }
  return fail(errc::offset_out_of_range);
}

// The summaries say which blocks have the latest second, and only the first and the last of these
// are read. The blocks at the two ends of the range may have other batches, so they are read, too.
result<std::pair<located_batch, located_batch>> find_newest_records(segment_list& segments,
                                                                    batch_number from,
                                                                    batch_number end,
                                                                    const moment& now) {
  time_search search{segments, now};
  using block_place = std::pair<const segment*, std::size_t>;
  std::optional<std::uint64_t> newest_s;
  block_place first;
  block_place last;
  for (const auto& in : segments) {
    if (in->facts().end_number() <= from || in->facts().id.first >= end)
      continue;
    if (const auto done = search.summarise(*in); !done)
      return tl::unexpected(done.error());
    for (std::size_t block = 0; block < in->times.blocks().size(); ++block) {
      const auto begin = in->facts().id.first.value + block * time_summary::block_entries;
      const auto stop =
          std::min(begin + time_summary::block_entries, in->facts().end_number().value);
      if (stop <= from.value || begin >= end.value)
        continue;
      auto times = in->times.blocks()[block];
      if (begin < from.value || stop > end.value) {
        times = {};
        const auto done = search.visit(*in, block, from, end,
                                       [&](const located_batch& batch, const greatest_times&) {
                                         times.add(batch.entry, now);
                                       });
        if (!done)
          return tl::unexpected(done.error());
      }
      const auto seconds = times.newest_s(now);
      if (seconds > newest_s) {
        newest_s = seconds;
        first = last = {in.get(), block};
      } else if (seconds == newest_s && newest_s > 0U) {
        last = {in.get(), block};
      }
    }
  }
  if (!newest_s)
    return fail(errc::offset_out_of_range);
  std::optional<std::pair<located_batch, located_batch>> found;
  for (const auto& [in, block] : {first, last}) {
    const auto done = search.visit(*in, block, from, end,
                                   [&](const located_batch& batch, const greatest_times& times) {
                                     if (times.newest_s(now) != newest_s)
                                       return;
                                     if (!found)
                                       found = {batch, batch};
                                     else if (*newest_s > 0)
                                       found->second = batch;
                                   });
    if (!done)
      return tl::unexpected(done.error());
  }
  if (!found) // the index has changed since it was summarised
    return fail(errc::corrupt);
  return *found;
}

} // namespace lance::storage
