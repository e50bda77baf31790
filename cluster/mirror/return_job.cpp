#include "cluster/mirror/return_job.hpp"

#include <algorithm>
#include <map>
#include <utility>

#include "cluster/mirror/fetch_history.hpp"
#include "cluster/mirror/recopy.hpp"
#include "runtime/log.hpp"

namespace lance::cluster::mirror {

namespace {

constexpr std::uint64_t return_scan_bytes = 16 * MiB;
constexpr std::uint64_t return_poll_ns = 100 * ms_in_ns;
/// A batch that a former leader of `__meta` has sent reaches the source within this time.
constexpr std::uint64_t return_takeover_pause_ns = 2 * s_in_ns;
/// Producers pause for about as long as the last pass took. The job waits for a short pass, and
/// accepts a long one after `return_passes_enough` passes.
constexpr std::uint64_t return_short_pass_ns = 1 * s_in_ns;
constexpr std::uint64_t return_long_pass_ns = 10 * s_in_ns;
constexpr std::uint32_t return_passes_enough = 10;

wire::mirror_error open_transaction_error(const source_partition& at) {
  return {wire::mirror_cause::open_transactions,
          partition_text(at) + " has an open transaction here: stop the transactional producers"};
}

// The records that only the source had precede the returned ones. A group that has not read them is
// rewound to them, and so repeats the returned records that it has read here. They begin with the
// first transaction that the failover has aborted, because the source may have committed it.
call_result<> keep_unread_tails(std::vector<wire::mirror_offset>& offsets,
                                const wire::mirror_topic& before, const wire::mirror_topic& after,
                                source_cluster& source) {
  std::map<std::string, call_result<std::vector<wire::mirror_offset>>> at_source;
  for (auto& each : offsets) {
    const auto tail_end = before.partitions[each.partition].return_base;
    auto unread = after.partitions[each.partition].parted;
    if (const auto stable = before.partitions[each.partition].stable; stable >= 0)
      unread = std::min(unread, stable);
    if (unread >= std::min(tail_end, each.offset))
      continue;
    const auto [known, is_new] = at_source.try_emplace(each.group);
    auto& there = known->second;
    if (is_new)
      there = source.group_offsets({&each.group, 1}, false).front();
    if (!there && there.error().cause != wire::mirror_cause::not_authorized)
      return tl::unexpected{there.error()};
    if (there)
      for (const auto& committed : *there)
        if (committed.topic == each.topic && committed.partition == each.partition)
          unread = std::max(unread, committed.offset);
    if (unread < tail_end)
      each.offset = unread;
  }
  return {};
}

} // namespace

return_job::return_job(wire::mirror_topic row, std::vector<log_id> logs, source_cluster& source,
                       target_cluster& target)
    : row_(std::move(row)), logs_(std::move(logs)), source_(source), target_(target),
      scan_(row_, logs_, row_.order.renumber) {}

call_result<> return_job::store(wire::mirror_topic next, std::vector<wire::mirror_offset> saved) {
  auto stored = store_next_row(target_, next, std::move(saved));
  if (stored) {
    row_ = std::move(next);
    ++row_.revision;
    ++progress_;
  }
  return stored;
}

// Each job raises the revision when it begins. So a former leader of `__meta` stops here, before it
// changes the source.
call_result<wire::mirror_standing> return_job::confirm() {
  const auto response = target_.update({.link = row_.link, .asked = {row_.name}});
  if (!response)
    return tl::unexpected{response.error()};
  if (response->standings.empty() || response->standings.front().revision != row_.revision)
    return failed_with(wire::mirror_cause::local_failure,
                       "the row of " + row_.name + " has changed");
  return response->standings.front();
}

call_result<std::uint64_t> return_job::step() {
  obstacle_ = {};
  if (!sender_)
    return begin();
  const auto standing = confirm();
  if (!standing)
    return tl::unexpected{standing.error()};
  auto pause = send(*standing);
  if (!pause) { // A batch's outcome may be unknown, and a log start offset may have advanced.
    needs_resume_ = true;
    goals_.clear();
  }
  return pause;
}

// Nothing changes at the source before all checks have passed. A successor skips the scan, because
// the sender checks each batch again.
call_result<std::uint64_t> return_job::begin() {
  if (!destination_) {
    auto destination = find_return_destination(source_, row_, logs_.size());
    if (!destination)
      return tl::unexpected{destination.error()};
    auto lowered =
        with_common_forks(row_, logs_, row_.order.renumber, *destination, source_, target_);
    if (!lowered)
      return tl::unexpected{lowered.error()};
    row_ = std::move(lowered->row);
    scan_ = {row_, logs_, row_.order.renumber};
    destination_ = *std::move(destination);
  }
  if (const auto ends = validate_source_ends(row_, *destination_); !ends && !row_.order.renumber)
    return tl::unexpected{ends.error()};
  const bool has_begun = fork_of_partition(row_, 0).return_base >= 0;
  if (!has_begun) {
    const auto checked = scan_.advance(target_, *destination_, return_scan_bytes);
    if (!checked)
      return tl::unexpected{checked.error()};
    ++progress_;
    if (!*checked)
      return std::uint64_t{0};
  }
  auto next = row_;
  next.partitions.resize(logs_.size());
  for (std::uint32_t partition = 0; partition < logs_.size(); ++partition) {
    auto& place = next.partitions[partition] = fork_of_partition(row_, partition);
    if (place.return_base < 0)
      place.return_base = destination_->ends[partition];
  }
  if (const auto stored = store(std::move(next)); !stored)
    return tl::unexpected{stored.error()};
  sender_.emplace(row_, logs_, source_, target_);
  return has_begun ? return_takeover_pause_ns : std::uint64_t{0};
}

call_result<std::uint64_t> return_job::send(const wire::mirror_standing& standing) {
  if (needs_resume_) {
    auto destination = find_return_destination(source_, row_, logs_.size());
    if (!destination)
      return tl::unexpected{destination.error()};
    if (const auto resumed = sender_->resume(*std::move(destination)); !resumed)
      return tl::unexpected{resumed.error()};
    if (const auto lifted = lift_fence(row_, source_, target_); !lifted)
      return tl::unexpected{lifted.error()};
    needs_resume_ = false;
  }
  // This also waits in `sending`, so that no writer is held for a node that is down.
  if (!standing.replicas_know) {
    obstacle_ = {wire::mirror_cause::local_failure,
                 "a node with a replica of " + row_.name +
                     " has not confirmed the return: see lnc cluster health"};
    return return_poll_ns;
  }
  if (goals_.empty())
    if (const auto found = find_goals(); !found)
      return tl::unexpected{found.error()};
  const auto reached = sender_->advance(goals_);
  if (!reached)
    return tl::unexpected{reached.error()};
  return *reached ? end_pass() : std::uint64_t{0};
}

// Sets the log ends for the next pass. In `holding` the logs are sealed, so these ends are final.
call_result<> return_job::find_goals() {
  std::vector<result<wire::mirror_log_state>> sealed;
  if (row_.step == wire::mirror_step::holding) {
    std::vector<wire::mirror_log_request> requests;
    requests.reserve(logs_.size());
    for (const auto log : logs_)
      requests.push_back(
          {.log = log, .verb = wire::mirror_log_verb::seal, .revision = row_.revision});
    sealed = target_.ask_logs(requests);
  }
  const auto extents = target_.extents(logs_);
  std::vector<target_extent> goals;
  for (std::uint32_t at = 0; at < logs_.size(); ++at) {
    if (!extents[at] || (!sealed.empty() && !sealed[at]))
      return failed_with(wire::mirror_cause::local_failure,
                         partition_text({row_.name, at}) + " has no leader here that answers");
    goals.push_back(sealed.empty()
                        ? *extents[at]
                        : target_extent{extents[at]->start, sealed[at]->stable, sealed[at]->end});
    if (!row_.order.renumber && goals.back().start > sender_->source_end(at))
      return failed_with(wire::mirror_cause::needs_renumber,
                         partition_text({row_.name, at}) + " no longer has offset " +
                             std::to_string(sender_->source_end(at)));
  }
  goals_ = std::move(goals);
  pass_began_ns_ = target_.steady_ns();
  return {};
}

call_result<std::uint64_t> return_job::end_pass() {
  const bool holds = row_.step == wire::mirror_step::holding;
  const auto goals = std::exchange(goals_, {});
  for (std::uint32_t at = 0; at < goals.size(); ++at)
    if (goals[at].stable < goals[at].end) {
      obstacle_ = open_transaction_error({row_.name, at});
      // In `holding` the log accepts no marker, so the transaction could never end.
      if (holds)
        return tl::unexpected{obstacle_};
      return return_poll_ns;
    }
  if (holds)
    return finish().map([] { return std::uint64_t{0}; });
  const auto pass_ns = target_.steady_ns() - pass_began_ns_;
  if (pass_ns > (++passes_ < return_passes_enough ? return_short_pass_ns : return_long_pass_ns))
    return std::uint64_t{0};
  auto next = row_;
  next.step = wire::mirror_step::holding;
  return store(std::move(next)).map([] { return return_poll_ns; });
}

// The link's credentials need not cover a group outside its patterns.
call_result<> return_job::commit_offsets(const std::vector<wire::mirror_offset>& offsets) {
  std::map<std::string, std::vector<wire::mirror_offset>> groups;
  for (const auto& each : offsets)
    groups[each.group].push_back(each);
  if (groups.empty())
    return {};
  std::vector<std::string> names;
  names.reserve(groups.size());
  for (const auto& [name, its] : groups)
    names.push_back(name);
  const auto tables = target_.tables();
  const auto members = source_.members(names);
  for (std::size_t at = 0; at < names.size(); ++at) {
    auto done = members[at].and_then([&](std::uint32_t count) {
      return count > 0 ? call_result<>{} : source_.commit(groups[names[at]]);
    });
    if (done)
      continue;
    if (done.error().cause != wire::mirror_cause::not_authorized ||
        tables->table.link_of_group(names[at]) != nullptr)
      return done;
    runtime::log(runtime::log_level::warning, "mirror_offsets_left_out",
                 {{"link", row_.link},
                  {"topic", row_.name},
                  {"group", names[at]},
                  {"reason", done.error().detail}});
  }
  return {};
}

call_result<> return_job::finish() {
  const auto destination = find_return_destination(source_, row_, logs_.size());
  if (!destination)
    return tl::unexpected{destination.error()};
  // Equal ends do not prove equal records: the source may have been truncated and written again.
  // The fetcher finds a later truncation by the leader epochs of `destination`.
  const auto partings = find_partings(source_, target_, row_, logs_);
  auto next = row_;
  for (std::uint32_t at = 0; at < logs_.size(); ++at) {
    if (!partings[at])
      return tl::unexpected{partings[at].error()};
    const auto parted = *partings[at];
    if (parted >= 0 && !row_.order.renumber)
      return other_records_from({row_.name, at}, parted);
    const auto end = sender_->source_end(at);
    if (destination->ends[at] != end)
      return failed_with(destination->ends[at] < end ? wire::mirror_cause::truncated
                                                     : wire::mirror_cause::still_written,
                         partition_text({row_.name, at}) + " ends at offset " +
                             std::to_string(destination->ends[at]) +
                             " at the source, but the returned records at " + std::to_string(end));
    auto& place = next.partitions[at];
    if (row_.order.renumber)
      place = {.parted = std::min(parted < 0 ? place.fork : parted, place.return_base)};
    else
      place = {.parted = place.parted,
               .returned = end,
               .returned_epoch = destination->topic.partitions[at].epoch};
  }
  auto offsets = offsets_of_own_groups(target_, row_);
  if (!offsets)
    return tl::unexpected{offsets.error()};
  std::erase_if(*offsets, [&](const auto& each) { return each.partition >= logs_.size(); });
  for (auto& each : *offsets)
    each.offset = sender_->translate(each.partition, each.offset);
  if (row_.order.renumber)
    if (auto kept = keep_unread_tails(*offsets, row_, next, source_); !kept)
      return kept;
  // A consumer before the log start offset would be reset, by default to the end.
  for (auto& each : *offsets)
    each.offset = std::max(each.offset, destination->starts[each.partition]);
  if (auto committed = commit_offsets(*offsets); !committed)
    return committed;
  next.fenced = false;
  next.order.failover = false;
  next.error = {};
  next.aborted.clear();
  next.aborted_count = 0;
  if (row_.order.renumber) {
    next.state = wire::mirror_state::stopped;
    next.step = wire::mirror_step::replacing;
    return store(std::move(next), *std::move(offsets));
  }
  next.state = wire::mirror_state::forwarding;
  next.step = wire::mirror_step::none;
  return store(std::move(next));
}

// The row keeps `return_base`, so that the next return resumes. If the source has other records
// than the returned ones, it is reset: all records beyond the fork then count as the source's own.
call_result<> return_job::fail(wire::mirror_error why) {
  if (const auto standing = confirm(); !standing)
    return tl::unexpected{standing.error()};
  auto next = row_;
  if (const auto fence = fence_of(row_.name);
      row_.fenced && fork_of_partition(row_, 0).return_base >= 0)
    if (const auto fenced = source_.create_acls({&fence, 1}); !fenced)
      why.detail = wire::mirror_text(why.detail +
                                     "; the fence could not be restored: " + fenced.error().detail);
  if (why.cause == wire::mirror_cause::still_written || why.cause == wire::mirror_cause::truncated)
    for (auto& place : next.partitions)
      place.return_base = -1;
  next.state = wire::mirror_state::own;
  next.step = wire::mirror_step::none;
  next.error = std::move(why);
  return store(std::move(next));
}

} // namespace lance::cluster::mirror
