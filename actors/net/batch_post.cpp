#include "actors/net/batch_post.hpp"

#include <algorithm>
#include <utility>

#include "actors/messages/requests.hpp"
#include "wire/compress.hpp"

namespace lance::actors {

void batch_post::begin(runtime::lane& home, const std::vector<caf::actor>& ingestion) {
  home_ = &home;
  ingestion_ = &ingestion;
  filling_.resize(ingestion.size());
}

frames* batch_post::room_for(log_id log, std::size_t pieces, bool copied, std::uint64_t now_ns) {
  const auto shard = log.value % filling_.size();
  auto& filling = filling_[shard];
  if (filling && !filling->takes(pieces, copied))
    send(shard);
  if (!filling) {
    filling = messages_.take();
    if (!filling)
      return nullptr;
    filling->own_bytes = &own_bytes_;
    filling->received_ns = now_ns;
    if (pieces > filling->pieces.capacity())
      filling->pieces.reserve(pieces); // the largest payloads only, once per message
  }
  return &*filling;
}

bool batch_post::add_compressed(const incoming_batch& batch, byte_view envelope,
                                std::uint32_t payload_limit, std::uint64_t now_ns,
                                result<>& opened) {
  const auto head = wire::read_envelope(envelope, payload_limit);
  if (!head) {
    opened = tl::unexpected{head.error()};
    return true;
  }
  const auto waiting = own_bytes_.load(std::memory_order_relaxed);
  if (waiting > 0 && waiting + head->original_size > decompressed_bytes_max)
    return false;
  auto* to = room_for(batch.log, 1, false, now_ns);
  if (to == nullptr)
    return false;
  std::vector<std::byte> plain;
  auto stored = batch;
  opened = open_payload(stored, envelope, payload_limit, plain);
  if (opened) {
    const byte_view payload{plain};
    to->add(stored, payload, std::move(plain));
  }
  return true;
}

void batch_post::send() {
  for (std::size_t shard = 0; shard < filling_.size(); ++shard)
    if (filling_[shard])
      send(shard);
}

void batch_post::send(std::size_t shard) {
  auto& filled = filling_[shard];
  if (!filled || filled->batches.empty())
    return;
  const auto now_ns = home_->time().steady_ns();
  if (metrics_ != nullptr)
    metrics_->observe(runtime::histogram::stage_parse,
                      now_ns - std::min(filled->received_ns, now_ns));
  filled->received_ns = now_ns; // the next stage begins
  messages_.send((*ingestion_)[shard], std::move(filled), home_);
}

} // namespace lance::actors
