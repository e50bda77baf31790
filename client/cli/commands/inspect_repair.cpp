// `lnc segment repair`: what storage/recovery/repair plans and does, in words.
#include <memory>

#include <CLI/CLI.hpp>
#include <nlohmann/json.hpp>

#include "client/cli/commands/inspect_compacted.hpp"
#include "client/cli/commands/inspect_files.hpp"
#include "client/cli/commands/inspect_remote.hpp"
#include "client/cli/commands/inspect_wal.hpp"
#include "client/cli/output/json_text.hpp"
#include "runtime/shell_word.hpp"
#include "storage/disk/posix_disk.hpp"
#include "storage/format/layout.hpp"
#include "storage/integrity/compacted_check.hpp"
#include "storage/recovery/repair.hpp"
#include "storage/remote/manifest.hpp"

namespace lance::client::cli {

namespace {

using json = nlohmann::ordered_json;
using storage::repair_need;
using storage::repair_plan;

std::string_view to_text(repair_need need) noexcept {
  switch (need) {
  case repair_need::none:
    return "none";
  case repair_need::index:
    return "index";
  case repair_need::data:
    return "data";
  default:
    return "impossible";
  }
}

json described(const repair_plan& plan, bool done, const std::string& original) {
  json lost = json::array();
  for (const auto& each : plan.lost)
    lost.push_back({{"batch", each.number.value},
                    {"offset", each.offset.value},
                    {"end_offset", each.end.value}});
  json told{{"path", plan.path}, {"needed", to_text(plan.need)}, {"done", done}};
  told["kept_batches"] = plan.batches.size() - plan.lost.size();
  told["lost"] = lost;
  if (plan.cut && !storage::layout::is_compacted_name(plan.path)) {
    told["log_ends_at_batch"] = plan.end_number.value;
    told["log_ends_at_offset"] = plan.end_offset.value;
  }
  if (!original.empty())
    told["original"] = original;
  return told;
}

std::string in_words(const repair_plan& plan, bool done, const std::string& original) {
  if (plan.need == repair_need::none)
    return plan.path + ": intact, nothing to repair\n";
  if (plan.need == repair_need::impossible)
    return plan.path + ": cannot be repaired, not changed\n";
  const std::string will = done ? "" : "would be ";
  if (plan.need == repair_need::index)
    return plan.path + ": index " + will + "rebuilt\n";
  std::string text;
  for (const auto& each : plan.lost)
    text += plan.path + ": batch " + std::to_string(each.number.value) + " " + will +
            "removed: offsets " + std::to_string(each.offset.value) + " to " +
            std::to_string(each.end.value) + "\n";
  if (plan.cut)
    text += plan.path + ": everything after offset " + std::to_string(plan.end_offset.value) + " " +
            will + "removed: the " +
            (storage::layout::is_compacted_name(plan.path) ? "file" : "log") + " ends there\n";
  text += plan.path + ": " + std::to_string(plan.batches.size() - plan.lost.size()) +
          " intact batches " + will + "kept\n";
  if (!original.empty())
    text += "the original file is now " + original + "\n";
  return text;
}

// The plan must see the batches that a crash left outside the segment.
exit_code complete_segment(const context& shared, storage::disk& door, const std::string& path) {
  namespace layout = storage::layout;
  const auto code = replay_before_change(shared, door, path);
  const bool is_active =
      layout::parse(layout::last_part(path)).kind == layout::file_kind::active_segment;
  return code == exit_code::done && is_active ? repair_deferred_beside(shared, door, path) : code;
}

exit_code repair_file(context& shared, storage::disk& door, const std::string& path, bool dry_run) {
  namespace layout = storage::layout;
  if (dry_run)
    note_waiting_wal(shared, door, path);
  else if (const auto code = complete_segment(shared, door, path); code != exit_code::done)
    return code;
  const auto plan = storage::plan_repair(door, path);
  if (!plan && plan.error().code == errc::bad_format) {
    shared.complain(path + ": this is not the name of a segment file, nor a listed compacted file, "
                           "a data directory or one of its write-ahead logs");
    return exit_code::usage;
  }
  if (!plan)
    return disk_trouble(shared, path, plan.error());
  const bool needed = plan->need == repair_need::index || plan->need == repair_need::data;
  const bool done = needed && !dry_run;
  std::string original;
  if (done) {
    const auto home = data_dir_of(door, path);
    const auto aside = layout::join(home.empty() ? layout::parent(path) : home, "quarantine");
    if (!plan->lost.empty() || plan->cut)
      shared.notice("will be lost from " + path + ": " + std::to_string(plan->lost.size()) +
                    " damaged batches" +
                    (plan->cut ? " and what follows the last intact one" : "") +
                    "; the original goes to " + aside);
    if (plan->need == repair_need::data)
      if (const auto code = prepare_loss_in(shared, door, home, layout::parent(normal_path(path)));
          code != exit_code::done)
        return code;
    auto repaired = storage::repair(door, *plan, aside);
    if (!repaired)
      return disk_trouble(shared, path, repaired.error());
    original = std::move(*repaired);
  }
  shared.io.out.put(shared.json ? json_text(described(*plan, done, original)) + "\n"
                                : in_words(*plan, done, original));
  const bool damaged = plan->need == repair_need::data || plan->need == repair_need::impossible;
  return damaged && !done ? exit_code::damaged : exit_code::done;
}

exit_code repair_remote_part(context& shared, const std::string& log, const std::string& from,
                             bool dry_run) {
  const auto door = storage::make_posix_disk({.owner_of_directory = true});
  std::unique_ptr<storage::file_lock> held;
  return lock_data_dir(*door, storage::remote::manifest_directory(log), held)
             ? repair_remote_list(shared, *door, log, from, dry_run)
             : broker_runs(shared, log);
}

exit_code repair(context& shared, const std::string& path, const std::string& from, bool dry_run) {
  if (const auto log = log_of_remote_list(path); !log.empty())
    return repair_remote_part(shared, log, from, dry_run);
  if (!from.empty())
    return shared.wrong_usage(
        "segment repair: --from is only for a partition's directory 'remote'");
  const auto log = log_of_compacted_list(path);
  if (log.empty() && !exists(path))
    return not_found(shared, path);
  const auto door = storage::make_posix_disk({.owner_of_directory = true});
  if (!data_dir_to_repair(*door, path).empty())
    return repair_data_dir(shared, *door, path, dry_run);
  std::unique_ptr<storage::file_lock> held;
  if (!lock_data_dir(*door, log.empty() ? path : storage::compacted_directory(log), held))
    return broker_runs(shared, path);
  if (!log.empty())
    return repair_compacted_list(shared, *door, log, dry_run);
  if (!storage::layout::is_compacted_name(path))
    return repair_file(shared, *door, path, dry_run);
  const auto file = normal_path(path);
  const auto code = repair_file(shared, *door, file, dry_run);
  // The list's repair may give up other files, too, so it needs a command of its own.
  const auto problem = storage::problem_of_compacted_list(*door, storage::log_directory_of(file));
  if (problem && problem->empty())
    return code;
  shared.complain("the list does not fit the compacted files; next run: " +
                  runtime::lnc_command("segment repair", storage::layout::parent(file)));
  return exit_code::damaged;
}

} // namespace

void add_repair(CLI::App& segment, context& shared) {
  auto* command = segment.add_subcommand(
      "repair", "keep the intact batches of a damaged segment or write-ahead log");
  struct repair_options {
    std::string path;
    std::string from;
    bool dry_run = false;
  };
  auto options = std::make_shared<repair_options>();
  command
      ->add_option("path", options->path,
                   "a segment or compacted file; a log's directory 'compacted' or 'remote'; "
                   "or a data directory, its write-ahead log or a file 'deferred'")
      ->required();
  command->add_option("--from", options->from,
                      "take the lost rows of 'remote' from this directory of the same partition, "
                      "which lance new-cluster --from-bucket has restored");
  command->add_flag("--dry-run", options->dry_run, "show what would be done, but change nothing");
  command->callback([&shared, options] {
    shared.action = [&shared, options] {
      return repair(shared, options->path, options->from, options->dry_run);
    };
  });
}

} // namespace lance::client::cli
