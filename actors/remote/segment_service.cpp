#include "actors/remote/segment_service.hpp"

#include <algorithm>
#include <utility>

#include "storage/disk/paths.hpp"

namespace lance::actors::remote {

namespace {

/// Requests and events beyond this limit are dropped; readers retry.
constexpr std::size_t open_requests_max = 65'536;
/// Above `disk.warn` the cache keeps an eighth of its size, but enough for one fast consumer.
constexpr std::uint64_t low_disk_cache_bytes_min = 40 * MiB;

} // namespace

segment_service::segment_service(segment_dependencies with)
    : with_(std::move(with)), shards_(with_.shards),
      cache_(with_.files, with_.scheduler.clock(),
             storage::layout::join(with_.data_directory, storage::remote::chunk_cache_name),
             with_.cache_bytes,
             [this] {
               if (!wakes_loader_.exchange(true))
                 with_.post([this] {
                   wakes_loader_ = false;
                   loads_.wake();
                 });
             }),
      demands_(with_.shards), segments_(with_.scheduler, with_.store, with_.files, with_.permit,
                                        [this](cluster::remote::segment_outcome outcome) {
                                          if (outcome.uploaded)
                                            with_.status.add(remote_counter::uploaded_segments);
                                          const auto log = outcome.log;
                                          send(log, &segment_events::outcomes, std::move(outcome));
                                        }),
      loads_(with_.scheduler, with_.store, cache_,
             [this](const cluster::remote::chunk_event& event) {
               publish_cache();
               send(event.object.log, &segment_events::chunks, event);
             }),
      running_(with_.scheduler) {
  if (with_.compacted != nullptr)
    with_.compacted->on_status([this](cluster::remote::segment_outcome outcome) {
      const auto log = outcome.log;
      send(log, &segment_events::outcomes, std::move(outcome));
    });
  running_.spawn(watch());
}

// -- the shards' threads ---------------------------------------------------------------------

void segment_service::set_waker(std::size_t shard, std::function<void()> wake) {
  const std::lock_guard lock{mutex_};
  shards_.at(shard).wake = std::move(wake);
}

segment_events segment_service::take_events(std::size_t shard) {
  const std::lock_guard lock{mutex_};
  return std::exchange(shards_.at(shard).events, {});
}

void segment_service::add_jobs(log_id log, bool cancels,
                               std::vector<cluster::remote::segment_job> jobs) {
  with_.post([this, log, cancels, added = std::move(jobs)]() mutable {
    if (cancels)
      segments_.cancel(log);
    for (auto& each : added)
      segments_.add(std::move(each));
  });
}

void segment_service::offer_compacted(log_id log,
                                      std::optional<cluster::remote::compacted_offer> offer) {
  if (with_.compacted == nullptr)
    return;
  with_.post([this, log, offered = std::move(offer)]() mutable {
    if (offered)
      with_.compacted->offer(std::move(*offered));
    else
      with_.compacted->withdraw(log);
  });
}

void segment_service::request(const storage::remote::chunk_request& wanted) {
  std::unique_lock lock{mutex_};
  const bool is_first = requests_.empty();
  if (requests_.size() < open_requests_max)
    requests_.push_back(wanted);
  lock.unlock();
  if (is_first)
    with_.post([this] { take_requests(); });
}

void segment_service::set_demand(std::size_t shard, const cluster::remote::upload_demand& demand) {
  with_.post([this, shard, demand] { take_demand(shard, demand); });
}

// -- the scheduler's thread ------------------------------------------------------------------

template <class Event>
void segment_service::send(log_id log, std::vector<Event> segment_events::*list, Event event) {
  const std::lock_guard lock{mutex_};
  auto& to = shards_[log.value % shards_.size()];
  const bool is_first = to.events.outcomes.empty() && to.events.chunks.empty();
  (to.events.*list).push_back(std::move(event));
  if (to.events.chunks.size() > open_requests_max)
    to.events.chunks.pop_back();
  if (is_first && to.wake)
    to.wake();
}

void segment_service::take_requests() {
  std::unique_lock lock{mutex_};
  const auto requests = std::exchange(requests_, {});
  lock.unlock();
  for (const auto& each : requests)
    loads_.request(each);
}

void segment_service::take_demand(std::size_t shard, const cluster::remote::upload_demand& demand) {
  demands_.at(shard) = demand;
  cluster::remote::upload_demand all;
  for (const auto& each : demands_)
    all = {all.backlog_segments + each.backlog_segments, all.has_producers || each.has_producers,
           all.disk_low || each.disk_low};
  segments_.set_demand(all);
  const auto small = std::max(with_.cache_bytes / 8, low_disk_cache_bytes_min);
  if (std::exchange(disk_low_, all.disk_low) != all.disk_low)
    loads_.set_cache_bound(disk_low_ ? std::min(small, with_.cache_bytes) : with_.cache_bytes);
}

void segment_service::publish_cache() {
  const auto counts = cache_.counts();
  with_.status.set_cache_bytes(counts.bytes);
  with_.status.add(remote_counter::loaded_pieces,
                   counts.loaded_chunks - std::exchange(counted_chunks_, counts.loaded_chunks));
}

runtime::task<> segment_service::watch() {
  while (true) {
    epoch_ = with_.permit().value_or(epoch_);
    publish_cache();
    co_await with_.scheduler.sleep(s_in_ns);
  }
}

} // namespace lance::actors::remote
