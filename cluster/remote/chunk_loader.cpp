#include "cluster/remote/chunk_loader.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster::remote {

namespace {

/// Each chunk is in memory while it loads. The remaining requests of the class are for trailers.
constexpr std::size_t chunks_at_once = requests_at_once(request_class::load) * 3 / 4;
constexpr std::size_t trailers_at_once = requests_at_once(request_class::load) / 2;
/// A larger chunk has an unusually large batch, and its memory is not kept.
constexpr std::size_t spare_buffer_bytes_max = 8 * MiB;
/// Requests beyond these limits are dropped; readers retry them.
constexpr std::size_t wanted_trailers_max = 16'384;
constexpr std::size_t requests_per_trailer_max = 16;
/// Consecutive failures after which loads start only once per load_retry_ns.
constexpr std::uint64_t load_failures_of_outage = 3;
constexpr std::uint64_t load_retry_ns = 500 * ms_in_ns;
/// Retry interval for a missing or corrupted object.
constexpr std::uint64_t unreadable_retry_ns = 5 * s_in_ns;
/// An error expires if it does not recur within this time.
constexpr std::uint64_t load_error_kept_ns = 10 * s_in_ns;

chunk_event event_of(const storage::remote::chunk_id& id, const storage::segment_facts& facts,
                     chunk_state state) noexcept {
  return {id.object, state, facts.first_record, facts.end_record};
}

} // namespace

chunk_loader::chunk_loader(runtime::task_scheduler& scheduler, object_store& store,
                           storage::remote::chunk_cache& cache,
                           std::function<void(const chunk_event&)> report)
    : scheduler_(scheduler), bucket_(scheduler, store, request_class::load), cache_(cache),
      report_(std::move(report)), changed_(scheduler), running_(scheduler) {
  running_.spawn(dispatch());
}

void chunk_loader::set_cache_bound(std::uint64_t bytes) {
  next_bound_ = bytes;
  changed_.notify();
}

// -- requests --------------------------------------------------------------------------------

void chunk_loader::request(const storage::remote::chunk_request& wanted) {
  if (loading_chunks_ + loading_trailers_ == 0 && now_ns() > failed_ns_ + load_error_kept_ns) {
    silent_since_ns_.reset();
    failures_ = 0;
  }
  if (const auto trailer = cache_.find_trailer(wanted.key()))
    enqueue(wanted, trailer);
  else
    want_trailer(wanted);
  changed_.notify();
}

void chunk_loader::enqueue(const storage::remote::chunk_request& wanted,
                           const std::shared_ptr<const storage::remote::segment_trailer>& trailer) {
  const bool awaited = wanted.use != storage::remote::chunk_use::ahead;
  const auto chunk = wanted.chunk_in(*trailer);
  const auto& facts = chunk ? trailer->chunks[*chunk].facts : wanted.metadata.facts;
  const storage::remote::chunk_id id{wanted.key(), chunk.value_or(whole_object)};
  if (chunk && is_backing_off(id, facts, awaited))
    return;
  if ((!chunk || cache_.enqueue({trailer, *chunk}, wanted.use) ==
                     storage::remote::chunk_cache::enqueue_result::cached) &&
      awaited)
    report_(event_of(id, facts, chunk_state::loaded));
}

void chunk_loader::want_trailer(const storage::remote::chunk_request& wanted) {
  const bool awaited = wanted.use != storage::remote::chunk_use::ahead;
  const auto key = wanted.key();
  if (is_backing_off({key, whole_object}, wanted.metadata.facts, awaited))
    return;
  if (!trailers_.contains(key)) {
    if (trailer_turns_.size() >= (awaited ? wanted_trailers_max : trailers_at_once))
      return;
    trailer_turns_.push_back(key);
  }
  auto& [requests, requested_ns] = trailers_[key];
  requested_ns = now_ns();
  const auto same =
      std::ranges::find(requests, wanted.place, &storage::remote::chunk_request::place);
  if (same != requests.end())
    same->use = std::max(same->use, wanted.use);
  else if (requests.size() < requests_per_trailer_max)
    requests.push_back(wanted);
}

bool chunk_loader::is_backing_off(const storage::remote::chunk_id& id,
                                  const storage::segment_facts& facts, bool awaited) {
  const auto now = now_ns();
  auto since_ns = silent_since_ns_.value_or(now);
  auto state = chunk_state::unavailable;
  bool backs_off = false;
  if (const auto found = errors_.find(id); found != errors_.end()) {
    since_ns = std::min(since_ns, found->second.since_ns);
    state = found->second.state;
    backs_off = now < found->second.retry_ns;
  }
  if (awaited && (state != chunk_state::unavailable || now - since_ns >= timeout_ns))
    report_(event_of(id, facts, state));
  return backs_off;
}

void chunk_loader::ended(const storage::remote::chunk_id& id, const storage::segment_facts& facts,
                         chunk_state state) {
  const auto now = now_ns();
  if (state == chunk_state::loaded) {
    errors_.erase(id);
  } else {
    auto& known = errors_.try_emplace(id, load_error{.since_ns = now}).first->second;
    known.state = state;
    known.retry_ns =
        now + (state == chunk_state::unavailable ? load_retry_ns : unreadable_retry_ns);
  }
  if (state != chunk_state::unavailable)
    report_({id.object, state, facts.first_record, facts.end_record, state == chunk_state::loaded});
  changed_.notify();
}

// -- downloads -------------------------------------------------------------------------------

