// Both directions of one connection between nodes, encrypted or not: bytes in and frames out of
// them, frames in and bytes out of them. Whoever has the socket carries the bytes.
//
// Plain; one owner. In, it holds one frame (peer_assembler) and a record of TLS; out, what was
// written, whose bound is its writers' (peer_unsent_max), and no copy of it.
#pragma once

#include <deque>
#include <optional>
#include <span>
#include <vector>

#include "actors/messages/cluster_messages.hpp"
#include "actors/peers/peer_assembler.hpp"
#include "runtime/tls.hpp"

namespace lance::actors {

class peer_stream {
 public:
  /// Bytes that may wait for the socket in its buffer: so many that it never runs dry, so few that
  /// what is written next does not wait long behind them.
  static constexpr std::size_t output_bytes_max = 256 * KiB;

  /// A shorter rest of a frame is not worth a read of its own.
  static constexpr std::size_t direct_bytes_min = 16 * KiB;

  peer_stream() = default;
  explicit peer_stream(runtime::tls_session tls) : tls_(std::move(tls)) {}

  // -- in
  /// Takes bytes from the front (and shortens them) until a frame is whole; call again until there
  /// is none. Errors: bad_frame; closed (encryption failed or ended: see tls()).
  /// With `lends` a frame may point into the bytes.
  [[nodiscard]] result<std::optional<peer_frame>> read(byte_view& bytes, bool lends = false);
  /// Without encryption, within a long frame: where the socket may put its next bytes. Else empty.
  [[nodiscard]] byte_span room();
  /// So many were put there. As read().
  [[nodiscard]] result<std::optional<peer_frame>> filled(std::size_t bytes) {
    return assembler_.filled(bytes);
  }
  /// The body of the next frame uses the memory of this one.
  void reuse(std::vector<std::byte> body) noexcept { assembler_.reuse(std::move(body)); }
  void greeted() noexcept { assembler_.greeted(); }

  // -- out
  /// Frames leave in the order in which they were written. Not empty.
  void write(std::vector<std::byte> frames, std::vector<shared_bulk> shared = {});
  /// Puts bytes for the socket behind `into`, until it has `most` or, with TLS, some records more.
  void produce(std::vector<char>& into, std::size_t most = output_bytes_max);
  /// Without encryption: lists the next bytes for the socket in `into`, where they lie, and
  /// returns the used part of it. Else empty.
  [[nodiscard]] std::span<const byte_view> plain(std::span<byte_view> into) const noexcept;
  /// So many of them count as produced.
  void produced(std::size_t bytes);
  /// All that was produced has been taken by the socket.
  [[nodiscard]] bool all_sent() const noexcept { return sent_ == produced_; }
  /// All that was written has been taken by the socket.
  [[nodiscard]] bool drained() const noexcept { return all_sent() && waiting_.empty(); }
  /// The socket has taken so many of them; answers how many further writes are gone whole.
  [[nodiscard]] std::size_t sent(std::size_t bytes);

  /// Null: not encrypted.
  [[nodiscard]] const runtime::tls_session* tls() const noexcept { return tls_ ? &*tls_ : nullptr; }

 private:
  struct piece {
    byte_view rest;                       ///< not produced yet; never empty
    std::shared_ptr<const void> shared{}; ///< keeps `rest` alive if that is a shared bulk
    /// The last piece of a write owns its frames, into which the earlier pieces point.
    std::vector<std::byte> frames{};
  };
  /// Returns false if nothing waits, the handshake has not ended, or it has failed.
  bool encrypt(std::vector<char>& into);
  /// So many waiting bytes have become `made` bytes for the socket.
  void take(std::size_t bytes, std::size_t made);

  std::optional<runtime::tls_session> tls_;
  peer_assembler assembler_;
  bool more_inside_ = false; // plaintext in the TLS machine

  std::deque<piece> waiting_;
  std::deque<std::uint64_t> ends_; // of writes that were produced whole, in the bytes produced
  std::uint64_t produced_ = 0;
  std::uint64_t sent_ = 0;
};

} // namespace lance::actors
