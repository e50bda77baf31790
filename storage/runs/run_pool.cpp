#include "storage/runs/run_pool.hpp"

#include <algorithm>

#include "storage/log/remote_part.hpp"

namespace lance::storage {

namespace {

/// Kafka's consumers ask for so much of a partition by default.
constexpr std::uint64_t usual_run_bytes = 1 * MiB;
/// A whole buffer counts as so many of the reader's operations.
constexpr std::uint64_t operations_per_run = 4;
/// The index entries of one plan take at most an eighth of their cache, and of a lane's turn.
constexpr std::uint64_t planned_batches_max = 16'384;
constexpr std::uint64_t unused_run_ns = 1 * s_in_ns;
/// Each open chunk takes a descriptor. Further chunks are not streamed.
constexpr std::size_t open_chunks_max = 32;
/// A fetch that waits for a slow disk must find its chunk again.
constexpr std::uint64_t opening_chunk_ns = 60 * s_in_ns;

} // namespace

struct run_pool::load final : read_request, queued_read {
  struct waiter {
    batch_run wanted;
    runtime::permit permit;
    receiver then;
  };

  load(run_pool& owner, const batch_run& planned, runtime::buffer_ref memory)
      : home(owner), run(planned), in(planned.in),
        buffer(std::make_shared<run_buffer>(planned, std::move(memory))), used_ns(owner.now_ns_) {}

  [[nodiscard]] bool has_ended() const noexcept { return run.in == nullptr; }
  [[nodiscard]] bool is_unused() const noexcept {
    return has_ended() && buffer.use_count() == 1 && ahead_permit == nullptr;
  }
  [[nodiscard]] bool has(const std::shared_ptr<segment>& of, batch_number number) const noexcept {
    return number >= run.first && number < run.end && outcome && in.lock() == of;
  }

  void resume() override {
    const auto step = align_up(home.buffers_.buffer_bytes() / operations_per_run, block_bytes);
    const auto rest = buffer->blocks().subspan(read_bytes);
    operations =
        home.disk_.begin_disk_read(*this, static_cast<std::uint32_t>((rest.size() - 1) / step + 1));
    if (operations == 0)
      return;
    position = align_down(run.file_begin, block_bytes) + read_bytes;
    into = rest.first(std::min(rest.size(), operations * step));
    const auto kept = run.in; // Some files complete the read before they return.
    kept->data().read(*this);
  }

  void read_done(result<std::size_t> got) override {
    home.disk_.end_disk_read(operations, into.size());
    read_bytes += got.value_or(0);
    if (!got)
      end(tl::unexpected{got.error()});
    else if (position + *got >= run.file_end)
      end(buffer->verify(home.log_of(run)) ? result<>{} : fail(errc::corrupt));
    else if (*got < into.size())
      end(fail(errc::corrupt));
    else
      resume();
    home.disk_.start_waiting();
  }

  void end(result<> how) {
    outcome = how;
    if (!how)
      home.note_failure(run);
    run.in.reset();
    used_ns = home.now_ns_;
    answer_waiters();
  }

  void answer_waiters() {
    if (outcome && epoch && !std::exchange(has_epoch, true))
      buffer->set_leader_epoch(*epoch);
    for (auto& each : std::exchange(waiters, {})) {
      const auto slices = outcome ? buffer->slices_of(each.wanted) : std::span<const byte_view>{};
      if (slices.empty()) {
        home.note_failure(each.wanted);
        each.then(outcome ? fail(errc::corrupt) : tl::unexpected{outcome.error()});
      } else {
        each.then(run_bytes{std::move(each.permit), buffer, slices});
      }
    }
  }

