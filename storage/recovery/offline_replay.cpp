#include "storage/recovery/offline_replay.hpp"

#include <cerrno>

#include "storage/disk/small_files.hpp"
#include "storage/format/layout.hpp"
#include "storage/node/data_dir.hpp"
#include "storage/recovery/deferred_file.hpp"
#include "storage/recovery/quarantine.hpp"
#include "storage/recovery/wal_reader.hpp"

namespace lance::storage {

result<std::vector<std::string>> find_corrupted_wals(disk& disk,
                                                     const std::string& data_directory) {
  const auto paths = find_wals(disk, data_directory);
  if (!paths)
    return tl::unexpected(paths.error());
  const bool copied = is_copied_directory(disk, data_directory);
  std::vector<std::string> corrupted;
  for (const auto& path : *paths) {
    const auto data = disk.open(path, {.read_only = true});
    if (!data)
      return tl::unexpected(data.error());
    if (const auto content = read_wal(**data); !content || (content->corrupted && !copied))
      corrupted.push_back(path);
  }
  return corrupted;
}

result<replay_report> replay_offline(disk& disk, const std::string& data_directory,
                                     bool accept_loss, std::string& explanation) {
  const replay_options chosen{.copied = is_copied_directory(disk, data_directory),
                              .accept_loss = accept_loss};
  return replay_wals(disk, data_directory, chosen, explanation);
}

result<bool> restore_deferred_offline(disk& disk, const std::string& log_directory) {
  const auto path = layout::join(log_directory, layout::deferred_name);
  const auto content = read_small_file(disk, path, max_segment_bytes);
  if (!content && content.error().system == ENOENT)
    return true;
  if (!content)
    return tl::unexpected(content.error());
  const auto run = decode_deferred_run(as_bytes(*content));
  if (!run)
    return false;
  const auto outcome = restore_run(disk, log_directory, *run);
  if (!outcome)
    return tl::unexpected(outcome.error());
  // Without its segment the file hinders nothing: opening the log moves it to the quarantine.
  if (*outcome != restored::durable)
    return *outcome == restored::no_segment;
  auto done = disk.remove(path);
  if (done)
    done = disk.sync_directory(log_directory);
  if (!done)
    return tl::unexpected(done.error());
  return true;
}

result<std::string> quarantine_deferred(disk& disk, const std::string& log_directory,
                                        const std::string& quarantine) {
  options unbounded;
  unbounded.quarantine_files = ~std::uint32_t{0};
  unbounded.quarantine_bytes = ~std::uint64_t{0} / 2;
  // A topic's name may be as long as a file's, so the name has only its beginning.
  const auto name = layout::last_part(layout::parent(log_directory)).substr(0, 200) + "-" +
                    layout::last_part(log_directory) + ".deferred";
  auto moved = move_to_quarantine(disk, layout::join(log_directory, layout::deferred_name),
                                  quarantine, name, unbounded);
  if (moved)
    if (const auto synced = disk.sync_directory(log_directory); !synced)
      return tl::unexpected(synced.error());
  return moved;
}

} // namespace lance::storage
