#include "wire/peer.hpp"

#include <algorithm>

#include "runtime/check.hpp"
#include "wire/byte_layout.hpp"

namespace lance::wire {

namespace {

constexpr std::size_t summed_bytes = 20;
static_assert(fixed_bytes<peer_header> == summed_bytes);

bool known(peer_kind kind) noexcept {
  switch (kind) {
  case peer_kind::hello:
  case peer_kind::refusal:
  case peer_kind::condition:
  case peer_kind::leaders:
  case peer_kind::relay:
  case peer_kind::messages:
  case peer_kind::append:
  case peer_kind::forward:
  case peer_kind::forwarded:
    return true;
  }
  return false;
}

bool greets(peer_kind kind) noexcept {
  return kind == peer_kind::hello || kind == peer_kind::refusal;
}

} // namespace

std::array<std::byte, peer_header_bytes> encode_peer_header(peer_kind kind, byte_view body,
                                                            std::uint32_t bulk_bytes) noexcept {
  LANCE_CHECK(body.size() <= peer_body_bytes_max && bulk_bytes <= peer_bulk_bytes_max, body.size(),
              bulk_bytes);
  std::array<std::byte, peer_header_bytes> out{};
  const auto summed = to_array(
      peer_header{kind, static_cast<std::uint32_t>(body.size()), bulk_bytes, castagnoli(body)});
  std::ranges::copy(summed, out.begin());
  store_le(out.data() + summed_bytes, castagnoli(summed));
  return out;
}

result<peer_header> judge_peer_header(byte_view bytes, bool greeted) noexcept {
  const auto header = from_fixed<peer_header>(bytes);
  if (!header || !known(header->kind) ||
      load_le<std::uint32_t>(bytes.data() + summed_bytes) != castagnoli(bytes.first(summed_bytes)))
    return fail(errc::bad_frame);
  const bool greeting = greets(header->kind);
  const bool brief = greeting || header->kind == peer_kind::condition;
  const auto body_max = greeting ? peer_greeting_bytes_max
                        : brief  ? peer_condition_bytes_max
                                 : peer_body_bytes_max;
  const bool has_bulk = !brief && header->kind != peer_kind::messages &&
                        header->kind != peer_kind::leaders && header->kind != peer_kind::relay;
  const auto bulk_max = has_bulk ? peer_bulk_bytes_max : 0;
  if (header->body_bytes > body_max || header->bulk_bytes > bulk_max || (!greeted && !greeting))
    return fail(errc::bad_frame);
  return header;
}

bool holds(const peer_header& header, byte_view body) noexcept {
  return header.body_bytes == body.size() && header.body_crc == castagnoli(body);
}

std::vector<std::byte> encode(const peer_hello& hello) {
  return to_bytes(hello);
}

result<peer_hello> decode_peer_hello(byte_view body) {
  auto hello = from_bytes<peer_hello, errc::bad_format>(body);
  if (hello && (hello->version_min > hello->version_max || hello->cluster_name.empty()))
    return fail(errc::bad_format);
  return hello;
}

result<std::uint8_t> common_version(const peer_hello& a, const peer_hello& b) noexcept {
  const auto newest = std::min(a.version_max, b.version_max);
  if (newest < std::max(a.version_min, b.version_min))
    return fail(errc::unsupported);
  return newest;
}

std::vector<std::byte> encode(const peer_refusal& refusal) {
  return to_bytes(
      peer_refusal{refusal.reason, refusal.sentence.substr(0, refusal_sentence_bytes_max)});
}

result<peer_refusal> decode_peer_refusal(byte_view body) {
  return from_bytes<peer_refusal, errc::bad_format>(body);
}

} // namespace lance::wire
