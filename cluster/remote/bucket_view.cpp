#include "cluster/remote/bucket_view.hpp"

#include <algorithm>

#include "runtime/plant.hpp"
#include "wire/compaction_settings.hpp"

namespace lance::cluster::remote {

const swept_log* bucket_view::find(log_id log) const noexcept {
  const auto at = std::ranges::lower_bound(logs, log, {}, &swept_log::log);
  return at != logs.end() && at->log == log ? &*at : nullptr;
}

bool bucket_view::keeps_folder(log_id log) const noexcept {
  return std::ranges::any_of(
      kept, [log](const folders_kept& range) { return range.first <= log && log < range.end; });
}

bucket_view view_of(const metadata& topics, const topology& places, const bucket_table& table,
                    const wire::remote_node& node, const log_reports* reports) {
  const auto& kept = table.kept_folders();
  bucket_view view{table.ownership(), next_ids_of(topics, places), {}, {kept.begin(), kept.end()}};
  const auto add = [&](log_id log, bool is_copied, bool may_have_lists) {
    auto start = places.start_of(log);
    if (runtime::planted(runtime::plant::remote_sweep_uncommitted) && reports != nullptr)
      if (const auto* report = reports->last(log))
        start = std::max(start, report->facts.drop_before);
    view.logs.push_back(
        {log, start, table.kept_below(log), is_copied, may_have_lists, table.first_record(log)});
  };
  // The log of partition 0 exists with its topic, also before it is placed.
  const auto add_topic = [&](const topic& row) {
    add(log_of(row.id), wire::remote_settings_of(row.policy.settings, {}, node).has_value(),
        wire::compaction_switch_of(row.policy.settings).has_value());
  };
  add_topic(topics.default_topic());
  for (const auto& [id, row] : topics.topics())
    add_topic(row);
  for (const auto& [log, row] : places.logs())
    if (row.partition != 0) {
      const auto* first = view.find(log_of(row.topic));
      add(log, first != nullptr && first->is_copied, first != nullptr && first->may_have_lists);
    }
  view.predecessors = table.predecessors();
  if (view.ownership.hold == bucket_hold::new_cluster)
    for (const auto& each : view.logs)
      if (const auto restores = table.restores(each.log);
          !restores.empty() && view.ownership.epoch < restores.back().epoch + adoption_epoch_step)
        view.restored.push_back(restores.back());
  return view;
}

} // namespace lance::cluster::remote
