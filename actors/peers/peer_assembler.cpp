#include "actors/peers/peer_assembler.hpp"

#include <algorithm>
#include <utility>

#include "runtime/check.hpp"
#include "runtime/copy_bytes.hpp"
#include "runtime/spare_vectors.hpp"

namespace lance::actors {

namespace {

// A vector clears what it grows by. In such steps that happens in the processor's cache, right
// before the bytes come, and memory that a header only speaks of is never touched.
constexpr std::size_t step_bytes = 64 * KiB;
// An idle connection keeps no more memory than this for the next body.
constexpr std::size_t reused_bytes_max = 16 * KiB;

} // namespace

void peer_assembler::part::expect(std::size_t size) {
  bytes.clear();
  length = size;
  there = 0;
}

void peer_assembler::part::reserve() {
  if (bytes.capacity() < length)
    bytes = runtime::take_spare_vector(length);
}

byte_span peer_assembler::part::room() {
  reserve();
  if (there == bytes.size())
    bytes.resize(std::min(length, there + step_bytes));
  return byte_span{bytes}.subspan(there);
}

void peer_assembler::reuse(std::vector<std::byte> body) noexcept {
  LANCE_CHECK(head_there_ == 0, head_there_);
  if (body.capacity() <= reused_bytes_max)
    body_.bytes = std::move(body);
}

byte_span peer_assembler::room() {
  if (head_there_ < head_.size())
    return byte_span{head_}.subspan(head_there_);
  return body_.whole() ? bulk_.room() : body_.room();
}

std::size_t peer_assembler::copy(byte_view bytes) {
  auto& filling = body_.whole() ? bulk_ : body_;
  filling.reserve();
  if (head_there_ == head_.size() && filling.there == filling.bytes.size()) {
    bytes = bytes.first(std::min(bytes.size(), filling.length - filling.there));
    filling.bytes.insert(filling.bytes.end(), bytes.begin(), bytes.end());
  } else {
    const auto to = room();
    bytes = bytes.first(std::min(bytes.size(), to.size()));
    runtime::copy_bytes(bytes, to.data());
  }
  return bytes.size();
}

result<std::optional<peer_frame>> peer_assembler::filled(std::size_t bytes) {
  if (head_there_ < head_.size()) {
    LANCE_CHECK(bytes <= head_.size() - head_there_, bytes);
    head_there_ += bytes;
    if (head_there_ < head_.size())
      return std::nullopt;
    const auto judged = wire::judge_peer_header(head_, greeted_);
    if (!judged)
      return tl::unexpected{judged.error()};
    header_ = *judged;
    body_.expect(header_.body_bytes);
    bulk_.expect(header_.bulk_bytes);
  } else {
    auto& filling = body_.whole() ? bulk_ : body_;
    LANCE_CHECK(bytes <= filling.bytes.size() - filling.there, bytes);
    filling.there += bytes;
  }
  if (!body_.whole())
    return std::nullopt;
  // A stream that went wrong ends before its bulk.
  if (!std::exchange(body_holds_, true) && !wire::holds(header_, body_.bytes))
    return fail(errc::bad_frame);
  if (!bulk_.whole())
    return std::nullopt;
  return end_frame();
}

std::optional<peer_frame> peer_assembler::lend(byte_view& bytes) {
  const auto length = bulk_.length;
  if (!body_holds_ || header_.kind != wire::peer_kind::append || bulk_.there > 0 ||
      bytes.size() < length)
    return std::nullopt;
  auto frame = end_frame();
  frame.lent_bulk = bytes.first(length);
  bytes = bytes.subspan(length);
  return frame;
}

peer_frame peer_assembler::end_frame() {
  body_holds_ = false;
  head_there_ = 0;
  return peer_frame{header_.kind, std::exchange(body_, {}).bytes, std::exchange(bulk_, {}).bytes};
}

} // namespace lance::actors
