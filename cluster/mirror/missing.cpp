// This file finds the records that the source has committed and this cluster lacks
// (return_task.hpp).
#include <algorithm>
#include <map>
#include <utility>

#include "cluster/mirror/common_ends.hpp"
#include "cluster/mirror/return_reading.hpp"
#include "cluster/mirror/return_task.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint32_t missing_page_bytes = 2 * MiB;
/// Limit of the search for retried batches. A producer retries within its delivery timeout, but one
/// that was lost together with the source's site never appears in the log.
constexpr std::uint64_t missing_search_bytes = 1024 * std::uint64_t{MiB};

using missing_producer = std::pair<std::int64_t, std::int16_t>;

/// A producer's sequences beyond the fork. They are consecutive after the one permitted jump.
struct missing_sequences {
  std::int64_t sought = 0; ///< The producer's greatest sequence in the page.
  std::int64_t first = -1;
  std::int64_t last = -1;
};

std::int64_t missing_last_sequence(const wire::kafka::batch_head& head) noexcept {
  return std::int64_t{head.first_sequence} + head.last_offset_delta;
}

// Removes the batches that their producers have retried here, beyond the fork.
call_result<> drop_repeated(std::vector<fetched_batch>& batches, target_cluster& target, log_id log,
                            std::int64_t fork, const target_extent& extent) {
  std::map<missing_producer, missing_sequences> producers;
  for (const auto& each : batches)
    if (const auto& head = each.head; head.producer >= 0 && !head.transactional)
      producers[{head.producer, head.producer_epoch}].sought = missing_last_sequence(head);
  auto open = producers.size();
  std::uint64_t bytes = 0;
  for (auto next = std::max(fork, extent.start);
       open > 0 && next < extent.end && bytes < missing_search_bytes;) {
    const auto local = target.read(log, next, return_read_bytes, false);
    if (!local)
      return tl::unexpected{local.error()};
    if (local->empty() || local->back().end <= next)
      break;
    next = local->back().end;
    for (const auto& each : *local) {
      bytes += each.bytes.size();
      const auto head = head_of_target_batch(each);
      const auto known = producers.find({head.producer, head.producer_epoch});
      if (known == producers.end() || head.control || known->second.last >= known->second.sought)
        continue;
      auto& here = known->second;
      here.first = here.first < 0 ? head.first_sequence : here.first;
      here.last = missing_last_sequence(head);
      open -= here.last >= here.sought ? 1U : 0U;
    }
  }
  std::erase_if(batches, [&](const fetched_batch& each) {
    const auto known = producers.find({each.head.producer, each.head.producer_epoch});
    return known != producers.end() && known->second.first <= each.head.first_sequence &&
           missing_last_sequence(each.head) <= known->second.last;
  });
  return {};
}

// Removes the batches below the fork, except those that the failover has aborted here. Where local
// retention or compaction has removed a batch, the row's list of aborted transactions decides. If
// that list is incomplete because of its size limit, the batch counts as missing.
call_result<> drop_kept(std::vector<fetched_batch>& batches, target_cluster& target,
                        const wire::mirror_topic& row, std::uint32_t partition, log_id log,
                        std::int64_t fork, const target_extent& extent) {
  std::erase_if(batches, [&](const fetched_batch& each) {
    return each.head.base_offset < fork && !each.head.transactional;
  });
  std::map<std::int64_t, bool> aborted_here;
  std::int64_t next = extent.start;
  for (const auto& each : batches) {
    if (each.head.base_offset >= fork || each.head.base_offset < next)
      continue;
    const auto local = target.read(log, each.head.base_offset, return_read_bytes, true);
    if (!local)
      return tl::unexpected{local.error()};
    if (local->empty())
      return failed_with(wire::mirror_cause::open_transactions,
                         "the fail-over has not yet aborted the open transactions of " +
                             partition_text({row.name, partition}) + "; try again");
    next = local->back().end;
    for (const auto& one : *local)
      if (const auto head = head_of_target_batch(one); !head.is_blank())
        aborted_here.emplace(head.base_offset, one.aborted);
  }
  std::erase_if(batches, [&](const fetched_batch& each) {
    if (each.head.base_offset >= fork)
      return false;
    if (const auto known = aborted_here.find(each.head.base_offset); known != aborted_here.end())
      return !known->second;
    if (row.aborted_count > row.aborted.size())
      return false;
    return std::ranges::none_of(row.aborted, [&](const wire::mirror_open_transaction& open) {
      return open.partition == partition && open.producer == each.head.producer &&
             open.first_offset <= each.head.base_offset;
    });
  });
  return {};
}

} // namespace

