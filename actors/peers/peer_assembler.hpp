// Bytes of one connection between nodes, cut anywhere, into whole frames (wire/protocol.md,
// "Between nodes"). Whoever has bytes puts them where room() says: a batch lands in the vector in
// which it travels on.
//
// Plain; one owner. Holds one frame: a header is judged before memory is taken for what it speaks
// of, and that memory is touched as its bytes arrive. Nothing above peer_greeting_bytes_max is
// taken before greeted().
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "runtime/bytes.hpp"
#include "runtime/result.hpp"
#include "wire/peer.hpp"

namespace lance::actors {

struct peer_frame {
  wire::peer_kind kind{};
  std::vector<std::byte> body; ///< its sum holds
  std::vector<std::byte> bulk; ///< has none of its own
  byte_view lent_bulk{};       ///< Replaces `bulk` after peer_assembler::lend().
};

class peer_assembler {
 public:
  /// Where the next bytes belong; never empty. Holds until filled().
  [[nodiscard]] byte_span room();
  /// Copies the first of the bytes to that place without clearing it. Returns their number.
  [[nodiscard]] std::size_t copy(byte_view bytes);
  /// So many were put there, at most all of it. Answers with a frame as soon as it is whole.
  /// Errors: bad_frame, after which the stream means nothing.
  [[nodiscard]] result<std::optional<peer_frame>> filled(std::size_t bytes);
  /// Completes an append without a copy if `bytes` begin with its whole bulk, and shortens them.
  [[nodiscard]] std::optional<peer_frame> lend(byte_view& bytes);

  /// The body of the next frame uses the memory of a previous one, if that is small. The caller
  /// has not called filled() since it got that frame.
  void reuse(std::vector<std::byte> body) noexcept;

  /// Returns 0 until header and body are there.
  [[nodiscard]] std::size_t missing_bulk() const noexcept {
    return body_holds_ ? bulk_.length - bulk_.there : 0;
  }
  /// From here on any frame may come.
  void greeted() noexcept { greeted_ = true; }

 private:
  /// A vector that grows to its length as its bytes come.
  struct part {
    std::vector<std::byte> bytes;
    std::size_t length = 0; ///< when whole
    std::size_t there = 0;

    void expect(std::size_t size);
    void reserve();
    [[nodiscard]] byte_span room();
    [[nodiscard]] bool whole() const noexcept { return there == length; }
  };

  [[nodiscard]] peer_frame end_frame();

  std::array<std::byte, wire::peer_header_bytes> head_{};
  std::size_t head_there_ = 0;
  wire::peer_header header_;
  part body_;
  part bulk_;
  bool body_holds_ = false;
  bool greeted_ = false;
};

} // namespace lance::actors
