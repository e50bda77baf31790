#include "cluster/remote/restore_log.hpp"

#include <algorithm>
#include <set>

#include "storage/remote/trailer.hpp"

namespace lance::cluster::remote {

namespace {

/// Each retry excludes one more corrupted object, or follows a concurrent sweep.
constexpr unsigned log_attempts_max = 20;
/// The sweep keeps two lists. A few more may wait for it, or have arrived late.
constexpr std::size_t restored_lists_max = 8;

class log_survey {
 public:
  log_survey(const restore_tools& tools, const log_request& request,
             std::set<std::string>& corrupted)
      : tools_(tools), request_(request), corrupted_(corrupted) {}

  /// Returns false if a list has vanished meanwhile, so that the folder has a newer one.
  task<store_result<bool>> read();

  std::vector<stored_segment> segments;
  std::vector<stored_list> lists;
  log_folder folder;

 private:
  task<store_result<bool>> read_lists();
  task<> read_trailer(storage::remote::segment_key key, std::uint64_t size);

  restore_tools tools_;
  const log_request& request_;
  std::set<std::string>& corrupted_;
  std::optional<store_failure> failure_;
  batch_number swept_end_;
};

task<store_result<bool>> log_survey::read() {
  auto listed = co_await list_log_folder(tools_.bucket, request_.wanted.log);
  if (!listed)
    co_return tl::unexpected{listed.error()};
  folder = std::move(*listed);
  const auto has_lists = co_await read_lists();
  if (!has_lists || !*has_lists)
    co_return has_lists;
  runtime::task_group reading{tools_.scheduler};
  for (const auto& each : folder.segments) {
    co_await reading.fewer_than(requests_at_once(request_class::load));
    if (failure_)
      break;
    reading.spawn(read_trailer(each.first, each.second.size));
  }
  co_await reading.join();
  if (failure_)
    co_return tl::unexpected{*failure_};
  // The sweep of a running cluster deletes the oldest segments, and may overtake these reads. That
  // is not a gap. For a compacted log it implies a newer list, which this listing may have missed.
  std::erase_if(segments, [this](const auto& each) { return each.end().number <= swept_end_; });
  const auto is_swept = [this](const auto& each) { return each.list.border.number < swept_end_; };
  if (swept_end_ != batch_number{} && (request_.wanted.needs_disk || !lists.empty()) &&
      std::ranges::all_of(lists, is_swept))
    co_return false;
  std::ranges::sort(segments, {},
                    [](const auto& each) { return storage::remote::key_of({}, each.metadata); });
  co_return true;
}

task<store_result<bool>> log_survey::read_lists() {
  for (const auto& each : folder.lists) {
    const auto& key = each.first;
    if (lists.size() == restored_lists_max)
      break;
    auto list = co_await read_stored_list(tools_.bucket, key);
    if (!list && list.error().fault == store_fault::missing)
      co_return false;
    if (!list && !request_.wanted.skips(list.error()))
      co_return tl::unexpected{list.error()};
    if (list && *list && folder.has_files(key, **list, request_.wanted.least.number))
      lists.push_back({key, std::move(**list)});
    else if (lists.empty()) // The sweep may be deleting an older one.
      corrupted_.insert(text_of(key));
  }
  std::erase_if(lists, [this](const stored_list& one) {
    return std::ranges::any_of(one.list.files, [&](const auto& facts) {
      return corrupted_.contains(text_of(one.key.file(facts)));
    });
  });
  co_return true;
}

task<> log_survey::read_trailer(storage::remote::segment_key key, std::uint64_t size) {
  const auto text = text_of(key);
  const auto range = storage::remote::trailer_range(key, size, request_.chunk_bytes);
  if (!range || corrupted_.contains(text)) {
    corrupted_.insert(text);
    co_return;
  }
  const auto response = co_await tools_.bucket.get_range(text, range->position, range->bytes);
  if (!response && response.error().fault == store_fault::missing)
    swept_end_ = std::max(swept_end_, key.end);
  else if (!response && !request_.wanted.skips(response.error()))
    failure_ = response.error();
  else if (const auto trailer = storage::remote::decode_trailer(
               response ? byte_view{response->bytes} : byte_view{}, key))
    segments.push_back(
        {trailer->metadata, trailer->epoch, trailer->previous_crc, trailer->has_lost});
  else
    corrupted_.insert(text);
}

log_outcome outcome_of_plan(const wanted_log& wanted, const log_plan& plan) {
  log_outcome outcome{
      .begin = plan.begin, .end = plan.end, .next_term = plan.next_term, .gaps = plan.gaps};
  outcome.begin.record = std::max(plan.begin.record, wanted.first_kept);
  if (plan.compacted && !plan.compacted->list.files.empty()) {
    outcome.local_bytes = plan.compacted->list.bytes();
    outcome.newest_ns = plan.compacted->list.files.back().stored.last_ns;
  }
  for (const auto& metadata : plan.entries) {
    (plan.loads ? outcome.local_bytes : outcome.remote_bytes) += metadata.facts.file_bytes;
    if (metadata.facts.end_record > metadata.facts.first_record)
      outcome.newest_ns = metadata.facts.last_ns;
  }
  if (plan.leaves_older_objects)
    outcome.older_objects_below = plan.begin.number;
  outcome.foreign_segments = plan.foreign_segments;
  return outcome;
}

// An empty log takes its start offset from its topic, and needs no files.
bool needs_no_directory(const log_request& request, const log_plan& plan) {
  return plan.end.number == batch_number{1} && !request.target->replica_on;
}

} // namespace

task<store_result<log_outcome>> restore_log(restore_tools tools, log_request request) {
  const auto& wanted = request.wanted;
  std::set<std::string> corrupted;
  bool has_written = false;
  for (unsigned attempt = 0; attempt < log_attempts_max; ++attempt) {
    log_survey survey{tools, request, corrupted};
    store_result<bool> is_current = true;
    if (request.has_folder)
      is_current = co_await survey.read();
    if (!is_current)
      co_return tl::unexpected{is_current.error()};
    if (!*is_current)
      continue;
    std::uint64_t epoch = 0;
    for (const auto& each : survey.segments)
      epoch = std::max(epoch, each.epoch);
    if (!survey.folder.lists.empty())
      epoch = std::max(epoch, survey.folder.lists.begin()->first.epoch);
    const auto work = [&](const runtime::stop_flag& /*stop*/) {
      return plan_restored_log(wanted, std::move(survey.segments), std::move(survey.lists));
    };
    const auto plan = co_await tools.scheduler.offload(runtime::work_class::load, work);
    if (wanted.awaits_missing && plan.missing_before)
      co_return tl::unexpected{
          store_failure{store_fault::missing, "an object before offset " +
                                                  std::to_string(plan.missing_before->value) +
                                                  " is missing or corrupted. Put it back, or "
                                                  "accept the gap: lnc remote skip-unreadable"}};
    if (request.target && (has_written || !needs_no_directory(request, plan))) {
      has_written = true;
      const auto unusable = co_await write_planned_log(tools, wanted, plan, *request.target);
      if (!unusable && unusable.error().code == not_compactable_code) {
        request.wanted.keeps_reached = false; // The pass has logged batch_not_compacted.
        continue;
      }
      if (!unusable)
        co_return tl::unexpected{unusable.error()};
      if (!unusable->empty()) {
        corrupted.insert(*unusable);
        continue;
      }
    }
    auto outcome = outcome_of_plan(wanted, plan);
    outcome.epoch = epoch;
    // An object that the last listing lacks was swept, and not corrupted.
    std::ranges::copy_if(corrupted, std::back_inserter(outcome.corrupted), [&](const auto& text) {
      const auto& folder = survey.folder;
      const auto key = parse_compacted_key(text);
      return key ? folder.files.contains(*key) || folder.lists.contains(*key)
                 : folder.segments.contains(*storage::remote::parse_segment_key(text));
    });
    co_return outcome;
  }
  co_return tl::unexpected{store_failure{store_fault::invalid_response,
                                         "the objects in " +
                                             storage::remote::folder_of_log(wanted.log) +
                                             " keep vanishing, or are corrupted",
                                         "try again, and check the store"}};
}

} // namespace lance::cluster::remote
