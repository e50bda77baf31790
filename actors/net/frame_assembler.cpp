#include "actors/net/frame_assembler.hpp"

#include <algorithm>
#include <cstring>
#include <limits>

namespace lance::actors {

using wire::verdict;

namespace {

/// Headers are judged without a limit: what is above the connection's is answered with its length.
constexpr std::uint32_t any_length = std::numeric_limits<std::uint32_t>::max();

} // namespace

assembly frame_assembler::give_up(verdict why) noexcept {
  fault_ = why;
  return assembly::fault;
}

void frame_assembler::drop() noexcept {
  gatherer_.drop();
  gathering_ = passing_over_ = delivered_ = false;
  header_have_ = 0;
  running_crc_ = 0;
}

assembly frame_assembler::next(byte_view& bytes, const runtime::buffer_ref& received) {
  if (delivered_)
    drop();
  pieces_.clear();
  in_place_ = false;
  if (gathering_)
    return gather(bytes, received);
  if (bytes.empty())
    return assembly::need_more;

  if (header_have_ == 0) {
    const auto judged = wire::judge_header(bytes, kind_, any_length);
    if (judged.outcome == verdict::ok) {
      if (begin_frame(judged) == assembly::fault)
        return assembly::fault;
      if (!passing_over_ && bytes.size() - wire::frame_header_bytes >= header_.payload_length) {
        gathering_ = false;
        const auto payload = bytes.subspan(wire::frame_header_bytes, header_.payload_length);
        if (!wire::payload_ok(header_, judged.kind, payload))
          return give_up(verdict::bad_payload_crc);
        if (!payload.empty())
          pieces_.push_back(payload);
        bytes = bytes.subspan(wire::frame_header_bytes + header_.payload_length);
        in_place_ = true;
        return assembly::frame;
      }
      bytes = bytes.subspan(wire::frame_header_bytes);
      return begin_payload(bytes, received);
    }
    if (judged.outcome != verdict::need_more)
      return give_up(judged.outcome);
  }
  // A torn header: gathered apart, judged anew with each byte that comes.
  const auto take = std::min(bytes.size(), wire::frame_header_bytes - header_have_);
  std::memcpy(header_bytes_.data() + header_have_, bytes.data(), take);
  header_have_ += take;
  bytes = bytes.subspan(take);
  const auto judged =
      wire::judge_header(byte_view{header_bytes_}.first(header_have_), kind_, any_length);
  if (judged.outcome == verdict::need_more)
    return assembly::need_more;
  if (judged.outcome != verdict::ok)
    return give_up(judged.outcome);
  header_have_ = 0;
  const auto begun = begin_frame(judged);
  return begun == assembly::fault ? begun : begin_payload(bytes, received);
}

// No checksum covers the length: one that no frame has may be a corrupted one, and then it is not
// known where the next frame begins.
assembly frame_assembler::begin_frame(const wire::judgement& judged) {
  kind_ = judged.kind;
  header_ = judged.header;
  if (header_.payload_length > wire::payload_bytes_max)
    return give_up(verdict::too_large);
  gathering_ = true;
  passing_over_ = header_.payload_length > limit_;
  return assembly::need_more;
}

// The frame is torn: what follows is the beginning of its payload.
assembly frame_assembler::begin_payload(byte_view& bytes, const runtime::buffer_ref& received) {
  if (passing_over_)
    to_pass_ = header_.payload_length;
  else
    gatherer_.begin(header_.payload_length);
  return gather(bytes, received);
}

assembly frame_assembler::pass_over(byte_view& bytes) {
  const auto take = std::min(bytes.size(), to_pass_);
  running_crc_ = wire::checksum_update(kind(), running_crc_, bytes.first(take));
  to_pass_ -= take;
  bytes = bytes.subspan(take);
  return to_pass_ > 0 ? assembly::need_more : deliver();
}

assembly frame_assembler::gather(byte_view& bytes, const runtime::buffer_ref& received) {
  if (passing_over_)
    return pass_over(bytes);
  while (gatherer_.missing() > 0) {
    if (bytes.empty())
      return assembly::need_more;
    const auto copied = gatherer_.take(bytes, received);
    if (copied.empty())
      return assembly::no_memory;
    running_crc_ = wire::checksum_update(kind(), running_crc_, copied);
  }
  gatherer_.add_pieces(pieces_);
  return deliver();
}

assembly frame_assembler::deliver() noexcept {
  if (header_.payload_length > 0 && running_crc_ != header_.payload_crc)
    return give_up(verdict::bad_payload_crc);
  gathering_ = false;
  delivered_ = true;
  return assembly::frame;
}

} // namespace lance::actors
