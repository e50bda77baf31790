#include "storage/segments/segment_list.hpp"

#include <algorithm>
#include <cerrno>

namespace lance::storage {

namespace {

// Returns the last segment with batches for which `begins` holds, or null. The condition holds for
// a prefix of the segments.
template <class Begins>
const segment_list::pointer* last_that(const segment_list& segments, Begins begins) {
  const auto after = std::partition_point(segments.begin(), segments.end(), [&](const auto& one) {
    return begins(one->facts()) && one->facts().batches > 0;
  });
  return after == segments.begin() ? nullptr : &*std::prev(after);
}

// An index that could not be read proves neither that it has the batch nor that it lacks it.
result<located_batch> located(const segment& in, std::optional<std::size_t> at) {
  auto found = at ? result<located_batch>{{batch_number{in.facts().id.first.value + *at},
                                           in.index().entry(*at)}}
                  : fail(errc::offset_out_of_range);
  return in.index().failed() ? tl::unexpected(in.index().failure()) : found;
}

// Returns whether an entry of a compacted file fits behind the previous one.
bool is_in_order(const segment& in, std::size_t at) {
  const auto entry = in.index().entry(at);
  if (!is_compacted(entry.key) || entry.original_end() == entry.offset)
    return false;
  return at > 0 ? may_follow(in.index().entry(at - 1), entry)
                : entry.offset == in.facts().first_offset &&
                      entry.first_record == in.facts().first_record;
}

} // namespace

segment_list::segment_list(const log_environment& environment, const log_policy& policy,
                           damage_list& damage, open_segments& kept_open,
                           std::vector<pointer> segments)
    : segments_(std::move(segments)), kept_open_(kept_open), environment_(environment),
      damage_(damage), directory_(policy.directory), direct_(policy.direct) {}

std::uint64_t segment_list::file_bytes() const noexcept {
  std::uint64_t sum = 0;
  for (const auto& one : segments_)
    sum += one->facts().file_bytes;
  return sum;
}

segment* segment_list::find_closed(segment_id id) const noexcept {
  const auto found = std::ranges::find_if(segments_, [&](const auto& one) {
    return one->facts().id == id && one->growing() == nullptr;
  });
  return found == segments_.end() ? nullptr : found->get();
}

std::vector<segment_list::pointer> segment_list::replace(std::size_t from, std::size_t to,
                                                         std::span<const pointer> others) {
  const auto first = begin() + static_cast<std::ptrdiff_t>(from);
  const auto last = begin() + static_cast<std::ptrdiff_t>(to);
  std::vector<pointer> removed(first, last);
  recent_ = first_ = {};
  for (const auto& each : removed)
    kept_open_.forget(*each);
  segments_.insert(segments_.erase(first, last), others.begin(), others.end());
  return removed;
}

// When descriptors have run out, the segments without readers give theirs back.
result<> segment_list::open(const pointer& wanted) {
  auto& files = *environment_.door;
  auto done = wanted->open(files, directory_, direct_, environment_.loads);
  if (wanted->growing() != nullptr)
    return done;
  if (!done && no_descriptor(done.error())) {
    const auto before = kept_open_.size();
    kept_open_.let_go_all();
    if (kept_open_.size() < before)
      wanted->forget_failure();
    done = wanted->open(files, directory_, direct_, environment_.loads);
  }
  if (!done && !is_loading(done)) {
    if (no_descriptor(done.error()))
      return fail(errc::log_opening, done.error().system);
    if (done.error().code != errc::bad_format && done.error().system != ENOENT)
      return done;
    damage_.doubt(wanted->facts().id.first); // The scrub rebuilds the index.
    return fail(errc::corrupt);
  }
  kept_open_.used(wanted, environment_.clock->steady_ns());
  return done;
}

result<segment_list::pointer> segment_list::segment_of(batch_number number) {
  const auto* in = last_that(*this, [=](const auto& facts) { return facts.id.first <= number; });
  if (in == nullptr || number >= (*in)->facts().end_number())
    return fail(errc::offset_out_of_range);
  if (const auto opened = open(*in); !opened)
    return tl::unexpected(opened.error());
  return *in;
}

result<located_batch> segment_list::find_number(batch_number number) {
  const auto in = segment_of(number);
  if (!in)
    return tl::unexpected(in.error());
  return located(**in, number.value - (*in)->facts().id.first.value);
}

bool segment_list::has_recent() const noexcept {
  const auto* const index = back()->growing();
  const auto& facts = back()->facts();
  return index != nullptr && recent_.number >= facts.id.first &&
         recent_.number < facts.end_number() &&
         index->holds(recent_.number.value - facts.id.first.value);
}

result<located_batch> segment_list::remember(const pointer& in, result<located_batch> found) {
  if (found && in->growing() != nullptr)
    recent_ = *found;
  return found;
}

result<located_batch> segment_list::find_offset(byte_offset offset) {
  if (recent_.entry.offset <= offset && offset < recent_.entry.end_offset() && has_recent())
    return recent_;
  const auto* in =
      last_that(*this, [=](const auto& facts) { return facts.first_offset <= offset; });
  if (in == nullptr)
    return fail(errc::offset_out_of_range);
  if (const auto opened = open(*in); !opened)
    return tl::unexpected(opened.error());
  const auto at = (*in)->index().find_offset(offset);
  // A corrupted entry must not look like a gap, at which a consumer would reset its offset.
  if (!at && !(*in)->index().failed() && offset < (*in)->facts().end_offset)
    if (auto next = first_from(offset); !next)
      return next;
  return remember(*in, located(**in, at));
}

result<located_batch> segment_list::find_start(byte_offset offset) {
  if (first_.entry.offset <= offset && offset < first_.entry.end_offset())
    return first_;
  const auto found = find_offset(offset);
  first_ = found.value_or(first_);
  return found;
}

result<located_batch> segment_list::find_record(record_number record) {
  if (recent_.entry.first_record <= record && record < recent_.entry.end_record() && has_recent())
    return recent_;
  const auto* in =
      last_that(*this, [=](const auto& facts) { return facts.first_record <= record; });
  if (in == nullptr)
    return fail(errc::offset_out_of_range);
  if (const auto opened = open(*in); !opened)
    return tl::unexpected(opened.error());
  const auto at = (*in)->index().find_record(record);
  if (!at && !(*in)->index().failed() && record < (*in)->facts().end_record)
    if (auto next = first_from(record); !next)
      return next;
  return remember(*in, located(**in, at));
}

// Gaps are legal here, so a reader would not notice if a corrupted entry had led the search past
// some batches. Such an entry is the last one that the search passes over, and is checked.
template <class Place>
result<located_batch> segment_list::first_from(Place place, Place segment_facts::*file_end) {
  const auto file = std::ranges::partition_point(
      segments_, [&](const auto& each) { return each->facts().*file_end <= place; });
  if (file == segments_.end())
    return fail(errc::offset_out_of_range);
  if (const auto opened = open(*file); !opened)
    return tl::unexpected(opened.error());
  const auto& in = **file;
  const auto at = in.index().first_from(place);
  if (at < in.index().size() && is_in_order(in, at) && (at == 0 || is_in_order(in, at - 1)))
    return located(in, at);
  if (in.index().failed())
    return tl::unexpected(in.index().failure());
  damage_.doubt(in.facts().id.first);
  return fail(errc::corrupt);
}

result<located_batch> segment_list::first_from(byte_offset offset) {
  return first_from(offset, &segment_facts::end_offset);
}

result<located_batch> segment_list::first_from(record_number record) {
  return first_from(record, &segment_facts::end_record);
}

// The batch begins a segment, or lies in the previous one.
result<located_batch> segment_list::find_time(std::uint64_t time_ns, const moment& now) {
  const auto count = size() - (!empty() && back()->facts().batches == 0 ? 1 : 0);
  const auto first_of = [&](std::size_t at) { return segments_[at]->facts().first_moment(); };
  const auto next = first_since(time_ns, count, first_of, now);
  for (auto at = next - std::min<std::size_t>(next, 1); at < std::min(next + 1, count); ++at) {
    if (const auto opened = open(segments_[at]); !opened)
      return tl::unexpected(opened.error());
    const auto& in = *segments_[at];
    if (at == next)
      return located(in, 0);
    const auto& index = in.index();
    const auto found = index.find_time(time_ns, now);
    if (found || index.failed())
      return located(in, found);
    const auto& facts = in.facts();
    if (index.entry(0).appended() != facts.first_moment() ||
        index.entry(facts.batches - 1).appended() != facts.last_moment()) {
      if (index.failed())
        return tl::unexpected(index.failure());
      damage_.doubt(facts.id.first);
      return fail(errc::corrupt);
    }
  }
  return fail(errc::offset_out_of_range);
}

} // namespace lance::storage