  run_pool& home;
  batch_run run; ///< It holds its segment until the load has ended.
  std::weak_ptr<segment> in;
  std::shared_ptr<run_buffer> buffer;
  runtime::permit ahead_permit; ///< Set until a consumer has asked for the last batch.
  std::vector<waiter> waiters;
  std::optional<std::int32_t> epoch;
  bool has_epoch = false;
  result<> outcome;
  std::size_t read_bytes = 0;
  std::uint32_t operations = 0;
  std::uint64_t used_ns;
};

run_pool::run_pool(runtime::buffer_pool& buffers, reader& disk,
                   std::function<log*(log_id)> find_log)
    : buffers_(buffers), disk_(disk), find_log_(std::move(find_log)) {}

run_pool::~run_pool() = default;

// A log that was opened again has other segments, and its caches may have other bytes.
log* run_pool::log_of(const batch_run& run) const {
  auto* const found = find_log_(run.log);
  return found != nullptr && found->segment_of(run.first).value_or(nullptr) == run.in ? found
                                                                                      : nullptr;
}

void run_pool::note_failure(const batch_run& run) {
  run.in->run_failed = true;
  auto* const from = find_log_(run.log);
  if (from != nullptr && from->remote() != nullptr && run.first < from->border())
    from->remote()->run_failed = true;
}

run_pool::load* run_pool::find(const std::shared_ptr<segment>& in, batch_number number) noexcept {
  const auto found =
      std::ranges::find_if(loads_, [&](const auto& each) { return each->has(in, number); });
  return found != loads_.end() ? found->get() : nullptr;
}

result<> run_pool::plan(log& from, const located_batch& first, run_limits limits, std::size_t ahead,
                        std::vector<batch_run>& to) {
  const auto in = from.segment_of(first.number).value_or(nullptr);
  return in != nullptr ? plan_in(from, in, first, limits, ahead, to) : result<>{};
}

result<> run_pool::plan_chunk(log& from, const remote::pinned_chunk& chunk,
                              const located_batch& first, run_limits limits, std::size_t ahead,
                              std::vector<batch_run>& to) {
  const auto number = chunk.file_number();
  std::erase_if(open_, [](const auto& each) { return each.expired(); });
  if (from.remote()->run_failed || !first.entry.record_batch ||
      (open_.size() >= open_chunks_max && !chunks_.contains(number)))
    return {};
  auto& kept = chunks_[number];
  if (kept.chunk == nullptr) {
    kept.chunk = chunk.without_pin();
    open_.push_back(kept.chunk);
  }
  const auto opened = kept.chunk->finish_opening();
  kept.until_ns = now_ns_ + (is_loading(opened) ? opening_chunk_ns : unused_run_ns);
  if (!opened)
    return is_loading(opened) ? opened : result<>{};
  limits.chunk_crc = chunk.chunk().previous_crc;
  const auto before = to.size();
  const auto planned =
      plan_in(from, remote::pinned_chunk::as_segment(kept.chunk), first, limits, ahead, to);
  // A fetch of many logs reads nothing ahead, and returns to this chunk only after all others.
  if (is_loading(planned))
    kept.until_ns = now_ns_ + opening_chunk_ns;
  else if (ahead == 0 || (to.size() > before && to.back().end == chunk.facts().end_number()))
    chunks_.erase(number);
  return planned;
}

result<> run_pool::plan_in(log& from, const std::shared_ptr<segment>& in,
                           const located_batch& first, run_limits limits, std::size_t ahead,
                           std::vector<batch_run>& to) {
  const bool is_cached = !from.in_memory(in->facts().id, first.entry.position).empty();
  const auto bytes_min = is_cached ? cached_bytes_min : disk_bytes_min;
  if (first.entry.position + bytes_min > from.written_end(*in) ||
      (limits.payload_bytes < bytes_min && first.entry.payload_length < bytes_min))
    return {};
  limits.buffer_bytes = buffers_.buffer_bytes();
  const auto before = to.size();
  auto next = limits;
  auto at = first.number;
  std::uint64_t bytes = 0;
  bool is_blocked = false;
  while (!is_blocked) {
    const auto* const loaded = find(in, at);
    next.end = std::min({limits.end, loaded != nullptr ? loaded->run.end : limits.end,
                         batch_number{first.number.value + planned_batches_max}});
    auto planned = plan_run(from, in, at, next);
    // Long plans that all waited for their last index pages could evict each other's first ones.
    if (is_loading(planned) && at.value - first.number.value < planned_batches_max / 4) {
      to.resize(before);
      return tl::unexpected{planned.error()};
    }
    is_blocked = planned ? planned->blocked : !is_loading(planned);
    if (!planned || planned->run.payload_bytes == 0 || planned->run.in_term != first.entry.in_term)
      break;
    // A corrupted index entry may have passed for a control batch.
    if (planned->run.first_record != (bytes == 0 ? first.entry.first_record : to.back().end_record))
      break;
    at = planned->run.end;
    bytes += planned->run.payload_bytes;
    next.payload_bytes -= std::min(next.payload_bytes, planned->run.payload_bytes);
    next.whole_first = false;
    to.push_back(std::move(planned->run));
  }
  // Frequent aborts would otherwise shorten each response.
  if (bytes < bytes_min ||
      (is_blocked && bytes < std::min(limits.payload_bytes, usual_run_bytes) / 2)) {
    to.resize(before);
  } else if (!is_cached) {
    limits.payload_bytes = std::max(limits.payload_bytes, usual_run_bytes);
    read_ahead(from, in, first.number, limits, ahead);
  }
  return {};
}

void run_pool::read_ahead(log& from, const std::shared_ptr<segment>& in, batch_number first,
                          run_limits limits, std::size_t count) {
  limits.whole_first = true;
  for (; count > 0; --count) {
    auto* next = find(in, first);
    if (next == nullptr) {
      auto permit = permit_read_ahead();
      const auto planned = permit ? plan_run(from, in, first, limits) : planned_run{};
      if (!planned || planned->run.first != first || planned->run.payload_bytes < disk_bytes_min)
        return;
      next = begin_load(planned->run);
      if (next == nullptr)
        return;
      next->ahead_permit = std::move(permit);
    }
    first = next->run.end;
  }
}

// Fresh memory costs more than all else, so only many consumers make the pool keep many runs.
run_pool::load* run_pool::begin_load(const batch_run& run) {
  const auto unused = static_cast<std::size_t>(std::ranges::count_if(loads_, &load::is_unused));
  if (unused > 0 && (unused >= permits_.in_use() || loads_.size() == buffers_.count()))
    loads_.erase(std::ranges::find_if(loads_, &load::is_unused));
  auto memory = buffers_.take();
  if (!memory)
    return nullptr;
  auto& added = *loads_.emplace_back(std::make_unique<load>(*this, run, std::move(memory)));
  const auto buffer = added.buffer; // A read that ends at once may begin other loads.
  if (auto* const from = log_of(run); from != nullptr && buffer->borrow(*from))
    added.end({});
  else
    added.resume();
  return &added;
}

void run_pool::read(const batch_run& run, std::int32_t leader_epoch, runtime::permit permit,
                    receiver then) {
  const auto found = std::ranges::find_if(loads_, [&](const auto& each) {
    return each->has(run.in, run.first) && run.end <= each->run.end &&
           each->epoch.value_or(leader_epoch) == leader_epoch;
  });
  auto* const source = found != loads_.end() ? found->get() : begin_load(run);
  if (source == nullptr)
    return then(fail(errc::exhausted));
  source->epoch = leader_epoch;
  if (run.end == source->run.end)
    source->ahead_permit.reset();
  source->waiters.push_back({run, std::move(permit), std::move(then)});
  if (source->has_ended()) {
    source->used_ns = now_ns_;
    source->answer_waiters();
  }
}

void run_pool::tick(std::uint64_t now_ns) {
  now_ns_ = now_ns;
  std::erase_if(chunks_, [=](const auto& each) { return now_ns >= each.second.until_ns; });
  std::erase_if(loads_, [=](const auto& each) {
    if (!each->has_ended() || now_ns < each->used_ns + unused_run_ns)
      return false;
    each->ahead_permit.reset();
    return each->is_unused();
  });
}

std::optional<std::pair<log_id, std::uint64_t>> run_pool::oldest_load() const noexcept {
  const auto found = std::ranges::find(loads_, false, &load::has_ended);
  if (found == loads_.end())
    return std::nullopt;
  return std::pair{(*found)->run.log, (*found)->used_ns};
}

} // namespace lance::storage
