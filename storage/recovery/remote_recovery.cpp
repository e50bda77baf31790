#include "storage/recovery/remote_recovery.hpp"

#include <algorithm>

#include "runtime/log.hpp"
#include "runtime/shell_word.hpp"
#include "storage/recovery/opening_log.hpp"
#include "storage/recovery/remote_repair.hpp"

namespace lance::storage {

namespace {

result<remote::manifest_summary> read_list_summary(const opening_log& log) {
  return remote::manifest::open(log.disk, log.policy.directory, log.policy.log)
      .and_then([](remote::manifest list) { return list.summary(); });
}

// A truncation to the border makes an offloaded segment active again, which would then grow across
// the border. Only a Raft group that has lost committed batches truncates so far.
bool segments_continue(const opening_log& log, const remote::manifest_summary& summary) {
  const auto& last = summary.back.metadata.facts;
  const auto continues = [&](const auto& each) {
    return begin_place(each->facts()) == end_place(last) ||
           (each->facts() == last && each->growing() == nullptr);
  };
  return summary.empty() || log.start_of_segments() == end_place(last) ||
         std::ranges::any_of(log.made.segments, continues);
}

// The files of a copy are from different moments, so its list may be older or newer than its
// segments. The log then has a gap, or forgets the rows that its segments do not reach.
result<remote::manifest_summary> fit_list_to_copy(const opening_log& log) {
  const auto& directory = log.policy.directory;
  const auto plan = plan_remote_repair(log.disk, directory);
  if (!plan)
    return tl::unexpected(plan.error());
  return remote::write_manifest(log.disk, directory, plan->log, plan->entries, plan->border)
      .and_then([&] { return read_list_summary(log); });
}

// The flag goes first, because a log that has the flag without the list is damaged.
result<> remove_empty_list(const opening_log& log, std::optional<log_start> start) {
  const auto& directory = log.policy.directory;
  result<> done;
  if (start && std::exchange(start->remote, false))
    done = write_log_start(log.disk, directory, *start);
  if (done)
    done = log.disk.remove(remote::manifest_path(directory));
  return done ? log.disk.sync_directory(remote::manifest_directory(directory)) : done;
}

// The previous process may have ended between the write of the list's head and its sync. So the
// list is made durable here, before the owner removes any segment because of it.
bool settle_list(const opening_log& log, const remote::manifest_summary& summary,
                 const std::optional<log_start>& start) {
  if (!summary.empty() && log.start_of_segments() == end_place(summary.back.metadata.facts))
    return true;
  if (summary.empty() && !log.fenced() && remove_empty_list(log, start))
    return true;
  auto list = remote::manifest::open(log.disk, log.policy.directory, log.policy.log, false);
  return list ? list->commit().has_value()
              : !log.disk.exists(remote::manifest_path(log.policy.directory));
}

} // namespace

void report_damaged_remote_part(const log_policy& policy, std::string_view reason) {
  const auto folder = runtime::shell_word(remote::manifest_directory(policy.directory));
  runtime::log(runtime::log_level::error, "remote_part_damaged",
               {{"log", policy.log.value},
                {"reason", reason},
                {"path", remote::manifest_path(policy.directory)},
                {"remedy", policy.replicated
                               ? "none; this replica is rebuilt from the others"
                               : "stop the server, and put the list back; or accept the loss of "
                                 "its missing rows with: lnc segment repair " +
                                     folder}});
}

result<> recover_remote_part(opening_log& log) {
  const auto& directory = log.policy.directory;
  const bool has_directory = log.disk.exists(remote::manifest_directory(directory));
  const auto noted = read_log_start(log.disk, directory, log.policy.log);
  if (!noted && noted.error().code == errc::io_failed &&
      (has_directory || no_descriptor(noted.error())))
    return tl::unexpected(noted.error());
  const auto start = noted.value_or(std::nullopt);
  // A new start that a fence has held up still needs its copied list.
  if (has_directory && !log.made.damaged && !log.fenced() &&
      !log.disk.exists(log.path(layout::next_replica_name)))
    for (const auto name :
         {remote::new_manifest_name, remote::copied_manifest_name, remote::next_manifest_name})
      if (const auto path = remote::manifest_path(directory, name); log.disk.exists(path))
        if (const auto gone = log.disk.remove(path); !gone)
          return gone;
  if (!(start && start->remote) &&
      !(has_directory && log.disk.exists(remote::manifest_path(directory))))
    return {};

  auto summary = read_list_summary(log);
  if (summary && !segments_continue(log, *summary) && log.is_only_copy() && !log.made.damaged &&
      !log.fenced())
    summary = fit_list_to_copy(log);
  if (!summary && summary.error().code == errc::io_failed)
    return tl::unexpected(summary.error());
  auto& part = log.made.remote.emplace();
  if (summary)
    part.summary = std::move(*summary);
  else
    part.lost_before = log.start_of_segments();
  if (!summary || (!log.made.damaged && !segments_continue(log, part.summary))) {
    report_damaged_remote_part(log.policy, summary ? "the segments do not continue the remote part"
                                                   : "the list is missing or corrupted");
    if (!log.made.damaged)
      log.damage_from(log.start_of_segments().number);
  }
  part.in_doubt = !log.made.damaged && !settle_list(log, part.summary, start);
  return {};
}

result<> install_remote_part(disk& files, const std::string& directory, const log_start& start) {
  if (!files.exists(remote::manifest_directory(directory)))
    return {};
  const auto list = remote::manifest_path(directory);
  const auto next = remote::manifest_path(directory, remote::next_manifest_name);
  result<> done;
  if (start.remote && files.exists(next))
    done = files.rename(next, list);
  else if (!start.remote && files.exists(list))
    done = files.remove(list);
  return done ? files.sync_directory(remote::manifest_directory(directory)) : done;
}

} // namespace lance::storage
