#include "storage/log/log.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "runtime/plant.hpp"
#include "storage/compaction/pass.hpp"
#include "storage/format/layout.hpp"
#include "storage/log/compacted_part.hpp"
#include "storage/log/log_writer.hpp"
#include "storage/log/remote_part.hpp"
#include "storage/recovery/open_log.hpp"
#include "storage/remote/segment_object.hpp"
#include "storage/segments/time_search.hpp"

namespace lance::storage {

using runtime::plant;
using runtime::planted;

struct log::core {
  core(const log_environment& around, const log_policy& policy, opened_log&& opened)
      : report(opened.report), recovered_term(opened.start.last_term),
        start(std::make_unique<append_start>(opened.start)), environment(without_loads(around)),
        kept_open(around.chosen.open_segments),
        segments(environment, policy, damage, kept_open, std::move(opened.segments)),
        writer(environment, policy, opened, segments, [this] { changed(); }), loads(around.loads) {
    for (const auto& each : opened.unreadable)
      damage.note(each);
    if (opened.compacted)
      make_part(std::move(*opened.compacted), opened.compacted_lost);
    if (opened.compacted_in_doubt)
      part->doubt_list();
    if (opened.remote)
      open_remote(std::move(*opened.remote));
  }

  // Until its start a log may be on any thread.
  static log_environment without_loads(log_environment around) {
    around.loads = nullptr;
    return around;
  }

  void open_remote(opened_remote_part found) {
    remote = std::make_unique<remote_part>(environment, writer.policy(), damage, segments,
                                           std::move(found.summary));
    if (found.in_doubt)
      remote->doubt_list();
    if (found.lost_before)
      remote->lose_list(*found.lost_before);
    else
      list_remote_gaps(remote->border().number);
  }
  // The remote part replaces what is known to be missing below `end`.
  void list_remote_gaps(batch_number end) {
    auto& missing = report.missing;
    std::erase_if(missing, [end](const log_gap& each) { return each.to.number <= end; });
    missing.insert(missing.begin(), remote->gaps().begin(), remote->gaps().end());
  }
  // A crash may leave a list that is in doubt, so such a part counts as one with batches.
  [[nodiscard]] bool may_have_compacted() const noexcept {
    return part != nullptr && (part->list() != nullptr || part->in_doubt());
  }
  [[nodiscard]] bool may_have_remote() const noexcept {
    return remote != nullptr && (remote->covers_batches() || remote->in_doubt());
  }
  [[nodiscard]] bool may_offload() const noexcept {
    return may_change_part() && !writer.policy().compaction && !may_have_compacted();
  }
  [[nodiscard]] std::vector<pass_segment>
  with_outcomes(std::span<const segment_list::pointer> some) const {
    std::vector<pass_segment> found;
    for (const auto& each : some) {
      auto& added = found.emplace_back(pass_segment{each->facts()});
      if (each->growing() != nullptr)
        added.unclosed = each->outcomes ? *each->outcomes : segment_outcomes{added.facts.id.first};
    }
    return found;
  }

