#include "actors/metadata/journal.hpp"

#include <algorithm>
#include <vector>

#include "actors/messages/group_logs.hpp"
#include "cluster/entries/entry.hpp"
#include "cluster/metadata/duties.hpp"
#include "cluster/metadata/replication_factor.hpp"
#include "runtime/buffer_pool.hpp"
#include "runtime/log.hpp"
#include "storage/format/layout.hpp"
#include "storage/format/times.hpp"
#include "storage/log/appender.hpp"
#include "storage/log/log.hpp"
#include "storage/log/reader.hpp"
#include "storage/node/log_extents.hpp"

namespace lance::actors {

namespace {

/// A read that has ended when start() returns, as reads of a disk without ring and helper do.
struct inline_read final : storage::read_operation {
  result<storage::read_outcome> outcome = fail(errc::internal);
  void finished(result<storage::read_outcome> what) override { outcome = what; }
};

} // namespace

namespace {

result<applied_entry> apply_topic(journal_contents& to, byte_view entry) {
  const auto decoded = cluster::decode_metadata(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  applied_entry done;
  if (auto changed = to.topics.apply(*decoded))
    done.topic = std::move(*changed);
  else
    done.refusal = changed.error().code;
  if (done.topic && cluster::resets_factors(*decoded))
    done.logs = cluster::reset_factors(done.topic->row, to.places);
  // Whether or not the table still knows the topic: its creation may lie before the journal's
  // start, while commits of its consumers lie after it.
  if (const auto* gone = std::get_if<cluster::topic_deleted>(&*decoded)) {
    (void)to.offsets.apply(cluster::offsets_dropped{log_id{gone->id.value}});
    done.logs = to.places.topic_deleted(gone->id);
    to.bucket.log_deleted(log_id{gone->id.value});
    for (const auto log : done.logs) {
      (void)to.offsets.apply(cluster::offsets_dropped{log});
      to.bucket.log_deleted(log);
    }
    done.tees = to.tees.topic_deleted(gone->id);
    done.mirrors = done.topic && to.mirrors.topic_deleted(done.topic->row.name);
  }
  return done;
}

result<applied_entry> apply_place(journal_contents& to, byte_view entry) {
  const auto decoded = cluster::decode_topology(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  applied_entry done;
  if (const auto* placed = std::get_if<cluster::log_placed>(&*decoded))
    if (const auto* known = to.places.find(placed->row.log);
        known != nullptr && *known == placed->row)
      return done; // what this node had assumed
  to.bucket.follow(*decoded, to.places);
  if (const auto taken = to.places.apply(*decoded); !taken) {
    done.refusal = taken.error().code;
    return done;
  }
  if (const auto* placed = std::get_if<cluster::log_placed>(&*decoded))
    done.logs.push_back(placed->row.log);
  else if (const auto* moved = std::get_if<cluster::log_start_moved>(&*decoded))
    done.logs.push_back(moved->log);
  else if (std::holds_alternative<cluster::formats_raised>(*decoded))
    done.formats = true;
  else
    done.nodes = !std::holds_alternative<cluster::next_partition_log>(*decoded);
  if (const auto* gone = std::get_if<cluster::node_removed>(&*decoded))
    done.removed_node = gone->id;
  return done;
}

result<applied_entry> apply_offset(journal_contents& to, byte_view entry) {
  const auto decoded = cluster::decode_offset(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  applied_entry done;
  if (const auto taken = to.offsets.apply(*decoded); !taken)
    done.refusal = taken.error().code;
  return done;
}

result<applied_entry> apply_right(journal_contents& to, byte_view entry) {
  const auto decoded = cluster::decode_security(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  applied_entry done;
  if (const auto taken = to.rights.apply(*decoded); !taken)
    done.refusal = taken.error().code;
  done.rights = done.refusal == errc{};
  return done;
}

result<applied_entry> apply_tee(journal_contents& to, byte_view entry) {
  const auto decoded = cluster::decode_tee_entry(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  applied_entry done;
  if (const auto taken = to.tees.apply(*decoded); !taken)
    done.refusal = taken.error().code;
  done.tees = done.refusal == errc{};
  return done;
}

result<applied_entry> apply_mirror(journal_contents& to, byte_view entry) {
  const auto decoded = cluster::mirror::decode_mirror_entry(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  applied_entry done;
  if (const auto taken = to.mirrors.apply(*decoded); !taken)
    done.refusal = taken.error().code;
  const auto* marks = std::get_if<cluster::mirror::mirror_marks_changed>(&*decoded);
  const bool only_confirms = marks != nullptr && marks->marked.empty() && marks->unmarked.empty();
  done.mirrors = done.refusal == errc{} && !only_confirms;
  return done;
}

result<applied_entry> apply_bucket(journal_contents& to, byte_view entry) {
  const auto decoded = cluster::remote::decode_bucket_entry(entry);
  if (!decoded)
    return tl::unexpected{decoded.error()};
  applied_entry done;
  if (const auto taken = to.bucket.apply(*decoded, to.topics, to.places); !taken)
    done.refusal = taken.error().code;
  return done;
}

void pass_summary(journal_contents& to, bool begins) {
  if (to.whole)
    return;
  if (begins) {
    to.topics = to.topics.emptied();
    to.places = cluster::topology{};
    to.offsets = cluster::consumer_offsets{};
    to.rights = cluster::security{};
    to.tees = cluster::tees{};
    to.mirrors = cluster::mirror::mirrors{};
    to.bucket = cluster::remote::bucket_table{};
  }
  to.whole = !begins && to.summing;
  to.summing = begins;
}

} // namespace

result<applied_entry> apply_entry(journal_contents& to, byte_view entry) {
  const auto kind = cluster::kind_of(entry);
  if (!kind)
    return tl::unexpected{kind.error()};
  result<applied_entry> done = fail(errc::unsupported);
  switch (cluster::family_of(*kind)) {
  case cluster::entry_family::metadata:
    done = apply_topic(to, entry);
    break;
  case cluster::entry_family::topology:
    done = apply_place(to, entry);
    break;
  case cluster::entry_family::consumer_offsets:
    done = apply_offset(to, entry);
    break;
  case cluster::entry_family::tees:
    done = apply_tee(to, entry);
    break;
  case cluster::entry_family::mirrors:
    done = apply_mirror(to, entry);
    break;
  case cluster::entry_family::bucket:
    done = apply_bucket(to, entry);
    break;
  case cluster::entry_family::summary:
    pass_summary(to, *kind == cluster::entry_kind::summary_begins);
    done = applied_entry{};
    break;
  case cluster::entry_family::security:
    done = apply_right(to, entry);
    break;
  }
  if (done) {
    ++to.entries;
    to.refused += done->refusal == errc{} ? 0 : 1;
  }
  return done;
}

std::vector<std::vector<std::byte>> snapshot_of(const journal_contents& tables) {
  auto entries = table_entries_of(tables);
  entries.insert(entries.begin(), cluster::encode_summary_begins());
  entries.push_back(cluster::encode_summary_ends());
  return entries;
}

std::vector<std::vector<std::byte>> table_entries_of(const journal_contents& tables) {
  auto entries = tables.topics.snapshot();
  const auto add = [&](std::vector<std::vector<std::byte>> part) {
    entries.insert(entries.end(), std::make_move_iterator(part.begin()),
                   std::make_move_iterator(part.end()));
  };
  if (!(tables.places == cluster::topology{}))
    add(tables.places.snapshot());
  add(tables.offsets.snapshot());
  add(tables.rights.snapshot());
  add(tables.tees.snapshot());
  add(tables.mirrors.snapshot());
  add(tables.bucket.snapshot());
  return entries;
}

bool journal_contents::empty() const {
  const auto& made = places.internal_starts(); // those of consumer groups, with the first of them
  return topics.topics().empty() && offsets == cluster::consumer_offsets{} &&
         rights.tokens().rows().empty() && rights.rules().rules().empty() &&
         rights.quotas().empty() && tees == cluster::tees{} && mirrors.links().empty() &&
         !bucket.has_bucket() &&
         std::ranges::none_of(made, [](const auto& each) { return is_group_log(each.first); });
}

namespace {

constexpr std::string_view journal_remedy =
    "put an intact copy of the directory back. Without a copy, start the node on an empty data "
    "directory: a cluster fills it again, and a single node needs lnc restore DIR";

/// The journal, open without any actor. `cache` outlives it.
result<std::unique_ptr<storage::log>>
open_journal(storage::disk& door, storage::data_dir& home, const runtime::clock& time,
             const storage::options& chosen, storage::tail_cache& cache, std::string& explanation,
             log_id log = meta_log) {
  storage::log_environment environment;
  environment.door = &door;
  environment.cache = &cache;
  environment.clock = &time;
  environment.copied = home.copied();
  environment.quarantine = home.quarantine();
  environment.formats = &home.formats();
  environment.chosen = chosen;
  storage::log_policy policy;
  policy.log = log;
  policy.directory = log == meta_log
                         ? home.log_directory(meta_name, 0)
                         : home.log_directory(groups_name, log.value - cluster::internal_logs);
  policy.direct = false;
  policy.allocate_bytes = log == meta_log ? journal_allocate_bytes : 0;
  policy.read_whole = true;
  auto opened = storage::log::open(environment, policy);
  if (!opened) {
    explanation = "the metadata log in " + policy.directory +
                  " cannot be opened: " + describe_error(opened.error());
    return opened;
  }
  if ((*opened)->state() == storage::log_state::damaged) {
    explanation = "the metadata log in " + policy.directory +
                  " is corrupted in a part that was durable; nothing was deleted. Check it with "
                  "`lnc segment verify`, and " +
                  std::string{journal_remedy};
    return fail(errc::corrupt);
  }
  return opened;
}

} // namespace

result<read_tables> read_journal(storage::disk& door, storage::data_dir& home,
                                 const runtime::clock& time, const storage::options& chosen,
                                 journal_contents contents, std::string& explanation) {
  storage::tail_cache cache{0};
  auto opened = open_journal(door, home, time, chosen, cache, explanation);
  if (!opened)
    return tl::unexpected{opened.error()};
  auto& log = **opened;
  const auto& directory = log.directory();
  auto pool = runtime::buffer_pool::make({.count = 2, .buffer_bytes = 256 * KiB});
  if (!pool)
    return tl::unexpected{pool.error()};
  storage::reader reader{**pool, chosen};
  contents.whole = log.start_number() == batch_number{1};
  std::vector<std::byte> room(1 * MiB);
  inline_read read;
  read.shape = storage::read_shape::batches;
  read.start = log.start_offset();
  while (read.start < log.durable_end()) {
    read.into = room;
    read.batches.clear();
    reader.start(read, log);
    if (!read.outcome) {
      explanation = "the metadata log in " + directory + " cannot be read at offset " +
                    std::to_string(read.start.value) + ": " + describe_error(read.outcome.error());
      if (read.outcome.error().code == errc::corrupt)
        explanation += "; " + std::string{journal_remedy};
      return tl::unexpected{read.outcome.error()};
    }
    std::size_t at = 0;
    for (const auto& each : read.batches) {
      const auto length = each.entry.payload_length;
      if (at + length > read.outcome->bytes)
        break;
      if (auto applied = apply_entry(contents, byte_view{room}.subspan(at, length)); !applied) {
        explanation = "the metadata log in " + directory +
                      " contains an entry that this version does not know (batch " +
                      std::to_string(each.number.value) +
                      "): start the newer version that wrote it";
        return tl::unexpected{applied.error()};
      }
      at += length;
    }
    if (read.outcome->next <= read.start)
      break;
    read.start = read.outcome->next;
  }
  if (!contents.whole) {
    explanation = "the metadata log in " + directory +
                  " lacks its beginning: another program has deleted files there. Nothing was "
                  "changed: put them back";
    return fail(errc::corrupt);
  }
  return read_tables{std::move(contents), read.start};
}

namespace {

/// One thread plays ingestion and storage: appends, writes, and waits for the disk.
class journal_appender {
 public:
  journal_appender(storage::log& log, const storage::options& chosen, runtime::buffer_pool& pool,
                   const storage::data_dir& home, const runtime::clock& time)
      : log_(log), time_(time), formats_(home.formats().level()),
        to_(log.start(), chosen, pool, {home.identity().id, 0}) {}

  /// Errors: io_failed, read_only.
  result<> append(byte_view entry) {
    storage::append_request request;
    request.payload = {&entry, 1};
    request.payload_crc = wire::checksum(request.payload_sum, entry);
    request.record_count = 1;
    request.wall_ns = time_.wall_ns();
    request.elapsed_ns = storage::elapsed_ns(time_);
    request.formats = formats_;
    for (const auto since_ns = time_.steady_ns();;) {
      const auto sealed = to_.append(request);
      if (sealed)
        return {};
      if (sealed.error().code != errc::exhausted || time_.steady_ns() - since_ns > patience_ns)
        return tl::unexpected{sealed.error()};
      if (const auto written = write(); !written)
        return written;
      (void)to_.release_idle();
    }
  }
  /// All of it is durable on return.
  result<> finish() {
    for (const auto since_ns = time_.steady_ns();;) {
      if (const auto written = write(); !written || log_.idle())
        return written;
      if (time_.steady_ns() - since_ns > patience_ns)
        return fail(errc::timed_out);
    }
  }

 private:
  static constexpr std::uint64_t patience_ns = 60 * s_in_ns;

  result<> write() {
    while (to_.collect(run_))
      log_.submit(run_);
    log_.pump(time_.steady_ns());
    log_.tick(time_.steady_ns());
    const auto now = log_.take_progress();
    if (now.grant_changed)
      to_.set_grant(now.grant);
    return now.failed ? tl::unexpected{now.failure} : result<>{};
  }

  storage::log& log_;
  const runtime::clock& time_;
  const std::uint32_t formats_;
  storage::appender to_;
  storage::sealed_run run_;
};

} // namespace

result<> append_to_journal(storage::disk& door, storage::data_dir& home, const runtime::clock& time,
                           std::span<const std::vector<std::byte>> entries,
                           std::string& explanation, log_id log) {
  const storage::options chosen;
  auto pool = runtime::buffer_pool::make({.count = 64, .buffer_bytes = 256 * KiB});
  if (!pool)
    return tl::unexpected{pool.error()};
  storage::tail_cache cache{0};
  auto opened = open_journal(door, home, time, chosen, cache, explanation, log);
  if (!opened)
    return tl::unexpected{opened.error()};
  journal_appender to{**opened, chosen, **pool, home, time};
  result<> done;
  for (const auto& entry : entries)
    if (done = to.append(entry); !done)
      break;
  if (done)
    done = to.finish();
  if (!done)
    explanation = "the metadata log in " + (*opened)->directory() +
                  " cannot be written: " + describe_error(done.error());
  return done;
}

std::vector<cluster::topology_entry> place_on(node_id self, journal_contents& tables) {
  std::vector<cluster::topology_entry> made;
  const auto place = [&](const cluster::topic& row) {
    for (;;) {
      auto planned = cluster::logs_to_place(tables.places, row, {}, self);
      if (planned.empty())
        return;
      for (auto& each : planned) {
        (void)tables.places.apply(each);
        made.push_back(std::move(each));
      }
    }
  };
  place(tables.topics.default_topic());
  for (const auto& [id, row] : tables.topics.topics())
    place(row);
  return made;
}

result<> set_aside_unknown(storage::data_dir& home, storage::log_extents& extents,
                           const journal_contents& tables, node_id self) {
  extents.forget_if([&](log_id log) {
    const auto* row = tables.places.find(log);
    return log.value < cluster::internal_logs && (row == nullptr || !row->open_on(self));
  });
  (void)extents.save_forgotten(); // The periodic save retries it.
  const auto topic_directory = [&](std::string_view name) {
    return storage::layout::parent(home.log_directory(name, 0));
  };
  std::vector<std::string> known{topic_directory(meta_name), topic_directory(groups_name)};
  for (const auto& [log, row] : tables.places.logs())
    if (const auto* topic = tables.topics.find(row.topic); topic != nullptr && row.open_on(self))
      known.push_back(home.log_directory(topic->name, row.partition));
  const auto moved = home.set_aside_unknown(known);
  if (!moved)
    return tl::unexpected{moved.error()};
  for (const auto& path : *moved)
    runtime::log(runtime::log_level::warning, "unknown_topic_quarantined",
                 {{"directory", path},
                  {"remedy", "no topic uses this directory: its deletion was interrupted, it was "
                             "deleted or moved while this node was down, or its topic was lost. "
                             "Check it with lnc segment dump, and delete it if it is not needed"}});
  return {};
}

} // namespace lance::actors
