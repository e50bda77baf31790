#include "storage/recovery/compacted_recovery.hpp"

#include <algorithm>

#include "runtime/log.hpp"
#include "runtime/shell_word.hpp"
#include "storage/format/index_file.hpp"
#include "storage/integrity/compacted_check.hpp"
#include "storage/recovery/opening_log.hpp"

namespace lance::storage {

namespace {

void note_damaged_part(opening_log& log, batch_number from, std::string_view reason,
                       const std::string& path) {
  runtime::log(runtime::log_level::error, "compacted_part_damaged",
               {{"log", log.policy.log.value},
                {"reason", reason},
                {"path", path},
                {"remedy", log.policy.replicated ? "none; this replica is rebuilt from the others"
                                                 : "stop the server, and put the files back; or "
                                                   "accept their loss with: lnc segment repair " +
                                                       runtime::shell_word(compacted_directory(
                                                           log.policy.directory))}});
  if (!log.made.damaged)
    log.damage_from(from);
}

// Readers must get an error below the segments, and not believe that the log begins there.
void note_lost_list(opening_log& log) {
  auto& list = log.made.compacted.emplace();
  list.log = log.policy.log;
  list.border = log.start_of_segments();
  log.made.compacted_lost = true;
  note_damaged_part(log, list.start.number, "the list is missing or corrupted",
                    compacted_list_path(log.policy.directory));
}

result<bool> expects_compacted_list(const opening_log& log) {
  const auto start = read_log_start(log.disk, log.policy.directory, log.policy.log);
  if (!start && no_descriptor(start.error()))
    return tl::unexpected(start.error());
  if (start)
    return *start && (*start)->compacted;
  // An interrupted first pass or copy leaves the directory too, so a failed read proves no loss.
  const bool has_directory = log.disk.exists(compacted_directory(log.policy.directory));
  if (has_directory && start.error().code == errc::io_failed)
    return tl::unexpected(start.error());
  return has_directory;
}

// A truncation to the border makes a compacted segment active again, which would then grow across
// the border. Only a Raft group that has lost committed batches truncates so far.
bool continues_at(const opening_log& log, batch_number border) {
  return (log.made.start.next_number == border && !log.made.has_active) ||
         std::ranges::binary_search(log.made.segments, border, {},
                                    [](const auto& each) { return each->facts().id.first; });
}

// Missing segments may have had the tombstones of compacted values, so the log does not pass over
// them as it does without a compacted part.
void check_listed_files(opening_log& log, const compacted_list& list) {
  const auto& directory = log.policy.directory;
  for (const auto& each : list.files)
    if (const auto path = compacted_path(directory, each); !log.disk.exists(path))
      return note_damaged_part(log, each.covers.id.first, "a file is missing", path);
  const auto border = list.border.number;
  if (!log.made.damaged && !continues_at(log, border))
    note_damaged_part(log, border, "the segments do not continue the compacted part", directory);
}

// If an index cannot be written now, the first reader of its file has the scrub try again.
void rebuild_missing_indexes(opening_log& log, const compacted_list& list) {
  for (const auto& each : list.files) {
    const auto index = compacted_index_path(log.policy.directory, each);
    if (log.disk.exists(index))
      continue;
    const auto data =
        log.disk.open(compacted_path(log.policy.directory, each), {.read_only = true});
    if (data && replace_index(log.disk, index, **data, list.log, each.stored))
      ++log.made.report.indexes_rebuilt;
  }
}

// The previous process may have ended between the list's rename and its sync. So the list is made
// durable here, before the owner trims any segment.
result<> clean_compacted_directory(opening_log& log, const compacted_list& list) {
  const auto& directory = log.policy.directory;
  const auto next = compacted_list_path(directory, next_compacted_list_name);
  auto done = log.disk.exists(next) ? log.disk.remove(next) : result<>{};
  if (done)
    done = log.disk.sync_directory(compacted_directory(directory));
  if (done)
    done = remove_unlisted_files(log.disk, directory, list);
  if (done)
    rebuild_missing_indexes(log, list);
  return done;
}

} // namespace

bool has_compacted_list(disk& files, const std::string& directory) {
  return files.exists(compacted_list_path(directory));
}

result<> recover_compacted_part(opening_log& log) {
  const auto& directory = log.policy.directory;
  auto list = read_compacted_list(log.disk, directory, log.policy.log);
  if (!list && list.error().code == errc::bad_format) // A bit may flip on its way from the device.
    list = read_compacted_list(log.disk, directory, log.policy.log);
  if (!list && list.error().code == errc::io_failed)
    return tl::unexpected(list.error());
  const auto lost = list && !*list ? expects_compacted_list(log) : result<bool>{!list};
  if (!lost)
    return tl::unexpected(lost.error());
  if (*lost) {
    note_lost_list(log);
  } else if (*list && covers_batches(**list)) {
    check_listed_files(log, **list);
    log.made.compacted = std::move(*list);
  }
  // The owner trims a fenced log too, so its list must be durable. On a disk that takes no writes
  // the log stays readable, and keeps its segments.
  if (log.fenced() && log.made.compacted && !log.made.damaged)
    log.made.compacted_in_doubt = !log.disk.sync_directory(compacted_directory(directory));
  // A new start that a fence has held up still needs its copied files.
  if (log.made.damaged || log.fenced() || !log.disk.exists(compacted_directory(directory)) ||
      log.disk.exists(log.path(layout::next_replica_name)))
    return {};
  return clean_compacted_directory(log, log.made.compacted.value_or(compacted_list{}));
}

result<> install_compacted_part(disk& files, const std::string& directory, const log_start& start) {
  if (!files.exists(compacted_directory(directory)))
    return {};
  const auto next = compacted_list_path(directory, next_compacted_list_name);
  result<> done;
  if (start.compacted && files.exists(next))
    done = files.rename(next, compacted_list_path(directory));
  else if (!start.compacted && has_compacted_list(files, directory))
    done = files.remove(compacted_list_path(directory));
  return done ? files.sync_directory(compacted_directory(directory)) : done;
}

} // namespace lance::storage
