#include "cluster/mirror/return_checks.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "cluster/mirror/return_batches.hpp"
#include "cluster/mirror/return_course.hpp"

namespace lance::cluster {

namespace {

/// A plan has to be answered within the time limit of a request, so it reads only this number of
/// bytes.
constexpr std::uint64_t return_plan_ns = 3 * s_in_ns;
constexpr int return_plan_reads_max = 1'024;

} // namespace

mirror_result<return_target>
find_return_target(mirror_source& source, const wire::mirror_topic& row, std::size_t partitions) {
  using wire::mirror_cause;
  auto topic = describe_source_topic(source, row.name);
  if (!topic)
    return tl::unexpected{topic.error()};
  if (!row.uuid.empty() && topic->uuid != row.uuid)
    return return_trouble(mirror_cause::recreated,
                          "the source's topic " + row.name + " was deleted and created again");
  if (topic->partitions.size() < partitions)
    return return_trouble(mirror_cause::refused_by_source,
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
  const auto watermarks = source.offsets(all, source_position::watermark, 0);
  const auto true_ends = source.epoch_ends(epochs);
  return_target target{.topic = *std::move(topic)};
  for (std::size_t at = 0; at < partitions; ++at) {
    if (!watermarks[at] || !true_ends[at])
      return tl::unexpected{watermarks[at] ? true_ends[at].error() : watermarks[at].error()};
    if (true_ends[at]->end > *watermarks[at])
      return return_trouble(mirror_cause::unreachable,
                            partition_text(all[at]) +
                                " has records above its high watermark at the source");
    target.ends.push_back(*watermarks[at]);
  }
  const auto limit = wire::number_in(wire::value_of(*settings, "max.message.bytes"));
  target.batch_bytes_max = limit && *limit >= 0 ? static_cast<std::uint64_t>(*limit)
                                                : std::numeric_limits<std::uint64_t>::max();
  target.sets_times = wire::value_of(*settings, "message.timestamp.type") == "LogAppendTime";
  return target;
}

mirror_result<> judge_source_ends(const wire::mirror_topic& row, const return_target& target) {
  for (std::uint32_t partition = 0; partition < target.ends.size(); ++partition) {
    const auto place = fork_of_partition(row, partition);
    const auto base = place.return_base < 0 ? target.ends[partition] : place.return_base;
    if (base != place.fork)
      return return_trouble(wire::mirror_cause::needs_renumber,
                            partition_text({row.name, partition}) + " forked at offset " +
                                std::to_string(place.fork) +
                                ", but the source's own records end at " + std::to_string(base));
  }
  return {};
}

return_scan::return_scan(const wire::mirror_topic& row, std::vector<log_id> logs, bool renumber)
    : topic_(row.name), logs_(std::move(logs)), renumber_(renumber) {
  for (std::uint32_t partition = 0; partition < logs_.size(); ++partition)
    next_.push_back(fork_of_partition(row, partition).fork);
}

mirror_result<> return_scan::measure(mirror_site& site) {
  const auto extents = site.extents(logs_);
  std::vector<std::int64_t> ends;
  offsets_ = 0;
  for (std::uint32_t at = 0; at < logs_.size(); ++at) {
    if (!extents[at])
      return return_trouble(wire::mirror_cause::local_failure,
                            partition_text({topic_, at}) + " cannot be read here now");
    if (extents[at]->start > next_[at] && !renumber_)
      return return_trouble(wire::mirror_cause::needs_renumber,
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

mirror_result<bool> return_scan::advance(mirror_site& site, const return_target& target,
                                         std::uint64_t bytes) {
  if (ends_.empty())
    if (const auto measured = measure(site); !measured)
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
    const auto batches = site.read(logs_[partition_], next, return_read_bytes, false);
    if (!batches || batches->empty() || batches->back().end <= next) {
      ends_.clear(); // Retention may have moved the start.
      return return_trouble(wire::mirror_cause::local_failure, where + " cannot be read here now");
    }
    for (const auto& each : *batches) {
      if (const auto why = why_renumbered(each, next); !why.empty() && !renumber_)
        return return_trouble(wire::mirror_cause::needs_renumber,
                              where + " has " + std::string{why} + " at offset " +
                                  std::to_string(next) + ", beyond its fork");
      if (each.bytes.size() > target.batch_bytes_max)
        return return_trouble(wire::mirror_cause::refused_by_source,
                              where + " has a batch of " + std::to_string(each.bytes.size()) +
                                  " bytes: raise max.message.bytes of the source's topic");
      has_append_times_ = has_append_times_ || head_of_site_batch(each).append_time;
      read += each.bytes.size() + wire::kafka::batch_head_bytes;
      next = each.end;
    }
  }
  return true;
}

mirror_result<wire::mirror_survey> plan_return(const wire::ask_mirror_request& asked,
                                               mirror_source& source, mirror_site& site) {
  using wire::mirror_cause;
  const auto tables = site.tables();
  const auto* row = tables->table.find_topic(asked.topic);
  const auto* link = tables->table.find_link(asked.link.name);
  const auto here = tables->topics.find(asked.topic);
  if (row == nullptr || link == nullptr || row->link != link->name || here == tables->topics.end())
    return return_trouble(mirror_cause::local_failure,
                          "link " + asked.link.name + " has no topic " + asked.topic);
  const auto& logs = here->second.logs;
  wire::mirror_survey plan{.source_cluster = link->source_cluster};
  plan.topics.push_back({row->name, static_cast<std::uint32_t>(logs.size())});
  const auto note = [&](const wire::mirror_trouble& trouble, bool blocks) {
    plan.notes.push_back({"topic " + row->name, trouble, blocks});
  };
  const auto remark = [&](const std::string& text) { note({.detail = text}, false); };
  if (!row->is_forked()) {
    note({.detail = "the topic is " + std::string{wire::to_text(row->state)} +
                    ", and only an own topic has records to return"},
         row->state != wire::mirror_state::forwarding);
    return plan;
  }
  const auto target = find_return_target(source, *row, logs.size());
  if (!target) {
    note(target.error(), true);
    // A note about a topic would get a fail-over as its remedy, but this topic is own already.
    if (target.error().cause == mirror_cause::unreachable)
      plan.notes.back().subject = "source";
    return plan;
  }
  if (const auto ends = judge_source_ends(*row, *target); !ends && asked.renumber)
    remark(ends.error().detail);
  else if (!ends)
    note(ends.error(), true);
  return_scan scan{*row, logs, asked.renumber};
  const auto until_ns = site.steady_ns() + return_plan_ns;
  mirror_result<bool> done{false};
  for (int reads = 0;
       done && !*done && reads < return_plan_reads_max && site.steady_ns() < until_ns; ++reads)
    done = scan.advance(site, *target, return_read_bytes);
  if (!done)
    note(done.error(), true);
  else
    remark(std::to_string(scan.offsets()) +
           (scan.offsets() == 1 ? " offset lies" : " offsets lie") + " beyond the forks" +
           (*done ? "" : "; the return checks the remaining ones before it sends any"));
  if (asked.renumber)
    remark("the committed records beyond the forks get new offsets, the offsets of groups are "
           "translated, and the topic here is deleted and copied again");
  if (target->sets_times || scan.has_append_times())
    remark("the times of the returned records change, because of LogAppendTime");
  return plan;
}

} // namespace lance::cluster
