#include "storage/remote/piece_cache.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "storage/disk/paths.hpp"

namespace lance::storage {

namespace {

/// An order for a piece ahead has this bit in its number, and so waits behind all others.
constexpr std::uint64_t behind_other_orders = std::uint64_t{1} << 63U;

/// A cache with so few pieces drops none before it is full.
constexpr std::uint64_t few_pieces = 32;

bool is_piece_finished(const piece_load& load, byte_offset read_to) noexcept {
  return read_to >= load.trailer->pieces[load.piece].facts.end_offset;
}

std::uint64_t cached_bytes_of(const piece_load& load) noexcept {
  const auto& facts = load.trailer->pieces[load.piece].facts;
  return align_up(facts.file_bytes, block_bytes) +
         align_up(index_header_bytes + facts.batches * index_entry_bytes, block_bytes);
}

std::uint64_t kept_ns_for(piece_use use) noexcept {
  return use == piece_use::lookup ? piece_cache::kept_for_lookup_ns : piece_cache::kept_ns;
}

} // namespace

std::optional<std::size_t> piece_wish::piece_in(const segment_trailer& trailer) const {
  const auto piece = std::visit(
      [&]<class Place>(const Place& wanted) {
        if constexpr (std::is_same_v<Place, std::monostate>)
          return trailer.pieces.size();
        else
          return trailer.piece_with(wanted);
      },
      place);
  return piece < trailer.pieces.size() ? std::optional{piece} : std::nullopt;
}

// -- pins ----------------------------------------------------------------------------------------

pinned_piece::pinned_piece(piece_cache& cache, piece_load which, std::uint64_t file_number,
                           std::shared_ptr<const mapping> index)
    : cache_(cache), which_(std::move(which)), file_number_(file_number), index_(std::move(index)) {
}

pinned_piece::~pinned_piece() {
  opened_.reset();
  cache_.unpin(*this);
}

// All pins of a piece share the cached pages of its index.
void pinned_piece::use(background_loads* loads) noexcept {
  constexpr std::uint64_t piece_sources = std::uint64_t{1} << 62U;
  loads_ = loads;
  if (loads != nullptr)
    index_.use(*loads, piece_sources | file_number_);
}

result<> pinned_piece::open(disk& files) {
  files_ = &files;
  opened_.emplace(facts(), index_);
  return finish_opening();
}

result<> pinned_piece::finish_opening() {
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

std::shared_ptr<segment> pinned_piece::as_segment(const std::shared_ptr<pinned_piece>& of) {
  LANCE_CHECK(of->opened_.has_value());
  return {of, &*of->opened_};
}

void pinned_piece::discard() {
  cache_.discard(*this);
}

std::shared_ptr<pinned_piece> piece_cache::pin(const piece_id& id) {
  std::unique_lock lock{mutex_};
  const auto at = slots_.find(id);
  if (at == slots_.end() || at->second.now != stage::cached)
    return nullptr;
  leave(at);
  ++at->second.pins;
  enter(at);
  auto found = at->second;
  lock.unlock();
  return std::make_shared<pinned_piece>(*this, std::move(found.which), found.number,
                                        std::move(found.index));
}

// A read that ends where the previous one did does not keep the piece: a monitor may look at the
// first record of a stalled consumer group again and again.
void piece_cache::unpin(const pinned_piece& pin) {
  std::unique_lock lock{mutex_};
  const auto at = slots_.find(pin.which_.id());
  if (at == slots_.end() || at->second.number != pin.file_number_)
    return;
  const auto now_ns = clock_.steady_ns();
  auto& held = at->second;
  leave(at);
  --held.pins;
  if (pin.read_to_) {
    held.use = piece_use::read;
    if (*pin.read_to_ >= pin.facts().end_offset)
      held.until_ns = now_ns;
    else if (*pin.read_to_ != held.read_to)
      held.until_ns = now_ns + kept_ns;
    held.read_to = *pin.read_to_;
  }
  enter(at);
  // The loader has planned its time without the pinned pieces, unless an older one is waiting.
  const bool wakes =
      !waiting_.empty() && held.pins == 0 &&
      (pin.read_to_ >= pin.facts().end_offset || unpinned_.begin()->second == at->first);
  lock.unlock();
  if (wakes && wake_)
    wake_();
}

void piece_cache::discard(const pinned_piece& pin) {
  const std::lock_guard lock{mutex_};
  const auto at = slots_.find(pin.which_.id());
  if (at != slots_.end() && at->second.number == pin.file_number_)
    drop(at);
}

bool piece_cache::expect(const piece_id& id) {
  const std::lock_guard lock{mutex_};
  const auto at = slots_.find(id);
  if (at != slots_.end())
    keep_until(at, clock_.steady_ns() + kept_ns);
  return at != slots_.end();
}

// -- the accounts --------------------------------------------------------------------------------

// A slot leaves the queues and the sums before it changes, and enters them again afterwards.
void piece_cache::enter(slot_map::iterator at) {
  const auto& [id, held] = *at;
  if (held.now == stage::waiting) {
    waiting_.emplace(held.number, id);
    waiting_bytes_ += sizeof(slot) + held.which.trailer->memory_bytes();
    return;
  }
  ++counts_.pieces;
  counts_.bytes += cached_bytes_of(held.which);
  ahead_bytes_ += held.use == piece_use::ahead ? cached_bytes_of(held.which) : 0;
  finished_bytes_ += is_piece_finished(held.which, held.read_to) ? cached_bytes_of(held.which) : 0;
  if (held.now == stage::cached && held.pins == 0)
    unpinned_.emplace(held.until_ns, id);
}

void piece_cache::leave(slot_map::iterator at) {
  const auto& [id, held] = *at;
  if (held.now == stage::waiting) {
    waiting_.erase(held.number);
    waiting_bytes_ -= sizeof(slot) + held.which.trailer->memory_bytes();
    return;
  }
  --counts_.pieces;
  counts_.bytes -= cached_bytes_of(held.which);
  ahead_bytes_ -= held.use == piece_use::ahead ? cached_bytes_of(held.which) : 0;
  finished_bytes_ -= is_piece_finished(held.which, held.read_to) ? cached_bytes_of(held.which) : 0;
  unpinned_.erase({held.until_ns, id});
}

void piece_cache::drop(slot_map::iterator at) {
  leave(at);
  if (at->second.now == stage::cached)
    dropped_.push_back(std::move(at->second));
  slots_.erase(at);
}

void piece_cache::keep_until(slot_map::iterator at, std::uint64_t until_ns) {
  leave(at);
  at->second.until_ns = std::max(at->second.until_ns, until_ns);
  enter(at);
}

// Finished pieces serve consumers that follow closely. More of them would only take the page cache
// from local readers, and grow so old that the kernel writes them to the disk.
void piece_cache::drop_finished(std::uint64_t now_ns) {
  while (counts_.pieces > few_pieces && !unpinned_.empty() && unpinned_.begin()->first <= now_ns &&
         finished_bytes_ > std::max(bound_bytes_ / 8, 4 * (counts_.bytes - finished_bytes_)))
    drop(slots_.find(unpinned_.begin()->second));
}

bool piece_cache::make_room(std::uint64_t bytes, std::uint64_t now_ns) {
  while (counts_.bytes + bytes > bound_bytes_ || counts_.pieces >= pieces_max) {
    if (unpinned_.empty() || unpinned_.begin()->first > now_ns)
      return counts_.pieces == 0;
    drop(slots_.find(unpinned_.begin()->second));
  }
  return true;
}

piece_cache_counts piece_cache::counts() const {
  const std::lock_guard lock{mutex_};
  auto found = counts_;
  found.waiting = waiting_.size();
  return found;
}

// -- trailers ------------------------------------------------------------------------------------

std::shared_ptr<const segment_trailer> piece_cache::find_trailer(const segment_key& key) {
  const std::lock_guard lock{mutex_};
  if (const auto found = trailers_.find(key); found != trailers_.end()) {
    trailers_by_use_.erase(std::exchange(found->second.used, ++next_number_));
    trailers_by_use_.emplace(next_number_, key);
    return found->second.trailer;
  }
  const auto at = slots_.lower_bound({key, 0});
  return at != slots_.end() && at->first.object == key ? at->second.which.trailer : nullptr;
}

std::shared_ptr<const segment_trailer> piece_cache::keep_trailer(segment_trailer trailer) {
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

piece_cache::piece_cache(disk& files, const runtime::clock& clock, std::string directory,
                         std::uint64_t bound_bytes, std::function<void()> wake)
    : disk_(files), clock_(clock), directory_(std::move(directory)), wake_(std::move(wake)),
      bound_bytes_(bound_bytes) {}

piece_cache::order_state piece_cache::order(const piece_load& wanted, piece_use use) {
  const std::lock_guard lock{mutex_};
  const bool ahead = use == piece_use::ahead;
  auto at = slots_.find(wanted.id());
  if (at != slots_.end()) {
    leave(at);
  } else if (waiting_bytes_ < trailer_bytes_max / (ahead ? 2 : 1)) {
    at = slots_.emplace(wanted.id(), slot{.which = wanted}).first;
    at->second.number = ++next_number_ | behind_other_orders;
  } else {
    return order_state::refused;
  }
  auto& held = at->second;
  if (held.now == stage::waiting && held.use == piece_use::ahead && !ahead)
    held.number = ++next_number_;
  held.use = std::max(held.use, use);
  const auto lasts_ns = held.now == stage::waiting ? kept_ns : kept_ns_for(use);
  held.until_ns = std::max(held.until_ns, clock_.steady_ns() + lasts_ns);
  enter(at);
  return held.now == stage::cached ? order_state::cached : order_state::pending;
}

// Pieces ahead take at most half of the cache, so that other consumers can begin.
std::optional<piece_load> piece_cache::next_load() {
  const std::lock_guard lock{mutex_};
  const auto now_ns = clock_.steady_ns();
  while (!waiting_.empty()) {
    const auto at = slots_.find(waiting_.begin()->second);
    auto& held = at->second;
    const auto bytes = cached_bytes_of(held.which);
    if (held.until_ns <= now_ns ||
        (held.use == piece_use::ahead && ahead_bytes_ + bytes > bound_bytes_ / 2)) {
      drop(at);
      continue;
    }
    if (!make_room(bytes, now_ns))
      break;
    leave(at);
    held.now = stage::loading;
    enter(at);
    drop_finished(now_ns);
    return held.which;
  }
  return std::nullopt;
}

std::uint64_t piece_cache::due_ns() const {
  const std::lock_guard lock{mutex_};
  return waiting_.empty() || unpinned_.empty() ? ~std::uint64_t{0} : unpinned_.begin()->first;
}

result<> piece_cache::store(const piece_load& load, byte_view bytes) {
  remove_dropped();
  std::unique_lock lock{mutex_};
  const auto at = slots_.find(load.id()); // No other thread removes a slot while it is loading.
  LANCE_CHECK(at != slots_.end() && at->second.now == stage::loading);
  auto& held = at->second;
  const auto number = held.number;
  lock.unlock();
  const auto index = index_of_piece(*load.trailer, load.piece, bytes);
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
  held.until_ns = clock_.steady_ns() + kept_ns_for(held.use);
  enter(at);
  ++counts_.loaded_pieces;
  counts_.loaded_bytes += bytes.size();
  return {};
}

void piece_cache::cancel(const piece_load& load) {
  const std::lock_guard lock{mutex_};
  if (const auto at = slots_.find(load.id());
      at != slots_.end() && at->second.now == stage::loading)
    drop(at);
}

// -- files ---------------------------------------------------------------------------------------

std::string piece_cache::path_of(std::uint64_t number, bool index) const {
  return layout::join(directory_, std::to_string(number & ~behind_other_orders) +
                                      (index ? ".index" : ".piece"));
}

result<std::shared_ptr<const mapping>> piece_cache::write_files(std::uint64_t number,
                                                                byte_view bytes, byte_view index) {
  // An operator who looks for space may have deleted the directory.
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

// The next start deletes a file that cannot be deleted now.
void piece_cache::remove_dropped() {
  std::unique_lock lock{mutex_};
  const auto dropped = std::exchange(dropped_, {});
  lock.unlock();
  for (const auto& each : dropped)
    for (const bool is_index : {false, true})
      (void)disk_.remove(path_of(each.number, is_index));
}

void piece_cache::set_bound(std::uint64_t bytes) {
  std::unique_lock lock{mutex_};
  if (bytes < std::exchange(bound_bytes_, bytes))
    (void)make_room(0, ~std::uint64_t{0});
  lock.unlock();
  remove_dropped();
}

result<> piece_cache::clear() {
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

} // namespace lance::storage
