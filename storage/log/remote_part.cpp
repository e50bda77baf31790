#include "storage/log/remote_part.hpp"

#include <algorithm>
#include <utility>

#include "storage/recovery/remote_recovery.hpp"
#include "storage/segments/time_search.hpp"
#include "wire/byte_layout.hpp"

namespace lance::storage {

namespace {

/// The damage of a list stands under a number that no batch has.
constexpr batch_number number_of_list_damage{0};

// The index of a chunk was right when it was written, so a search fails only on a faulty disk.
tl::unexpected<error> search_failed_in(remote::pinned_chunk& in) {
  if (in.index().failed() && in.index().failure().code == errc::loading)
    return fail(errc::loading);
  in.discard();
  return fail(errc::log_opening);
}

} // namespace

remote_part::remote_part(const log_environment& environment, const log_policy& policy,
                         damage_list& damage, segment_list& segments,
                         remote::manifest_summary summary)
    : environment_(environment), policy_(policy), damage_(damage), segments_(segments),
      grown_ns_(elapsed_ns(*environment.clock)) {
  trails_.fill(byte_offset{~std::uint64_t{0}});
  adopt(std::move(summary));
}

// -- rows ----------------------------------------------------------------------------------------

void remote_part::note_corrupted_list() {
  if (!lost_ && damage_.note({number_of_list_damage, start_.offset, border_.offset}))
    report_damaged_remote_part(policy_, "a row of the list is corrupted");
}

result<remote::manifest_entry> remote_part::load_row(std::uint64_t ordinal) {
  auto& loads = *environment_.loads;
  if (row_source_ == 0)
    row_source_ = loads.new_source();
  if (const auto cached = loads.find({row_source_, ordinal}); !cached.empty())
    return wire::from_fixed<remote::manifest_entry>(cached);
  const auto read = [files = environment_.door, directory = policy_.directory, log = policy_.log,
                     ordinal] {
    auto list = remote::manifest::open(*files, directory, log);
    return list.and_then([ordinal](remote::manifest& open) { return open.entry(ordinal); })
        .map([](const remote::manifest_entry& row) {
          const auto bytes = wire::to_array(row);
          return std::vector<std::byte>(bytes.begin(), bytes.end());
        });
  };
  return tl::unexpected(loads.load({row_source_, ordinal}, read));
}

result<remote::manifest> remote_part::open_list() {
  if (lost_)
    return fail(errc::corrupt);
  if (environment_.loads == nullptr)
    return remote::manifest::open(*environment_.door, policy_.directory, policy_.log);
  return remote::manifest::over([this](std::uint64_t ordinal) { return load_row(ordinal); });
}

template <class Work>
auto remote_part::with_list(Work work) {
  auto list = open_list();
  if (list)
    list->set_range(summary_.first, summary_.end);
  auto found = list.and_then(work);
  if (!found && found.error().code == errc::corrupt)
    note_corrupted_list();
  if (!found && no_descriptor(found.error()))
    found = fail(errc::log_opening, found.error().system);
  return found;
}

template <class Place>
result<remote::manifest_entry> remote_part::find_row(Place wanted, Place log_place::*member) {
  if (wanted < start_.*member || wanted >= border_.*member)
    return fail(errc::offset_out_of_range);
  const auto is_before = [=](const remote::manifest_entry& each) {
    return end_place(each.metadata.facts).*member <= wanted;
  };
  const auto has_place = [=](const remote::manifest_entry& each) {
    return begin_place(each.metadata.facts).*member <= wanted && !is_before(each);
  };
  for (const auto* each : {&recent_, &summary_.front, &summary_.back})
    if (has_place(*each))
      return *each;
  return with_list([&](remote::manifest& list) -> result<remote::manifest_entry> {
    const auto found =
        list.prefix_end(is_before(recent_) ? recent_.ordinal + 1 : list.first(), is_before)
            .and_then([&](std::uint64_t ordinal) { return list.entry(ordinal); });
    if (found && !has_place(*found))
      return fail(errc::corrupt);
    recent_ = found.value_or(recent_);
    return found;
  });
}

result<remote::manifest_entry> remote_part::row_at(std::uint64_t ordinal) {
  if (ordinal == summary_.first || ordinal + 1 == summary_.end)
    return ordinal == summary_.first ? summary_.front : summary_.back;
  return with_list([ordinal](remote::manifest& list) { return list.entry(ordinal); });
}

result<remote::manifest_entry> remote_part::first_visible_row() {
  if (lost_)
    return fail(errc::corrupt);
  return hidden_ <= start_.record ? summary_.front : find_row(hidden_, &log_place::record);
}

result<remote::segment_metadata> remote_part::row_with(batch_number number) {
  return find_row(number, &log_place::number).map([](const auto& found) { return found.metadata; });
}

result<remote::segment_metadata> remote_part::row_with(byte_offset offset) {
  return find_row(offset, &log_place::offset).map([](const auto& found) { return found.metadata; });
}

result<remote::segment_metadata> remote_part::row_with(record_number record) {
  return find_row(record, &log_place::record).map([](const auto& found) { return found.metadata; });
}

result<batch_glance> remote_part::glance_at(byte_offset offset) {
  if (offset >= border_.offset)
    return front_part::glance_at(offset);
  return row_with(offset).map([](const remote::segment_metadata& row) {
    return batch_glance{row.facts.id.first, row.facts.first_moment(), row.first_term};
  });
}

// -- chunks --------------------------------------------------------------------------------------

result<remote_part::trailer_pointer> remote_part::trailer_of(const remote::segment_metadata& row,
                                                             requested_place place) {
  const auto key = remote::key_of(policy_.log, row);
  auto found = recent_trailer_.lock();
  if (found == nullptr || found->key() != key)
    found = environment_.chunks != nullptr ? environment_.chunks->find_trailer(key) : nullptr;
  if (found == nullptr) {
    missing_ = {policy_.log, row, place};
    return fail(errc::not_here);
  }
  recent_trailer_ = found;
  // The object has the name of the row's segment, and is another one.
  return found->metadata.facts == row.facts ? result<trailer_pointer>{found}
                                            : fail(errc::io_failed);
}

result<std::shared_ptr<remote::pinned_chunk>>
remote_part::pin(const remote::segment_trailer& trailer, std::size_t chunk) {
  if (auto found = environment_.chunks->pin({trailer.key(), chunk})) {
    found->use(environment_.loads);
    return found;
  }
  missing_ = {policy_.log, trailer.metadata, trailer.chunks[chunk].facts.id.first};
  return fail(errc::not_here);
}

result<std::shared_ptr<remote::pinned_chunk>> remote_part::open_chunk(const located_batch& batch) {
  const auto number = batch.number;
  auto found =
      row_with(number)
          .and_then([&](const remote::segment_metadata& row) { return trailer_of(row, number); })
          .and_then([&](const auto& known) { return pin(*known, known->chunk_with(number)); });
  if (!found)
    return found;
  const auto opened = (*found)->open(*environment_.door);
  return opened || is_loading(opened) ? found : tl::unexpected(opened.error());
}

result<bool> remote_part::is_aborted(batch_number number) {
  const auto trailer = row_with(number).and_then(
      [&](const remote::segment_metadata& row) { return trailer_of(row); });
  if (!trailer)
    return tl::unexpected(trailer.error());
  const auto outcome = (*trailer)->outcome_of(number);
  if (outcome == batch_outcome::open || outcome == batch_outcome::unknown)
    return fail(errc::corrupt);
  return outcome == batch_outcome::aborted;
}

void remote_part::expect(byte_offset offset) {
  const auto trailer = row_with(offset).and_then(
      [&](const remote::segment_metadata& row) { return trailer_of(row); });
  if (trailer)
    environment_.chunks->expect({(*trailer)->key(), (*trailer)->chunk_with(offset)});
}

std::vector<remote::chunk_request> remote_part::requests_ahead(byte_offset begin, byte_offset end) {
  const auto trail = std::ranges::find(trails_, begin);
  const bool continues = trail != trails_.end();
  std::shift_right(trails_.begin(), continues ? trail + 1 : trails_.end(), 1);
  trails_.front() = end;
  std::vector<remote::chunk_request> requests;
  if (!continues || environment_.chunks == nullptr)
    return requests;
  const auto current = recent_;
  // The first chunk is the one in which the consumer continues.
  for (std::uint64_t chunks = 0; chunks <= chunks_ahead;) {
    const auto row = row_with(end);
    if (!row)
      break;
    const remote::chunk_request request{
        policy_.log, *row, std::exchange(end, row->facts.end_offset), remote::chunk_use::ahead};
    if (row->is_gap())
      continue;
    const auto trailer = environment_.chunks->find_trailer(request.key());
    const auto chunk = trailer != nullptr ? request.chunk_in(*trailer) : std::nullopt;
    if (chunk)
      end = trailer->chunks[*chunk].facts.end_offset;
    chunks += chunk ? 1 : row->facts.file_bytes / row->chunk_bytes + 1;
    if (!chunk || !environment_.chunks->expect({request.key(), *chunk}))
      requests.push_back(request);
  }
  recent_ = current;
  return requests;
}

// -- finding -------------------------------------------------------------------------------------

result<located_batch> remote_part::visible_batch(remote::pinned_chunk& in,
                                                 std::optional<std::size_t> at) {
  const located_batch found{batch_number{in.facts().id.first.value + at.value_or(0)},
                            in.index().entry(at.value_or(0))};
  if (!at || in.index().failed())
    return search_failed_in(in);
  return hides(found.entry.first_record, found.entry.end_record()) ? find_record(hidden_) : found;
}

template <class Place>
result<located_batch> remote_part::find_below_border(Place wanted, Place log_place::*member) {
  constexpr bool by_offset = std::is_same_v<Place, byte_offset>;
  const auto row = find_row(wanted, member);
  if (!row)
    return tl::unexpected(row.error());
  const auto& facts = row->metadata.facts;
  if (hides(facts))
    return find_record(hidden_);
  if (row->metadata.is_gap())
    return by_offset ? find_offset(facts.end_offset) : find_record(facts.end_record);
  // Only the trailer says whether an offset lies in a chunk with deleted records alone.
  const bool is_sure = !by_offset || facts.first_record >= hidden_;
  const auto trailer =
      trailer_of(row->metadata, is_sure ? requested_place{wanted} : requested_place{});
  if (!trailer)
    return tl::unexpected(trailer.error());
  const auto chunk = (*trailer)->chunk_with(wanted);
  if (hides((*trailer)->chunks[chunk].facts))
    return find_record(hidden_);
  const auto in = pin(**trailer, chunk);
  if (!in)
    return tl::unexpected(in.error());
  if constexpr (by_offset)
    return visible_batch(**in, (*in)->index().find_offset(wanted));
  else
    return visible_batch(**in, (*in)->index().find_record(wanted));
}

result<located_batch> remote_part::find_offset(byte_offset offset) {
  return offset >= border_.offset ? segments_.find_offset(offset)
                                  : find_below_border(offset, &log_place::offset);
}

result<located_batch> remote_part::find_record(record_number record) {
  if (record >= start_.record && record < border_.record)
    record = std::max(record, hidden_);
  return record >= border_.record ? segments_.find_record(record)
                                  : find_below_border(record, &log_place::record);
}

result<located_batch> remote_part::find_time(std::uint64_t time_ns, const moment& now) {
  const auto of_last_row = [this](std::size_t) { return last_row().facts.last_moment(); };
  if (hides_all() || (!lost_ && first_since(time_ns, 1, of_last_row, now) == 1))
    return find_time_from_border(segments_, time_ns, now);
  const auto row = first_visible_row().and_then([&](const remote::manifest_entry& first) {
    return with_list([&](remote::manifest& list) -> result<remote::manifest_entry> {
      result<> read;
      const auto of_row = [&](std::size_t at) {
        const auto found = read ? list.entry(first.ordinal + at) : tl::unexpected(read.error());
        read = found ? read : tl::unexpected(found.error());
        return found ? found->metadata.facts.last_moment() : moment{};
      };
      const auto at = first_since(time_ns, list.end() - first.ordinal, of_row, now);
      return read.and_then(
          [&] { return list.entry(std::min(first.ordinal + at, list.end() - 1)); });
    });
  });
  if (!row)
    return tl::unexpected(row.error());
  if (row->metadata.is_gap())
    return find_offset(row->metadata.facts.end_offset);
  const auto trailer = trailer_of(row->metadata);
  if (!trailer)
    return tl::unexpected(trailer.error());
  const auto& chunks = (*trailer)->chunks;
  const auto of_chunk = [&](std::size_t at) { return chunks[at].facts.last_moment(); };
  const auto chunk =
      std::min(first_since(time_ns, chunks.size(), of_chunk, now), chunks.size() - 1);
  if (hides(chunks[chunk].facts))
    return find_record(hidden_);
  return pin(**trailer, chunk).and_then([&](const auto& in) {
    return visible_batch(*in, in->index().find_time(time_ns, now).value_or(0));
  });
}

result<greatest_times> remote_part::all_times() {
  if (all_times_)
    return *all_times_;
  const auto found =
      with_list([](remote::manifest& list) { return list.times_from(list.first()); });
  if (found)
    all_times_ = *found;
  return found;
}

// Only the first visible row may pass the test by deleted records alone, so the loop is short.
result<located_batch> remote_part::first_batch_with(const remote::manifest::times_test& holds,
                                                    const moment& now) {
  const auto first = first_visible_row();
  if (!first)
    return tl::unexpected(first.error());
  for (auto from = first->ordinal;;) {
    const auto row =
        with_list([&](remote::manifest& list) { return list.find_times(from, holds); });
    if (!row || !*row)
      return row ? fail(errc::offset_out_of_range) : tl::unexpected(row.error());
    from = (*row)->ordinal + 1;
    const auto trailer = trailer_of((*row)->metadata);
    if (!trailer)
      return tl::unexpected(trailer.error());
    const auto& chunks = (*trailer)->chunks;
    for (std::size_t chunk = 0; chunk < chunks.size(); ++chunk) {
      if (hides(chunks[chunk].facts) || !holds(chunks[chunk].times))
        continue;
      const auto in = pin(**trailer, chunk);
      if (!in)
        return tl::unexpected(in.error());
      const auto& index = (*in)->index();
      for (std::size_t at = 0; at < index.size(); ++at)
        if (const auto entry = index.entry(at);
            index.failed() ||
            (!hides(entry.first_record, entry.end_record()) && holds({entry, now})))
          return visible_batch(**in, at);
    }
  }
}

result<located_batch> remote_part::find_record_time(std::uint64_t time_ms, const moment& now) {
  const auto reaches = [&](const greatest_times& times) { return times.reach(time_ms, now); };
  const auto all = hides_all() ? greatest_times{} : all_times();
  if (!all)
    return tl::unexpected(all.error());
  if (reaches(*all))
    if (const auto found = first_batch_with(reaches, now); !found_nothing(found))
      return found;
  return storage::find_record_time(segments_, time_ms, border_.number, now);
}

// Returns the times of the batches that are not deleted. A row or a chunk that is deleted in part
// is loaded only if its times would change the result.
result<greatest_times> remote_part::visible_times() {
  const auto row = first_visible_row();
  if (!row || hidden_ <= start_.record)
    return row ? all_times() : tl::unexpected(row.error());
  auto times = with_list([&](remote::manifest& list) { return list.times_from(row->ordinal + 1); });
  const auto with_earlier = [&times](greatest_times earlier) {
    earlier.continue_with(*times);
    return earlier;
  };
  if (!times || with_earlier(row->metadata.times) == *times)
    return times;
  if (row->metadata.facts.first_record >= hidden_)
    return with_earlier(row->metadata.times);
  const auto trailer = trailer_of(row->metadata);
  if (!trailer)
    return tl::unexpected(trailer.error());
  const auto& chunks = (*trailer)->chunks;
  auto end = chunks.size();
  for (; end > 0 && chunks[end - 1].facts.first_record >= hidden_; --end)
    times = with_earlier(chunks[end - 1].times);
  if (end == 0 || hides(chunks[end - 1].facts) || with_earlier(chunks[end - 1].times) == *times)
    return times;
  return pin(**trailer, end - 1).and_then([&](const auto& in) -> result<greatest_times> {
    greatest_times of_chunk;
    for (std::size_t at = 0; at < in->index().size(); ++at)
      if (const auto entry = in->index().entry(at); !hides(entry.first_record, entry.end_record()))
        of_chunk.continue_with({entry, {}});
    if (in->index().failed())
      return search_failed_in(*in);
    return with_earlier(of_chunk);
  });
}

result<located_batch>
remote_part::end_of_last_chunk_with(const remote::manifest::times_test& holds) {
  const auto row =
      with_list([&](remote::manifest& list) { return list.find_times(list.first(), holds, true); });
  if (!row)
    return tl::unexpected(row.error());
  // The times of a row have only its last append, so a clock that was set back may hide the row.
  const auto& last = *row ? (*row)->metadata : last_row();
  auto facts = last.facts;
  if (*row) {
    const auto trailer = trailer_of(last);
    if (!trailer)
      return tl::unexpected(trailer.error());
    for (const auto& each : (*trailer)->chunks)
      facts = holds(each.times) ? each.facts : facts;
  }
  located_batch end{batch_number{facts.end_number().value - 1}, {}};
  end.entry.offset = facts.end_offset;
  end.entry.first_record = facts.end_record;
  return end;
}

result<front_part::batch_pair> remote_part::find_newest_records(batch_number from, batch_number end,
                                                                const moment& now) {
  auto above = storage::find_newest_records(segments_, std::max(from, border_.number), end, now);
  if (from >= border_.number || hides_all() || (!above && !found_nothing(above)))
    return above;
  const auto above_s =
      (above ? greatest_times{above->first.entry, now} : greatest_times{}).newest_s(now);
  auto times = all_times();
  if (times && times->newest_s(now) >= above_s)
    times = visible_times();
  if (!times)
    return tl::unexpected(times.error());
  const auto below_s = times->newest_s(now);
  if (!below_s || below_s < above_s)
    return above;
  const auto is_newest = [&](const greatest_times& each) { return each.newest_s(now) >= below_s; };
  const auto first = first_batch_with(is_newest, now);
  auto last = first;
  if (first && below_s > 0U)
    last = *below_s == above_s.value_or(0) ? above->second : end_of_last_chunk_with(is_newest);
  return last.map([&](const located_batch& second) { return batch_pair{*first, second}; });
}

result<front_part::batch_pair> remote_part::find_newest_from(record_number first, batch_number from,
                                                             batch_number end, const moment& now) {
  const auto hidden = std::exchange(hidden_, std::max(hidden_, first));
  auto found = find_newest_records(from, end, now);
  hidden_ = hidden;
  return found;
}

// -- retention -----------------------------------------------------------------------------------

result<segment_facts> remote_part::facts_at(std::size_t at) {
  return row_at(summary_.first + at).map([](const remote::manifest_entry& found) {
    return found.metadata.facts;
  });
}

result<std::uint64_t> remote_part::bytes_before(std::size_t count) {
  if (count == 0)
    return 0;
  return row_at(summary_.first + count - 1).map([this](const remote::manifest_entry& last) {
    return last.bytes_end - summary_.front.bytes_begin();
  });
}

// All rows in front of an expired one are at least as old, so the search need not read them.
retention_plan remote_part::plan_retention(aging_segments behind, const retention_policy& policy,
                                           const moment& now) {
  auto plan = behind.plan(policy, now);
  auto bytes_end = summary_.back.bytes_end;
  for (const auto& each : behind.segments)
    bytes_end += each.facts.file_bytes;
  const auto end_offset =
      (behind.segments.empty() ? summary_.back.metadata.facts : behind.segments.back().facts)
          .end_offset;
  const auto size_from = [&](std::uint64_t bytes, byte_offset offset) {
    return suffix_size{bytes_end - bytes, end_offset.value - std::min(offset, end_offset).value};
  };
  const auto whole =
      size_from(summary_.front.bytes_begin(), summary_.front.metadata.facts.first_offset);
  const auto has_expired = [&](const remote::manifest_entry& each) {
    if (expires_by_size(policy, each.metadata.facts, whole,
                        size_from(each.bytes_end, each.metadata.facts.end_offset)))
      return true;
    const auto last = each.metadata.facts.last_moment();
    auto age = age_or_seen(last, grown_ns_, now);
    if (!age_ns(last, now) && each.ordinal + 1 < summary_.end)
      if (const auto next = row_at(each.ordinal + 1))
        age = std::max(age, age_ns(next->metadata.facts.first_moment(), now).value_or(0));
    return policy.max_age_ns != 0 && age >= policy.max_age_ns;
  };
  auto end = summary_.first;
  if (!lost_ && has_expired(summary_.front))
    end = with_list([&](remote::manifest& list) {
            return list.prefix_end(list.first() + 1, has_expired);
          }).value_or(end);
  plan.drop = end - summary_.first + (end == summary_.end && !lost_ ? plan.drop : 0);
  // A gap has the times of the row in front, but after a repair it stands for objects that may be
  // much younger. So the start in `__meta` passes a gap only together with a segment behind it.
  for (; plan.drop > 1 && plan.drop <= summary_.end - summary_.first; --plan.drop)
    if (const auto last = row_at(summary_.first + plan.drop - 1); !last || !last->metadata.is_gap())
      break;
  return plan;
}

// -- changing ------------------------------------------------------------------------------------

void remote_part::lose_list(const log_place& border) noexcept {
  lost_ = true;
  start_ = {};
  border_ = border;
}

bool remote_part::has_job(batch_number start) const noexcept {
  return in_doubt_ || (!summary_.empty() && start >= summary_.front.metadata.facts.end_number());
}

// A job that drops all rows reads none, so a corrupted row does not hold retention up for ever.
remote::manifest_job remote_part::make_job(batch_number start) const {
  return {.directory = policy_.directory,
          .log = policy_.log,
          .first = start >= border_.number ? summary_.end : summary_.first,
          .end = summary_.end,
          .start = start};
}

void remote_part::finish(remote::manifest_job& job) {
  in_doubt_ = !job.next && (in_doubt_ || job.in_doubt);
  if (job.next && !job.added.empty())
    grown_ns_ = elapsed_ns(*environment_.clock);
  if (job.next)
    adopt(std::move(*job.next));
  if (summary_.empty())
    damage_.heal(number_of_list_damage);
  else if (job.corrupted)
    note_corrupted_list();
}

void remote_part::adopt(remote::manifest_summary next) {
  if (summary_.empty() || next.first < summary_.first) // A new list may use the same ordinals.
    row_source_ = 0;
  summary_ = std::move(next);
  start_ = begin_place(summary_.front.metadata.facts);
  border_ = end_place(summary_.back.metadata.facts);
  recent_ = summary_.front;
  all_times_.reset();
}

} // namespace lance::storage
