#include "storage/log/compacted_job.hpp"

#include <cerrno>

namespace lance::storage {

// The deletions need no sync, because opening a log deletes the files that its list does not name.
result<> compacted_job::run(disk& files) {
  if (next)
    if (const auto done = write_list(files); !done)
      return done;
  for (; !obsolete.empty(); obsolete.pop_back())
    if (const auto removed = remove_compacted_file(files, directory, obsolete.back()); !removed)
      return removed;
  return {};
}

result<> compacted_job::write_list(disk& files) {
  // A log that was reopened during the pass has deleted the pass's output.
  if (made && !files.exists(compacted_path(directory, *made)))
    return fail(errc::io_failed, ENOENT);
  auto done = write_compacted_list(files, directory, *next);
  if (!done && no_space(done.error()) && for_retention) {
    for (const auto& each : replaced) // The indexes make room, because they are derived.
      (void)files.remove(compacted_index_path(directory, each));
    done = write_compacted_list(files, directory, *next);
  }
  written = done.has_value();
  if (!written) { // A write that has failed before its rename cannot take effect later.
    const auto found = read_compacted_list(files, directory, next->log);
    in_doubt = !found || (*found && encode(**found) == encode(*next));
  }
  return done;
}

} // namespace lance::storage
