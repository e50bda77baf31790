// The part of bucket_part that dates the losses of logs, and stores the operator's decisions after
// a loss. None of it needs the store.
#include <algorithm>
#include <utility>

#include "actors/metadata/metadata_bucket.hpp"
#include "runtime/formats.hpp"
#include "runtime/log.hpp"

namespace lance::actors {

namespace {

constexpr std::size_t loss_entries_at_once = 256;

std::vector<std::byte> forgotten_upload_entry(log_id log) {
  return encode(cluster::remote::bucket_entry{cluster::remote::uploaded_end_kept{log}});
}

} // namespace

// The entry that takes a log's last replica has no time, so the leader adds one.
void metadata_actor::bucket_part::date_losses() {
  if (!actor_.journal_.leads() || loss_entries_ > 0)
    return;
  cluster::remote::encoded_entries entries;
  for (auto [log, loss] : actor_.contents_.bucket.losses())
    if (loss.wall_ms == 0 && entries.size() < loss_entries_at_once) {
      loss.wall_ms = actor_.clock_.wall_ns() / ms_in_ns;
      entries.push_back(encode(cluster::remote::bucket_entry{loss}));
    }
  append_loss_entries(std::move(entries));
}

// A log without a leader keeps its end, because the bucket may have the only copy of its records.
void metadata_actor::bucket_part::forget_uploads() {
  if (!actor_.journal_.leads() || loss_entries_ > 0)
    return;
  cluster::remote::encoded_entries entries;
  for (const auto& [log, end] : actor_.contents_.bucket.uploads())
    if (const auto* report = actor_.leaders_.report_of(log);
        report != nullptr && report->leads() && entries.size() < loss_entries_at_once)
      entries.push_back(forgotten_upload_entry(log));
  if (!entries.empty())
    runtime::log(runtime::log_level::warning, "uploads_forgotten",
                 {{"partitions", entries.size()},
                  {"meaning", "no node has remote.url, so these partitions do not wait for the "
                              "bucket after a loss, unless they are tiered"}});
  append_loss_entries(std::move(entries));
}

void metadata_actor::bucket_part::append_loss_entries(cluster::remote::encoded_entries entries) {
  loss_entries_ = entries.size();
  for (auto& each : entries)
    actor_.journal_.append(std::move(each),
                           [this](const journal_writer::outcome&) { --loss_entries_; });
}

void metadata_actor::bucket_part::decide(const reply_address& to,
                                         const wire::bucket_change& asked) {
  if (actor_.directory_.formats().level() < runtime::recovery_level)
    return actor_.refuse(
        to, errc::unsupported,
        "the command works only after the upgrade: run lnc cluster upgrade --finish");
  wire::bucket_changed response;
  auto entries = asked.action == wire::bucket_action::settle_rewind
                     ? plan_settlement(asked, response)
                     : plan_skips(response);
  if (asked.dry_run || entries.empty())
    return actor_.reply_json(to, wire::encode(response));
  response.done = true;
  commit({actor_.journal_.progress().current_term(), std::move(entries),
          [this, to, response](bool committed) {
            if (committed)
              actor_.reply_json(to, wire::encode(response));
            else
              actor_.refuse(to, errc::forward_failed,
                            "the decision could not be saved; run the command again");
          }});
}

cluster::remote::encoded_entries
metadata_actor::bucket_part::plan_settlement(const wire::bucket_change& asked,
                                             wire::bucket_changed& response) const {
  const auto& tables = actor_.contents_;
  const auto& rewinds = tables.bucket.rewinds();
  if (!asked.group) {
    for (const auto& [group, targets] : rewinds)
      response.groups.push_back(group);
    return {};
  }
  const auto pending = rewinds.find(*asked.group);
  if (pending == rewinds.end())
    return {};
  for (const auto& [log, target] : pending->second)
    if (const auto* placed = tables.places.find(log))
      response.offsets.push_back({placed->topic, log, target.offset, target.record});
  return {encode(cluster::remote::bucket_entry{cluster::remote::rewind_settled{pending->first}})};
}

// The skipped objects may become readable again, so the sweep must leave their folders alone.
cluster::remote::encoded_entries
metadata_actor::bucket_part::plan_skips(wire::bucket_changed& response) const {
  const auto& tables = actor_.contents_;
  cluster::remote::encoded_entries entries;
  for (auto [log, loss] : tables.bucket.losses()) {
    const auto* placed = tables.places.find(log);
    const auto* topic = placed == nullptr ? nullptr : tables.topics.find(placed->topic);
    const auto* report = actor_.leaders_.report_of(log);
    if (topic == nullptr || !tables.bucket.has_bucket() || (report != nullptr && report->leads()))
      continue;
    response.partitions.push_back(topic->name + '/' + std::to_string(placed->partition));
    loss.skips_unreadable = true;
    entries.push_back(encode(
        cluster::remote::bucket_entry{cluster::remote::folders_kept{log, log_id{log.value + 1}}}));
    if (actor_.follows_source(topic->name)) // A mirror fetches the skipped offsets again.
      entries.push_back(forgotten_upload_entry(log));
    entries.push_back(encode(cluster::remote::bucket_entry{loss}));
  }
  return entries;
}

} // namespace lance::actors
