#include "storage/remote/chunk_cache.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "storage/disk/paths.hpp"

namespace lance::storage::remote {

namespace {

/// Set in the queue key of a prefetch, so that it sorts after all other loads.
constexpr std::uint64_t prefetch_order_bit = std::uint64_t{1} << 63U;

/// Up to this number of chunks, only a full cache evicts.
constexpr std::uint64_t few_chunks = 32;

/// A waiting reader repeats its request twice a second. It counts as blocked after the first time,
/// in which a returning consumer has renewed its own chunks, and no longer after the second.
constexpr std::uint64_t blocked_after_ns = 250 * ms_in_ns;
constexpr std::uint64_t blocked_silence_max_ns = s_in_ns;

bool is_chunk_finished(const chunk_load& load, byte_offset read_to) noexcept {
  return read_to >= load.trailer->chunks[load.chunk].facts.end_offset;
}

std::uint64_t cached_bytes_of(const chunk_load& load) noexcept {
  const auto& facts = load.trailer->chunks[load.chunk].facts;
  return align_up(facts.file_bytes, block_bytes) +
         align_up(index_header_bytes + facts.batches * index_entry_bytes, block_bytes);
}

std::uint64_t kept_ns_for(chunk_use use) noexcept {
  return use == chunk_use::lookup ? chunk_cache::kept_for_lookup_ns : chunk_cache::kept_ns;
}

} // namespace

std::optional<std::size_t> chunk_request::chunk_in(const segment_trailer& trailer) const {
  const auto chunk = std::visit(
      [&]<class Place>(const Place& wanted) {
        if constexpr (std::is_same_v<Place, std::monostate>)
          return trailer.chunks.size();
        else
          return trailer.chunk_with(wanted);
      },
      place);
  return chunk < trailer.chunks.size() ? std::optional{chunk} : std::nullopt;
}

// -- pins ----------------------------------------------------------------------------------------

pinned_chunk::pinned_chunk(chunk_cache& cache, chunk_load which, std::uint64_t file_number,
                           std::shared_ptr<const mapping> index)
    : cache_(cache), which_(std::move(which)), file_number_(file_number),
      index_file_(std::move(index)), index_(index_file_) {}

pinned_chunk::~pinned_chunk() {
  opened_.reset();
  if (is_pin_)
    cache_.unpin(*this);
}

std::shared_ptr<pinned_chunk> pinned_chunk::without_pin() const {
  LANCE_CHECK(files_ != nullptr);
  auto made = std::make_shared<pinned_chunk>(cache_, which_, file_number_, index_file_);
  made->is_pin_ = false;
  made->files_ = files_;
  made->use(loads_);
  made->opened_.emplace(facts(), made->index_);
  return made;
}

// All pins of a chunk share the cached pages of its index.
void pinned_chunk::use(background_loads* loads) noexcept {
  constexpr std::uint64_t chunk_sources = std::uint64_t{1} << 62U;
  loads_ = loads;
  if (loads != nullptr)
    index_.use(*loads, chunk_sources | file_number_);
}

result<> pinned_chunk::open(disk& files) {
  files_ = &files;
  opened_.emplace(facts(), index_);
  return finish_opening();
}

result<> pinned_chunk::finish_opening() {
  LANCE_CHECK(opened_.has_value());
  if (opened_->is_open())
    return {};
  auto data = opening_.take(loads_, [files = files_, path = cache_.path_of(file_number_, false)] {
    return files->open(path, {.read_only = true});
  });
  if (data) {
    opened_->set_data(std::move(*data));
    return {};
  }
  if (is_loading(data))
    return tl::unexpected(data.error());
  if (!no_descriptor(data.error()))
    discard();
  return fail(errc::log_opening, data.error().system);
}

std::shared_ptr<segment> pinned_chunk::as_segment(const std::shared_ptr<pinned_chunk>& of) {
  LANCE_CHECK(of->opened_.has_value());
  return {of, &*of->opened_};
}

void pinned_chunk::discard() {
  cache_.discard(*this);
}

std::shared_ptr<pinned_chunk> chunk_cache::pin(const chunk_id& id) {
  std::unique_lock lock{mutex_};
  const auto at = slots_.find(id);
  if (at == slots_.end() || at->second.now != stage::cached)
    return nullptr;
  leave(at);
  ++at->second.pins;
  enter(at);
  auto found = at->second;
  lock.unlock();
  return std::make_shared<pinned_chunk>(*this, std::move(found.which), found.number,
                                        std::move(found.index));
}

// A read without progress does not extend the expiry: a monitoring tool may poll the first record
// of a stalled consumer group forever.
void chunk_cache::unpin(const pinned_chunk& pin) {
  std::unique_lock lock{mutex_};
  const auto at = slots_.find(pin.which_.id());
  if (at == slots_.end() || at->second.number != pin.file_number_)
    return;
  const auto now_ns = clock_.steady_ns();
  auto& held = at->second;
  leave(at);
  --held.pins;
  held.used_ns = now_ns;
  if (pin.read_to_) {
    held.use = chunk_use::read;
    if (*pin.read_to_ >= pin.facts().end_offset)
      held.until_ns = now_ns;
    else if (*pin.read_to_ != held.read_to)
      held.until_ns = now_ns + kept_ns;
    held.read_to = *pin.read_to_;
  }
  enter(at);
  // The loader's timer ignores pinned chunks. Wake it if this chunk is evictable now, or is next.
  const bool wakes =
      !waiting_.empty() && held.pins == 0 &&
      (pin.read_to_ >= pin.facts().end_offset || unpinned_.begin()->second == at->first);
  lock.unlock();
  if (wakes && wake_)
    wake_();
}

void chunk_cache::discard(const pinned_chunk& pin) {
  const std::lock_guard lock{mutex_};
  const auto at = slots_.find(pin.which_.id());
  if (at != slots_.end() && at->second.number == pin.file_number_)
    drop(at);
}

bool chunk_cache::expect(const chunk_id& id) {
  const std::lock_guard lock{mutex_};
  const auto at = slots_.find(id);
  if (at != slots_.end())
    keep_until(at, clock_.steady_ns() + kept_ns);
  return at != slots_.end();
}

// -- accounting ----------------------------------------------------------------------------------

// Call leave() before changing a slot and enter() afterwards, to keep queues and totals consistent.
void chunk_cache::enter(slot_map::iterator at) {
  const auto& [id, held] = *at;
  if (held.now == stage::waiting) {
    waiting_.emplace(held.number, id);
    waiting_bytes_ += sizeof(slot) + held.which.trailer->memory_bytes();
    return;
  }
  ++counts_.chunks;
  counts_.bytes += cached_bytes_of(held.which);
  ahead_bytes_ += held.use == chunk_use::ahead ? cached_bytes_of(held.which) : 0;
  finished_bytes_ += is_chunk_finished(held.which, held.read_to) ? cached_bytes_of(held.which) : 0;
  if (held.now != stage::cached || held.pins > 0)
    return;
  unpinned_.emplace(held.until_ns, id);
  if (!held.preempted_at || held.read_to <= *held.preempted_at)
    preemptible_.emplace(held.used_ns, id);
}

void chunk_cache::leave(slot_map::iterator at) {
  const auto& [id, held] = *at;
  if (held.now == stage::waiting) {
    waiting_.erase(held.number);
    waiting_bytes_ -= sizeof(slot) + held.which.trailer->memory_bytes();
    return;
  }
  --counts_.chunks;
  counts_.bytes -= cached_bytes_of(held.which);
  ahead_bytes_ -= held.use == chunk_use::ahead ? cached_bytes_of(held.which) : 0;
  finished_bytes_ -= is_chunk_finished(held.which, held.read_to) ? cached_bytes_of(held.which) : 0;
  unpinned_.erase({held.until_ns, id});
  preemptible_.erase({held.used_ns, id});
}

void chunk_cache::drop(slot_map::iterator at) {
  blocked_.erase(at->second.number);
  leave(at);
  if (at->second.now == stage::cached)
    dropped_.push_back(std::move(at->second));
  slots_.erase(at);
}

void chunk_cache::keep_until(slot_map::iterator at, std::uint64_t until_ns) {
  leave(at);
  at->second.until_ns = std::max(at->second.until_ns, until_ns);
  if (at->second.now == stage::cached)
    at->second.used_ns = clock_.steady_ns();
  enter(at);
}

// Keeps a few fully read chunks for consumers that follow closely. More would take page cache from
// local readers, and live long enough for the kernel to write them back to disk.
void chunk_cache::drop_finished(std::uint64_t now_ns) {
  while (counts_.chunks > few_chunks && !unpinned_.empty() && unpinned_.begin()->first <= now_ns &&
         finished_bytes_ > std::max(bound_bytes_ / 8, 4 * (counts_.bytes - finished_bytes_)))
    drop(slots_.find(unpinned_.begin()->second));
}

bool chunk_cache::make_room(std::uint64_t bytes, std::uint64_t now_ns) {
  while (counts_.bytes + bytes > bound_bytes_ || counts_.chunks >= chunks_max) {
    if (unpinned_.empty() || unpinned_.begin()->first > now_ns)
      return counts_.chunks == 0;
    drop(slots_.find(unpinned_.begin()->second));
  }
  return true;
}

void chunk_cache::note_request(slot& held, std::uint64_t now_ns) {
  if (now_ns > std::exchange(held.used_ns, now_ns) + blocked_silence_max_ns)
    held.awaited_ns = now_ns;
  if (held.now == stage::waiting && now_ns >= held.awaited_ns + blocked_after_ns)
    blocked_.insert(held.number);
  else
    blocked_.erase(held.number);
}

// No timer is needed, because each repeated request makes the loader call next_load().
chunk_cache::slot_map::iterator chunk_cache::preempt(std::uint64_t now_ns) {
  for (; !blocked_.empty(); blocked_.erase(blocked_.begin())) {
    const auto at = slots_.find(waiting_.at(*blocked_.begin()));
    if (now_ns > at->second.used_ns + blocked_silence_max_ns)
      continue;
    while (!make_room(cached_bytes_of(at->second.which), now_ns)) {
      if (preemptible_.empty() || now_ns < preemptible_.begin()->first + idle_ns)
        return slots_.end();
      if (now_ns > std::exchange(preempted_ns_, now_ns) + kept_ns ||
          preempted_.size() >= chunks_max)
        preempted_.clear();
      const auto idle = slots_.find(preemptible_.begin()->second);
      const auto read_to = idle->second.preempted_at.value_or(idle->second.read_to);
      if (read_to != byte_offset{})
        preempted_[idle->first] = read_to;
      drop(idle);
    }
    return at;
  }
  return slots_.end();
}

chunk_cache_counts chunk_cache::counts() const {
  const std::lock_guard lock{mutex_};
  auto found = counts_;
  found.waiting = waiting_.size();
  return found;
}

// -- trailers ------------------------------------------------------------------------------------

std::shared_ptr<const segment_trailer> chunk_cache::find_trailer(const segment_key& key) {
  const std::lock_guard lock{mutex_};
  if (const auto found = trailers_.find(key); found != trailers_.end()) {
    trailers_by_use_.erase(std::exchange(found->second.used, ++next_number_));
    trailers_by_use_.emplace(next_number_, key);
    return found->second.trailer;
  }
  const auto at = slots_.lower_bound({key, 0});
  return at != slots_.end() && at->first.object == key ? at->second.which.trailer : nullptr;
}

std::shared_ptr<const segment_trailer> chunk_cache::keep_trailer(segment_trailer trailer) {
  auto made = std::make_shared<const segment_trailer>(std::move(trailer));
  const std::lock_guard lock{mutex_};
  if (const auto found = trailers_.find(made->key()); found != trailers_.end())
    return found->second.trailer;
  trailer_bytes_ += made->memory_bytes();
  while (trailer_bytes_ > trailer_bytes_max && !trailers_.empty()) {
    const auto oldest = trailers_by_use_.extract(trailers_by_use_.begin());
    trailer_bytes_ -= trailers_.extract(oldest.mapped()).mapped().trailer->memory_bytes();
  }
  trailers_by_use_.emplace(++next_number_, made->key());
  trailers_.emplace(made->key(), kept_trailer{made, next_number_});
  return made;
}

// -- loading -------------------------------------------------------------------------------------

chunk_cache::chunk_cache(disk& files, const runtime::clock& clock, std::string directory,
                         std::uint64_t bound_bytes, std::function<void()> wake)
    : disk_(files), clock_(clock), directory_(std::move(directory)), wake_(std::move(wake)),
      bound_bytes_(bound_bytes) {}

chunk_cache::enqueue_result chunk_cache::enqueue(const chunk_load& wanted, chunk_use use) {
  const std::lock_guard lock{mutex_};
  const bool ahead = use == chunk_use::ahead;
  auto at = slots_.find(wanted.id());
  if (at != slots_.end()) {
    leave(at);
  } else if (waiting_bytes_ < trailer_bytes_max / (ahead ? 2 : 1)) {
    at = slots_.emplace(wanted.id(), slot{.which = wanted}).first;
    at->second.number = ++next_number_ | prefetch_order_bit;
    if (const auto earlier = preempted_.extract(at->first);
        earlier && clock_.steady_ns() <= preempted_ns_ + kept_ns)
      at->second.preempted_at = earlier.mapped();
  } else {
    return enqueue_result::refused;
  }
  auto& held = at->second;
  if (held.now == stage::waiting && held.use == chunk_use::ahead && !ahead)
    held.number = ++next_number_;
  if (!ahead)
    note_request(held, clock_.steady_ns());
  held.use = std::max(held.use, use);
  const auto lasts_ns = held.now == stage::waiting ? kept_ns : kept_ns_for(use);
  held.until_ns = std::max(held.until_ns, clock_.steady_ns() + lasts_ns);
  enter(at);
  return held.now == stage::cached ? enqueue_result::cached : enqueue_result::pending;
}

// Prefetched chunks use at most half of the cache, so that other consumers can start.
std::optional<chunk_load> chunk_cache::next_load() {
  const std::lock_guard lock{mutex_};
  const auto now_ns = clock_.steady_ns();
  while (!waiting_.empty()) {
    auto at = slots_.find(waiting_.begin()->second);
    const auto& held = at->second;
    const auto bytes = cached_bytes_of(held.which);
    if (held.until_ns <= now_ns ||
        (held.use == chunk_use::ahead && ahead_bytes_ + bytes > bound_bytes_ / 2)) {
      drop(at);
      continue;
    }
    if (!make_room(bytes, now_ns))
      at = preempt(now_ns);
    if (at == slots_.end())
      break;
    blocked_.erase(at->second.number);
    leave(at);
    at->second.now = stage::loading;
    enter(at);
    drop_finished(now_ns);
    return at->second.which;
  }
  return std::nullopt;
}

std::uint64_t chunk_cache::due_ns() const {
  const std::lock_guard lock{mutex_};
  return waiting_.empty() || unpinned_.empty() ? ~std::uint64_t{0} : unpinned_.begin()->first;
}

result<> chunk_cache::store(const chunk_load& load, byte_view bytes) {
  remove_dropped();
  std::unique_lock lock{mutex_};
  const auto at = slots_.find(load.id()); // Stays valid: no other thread removes a loading slot.
  LANCE_CHECK(at != slots_.end() && at->second.now == stage::loading);
  auto& held = at->second;
  const auto number = held.number;
  lock.unlock();
  const auto index = index_of_chunk(*load.trailer, load.chunk, bytes);
  auto mapped = index ? write_files(number, bytes, *index) : tl::unexpected(index.error());
  if (!mapped) {
    (void)disk_.remove(path_of(number, false));
    (void)disk_.remove(path_of(number, true));
    cancel(load);
    return tl::unexpected(mapped.error());
  }
  lock.lock();
  leave(at);
  held.now = stage::cached;
  held.index = std::move(*mapped);
  held.used_ns = clock_.steady_ns();
  held.until_ns = held.used_ns + kept_ns_for(held.use);
  enter(at);
  ++counts_.loaded_chunks;
  counts_.loaded_bytes += bytes.size();
  return {};
}

void chunk_cache::cancel(const chunk_load& load) {
  const std::lock_guard lock{mutex_};
  if (const auto at = slots_.find(load.id());
      at != slots_.end() && at->second.now == stage::loading)
    drop(at);
}

// -- files ---------------------------------------------------------------------------------------

std::string chunk_cache::path_of(std::uint64_t number, bool index) const {
  return layout::join(directory_,
                      std::to_string(number & ~prefetch_order_bit) + (index ? ".index" : ".piece"));
}

result<std::shared_ptr<const mapping>> chunk_cache::write_files(std::uint64_t number,
                                                                byte_view bytes, byte_view index) {
  // An operator may have deleted the directory to free space.
  if (!disk_.exists(directory_) && disk_.exists(layout::parent(directory_)))
    (void)disk_.make_directories(directory_);
  for (const bool is_index : {false, true}) {
    const auto target = disk_.open(path_of(number, is_index), {.create = true});
    const auto written =
        target ? (*target)->write_now(0, is_index ? index : bytes) : tl::unexpected(target.error());
    if (!written)
      return tl::unexpected(written.error());
  }
  auto mapped = disk_.map(path_of(number, true));
  if (!mapped)
    return tl::unexpected(mapped.error());
  if ((*mapped)->bytes().size() != index.size())
    return fail(errc::io_failed, EIO);
  return std::shared_ptr<const mapping>{std::move(*mapped)};
}

// If a deletion fails, clear() removes the file at the next startup.
void chunk_cache::remove_dropped() {
  std::unique_lock lock{mutex_};
  const auto dropped = std::exchange(dropped_, {});
  lock.unlock();
  for (const auto& each : dropped)
    for (const bool is_index : {false, true})
      (void)disk_.remove(path_of(each.number, is_index));
}

void chunk_cache::set_bound(std::uint64_t bytes) {
  std::unique_lock lock{mutex_};
  if (bytes < std::exchange(bound_bytes_, bytes))
    (void)make_room(0, ~std::uint64_t{0});
  lock.unlock();
  remove_dropped();
}

result<> chunk_cache::clear() {
  const auto made = disk_.make_directories(directory_);
  const auto names = made ? disk_.list(directory_) : tl::unexpected(made.error());
  if (!names)
    return tl::unexpected(names.error());
  for (const auto& name : *names) // The directory may be a mount point with other entries.
    if (name.ends_with(".piece") || name.ends_with(".index"))
      if (const auto gone = disk_.remove(layout::join(directory_, name)); !gone)
        return gone;
  return {};
}

} // namespace lance::storage::remote