task<> chunk_loader::dispatch() {
  // The error is ignored: either loads fail and report it, or some space is wasted.
  const auto clear = [this](const runtime::stop_flag&) { (void)cache_.clear(); };
  co_await scheduler_.offload(runtime::work_class::load, clear);
  while (true) {
    if (const auto bound = std::exchange(next_bound_, std::nullopt)) {
      const auto change = [&](const runtime::stop_flag&) { cache_.set_bound(*bound); };
      co_await scheduler_.offload(runtime::work_class::load, change);
    }
    const auto now = now_ns();
    if (now >= next_cleanup_ns_) {
      next_cleanup_ns_ = now + s_in_ns;
      std::erase_if(errors_, [now](const auto& each) {
        return each.second.retry_ns + load_error_kept_ns < now;
      });
    }
    const bool is_unavailable = failures_ >= load_failures_of_outage;
    while ((!is_unavailable || now >= next_try_ns_) && begin_load())
      next_try_ns_ = now + load_retry_ns;
    // If the cache has space already, the next load waits for a running one to finish.
    const auto due_ns = is_unavailable && next_try_ns_ > now ? next_try_ns_ : cache_.due_ns();
    const auto wait_ns = due_ns > now ? due_ns - now : runtime::forever_ns;
    co_await changed_.wait(wait_ns);
  }
}

bool chunk_loader::begin_load() {
  if (loading_chunks_ + loading_trailers_ >= requests_at_once(request_class::load))
    return false;
  // Chunks have priority, but must not starve trailers, even during an outage.
  const bool trailers_first = loading_trailers_ == 0 && failures_ % 2 == 1;
  if (loading_chunks_ < chunks_at_once && !(trailers_first && !trailer_turns_.empty()))
    if (auto load = cache_.next_load()) {
      ++loading_chunks_;
      running_.spawn(load_chunk(std::move(*load)));
      return true;
    }
  while (!trailer_turns_.empty() && loading_trailers_ < trailers_at_once) {
    const auto at = trailers_.find(trailer_turns_.front());
    trailer_turns_.pop_front();
    if (at->second.requested_ns + storage::remote::chunk_cache::kept_ns <= now_ns()) {
      trailers_.erase(at);
      continue;
    }
    ++loading_trailers_;
    running_.spawn(load_trailer(at->first, at->second.requests.front().metadata));
    return true;
  }
  return false;
}

task<chunk_loader::download> chunk_loader::get(storage::remote::segment_key key,
                                               storage::remote::segment_metadata metadata,
                                               storage::remote::object_range range,
                                               std::vector<std::byte> buffer) {
  const auto text = storage::remote::text_of(key);
  silent_since_ns_ = silent_since_ns_.value_or(now_ns());
  auto got = co_await bucket_.get_range(text, range.position, range.bytes, std::move(buffer));
  download made;
  if (got) {
    made.bytes = std::move(got->bytes);
  } else if (got.error().fault == store_fault::missing) {
    made.state = chunk_state::missing;
  } else {
    made.state = chunk_state::unavailable;
    if (got.error().fault != store_fault::unreachable) { // The object may be truncated.
      const auto head = co_await bucket_.head(text);
      if (head && head->size != storage::remote::object_bytes(metadata))
        made.state = chunk_state::corrupted;
    }
  }
  if (made.state == chunk_state::unavailable) {
    ++failures_;
    failed_ns_ = now_ns();
    silent_since_ns_ = silent_since_ns_.value_or(failed_ns_);
  } else {
    failures_ = 0;
    silent_since_ns_.reset();
    if (loading_chunks_ + loading_trailers_ > 1)
      silent_since_ns_ = now_ns();
  }
  co_return made;
}

task<> chunk_loader::load_trailer(storage::remote::segment_key key,
                                  storage::remote::segment_metadata metadata) {
  const auto range = storage::remote::trailer_range(metadata);
  auto got = co_await get(key, metadata, range);
  std::shared_ptr<const storage::remote::segment_trailer> trailer;
  if (got.state == chunk_state::loaded) {
    if (auto decoded = storage::remote::decode_trailer(got.bytes, key);
        decoded && decoded->metadata == metadata)
      trailer = cache_.keep_trailer(std::move(*decoded));
    else
      got.state = chunk_state::corrupted;
  }
  --loading_trailers_;
  const auto wanted = trailers_.extract(key);
  if (trailer != nullptr)
    for (const auto& each : wanted.mapped().requests)
      enqueue(each, trailer);
  ended({key, whole_object}, metadata.facts, got.state);
}

task<> chunk_loader::load_chunk(storage::remote::chunk_load load) {
  const auto id = load.id();
  const auto range = load.range();
  std::vector<std::byte> buffer;
  if (!spare_buffers_.empty()) {
    buffer = std::move(spare_buffers_.back());
    spare_buffers_.pop_back();
  }
  auto got = co_await get(id.object, load.trailer->metadata, range, std::move(buffer));
  if (got.state == chunk_state::loaded) {
    const auto keep = [&](const runtime::stop_flag&) { return cache_.store(load, got.bytes); };
    const auto kept = co_await scheduler_.offload(runtime::work_class::load, keep);
    if (!kept)
      got.state =
          kept.error().code == errc::corrupt ? chunk_state::corrupted : chunk_state::unavailable;
  } else {
    cache_.cancel(load);
  }
  if (--loading_chunks_ == 0)
    spare_buffers_.clear();
  else if (got.bytes.capacity() <= spare_buffer_bytes_max)
    spare_buffers_.push_back(std::move(got.bytes));
  const auto& trailer = *load.trailer;
  ended(id,
        got.state == chunk_state::missing ? trailer.metadata.facts : trailer.chunks[id.chunk].facts,
        got.state);
}

} // namespace lance::cluster::remote
