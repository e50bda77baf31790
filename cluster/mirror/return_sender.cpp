#include "cluster/mirror/return_sender.hpp"

#include <algorithm>
#include <utility>

#include "wire/kafka/error_names.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::size_t return_queued_bytes_max = 64 * MiB;
/// The translations of a topic take 24 bytes for each run.
constexpr std::size_t return_runs_max = 2'000'000;
/// A step ends after this time or this number of rounds, so that its task sees a change of the
/// row.
constexpr std::uint64_t return_step_ns = 250 * ms_in_ns;
constexpr int return_rounds_max = 256;
/// A Produce ends at the request timeout. This limit only guards against one that never completes.
constexpr int return_produce_waits_max = 600;

wire::mirror_cause cause_of_produce_error(std::int16_t error) noexcept {
  using wire::kafka::error_code;
  switch (static_cast<error_code>(error)) {
  case error_code::topic_authorization_failed: // The fence may still hold at this broker.
  case error_code::cluster_authorization_failed:
    return wire::mirror_cause::not_authorized;
  case error_code::out_of_order_sequence_number:
  case error_code::duplicate_sequence_number:
  case error_code::invalid_producer_epoch:
  case error_code::unknown_producer_id:
    return wire::mirror_cause::needs_renumber;
  case error_code::corrupt_message:
  case error_code::message_too_large:
  case error_code::invalid_timestamp:
  case error_code::unsupported_for_message_format:
  case error_code::policy_violation:
  case error_code::unsupported_compression_type:
  case error_code::invalid_record:
    return wire::mirror_cause::refused_by_source;
  default:
    return wire::mirror_cause::unreachable;
  }
}

tl::unexpected<wire::mirror_error> foreign_records(const source_partition& at,
                                                   std::int64_t offset) {
  return failed_with(wire::mirror_cause::still_written,
                     partition_text(at) + " has other records at the source from offset " +
                         std::to_string(offset) + " on than the return has sent");
}

} // namespace

return_sender::return_sender(const wire::mirror_topic& row, const std::vector<log_id>& logs,
                             source_cluster& source, target_cluster& target)
    : source_(source), target_(target), topic_(row.name), renumber_(row.order.renumber) {
  partitions_.reserve(logs.size());
  for (std::uint32_t partition = 0; partition < logs.size(); ++partition) {
    const auto place = fork_of_partition(row, partition);
    partitions_.push_back({{row.name, partition},
                           logs[partition],
                           {place.fork, place.return_base},
                           place.fork,
                           place.return_base});
  }
}

call_result<> return_sender::resume(return_destination destination) {
  for (const auto& one : partitions_)
    if (destination.ends[one.at.partition] < one.next_source)
      return failed_with(wire::mirror_cause::truncated,
                         partition_text(one.at) + " ends at offset " +
                             std::to_string(destination.ends[one.at.partition]) +
                             " at the source, which had reached " +
                             std::to_string(one.next_source));
  destination_ = std::move(destination);
  return {};
}

void return_sender::pop(partition_state& one) {
  const auto& batch = one.queue.front();
  for (const auto& run : batch.runs)
    one.translation.add({run.local, one.next_source + run.source, run.count});
  one.next_source += batch.records;
  queued_bytes_ -= batch.bytes.size();
  one.queue.pop_front();
  ++progress_;
}

call_result<> return_sender::fill(partition_state& one, const target_extent& goal) {
  if (renumber_)
    one.next_read = std::max(one.next_read, goal.start);
  if (!one.queue.empty() || one.next_read >= goal.stable ||
      queued_bytes_ >= return_queued_bytes_max)
    return {};
  const auto bytes =
      std::min<std::size_t>(return_read_bytes, return_queued_bytes_max / partitions_.size());
  const auto batches = target_.read(one.log, std::max(one.next_read, goal.start),
                                    static_cast<std::uint32_t>(bytes), true);
  if (!batches)
    return tl::unexpected{batches.error()};
  if (batches->empty() || batches->back().end <= one.next_read)
    return failed_with(wire::mirror_cause::local_failure,
                       partition_text(one.at) + " cannot be read here now");
  for (const auto& each : *batches) {
    if (const auto why = why_renumbered(each, one.next_read); !why.empty() && !renumber_)
      return failed_with(wire::mirror_cause::needs_renumber,
                         partition_text(one.at) + " has " + std::string{why} + " at offset " +
                             std::to_string(one.next_read) + ", beyond its fork");
    auto made = batch_to_return(each, one.next_read, renumber_, expander_);
    if (!made)
      return tl::unexpected{made.error()};
    one.next_read = made->local_end;
    ++progress_;
    if (made->records == 0)
      continue;
    queued_bytes_ += made->bytes.size();
    one.queue.push_back(*std::move(made));
  }
  return {};
}

