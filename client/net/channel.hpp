// One connection's frames: requests go out, replies come back in the order of the requests, one
// each (lwp.md, rule 2). Either call() one at a time, or post() several and receive() as many.
//
// Owned by one thread at a time. After any failure but a deadline that passed in receive() the
// connection's state is unknown: throw the channel away.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/net/failure.hpp"
#include "client/net/transport.hpp"
#include "wire/batch_commands.hpp"
#include "wire/control.hpp"
#include "wire/frame.hpp"

namespace lance::client {

/// A reply. `payload` lives until the next receive on its channel.
struct reply_frame {
  wire::frame_header header;
  byte_view payload;

  [[nodiscard]] wire::frame_kind kind() const noexcept { return wire::classify(header); }
  [[nodiscard]] bool is(wire::command code) const noexcept {
    return kind() == wire::frame_kind::control && wire::command_of(header) == code;
  }
};

class channel {
 public:
  /// `node` names the server in failures.
  channel(std::unique_ptr<transport> line, std::string node);

  // --- whole requests ----------------------------------------------------------------------------

  /// Sends one frame and waits until the kernel has all of it. Reads nothing: the last reply's
  /// payload stays, and who posts more than the kernel's buffers hold must receive in between.
  /// Blocks.
  [[nodiscard]] outcome<> post(const wire::frame_header& header, byte_view payload, deadline until);
  /// The next reply. errc::timed_out leaves the channel usable: the reply may still come. Blocks.
  [[nodiscard]] outcome<reply_frame> receive(deadline until);
  /// post() and receive(); nothing else is in flight. Blocks.
  [[nodiscard]] outcome<reply_frame> call(const wire::frame_header& header, byte_view payload,
                                          deadline until);

  /// Asks for a sign of life (a Keepalive frame); nothing else is in flight. Blocks.
  [[nodiscard]] outcome<> ping(deadline until);

  /// Keeps the bytes of the last reply where they are, for as long as this is held.
  [[nodiscard]] std::shared_ptr<const void> hold_reply() const noexcept { return buffer_; }
  /// What that takes.
  [[nodiscard]] std::size_t held_bytes() const noexcept { return buffer_->size(); }

  // --- pieces, for who runs a loop of its own ----------------------------------------------------

  /// The next reply that is there already; nothing when more bytes are needed. Does not block.
  [[nodiscard]] outcome<std::optional<reply_frame>> try_receive();
  /// Returns whether the server has hung up or has spoken unasked, or a new login is due.
  /// The call does not block. No request may be in flight.
  [[nodiscard]] bool stale();
  [[nodiscard]] transport& line() noexcept { return *line_; }

  /// A connection whose token expires is replaced at this time, before the server ends its login.
  void set_next_login(deadline when) noexcept { next_login_ = when; }
  [[nodiscard]] deadline next_login() const noexcept { return next_login_; }

  [[nodiscard]] const std::string& node() const noexcept { return node_; }
  [[nodiscard]] wire::checksum_kind kind() const noexcept { return wire::checksum_kind::iso_hdlc; }
  [[nodiscard]] tl::unexpected<failure> lost(const error& what, std::string_view deed) const {
    return tl::unexpected{network_failure(what, deed, node_)};
  }

 private:
  [[nodiscard]] result<bool> read_some(); ///< false: nothing was there
  void make_room(std::size_t wanted);
  [[nodiscard]] byte_view unread() const noexcept {
    return byte_view{*buffer_}.subspan(begin_, end_ - begin_);
  }

  std::unique_ptr<transport> line_;
  std::string node_;
  wire::frame_cutter cutter_;
  using buffer = std::vector<std::byte>;
  void leave_buffer(std::size_t wanted);

  std::shared_ptr<buffer> buffer_;            ///< received bytes are [begin_, end_)
  std::vector<std::shared_ptr<buffer>> left_; ///< replies in them are or were held
  std::size_t begin_;
  std::size_t end_;
  std::size_t wanted_ = wire::frame_header_bytes; ///< of the frame at begin_
  deadline next_login_ = deadline::never();
};

} // namespace lance::client
