// `lnc export`: one partition, as it is now, into a file like those of a backup (slice_file.hpp).
#include <algorithm>
#include <memory>
#include <optional>
#include <set>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/admin/admin.hpp"
#include "client/admin/retention.hpp"
#include "client/cli/backup/commit_watch.hpp"
#include "client/cli/backup/copy_cursor.hpp"
#include "client/cli/backup/slice_file.hpp"
#include "client/cli/backup/unstable_reader.hpp"
#include "client/cli/commands/commands.hpp"
#include "client/cli/input/interrupt.hpp"
#include "client/cli/input/option_checks.hpp"
#include "client/cli/input/plain_file.hpp"
#include "client/cli/input/units.hpp"
#include "client/cli/output/progress.hpp"
#include "client/cli/servers/batch_fetcher.hpp"

namespace lance::client::cli {

namespace {

struct export_options {
  std::string topic;
  std::string file;
  std::optional<std::uint32_t> partition;
};

class export_command {
 public:
  export_command(context& shared, const export_options& options)
      : shared_(shared), options_(options), bar_(shared, "export"), commits_(shared.connection()) {}

  exit_code run() {
    admin asking{shared_.connection()};
    const auto described = asking.describe_topic(options_.topic);
    if (!described)
      return shared_.give_up(described.error());
    if (const auto shown = require_settings(described->topic); !shown)
      return shared_.give_up(shown.error());
    const auto& all = described->partitions;
    if (!options_.partition && all.size() != 1)
      return shared_.wrong_usage("export: topic '" + options_.topic + "' has " +
                                 std::to_string(all.size()) +
                                 " partitions, and a file holds one: choose it with --partition");
    const auto partition = options_.partition.value_or(0);
    const auto found = std::ranges::find(all, partition, &wire::partition_info::partition);
    if (found == all.end())
      return shared_.give_up({errc::topic_not_found,
                              false,
                              {},
                              options_.topic,
                              "it has no partition " + std::to_string(partition)});
    wait_for_commits(asking, found->log);
    // From who leads it: the one that described the topic may be behind.
    // A stable end that is read after the committed end lies before it only at an open transaction.
    const auto committed = asking.uncommitted_lookup(found->log, wire::lookup_kind::latest);
    const auto first =
        committed ? asking.lookup(found->log, wire::lookup_kind::earliest) : committed;
    const auto last = first ? asking.lookup(found->log, wire::lookup_kind::latest) : first;
    if (!last)
      return shared_.give_up(last.error());
    // Records before the first one may be deleted, and are in the same batch.
    const auto batch =
        asking.uncommitted_lookup(found->log, wire::lookup_kind::record, first->first_record.value);
    if (!batch)
      return shared_.give_up(batch.error());
    const wire::log_begin start{first->offset,
                                batch->offset == first->offset &&
                                        first->offset < std::max(committed->offset, last->offset)
                                    ? std::min(batch->first_record, first->first_record)
                                    : first->first_record};
    start_ = place_ = start;
    if (start.record < first->first_record)
      deleted_before_ = first->first_record;
    watch_for_interrupts();
    if (const auto begun = begin(
            {described->topic.name, partition, start, described->topic.policy, deleted_before_});
        !begun)
      return disk_trouble(begun.error());
    return copy(asking, found->log, last->offset, committed->offset);
  }

 private:
  // A transaction that the partition shows as open may be committed, with its marker on the way. An
  // export needs no coordinator: if none answers, finish() names the transactions as doubtful.
  void wait_for_commits(admin& server, log_id log) {
    const auto committed = server.uncommitted_lookup(log, wire::lookup_kind::latest);
    const auto stable = committed ? server.lookup(log, wire::lookup_kind::latest) : committed;
    if (stable && stable->offset < committed->offset)
      coordinators_answer_ = commits_.wait_for_markers().has_value();
  }

  result<> begin(const file_description& description) {
    const bool streamed = options_.file == standard_stream;
    auto opened = runtime::user_file::begin(streamed ? "/dev/stdout" : options_.file);
    if (!opened)
      return tl::unexpected{opened.error()};
    to_standard_output_ = opened->is_standard_output();
    auto begun = slice_writer::begin(std::move(*opened), description);
    if (!begun)
      return tl::unexpected{begun.error()};
    file_ = std::move(*begun);
    return {};
  }

  exit_code copy(admin& server, log_id log, byte_offset stable_end, byte_offset end) {
    for (unsigned retries = 0;; ++retries) {
      if (const auto copied = copy_stable_part(log, stable_end); copied != exit_code::done)
        return copied;
      if (std::max(place_.offset, stable_end) >= end)
        return finish();
      unstable_reader reader{shared_.connection(), log, place_, end};
      const auto intact = reader.find_outcomes();
      if (!intact)
        return fetch_trouble(intact.error());
      if (*intact)
        return copy_unstable_part(reader);
      if (interrupted() || retries == unstable_retries_max)
        return unstable_part_lost();
      // Compaction or retention has passed the stable end, so the log has a later one.
      const auto later = server.lookup(log, wire::lookup_kind::latest);
      if (!later)
        return fetch_trouble(later.error());
      stable_end = later->offset;
    }
  }

  exit_code copy_unstable_part(unstable_reader& reader) {
    while (!reader.done()) {
      const auto batch = reader.next();
      if (!batch)
        return fetch_trouble(batch.error());
      if (!*batch)
        return unstable_part_lost();
      if (const auto added = file_->add(**batch, reader.place().offset); !added)
        return disk_trouble(added.error());
    }
    open_transactions_ = reader.open_producers();
    return finish();
  }

