#include "actors/remote/segment_service.hpp"

#include <algorithm>
#include <utility>

#include "storage/disk/paths.hpp"

namespace lance::actors {

namespace {

/// Readers repeat their wishes, so a wish or a notice that exceeds this bound is dropped.
constexpr std::size_t open_wishes_max = 65'536;
/// Above `disk.warn` the cache keeps an eighth of its size, but enough for one fast consumer.
constexpr std::uint64_t low_disk_cache_bytes_min = 40 * MiB;

} // namespace

segment_service::segment_service(segment_surroundings with)
    : with_(std::move(with)), shards_(with_.shards),
      cache_(with_.files, with_.loop.clock(),
             storage::layout::join(with_.data_directory, storage::piece_cache_name),
             with_.cache_bytes,
             [this] {
               if (!wakes_loader_.exchange(true))
                 with_.post([this] {
                   wakes_loader_ = false;
                   loads_.wake();
                 });
             }),
      demands_(with_.shards), segments_(with_.loop, with_.store, with_.files, with_.permit,
                                        [this](cluster::segment_outcome outcome) {
                                          if (outcome.uploaded)
                                            with_.board.add(remote_counter::uploaded_segments);
                                          const auto log = outcome.log;
                                          send(log, &segment_news::outcomes, std::move(outcome));
                                        }),
      loads_(with_.loop, with_.store, cache_,
             [this](const cluster::piece_news& news) {
               publish_cache();
               send(news.object.log, &segment_news::pieces, news);
             }),
      running_(with_.loop) {
  running_.spawn(watch());
}

// -- the shards' threads ---------------------------------------------------------------------

void segment_service::set_waker(std::size_t shard, std::function<void()> wake) {
  const std::lock_guard lock{mutex_};
  shards_.at(shard).wake = std::move(wake);
}

segment_news segment_service::take_news(std::size_t shard) {
  const std::lock_guard lock{mutex_};
  return std::exchange(shards_.at(shard).news, {});
}

void segment_service::add_jobs(log_id log, bool cancels, std::vector<cluster::segment_job> jobs) {
  with_.post([this, log, cancels, added = std::move(jobs)]() mutable {
    if (cancels)
      segments_.cancel(log);
    for (auto& each : added)
      segments_.add(std::move(each));
  });
}

void segment_service::offer_compacted(log_id log, std::optional<cluster::compacted_offer> offer) {
  if (with_.compacted == nullptr)
    return;
  with_.post([this, log, offered = std::move(offer)]() mutable {
    if (offered)
      with_.compacted->offer(std::move(*offered));
    else
      with_.compacted->withdraw(log);
  });
}

void segment_service::wish(const storage::piece_wish& wanted) {
  std::unique_lock lock{mutex_};
  const bool is_first = wishes_.empty();
  if (wishes_.size() < open_wishes_max)
    wishes_.push_back(wanted);
  lock.unlock();
  if (is_first)
    with_.post([this] { take_wishes(); });
}

void segment_service::set_demand(std::size_t shard, const cluster::upload_demand& demand) {
  with_.post([this, shard, demand] { take_demand(shard, demand); });
}

// -- the loop's thread -----------------------------------------------------------------------

template <class News>
void segment_service::send(log_id log, std::vector<News> segment_news::*list, News news) {
  const std::lock_guard lock{mutex_};
  auto& to = shards_[log.value % shards_.size()];
  const bool is_first = to.news.outcomes.empty() && to.news.pieces.empty();
  (to.news.*list).push_back(std::move(news));
  if (to.news.pieces.size() > open_wishes_max)
    to.news.pieces.pop_back();
  if (is_first && to.wake)
    to.wake();
}

void segment_service::take_wishes() {
  std::unique_lock lock{mutex_};
  const auto wishes = std::exchange(wishes_, {});
  lock.unlock();
  for (const auto& each : wishes)
    loads_.wish(each);
}

void segment_service::take_demand(std::size_t shard, const cluster::upload_demand& demand) {
  demands_.at(shard) = demand;
  cluster::upload_demand all;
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
  with_.board.set_cache_bytes(counts.bytes);
  with_.board.add(remote_counter::loaded_pieces,
                  counts.loaded_pieces - std::exchange(counted_pieces_, counts.loaded_pieces));
}

cluster::task<> segment_service::watch() {
  while (true) {
    history_ = with_.permit().value_or(history_);
    publish_cache();
    co_await with_.loop.sleep(s_in_ns);
  }
}

} // namespace lance::actors
