// What a connection has received, for the coroutine that reads its requests: bytes as they are
// awaited, whatever buffers they come in. Fields are shown where they lie if they are in one piece;
// records of a batch, too, so that they are not copied on their way to the log.
//
// Owned by one session; one thread.
#pragma once

#include <coroutine>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "actors/net/payload_gatherer.hpp"
#include "actors/net/received_bytes.hpp"

namespace lance::actors::kafka {

class input {
 public:
  explicit input(assembly_budget& budget) : gatherer_(budget) {}

  /// What the coroutine may read from now on, until the next call. Before it begins.
  void attach(received_bytes& from) noexcept { from_ = &from; }
  /// Lets it continue as far as these bytes reach, and retry what it could not do before.
  void read(received_bytes& from);
  /// The client has sent more than was read.
  [[nodiscard]] bool more() { return !front().empty(); }
  enum class state : std::uint8_t {
    wants_bytes,
    wants_memory, ///< to gather a payload in
    wants_retry,  ///< something else was missing
    idle,         ///< it waits for something that resume() brings
  };
  [[nodiscard]] state now() const noexcept { return state_; }
  /// What it waited for in `idle` has come.
  void resume();

  /// So many bytes of the current request were not read yet. Whoever awaits more than those has met
  /// a request that does not fit: overrun() tells, and the coroutine is not resumed.
  void begin_request(std::size_t bytes) noexcept { left_ = bytes; }
  [[nodiscard]] std::size_t left() const noexcept { return left_; }
  [[nodiscard]] bool overrun() const noexcept { return overrun_; }
  [[nodiscard]] bool holds_buffers() const noexcept { return gatherer_.holds_buffers(); }

  // -- what the coroutine awaits
  enum class want : std::uint8_t { bytes, payload, skip, varint, nothing };
  struct awaiter {
    input& of;
    want what;
    std::size_t count = 0;
    [[nodiscard]] bool await_ready() { return of.begin(what, count); }
    void await_suspend(std::coroutine_handle<> who) noexcept { of.waiting_ = who; }
    /// Valid until the next await.
    byte_view await_resume() noexcept { return of.taken_; }
  };
  struct number_awaiter {
    input& of;
    bool is_varint;
    std::size_t width;
    [[nodiscard]] bool await_ready() {
      return of.begin(is_varint ? want::varint : want::bytes, width);
    }
    void await_suspend(std::coroutine_handle<> who) noexcept { of.waiting_ = who; }
    /// -1: null.
    std::int64_t await_resume() noexcept { return of.length_read(is_varint, width); }
  };
  struct pause {
    input& of;
    state why;
    [[nodiscard]] bool await_ready() const noexcept { return false; }
    void await_suspend(std::coroutine_handle<> who) noexcept {
      of.waiting_ = who;
      of.state_ = why;
      of.want_ = want::nothing;
    }
    void await_resume() const noexcept {}
  };

  [[nodiscard]] awaiter bytes(std::size_t count) noexcept { return {*this, want::bytes, count}; }
  [[nodiscard]] awaiter skip(std::size_t count) noexcept { return {*this, want::skip, count}; }
  /// pieces() has it then, until release().
  [[nodiscard]] awaiter payload(std::size_t count) noexcept {
    return {*this, want::payload, count};
  }
  /// The length of a text or list: of variable size in flexible versions, else 2 or 4 bytes.
  [[nodiscard]] number_awaiter length(bool flexible, std::size_t width) noexcept {
    return {*this, flexible, width};
  }
  /// Until the next read().
  [[nodiscard]] pause again() noexcept { return {*this, state::wants_retry}; }
  /// Until resume().
  [[nodiscard]] pause event() noexcept { return {*this, state::idle}; }

  [[nodiscard]] std::span<const byte_view> pieces() const noexcept { return pieces_; }
  /// The payload lies in this received buffer; empty: in the connection's memory, or gathered.
  [[nodiscard]] const runtime::buffer_ref* lent() const noexcept;
  [[nodiscard]] std::vector<runtime::buffer_ref>& gathered() noexcept {
    return gatherer_.buffers();
  }
  [[nodiscard]] std::vector<runtime::permit>& permits() noexcept { return gatherer_.permits(); }
  void release() noexcept {
    pieces_.clear();
    gatherer_.drop();
  }

 private:
  [[nodiscard]] bool begin(want what, std::size_t count);
  [[nodiscard]] bool proceed();
  [[nodiscard]] bool take_bytes();
  [[nodiscard]] bool take_payload();
  [[nodiscard]] bool take_skipped();
  [[nodiscard]] bool take_varint();
  [[nodiscard]] std::int64_t length_read(bool is_varint, std::size_t width) const noexcept;
  /// The next unread bytes; empty: there are none.
  [[nodiscard]] byte_view front();

  std::coroutine_handle<> waiting_;
  state state_ = state::wants_bytes;
  want want_ = want::nothing;
  std::size_t count_ = 0; ///< of the bytes that are awaited, those still missing
  std::size_t left_ = 0;
  bool overrun_ = false;
  received_bytes* from_ = nullptr;
  byte_view taken_;
  std::vector<std::byte> torn_; ///< the beginning of what is awaited
  std::uint64_t varint_ = 0;
  unsigned varint_shift_ = 0;
  payload_gatherer gatherer_;
  std::vector<byte_view> pieces_;
  bool in_place_ = false;
};

} // namespace lance::actors::kafka
