#include "storage/log/log.hpp"

#include <algorithm>
#include <cerrno>
#include <functional>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"
#include "storage/format/layout.hpp"
#include "storage/log/log_writer.hpp"
#include "storage/recovery/open_log.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

struct log::core {
  core(const log_environment& around, const log_policy& policy, opened_log&& opened)
      : environment(around), report(opened.report), recovered_term(opened.start.last_term),
        start(std::make_unique<append_start>(opened.start)), segments(std::move(opened.segments)),
        kept_open(around.chosen.open_segments),
        writer(environment, policy, opened, segments, kept_open, [this] { changed(); }) {
    for (const auto& each : opened.unreadable)
      damage.note(each);
  }

  void changed() {
    if (live && environment.owner != nullptr)
      environment.owner->log_changed(*home);
  }

  // Segments that are not read any more make room for the files of others.
  void release_unread(std::uint64_t now_ns) {
    released_ns = now_ns;
    kept_open.let_go_idle(now_ns);
  }
  [[nodiscard]] std::uint64_t release_due_ns() const noexcept {
    // Some may still be read when their time has come.
    return kept_open.size() == 0 ? ~std::uint64_t{0} : released_ns + segment_idle_ns / 2;
  }

  log_environment environment;
  recovery_report report;
  term recovered_term;
  std::unique_ptr<append_start> start;            // until it is taken
  std::vector<std::shared_ptr<segment>> segments; // ascending
  open_segments kept_open;
  std::uint64_t released_ns = 0; // last look at those
  log* home = nullptr;
  bool live = false; // progress before open() returns is told by start()
  damage_list damage;
  log_writer writer;
};

result<std::unique_ptr<log>> log::open(const log_environment& environment,
                                       const log_policy& policy) {
  LANCE_CHECK(validate(environment.chosen).empty());
  auto opened = open_log_directory(environment, policy);
  if (!opened)
    return tl::unexpected(opened.error());
  std::unique_ptr<log> made{
      new log(std::make_unique<core>(environment, policy, std::move(*opened)))};
  made->core_->home = made.get();
  return made;
}

log::log(std::unique_ptr<core> made) : core_(std::move(made)) {}
log::~log() = default;

const recovery_report& log::recovered() const noexcept {
  return core_->report;
}

term log::recovered_term() const noexcept {
  return core_->recovered_term;
}

append_start log::start() {
  core_->writer.begin();
  core_->live = true;
  (void)core_->writer.take_progress();
  auto start = std::move(*std::exchange(core_->start, nullptr));
  start.grant = core_->writer.take_grant();
  return start;
}

void log::submit(sealed_run& run) {
  core_->writer.submit(run);
}
void log::list_memory(runtime::working_set& into) const noexcept {
  into.add(this);
  into.add(&core_->segments, sizeof core_->segments + sizeof core_->kept_open);
  into.add(&core_->writer);
  into.add(core_->segments.data());
  core_->writer.list_memory(into);
}
void log::pump(std::uint64_t now_ns) {
  core_->writer.pump(now_ns);
  if (now_ns >= core_->release_due_ns())
    core_->release_unread(now_ns);
}
void log::tick(std::uint64_t now_ns) {
  core_->writer.tick(now_ns);
  core_->release_unread(now_ns);
}
std::uint64_t log::due_ns() const noexcept {
  return std::min(core_->writer.due_ns(), core_->release_due_ns());
}
bool log::has_progress() const noexcept {
  return core_->writer.has_progress();
}
bool log::has_deferred() const noexcept {
  return core_->writer.has_deferred();
}
log_progress log::take_progress() {
  return core_->writer.take_progress();
}
bool log::idle() const noexcept {
  return core_->writer.idle();
}
bool log::needs_ticks() const noexcept {
  return core_->writer.needs_ticks();
}
bool log::at_rest() const noexcept {
  return core_->writer.at_rest();
}
bool log::writing() const noexcept {
  return core_->writer.writing();
}
bool log::leave_wal() {
  return core_->writer.leave_wal();
}
void log::close() {
  core_->writer.close();
}
void log::abandon(disposal how) {
  core_->writer.abandon(how);
}
bool log::closed() const noexcept {
  return core_->writer.closed();
}

