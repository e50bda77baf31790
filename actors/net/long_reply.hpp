// A reply that no send buffer takes, on its way out: pieces that leave from where
// they lie, and what keeps them there.
#pragma once

#include <algorithm>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "actors/messages/read_messages.hpp"
#include "actors/net/run_window.hpp"

namespace lance::actors {

/// Owned by one connection and used for one reply after the other; one thread.
class long_reply {
 public:
  /// No send takes more than this, unless a piece is longer: each send has its own time to leave.
  static constexpr std::size_t send_bytes_max = 256 * KiB;

  void add(byte_view piece) {
    if (!piece.empty())
      pieces_.push_back(piece);
  }
  /// None of the pieces is empty.
  void add(std::span<const byte_view> pieces) {
    pieces_.insert(pieces_.end(), pieces.begin(), pieces.end());
  }
  /// Runs lie between the pieces. Both lists stay while the reply does.
  void stream(std::span<const byte_view> pieces, std::span<const placed_run> runs) {
    stream_ = std::make_unique<streamed>(streamed{run_window{runs}, pieces});
  }
  /// Returns null unless runs are left.
  [[nodiscard]] run_window* window() noexcept { return stream_ ? &stream_->window : nullptr; }
  /// Refills unsent() of a streamed reply after the socket has taken all, as far as runs are
  /// loaded. With `zero_copy` a run is not sent together with other pieces.
  void refill(bool zero_copy);
  /// Returns the owner of unsent() if the kernel may keep these bytes beyond the reply.
  [[nodiscard]] std::shared_ptr<const void> lasting_owner() const;
  /// A whole reply. Each part of it has its own time to leave.
  void add(std::vector<std::byte> frame) {
    frame_ = std::move(frame);
    for (byte_view left{frame_}; !left.empty(); left = left.subspan(pieces_.back().size()))
      add(left.first(std::min(send_bytes_max, left.size())));
  }
  /// The pieces lie in the buffers of this read, and others may wait for them.
  void hold(runtime::message_ref<read_reply> read) {
    read_ = std::move(read);
    lends_ = true;
  }
  /// The pieces lie in this; `lends`: and in buffers that others may wait for.
  void hold(std::shared_ptr<const void> memory, bool lends) {
    memory_ = std::move(memory);
    lends_ = lends;
  }

  [[nodiscard]] std::span<const byte_view> unsent() const noexcept {
    return std::span{pieces_}.subspan(next_);
  }
  /// Skips the pieces that the socket has taken.
  void advance(std::size_t pieces) noexcept { next_ += pieces; }
  [[nodiscard]] bool lends() const noexcept { return lends_; }
  /// Memory of a reply that was added whole.
  [[nodiscard]] std::size_t frame_bytes() const noexcept { return frame_.capacity(); }
  void clear() noexcept {
    constexpr std::size_t kept_pieces = 256; // An idle connection keeps 4 KiB at most.
    if (pieces_.capacity() > kept_pieces)
      pieces_ = std::vector<byte_view>{};
    pieces_.clear();
    frame_ = std::vector<std::byte>{}; // frees its memory, which `= {}` does not
    stream_.reset();
    read_.reset();
    memory_.reset();
    next_ = 0;
    lends_ = false;
  }

 private:
  struct streamed {
    run_window window;
    std::span<const byte_view> others;
    std::size_t others_taken = 0;
    bool sends_run = false;
  };

  std::unique_ptr<streamed> stream_;
  std::vector<byte_view> pieces_;
  std::size_t next_ = 0;
  std::vector<std::byte> frame_;
  runtime::message_ref<read_reply> read_;
  std::shared_ptr<const void> memory_;
  bool lends_ = false;
};

} // namespace lance::actors
