#include "client/cli/commands/inspect_remote.hpp"

#include <filesystem>
#include <set>

#include <nlohmann/json.hpp>

#include "client/cli/commands/inspect_compacted.hpp"
#include "client/cli/commands/inspect_files.hpp"
#include "client/cli/output/json_text.hpp"
#include "runtime/shell_word.hpp"
#include "storage/format/layout.hpp"
#include "storage/recovery/remote_repair.hpp"

namespace lance::client::cli {

namespace {

void print_remote_repair(context& shared, const std::string& path,
                         const storage::remote_repair& plan, bool done) {
  const auto first =
      plan.entries.empty() ? plan.border.record : plan.entries.front().facts.first_record;
  auto lost = nlohmann::ordered_json::array();
  std::string text;
  for (const auto& each : plan.lost) {
    lost.push_back({{"record", each.from.record.value}, {"end_record", each.to.record.value}});
    text += path + ": the records from " + std::to_string(each.from.record.value) + " up to " +
            std::to_string(each.to.record.value) + " are lost\n";
  }
  text += path + (done ? ": " : ": would be ") + "written with " +
          std::to_string(plan.entries.size()) +
          " segments of the bucket; the partition begins with " + "record " +
          std::to_string(first.value) + "\n";
  const nlohmann::ordered_json report{{"path", path},
                                      {"needed", "list"},
                                      {"done", done},
                                      {"kept_segments", plan.entries.size()},
                                      {"first_record", first.value},
                                      {"lost", lost}};
  shared.io.out.put(shared.json ? json_text(report) + "\n" : text);
}

} // namespace

exit_code verify_remote_lists(context& shared, storage::disk& files, const std::string& path) {
  const auto own = log_of_remote_list(path);
  auto code = exit_code::done;
  for (const auto& log : own.empty() ? compacted_logs_at(path) : std::set{own}) {
    const auto name = storage::remote::manifest_path(log);
    const auto plan = storage::plan_remote_repair(files, log);
    if (!plan && plan.error().code != errc::corrupt)
      return disk_trouble(shared, name, plan.error());
    const auto problem = plan ? plan->problem : "the log has neither segments nor log.start";
    if (problem.empty())
      continue;
    const nlohmann::ordered_json report{{"path", name}, {"state", "damaged"}, {"problem", problem}};
    shared.io.out.put((shared.json ? json_text(report) : "damaged  " + name + "; " + problem) +
                      "\n");
    shared.complain(
        "a remote part is damaged; put its list back, or accept the loss of its "
        "missing rows with: " +
        runtime::lnc_command("segment repair", storage::remote::manifest_directory(log)));
    code = exit_code::damaged;
  }
  return code;
}

// A topic or a data directory may have the name `remote`, too, but does not lie in a log.
std::string log_of_remote_list(const std::string& path) {
  auto folder = normal_path(path);
  if (storage::layout::last_part(folder) == storage::remote::manifest_name)
    folder = storage::layout::parent(folder);
  const auto log = storage::layout::parent(folder);
  if (folder != storage::remote::manifest_directory(log))
    return {};
  std::error_code ignored;
  const bool in_log =
      std::filesystem::is_regular_file(storage::remote::manifest_path(log), ignored) ||
      exists(storage::layout::join(log, storage::layout::log_start_name));
  return in_log ? log : std::string{};
}

exit_code repair_remote_list(context& shared, storage::disk& files, const std::string& directory,
                             const std::string& from, bool dry_run) {
  const auto path = storage::remote::manifest_path(directory);
  const auto restored = from.empty() ? from : log_of_remote_list(from);
  if (!from.empty() &&
      (restored.empty() || !files.exists(storage::remote::manifest_path(restored))))
    return shared.wrong_usage("segment repair: --from " + from +
                              " is not a partition's directory 'remote' with a list");
  const auto plan = storage::plan_remote_repair(files, directory, restored);
  if (!plan && plan.error().code == errc::invalid_request)
    return shared.wrong_usage("segment repair: the list in " + from +
                              " is corrupted, or does not belong to this partition");
  if (!plan && plan.error().code == errc::corrupt) {
    shared.complain(path + ": cannot be repaired without a segment or log.start; put one back");
    return exit_code::damaged;
  }
  if (!plan)
    return disk_trouble(shared, path, plan.error());
  if (plan->problem.empty()) {
    const nlohmann::ordered_json report{{"path", path}, {"needed", "none"}, {"done", false}};
    shared.io.out.put((shared.json ? json_text(report) : path + ": intact, nothing to repair") +
                      "\n");
    return exit_code::done;
  }
  if (!dry_run)
    if (const auto written = storage::remote::write_manifest(files, directory, plan->log,
                                                             plan->entries, plan->border);
        !written)
      return disk_trouble(shared, path, written.error());
  print_remote_repair(shared, path, *plan, !dry_run);
  if (from.empty())
    shared.notice("the bucket may still have the lost records, also earlier ones, until retention "
                  "deletes a later segment; to get them back, restore the bucket into an empty "
                  "directory with lance new-cluster --from-bucket, and repeat this repair with "
                  "--from and the partition's directory 'remote' there");
  return dry_run ? exit_code::damaged : exit_code::done;
}

} // namespace lance::client::cli