// Skips the queued batches that the source has already. The source's retention and compaction may
// have removed some of their records since.
call_result<> return_sender::compare(partition_state& one) {
  const auto end = destination_.ends[one.at.partition];
  const auto start = source_.offsets({&one.at, 1}, source_position::start, 0).front();
  if (!start)
    return tl::unexpected{start.error()};
  const auto pass_below = [&](std::int64_t offset) {
    while (!one.queue.empty() && one.next_source + one.queue.front().records <= offset)
      pop(one);
  };
  pass_below(std::min(*start, end));
  if (one.queue.empty() || one.next_source >= end)
    return {};
  if (one.next_source + one.queue.front().records > end)
    return foreign_records(one.at, one.next_source);
  const auto stored =
      read_source_batches(source_, destination_.topic, one.at.partition,
                          std::max(one.next_source, *start), {0, return_read_bytes});
  if (!stored)
    return tl::unexpected{stored.error()};
  if (stored->empty())
    return failed_with(wire::mirror_cause::unreachable,
                       "the source has sent no records of " + partition_text(one.at));
  for (const auto& each : *stored) {
    pass_below(each.head.base_offset);
    if (one.queue.empty())
      break;
    if (!has_records_of(each, one.queue.front(), one.next_source, expander_))
      return foreign_records(one.at, each.head.base_offset);
    pop(one);
  }
  return {};
}

// Sends the first batch of each queue, and waits for all outcomes.
call_result<> return_sender::send_fronts() {
  std::size_t open = 0;
  for (const auto& one : partitions_)
    if (!one.queue.empty() && one.next_source >= destination_.ends[one.at.partition]) {
      source_.start_produce(one.at.partition, one.at, one.queue.front().bytes);
      ++open;
    }
  call_result<> outcome;
  for (int waits = 0; open > 0; ++waits) {
    if (waits == return_produce_waits_max + std::ssize(partitions_))
      return failed_with(wire::mirror_cause::timed_out,
                         "the source does not answer a Produce for " + topic_);
    for (const auto& each : source_.finish_produces(1 * s_in_ns)) {
      --open;
      auto& one = partitions_.at(each.cookie);
      if (each.error == 0 && each.offset == one.next_source)
        pop(one);
      else if (each.error == 0)
        outcome = foreign_records(one.at, one.next_source);
      else if (outcome)
        outcome = failed_with(cause_of_produce_error(each.error),
                              "the source answers a batch for " + partition_text(one.at) +
                                  " with " + wire::kafka::error_name(each.error));
    }
  }
  return outcome;
}

call_result<> return_sender::bound_translations() {
  std::size_t runs = 0;
  for (const auto& one : partitions_)
    runs += one.translation.size();
  if (runs < return_runs_max)
    return {};
  const auto offsets = target_.group_offsets(topic_);
  if (!offsets)
    return tl::unexpected{offsets.error()};
  std::vector<std::vector<std::int64_t>> needed(partitions_.size());
  for (const auto& each : *offsets)
    if (each.partition < needed.size())
      needed[each.partition].push_back(each.offset);
  for (auto& one : partitions_) {
    std::ranges::sort(needed[one.at.partition]);
    one.translation.thin_out(needed[one.at.partition]);
  }
  return {};
}

call_result<bool> return_sender::advance(const std::vector<target_extent>& goals) {
  if (const auto bounded = bound_translations(); !bounded)
    return tl::unexpected{bounded.error()};
  const auto until_ns = target_.steady_ns() + return_step_ns;
  for (int round = 0; round < return_rounds_max; ++round) {
    bool is_done = true;
    for (auto& one : partitions_) {
      const auto& goal = goals[one.at.partition];
      auto ready = fill(one, goal);
      if (ready && !one.queue.empty() && one.next_source < destination_.ends[one.at.partition])
        ready = compare(one);
      if (!ready)
        return tl::unexpected{ready.error()};
      is_done = is_done && one.queue.empty() && one.next_read >= goal.stable;
    }
    if (is_done)
      return true;
    if (const auto sent = send_fronts(); !sent)
      return tl::unexpected{sent.error()};
    if (target_.steady_ns() >= until_ns)
      break;
  }
  return false;
}

} // namespace lance::cluster::mirror
