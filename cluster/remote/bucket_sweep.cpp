#include "cluster/remote/bucket_sweep.hpp"

#include <algorithm>
#include <utility>

#include "cluster/remote/compacted_sweep.hpp"
#include "cluster/remote/state_uploads.hpp"
#include "storage/format/layout.hpp"
#include "storage/remote/segment_metadata.hpp"
#include "storage/remote/trailer.hpp"

namespace lance::cluster::remote {

namespace {

/// Leaves half of the control requests for `owner` and the snapshots.
constexpr std::size_t logs_swept_at_once = requests_at_once(request_class::control) / 2;
/// Failures that end a round, because the store is probably unavailable.
constexpr unsigned sweep_failures_max = 8;
/// The log start usually advances by one or two objects, so a small first page is enough.
constexpr std::size_t first_swept_page = 32;

// Returns a lower bound for the keys of the segments that begin at or after `first`.
std::string text_before_batch(log_id log, batch_number first) {
  return storage::remote::folder_of_log(log) + storage::layout::number_text(first.value);
}

list_query query_of_range(log_id log, swept_range range) {
  list_query query{.prefix = storage::remote::folder_of_log(log)};
  if (range.first != batch_number{})
    query.after = text_before_batch(log, range.first);
  if (range.end != swept_range::whole_folder)
    query.entries_max = first_swept_page;
  return query;
}

} // namespace

swept_range range_to_sweep(const bucket_view& view, log_id log) noexcept {
  if (view.keeps_folder(log))
    return {};
  if (const auto* living = view.find(log))
    return {living->kept_below, living->start};
  return view.is_gone(log) ? swept_range{{}, swept_range::whole_folder} : swept_range{};
}

range_listing::range_listing(bucket_client bucket, log_id log, swept_range range)
    : pages_(bucket, query_of_range(log, range)), log_(log), range_(range),
      passed_(range.is_empty()) {}

task<store_result<std::vector<listed_object>>> range_listing::next() {
  auto page = co_await pages_.next();
  if (!page)
    co_return tl::unexpected{page.error()};
  const bool is_whole = range_.end == swept_range::whole_folder;
  auto& objects = page->objects;
  passed_ =
      !is_whole && !objects.empty() && objects.back().key > text_before_batch(log_, range_.end);
  const auto compacted = storage::remote::folder_of_log(log_) + "compacted/";
  std::erase_if(objects, [&](const listed_object& each) {
    if (const auto key = storage::remote::parse_segment_key(each.key)) {
      has_later_segment_ = has_later_segment_ || key->end > range_.end;
      return key->first < range_.first || key->end > range_.end;
    }
    return !is_whole || !each.key.starts_with(compacted);
  });
  co_return std::move(objects);
}

bool bucket_sweep::may_delete() const {
  return watch_.may_write() && watch_.state()->leads &&
         watch_.state()->ownership.store == view_->ownership.store;
}

task<> bucket_sweep::round(std::shared_ptr<const bucket_view> view) {
  if (view != view_) {
    view_ = std::move(view);
    follow_view();
  }
  const bool lists = scheduler_.clock().steady_ns() >= std::min(listing_due_ns_, full_due_ns_);
  if (may_delete() && (lists || !due_logs().empty())) {
    const bool confirmed = co_await watch_.confirm();
    if (!confirmed || !may_delete())
      co_return;
    if (lists)
      co_await list_folders();
    co_await sweep_logs(due_logs());
  }
  const auto has_older = [this](const swept_log& each) {
    return each.kept_below != batch_number{} && !std::ranges::binary_search(kept_, each.log);
  };
  host_.kept_folders_counted(
      kept_.size() + static_cast<std::size_t>(std::ranges::count_if(view_->logs, has_older)));
}

// One listing finds the folders of deleted logs, even those created and deleted between two views.
void bucket_sweep::follow_view() {
  if (view_->ids_gone() != ids_gone_ || view_->kept != kept_ranges_)
    listing_due_ns_ = 0;
  ids_gone_ = view_->ids_gone();
  kept_ranges_ = view_->kept;
  std::erase_if(kept_, [this](log_id log) { return !view_->keeps_folder(log); });
  for (const auto& each : view_->logs)
    if (each.is_copied && !folders_.contains(each.log)) // The first listing shows what exists.
      folders_[each.log] = {full_due_ns_ == 0 ? range_to_sweep(*view_, each.log) : swept_range{},
                            runtime::forever_ns};
  for (const auto& [log, known] : folders_)
    follow(log, false);
}

void bucket_sweep::follow(log_id log, bool is_due) {
  auto& known = folders_[log];
  const auto range = range_to_sweep(*view_, log);
  if (range != known.range)
    known = {range, 0, full_due_ns_ != 0};
  const auto* living = view_->find(log);
  if (is_due || (living != nullptr && known.awaited != record_number{} &&
                 known.awaited <= living->first_record))
    known.due_ns = 0;
  if (range.is_empty())
    known.due_ns = runtime::forever_ns;
}

task<> bucket_sweep::list_folders() {
  const auto now_ns = scheduler_.clock().steady_ns();
  const auto listed = co_await list_log_folders(bucket_);
  if (!listed)
    co_return;
  const bool is_full = now_ns >= full_due_ns_;
  // A deleted log without a folder needs no sweep, and the late listing looks for it again.
  std::erase_if(folders_, [&](const auto& each) {
    return view_->find(each.first) == nullptr && !std::ranges::binary_search(*listed, each.first);
  });
  kept_.clear();
  for (const auto log : *listed) {
    if (view_->keeps_folder(log))
      kept_.push_back(log);
    follow(log, is_full);
  }
  // Repeat a listing that a change has triggered, to catch delayed PUTs.
  if (listing_due_ns_ <= now_ns)
    listing_due_ns_ = listing_due_ns_ == 0 ? now_ns + late_ns_ : runtime::forever_ns;
  if (is_full)
    full_due_ns_ = now_ns + full_listing_ns;
}

std::vector<log_id> bucket_sweep::due_logs() const {
  const auto now_ns = scheduler_.clock().steady_ns();
  std::vector<log_id> due;
  for (const auto& [log, known] : folders_)
    if (known.due_ns <= now_ns)
      due.push_back(log);
  std::ranges::rotate(due, std::ranges::upper_bound(due, last_begun_));
  return due;
}

task<> bucket_sweep::sweep_logs(std::vector<log_id> logs) {
  failures_ = 0;
  runtime::task_group running{scheduler_};
  for (const auto log : logs) {
    co_await running.fewer_than(logs_swept_at_once);
    if (failures_ >= sweep_failures_max || !may_delete())
      break;
    last_begun_ = log;
    running.spawn(sweep_log(log));
  }
  co_await running.join();
}

// The result is 0 for an object that a restore cannot use.
task<store_result<record_number>> bucket_sweep::read_end_record(listed_object object) {
  const auto key = storage::remote::parse_segment_key(object.key);
  const auto range = key ? storage::remote::trailer_range(*key, object.size) : std::nullopt;
  if (!key || !range)
    co_return record_number{};
  const auto response = co_await bucket_.get_range(object.key, range->position, range->bytes);
  if (!response)
    co_return tl::unexpected{response.error()};
  const auto trailer = storage::remote::decode_trailer(response->bytes, *key);
  co_return trailer ? trailer->metadata.facts.end_record : record_number{};
}

// A restore derives the end offset of an emptied log from its last object. That object therefore
// stays until the uploaded snapshot has the log start offset, which the leader reports after the
// start batch. The delayed sweep deletes it regardless, because the log may never reach the end
// offset of an abandoned epoch.
task<> bucket_sweep::sweep_log(log_id log) {
  auto& known = folders_.at(log);
  const auto* living = view_->find(log);
  const bool guards_end = living != nullptr && living->is_copied && known.due_ns == 0;
  known.awaited = {};
  bool has_failed = false;
  for (range_listing pages{bucket_, log, known.range}; pages.has_more();) {
    auto objects = co_await pages.next();
    store_result<record_number> end = record_number{};
    if (objects && guards_end && pages.empties_folder() && !objects->empty())
      end = co_await read_end_record(objects->back());
    if (!objects || !end) {
      ++failures_;
      co_return;
    }
    if (guards_end && *end > living->first_record) {
      known.awaited = *end;
      known.expects_late_puts = true;
      objects->pop_back();
    }
    for (const auto& each : *objects) {
      if (failures_ >= sweep_failures_max || !may_delete())
        co_return;
      known.expects_late_puts = true;
      const auto response = co_await bucket_.remove(each.key);
      failures_ += response ? 0U : 1U;
      has_failed = has_failed || !response;
    }
  }
  if (living != nullptr && living->may_have_lists) {
    const auto now_ms = scheduler_.clock().wall_ns() / ms_in_ns;
    const bool is_swept = co_await sweep_compacted(bucket_, watch_, log, known.range.end, now_ms);
    failures_ += is_swept ? 0U : 1U;
    has_failed = has_failed || !is_swept;
  }
  if (!has_failed)
    known.due_ns = std::exchange(known.expects_late_puts, false)
                       ? scheduler_.clock().steady_ns() + late_ns_
                       : runtime::forever_ns;
}

} // namespace lance::cluster::remote
