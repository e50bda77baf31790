#include "storage/recovery/opening_log.hpp"

#include <cerrno>

#include "runtime/log.hpp"
#include "storage/node/set_back_note.hpp"
#include "storage/recovery/quarantine.hpp"
#include "storage/segments/unfence_command.hpp"

namespace lance::storage {

using runtime::log_level;

opening_log::opening_log(const log_environment& its_environment, const log_policy& its_policy)
    : environment(its_environment), policy(its_policy), disk(*its_environment.door) {
  made.start.log = policy.log;
  made.start.next_number = first_batch_number;
  made.start.next_offset = policy.first_offset;
  made.start.next_record = policy.first_record;
}

fence_reason opening_log::fence() const noexcept {
  if (!fenced())
    return fence_reason::none;
  if (made.report.waits_for_room)
    return fence_reason::no_room;
  return made.report.fenced->durable_next.value != 0 ? fence_reason::failed_write
                                                     : fence_reason::unknown_end;
}

log_place opening_log::start_of_segments() const noexcept {
  const auto& next = made.start;
  return made.segments.empty() ? log_place{next.next_number, next.next_offset, next.next_record}
                               : begin_place(made.segments.front()->facts());
}

void opening_log::wait_for_room(const error& why) {
  const bool full_disk = no_space(why);
  made.report.waits_for_room = !lifted_fence;
  made.report.fenced = lifted_fence.value_or(
      fence_note{full_disk ? "no_room" : "quarantine_full", why.system, 0, {}, {}});
  runtime::log(log_level::error, "tail_waits_for_space",
               {{"log", policy.log.value},
                {"directory", policy.directory},
                {"quarantine", environment.quarantine},
                {"errno", why.system},
                {"remedy", full_disk ? "free disk space; then the log accepts writes again"
                                     : "move files out of the quarantine directory, then run: " +
                                           unfence_command(policy.directory)}});
}

void opening_log::report_copy_end(batch_number next, std::uint64_t known_lost) const {
  runtime::log(log_level::warning, "copied_log_ends_early",
               {{"log", policy.log.value},
                {"directory", policy.directory},
                {"next_batch", next.value},
                {"known_lost", known_lost}});
}

result<> opening_log::prepare_loss() {
  if (!holds_coordinator_log(policy.directory))
    return {};
  return note_set_back(disk, layout::parent(environment.quarantine),
                       environment.clock->wall_ns() / ms_in_ns);
}

result<> opening_log::make_names_durable() {
  const auto topic = layout::parent(policy.directory);
  for (const auto& each : {policy.directory, topic, layout::parent(topic)})
    if (const auto synced = disk.sync_directory(each); !synced)
      return synced;
  return {};
}

result<std::unique_ptr<gap_file>> opening_log::open_active(const std::string& name) {
  auto data = open_past_gaps(disk, path(name), {});
  if (!data)
    return data;
  (*data)->set_read_ahead(false); // see end_of_data() in quarantine.cpp
  if (policy.lift_fence)          // the operator says that the device is healthy: then it is asked
    if (const auto forgot = (*data)->forget_cached(); !forgot)
      return tl::unexpected(forgot.error());
  return data;
}

void opening_log::damage_from(batch_number number) {
  made.damaged = true;
  made.report.damaged = true;
  made.report.damaged_at = number;
  runtime::log(
      log_level::error, "log_damaged",
      {{"log", policy.log.value}, {"directory", policy.directory}, {"batch", number.value}});
}

result<std::uint64_t> opening_log::quarantine_tail(file& data, const recovered_segment& found) {
  const auto id = found.facts.id;
  const auto end = found.facts.file_bytes;
  const auto tail = storage::quarantine_tail(
      disk, data, end, {policy.log, found.facts.end_number()}, environment.quarantine,
      layout::quarantine_file(policy.log, id, end), environment.chosen);
  if (!tail)
    return tl::unexpected(tail.error());
  made.report.quarantined_bytes += tail->bytes;
  if (tail->bytes > 0)
    runtime::log(log_level::warning, "torn_tail_quarantined",
                 {{"log", policy.log.value},
                  {"segment", id.first.value},
                  {"position", end},
                  {"bytes", tail->bytes},
                  {"path", tail->quarantine_path}});
  return tail->bytes;
}

result<std::string> opening_log::move_to_quarantine(const std::string& name) {
  return storage::move_to_quarantine(disk, path(name), environment.quarantine,
                                     layout::quarantine_file(policy.log, name), environment.chosen);
}

result<> opening_log::quarantine_file(const std::string& name) {
  const auto moved = move_to_quarantine(name);
  if (!moved)
    return tl::unexpected(moved.error());
  ++made.report.files_set_aside;
  runtime::log(log_level::warning, "file_quarantined",
               {{"log", policy.log.value}, {"name", name}, {"path", *moved}});
  return {};
}

} // namespace lance::storage