  void make_part(compacted_list list, bool lost) {
    part = std::make_unique<compacted_part>(environment, writer.policy(), damage, segments,
                                            std::move(list), lost);
  }
  [[nodiscard]] bool may_change_part() const noexcept {
    return writer.state() != log_state::damaged && !writer.closed();
  }
  // Segments stay below the border from a switch until their trim.
  [[nodiscard]] std::span<const segment_list::pointer> from_border() const noexcept {
    return segments_from(home->border());
  }
  [[nodiscard]] std::span<const segment_list::pointer>
  segments_from(batch_number first) const noexcept {
    const auto below = [first](const auto& each) { return each->facts().id.first < first; };
    return {std::ranges::partition_point(segments, below), segments.end()};
  }
  [[nodiscard]] front_part* covering_part() const noexcept {
    if (part != nullptr && part->list() != nullptr)
      return part.get();
    return remote != nullptr && remote->covers_batches() ? remote.get() : nullptr;
  }
  [[nodiscard]] aging_segments aging_from_border(const moment& now) const {
    const auto own = from_border();
    const auto closed =
        std::ranges::count_if(own, [](const auto& each) { return each->growing() == nullptr; });
    return {home->dirty_segments(now), static_cast<std::size_t>(closed),
            writer.has_active() && !own.empty() && !writer.ending(), writer.durable_next()};
  }
  // The plan is for the moment `then`, which is `now` or a later one.
  [[nodiscard]] retention_plan plan(aging_segments behind, const retention_policy& policy,
                                    const moment& now, const moment& then) const {
    auto* const front = home->front();
    if (front == nullptr)
      return behind.plan(policy, then);
    front->note_seen(now);
    return front->plan_retention(std::move(behind), policy, then);
  }
  [[nodiscard]] segment* find_closed(segment_id id,
                                     std::optional<std::uint64_t> compacted_id) const noexcept {
    if (!compacted_id)
      return segments.find_closed(id);
    return part != nullptr ? part->file_with(*compacted_id) : nullptr;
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

  recovery_report report;
  term recovered_term;
  std::unique_ptr<append_start> start; // until it is taken
  damage_list damage;
  // list_memory() relies on the order of the members from here on.
  log_environment environment;
  open_segments kept_open;
  segment_list segments;
  std::uint64_t released_ns = 0; // The open segments were checked at this time.
  log* home = nullptr;
  bool live = false; // progress before open() returns is told by start()
  log_writer writer;
  std::unique_ptr<compacted_part> part;
  std::unique_ptr<remote_part> remote;
  background_loads* loads;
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

log::log(std::unique_ptr<core> made) : core_(std::move(made)), front_(core_->covering_part()) {}
log::~log() = default;

const recovery_report& log::recovered() const noexcept {
  return core_->report;
}

term log::recovered_term() const noexcept {
  return core_->recovered_term;
}

append_start log::start() {
  core_->environment.loads = core_->loads;
  core_->writer.begin();
  core_->live = true;
  (void)core_->writer.take_progress();
  auto start = std::move(*std::exchange(core_->start, nullptr));
  start.grant = core_->writer.take_grant();
  return start;
}

std::optional<append_start> log::continuation() const {
  return core_->writer.continuation();
}

void log::submit(sealed_run& run) {
  core_->writer.submit(run);
}
void log::list_memory(runtime::working_set& into) const noexcept {
  into.add(this);
  into.add_between(&core_->environment, &core_->segments);
  core_->segments.list_memory(into);
  into.add_between(&core_->released_ns, &core_->part);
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
bool log::awaits_wal() const noexcept {
  return core_->writer.awaits_wal();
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
void log::set_compaction(const std::optional<wire::compaction_settings>& settings) {
  core_->writer.set_compaction(settings);
}
void log::set_remote(const std::optional<wire::remote_settings>& settings) {
  core_->writer.set_remote(settings);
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

void log::forget_silent_producers(std::uint64_t steady_ns, std::size_t& rows_left,
                                  std::uint64_t expiration_ns) {
  core_->writer.forget_silent_producers(steady_ns, rows_left, expiration_ns);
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
batch_number log::first_number() const noexcept {
  return front_ != nullptr ? front_->start().number : start_number();
}
byte_offset log::first_offset() const noexcept {
  return front_ != nullptr ? front_->start().offset : start_offset();
}
record_number log::first_record() const noexcept {
  return front_ != nullptr ? front_->start().record : start_record();
}
std::uint64_t log::disk_bytes() const noexcept {
  return core_->segments.file_bytes() + (front_ != nullptr ? front_->disk_bytes() : 0);
}

std::uint64_t log::total_bytes() const noexcept {
  return disk_bytes() + (remote() != nullptr ? remote()->bytes() : 0);
}

byte_offset log::readable_from(byte_offset offset) const noexcept {
  const auto from = std::max(offset, first_offset());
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
  const auto from = std::max(record, first_record());
  for (const auto& gap : core_->report.missing)
    if (gap.from.record <= from && from < gap.to.record)
      return gap.to.record;
  return from;
}

byte_view log::in_memory(segment_id segment, std::uint64_t position) noexcept {
  return core_->writer.in_memory(segment, position);
}
std::uint64_t log::written_end(const segment& in) const noexcept {
  return core_->writer.written_end(in);
}
image_line& log::images() noexcept {
  return core_->writer.images();
}
void log::bypass_cache(bool bypassed) noexcept {
  core_->writer.set_backlog(bypassed);
}

// -- finding -------------------------------------------------------------------------------------

result<std::shared_ptr<segment>> log::segment_of(batch_number number) {
  return core_->segments.segment_of(number);
}

result<located_batch> log::find_number(batch_number number) {
  return core_->segments.find_number(number);
}

result<located_batch> log::find_offset(byte_offset offset) {
  return front_ != nullptr ? front_->find_offset(offset) : core_->segments.find_offset(offset);
}

result<located_batch> log::find_start(byte_offset offset) {
  return front_ != nullptr && offset < front_->border().offset ? front_->find_offset(offset)
                                                               : core_->segments.find_start(offset);
}

result<located_batch> log::find_in_segments(byte_offset offset) {
  return core_->segments.find_offset(offset);
}

result<located_batch> log::find_record(record_number record) {
  return front_ != nullptr ? front_->find_record(record) : core_->segments.find_record(record);
}

result<located_batch> log::find_time(std::uint64_t time_ns) {
  return front_ != nullptr ? front_->find_time(time_ns, now())
                           : core_->segments.find_time(time_ns, now());
}

result<located_batch> log::find_record_time(std::uint64_t time_ms) {
  if (front_ != nullptr)
    return front_->find_record_time(time_ms, now());
  return storage::find_record_time(core_->segments, time_ms, start_number(), now());
}

result<std::pair<located_batch, located_batch>> log::find_newest_records(batch_number from,
                                                                         batch_number end) {
  if (front_ != nullptr)
    return front_->find_newest_records(from, end, now());
  return storage::find_newest_records(core_->segments, from, end, now());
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
  if (!batch.entry.transactional || batch.entry.marker || is_compacted(batch.entry.key))
    return false;
  if (remote() != nullptr && batch.number < border())
    return remote()->is_aborted(batch.number);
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

bool log::is_closed_segment(segment_id segment,
                            std::optional<std::uint64_t> compacted_id) const noexcept {
  return core_->find_closed(segment, compacted_id) != nullptr;
}

void log::reload_index(segment_id segment, std::optional<std::uint64_t> compacted_id) {
  if (auto* found = core_->find_closed(segment, compacted_id))
    found->replace_index();
  core_->segments.forget_start();
}

// -- compaction ----------------------------------------------------------------------------------

compacted_list log::compacted_or_empty() const {
  return compacted() != nullptr
             ? *compacted()
             : compacted_list::empty_at(id(), {start_number(), start_offset(), start_record()});
}

batch_number log::border() const noexcept {
  return front_ != nullptr ? front_->border().number : start_number();
}

result<std::shared_ptr<segment>> log::compacted_file_of(const located_batch& batch) {
  return compacted() != nullptr ? core_->part->file_of(batch) : fail(errc::offset_out_of_range);
}

std::vector<aging_segment> log::dirty_segments(const moment& now) {
  std::vector<aging_segment> aging;
  for (const auto& each : core_->from_border()) {
    each->seen.look(each->facts().batches, now.elapsed_ns);
    aging.push_back({each->facts(), each->seen});
  }
  return aging;
}

// Retention deletes whole files, so a file is kept to a quarter of its limits, as a segment is.
pass_input log::input_of_pass() const {
  const auto& retention = core_->writer.policy().retention;
  pass_input input{.directory = directory(), .list = compacted_or_empty()};
  input.file_bytes = roll_position(retention, core_->environment.chosen);
  input.file_span_ns = retention.max_age_ns / 4;
  input.segments = core_->with_outcomes(core_->from_border());
  return input;
}

result<compacted_job> log::begin_switch(const compaction_switch& change) {
  if (core_->part == nullptr)
    core_->make_part(compacted_or_empty(), false);
  auto widened = change;
  for (const auto& gap : core_->report.missing) // The border must be the beginning of a segment.
    if (gap.from.number == widened.to.number && widened.to.number > border())
      widened.to = gap.to;
  return core_->part->begin_switch(compacted_or_empty(), widened,
                                   core_->may_change_part() && !core_->may_have_remote(), now());
}

bool log::has_compacted_job(batch_number start) const noexcept {
  return core_->part != nullptr && core_->part->has_job(start) && core_->may_change_part();
}

compacted_job log::take_compacted_job(batch_number start) {
  LANCE_CHECK(has_compacted_job(start), start.value);
  return core_->part->take_job(compacted_or_empty(), start);
}

void log::finish_compacted_job(compacted_job& job) {
  core_->part->finish(job);
  front_ = core_->covering_part();
}

// -- the bucket ----------------------------------------------------------------------------------

result<remote::object_source> log::source_of_object(batch_number first) {
  const auto later = core_->segments_from(first);
  if (later.empty() || later.front()->facts().id.first != first ||
      later.front()->growing() != nullptr)
    return fail(errc::offset_out_of_range);
  remote::object_source source{directory(), id(), core_->with_outcomes(later)};
  const auto previous = find_number(batch_number{first.value - 1});
  if (previous)
    source.previous_crc = previous->entry.header_crc;
  else if (previous.error().code != errc::offset_out_of_range)
    return tl::unexpected(previous.error());
  else if (remote() != nullptr && border() == first && !remote()->last_row().is_gap())
    source.previous_crc = remote()->last_row().last_crc;
  return source;
}

batch_number log::plan_offload(const moment& now, const retention_policy& local) {
  if (!local.limited() || !core_->may_offload())
    return border();
  const auto own = core_->aging_from_border(now);
  const auto count = own.plan(local, now).drop;
  return count == 0 ? border() : own.segments[count - 1].facts.end_number();
}

result<remote::manifest_job> log::begin_offload(std::vector<remote::segment_metadata> rows) {
  const auto own = core_->from_border();
  const auto is_row_of = [](const remote::segment_metadata& row, const auto& each) {
    return row.facts == each->facts() && each->growing() == nullptr;
  };
  if (rows.empty() || rows.size() > own.size() || !core_->may_offload() ||
      !std::ranges::equal(rows, own.first(rows.size()), is_row_of))
    return fail(errc::invalid_request);
  if (core_->remote == nullptr)
    core_->open_remote({});
  auto job = core_->remote->make_job({});
  job.local_start = end_place(rows.back().facts);
  for (const auto& gap : core_->report.missing) // The border must be the beginning of a segment.
    if (gap.from.number == job.local_start.number)
      job.local_start = gap.to;
  job.added = std::move(rows);
  // The trim of a log that others may get reads the index for its producers.
  job.may_delete_index = core_->writer.policy().unshared;
  return job;
}

bool log::has_remote_job(batch_number start) const noexcept {
  return core_->remote != nullptr && core_->remote->has_job(start) && core_->may_change_part();
}

remote::manifest_job log::take_remote_job(batch_number start) {
  LANCE_CHECK(has_remote_job(start), start.value);
  return core_->remote->make_job(start);
}

void log::finish_remote_job(remote::manifest_job& job) {
  auto& changed = *core_->remote;
  const auto previous = changed.border().number;
  changed.finish(job);
  core_->list_remote_gaps(std::max(previous, changed.border().number));
  front_ = core_->covering_part();
}

// -- retention -----------------------------------------------------------------------------------

namespace {

bool is_closed(const std::shared_ptr<segment>& one) noexcept {
  return one->growing() == nullptr;
}

log_start numbers_after(log_id log, const segment_facts& facts, const index_entry& entry) {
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
// anyway. Other nodes, and earlier starts of this one, may have made longer segments. The
// files of a compacted log are not kept, because its deleted records must leave the disk.
bool worth_keeping(const segment& one, const log_policy& policy, const options& chosen) noexcept {
  const auto full =
      chosen.segment_bytes - chosen.segment_bytes / 8; // the largest batch did not fit
  const auto bytes = one.facts().file_bytes;
  return bytes >= full && bytes <= chosen.segment_bytes && policy.allocate_bytes == 0 &&
         roll_position(policy, chosen) == chosen.segment_bytes && !policy.compaction;
}

} // namespace

std::size_t log::retained_count() const noexcept {
  return (front_ != nullptr ? front_->count() : 0) + core_->from_border().size();
}

segment_facts log::retained_at(std::size_t at) const {
  if (front_ == nullptr)
    return segment_at(at);
  if (at >= front_->count())
    return core_->from_border()[at - front_->count()]->facts();
  const auto found = front_->facts_at(at);
  return found ? *found : *front_->facts_at(0);
}

// The steps double until one has passed the end of the prefix, and then halve. Most prefixes are
// empty, and their search reads no row.
std::size_t log::retained_prefix(std::size_t count,
                                 const std::function<bool(const segment_facts&)>& holds) const {
  std::size_t passed = 0;
  for (std::size_t step = 1; passed < count; step = std::min(2 * step, count)) {
    const auto at = passed + std::min(step - 1, (count - passed) / 2);
    const auto facts =
        front_ != nullptr && at < front_->count() ? front_->facts_at(at) : retained_at(at);
    if (facts && holds(*facts))
      passed = at + 1;
    else
      count = at;
  }
  return passed;
}

std::uint64_t log::retained_bytes(std::size_t from, std::size_t to) const {
  const auto in_front = front_ != nullptr ? front_->count() : 0;
  std::uint64_t bytes = 0;
  if (from < std::min(to, in_front)) {
    const auto end = front_->bytes_before(std::min(to, in_front)).value_or(0);
    bytes = end - std::min(end, front_->bytes_before(from).value_or(end));
  }
  for (auto at = std::max(from, in_front); at < to; ++at)
    bytes += retained_at(at).file_bytes;
  return bytes;
}

retention_plan log::plan_retention(const moment& now) {
  return plan_retention(now, core_->writer.policy().retention);
}

retention_plan log::plan_retention(const moment& now, const retention_policy& policy) {
  if (!policy.limited() || core_->writer.state() == log_state::damaged)
    return {};
  return core_->plan(core_->aging_from_border(now), policy, now, now);
}

deleted_part log::deleted_by(const moment& then, const retention_policy& policy) {
  if (!policy.limited() || core_->writer.state() == log_state::damaged)
    return {};
  auto behind = core_->aging_from_border(now());
  behind.closed = behind.segments.size();
  behind.last_is_active = false;
  const auto gone = core_->plan(std::move(behind), policy, now(), then).drop;
  if (gone == 0)
    return {};
  const auto first = retained_at(0);
  const auto last = retained_at(gone - 1);
  return {last.end_record.value - first.first_record.value,
          last.end_offset.value - first.first_offset.value};
}

segment_removal log::take_before(batch_number number) {
  auto& segments = core_->segments;
  segment_removal removal;
  removal.directory = directory();
  if ((core_->part != nullptr && core_->part->in_doubt()) ||
      (core_->remote != nullptr && core_->remote->in_doubt()))
    return removal;
  if (front_ != nullptr) // The front part would otherwise be followed by a gap.
    number = std::min(number, border());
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
    const auto& facts = (*(end - 1))->facts();
    const auto last = find_number(batch_number{facts.end_number().value - 1});
    if (is_loading(last))
      return removal;
    if (last)
      removal.numbers = numbers_after(id(), facts, last->entry);
    else
      --end; // its numbers cannot be read now: it stays, and carries them
  }
  if (removal.numbers) {
    removal.numbers->compacted = compacted() != nullptr;
    removal.numbers->remote = remote() != nullptr;
  }
  removal.segments = segments.replace(0, static_cast<std::size_t>(end - segments.begin()), {});
  for (const auto& gone : removal.segments)
    core_->writer.images().drop(gone->facts().id);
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
  core_->segments.replace(0, 0, left);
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
