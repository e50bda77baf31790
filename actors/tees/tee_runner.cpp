#include "actors/tees/tee_runner.hpp"

#include <algorithm>

#include "actors/net/own_node.hpp"
#include "runtime/log.hpp"
#include "wire/tee_target.hpp"

namespace lance::actors {

using client::deadline;
using client::outcome;
using runtime::log_level;

namespace {

/// What is asked of this node itself: longer than any pause of its own, shorter than anybody's
/// patience at its end.
constexpr std::chrono::milliseconds own_patience{2000};
/// The last word before the end.
constexpr std::chrono::milliseconds last_patience{1000};

tee_means ending(tee_means means, const client::wakeup& end, const std::atomic<bool>& stopped) {
  means.inner = actors::ending(std::move(means.inner), end, stopped);
  means.outer = actors::ending(std::move(means.outer), end, stopped);
  return means;
}

bool lacks_records(const tee_load& load) noexcept {
  const auto bounds = load.batches.compaction();
  if (!bounds)
    return false;
  auto offset = load.from.offset;
  auto record = load.from_record;
  for (auto batches = load.batches; const auto batch = batches.next();) {
    const auto& entry = batch->entry;
    // Without the cursor's record, the previous batch may have lost its last records unseen.
    if (entry.sparse || entry.offset > offset ||
        (record ? entry.first_record > *record : entry.first_record < bounds->border))
      return true;
    offset = byte_offset{entry.offset.value + entry.payload_length};
    record = record_number{entry.first_record.value + entry.record_count};
  }
  return false;
}

// Returns whether the tee's progress within a load depends on the records of each batch, so that a
// deletion inside a batch needs a new epoch. A filter may then pass nothing of the batch, and an
// HTTP sink counts the bytes of the lines that it has delivered.
bool counts_by_records(const cluster::tee& row) {
  const auto target = wire::parse_tee_target(row.to);
  return !row.key_prefix.empty() || row.sample != wire::tee_sample_all ||
         (target && target->kind == wire::tee_kind::http);
}

} // namespace

tee_runner::tee_runner(tee_task task, tee_means means, const tee_pace& pace,
                       std::function<void()> ended)
    : task_(std::move(task)), means_(std::move(means)), course_(task_.row.cursor, pace),
      self_(to_own_node(ending(means_.inner, stopping_, stopped_), own_patience)), node_(self_),
      connector_(self_), sink_(make_tee_sink(task_, ending(means_, stopping_, stopped_))),
      ended_(std::move(ended)), thread_([this] { run(); }) {}

tee_runner::~tee_runner() {
  stop();
  thread_.join();
}

void tee_runner::stop() noexcept {
  stopped_.store(true);
  stopping_.wake();
}

void tee_runner::run() {
  runtime::log(log_level::info, "tee_started",
               {{"tee", task_.row.id},
                {"topic", task_.topic},
                {"to", task_.row.to},
                {"offset", task_.row.cursor.offset.value}});
  while (!stopped_.load()) {
    const auto step = course_.next(deadline::now_ns());
    switch (step.what) {
    case tee_course::deed::read:
      read(deadline::at_ns(step.until_ns));
      break;
    case tee_course::deed::deliver:
      deliver();
      break;
    case tee_course::deed::tell:
      find_committed_end();
      tell(node_);
      break;
    case tee_course::deed::rest:
      stopping_.wait(deadline::at_ns(step.until_ns));
      break;
    }
    show();
  }
  client::admin last{to_own_node(means_.inner, last_patience)};
  if (course_.has_news())
    tell(last);
  runtime::log(log_level::info, "tee_stopped",
               {{"tee", task_.row.id}, {"offset", course_.cursor().offset.value}});
  ended_();
}

void tee_runner::show() noexcept {
  figures_.lag_bytes.store(course_.lag_bytes(), std::memory_order_relaxed);
  figures_.retrying.store(course_.retrying(), std::memory_order_relaxed);
}

// One line when trouble begins; how it goes on is in the figures and in the list of tees. A log
// that is being opened, or finds another leader, is none.
void tee_runner::stumble(const client::failure& why) {
  if (stopped_.load())
    return;
  noted_ = noted_ && course_.retrying();
  if (!noted_ && why.code != errc::forward_failed) {
    noted_ = true;
    runtime::log(log_level::warning, "tee_retries",
                 {{"tee", task_.row.id}, {"to", task_.row.to}, {"problem", client::to_text(why)}});
  }
  figures_.retries.fetch_add(1, std::memory_order_relaxed);
  const std::chrono::nanoseconds asked = client::asked_to_wait(why);
  course_.failed(client::to_text(why), deadline::now_ns(),
                 static_cast<std::uint64_t>(asked.count()));
}

// --- reading -----------------------------------------------------------------------------------

void tee_runner::read(deadline until) {
  load_.reset();
  auto load = fetch(until);
  if (!load) {
    log_.reset();
    if (load.error().code != errc::offset_out_of_range)
      return stumble(load.error());
    // The log is shorter than it was: its topic promises no more (durability written or memory).
    const auto end = node_.lookup(task_.log, wire::lookup_kind::latest);
    if (!end)
      return stumble(end.error());
    runtime::log(log_level::warning, "tee_source_truncated",
                 {{"tee", task_.row.id},
                  {"offset", course_.cursor().offset.value},
                  {"end", end->offset.value}});
    next_record_ = end->first_record;
    return course_.jump(end->offset);
  }
  const auto& head = load->batches.head();
  course_.saw_end(head.end);
  auto batches = load->batches;
  const auto first = batches.next();
  const auto bounds = batches.compaction();
  // Without a batch between the cursor and the end, those that were there are deleted.
  const auto found = first ? first->entry.offset : head.end;
  if ((bounds ? bounds->first_offset : found) > course_.cursor().offset)
    return pass_over();
  if (!first)
    return course_.worked();
  if (bounds && bounds->first_offset == course_.cursor().offset)
    next_record_ = bounds->first_record;
  load->from_record = next_record_;
  load->compacted = lacks_records(*load);
  if (!load->compacted)
    next_record_ = first->entry.first_record;
  watch_tombstones(*load, first->entry);
  load_ = std::move(*load);
  const bool trimmed = load_->batches.head().start_record > first->entry.first_record;
  course_.loaded(load_->compacted || (trimmed && counts_by_records(task_.row)));
}

void tee_runner::watch_tombstones(const tee_load& load, const wire::batch_entry& first) {
  const auto bounds = load.batches.compaction().value_or(wire::compaction_bounds{});
  const auto offset = load.from.offset;
  if (!tombstones_) {
    tombstones_.emplace();
    // A tee at the log start offset is not always new: a deletion may have caught up with it.
    const auto& saved = task_.row.cursor;
    if (offset > bounds.first_offset || saved.epoch > 0 || saved.sequence > 0)
      tombstones_->resume();
  }
  const auto reached =
      next_record_.value_or(first.offset <= offset ? first.first_record : bounds.first_record);
  if (!tombstones_->missed(reached, bounds.clean_end, bounds.horizon))
    return;
  runtime::log(
      log_level::warning, "tee_tombstones_missed",
      {{"tee", task_.row.id},
       {"topic", task_.topic},
       {"partition", task_.row.partition},
       {"before_record", bounds.horizon.value},
       {"reason", wire::tee_tombstones_reason},
       {"remedy", "copy the topic again into an empty target, and raise delete.retention.ms"}});
  note_gap({offset, offset, {}, {}, bounds.horizon});
}

void tee_runner::note_gap(const wire::tee_gap& gap) {
  if (gaps_.size() == wire::tee_gaps_max)
    gaps_.erase(gaps_.begin());
  gaps_.push_back(gap);
}

// The log begins behind the cursor.
void tee_runner::pass_over() {
  const auto begin = node_.lookup(task_.log, wire::lookup_kind::earliest);
  if (!begin)
    return stumble(begin.error());
  wire::tee_gap gap{course_.cursor().offset, begin->offset, next_record_, {}};
  if (gap.to <= gap.from) // the log was cut and filled again meanwhile
    return course_.worked();
  if (next_record_ && begin->first_record >= *next_record_)
    gap.records = begin->first_record.value - next_record_->value;
  runtime::log(log_level::warning, "tee_records_missed",
               {{"tee", task_.row.id},
                {"topic", task_.topic},
                {"partition", task_.row.partition},
                {"from", gap.from.value},
                {"to", gap.to.value},
                {"records", gap.records ? std::to_string(*gap.records) : "unknown"},
                {"first_record", gap.records ? std::to_string(gap.record->value) : "unknown"},
                {"reason", "retention deleted these records before they were copied"}});
  figures_.passed_over_bytes.fetch_add(gap.to.value - gap.from.value, std::memory_order_relaxed);
  figures_.passed_over_records.fetch_add(gap.records.value_or(0), std::memory_order_relaxed);
  note_gap(gap);
  next_record_ = begin->first_record;
  course_.jump(begin->offset);
}

outcome<tee_load> tee_runner::fetch(deadline until) {
  if (!log_) {
    auto line = connector_.connect(deadline::after(own_patience));
    if (!line)
      return tl::unexpected{line.error()};
    log_ = std::move(*line);
  }
  const auto wait_ms = std::min<std::uint64_t>(until.left_ns() / ms_in_ns, wire::fetch_wait_ms_max);
  const auto asked = wire::encode(
      wire::fetch_batches_request{task_.log, course_.cursor().offset, course_.batch_bytes(),
                                  static_cast<std::uint32_t>(wait_ms), 1, true, false,
                                  connector_.offers(wire::compaction_feature)});
  const auto reply =
      log_->call(wire::control_header(wire::command::fetch_batches), asked,
                 deadline::after(std::chrono::milliseconds{wait_ms} + means_.timeout));
  if (!reply)
    return tl::unexpected{reply.error()};
  if (!reply->is(wire::command::batches_reply))
    return tl::unexpected{client::failure_of_reply(reply->payload, "this node", task_.topic)};
  const auto batches = wire::batches_view::decode(reply->payload);
  if (!batches)
    return client::refuse(errc::bad_frame, "the reply is invalid");
  return tee_load{course_.cursor(), batches->head().next, *batches};
}

// --- delivering --------------------------------------------------------------------------------

void tee_runner::deliver() {
  load_->from = course_.cursor();
  const auto done = sink_->deliver(*load_, deadline::after(means_.timeout));
  if (done) {
    figures_.copied_bytes.fetch_add(done->offset.value - load_->from.offset.value,
                                    std::memory_order_relaxed);
    for (auto batches = load_->batches; const auto batch = batches.next();)
      next_record_ = record_number{batch->entry.first_record.value + batch->entry.record_count};
    return course_.delivered(*done);
  }
  switch (done.error().code) {
  case errc::unknown_producer:
  case errc::out_of_sequence:
  case errc::fenced:
    course_.forgotten();
    break;
  case errc::too_large:
    if (course_.take_less())
      return;
    break;
  case errc::timed_out:
  case errc::closed:
    course_.falter();
    break;
  default:
    break;
  }
  stumble(done.error());
  // Producers go on meanwhile: how far behind the tee is shows here.
  if (const auto end = node_.lookup(task_.log, wire::lookup_kind::latest))
    course_.saw_end(end->offset);
}

// Fetches tell only the stable end, but the target also lacks the records behind an open
// transaction. A tee in trouble must not delay its report by another request that may fail.
void tee_runner::find_committed_end() {
  if (course_.retrying())
    return;
  if (const auto end = node_.uncommitted_lookup(task_.log, wire::lookup_kind::latest))
    course_.saw_committed_end(end->offset);
}

// Refused, the tee is another one by now, and whoever started this one ends it soon.
void tee_runner::tell(client::admin& to) {
  auto report = course_.report();
  report.id = task_.row.id;
  report.producer = task_.row.producer;
  report.node = task_.node;
  report.passed_over = gaps_;
  course_.told(deadline::now_ns(), to.report_tee(report).has_value());
}

} // namespace lance::actors
