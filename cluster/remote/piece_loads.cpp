#include "cluster/remote/piece_loads.hpp"

#include <algorithm>
#include <utility>

namespace lance::cluster {

namespace {

/// Each piece is in memory while it loads. The remaining requests of the class are for trailers.
constexpr std::size_t pieces_at_once = requests_at_once(request_class::load) * 3 / 4;
constexpr std::size_t trailers_at_once = requests_at_once(request_class::load) / 2;
/// Readers repeat the wishes that exceed these bounds.
constexpr std::size_t wanted_trailers_max = 16'384;
constexpr std::size_t wishes_per_trailer_max = 16;
/// After so many failures in a row, only one request at a time tries the store.
constexpr std::uint64_t load_failures_of_outage = 3;
constexpr std::uint64_t load_retry_ns = 500 * ms_in_ns;
/// An object that is missing or corrupted is asked for at this interval.
constexpr std::uint64_t unreadable_retry_ns = 5 * s_in_ns;
/// A failure that no reader has met again for so long says nothing about the present.
constexpr std::uint64_t load_trouble_kept_ns = 10 * s_in_ns;

piece_news news_of(const storage::piece_id& id, const storage::segment_facts& facts,
                   piece_state state) noexcept {
  return {id.object, state, facts.first_record, facts.end_record};
}

} // namespace

piece_loads::piece_loads(course_loop& loop, object_store& store, storage::piece_cache& cache,
                         std::function<void(const piece_news&)> report)
    : loop_(loop), bucket_(loop, store, request_class::load), cache_(cache),
      report_(std::move(report)), changed_(loop), running_(loop) {
  running_.spawn(dispatch());
}

void piece_loads::set_cache_bound(std::uint64_t bytes) {
  next_bound_ = bytes;
  changed_.notify();
}

// -- wishes ----------------------------------------------------------------------------------

void piece_loads::wish(const storage::piece_wish& wanted) {
  if (loading_pieces_ + loading_trailers_ == 0 && now_ns() > failed_ns_ + load_trouble_kept_ns) {
    silent_since_ns_.reset();
    failures_ = 0;
  }
  if (const auto trailer = cache_.find_trailer(wanted.key()))
    order(wanted, trailer);
  else
    want_trailer(wanted);
  changed_.notify();
}

void piece_loads::order(const storage::piece_wish& wanted,
                        const std::shared_ptr<const storage::segment_trailer>& trailer) {
  const bool awaited = wanted.use != storage::piece_use::ahead;
  const auto piece = wanted.piece_in(*trailer);
  const auto& facts = piece ? trailer->pieces[*piece].facts : wanted.row.facts;
  const storage::piece_id id{wanted.key(), piece.value_or(whole_object)};
  if (piece && is_resting(id, facts, awaited))
    return;
  if ((!piece ||
       cache_.order({trailer, *piece}, wanted.use) == storage::piece_cache::order_state::cached) &&
      awaited)
    report_(news_of(id, facts, piece_state::loaded));
}

void piece_loads::want_trailer(const storage::piece_wish& wanted) {
  const bool awaited = wanted.use != storage::piece_use::ahead;
  const auto key = wanted.key();
  if (is_resting({key, whole_object}, wanted.row.facts, awaited))
    return;
  if (!trailers_.contains(key)) {
    if (trailer_turns_.size() >= (awaited ? wanted_trailers_max : trailers_at_once))
      return;
    trailer_turns_.push_back(key);
  }
  auto& [wishes, wished_ns] = trailers_[key];
  wished_ns = now_ns();
  const auto same = std::ranges::find(wishes, wanted.place, &storage::piece_wish::place);
  if (same != wishes.end())
    same->use = std::max(same->use, wanted.use);
  else if (wishes.size() < wishes_per_trailer_max)
    wishes.push_back(wanted);
}

bool piece_loads::is_resting(const storage::piece_id& id, const storage::segment_facts& facts,
                             bool awaited) {
  const auto now = now_ns();
  auto since_ns = silent_since_ns_.value_or(now);
  auto state = piece_state::unavailable;
  bool rests = false;
  if (const auto found = troubles_.find(id); found != troubles_.end()) {
    since_ns = std::min(since_ns, found->second.since_ns);
    state = found->second.state;
    rests = now < found->second.retry_ns;
  }
  if (awaited && (state != piece_state::unavailable || now - since_ns >= patience_ns))
    report_(news_of(id, facts, state));
  return rests;
}

void piece_loads::ended(const storage::piece_id& id, const storage::segment_facts& facts,
                        piece_state state) {
  const auto now = now_ns();
  if (state == piece_state::loaded) {
    troubles_.erase(id);
  } else {
    auto& known = troubles_.try_emplace(id, trouble{.since_ns = now}).first->second;
    known.state = state;
    known.retry_ns =
        now + (state == piece_state::unavailable ? load_retry_ns : unreadable_retry_ns);
  }
  if (state != piece_state::unavailable)
    report_({id.object, state, facts.first_record, facts.end_record, state == piece_state::loaded});
  changed_.notify();
}

// -- downloads -------------------------------------------------------------------------------

task<> piece_loads::dispatch() {
  // A cache that cannot be emptied fails its loads, or only wastes space.
  const auto clear = [this](const stop_flag&) { (void)cache_.clear(); };
  co_await loop_.offload(work_class::load, clear);
  while (true) {
    if (const auto bound = std::exchange(next_bound_, std::nullopt)) {
      const auto change = [&](const stop_flag&) { cache_.set_bound(*bound); };
      co_await loop_.offload(work_class::load, change);
    }
    const auto now = now_ns();
    if (now >= next_cleanup_ns_) {
      next_cleanup_ns_ = now + s_in_ns;
      std::erase_if(troubles_, [now](const auto& each) {
        return each.second.retry_ns + load_trouble_kept_ns < now;
      });
    }
    const bool is_away = failures_ >= load_failures_of_outage;
    while ((!is_away || now >= next_try_ns_) && begin_load())
      next_try_ns_ = now + load_retry_ns;
    // Room in the cache that is there already waits for the end of a running load.
    const auto due_ns = is_away && next_try_ns_ > now ? next_try_ns_ : cache_.due_ns();
    const auto wait_ns = due_ns > now ? due_ns - now : forever_ns;
    co_await changed_.wait(wait_ns);
  }
}

bool piece_loads::begin_load() {
  if (loading_pieces_ + loading_trailers_ >= requests_at_once(request_class::load))
    return false;
  // Pieces come first, but leave some requests to trailers, also while the store is away.
  const bool trailers_first = loading_trailers_ == 0 && failures_ % 2 == 1;
  if (loading_pieces_ < pieces_at_once && !(trailers_first && !trailer_turns_.empty()))
    if (auto load = cache_.next_load()) {
      ++loading_pieces_;
      running_.spawn(load_piece(std::move(*load)));
      return true;
    }
  while (!trailer_turns_.empty() && loading_trailers_ < trailers_at_once) {
    const auto at = trailers_.find(trailer_turns_.front());
    trailer_turns_.pop_front();
    if (at->second.wished_ns + storage::piece_cache::kept_ns <= now_ns()) {
      trailers_.erase(at);
      continue;
    }
    ++loading_trailers_;
    running_.spawn(load_trailer(at->first, at->second.wishes.front().row));
    return true;
  }
  return false;
}

task<piece_loads::download> piece_loads::get(storage::segment_key key, storage::remote_row row,
                                             storage::object_range range) {
  const auto text = storage::text_of(key);
  silent_since_ns_ = silent_since_ns_.value_or(now_ns());
  auto got = co_await bucket_.get_range(text, range.position, range.bytes);
  download made;
  if (got) {
    made.bytes = std::move(got->bytes);
  } else if (got.error().fault == store_fault::missing) {
    made.state = piece_state::missing;
  } else {
    made.state = piece_state::unavailable;
    if (got.error().fault != store_fault::unreachable) { // The range may lie behind a cut object.
      const auto head = co_await bucket_.head(text);
      if (head && head->size != storage::object_bytes(row))
        made.state = piece_state::corrupted;
    }
  }
  if (made.state == piece_state::unavailable) {
    ++failures_;
    failed_ns_ = now_ns();
    silent_since_ns_ = silent_since_ns_.value_or(failed_ns_);
  } else {
    failures_ = 0;
    silent_since_ns_.reset();
    if (loading_pieces_ + loading_trailers_ > 1)
      silent_since_ns_ = now_ns();
  }
  co_return made;
}

task<> piece_loads::load_trailer(storage::segment_key key, storage::remote_row row) {
  const auto range = storage::trailer_range(row);
  auto got = co_await get(key, row, range);
  std::shared_ptr<const storage::segment_trailer> trailer;
  if (got.state == piece_state::loaded) {
    if (auto decoded = storage::decode_trailer(got.bytes, key); decoded && decoded->row == row)
      trailer = cache_.keep_trailer(std::move(*decoded));
    else
      got.state = piece_state::corrupted;
  }
  --loading_trailers_;
  const auto wanted = trailers_.extract(key);
  if (trailer != nullptr)
    for (const auto& each : wanted.mapped().wishes)
      order(each, trailer);
  ended({key, whole_object}, row.facts, got.state);
}

task<> piece_loads::load_piece(storage::piece_load load) {
  const auto id = load.id();
  const auto range = load.range();
  auto got = co_await get(id.object, load.trailer->row, range);
  if (got.state == piece_state::loaded) {
    const auto keep = [&](const stop_flag&) {
      const auto bytes = std::move(got.bytes); // The worker also frees the memory.
      return cache_.store(load, bytes);
    };
    const auto kept = co_await loop_.offload(work_class::load, keep);
    if (!kept)
      got.state =
          kept.error().code == errc::corrupt ? piece_state::corrupted : piece_state::unavailable;
  } else {
    cache_.cancel(load);
  }
  --loading_pieces_;
  const auto& trailer = *load.trailer;
  ended(id, got.state == piece_state::missing ? trailer.row.facts : trailer.pieces[id.piece].facts,
        got.state);
}

} // namespace lance::cluster
