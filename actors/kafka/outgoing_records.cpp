#include "actors/kafka/outgoing_records.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <numeric>
#include <optional>

#include "actors/kafka/epochs.hpp"
#include "wire/batch_commands.hpp"
#include "wire/byte_layout.hpp"
#include "wire/kafka/codec.hpp"
#include "wire/kafka/lwp_records.hpp"
#include "wire/kafka/marker_batch.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors::kafka {

namespace {

constexpr std::size_t epoch_at = 12;

// Walks over bytes that lie in several places.
class span_cursor {
 public:
  explicit span_cursor(std::span<const byte_span> over) noexcept : left_(over) {}

  template <class Each>
  void take(std::size_t bytes, Each each) {
    while (bytes > 0 && !left_.empty()) {
      const auto here = left_.front().subspan(at_);
      const auto some = here.first(std::min(bytes, here.size()));
      bytes -= some.size();
      at_ += some.size();
      if (at_ == left_.front().size()) {
        left_ = left_.subspan(1);
        at_ = 0;
      }
      if (!some.empty())
        each(some);
    }
  }

 private:
  std::span<const byte_span> left_;
  std::size_t at_ = 0;
};

// Writes into the bytes that begin at `at` of what the spans hold together.
inline void overwrite(std::span<const byte_span> spans, std::size_t at, byte_view what) noexcept {
  if (!spans.empty() && spans.front().size() >= at + what.size()) {
    std::memcpy(spans.front().data() + at, what.data(), what.size());
    return;
  }
  for (const auto& each : spans) {
    if (what.empty())
      return;
    if (at >= each.size()) {
      at -= each.size();
      continue;
    }
    const auto some = std::min(what.size(), each.size() - at);
    std::memcpy(each.data() + at, what.data(), some);
    what = what.subspan(some);
    at = 0;
  }
}

wire::kafka::batch_head head_of_batch(std::span<const byte_span> batch) {
  std::array<std::byte, wire::kafka::batch_head_bytes> bytes{};
  span_cursor{batch}.take(bytes.size(), [to = bytes.data()](byte_span some) mutable {
    to = std::ranges::copy(some, to).out;
  });
  return wire::kafka::read_batch_head(bytes.data());
}

// Returns the head of a record batch if the batch is blank.
std::optional<wire::kafka::batch_head> head_if_blank(std::span<const byte_span> batch) {
  constexpr auto head_bytes = wire::kafka::batch_head_bytes;
  constexpr auto count_at = head_bytes - sizeof(std::int32_t);
  if (!batch.empty() && batch.front().size() >= head_bytes &&
      wire::kafka::load_be<std::int32_t>(batch.front().data() + count_at) != 0)
    return std::nullopt;
  const auto head = head_of_batch(batch);
  return head.records == 0 ? std::optional{head} : std::nullopt;
}

} // namespace

void outgoing_records::take(std::span<const byte_span> from, std::uint32_t batches, term in_term) {
  pieces_.clear();
  if (batches == 0)
    return;
  span_cursor cursor{from};
  byte_view entries;
  cursor.take(batches * wire::batch_entry_bytes, [&](byte_span some) { entries = some; });
  std::array<std::byte, sizeof no_epoch> epoch;
  wire::kafka::store_be(epoch.data(), epoch_of(in_term));
  std::array<std::byte, sizeof no_epoch> without_epoch;
  wire::kafka::store_be(without_epoch.data(), no_epoch);
  auto& payload = payload_;
  std::optional<wire::kafka::batch_head> last_blank;
  // A copy of a compacted log has blank batches for its gaps. The next batch takes the consumer
  // past them, and kafka-go would deliver a marker as a record of a topic without transactions.
  const auto end_blanks = [&] {
    if (last_blank && last_blank->transactional)
      add_abort_marker(*last_blank);
    last_blank.reset();
  };
  for (std::uint32_t i = 0; i < batches; ++i) {
    const auto entry = wire::from_fixed<wire::batch_entry>(
        entries.subspan(i * wire::batch_entry_bytes, wire::batch_entry_bytes));
    payload.clear();
    cursor.take(entry->payload_length, [&](byte_span some) { payload.push_back(some); });
    if (entry->record_batch) {
      std::array<std::byte, sizeof(std::int64_t)> offset;
      wire::kafka::store_be(
          offset.data(),
          entry->base_offset(entry->sparse ? head_of_batch(payload).last_offset_delta : 0));
      overwrite(payload, 0, offset);
      overwrite(payload, epoch_at, epoch);
      if (const auto blank = head_if_blank(payload)) {
        last_blank = blank;
        // A mirror of this log would abort the transaction of a batch that compaction has emptied.
        if (entry->sparse) {
          last_blank->producer = -1;
          last_blank->producer_epoch = -1;
        }
        continue;
      }
      // The missing epoch tells a mirror of this log that the batch is committed, and that its
      // marker may be removed.
      if (entry->sparse && head_of_batch(payload).transactional)
        overwrite(payload, epoch_at, without_epoch);
      end_blanks();
      for (const auto& some : payload)
        add(some);
      continue;
    }
    end_blanks();
    std::vector<std::byte> joined;
    if (payload.size() > 1)
      for (const auto& some : payload)
        joined.insert(joined.end(), some.begin(), some.end());
    auto& made = converted_.emplace_back();
    wire::kafka::append_record_batch(made, *entry,
                                     payload.size() == 1 ? byte_view{payload.front()} : joined);
    std::ranges::copy(epoch, made.begin() + epoch_at);
    add(made);
  }
  if (last_blank)
    add_abort_marker(*last_blank);
}

void outgoing_records::add_abort_marker(const wire::kafka::batch_head& blank) {
  auto& made = converted_.emplace_back();
  wire::kafka::append_marker_batch(
      made,
      {.producer = blank.producer, .epoch = blank.producer_epoch, .time_ms = blank.max_timestamp});
  wire::kafka::store_be(made.data(), blank.last_offset());
  wire::kafka::store_be(made.data() + epoch_at, blank.leader_epoch);
  add(made);
}

std::uint64_t outgoing_records::bytes() const noexcept {
  return std::accumulate(pieces_.begin(), pieces_.end(), std::uint64_t{0},
                         [](std::uint64_t sum, const auto& each) { return sum + each.size(); });
}

// Batches that follow each other in memory leave together.
void outgoing_records::add(byte_span some) {
  if (!pieces_.empty() && pieces_.back().data() + pieces_.back().size() == some.data())
    pieces_.back() = {pieces_.back().data(), pieces_.back().size() + some.size()};
  else
    pieces_.push_back(some);
}

} // namespace lance::actors::kafka
