#include "actors/shard/blank_batches.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "wire/checksum.hpp"
#include "wire/kafka/record_batch.hpp"

namespace lance::actors {

namespace {

using encoded_batch_head = std::array<std::byte, wire::kafka::batch_head_bytes>;

/// Points into the data of a reply, which lies in several buffers.
class reply_cursor {
 public:
  explicit reply_cursor(read_reply& reply) noexcept : reply_(&reply) {}

  /// Moves on by so many bytes, and passes their pieces to `each`.
  template <class Each>
  void advance(std::uint64_t bytes, Each each) {
    position_ += bytes;
    while (bytes > 0) {
      const auto some = std::min<std::uint64_t>(bytes, reply_->sizes[buffer_] - at_);
      auto* const data = reply_->buffers[buffer_].data() + (buffer_ == 0 ? reply_headroom : 0);
      each(byte_span{data + at_, some});
      bytes -= some;
      at_ += some;
      if (at_ == reply_->sizes[buffer_]) {
        ++buffer_;
        at_ = 0;
      }
    }
  }
  void advance_to(std::uint64_t position) {
    advance(position - position_, [](byte_span) {});
  }

 private:
  read_reply* reply_;
  std::size_t buffer_ = 0;
  std::uint64_t at_ = 0;
  std::uint64_t position_ = 0;
};

wire::kafka::batch_head batch_head_at(reply_cursor batch) {
  encoded_batch_head bytes{};
  batch.advance(bytes.size(), [to = bytes.data()](byte_span some) mutable {
    to = std::ranges::copy(some, to).out;
  });
  return wire::kafka::read_batch_head(bytes.data());
}

void blank_batch_at(reply_cursor batch, std::uint32_t length) {
  auto head = batch_head_at(batch);
  head.records = 0;
  head.compression = wire::kafka::codec::none;
  encoded_batch_head bytes{};
  wire::kafka::write_batch_head(bytes.data(), head);
  head.checksum = wire::kafka::batch_checksum(bytes);
  auto records = batch;
  records.advance(bytes.size(), [](byte_span) {});
  records.advance(length - bytes.size(), [&head](byte_span some) {
    std::memset(some.data(), 0, some.size());
    head.checksum = wire::checksum_update(wire::checksum_kind::castagnoli, head.checksum, some);
  });
  wire::kafka::write_batch_head(bytes.data(), head);
  batch.advance(bytes.size(), [from = bytes.data()](byte_span some) mutable {
    std::memcpy(some.data(), from, some.size());
    from += some.size();
  });
}

} // namespace

void blank_batches(read_reply& reply, std::uint64_t data_at,
                   std::span<const payload_place> batches) {
  reply_cursor cursor{reply};
  for (const auto& each : batches) {
    const auto begin = data_at + each.begin;
    cursor.advance_to(begin);
    blank_batch_at(cursor, each.length);
    const auto sum = std::ranges::lower_bound(reply.sums, begin, {}, &summed_stretch::begin);
    if (sum != reply.sums.end() && sum->begin == begin)
      reply.sums.erase(sum);
  }
}

} // namespace lance::actors