call_result<wire::missing_page> find_missing(const wire::ask_mirror_request& asked,
                                             source_cluster& source, target_cluster& target) {
  using wire::mirror_cause;
  const auto tables = target.tables();
  const auto* row = tables->table.find_topic(asked.topic);
  const auto here = tables->topics.find(asked.topic);
  const source_partition at{asked.topic, asked.partition};
  // An error has no cause if the request is invalid, so that a retry does not help.
  const auto no_partition =
      failed_with(mirror_cause::none, "link " + asked.link.name + " has no " + partition_text(at));
  if (row == nullptr || row->link != asked.link.name || here == tables->topics.end())
    return no_partition;
  if (!row->is_forked())
    return failed_with(mirror_cause::none,
                       "topic " + row->name + " is " + std::string{wire::to_text(row->state)} +
                           ", and has a fork only after a cut-over or a fail-over");
  const auto there = describe_source_topic(source, asked.topic);
  if (!there)
    return tl::unexpected{there.error()};
  if (!row->uuid.empty() && there->uuid != row->uuid)
    return failed_with(mirror_cause::recreated,
                       "the source's topic " + row->name +
                           " was created again, so all of its records are missing here");
  const auto& logs = here->second.logs;
  const bool has_copy = asked.partition < logs.size();
  if (asked.partition >= there->partitions.size()) {
    if (!has_copy)
      return no_partition;
    return wire::missing_page{.next = 0, .end = 0};
  }
  const auto start = source.offsets({&at, 1}, source_position::start, 0).front();
  const auto end = source.offsets({&at, 1}, source_position::watermark, 0).front();
  const auto stable = source.offsets({&at, 1}, source_position::stable, 0).front();
  for (const auto* each : {&start, &end, &stable})
    if (!*each)
      return tl::unexpected{each->error()};

  const auto place = fork_of_partition(*row, asked.partition);
  const auto log = has_copy ? logs[asked.partition] : log_id{};
  auto fork = place.fork;
  if (has_copy && asked.from < fork) {
    const auto common = find_common_ends(source, target, *there, {row, {&log, 1}, asked.partition});
    if (!common)
      return tl::unexpected{common.error()};
    fork = common->front().offset;
  }
  const auto first = place.stable < 0 ? fork : std::min(fork, place.stable);
  wire::missing_page page{.next = std::max({asked.from, first, *start}),
                          .end = place.return_base < 0 ? *end : std::min(*end, place.return_base)};
  if (page.next >= page.end)
    return wire::missing_page{.next = page.end, .end = page.end};
  // Acknowledged records may lie beyond an open transaction. `next` then stays below `end`, which
  // shows the operator that the list is incomplete.
  if (page.next >= *stable)
    return page;
  auto batches = read_source_batches(source, *there, asked.partition, page.next,
                                     {0, missing_page_bytes, missing_page_bytes, true});
  if (!batches)
    return tl::unexpected{batches.error()};
  if (batches->empty())
    return failed_with(mirror_cause::unreachable, "the source has sent no records of " +
                                                      partition_text(at) + " from offset " +
                                                      std::to_string(page.next) + "; try again");
  page.next = std::min(page.end, batches->back().head.last_offset() + 1);
  std::erase_if(*batches, [&](const fetched_batch& each) {
    return each.aborted || each.head.control || each.head.is_blank() ||
           each.head.base_offset >= page.end;
  });

  if (has_copy) {
    const auto extent = target.extents({&log, 1}).front();
    if (!extent)
      return failed_with(mirror_cause::local_failure,
                         partition_text(at) + " cannot be read here now; try again");
    auto done = drop_kept(*batches, target, *row, asked.partition, log, fork, *extent);
    if (done)
      done = drop_repeated(*batches, target, log, place.fork, *extent);
    if (!done)
      return tl::unexpected{done.error()};
  }
  for (const auto& each : *batches)
    page.batches.insert(page.batches.end(), each.bytes.begin(), each.bytes.end());
  return page;
}

} // namespace lance::cluster::mirror