  exit_code unstable_part_lost() {
    if (interrupted())
      return stopped(exit_code::failed, "interrupted; no complete export was written");
    return stopped(exit_code::unavailable,
                   "topic '" + options_.topic +
                       "': compaction or retention overtook the export; no complete export was "
                       "written, try again");
  }

  // An export copies the batches that existed at its start, and those that supersede removed ones.
  exit_code copy_stable_part(log_id log, byte_offset end) {
    batch_fetcher fetcher{shared_.connection(), log};
    for (copy_cursor cursor{place_, end, place_ != start_}; !cursor.done();) {
      const auto next = cursor.next().offset;
      if (interrupted())
        return stopped(exit_code::failed, "interrupted; no complete export was written");
      const auto batch = fetcher.next(next);
      if (!batch)
        return fetch_trouble(batch.error());
      if (!*batch && fetcher.log_end() < cursor.end())
        return stopped(exit_code::failed, "topic '" + options_.topic + "' ends at offset " +
                                              std::to_string(next.value) + ", before " +
                                              std::to_string(cursor.end().value));
      const auto at_gap = !*batch || cursor.needs_log_start((*batch)->entry, fetcher.reply())
                              ? fetcher.reaches_back_to(next)
                              : outcome<bool>{false};
      if (!at_gap)
        return fetch_trouble(at_gap.error());
      if (!*batch)
        return *at_gap ? exit_code::done : overtaken_at(next);
      const auto verdict = cursor.judge((*batch)->entry, fetcher.reply(), *at_gap);
      if (verdict == copy_cursor::verdict::tombstones_missed)
        return stopped(exit_code::unavailable,
                       "topic '" + options_.topic +
                           "': compaction removed tombstones during the export; no complete export "
                           "was written, try again or raise delete.retention.ms");
      if (verdict != copy_cursor::verdict::follows)
        return overtaken_at(next);
      cursor.advance((*batch)->entry, fetcher.reply());
      if (const auto added = file_->add(**batch, cursor.next().offset); !added)
        return disk_trouble(added.error());
      place_ = cursor.next();
      bar_.show(place_.offset.value - start_.offset.value,
                cursor.end().value - start_.offset.value);
    }
    return exit_code::done;
  }

  exit_code overtaken_at(byte_offset next) {
    return stopped(exit_code::unavailable,
                   "topic '" + options_.topic + "': retention deleted offset " +
                       std::to_string(next.value) +
                       " during the export; no complete export was written, try again");
  }

  exit_code finish() {
    const auto kept = file_->keep();
    if (!kept)
      return disk_trouble(kept.error());
    bar_.clear();
    if (!open_transactions_.empty()) {
      const auto doubtful = coordinators_answer_ ? commits_.doubtful(open_transactions_).size()
                                                 : open_transactions_.size();
      shared_.notice("left out the records of " +
                     show_count(open_transactions_.size(), "open transaction") +
                     (doubtful == 0 ? ""
                                    : "; " + std::to_string(doubtful) +
                                          " may be committed already: see 'lnc transaction list'"));
    }
    tell(*kept);
    return exit_code::done;
  }

  exit_code stopped(exit_code end, const std::string& why) {
    bar_.clear();
    shared_.complain(why);
    return end;
  }
  exit_code disk_trouble(const error& what) {
    return stopped(exit_code::failed, options_.file + ": " + describe_error(what));
  }
  exit_code fetch_trouble(failure why) {
    bar_.clear();
    why.topic = options_.topic;
    return shared_.give_up(why);
  }

  void tell(const saved_slice& slice) {
    const auto records = records_of({slice.start, slice.end, {slice}, {}, deleted_before_});
    const nlohmann::ordered_json told{{"topic", options_.topic},
                                      {"file", options_.file},
                                      {"batches", file_->batches()},
                                      {"records", records},
                                      {"bytes", bytes_of(slice)},
                                      {"file_bytes", slice.file_bytes},
                                      {"start_offset", slice.start.offset.value},
                                      {"end_offset", slice.end.offset.value}};
    const auto text = "exported " + std::to_string(records) + " records in " +
                      std::to_string(file_->batches()) + " batches, offsets " +
                      std::to_string(slice.start.offset.value) + " to " +
                      std::to_string(slice.end.offset.value);
    if (!to_standard_output_)
      shared_.answer(told, text);
    else if (shared_.json)
      shared_.io.errors.put(json_text(told) + "\n");
    else
      shared_.notice(text);
  }

  context& shared_;
  const export_options& options_;
  progress bar_;
  commit_watch commits_;
  bool coordinators_answer_ = true;
  wire::log_begin start_;
  wire::log_begin place_; ///< The stable part is copied up to here.
  std::optional<record_number> deleted_before_;
  std::set<std::int64_t> open_transactions_; ///< The set has their producer ids.
  std::unique_ptr<slice_writer> file_;
  bool to_standard_output_ = false; ///< nothing else may be said there
};

} // namespace

void add_export(CLI::App& app, context& shared) {
  auto* command =
      app.add_subcommand("export", "write one partition of a topic to a checksummed file");
  auto options = std::make_shared<export_options>();
  command->add_option("topic", options->topic, "topic name")->required()->check(names_a_topic());
  command
      ->add_option("-o,--output", options->file,
                   "output file; may be a pipe, - for standard output")
      ->type_name("FILE")
      ->required();
  command->add_option("--partition", options->partition,
                      "partition to export; required if the topic has several");
  command->callback([&shared, options] {
    shared.action = [&shared, options] { return export_command{shared, *options}.run(); };
  });
}

} // namespace lance::client::cli
