#include "actors/shard/ahead_reads.hpp"

#include <algorithm>

namespace lance::actors {

namespace {

// This number of parallel reads keeps the device busy.
constexpr std::size_t ahead_max = 4;
// So far ahead of a consumer, unless the cache is so small that this would fill this part of it.
constexpr std::uint64_t window_bytes = ahead_max * ahead_reads::ahead_bytes;
constexpr std::uint64_t window_part = 16;

// Returns where one read ahead from `begin` ends, or `begin` if that batch is in memory. The read
// leaves out a batch that crosses its limit, because the consumer's fetch will leave it out, too.
byte_offset end_of_first_read(storage::log& log, byte_offset begin) {
  const auto first = log.find_in_segments(begin);
  if (!first)
    return begin;
  const auto segment = log.segment_of(first->number);
  if (!segment || !log.in_memory((*segment)->facts().id, first->entry.position).empty())
    return begin;
  const byte_offset limit{begin.value + ahead_reads::ahead_bytes};
  if (limit >= log.durable_end())
    return log.durable_end();
  const auto last = log.find_in_segments(limit);
  return last && last->entry.offset > begin ? last->entry.offset : limit;
}

} // namespace

class ahead_reads::one_read final : public storage::read_operation {
 public:
  explicit one_read(ahead_reads& home) : home_(home) { shape = storage::read_shape::ahead; }

  void begin(storage::log& log, byte_offset from, byte_offset to) {
    log_ = &log;
    start = from;
    limit = to;
    home_.host_.ahead_begins(log);
    home_.reader_.start(*this, log);
  }

 private:
  // After an error the consumer reads there itself, and gets it.
  void finished(result<storage::read_outcome> /*outcome*/) override {
    home_.idle_.push_back(this);
    home_.host_.ahead_ended(*log_);
  }

  ahead_reads& home_;
  storage::log* log_ = nullptr;
};

ahead_reads::ahead_reads(ahead_host& host, storage::reader& reader) : host_(host), reader_(reader) {
  for (std::size_t i = 0; i < ahead_max; ++i)
    idle_.push_back(reads_.emplace_back(std::make_unique<one_read>(*this)).get());
}

ahead_reads::~ahead_reads() = default;

void ahead_reads::expect(storage::log& log, byte_offset begin) {
  const auto is_here = [&](const auto& one) { return one.log == log.id() && one.at == begin; };
  if (idle_.empty() || begin < log.start_offset() || begin >= log.durable_end() ||
      log.images().bound_bytes() / window_part < window_bytes ||
      std::ranges::any_of(trails_, is_here))
    return;
  const auto limit = end_of_first_read(log, begin);
  *std::ranges::min_element(trails_, {}, &trail::used) = {log.id(), begin, limit, ++used_};
  if (limit > begin) {
    auto& by = *idle_.back();
    idle_.pop_back();
    by.begin(log, begin, limit);
  }
}

void ahead_reads::follow(storage::log& log, byte_offset begin, byte_offset end, bool from_memory) {
  if (from_memory && (used_ == 0 || end >= log.durable_end()))
    return; // No consumer has needed the disk yet, or this one has no lag.
  const auto known = std::ranges::find_if(
      trails_, [&](const auto& one) { return one.log == log.id() && one.at == begin; });
  if (known == trails_.end()) {
    if (from_memory)
      return; // A trail begins with the first read that needs the disk.
    auto& oldest = *std::ranges::min_element(trails_, {}, &trail::used);
    oldest = {log.id(), end, end, ++used_};
    return;
  }
  known->used = ++used_;
  known->at = end;
  // All of it from memory, and not because it was read ahead: it is recent.
  if (from_memory && known->ahead <= begin)
    known->ahead = end;
  else
    read(log, *known);
}

void ahead_reads::read(storage::log& log, trail& of) {
  of.ahead = std::max(of.ahead, of.at);
  const auto window = std::min(window_bytes, log.images().bound_bytes() / window_part);
  const auto end = std::min(byte_offset{of.at.value + window}, log.durable_end());
  while (of.ahead < end && !idle_.empty()) {
    const auto next = std::min(byte_offset{of.ahead.value + ahead_bytes}, end);
    if (next.value - of.ahead.value < ahead_bytes && next < log.durable_end())
      return; // the rest is worth a read of its own a little later
    auto& by = *idle_.back();
    idle_.pop_back();
    const auto from = std::exchange(of.ahead, next);
    by.begin(log, from, next);
  }
}

} // namespace lance::actors
