#include "actors/shard/log_state_reports.hpp"

#include <algorithm>
#include <cstring>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "actors/shard/log_readers.hpp"
#include "cluster/health/wording.hpp"
#include "runtime/log.hpp"
#include "storage/format/layout.hpp"

namespace lance::actors {

using runtime::counter;
using runtime::gauge;
using runtime::histogram;
using runtime::log_level;
using storage::log_state;

std::string_view name_of(log_state state) noexcept {
  switch (state) {
  case log_state::open:
    return "open";
  case log_state::no_space:
    return "no_space";
  case log_state::stalled:
    return "stalled";
  case log_state::fenced:
    return "fenced";
  case log_state::damaged:
    return "damaged";
  case log_state::closed:
    break;
  }
  return "closed";
}

std::string_view condition_of(storage::log& files) {
  if (files.state() != log_state::open)
    return name_of(files.state());
  if (files.damage().size() > 0)
    return "corrupt";
  // Recovery reports a log without any file only once, and then lets it begin behind what it had. A
  // log of `__groups` always keeps a snapshot, and gets no coordinator without one.
  const bool lacks_snapshot = is_group_log(files.id()) && files.start_offset() > byte_offset{} &&
                              files.start_offset() == files.durable_end();
  return storage::missing_records(files) > 0 || lacks_snapshot ? "incomplete" : "open";
}

std::uint64_t stored_records(const storage::log& files, record_number start, record_number end) {
  auto stored = end.value - std::min(end, start).value;
  for (const auto& each : files.recovered().missing)
    if (each.from.record >= start && each.to.record <= end)
      stored -= each.to.record.value - each.from.record.value;
  return stored;
}

namespace {

bool is_read_only(log_state state) noexcept {
  return state == log_state::fenced || state == log_state::damaged;
}

// The writes of the write-ahead log are reported by shard_wal, once for all logs.
void report_direct_groups(shard_context& shard, const storage::log_progress& progress,
                          std::uint64_t now) {
  auto& metrics = shard.metrics;
  metrics.add(counter::io_ops_completed, progress.groups);
  metrics.add(counter::io_ops_submitted, progress.groups);
  metrics.observe(histogram::io_write_latency, progress.write_ns);
  metrics.observe(histogram::stage_write, progress.write_ns);
  if (progress.flush_ns > 0) {
    metrics.observe(histogram::io_flush_latency, progress.flush_ns);
    metrics.observe(histogram::stage_flush, progress.flush_ns);
  }
  shard.readers->committed(now, progress.group_bytes / progress.groups, progress.took_ns);
}

void report_commits(shard_context& shard, shard_log& log, const storage::log_progress& progress) {
  const auto now = shard.recent_ns();
  shard.committed = true;
  shard.metrics.add(counter::bytes_written, progress.group_bytes + progress.logged_bytes);
  if (log.unwritten_ns != 0)
    shard.metrics.observe(histogram::ack_latency, now - std::min(now, log.unwritten_ns));
  // Further batches are in the next commit of the log, or wait for the write-ahead log.
  const bool more =
      log.files->writing() ||
      (log.replica.leads() && progress.durable_next < log.replica.core().log().terms.end());
  shard.readers->batches_wait(log, more ? now : 0);
  if (progress.groups > 0)
    report_direct_groups(shard, progress, now);
}

} // namespace

void report_progress(shard_context& shard, shard_log& log, const storage::log_progress& progress) {
  if (progress.groups > 0 || progress.logged_bytes > 0)
    report_commits(shard, log, progress);
  if (progress.failed || progress.state == log_state::stalled)
    shard.readers->batches_wait(log, 0); // readers need not make room for what is not written
  if (progress.state == log.reported_state)
    return;
  const auto severity = progress.state == log_state::open || progress.state == log_state::closed
                            ? log_level::info
                            : log_level::error;
  runtime::log(severity, "log_state",
               {{"log", log.id.value},
                {"directory", log.directory},
                {"from", name_of(log.reported_state)},
                {"to", name_of(progress.state)},
                {"error", progress.failed ? std::strerror(progress.failure.system) : ""}});
  if (severity == log_level::error)
    shard.metrics.add(counter::errors_io);
  report_space(shard, *log.files, log.reported_state);
  const auto before = std::exchange(log.reported_state, progress.state);
  report_journal(shard, *log.files);
  report_condition(shard, *log.files);
  if (is_read_only(before) || is_read_only(progress.state))
    count_read_only(shard);
}

void report_condition(shard_context& shard, storage::log& files) {
  if (shard.options.groups.alone)
    shard.send(shard.routes.metadata, log_condition{files.id(), condition_of(files)});
}

void report_journal(shard_context& shard, const storage::log& files) {
  const auto state = files.state();
  if (files.id() == meta_log && state != log_state::closed)
    shard.send(shard.routes.metadata,
               journal_state{state != log_state::fenced && state != log_state::damaged});
}

// A log that is held has not met a full disk: it was kept from it.
void report_space(shard_context& shard, const storage::log& files, log_state before) {
  const auto now = files.state();
  const auto lacks_space = [](log_state state) {
    return state == log_state::no_space || state == log_state::stalled;
  };
  if (now != before && (lacks_space(now) || lacks_space(before)) &&
      !(shard.lacks_space(files.id()) && now == log_state::no_space))
    shard.send(shard.routes.upkeep, log_space{files.id(), now});
}

void report_missing(shard_context& shard, const storage::log& files) {
  const auto& topic = storage::layout::parent(files.directory());
  for (const auto& each : files.recovered().missing)
    runtime::log(
        log_level::error, "records_missing",
        {{"log", files.id().value},
         {"topic", topic.substr(topic.rfind('/') + 1)},
         {"partition", files.directory().substr(topic.size() + 1)},
         {"records", each.records},
         {"first_record", each.from.record.value},
         {"next_record", each.to.record.value},
         {"offset", each.from.offset.value},
         {"next_offset", each.to.offset.value},
         {"remedy",
          is_group_log(files.id()) ? cluster::internal_log_remedy(groups_name)
          : files.remote() != nullptr && each.to.number <= files.border()
              ? "the partition's remote part has no segments for these records, and consumers "
                "continue at next_offset; the report ends when the partition begins behind them"
              : "another program has deleted files of this partition: stop the node, "
                "put them back and start it; without them consumers continue at "
                "next_offset"}});
  if (!files.recovered().missing.empty())
    count_missing(shard);
}

void count_missing(shard_context& shard) {
  std::uint64_t missing = 0;
  for (const auto& [id, log] : shard.logs)
    missing += log.files != nullptr ? storage::missing_records(*log.files) : 0;
  shard.metrics.set(gauge::missing_records, static_cast<double>(missing));
}

void count_read_only(shard_context& shard) {
  double count = 0;
  for (const auto& [id, log] : shard.logs)
    count += log.files != nullptr && is_read_only(log.files->state());
  shard.metrics.set(gauge::fenced_logs, count);
}

} // namespace lance::actors
