// One connection's bytes, buffer by buffer, into whole frames. A frame that lies in one receive
// buffer is shown where it lies; one that is torn over several is gathered (payload_gatherer). A
// payload above the connection's limit is passed over without being kept: the frame can be
// answered, and the next one read.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/net/payload_gatherer.hpp"
#include "wire/frame.hpp"

namespace lance::actors {

enum class assembly : std::uint8_t {
  frame,     ///< a whole frame, payload sum checked
  need_more, ///< the bytes given are used up
  no_memory, ///< come again with the same bytes when buffers have returned
  fault,     ///< close without a reply
};

/// Core of a connection's receive side; one thread; owns what a torn frame holds.
class frame_assembler {
 public:
  frame_assembler(std::uint32_t payload_limit, assembly_budget& budget)
      : limit_(payload_limit), gatherer_(budget) {}
  frame_assembler(const frame_assembler&) = delete;
  frame_assembler& operator=(const frame_assembler&) = delete;

  /// Takes bytes from the front of `bytes` (and shortens it) until a frame is whole or none are
  /// left. With `frame`, header() and pieces() hold until the next call. After the fault too_large,
  /// a payload that no frame of the protocol has, header() holds.
  /// The bytes lie in `received`, where those of a torn frame may stay.
  [[nodiscard]] assembly next(byte_view& bytes, const runtime::buffer_ref& received = {});
  /// From the next frame on.
  void set_payload_limit(std::uint32_t bytes) noexcept { limit_ = bytes; }
  /// The limit may exceed the pool. A payload that does so has one piece, and no buffers.
  void allow_beyond_pool() noexcept { gatherer_.allow_beyond_pool(); }
  /// The frame has been handed on: what it reserved is free for others, who may wait for it while
  /// this connection is silent. header() and pieces() hold no longer.
  void handed_on() noexcept {
    if (delivered_)
      drop();
  }

  [[nodiscard]] const wire::frame_header& header() const noexcept { return header_; }
  /// The frame is intact, but its payload is above the limit: there are no pieces.
  [[nodiscard]] bool passed_over() const noexcept { return passing_over_; }
  /// The payload, in order. In the bytes given (in_place()), or in memory of the assembler's.
  [[nodiscard]] std::span<const byte_view> pieces() const noexcept { return pieces_; }
  [[nodiscard]] bool in_place() const noexcept { return in_place_; }
  /// The pooled buffers a torn large frame was gathered in; empty otherwise. May be moved out.
  [[nodiscard]] std::vector<runtime::buffer_ref>& buffers() noexcept { return gatherer_.buffers(); }

  [[nodiscard]] std::vector<runtime::permit>& permits() noexcept { return gatherer_.permits(); }
  /// The sum this peer uses; ISO-HDLC before its first header.
  [[nodiscard]] wire::checksum_kind kind() const noexcept {
    return kind_.value_or(wire::checksum_kind::iso_hdlc);
  }
  [[nodiscard]] wire::verdict fault() const noexcept { return fault_; }
  /// True while a frame has begun and is not whole.
  [[nodiscard]] bool torn() const noexcept { return header_have_ > 0 || gathering_; }
  /// True while that frame holds pooled buffers, which others may wait for.
  [[nodiscard]] bool holds_buffers() const noexcept {
    return gatherer_.holds_buffers() && !delivered_;
  }

 private:
  assembly give_up(wire::verdict why) noexcept;
  assembly begin_frame(const wire::judgement& judged);
  assembly begin_payload(byte_view& bytes, const runtime::buffer_ref& received);
  assembly gather(byte_view& bytes, const runtime::buffer_ref& received);
  assembly pass_over(byte_view& bytes);
  assembly deliver() noexcept;
  void drop() noexcept;

  std::uint32_t limit_;
  payload_gatherer gatherer_;
  std::optional<wire::checksum_kind> kind_;
  wire::frame_header header_;
  wire::verdict fault_ = wire::verdict::ok;
  std::vector<byte_view> pieces_;
  bool in_place_ = false;
  bool delivered_ = false; // the last call returned a frame gathered here
  // a torn frame
  std::array<std::byte, wire::frame_header_bytes> header_bytes_{};
  std::size_t header_have_ = 0;
  bool gathering_ = false;
  bool passing_over_ = false;
  std::size_t to_pass_ = 0; // bytes, while passing over
  std::uint32_t running_crc_ = 0;
};

} // namespace lance::actors
