#include "actors/node/system_tables.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "actors/messages/group_logs.hpp"
#include "config/peers.hpp"
#include "runtime/clock.hpp"
#include "runtime/log.hpp"
#include "storage/format/layout.hpp"

namespace lance::actors {

namespace {

journal_contents empty_tables(const config::config& values, bool alone) {
  cluster::topic_policy defaults;
  defaults.level = values.durability.level;
  defaults.mode = values.replication.mode;
  if (!alone)
    defaults.replicas = cluster_parts::default_replicas;
  const auto most = static_cast<std::uint32_t>(alone ? 1 : cluster::members_max);
  return {cluster::metadata{defaults, {.replicas_max = most}}, cluster::consumer_offsets{}};
}

// The default topic takes records although no client created it.
result<bool> has_records(const node_disk& disk) {
  const auto names =
      disk.files->list(disk.directory->log_directory(cluster::default_topic_name, 0));
  if (!names)
    return names.error().system == ENOENT ? result<bool>{false} : tl::unexpected{names.error()};
  return std::ranges::any_of(*names, [](const auto& name) {
    const auto kind = storage::layout::parse(name).kind;
    return kind == storage::layout::file_kind::active_segment ||
           kind == storage::layout::file_kind::closed_segment;
  });
}

// The internal logs of a node that was never used. The journal goes last: while it is there, this
// is done again.
result<> clear_unused(const node_disk& disk) {
  if (const auto gone = disk.extents->forget_all(); !gone)
    return gone;
  for (const std::string_view name :
       {cluster::default_topic_name, std::string_view{groups_name}, std::string_view{meta_name}})
    if (const auto gone = disk.directory->remove_directory(
            storage::layout::parent(disk.directory->log_directory(name, 0)));
        !gone)
      return gone;
  return {};
}

/// A node that was started before it got its place in a cluster leaves what it began alone. The
/// cluster has logs of its own, and says itself which formats its nodes may write.
result<> leave_unused(const node_disk& disk, bool joins_others) {
  runtime::log(runtime::log_level::info, "unused_directory_cleared",
               {{"directory", disk.directory->path()}});
  if (joins_others)
    if (const auto lowered = disk.directory->set_formats(runtime::oldest_formats); !lowered)
      return lowered;
  return clear_unused(disk);
}

/// The journal as far as this node knows it to have been; an end that lies before that means that
/// files are missing.
result<> compare_with_extents(const node_disk& disk, byte_offset end, std::string& explanation) {
  const auto& home = *disk.directory;
  const auto known = home.copied() ? std::nullopt : disk.extents->find(meta_log);
  if (!known || end >= known->what.end.offset)
    return {};
  explanation = "the metadata log in " + home.log_directory(meta_name, 0) + " ends at offset " +
                std::to_string(end.value) + " instead of " +
                std::to_string(known->what.end.offset.value) +
                ": another program has deleted files there, and topics are unknown without them. "
                "Nothing was changed: put the files back; or delete " +
                storage::layout::join(home.path(), storage::layout::extents_name) +
                " to start with what is left (data of unknown topics goes to quarantine/)";
  return fail(errc::corrupt);
}

/// Whether a node with these tables may join another cluster instead of beginning one with them.
result<bool> may_leave(const node_disk& disk, const journal_contents& tables, bool joins_others,
                       std::string& explanation) {
  const bool has_own = !disk.directory->identity().cluster_uuid.empty(); // by lance new-cluster
  // Numbers of deleted topics are never used again, so a node that had any keeps its tables.
  if (has_own || !tables.empty() || !(joins_others || tables.topics.next_id() == 1))
    return false;
  const auto records = has_records(disk);
  if (!records) {
    explanation = "the default topic in " + disk.directory->path() +
                  " cannot be listed: " + describe_error(records.error());
    return tl::unexpected{records.error()};
  }
  return !*records;
}

} // namespace

result<journal_contents> read_first_tables(node_disk& disk, const config::config& values,
                                           const storage::options& chosen, cluster_parts& cluster,
                                           std::string& explanation) {
  auto& home = *disk.directory;
  const bool alone = cluster.alone();
  const bool joins_others = config::names_others(values);
  auto empty = empty_tables(values, alone);
  const auto join = [&](const result<>& prepared) -> result<journal_contents> {
    if (prepared)
      return empty;
    explanation = home.path() +
                  " cannot be prepared for the new cluster: " + describe_error(prepared.error());
    return tl::unexpected{prepared.error()};
  };
  if (cluster.joined())
    return empty;
  const bool fresh = !disk.files->exists(home.log_directory(meta_name, 0));
  if (joins_others && fresh) {
    const auto gone = disk.extents->forget_all(); // a start without others failed
    return join(gone ? home.set_formats(runtime::oldest_formats) : gone);
  }
  if (!alone && fresh && home.identity().cluster_uuid.empty())
    return empty; // it finds out whether it had a cluster

  auto read = read_journal(*disk.files, home, runtime::real_clock{}, chosen, empty, explanation);
  if (!read)
    return tl::unexpected{read.error()};
  auto& tables = read->contents;
  if (const auto intact = compare_with_extents(disk, read->end, explanation); !intact)
    return tl::unexpected{intact.error()};
  if (const auto allowed = cluster.may_found(tables, explanation); !allowed)
    return tl::unexpected{allowed.error()};
  if (!alone) {
    const auto leaves = may_leave(disk, tables, joins_others, explanation);
    if (!leaves)
      return tl::unexpected{leaves.error()};
    if (*leaves)
      return join(leave_unused(disk, joins_others));
  }
  auto unwritten = place_on(home.identity().id, tables);
  if (const auto moved = set_aside_unknown(home, *disk.extents, tables, home.identity().id);
      !moved) {
    explanation = "data of unknown topics in segments/ cannot be moved to the quarantine: " +
                  describe_error(moved.error());
    return tl::unexpected{moved.error()};
  }
  cluster.found(read->end, std::move(unwritten));
  return std::move(tables);
}

} // namespace lance::actors