log_id log::id() const noexcept {
  return core_->writer.policy().log;
}
const std::string& log::directory() const noexcept {
  return core_->writer.policy().directory;
}
durability log::level() const noexcept {
  return core_->writer.policy().level;
}
void log::set_level(durability level, std::uint64_t linger_ns) {
  core_->writer.set_level(level, linger_ns);
}
void log::set_retention(const retention_policy& policy) {
  core_->writer.set_retention(policy);
}
void log::set_replicated(bool replicated) {
  core_->writer.set_replicated(replicated);
}
log_state log::state() const noexcept {
  return core_->writer.state();
}
batch_number log::durable_next() const noexcept {
  return core_->writer.durable_next();
}
byte_offset log::durable_end() const noexcept {
  return core_->writer.durable_end();
}
record_number log::durable_records() const noexcept {
  return core_->writer.durable_records();
}
bool log::has_active() const noexcept {
  return core_->writer.has_active();
}
std::size_t log::segment_count() const noexcept {
  return core_->segments.size();
}
const segment_facts& log::segment_at(std::size_t at) const noexcept {
  return core_->segments[at]->facts();
}

void log::forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left) {
  core_->writer.forget_silent_producers(steady_ns, rows_left);
}

const producer_table& log::producers() const noexcept {
  return core_->writer.producers();
}
bool log::producers_owed() const noexcept {
  return core_->writer.producers_owed();
}

batch_number log::start_number() const noexcept {
  return core_->segments.empty() ? durable_next() : core_->segments.front()->facts().id.first;
}
byte_offset log::start_offset() const noexcept {
  return core_->segments.empty() ? durable_end() : core_->segments.front()->facts().first_offset;
}
record_number log::start_record() const noexcept {
  return core_->segments.empty() ? durable_records()
                                 : core_->segments.front()->facts().first_record;
}
std::uint64_t log::disk_bytes() const noexcept {
  std::uint64_t sum = 0;
  for (const auto& one : core_->segments)
    sum += one->facts().file_bytes;
  return sum;
}

byte_offset log::readable_from(byte_offset offset) const noexcept {
  const auto from = std::max(offset, start_offset());
  for (const auto& gap : core_->report.missing)
    if (gap.from.offset <= from && from < gap.to.offset)
      return gap.to.offset;
  return from;
}
byte_offset log::readable_to(byte_offset from) const noexcept {
  auto end = durable_end();
  for (const auto& gap : core_->report.missing)
    if (gap.from.offset >= from)
      end = std::min(end, gap.from.offset);
  return end;
}
record_number log::readable_from(record_number record) const noexcept {
  const auto from = std::max(record, start_record());
  for (const auto& gap : core_->report.missing)
    if (gap.from.record <= from && from < gap.to.record)
      return gap.to.record;
  return from;
}

byte_view log::in_memory(segment_id segment, std::uint64_t position) noexcept {
  return core_->writer.in_memory(segment, position);
}
image_line& log::images() noexcept {
  return core_->writer.images();
}

// -- finding -------------------------------------------------------------------------------------

