#include "actors/node/system_disk.hpp"

#include <array>
#include <random>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "actors/messages/internal_logs.hpp"
#include "cluster/remote/bucket_note.hpp"
#include "config/peers.hpp"
#include "runtime/clock.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"
#include "runtime/uuid.hpp"
#include "storage/disk/posix_direct.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/format/layout.hpp"
#include "storage/format/producer_table.hpp"
#include "storage/node/set_back_note.hpp"
#include "storage/recovery/replay_wal.hpp"

namespace lance::actors {

namespace {

/// A slow disk may take a second or two.
constexpr std::uint64_t disk_hang_timeout_ns = 5 * s_in_ns;

storage::watermark_limits watermark_limits(const config::config& values,
                                           const storage::options& chosen) {
  storage::watermark_limits limits;
  limits.warn = values.disk.warn;
  limits.stop_writes = values.disk.stop_writes;
  limits.ballast_bytes = values.disk.ballast_bytes;
  limits.room_bytes = chosen.allocate_bytes + 4 * MiB; // a log's next step, and its index
  return limits;
}

// The replay does not depend on io.wal_bytes, because the previous run may have had another value.
result<> replay_after_crash(storage::disk& files, const storage::data_dir& directory,
                            std::string& explanation) {
  constexpr unsigned concurrent_flushes = 16; // The threads mostly wait for the device.
  const runtime::real_clock time{};
  const auto began_ns = time.steady_ns();
  const auto report = storage::replay_wals(
      files, directory.path(), {.copied = directory.copied(), .threads = concurrent_flushes},
      explanation);
  if (!report)
    return tl::unexpected{report.error()};
  if (report->files > 0)
    runtime::log(runtime::log_level::info, "wal_replayed",
                 {{"files", report->files},
                  {"logs", report->logs},
                  {"bytes", report->bytes},
                  {"ms", (time.steady_ns() - began_ns) / ms_in_ns}});
  return {};
}

// A log of `__groups` that ends earlier than the file `extents` says gets no coordinator. An
// operator who has only an older copy deletes that file, and then nothing shows what the logs have
// lost.
result<> note_missing_extents(storage::disk& files, const storage::data_dir& directory,
                              std::string& explanation) {
  const auto& path = directory.path();
  if (directory.identity().formats < runtime::transactions_level ||
      files.exists(storage::layout::join(path, storage::layout::extents_name)) ||
      !files.exists(storage::layout::parent(directory.log_directory(groups_name, 0))))
    return {};
  const auto noted =
      storage::note_set_back(files, path, runtime::real_clock{}.wall_ns() / ms_in_ns);
  if (noted)
    runtime::log(runtime::log_level::warning, "transactions_set_back",
                 {{"directory", path},
                  {"reason", "the file extents is missing"},
                  {"effect", "open transactions are aborted, and their producers fenced"}});
  else
    explanation =
        "cannot write the file set_back in " + path + ": " + describe_error(noted.error());
  return noted;
}

// The original of a copy may still run, and data_dir::copied() holds for one start only.
result<> note_copy_for_bucket(storage::disk& files, const storage::data_dir& directory,
                              std::string& explanation) {
  if (!directory.copied())
    return {};
  const auto noted = cluster::remote::bucket_note{files, directory.path()}.mark_as_copy();
  if (!noted)
    explanation = "cannot write the file bucket in " + directory.path() + ": " +
                  describe_error(noted.error());
  return noted;
}

// Returns when the internal logs were last set back. The files of a running node are copied at
// different moments, and such a copy cannot be told from that of a node that has crashed.
std::uint64_t find_set_back_ms(storage::disk& files, const storage::data_dir& directory,
                               const storage::log_extents& extents) {
  if (directory.identity().formats < runtime::transactions_level)
    return 0;
  const auto& path = directory.path();
  const auto metadata_extent = extents.find(meta_log);
  storage::found_directory found;
  found.wall_ms = runtime::real_clock{}.wall_ns() / ms_in_ns;
  if (directory.copied())
    found.copy = files.born_ns(storage::layout::join(path, storage::layout::lock_name));
  found.ended_in_order = metadata_extent && metadata_extent->exact;
  const auto stored = storage::read_set_back_note(files, path);
  const auto note = storage::judge_set_back(stored, found);
  if (stored && *stored == note)
    return note.wall_ms;
  const auto written = storage::write_set_back_note(files, path, note);
  if (!stored || stored->wall_ms != note.wall_ms)
    runtime::log(runtime::log_level::warning, "transactions_set_back",
                 {{"directory", path},
                  {"reason", stored ? "the directory is a copy of a running or crashed node"
                                    : "the file set_back cannot be read"},
                  {"effect", written ? "open transactions are aborted, and their producers fenced"
                                     : "open transactions are aborted, and their producers fenced, "
                                       "but the file set_back cannot be written"}});
  return note.wall_ms;
}

} // namespace

uuid new_directory_uuid(std::uint32_t level) {
  std::random_device source;
  std::array<std::byte, 16> chance;
  for (auto& each : chance)
    each = static_cast<std::byte>(source());
  return make_uuid(chance, runtime::uuid_version_of_level(level));
}

node_disk::node_disk() : files(storage::make_posix_disk({})) {}

result<> node_disk::open(const config::config& values, const storage::options& chosen,
                         runtime::metrics_registry& metrics, std::string& explanation) {
  const auto& path = values.node.data_dir;
  if (files->exists(storage::layout::join(path, storage::layout::new_cluster_name))) {
    explanation = "lance new-cluster was interrupted on " + path + ": run it again, with --yes";
    return fail(errc::bad_config);
  }
  if (files->exists(storage::layout::join(path, storage::layout::restoring_name))) {
    explanation = "lance new-cluster --from-bucket has not finished on " + path +
                  ": run it again, with --yes";
    return fail(errc::bad_config);
  }
  storage::producer_table::set_bytes_max(chosen.producer_bytes_max);
  storage::node_identity fresh;
  fresh.id = node_id{static_cast<std::uint16_t>(values.node.id)};
  const auto topics = files->list(storage::layout::join(path, storage::layout::segments_name));
  const bool has_data = topics && !topics->empty(); // Any build may have written it.
  fresh.node_uuid =
      to_text(new_directory_uuid(has_data ? runtime::oldest_formats : runtime::newest_formats));
  // A cluster that others have begun says itself what its nodes may write.
  fresh.formats = config::names_others(values) ? runtime::oldest_formats : runtime::newest_formats;
  auto opened = storage::data_dir::open(*files, path, fresh, explanation);
  if (!opened)
    return tl::unexpected{opened.error()};
  directory = std::move(*opened);
  if (const auto noted = note_copy_for_bucket(*files, *directory, explanation); !noted)
    return noted;
  if (const auto replayed = replay_after_crash(*files, *directory, explanation); !replayed)
    return replayed;
  if (const auto noted = note_missing_extents(*files, *directory, explanation); !noted)
    return noted;
  extents = std::make_unique<storage::log_extents>(*files, directory->path(),
                                                   directory->identity().incarnation);
  set_back_ms = find_set_back_ms(*files, *directory, *extents);
  times = std::make_unique<clock_watch>(*files, path, metrics.make_set());
  const auto identity = storage::layout::join(directory->path(), storage::layout::node_name);
  if (const auto why = storage::why_not_direct(identity); values.io.o_direct && !why.empty())
    runtime::log(runtime::log_level::warning, "direct_io_not_used",
                 {{"directory", directory->path()},
                  {"reason", why},
                  {"effect", "records are written through the page cache: as durable, at more CPU "
                             "time and memory"}});
  watch = std::make_unique<disk_watch>(*files, path, watermark_limits(values, chosen),
                                       metrics.make_set());
  first_level = watch->look(runtime::real_clock{}.steady_ns()).level;
  groups_have_room = watch->machine().groups_have_room();
  return {};
}

bool node_disk::answers(std::uint64_t now_ns) {
  auto since_ns = now_ns;
  for (const auto& each : pulses)
    since_ns = std::min(since_ns, each.waiting_since_ns().value_or(now_ns));
  const bool now = now_ns < since_ns + disk_hang_timeout_ns;
  if (std::exchange(answered_, now) == now)
    return now;
  if (now)
    runtime::log(runtime::log_level::info, "disk_recovered");
  else
    runtime::log(runtime::log_level::error, "disk_hangs",
                 {{"directory", directory->path()},
                  {"waiting_ms", (now_ns - since_ns) / ms_in_ns},
                  {"remedy", "a write or flush does not return: check the disk, its cable or the "
                             "storage network; the node is not ready until it does"}});
  return now;
}

} // namespace lance::actors
