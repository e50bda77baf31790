#include "cluster/mirror/return_checks.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "cluster/mirror/common_ends.hpp"
#include "cluster/mirror/return_batches.hpp"
#include "cluster/mirror/return_losses.hpp"
#include "cluster/mirror/return_task.hpp"

namespace lance::cluster::mirror {

namespace {

/// A dry run must respond within the request timeout, so its scan is limited in time and reads.
constexpr std::uint64_t return_plan_ns = 3 * s_in_ns;
constexpr int return_plan_reads_max = 1'024;

} // namespace

call_result<return_destination> find_return_destination(source_cluster& source,
                                                        const wire::mirror_topic& row,
                                                        std::size_t partitions) {
  using wire::mirror_cause;
  auto topic = describe_source_topic(source, row.name);
  if (!topic)
    return tl::unexpected{topic.error()};
  if (!row.uuid.empty() && topic->uuid != row.uuid)
    return failed_with(mirror_cause::recreated,
                       "the source's topic " + row.name + " was deleted and created again");
  if (topic->partitions.size() < partitions)
    return failed_with(mirror_cause::refused_by_source,
                       "topic " + row.name + " has " + std::to_string(partitions) +
                           " partitions here and " + std::to_string(topic->partitions.size()) +
                           " at the source: add the others there");
  const auto settings = std::move(source.settings({&row.name, 1}).front());
  if (!settings)
    return tl::unexpected{settings.error()};
  std::vector<source_partition> all;
  std::vector<source_epoch> epochs;
  for (std::uint32_t partition = 0; partition < partitions; ++partition) {
    all.push_back({row.name, partition});
    epochs.push_back({all.back(), topic->partitions[partition].epoch});
  }
  const auto starts = source.offsets(all, source_position::start, 0);
  const auto watermarks = source.offsets(all, source_position::watermark, 0);
  const auto true_ends = source.epoch_ends(epochs);
  return_destination destination{.topic = *std::move(topic)};
  for (std::size_t at = 0; at < partitions; ++at) {
    if (!watermarks[at] || !true_ends[at])
      return tl::unexpected{watermarks[at] ? true_ends[at].error() : watermarks[at].error()};
    if (true_ends[at]->end > *watermarks[at])
      return failed_with(mirror_cause::unreachable,
                         partition_text(all[at]) +
                             " has records above its high watermark at the source");
    if (!starts[at])
      return tl::unexpected{starts[at].error()};
    destination.starts.push_back(*starts[at]);
    destination.ends.push_back(*watermarks[at]);
  }
  const auto limit = wire::number_in(wire::value_of(*settings, "max.message.bytes"));
  destination.batch_bytes_max = limit && *limit >= 0 ? static_cast<std::uint64_t>(*limit)
                                                     : std::numeric_limits<std::uint64_t>::max();
  destination.sets_times = wire::value_of(*settings, "message.timestamp.type") == "LogAppendTime";
  destination.settings = *settings;
  return destination;
}

call_result<> validate_source_ends(const wire::mirror_topic& row,
                                   const return_destination& destination) {
  for (std::uint32_t partition = 0; partition < destination.ends.size(); ++partition) {
    const auto place = fork_of_partition(row, partition);
    const auto base = place.return_base < 0 ? destination.ends[partition] : place.return_base;
    if (base != place.fork)
      return failed_with(wire::mirror_cause::needs_renumber,
                         partition_text({row.name, partition}) + " forked at offset " +
                             std::to_string(place.fork) + ", but the source's own records end at " +
                             std::to_string(base));
  }
  return {};
}

tl::unexpected<wire::mirror_error> other_records_from(const source_partition& at,
                                                      std::int64_t offset) {
  return failed_with(wire::mirror_cause::needs_renumber,
                     partition_text(at) + " has other records at the source from offset " +
                         std::to_string(offset) + " on, below its fork");
}

call_result<compared_row> with_common_forks(wire::mirror_topic row, const std::vector<log_id>& logs,
                                            bool renumber, const return_destination& destination,
                                            source_cluster& source, target_cluster& target) {
  if (fork_of_partition(row, 0).return_base >= 0 ||
      (!renumber && !validate_source_ends(row, destination)))
    return compared_row{std::move(row)};
  const auto common = find_common_ends(source, target, destination.topic, {&row, logs});
  if (!common)
    return tl::unexpected{common.error()};
  std::vector<source_offset> doubtful;
  for (std::uint32_t at = 0; at < std::min(logs.size(), row.partitions.size()); ++at) {
    const auto& end = (*common)[at];
    auto& fork = row.partitions[at].fork;
    if (!renumber && end.offset < fork)
      return other_records_from({row.name, at}, end.offset);
    fork = std::min({fork, end.offset, destination.ends[at]});
    if (end.doubtful_from)
      doubtful.push_back({{row.name, at}, *end.doubtful_from});
  }
  return compared_row{std::move(row), std::move(doubtful)};
}

return_scan::return_scan(const wire::mirror_topic& row, std::vector<log_id> logs, bool renumber)
    : topic_(row.name), logs_(std::move(logs)), renumber_(renumber) {
  for (std::uint32_t partition = 0; partition < logs_.size(); ++partition)
    next_.push_back(fork_of_partition(row, partition).fork);
}

call_result<> return_scan::measure(target_cluster& target) {
  const auto extents = target.extents(logs_);
  std::vector<std::int64_t> ends;
  offsets_ = 0;
  for (std::uint32_t at = 0; at < logs_.size(); ++at) {
    if (!extents[at])
      return failed_with(wire::mirror_cause::local_failure,
                         partition_text({topic_, at}) + " cannot be read here now");
    if (extents[at]->start > next_[at] && !renumber_)
      return failed_with(wire::mirror_cause::needs_renumber,
                         partition_text({topic_, at}) + " no longer has the offsets from " +
                             std::to_string(next_[at]) + " to below " +
                             std::to_string(extents[at]->start));
    next_[at] = std::max(next_[at], extents[at]->start);
    ends.push_back(extents[at]->end);
    offsets_ += static_cast<std::uint64_t>(std::max<std::int64_t>(ends.back() - next_[at], 0));
  }
  ends_ = std::move(ends);
  return {};
}

call_result<bool> return_scan::advance(target_cluster& target,
                                       const return_destination& destination, std::uint64_t bytes) {
  if (ends_.empty())
    if (const auto measured = measure(target); !measured)
      return tl::unexpected{measured.error()};
  for (std::uint64_t read = 0; partition_ < logs_.size();) {
    auto& next = next_[partition_];
    if (next >= ends_[partition_]) {
      ++partition_;
      continue;
    }
    if (read >= bytes)
      return false;
    const auto where = partition_text({topic_, partition_});
    const auto batches = target.read(logs_[partition_], next, return_read_bytes, false);
    if (!batches || batches->empty() || batches->back().end <= next) {
      ends_.clear(); // Retention may have advanced the log start offset.
      return failed_with(wire::mirror_cause::local_failure, where + " cannot be read here now");
    }
    for (const auto& each : *batches) {
      if (const auto why = why_renumbered(each, next); !why.empty() && !renumber_)
        return failed_with(wire::mirror_cause::needs_renumber,
                           where + " has " + std::string{why} + " at offset " +
                               std::to_string(next) + ", beyond its fork");
      if (each.bytes.size() > destination.batch_bytes_max)
        return failed_with(wire::mirror_cause::refused_by_source,
                           where + " has a batch of " + std::to_string(each.bytes.size()) +
                               " bytes: raise max.message.bytes of the source's topic");
      has_append_times_ = has_append_times_ || head_of_target_batch(each).append_time;
      read += each.bytes.size() + wire::kafka::batch_head_bytes;
      next = each.end;
    }
  }
  return true;
}

call_result<wire::mirror_survey> plan_return(const wire::ask_mirror_request& asked,
                                             source_cluster& source, target_cluster& target) {
  using wire::mirror_cause;
  const auto tables = target.tables();
  const auto* row = tables->table.find_topic(asked.topic);
  const auto* link = tables->table.find_link(asked.link.name);
  const auto here = tables->topics.find(asked.topic);
  if (row == nullptr || link == nullptr || row->link != link->name || here == tables->topics.end())
    return failed_with(mirror_cause::local_failure,
                       "link " + asked.link.name + " has no topic " + asked.topic);
  const auto& logs = here->second.logs;
  wire::mirror_survey plan{.source_cluster = link->source_cluster};
  plan.topics.push_back({row->name, static_cast<std::uint32_t>(logs.size())});
  const auto note = [&](const wire::mirror_error& error, bool blocks) {
    plan.notes.push_back({"topic " + row->name, error, blocks});
  };
  const auto remark = [&](const std::string& text) { note({.detail = text}, false); };
  if (!row->is_forked()) {
    note({.detail = "the topic is " + std::string{wire::to_text(row->state)} +
                    ", and only an own topic has records to return"},
         row->state != wire::mirror_state::forwarding);
    return plan;
  }
  const auto destination = find_return_destination(source, *row, logs.size());
  if (!destination) {
    note(destination.error(), true);
    // A note about a topic would get a fail-over as its remedy, but this topic is own already.
    if (destination.error().cause == mirror_cause::unreachable)
      plan.notes.back().subject = "source";
    return plan;
  }
  const auto lowered = with_common_forks(*row, logs, asked.renumber, *destination, source, target);
  if (!lowered) {
    note(lowered.error(), true);
    return plan;
  }
  if (lowered->row.partitions != row->partitions)
    remark("the source has lost records that were copied here, and gets them back");
  row = &lowered->row;
  if (const auto& all = lowered->doubtful; !all.empty())
    plan.notes.push_back({"loss",
                          {.detail = wire::mirror_text(
                               "the source lacks values in " + partition_text(all.front().at) +
                               " from offset " + std::to_string(all.front().offset) + " on" +
                               (all.size() > 1 ? ", and in further partitions" : "") +
                               ". Unless it has deleted their keys, save them with lnc export")},
                          asked.renumber});
  if (const auto response = target.update({.link = row->link, .asked = {row->name}});
      response && !response->standings.empty() && response->standings.front().nodes_know &&
      !response->standings.front().replicas_know)
    remark("a node with a replica is down, and the return ends only when it is back or removed");
  if (const auto ends = validate_source_ends(*row, *destination); !ends && asked.renumber)
    remark(ends.error().detail + ". A group that has not read the source's own records resumes at "
                                 "them, and repeats the returned ones");
  else if (!ends)
    note(ends.error(), true);
  if (const auto losses = find_return_losses(*link, *row, here->second, *destination,
                                             asked.renumber, source, target))
    plan.notes.insert(plan.notes.end(), losses->begin(), losses->end());
  else
    plan.notes.push_back({"loss", losses.error(), true});
  if (link->users)
    remark(
        "users follow the source again: first repeat there what you have removed or changed here");
  return_scan scan{*row, logs, asked.renumber};
  const auto until_ns = target.steady_ns() + return_plan_ns;
  call_result<bool> done{false};
  for (int reads = 0;
       done && !*done && reads < return_plan_reads_max && target.steady_ns() < until_ns; ++reads)
    done = scan.advance(target, *destination, return_read_bytes);
  if (!done)
    note(done.error(), true);
  else
    remark(std::to_string(scan.offsets()) +
           (scan.offsets() == 1 ? " offset lies" : " offsets lie") + " beyond the forks" +
           (*done ? "" : "; the return checks the remaining ones before it sends any"));
  if (asked.renumber)
    remark("the committed records beyond the forks get new offsets, the offsets of groups are "
           "translated, and the topic here is deleted and copied again. Stop all producers first");
  if (destination->sets_times || scan.has_append_times())
    remark("the times of the returned records change, because of LogAppendTime");
  return plan;
}

} // namespace lance::cluster::mirror