namespace {

using segment_list = std::vector<std::shared_ptr<segment>>;

// The last segment for which `begins_at_or_before` holds (for a prefix of them), or none.
template <class Begins>
const std::shared_ptr<segment>* last_that(const segment_list& segments, Begins begins) {
  const auto after = std::partition_point(segments.begin(), segments.end(),
                                          [&](const auto& one) { return begins(one->facts()); });
  return after == segments.begin() ? nullptr : &*std::prev(after);
}

// Opens the segment. Where descriptors have run out, those of segments that nobody reads make room.
result<std::shared_ptr<segment>> opened(const std::shared_ptr<segment>& wanted,
                                        const log_environment& environment,
                                        const log_policy& policy, open_segments& kept_open,
                                        damage_list& damage) {
  if (wanted->growing() != nullptr) {
    wanted->retry_index();
    return wanted;
  }
  auto done = wanted->is_open() && wanted->index_failed() // the device may give it now
                  ? wanted->reload_index(*environment.door, policy.directory)
                  : wanted->open(*environment.door, policy.directory, policy.direct);
  if (!done && no_descriptor(done.error())) {
    kept_open.let_go_all();
    done = wanted->open(*environment.door, policy.directory, policy.direct);
  }
  if (!done) {
    if (no_descriptor(done.error()))
      return fail(errc::log_opening, done.error().system); // worth another try
    if (done.error().code != errc::bad_format && done.error().system != ENOENT)
      return tl::unexpected(done.error());
    damage.doubt(wanted->facts().id.first); // its index is derived: it will be made anew
    return fail(errc::corrupt);
  }
  kept_open.used(wanted, environment.clock->steady_ns());
  return wanted;
}

// Nothing: the index says that it is not there. What could not be read of it says nothing.
result<located_batch> located(const segment& in, std::optional<std::size_t> at) {
  auto found = at ? result<located_batch>{{batch_number{in.facts().id.first.value + *at},
                                           in.index().entry(*at)}}
                  : fail(errc::offset_out_of_range);
  return in.index_failed() ? fail(errc::io_failed, EIO) : found;
}

} // namespace

result<std::shared_ptr<segment>> log::segment_of(batch_number number) {
  const auto* found = last_that(core_->segments, [=](const auto& facts) {
    return facts.id.first <= number && facts.batches > 0;
  });
  if (found == nullptr || number >= (*found)->facts().end_number())
    return fail(errc::offset_out_of_range);
  return opened(*found, core_->environment, core_->writer.policy(), core_->kept_open,
                core_->damage);
}

result<located_batch> log::find_number(batch_number number) {
  const auto in = segment_of(number);
  if (!in)
    return tl::unexpected(in.error());
  return located(**in, number.value - (*in)->facts().id.first.value);
}

result<located_batch> log::find_offset(byte_offset offset) {
  const auto* found = last_that(core_->segments, [=](const auto& facts) {
    return facts.first_offset <= offset && facts.batches > 0;
  });
  if (found == nullptr)
    return fail(errc::offset_out_of_range);
  const auto in =
      opened(*found, core_->environment, core_->writer.policy(), core_->kept_open, core_->damage);
  if (!in)
    return tl::unexpected(in.error());
  return located(**in, (*in)->index().find_offset(offset));
}

result<located_batch> log::find_record(record_number record) {
  const auto* found = last_that(core_->segments, [=](const auto& facts) {
    return facts.first_record <= record && facts.batches > 0;
  });
  if (found == nullptr)
    return fail(errc::offset_out_of_range);
  const auto in =
      opened(*found, core_->environment, core_->writer.policy(), core_->kept_open, core_->damage);
  if (!in)
    return tl::unexpected(in.error());
  return located(**in, (*in)->index().find_record(record));
}

result<located_batch> log::find_time(std::uint64_t time_ns) {
  // It begins a segment, or lies in the one in front of that.
  const auto& segments = core_->segments;
  const auto present = now();
  const auto count =
      segments.size() - (!segments.empty() && segments.back()->facts().batches == 0 ? 1 : 0);
  const auto first_of = [&](std::size_t at) { return segments[at]->facts().first_moment(); };
  const auto next = first_since(time_ns, count, first_of, present);
  for (auto at = next - std::min<std::size_t>(next, 1); at < std::min(next + 1, count); ++at) {
    const auto in = opened(segments[at], core_->environment, core_->writer.policy(),
                           core_->kept_open, core_->damage);
    if (!in)
      return tl::unexpected(in.error());
    if (at == next)
      return located(**in, 0);
    const auto& index = (*in)->index();
    const auto found = index.find_time(time_ns, present);
    if (found || (*in)->index_failed())
      return located(**in, found);
    const auto& facts = (*in)->facts();
    if (index.entry(0).appended() != facts.first_moment() ||
        index.entry(facts.batches - 1).appended() != facts.last_moment()) { // it has rotted
      if (index.failed())
        return fail(errc::io_failed, EIO);
      core_->damage.doubt(facts.id.first);
      return fail(errc::corrupt);
    }
  }
  return fail(errc::offset_out_of_range);
}

namespace {

// One call of a lookup by the times of records.
class time_search {
 public:
  using opener = std::function<result<std::shared_ptr<segment>>(const segment&)>;
  time_search(opener open, const moment& now) : open_(std::move(open)), now_(now) {}

  /// Completes the segment's summary. Errors: incomplete (this call has done enough), and those of
  /// opening the segment.
  result<> summarise(segment& in) {
    const auto batches = static_cast<std::size_t>(in.facts().batches);
    if (in.times.covered() == batches)
      return {};
    if (entries_left_ == 0)
      return fail(errc::incomplete);
    if (const auto open = open_(in); !open)
      return tl::unexpected(open.error());
    const auto cost = in.growing() != nullptr && in.growing()->dropped() > 0 ? paged_cost : 1;
    const auto some = std::min(batches - in.times.covered(), (entries_left_ + cost - 1) / cost);
    entries_left_ -= std::min(entries_left_, some * cost + opening_cost);
    in.times.extend(in.index(), in.times.covered() + some, now_);
    if (!in.index_failed())
      return in.times.covered() == batches ? result<>{} : fail(errc::incomplete);
    in.times = {};
    return fail(errc::io_failed, EIO);
  }

  /// Calls `each` with the batches of a block that lie in [from, end), and with their times.
  template <class Each>
  result<> visit(const segment& in, std::size_t block, batch_number from, batch_number end,
                 Each each) {
    if (const auto open = open_(in); !open)
      return tl::unexpected(open.error());
    const auto first = in.facts().id.first.value;
    const auto begin = first + block * time_summary::block_entries;
    const auto stop =
        std::min({begin + time_summary::block_entries, in.facts().end_number().value, end.value});
    for (auto number = std::max(begin, from.value); number < stop; ++number) {
      const auto entry = in.index().entry(number - first);
      each(located_batch{batch_number{number}, entry}, greatest_times{entry, now_});
    }
    return in.index_failed() ? fail(errc::io_failed, EIO) : result<>{};
  }

 private:
  /// Opening a segment counts as so many entries.
  static constexpr std::size_t opening_cost = 4096;
  /// An entry that is read from the index file page by page counts as so many.
  static constexpr std::size_t paged_cost = 4;

  opener open_;
  moment now_;
  std::size_t entries_left_ = 32 * 1024; // 2 MiB of an index: a millisecond or two of the lane
};

} // namespace

result<located_batch> log::find_record_time(std::uint64_t time_ms) {
  const auto present = now();
  time_search search{[this](const segment& in) { return segment_of(in.facts().id.first); },
                     present};
  for (const auto& in : core_->segments) {
    if (const auto done = search.summarise(*in); !done)
      return tl::unexpected(done.error());
    if (!in->times.whole().reach(time_ms, present))
      continue;
    for (std::size_t block = 0; block < in->times.blocks().size(); ++block) {
      if (!in->times.blocks()[block].reach(time_ms, present))
        continue;
      std::optional<located_batch> found;
      const auto done = search.visit(*in, block, start_number(), durable_next(),
                                     [&](const located_batch& batch, const greatest_times& times) {
                                       if (!found && times.reach(time_ms, present))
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
result<std::pair<located_batch, located_batch>> log::find_newest_records(batch_number from,
                                                                         batch_number end) {
  const auto present = now();
  time_search search{[this](const segment& in) { return segment_of(in.facts().id.first); },
                     present};
  using block_place = std::pair<const segment*, std::size_t>;
  std::optional<std::uint64_t> newest_s;
  block_place first;
  block_place last;
  for (const auto& in : core_->segments) {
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
                                         times.add(batch.entry, present);
                                       });
        if (!done)
          return tl::unexpected(done.error());
      }
      const auto seconds = times.newest_s(present);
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
                                     if (times.newest_s(present) != newest_s)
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

moment log::now() const noexcept {
  return now_of(*core_->environment.clock);
}

// -- transactions --------------------------------------------------------------------------------

log_place log::stable_end(const log_place& committed) {
  core_->writer.settle(committed.number);
  const auto stable = producers().stable_end(committed);
  if (stable.number == committed.number || stable.number >= start_number())
    return stable;
  return start_number() < committed.number
             ? log_place{start_number(), start_offset(), start_record()}
             : committed;
}

// A batch below the stable end is still open only if its marker was lost after the table of
// producers had seen it.
result<bool> log::is_aborted(const located_batch& batch) {
  if (!batch.entry.transactional || batch.entry.marker)
    return false;
  const auto in = segment_of(batch.number);
  if (!in)
    return tl::unexpected(in.error());
  const auto outcome = core_->writer.find_outcome(*in, batch.number, core_->damage);
  if (!outcome)
    return tl::unexpected(outcome.error());
  if (*outcome == batch_outcome::open || *outcome == batch_outcome::unknown)
    return fail(errc::corrupt);
  return *outcome == batch_outcome::aborted;
}

// -- bit rot -------------------------------------------------------------------------------------

damage_list& log::damage() noexcept {
  return core_->damage;
}

namespace {

segment* closed_segment(const segment_list& segments, segment_id wanted) {
  const auto found = std::find_if(segments.begin(), segments.end(), [&](const auto& one) {
    return one->facts().id == wanted && one->growing() == nullptr;
  });
  return found == segments.end() ? nullptr : found->get();
}

} // namespace

bool log::is_closed_segment(segment_id segment) const noexcept {
  return closed_segment(core_->segments, segment) != nullptr;
}

result<> log::reload_index(segment_id segment) {
  auto* found = closed_segment(core_->segments, segment);
  if (found == nullptr)
    return {};
  return found->reload_index(*core_->environment.door, directory());
}

// -- retention -----------------------------------------------------------------------------------

namespace {

bool is_closed(const std::shared_ptr<segment>& one) noexcept {
  return one->growing() == nullptr;
}

std::vector<aging_segment> ages_of(const segment_list& segments, const moment& now) {
  std::vector<aging_segment> aging;
  for (const auto& each : segments) {
    each->seen.look(each->facts().batches, now.elapsed_ns);
    aging.push_back({each->facts(), each->seen});
  }
  return aging;
}

log_start numbers_after(log_id log, const segment& last) {
  const auto& facts = last.facts();
  const auto entry = last.index().entry(facts.batches - 1);
  return {log,           facts.end_number(), facts.end_offset,    facts.end_record,
          entry.in_term, entry.key,          entry.append_time_ns};
}

// Without a look into an index: the key lies behind that of the last batch, and the term is not
// needed where a segment stays.
log_start numbers_between(log_id log, const segment_facts& gone,
                          const segment_facts& stays) noexcept {
  return {log,
          stays.id.first,
          stays.first_offset,
          stays.first_record,
          term{},
          {gone.last_elapsed_ns + 1, 0},
          gone.last_ns};
}

// A file that is full, and will be: no more of the disk is taken than the next segment takes
// anyway. Other nodes, and earlier starts of this one, may have made longer segments.
bool worth_keeping(const segment& one, const log_policy& policy, const options& chosen) noexcept {
  const auto full =
      chosen.segment_bytes - chosen.segment_bytes / 8; // the largest batch did not fit
  const auto bytes = one.facts().file_bytes;
  return bytes >= full && bytes <= chosen.segment_bytes && policy.allocate_bytes == 0 &&
         roll_position(policy.retention, chosen) == chosen.segment_bytes;
}

} // namespace

retention_plan log::plan_retention(const moment& now) {
  return plan_retention(now, core_->writer.policy().retention);
}

retention_plan log::plan_retention(const moment& now, const retention_policy& policy) {
  if (!policy.limited() || core_->writer.state() == log_state::damaged)
    return {};
  const auto closed = std::ranges::count_if(core_->segments, is_closed);
  return storage::plan_retention(ages_of(core_->segments, now), static_cast<std::size_t>(closed),
                                 has_active() && !ending(), policy, durable_next(), now);
}

deleted_part log::deleted_by(const moment& then, const retention_policy& policy) {
  if (!policy.limited() || core_->writer.state() == log_state::damaged)
    return {};
  const auto segments = ages_of(core_->segments, now());
  const auto gone =
      storage::plan_retention(segments, segments.size(), false, policy, durable_next(), then).drop;
  if (gone == 0)
    return {};
  const auto& first = segments.front().facts;
  const auto& last = segments[gone - 1].facts;
  return {last.end_record.value - first.first_record.value,
          last.end_offset.value - first.first_offset.value};
}

segment_removal log::take_before(batch_number number) {
  auto& segments = core_->segments;
  segment_removal removal;
  removal.directory = directory();
  auto end = std::find_if(segments.begin(), segments.end(), [=](const auto& each) {
    const bool passed = planted(plant::durable_end_passed) && each->facts().batches > 0;
    return (!is_closed(each) && !passed) || each->facts().end_number() > number;
  });
  if (planted(plant::one_segment_too_many) && end != segments.begin() && end != segments.end() &&
      is_closed(*end))
    ++end;
  if (end == segments.begin() || core_->writer.state() == log_state::damaged ||
      core_->writer.producers_owed())
    return removal;
  // An active segment carries the numbers once a crash cannot empty it any more; the tail of a
  // fenced log, which was only read back, does not.
  const auto rest = segments.end() - end;
  const bool carried =
      rest > 1 ||
      (rest == 1 && (is_closed(*end) || (has_active() && core_->writer.active_outlives_crash())));
  removal.carried = carried;
  if (carried) {
    removal.numbers = numbers_between(id(), (*(end - 1))->facts(), (*end)->facts());
  } else {
    const auto last = opened(*(end - 1), core_->environment, core_->writer.policy(),
                             core_->kept_open, core_->damage);
    if (last)
      removal.numbers = numbers_after(id(), **last);
    else
      --end; // its numbers cannot be read now: it stays, and carries them
  }
  removal.segments.assign(segments.begin(), end);
  for (const auto& gone : removal.segments) {
    core_->kept_open.forget(*gone);
    core_->writer.images().drop(gone->facts().id);
  }
  segments.erase(segments.begin(), end);
  for (const auto& each : removal.segments) {
    const bool read = each.use_count() > 1; // its bytes must stay for those
    const bool keep = !read &&
                      worth_keeping(*each, core_->writer.policy(), core_->environment.chosen) &&
                      core_->writer.shelf().reserve(each->facts().file_bytes);
    removal.fates.push_back(keep ? segment_fate::keep : segment_fate::remove);
  }
  if (const auto& taken = removal.segments; !taken.empty())
    core_->damage.clear(taken.front()->facts().id.first, taken.back()->facts().end_number());
  return removal;
}

void log::put_back(segment_removal& removal) {
  removal.settle(core_->writer.shelf());
  auto& left = removal.segments;
  left.erase(left.begin(), left.begin() + static_cast<std::ptrdiff_t>(removal.removed));
  core_->segments.insert(core_->segments.begin(), left.begin(), left.end());
  left.clear();
}

result<std::size_t> log::drop_segments_before(batch_number number) {
  auto removal = take_before(number);
  if (removal.empty())
    return 0;
  const auto done = removal.run(*core_->environment.door);
  put_back(removal);
  if (!done)
    return tl::unexpected(done.error());
  return removal.removed;
}

void log::want_segment(std::uint64_t bytes) {
  core_->writer.want_segment(bytes);
}
void log::want_space(std::uint64_t bytes) {
  core_->writer.want_space(bytes);
}

void log::end_segment(segment_id which) {
  core_->writer.end_segment(which);
}
bool log::ending() const noexcept {
  return core_->writer.ending();
}
void log::hold_space(bool held) {
  core_->writer.hold_space(held);
}

std::uint64_t missing_records(const log& of) noexcept {
  std::uint64_t sum = 0;
  for (const auto& each : of.recovered().missing)
    sum += each.records;
  return sum;
}

} // namespace lance::storage
